"""The reflector: list, watch, and recovery from failures."""

import asyncio
from collections.abc import Callable
from typing import Any

from kubesim.api.resources import PODS
from kubesim.client import Client, Effect, FaultyTransport, Informers, InProcessTransport, Rule
from kubesim.client.reflector import BackOff
from kubesim.client.reflector_tracing import LIST, WATCH, WATCH_ENDED, WATCH_EVENT
from kubesim.sim import Simulation, Tasks

Pod = Callable[..., Any]


def faulty(sim: Simulation, server: Any) -> tuple[FaultyTransport, Informers]:
    transport = FaultyTransport(sim, InProcessTransport(sim, server, source="manager"))
    return transport, Informers(sim, Client(transport, "manager"))


async def test_the_backoff_doubles_from_0_8_to_30_seconds_with_jitter(sim: Simulation) -> None:
    back_off = BackOff(sim, sim.chance.stream("test"))
    pauses = [back_off.next() for _ in range(9)]
    for pause, base in zip(pauses, [0.8, 1.6, 3.2, 6.4, 12.8, 25.6, 30, 30, 30], strict=True):
        assert base <= pause < 2 * base
    await asyncio.sleep(121)
    assert 0.8 <= back_off.next() < 1.6


async def test_a_watch_that_ends_normally_is_resumed_at_once(sim: Simulation, server: Any, pod: Pod) -> None:
    _, factory = faulty(sim, server)
    pods = factory.of(PODS)
    async with Tasks("test") as tasks:
        tasks.spawn(factory.run(), "informers")
        await factory.wait_synced()
        await asyncio.sleep(60)
        server.bookmark()
        server.put(PODS, pod("a"))
        await asyncio.sleep(60)
        server.close_watches()
        server.put(PODS, pod("b"))
        await asyncio.sleep(0.001)
        assert len(pods) == 2
    seen = [(request.verb, request.options.resource_version) for request in server.requests]
    assert seen == [("list", "0"), ("watch", "1"), ("watch", "2")]


async def test_every_watch_requests_a_timeout_of_five_to_ten_minutes(sim: Simulation, server: Any) -> None:
    _, factory = faulty(sim, server)
    factory.of(PODS)
    async with Tasks("test") as tasks:
        tasks.spawn(factory.run(), "informers")
        await factory.wait_synced()
        for _ in range(20):
            await asyncio.sleep(60)
            server.close_watches()
    options = [request.options for request in server.requests if request.verb == "watch"]
    timeouts = [option.timeout_seconds for option in options]
    assert all(timeout is not None and 300 <= timeout < 600 for timeout in timeouts)
    assert len(set(timeouts)) > 10
    assert all(option.allow_watch_bookmarks for option in options)


async def test_a_watch_that_ends_immediately_is_not_restarted_in_a_hot_loop(sim: Simulation, server: Any) -> None:
    """Without a backoff, virtual time would never advance."""
    transport, factory = faulty(sim, server)
    rule = Rule(effect=Effect.CLOSE_WATCH)
    transport.add(rule)
    factory.of(PODS)
    async with Tasks("test") as tasks:
        tasks.spawn(factory.run(), "informers")
        await asyncio.sleep(120)
        attempts = sum(request.verb == "watch" for request in server.requests)
        assert 5 <= attempts <= 10
        transport.remove(rule)
        await asyncio.sleep(60)
        assert len(server.streams) == 1


async def test_a_broken_watch_resumes_at_the_last_revision(sim: Simulation, server: Any, pod: Pod) -> None:
    transport, factory = faulty(sim, server)
    pods = factory.of(PODS)
    async with Tasks("test") as tasks:
        tasks.spawn(factory.run(), "informers")
        await factory.wait_synced()
        await asyncio.sleep(60)
        server.put(PODS, pod("a"))
        await asyncio.sleep(1)
        transport.add(Rule(effect=Effect.BREAK_WATCH, times=1))
        server.put(PODS, pod("b"))
        assert len(pods) == 1
        await asyncio.sleep(1.6)
        assert len(pods) == 2
    assert [request.verb for request in server.requests] == ["list", "watch", "watch"]


async def test_a_failed_list_is_retried(sim: Simulation, server: Any, pod: Pod) -> None:
    transport, factory = faulty(sim, server)
    server.put(PODS, pod("a"))
    transport.add(Rule(effect=Effect.ERROR, verbs=("list",), times=2, reason="ServiceUnavailable"))
    pods = factory.of(PODS)
    async with Tasks("test") as tasks:
        tasks.spawn(factory.run(), "informers")
        await asyncio.sleep(2.3)
        assert not pods.synced
        await asyncio.sleep(2.6)
        assert pods.synced
        assert len(pods) == 1


async def test_an_expired_revision_leads_to_a_list_of_the_most_recent_state(
    sim: Simulation, server: Any, pod: Pod
) -> None:
    transport, factory = faulty(sim, server)
    pods = factory.of(PODS)
    async with Tasks("test") as tasks:
        tasks.spawn(factory.run(), "informers")
        await factory.wait_synced()
        transport.add(Rule(effect=Effect.EXPIRE_WATCH, times=1))
        server.put(PODS, pod("a"))
        await asyncio.sleep(1.6)
        assert len(pods) == 1
    lists = [request.options.resource_version for request in server.requests if request.verb == "list"]
    assert lists == ["0", ""]


async def test_a_server_with_an_older_revision_is_relisted_without_a_resource_version(
    sim: Simulation, server: Any, pod: Pod
) -> None:
    """A server that was restored from a backup has only older revisions."""
    transport, factory = faulty(sim, server)
    pods = factory.of(PODS)
    server.put(PODS, pod("a"))
    server.put(PODS, pod("lost"))
    async with Tasks("test") as tasks:
        tasks.spawn(factory.run(), "informers")
        await factory.wait_synced()
        await asyncio.sleep(1)
        transport.add(Rule(effect=Effect.ERROR, verbs=("watch",), times=1))
        del server.objects["pods", "default/lost"]
        server.log.clear()
        server.revision = 2
        server.close_watches()
        await asyncio.sleep(3)
        assert [stored.name for stored in pods.list()] == ["a"]
    lists = [request.options.resource_version for request in server.requests if request.verb == "list"]
    assert lists == ["0", "3", ""]


async def test_a_cancelled_reflector_closes_its_watch(sim: Simulation, server: Any) -> None:
    _, factory = faulty(sim, server)
    factory.of(PODS)
    async with Tasks("test") as tasks:
        tasks.spawn(factory.run(), "informers")
        await factory.wait_synced()
        await asyncio.sleep(1)
        assert len(server.streams) == 1
    assert len(server.streams) == 0


async def test_lists_watches_and_events_are_traced_only_on_request(sim: Simulation, server: Any, pod: Pod) -> None:
    _, factory = faulty(sim, server)
    factory.of(PODS)
    async with Tasks("test") as tasks:
        tasks.spawn(factory.run(), "informers")
        await asyncio.sleep(2)
        server.put(PODS, pod("a"))
        await asyncio.sleep(2)
        assert sim.trace.records == []
        sim.trace.enable_details((LIST, WATCH, WATCH_EVENT, WATCH_ENDED))
        server.put(PODS, pod("b"))
        await asyncio.sleep(2)
        server.close_watches()
        await asyncio.sleep(2)
    event, ended, resumed = sim.trace.records
    assert (event.event, ended.event, resumed.event) == (WATCH_EVENT, WATCH_ENDED, WATCH)
    assert (event.fields["by"], event.fields["type"], event.fields["name"]) == ("manager", "ADDED", "b")
    assert resumed.fields["revision"] == event.fields["revision"]


async def test_the_backoff_resets_every_two_minutes_during_an_outage(sim: Simulation) -> None:
    back_off = BackOff(sim, sim.chance.stream("test"))
    while sim.clock.now() <= 120:  # noqa: ASYNC110 - this is the retry loop under test
        await asyncio.sleep(back_off.next())
    assert back_off.next() < 1.6


async def test_a_watch_that_gets_429_is_retried_without_a_list(sim: Simulation, server: Any) -> None:
    transport, factory = faulty(sim, server)
    transport.add(Rule(effect=Effect.ERROR, verbs=("watch",), times=1, reason="TooManyRequests"))
    factory.of(PODS)
    async with Tasks("test") as tasks:
        tasks.spawn(factory.run(), "informers")
        await asyncio.sleep(2)
    assert [request.verb for request in server.requests] == ["list", "watch"]
