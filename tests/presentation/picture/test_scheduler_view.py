"""The scheduler's part of the view model."""

from pathlib import Path

import pytest

from kubesim.history.recording import read_recording
from kubesim.presentation.picture.scheduling_attempt import attempt_view
from kubesim.scheduler import attempt_recorder
from kubesim.scheduler.explain import as_table, explain
from kubesim.serve.dashboard.feed import Feed
from kubesim.web.run_data import data_of
from tests.presentation.picture.views import entries_of, steps_of
from tests.scheduler.conftest import World, make_node, make_pod
from tests.scheduler.test_preemption import fill, pod


@pytest.mark.cluster(nodes=2, seed=1)
async def test_the_dashboard_gets_a_step_for_each_attempt(cluster):
    feed = Feed(cluster, lambda: None)
    await feed.remember()
    await fill(cluster, pod("a", "1500m", "low"), pod("b", "1500m", "mid"), pod("huge", "9", "low"))
    await cluster.apply(pod("vip", "1", "high"))
    await cluster.run_for(5)
    data = feed.everything()
    feed.stop()
    attempts = [step["data"] for step in steps_of(data, "scheduler") if step["data"]["pod"].startswith("Pod default/")]
    first, second, huge, vip = attempts[:4]
    assert first["passed"] == ["node-1", "node-2"]
    assert [row["label"] for row in first["scores"] if row["isChosen"]] == [first["chosen"]]
    assert [(row["label"], row["plugin"]) for row in second["rejected"]] == [(first["chosen"], "NodeResourcesFit")]
    assert (huge["rule"], huge["passed"]) == ("scheduler.exceeds-allocatable", [])
    assert vip["preemption"]["candidates"][0]["victims"] == [{"pod": "default/a", "priority": 10}]
    queue = entries_of(data, "scheduler")
    assert list(queue) == ["unschedulable"]
    assert [each["pod"] for each in queue["unschedulable"]["pods"]] == ["Pod default/huge"]


async def test_an_open_dashboard_gets_only_totals_once_its_tables_are_used_up(cluster, monkeypatch):
    monkeypatch.setattr(attempt_recorder, "SAMPLED_NODES_PER_SECOND", 1)
    feed = Feed(cluster, lambda: None)
    await feed.remember()
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=3")
    await cluster.run_for(1)
    attempts = [step["data"] for step in steps_of(feed.everything(), "scheduler")][-3:]
    feed.stop()
    assert [each["plugins"] == ["total"] for each in attempts] == [False, True, True]
    assert all(each["scores"][0]["label"] == each["chosen"] for each in attempts)


@pytest.mark.parametrize("count", [2, 4, 200])
def test_the_bars_add_up_and_account_for_every_node(count):
    nodes = [make_node(f"node-{number}", cpu=str(2 + number % 7)) for number in range(count)]
    world = World([*nodes, make_node("cordoned", unschedulable=True)])
    explanation = explain(world.framework, world.snapshot, world.place_nowhere(make_pod(requests={"cpu": "1"})))
    chosen = explanation.best[-1]
    view = attempt_view({"nodes": count + 1, "chosen": chosen, "table": as_table(explanation, named_max=5)})
    totals = {row.node: row.total for row in explanation.rows}
    assert view["scores"][0]["label"] == chosen
    assert len(view["scores"]) <= 4
    listed = 0
    for row in view["scores"]:
        name, *rest = row["label"].split()
        assert sum(row["parts"]) == totals[name]
        assert len(row["parts"]) == len(view["plugins"])
        listed += 1 + (int(rest[1]) if rest else 0)
    assert listed + view["unlisted"] == count
    assert [row["label"] for row in view["rejected"]] == ["cordoned"]


def test_a_recording_of_a_real_cluster_has_a_queue_and_keys():
    data = data_of(read_recording(Path(__file__).parents[2] / "golden/timelines/anti-affinity.jsonl.gz"))
    assert any("unschedulable" in row.get("views", {}).get("scheduler", {}) for row in data["changes"])
    assert not steps_of(data, "scheduler")
    assert "revision" not in entries_of(data, "etcd")["0"]
