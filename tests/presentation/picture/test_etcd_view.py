"""etcd's part of the view model."""

from io import BytesIO

import pytest

from kubesim.history.recording import decode_lines
from kubesim.presentation.picture.field_changes import field_changes
from kubesim.scenario import find_scenario, load_scenario, run_scenario
from kubesim.serve.dashboard.feed import Feed
from kubesim.sim import run
from kubesim.web.run_data import data_of
from tests.presentation.picture.views import entries_of, steps_of


def recorded_lesson(name):
    file = BytesIO()
    run(lambda: run_scenario(load_scenario(find_scenario(name)), lambda _: None, trace_to=file))
    return data_of(decode_lines(file.getvalue().splitlines()))


def test_each_step_of_a_partition_shows_the_members_at_that_moment():
    data = recorded_lesson("etcd-partition")
    states = {step["what"]: entries_of(data, "etcd", step["turn"]) for step in steps_of(data, "etcd")}

    def roles(what):
        return [(member["role"], member["term"]) for member in states[what]["members"]]

    assert roles("etcd-0 starts a pre-vote") == [("pre-candidate", 1), ("follower", 1), ("leader", 1)]
    assert roles("etcd-1 votes for etcd-0") == [("candidate", 2), ("follower", 2), ("leader", 1)]
    assert roles("etcd-0 is elected leader of term 2") == [("leader", 2), ("follower", 2), ("leader", 1)]
    isolated = states["etcd-2 cannot reach a quorum"]
    commit, last, _ = isolated["logs"][2]
    assert (last - commit, isolated["members"][2]["cut"]) == (2, ["etcd-0", "etcd-1"])
    assert isolated["status"]["text"] == "leader etcd-0"
    repaired = states["etcd-2 discards its uncommitted entries and catches up"]
    assert repaired["members"][2]["terms"] == repaired["members"][0]["terms"]
    appended = next(state for what, state in states.items() if "appends" in what)
    assert [last - appended["logs"][2][0] for _, last, _ in appended["logs"]] == [0, 0, 1]


def test_a_restore_takes_the_keys_back_to_the_snapshot():
    data = recorded_lesson("etcd-restore")
    turn = next(step["turn"] for step in steps_of(data, "etcd") if "restored" in step["what"])
    assert entries_of(data, "etcd", turn - 1)["/registry/deployments/"] == 2
    restored = entries_of(data, "etcd", turn)
    assert restored["/registry/deployments/"] == 1
    assert restored["0"]["isLost"]


@pytest.mark.cluster(etcd_members=3)
async def test_the_members_are_traced_only_for_a_viewer(cluster):
    await cluster.run_for(5)
    assert not [record for record in cluster.sim.trace.records if record.event == "etcd_members"]
    feed = Feed(cluster, lambda: None)
    await feed.remember()
    assert entries_of(feed.everything(), "etcd")["status"]["text"] == "leader etcd-2"
    cluster.faults.crash("etcd-0")
    cluster.faults.crash("etcd-1")
    await cluster.run_for(4)
    entries = entries_of(feed.everything(), "etcd")
    feed.stop()
    assert [member["role"] for member in entries["members"]][:2] == ["stopped", "stopped"]
    assert entries["status"]["state"] == "failed"
    cluster.faults.restart("etcd-0")
    cluster.faults.restart("etcd-1")
    await cluster.run_for(60)


def test_a_revision_lists_its_fields_without_bookkeeping():
    def deployment(replicas, available, version):
        conditions = [{"type": "Available", "status": available, "lastUpdateTime": version}]
        return {
            "metadata": {"resourceVersion": version},
            "status": {"conditions": conditions},
            "spec": {"replicas": replicas},
        }

    changes = field_changes(deployment(3, "True", "1"), deployment(5, "False", "2"))
    assert list(changes) == ["spec.replicas: 3 → 5", "status.conditions[Available].status: True → False"]


def test_the_narration_of_an_election_has_the_timeout_the_vote_and_the_number_of_followers():
    lines = [line for line in recorded_lesson("etcd-leader-dies")["lines"] if line.get("actor") == "etcd"]
    assert [line.get("headline") or line["text"] for line in lines] == [
        "etcd has no leader.",
        "etcd-0 reaches its election timeout and requests votes for term 2",
        "etcd-1 votes for etcd-0",
        "etcd-0 is elected leader of term 2, and has 1 follower",
        "etcd-0 is the leader, and has 2 followers (3 of 3 members are up)",
    ]


@pytest.mark.cluster(nodes=1, etcd_members=3)
async def test_a_running_cluster_shows_the_votes_before_the_line_about_the_new_leader(cluster):
    feed = Feed(cluster, lambda: None)
    await feed.remember()
    await cluster.run_for(5)
    cluster.faults.crash("etcd-2")
    await cluster.run_for(4)
    data = feed.everything()
    feed.stop()
    vote = next(step for step in steps_of(data, "etcd") if " votes for " in step["what"])
    elected = next(line for line in data["lines"] if line.get("type") == "etcd_elected")
    assert vote["turn"] < elected["turn"]
    cluster.faults.restart("etcd-2")
    await cluster.run_for(1)


def test_a_change_among_items_of_the_same_type_is_listed():
    old, new = ({"metrics": [{"type": "Resource", "target": each}, {"type": "Resource"}]} for each in (50, 80))
    assert list(field_changes(old, new)) == ["metrics changed"]


def test_a_long_image_keeps_its_tag():
    old, new = ({"image": f"registry.k8s.io/e2e-test-images/agnhost:{tag}"} for tag in ("2.39", "2.40"))
    assert next(field_changes(old, new)).endswith("agnhost:2.40")
