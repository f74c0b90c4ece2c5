"""The in-process transport to the API server, and how network faults affect it."""

import asyncio
from collections.abc import Callable
from typing import Any

import pytest

from kubesim.api.errors import NotFoundError, TransportError
from kubesim.api.resources import PODS
from kubesim.api.stored import Stored
from kubesim.api.wire import BOOKMARK, Options, WatchEvent, WatchStream
from kubesim.client import Client, InProcessTransport
from kubesim.sim import Simulation

Pod = Callable[..., Any]
WATCH = Options(resource_version="1")


async def forever() -> None:
    await asyncio.get_running_loop().create_future()


@pytest.fixture
def connect(server: Any) -> Callable[[Simulation], Client]:
    """An apiserver on "control-plane" and a client called "kubelet" on "node-1"."""

    def make(sim: Simulation) -> Client:
        for name, process in (("control-plane", "apiserver"), ("node-1", "kubelet")):
            host = sim.add_host(name, "10.0.0.1")
            host.add(process, forever)
            host.start()
        return Client(InProcessTransport(sim, server, source="kubelet"), "kubelet")

    return make


async def test_a_request_without_network_faults_takes_no_time(
    sim: Simulation, connect: Any, server: Any, pod: Pod
) -> None:
    client = connect(sim)
    made = await client.create(PODS, pod("a"))
    assert made is await client.get(PODS, "a", "default") is server.objects["pods", "default/a"]
    assert sim.clock.now_ns() == 0
    with pytest.raises(NotFoundError, match='pods "b" not found'):
        await client.get(PODS, "b", "default")


async def test_requests_of_several_components_interleave(sim: Simulation, connect: Any, server: Any, pod: Pod) -> None:
    client = connect(sim)
    order: list[str] = []

    async def work(name: str) -> None:
        for number in range(3):
            await client.create(PODS, pod(f"{name}-{number}"))
            order.append(f"{name}{number}")

    await asyncio.gather(work("a"), work("b"))
    assert order == ["a0", "b0", "a1", "b1", "a2", "b2"]


async def test_latency_applies_to_both_request_and_response(sim: Simulation, connect: Any, pod: Pod) -> None:
    client = connect(sim)
    sim.faults.slow("node-1", "control-plane", 0.1)
    await client.create(PODS, pod("a"))
    assert sim.clock.now() == 0.2


async def test_a_request_that_is_lost_fails_at_the_deadline(sim: Simulation, connect: Any, server: Any) -> None:
    client = connect(sim)
    sim.faults.partition("node-1", "control-plane")
    with pytest.raises(TransportError, match="no answer from apiserver to kubelet within 30 s") as caught:
        await client.get(PODS, "a", "default")
    assert (sim.clock.now(), caught.value.definite, server.requests) == (30, False, [])


async def test_a_lost_response_leaves_the_write_in_place(sim: Simulation, connect: Any, server: Any, pod: Pod) -> None:
    client = connect(sim)
    sim.faults.partition("control-plane", "node-1", one_way=True)
    with pytest.raises(TransportError) as caught:
        await client.create(PODS, pod("a"))
    assert not caught.value.definite
    assert "default/a" in server.of(PODS)


async def test_a_crashed_apiserver_on_a_running_host_refuses_connections(sim: Simulation, connect: Any) -> None:
    """A refused connection guarantees that nothing was written."""
    client = connect(sim)
    sim.faults.crash("apiserver")
    with pytest.raises(TransportError, match="connection refused") as caught:
        await client.get(PODS, "a", "default")
    assert (sim.clock.now(), caught.value.definite) == (0, True)


async def test_a_request_to_a_powered_off_host_times_out(sim: Simulation, connect: Any) -> None:
    client = connect(sim)
    sim.faults.crash("control-plane")
    with pytest.raises(TransportError, match="no answer"):
        await client.get(PODS, "a", "default")
    assert sim.clock.now() == 30


async def test_an_apiserver_crash_during_a_request_resets_the_connection(
    sim: Simulation, connect: Any, server: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    client = connect(sim)
    handle = server.handle

    async def die(request: Any) -> Any:
        await asyncio.sleep(1)
        sim.faults.crash("apiserver")
        return await handle(request)

    monkeypatch.setattr(server, "handle", die)
    with pytest.raises(TransportError) as caught:
        await client.list(PODS)
    assert (sim.clock.now(), caught.value.definite) == (1, False)


async def test_a_crashed_client_sends_no_requests(sim: Simulation, connect: Any, server: Any, pod: Pod) -> None:
    client = connect(sim)
    sim.faults.crash("kubelet")
    with pytest.raises(TransportError):
        await client.create(PODS, pod("a"))
    assert server.requests == []


async def test_a_crash_of_an_unrelated_node_does_not_affect_requests(sim: Simulation, connect: Any, pod: Pod) -> None:
    client = connect(sim)
    sim.add_host("node-2", "10.0.0.2")
    sim.faults.crash("node-2")
    stream = await client.watch(PODS, options=WATCH)
    await client.create(PODS, pod("a"))
    assert len(await stream.next()) == 1
    assert sim.clock.now() == 0


async def first(stream: WatchStream) -> list[str]:
    return [event.stored.name for event in await stream.next()]


async def test_a_short_partition_only_delays_a_watch(sim: Simulation, connect: Any, server: Any, pod: Pod) -> None:
    """TCP retransmits after 0.2, 0.4, 0.8 seconds, and so on."""
    client = connect(sim)
    stream = await client.watch(PODS, options=WATCH)
    sim.faults.partition("node-1", "control-plane")
    server.put(PODS, pod("a"))
    sim.loop.call_later(10, sim.faults.repair, "node-1", "control-plane")
    assert await first(stream) == ["a"]
    assert sim.clock.now() == 12.6
    await asyncio.sleep(60)
    server.put(PODS, pod("b"))
    assert await first(stream) == ["b"]  # The connection lives.


@pytest.mark.parametrize(("verb", "arguments"), [("drop", [0.5]), ("slow", [3]), ("partition", [])])
async def test_a_link_with_a_fault_carries_no_periodic_bookmarks(sim, connect, server, pod, verb, arguments):
    stream = await connect(sim).watch(PODS, options=WATCH)
    server.bookmark()
    assert [event.type for event in await stream.next()] == [BOOKMARK]
    getattr(sim.faults, verb)("node-1", "control-plane", *arguments)
    server.bookmark()
    sim.loop.call_later(10, sim.faults.repair, "node-1", "control-plane")
    sim.loop.call_later(11, server.put, PODS, pod("a"))
    assert (await first(stream), sim.clock.now()) == (["a"], 11)


async def test_a_slow_link_carries_the_bookmark_that_ends_the_initial_events(sim, connect, server):
    stream = await connect(sim).watch(PODS, options=WATCH)
    sim.faults.slow("node-1", "control-plane", 3)
    metadata = {"name": "", "annotations": {"k8s.io/initial-events-end": "true"}}
    end = WatchEvent(BOOKMARK, Stored(1, {"metadata": metadata}))
    next(iter(server.streams)).send(end)
    assert (await stream.next(), sim.clock.now()) == ([end], 3)


async def test_a_long_partition_breaks_all_watches_after_45_seconds(
    sim: Simulation, connect: Any, server: Any, pod: Pod
) -> None:
    """client-go pings a connection after 30 s of inactivity and closes it after 15 s without a reply."""
    client = connect(sim)
    quiet = await client.watch(PODS, options=WATCH)
    busy = await client.watch(PODS, options=WATCH)
    await asyncio.sleep(5)
    sim.faults.partition("node-1", "control-plane")
    server.put(PODS, pod("a"))
    waiting = [asyncio.create_task(stream.next()) for stream in (quiet, busy)]
    for task in waiting:
        with pytest.raises(TransportError, match="http2: client connection lost"):
            await task
        assert sim.clock.now() == 50
    assert server.streams == {}
    with pytest.raises(TransportError):
        await quiet.next()  # It stays broken, also after the repair.
    sim.faults.repair("node-1", "control-plane")
    again = await client.watch(PODS, options=WATCH)
    assert await first(again) == ["a"]


async def test_a_one_way_partition_breaks_a_watch_too(sim: Simulation, connect: Any) -> None:
    """A ping needs both directions, although events need only one."""
    client = connect(sim)
    stream = await client.watch(PODS, options=WATCH)
    sim.faults.partition("node-1", "control-plane", one_way=True)
    with pytest.raises(TransportError):
        await stream.next()
    assert sim.clock.now() == 45


async def test_events_still_arrive_over_the_direction_that_works(
    sim: Simulation, connect: Any, server: Any, pod: Pod
) -> None:
    client = connect(sim)
    stream = await client.watch(PODS, options=WATCH)
    sim.faults.partition("node-1", "control-plane", one_way=True)
    server.put(PODS, pod("a"))
    assert await first(stream) == ["a"]
    assert sim.clock.now() == 0


async def test_a_watch_over_a_slow_link_lags_but_stays_in_order(
    sim: Simulation, connect: Any, server: Any, pod: Pod
) -> None:
    client = connect(sim)
    stream = await client.watch(PODS, options=WATCH)
    sim.faults.slow("control-plane", "node-1", 2, one_way=True)
    server.put(PODS, pod("a"))
    server.put(PODS, pod("b"))
    assert await first(stream) == ["a", "b"]
    assert sim.clock.now() == 2


async def test_held_events_arrive_on_release(sim: Simulation, connect: Any, server: Any, pod: Pod) -> None:
    client = connect(sim)
    stream = await client.watch(PODS, options=WATCH)
    sim.faults.hold("control-plane", "node-1")
    server.put(PODS, pod("a"))
    sim.loop.call_later(20, sim.faults.release, "control-plane", "node-1")
    assert await first(stream) == ["a"]
    assert sim.clock.now() == 20
    sim.faults.hold("control-plane", "node-1")
    server.put(PODS, pod("b"))
    with pytest.raises(TransportError):
        await stream.next()
    assert sim.clock.now() == 65


async def test_an_apiserver_crash_resets_its_watches_at_once(sim: Simulation, connect: Any) -> None:
    """The kernel of a running host closes the sockets of a crashed process."""
    client = connect(sim)
    stream = await client.watch(PODS, options=WATCH)
    sim.loop.call_later(3, sim.faults.crash, "apiserver")
    with pytest.raises(TransportError, match="connection reset by peer"):
        await stream.next()
    assert sim.clock.now() == 3


async def test_a_rebooted_host_resets_old_connections(sim: Simulation, connect: Any) -> None:
    """A host that is back within 45 s answers the next packet with a reset."""
    client = connect(sim)
    stream = await client.watch(PODS, options=WATCH)
    sim.loop.call_later(3, sim.faults.crash, "control-plane")
    sim.loop.call_later(20, sim.faults.restart, "control-plane")
    with pytest.raises(TransportError, match="connection reset by peer"):
        await stream.next()
    assert sim.clock.now() == 20


async def test_a_watch_ends_with_its_client_process(sim: Simulation, connect: Any, server: Any) -> None:
    client = connect(sim)
    await client.watch(PODS, options=WATCH)
    assert len(server.streams) == 1
    sim.faults.crash("kubelet")
    assert server.streams == {}


async def test_a_closed_or_ended_watch_returns_no_more_events(
    sim: Simulation, connect: Any, server: Any, pod: Pod
) -> None:
    client = connect(sim)
    mine, theirs = await client.watch(PODS, options=WATCH), await client.watch(PODS, options=WATCH)
    mine.close()
    assert list(await mine.next()) == []
    server.close_watches()
    assert list(await theirs.next()) == []
    assert server.streams == {}


async def test_network_faults_also_affect_an_error_response(sim: Simulation, connect: Any) -> None:
    client = connect(sim)
    sim.faults.slow("node-1", "control-plane", 0.1)
    with pytest.raises(NotFoundError):
        await client.get(PODS, "a", "default")
    assert sim.clock.now() == 0.2
    sim.faults.partition("control-plane", "node-1", one_way=True)
    with pytest.raises(TransportError):
        await client.get(PODS, "a", "default")


async def test_a_session_needs_both_directions(sim: Simulation, connect: Any) -> None:
    client = connect(sim)
    sim.faults.partition("control-plane", "node-1", one_way=True)
    with pytest.raises(TransportError):
        await client.logs("a")
