"""Rewinding the figure of a running cluster."""

import asyncio
from typing import Any

import pytest

from kubesim.api.errors import BadRequestError
from kubesim.cluster import SimCluster
from kubesim.etcd.balancer import Balancer
from kubesim.serve.dashboard import feed_buffer, frame_history, live_figures
from kubesim.serve.dashboard.feed import FeedUpdates
from kubesim.serve.dashboard.live_figures import FigureReader


@pytest.fixture(autouse=True)
def _keep_the_feed_on_a_busy_machine(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kubesim.serve.dashboard.feed.FORGOTTEN_SECONDS", float("inf"))


async def open_page(cluster: SimCluster, figure: str = "") -> tuple[FeedUpdates, FigureReader]:
    updates = FeedUpdates(cluster, "test", draws=True)
    reader = await updates.read_figure(figure, "")
    reader.read()
    return updates, reader


async def first_update(updates: FeedUpdates) -> dict[str, Any]:
    update = (await updates.read_figure("", "")).read()
    assert update is not None
    return update


async def fail_a_node(cluster: SimCluster, seconds: float = 400) -> float:
    await cluster.kubectl.run("create deployment web --image=nginx:1.27 --replicas=3")
    await cluster.run_for(20)
    failed = cluster.sim.clock.now()
    cluster.faults.crash("node-2")
    await cluster.run_for(seconds)
    return round(failed, 6)


@pytest.mark.parametrize("is_open", [True, False])
async def test_a_failure_can_be_rewound_whether_or_not_a_page_was_open(cluster: SimCluster, is_open: bool) -> None:
    updates = (await open_page(cluster, "scheduler"))[0] if is_open else FeedUpdates(cluster, "test", draws=True)
    failed = await fail_a_node(cluster)
    update = await first_update(updates)
    command, fault = update["marks"]
    assert (command["kind"], command["text"]) == ("command", "kubectl create deployment: Deployment web")
    assert (fault["kind"], fault["text"], fault["seconds"]) == ("fault", "node-2 crashes", failed)
    assert update["began"] <= command["seconds"]
    assert "web" in (await updates.past(command))["description"]
    assert "powered off" not in (await updates.past({"seconds": failed - 1}))["description"]
    assert "powered off" in (await updates.past(fault))["description"]
    waiting = await updates.past({"seconds": failed + 200})
    assert waiting["seconds"] == waiting["frame"]["now"] == pytest.approx(failed + 200)
    assert "Unknown" in waiting["description"]
    assert "Pod D" not in waiting["description"]
    assert "Pod D" in update["description"]


async def test_each_command_that_changes_something_has_one_mark(cluster: SimCluster) -> None:
    updates, _ = await open_page(cluster)
    for command in ("run a --image=nginx", "run b --image=nginx", "get pods", "label pods --all seen=yes"):
        await cluster.kubectl.run(command)
    await cluster.kubectl.run("create secret generic password --from-literal=word=hidden")
    await cluster.run_for(1)
    for each in (updates, FeedUpdates(cluster, "reloaded", draws=True)):
        assert [mark["text"] for mark in (await first_update(each))["marks"]] == [
            "kubectl run: Pod a",
            "kubectl run: Pod b",
            "kubectl label: Pod a",
            "kubectl create secret generic: Secret password",
        ]


async def test_a_mark_in_a_burst_has_its_own_frame(cluster: SimCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(live_figures, "DRAWN_OBJECTS_MAX", 0)
    monkeypatch.setattr(live_figures, "STORED_FRAMES_MAX", 0)
    updates, reader = await open_page(cluster)
    failed = await fail_a_node(cluster)
    _, fault = (reader.read() or {})["marks"]
    assert reader.read() is None
    past = await updates.past({"seconds": failed + 200})
    assert (past["seconds"], past["revision"]) == (fault["seconds"], fault["revision"])
    assert "powered off" in past["description"]


async def test_heartbeats_do_not_push_a_failure_out(cluster: SimCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(frame_history, "FRAMES_MAX", 40)
    updates, reader = await open_page(cluster, "node-failure")
    failed = await fail_a_node(cluster, 1)
    for _ in range(30):
        await cluster.run_for(20)
        reader.read()
    past = await updates.past({"figure": "node-failure", "seconds": failed})
    assert (past["figure"], past["seconds"]) == ("node-failure", failed)
    assert len((await updates.feed().figures()).past.history_of("node-failure", "").frames) <= 40


async def test_another_figure_is_rewound_while_it_was_open_with_true_lease_ages(cluster: SimCluster) -> None:
    await cluster.run_for(30)
    opened = cluster.sim.clock.now()
    updates, reader = await open_page(cluster, "node-failure")
    await cluster.run_for(3600)
    reader.read()
    reader.close()
    await cluster.run_for(60)
    offsets = (-5, *range(5, 3600, 7), 3650)
    pasts = [await updates.past({"figure": "node-failure", "seconds": opened + each}) for each in offsets]
    assert [pasts[index]["figure"] for index in (0, 1, -1)] == ["cluster", "node-failure", "cluster"]
    frames = [past["frame"] for past in pasts if past["figure"] == "node-failure"]
    for frame in frames:
        for node in frame["state"]["nodes"]:
            assert frame["now"] - node.get("skipped", {}).get("until", node["renewed"]) < 11


async def test_a_position_outside_the_history_is_moved_into_it_and_an_invalid_one_is_refused(
    cluster: SimCluster,
) -> None:
    updates, _ = await open_page(cluster)
    await cluster.run_for(5)
    assert (await updates.past({"seconds": -1e300}))["seconds"] == (await first_update(updates))["began"]
    assert (await updates.past({"seconds": 1e300, "figure": "?"}))["seconds"] == pytest.approx(cluster.sim.clock.now())
    for body in (None, {}, {"seconds": "1"}, {"seconds": 1, "revision": -1}, {"seconds": 1, "subject": 3}):
        with pytest.raises(BadRequestError):
            await updates.past(body)


async def assert_same_letters(updates: FeedUpdates, count: int) -> None:
    data = await updates.everything()
    entries = dict(data["shown"])
    for change in data["changes"]:
        entries |= change.get("shows", {})
    listed = {key: (each["letter"], each["colour"]) for key, each in entries.items() if each and each.get("letter")}
    assert len(listed) == count
    for frame in ((await first_update(updates))["frames"][-1], (await updates.past({"seconds": 1e9}))["frame"]):
        pods = [pod for node in frame["state"]["nodes"] for pod in node["pods"] if pod]
        assert {pod["key"]: (pod["letter"], pod["colour"]) for pod in pods} == listed


@pytest.mark.parametrize("changes_max", [5, 800])
async def test_a_pod_has_one_letter_and_colour_in_a_page_that_opens_in_the_middle_of_a_rollout(
    cluster: SimCluster, monkeypatch: pytest.MonkeyPatch, changes_max: int
) -> None:
    monkeypatch.setattr("kubesim.serve.dashboard.feed.HISTORY_CHANGES_MAX", changes_max)
    for command in ("run first --image=nginx", "delete pod first", "create deployment web --image=nginx --replicas=2"):
        await cluster.kubectl.run(command)
        await cluster.run_for(10)
    await cluster.kubectl.run("set image deployment/web nginx=nginx:1.28")
    await cluster.kubectl.run("run last --image=nginx")
    await asyncio.sleep(0)
    assert cluster.observer.has_pending
    updates, _ = await open_page(cluster)
    await cluster.run_for(60)
    await assert_same_letters(updates, 3)


@pytest.mark.cluster(etcd_members=3)
async def test_revisions_that_repeat_after_an_etcd_restore_are_drawn_at_their_own_times(cluster: SimCluster) -> None:
    assert isinstance(cluster.etcd, Balancer)
    snapshot = cluster.etcd.cluster.take_snapshot()
    await cluster.kubectl.run("create deployment lost --image=nginx --replicas=6")
    await cluster.run_for(10)
    updates, _ = await open_page(cluster)
    cluster.faults.crash("apiserver")
    await cluster.etcd.cluster.restore(snapshot)
    for name in ("apiserver", "scheduler", "controller-manager", "node-1", "node-2", "node-3"):
        cluster.faults.crash(name)
        cluster.faults.restart(name)
    await cluster.run_for(40)
    await cluster.kubectl.run("create deployment new --image=nginx")
    await cluster.run_for(10)
    marks = (await first_update(updates))["marks"]
    assert "etcd is restored from a snapshot" in [mark["text"] for mark in marks]
    pasts = [await updates.past(mark) for mark in marks if mark["kind"] == "command"]
    assert [[card["name"] for card in past["frame"]["state"]["objects"]] for past in pasts] == [["lost"], ["new"]]
    await assert_same_letters(updates, 1)
    await assert_same_letters(FeedUpdates(cluster, "reloaded", draws=True), 1)


async def test_the_history_survives_while_an_open_page_sleeps(
    cluster: SimCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    updates, reader = await open_page(cluster)
    feed = updates.feed()
    monkeypatch.setattr("kubesim.serve.dashboard.feed.FORGOTTEN_SECONDS", -1)
    await cluster.run_for(15)
    assert not feed.is_stopped
    reader.close()
    await cluster.run_for(15)
    assert feed.is_stopped


@pytest.mark.parametrize("limit", ["CHANGES_MAX", "DETAILS_MAX"])
async def test_a_page_learns_until_when_the_rows_of_its_panel_were_dropped(
    cluster: SimCluster, monkeypatch: pytest.MonkeyPatch, limit: str
) -> None:
    assert (await FeedUpdates(cluster, "complete").everything())["droppedUntil"] < 0
    monkeypatch.setattr(feed_buffer, limit, 3)
    created = cluster.sim.clock.now()
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=3")
    await cluster.run_for(20)
    assert created <= (await FeedUpdates(cluster, "test").everything())["droppedUntil"] < created + 5
