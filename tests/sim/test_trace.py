"""The trace: records of what happened, and their causes."""

import asyncio

from kubesim.sim import CAUSES, Record, Simulation, because, merge_causes


async def test_a_record_has_its_time(sim: Simulation) -> None:
    await asyncio.sleep(2)
    sim.trace.emit("pod_considered", pod="default/a", node="node-1")
    assert sim.trace.records == [Record(2_000_000_000, "pod_considered", {"pod": "default/a", "node": "node-1"})]


async def test_observers_are_notified_immediately_and_in_order(sim: Simulation) -> None:
    heard: list[str] = []
    stop = sim.trace.subscribe(lambda record: heard.append(f"a {record.event}"))
    sim.trace.subscribe(lambda record: heard.append(f"b {record.event}"))
    sim.trace.emit("one")
    stop()
    sim.trace.emit("two")
    assert heard == ["a one", "b one", "b two"]


async def test_an_observer_may_unsubscribe_during_a_notification(sim: Simulation) -> None:
    heard: list[str] = []
    stop = sim.trace.subscribe(lambda _: stop())
    sim.trace.subscribe(lambda record: heard.append(record.event))
    sim.trace.emit("one")
    sim.trace.emit("two")
    assert heard == ["one", "two"]


async def test_a_revision_has_an_origin(sim: Simulation) -> None:
    await asyncio.sleep(1)
    sim.trace.wrote(7, "replicaset-controller", (3, 5))
    sim.trace.wrote(9, "scheduler", (7,))
    origin = sim.trace.origins[7]
    assert (origin.time_ns, origin.by, origin.causes) == (1_000_000_000, "replicaset-controller", (3, 5))
    sim.trace.forget_origins_below(9)
    assert list(sim.trace.origins) == [9]


async def test_causes_follow_the_await_chain_into_tasks(sim: Simulation) -> None:
    async def look() -> object:
        await asyncio.sleep(1)
        return CAUSES.get()

    with because(5, "timer x"):
        inner = asyncio.create_task(look())
        with because(6):
            assert await look() == (6,)
        assert CAUSES.get() == (5, "timer x")
    assert CAUSES.get() == ()
    assert await inner == (5, "timer x")


def test_merged_causes_are_deduplicated_and_limited_to_the_latest_sixteen() -> None:
    assert merge_causes([1, 2, 1, "a", 2]) == (1, 2, "a")
    assert merge_causes(range(100)) == tuple(range(84, 100))


async def test_a_detail_is_recorded_until_its_last_viewer_has_left(sim):
    close_dashboard = sim.trace.enable_details(["request", "heartbeat"])
    end_recording = sim.trace.enable_details(["request"])
    close_dashboard()
    assert sim.trace.details == {"request"}
    end_recording()
    assert sim.trace.details == set()
