"""The fault verbs, and what crashes together."""

import asyncio

import pytest

from kubesim.sim import CAUSES, Simulation, State, UnknownTargetError
from kubesim.sim.faults import replaying


class World:
    """A control plane and a node; `lives` and `written` tell what their processes did."""

    def __init__(self, sim: Simulation) -> None:
        self.sim = sim
        self.faults = sim.faults
        self.lives: list[tuple[str, float]] = []
        self.written: list[str] = []
        for host_name, names in (("control-plane", ("apiserver", "scheduler")), ("node-1", ("kubelet/node-1",))):
            host = sim.add_host(host_name, "10.0.0.1")
            for name in names:
                host.add(name, lambda name=name: self.live(name))
            host.start()

    async def live(self, name: str) -> None:
        """A component whose cleanup code tries to say goodbye."""
        self.lives.append((name, self.sim.clock.now()))
        try:
            await asyncio.get_running_loop().create_future()
        finally:
            if await self.sim.network.cross(name, "apiserver"):
                self.written.append(f"goodbye from {name}")

    def verbs(self) -> list[dict[str, object]]:
        return [record.fields for record in self.sim.trace.records if record.event == "fault"]


async def test_a_crashed_process_cannot_send_messages_during_cleanup(sim: Simulation) -> None:
    world = World(sim)
    await asyncio.sleep(1)
    world.faults.crash("kubelet/node-1")
    await asyncio.sleep(1)
    assert world.written == []
    assert sim.faults.hosts["node-1"].processes["kubelet/node-1"].state is State.CRASHED


async def test_a_crashed_process_sends_nothing_even_if_it_is_restarted_immediately(sim: Simulation) -> None:
    world = World(sim)
    await asyncio.sleep(1)
    world.faults.crash("kubelet/node-1")
    world.faults.restart("kubelet/node-1")
    await asyncio.sleep(1)
    assert world.written == []
    assert world.lives[-1] == ("kubelet/node-1", 1)
    assert await sim.network.cross("kubelet/node-1", "apiserver")


async def test_a_stopped_process_can_send_during_cleanup_and_then_refuses_connections(sim: Simulation) -> None:
    world = World(sim)
    await asyncio.sleep(1)
    await world.faults.stop("kubelet/node-1")
    assert world.written == ["goodbye from kubelet/node-1"]
    assert sim.network.refuses("apiserver", "kubelet/node-1")
    world.faults.restart("kubelet/node-1")
    assert sim.network.is_free


async def test_a_shutdown_hook_runs_before_the_tasks_end(sim: Simulation) -> None:
    order: list[str] = []
    host = sim.add_host("node-1", "10.0.0.1")

    async def live() -> None:
        try:
            await asyncio.get_running_loop().create_future()
        finally:
            order.append("ended")

    async def shutdown() -> None:
        await asyncio.sleep(30)
        order.append("shut down")

    process = host.add("kubelet/node-1", live, shutdown=shutdown)
    host.start()
    await asyncio.sleep(1)
    await sim.faults.stop("node-1")
    assert (order, sim.clock.now(), process.state) == (["shut down", "ended"], 31, State.STOPPED)
    sim.faults.restart("node-1")
    await asyncio.sleep(1)
    sim.faults.crash("node-1")
    await asyncio.sleep(60)
    assert order == ["shut down", "ended", "ended"]


async def test_a_host_failure_ends_all_its_processes_and_they_restart_in_order(sim: Simulation) -> None:
    world = World(sim)
    await asyncio.sleep(5)
    world.faults.crash("control-plane")
    states = [process.state for process in sim.faults.hosts["control-plane"].processes.values()]
    assert states == [State.CRASHED, State.CRASHED]
    assert sim.network.is_down("scheduler")
    world.faults.crash("control-plane")  # Dead already.
    await asyncio.sleep(5)
    world.faults.restart("control-plane")
    await asyncio.sleep(0)
    assert world.lives[-2:] == [("apiserver", 10), ("scheduler", 10)]
    assert sim.network.is_free
    world.faults.restart("control-plane")  # Running already.
    await asyncio.sleep(0)
    assert len(world.lives) == 5


async def test_a_partition_is_bidirectional_by_default_and_repair_removes_all_rules(sim: Simulation) -> None:
    world = World(sim)
    world.faults.partition("node-1", "control-plane", one_way=True)
    assert not await sim.network.cross("kubelet/node-1", "apiserver")
    assert await sim.network.cross("apiserver", "kubelet/node-1")
    world.faults.partition("node-1", "control-plane")
    assert not await sim.network.cross("apiserver", "kubelet/node-1")
    world.faults.slow("node-1", "control-plane", 1)
    world.faults.drop("node-1", "control-plane", 0.5)
    world.faults.repair("control-plane", "node-1")
    assert sim.network.is_free


async def test_held_messages_are_delivered_on_release(sim: Simulation) -> None:
    world = World(sim)
    world.faults.hold("node-1", "*", one_way=True)
    world.faults.hold("node-1", "*", one_way=True)  # Once is enough.
    crossing = asyncio.create_task(sim.network.cross("kubelet/node-1", "apiserver"))
    await asyncio.sleep(10)
    assert not crossing.done()
    world.faults.release("node-1", "*")
    assert await crossing
    assert sim.network.is_free
    world.faults.hold("node-1", "control-plane")
    world.faults.repair("node-1", "control-plane")  # Releases too.
    assert sim.network.is_free


async def test_slow_and_drop_are_undone_by_a_value_of_zero(sim: Simulation) -> None:
    world = World(sim)
    world.faults.slow("node-1", "control-plane", 2)
    await sim.network.cross("kubelet/node-1", "apiserver")
    assert sim.clock.now() == 2
    world.faults.slow("node-1", "control-plane", 0)
    world.faults.drop("*", "control-plane", 1, one_way=True)
    assert not await sim.network.cross("kubelet/node-1", "apiserver")
    world.faults.drop("*", "control-plane", 0, one_way=True)
    assert sim.network.is_free


async def test_an_unknown_target_is_rejected_with_the_valid_targets(sim: Simulation) -> None:
    world = World(sim)
    message = (
        r'unknown fault target "node-9"; valid targets: apiserver, control-plane, kubelet/node-1, node-1, scheduler\. '
        r'Addons and Pods are not among the targets\. Did you mean "node-1"\?$'
    )
    with pytest.raises(UnknownTargetError, match=message):
        world.faults.crash("node-9")
    with pytest.raises(UnknownTargetError):
        await world.faults.stop("node-9")
    for verb in (world.faults.restart,):
        with pytest.raises(UnknownTargetError):
            verb("node-9")
    for link_verb in (world.faults.partition, world.faults.repair, world.faults.hold, world.faults.release):
        with pytest.raises(UnknownTargetError):
            link_verb("node-1", "node-9")
    with pytest.raises(UnknownTargetError):
        world.faults.slow("node-9", "node-1", 1)
    with pytest.raises(UnknownTargetError):
        world.faults.drop("node-9", "node-1", 1)
    assert sim.network.is_free
    assert world.verbs() == []


async def test_a_simulation_without_hosts_has_no_valid_targets() -> None:
    with pytest.raises(UnknownTargetError, match=r"valid targets: none\.$"):
        Simulation().faults.find("node-1")


async def test_every_verb_is_in_the_trace(sim: Simulation) -> None:
    world = World(sim)
    await asyncio.sleep(3)
    world.faults.crash("node-1")
    world.faults.restart("node-1")
    await world.faults.stop("scheduler")
    world.faults.slow("node-1", "*", 0.5)
    assert world.verbs() == [
        {"verb": "crash", "name": "node-1"},
        {"verb": "restart", "name": "node-1"},
        {"verb": "stop", "name": "scheduler"},
        {"verb": "slow", "name": "node-1", "target": "*", "latency_seconds": 0.5, "one_way": False},
    ]
    assert {record.time_ns for record in sim.trace.records} == {3_000_000_000}


async def test_a_fault_is_the_cause_of_what_it_starts(sim: Simulation) -> None:
    causes: list[object] = []
    host = sim.add_host("node-1", "10.0.0.1")

    async def live() -> None:
        causes.append(CAUSES.get())

    host.add("kubelet/node-1", live)
    sim.faults.restart("node-1")
    await asyncio.sleep(1)
    assert causes == [("fault restart node-1",)]
    assert CAUSES.get() == ()


async def test_messages_to_and_from_a_paused_process_wait_until_it_is_resumed(sim: Simulation) -> None:
    sim.add_host("node-1", "10.0.0.1").add("kubelet/node-1", lambda: asyncio.sleep(1000))
    sim.add_host("control-plane", "10.0.0.2")
    sim.faults.pause("kubelet/node-1")
    crossings = [
        asyncio.get_running_loop().create_task(sim.network.cross("kubelet/node-1", "control-plane")),
        asyncio.get_running_loop().create_task(sim.network.cross("control-plane", "kubelet/node-1")),
    ]
    await asyncio.sleep(30)
    assert not any(crossing.done() for crossing in crossings)
    assert await sim.network.cross("node-1", "control-plane"), "the machine itself is well"
    sim.faults.resume("kubelet/node-1")
    assert [await crossing for crossing in crossings] == [True, True]
    assert sim.clock.now() == 30
    assert [record.fields["verb"] for record in sim.trace.records] == ["pause", "resume"]


async def test_clock_skew_affects_only_one_host(sim: Simulation) -> None:
    host = sim.add_host("node-1", "10.0.0.1")
    sim.faults.skew("node-1", 90)
    assert sim.on(host).clock.timestamp() == "2024-01-13T09:01:30Z"
    assert sim.clock.timestamp() == "2024-01-13T09:00:00Z"
    sim.faults.skew("node-1", 0)
    assert sim.on(host).clock.timestamp() == sim.clock.timestamp()
    with pytest.raises(UnknownTargetError, match="valid targets: node-1"):
        sim.faults.skew("node-2", 1)


async def test_watch_events_can_lag_behind_responses(sim: Simulation) -> None:
    world = World(sim)
    assert sim.network.lag("apiserver", "scheduler") == 0
    world.faults.late_events("scheduler", 2)
    lags = {sim.network.lag("apiserver", "scheduler") for _ in range(10)}
    assert len(lags) == 10
    assert all(0 < seconds < 2 for seconds in lags)
    assert await sim.network.cross("apiserver", "scheduler")
    assert sim.clock.now() == 0
    world.faults.late_events("scheduler", 0)
    assert sim.network.is_free
    assert [record.fields["verb"] for record in sim.trace.records] == ["lag", "lag"]


async def clean_up_slowly() -> None:
    try:
        await asyncio.Event().wait()
    finally:
        await asyncio.sleep(10)


@pytest.mark.parametrize("crash_seconds", [5, 15, 25])
@pytest.mark.parametrize("name", ["node-1", "second"])
async def test_a_crash_ends_a_shutdown_so_a_restart_lasts(sim: Simulation, name: str, crash_seconds: int) -> None:
    host = sim.add_host("node-1", "10.0.0.1")
    host.on_shutdown.append(lambda: asyncio.sleep(10))
    host.add("first", clean_up_slowly)
    host.add("second", clean_up_slowly, shutdown=lambda: asyncio.sleep(10))
    host.start()
    stop = asyncio.create_task(sim.faults.stop(name))
    await asyncio.sleep(crash_seconds)
    sim.faults.crash(name)
    sim.faults.restart(name)
    await asyncio.sleep(60)
    assert stop.done()
    assert sim.network.is_free
    assert not sim.outages.present().states


async def test_a_process_is_stopped_even_if_the_caller_does_not_wait_for_its_cleanup(sim: Simulation) -> None:
    process = sim.add_host("node-1", "10.0.0.1").add("worker", clean_up_slowly)
    process.start()
    stop = asyncio.create_task(sim.faults.stop("worker"))
    await asyncio.sleep(1)
    stop.cancel()
    await asyncio.sleep(60)
    assert process.state is State.STOPPED


async def test_a_process_outlives_the_process_that_installed_it(sim: Simulation) -> None:
    world = World(sim)
    host = sim.faults.hosts["node-1"]

    async def install() -> None:
        host.add("child", lambda: world.live("child")).start()

    host.add("parent", install).start()
    await asyncio.sleep(1)
    sim.faults.crash("parent")
    await sim.faults.stop("child")
    assert world.written == ["goodbye from child"]


async def test_a_probability_must_be_between_zero_and_one(sim: Simulation) -> None:
    world = World(sim)
    with pytest.raises(ValueError, match="between 0 and 1, not 30"):
        sim.faults.drop("node-1", "*", 30)
    assert world.verbs() == []


async def test_a_host_that_is_cut_off_from_all_others_still_reaches_its_containers(sim: Simulation) -> None:
    World(sim)
    sim.network.attach("podnet/node-1", "node-1")
    sim.faults.partition("node-1", "*")
    assert sim.network.connects("node-1", "podnet/node-1")
    assert not sim.network.connects("apiserver", "podnet/node-1")


async def test_other_tasks_are_still_checked_while_a_replayed_fault_waits(sim: Simulation) -> None:
    faults = World(sim).faults

    async def replay() -> None:
        with replaying(faults):
            await asyncio.sleep(2)
            faults.late_events("later", 1)

    task = asyncio.create_task(replay())
    await asyncio.sleep(1)
    with pytest.raises(UnknownTargetError):
        faults.late_events("later", 1)
    await task
