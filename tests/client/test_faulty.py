"""A transport that injects faults according to rules."""

import asyncio
from collections.abc import Callable
from typing import Any

import pytest

from kubesim.api.errors import ConflictError, ExpiredError, InternalError, TransportError
from kubesim.api.resources import NODES, PODS
from kubesim.api.wire import Options
from kubesim.client import Client, Effect, FaultyTransport, InProcessTransport, Rule
from kubesim.sim import Simulation

Pod = Callable[..., Any]
WATCH = Options(resource_version="1")


def connect(sim: Simulation, server: Any, *rules: Rule) -> tuple[FaultyTransport, Client]:
    transport = FaultyTransport(sim, InProcessTransport(sim, server, source="manager"), rules)
    return transport, Client(transport, "manager")


async def test_an_error_is_raised_instead_of_the_request(sim: Simulation, server: Any, pod: Pod) -> None:
    rule = Rule(effect=Effect.ERROR, verbs=("create",), resources=("pods",), reason="Conflict", message="too late")
    transport, client = connect(sim, server, rule)
    with pytest.raises(ConflictError, match="too late"):
        await client.create(PODS, pod("a"))
    assert server.requests == []
    await client.create(NODES, {"metadata": {"name": "node-1"}})
    await client.list(PODS)
    assert list(transport.rules) == [rule]
    transport.remove(rule)
    await client.create(PODS, pod("a"))


async def test_a_rule_can_skip_requests_and_apply_a_limited_number_of_times(
    sim: Simulation, server: Any, pod: Pod
) -> None:
    _, client = connect(sim, server, Rule(effect=Effect.ERROR, verbs=("create",), skip=1, times=1))
    await client.create(PODS, pod("a"))
    with pytest.raises(InternalError):
        await client.create(PODS, pod("b"))
    await client.create(PODS, pod("b"))


async def test_a_rule_may_name_one_object_or_subresource(sim: Simulation, server: Any, pod: Pod) -> None:
    server.put(PODS, pod("a"))
    server.put(PODS, pod("b"))
    _, client = connect(
        sim,
        server,
        Rule(effect=Effect.ERROR, namespace="default", name="a", verbs=("get",)),
        Rule(effect=Effect.ERROR, subresources=("status",)),
    )
    with pytest.raises(InternalError):
        await client.get(PODS, "a", "default")
    stored = await client.get(PODS, "b", "default")
    with pytest.raises(InternalError):
        await client.update_status(PODS, stored.object)


async def test_a_rule_delays_a_share_of_requests_that_depends_on_the_seed(sim: Simulation, server: Any) -> None:
    _, client = connect(sim, server, Rule(effect=Effect.LATENCY, seconds=1, probability=0.5))
    for _ in range(100):
        await client.list(PODS)
    assert 35 < sim.clock.now() < 65


async def test_a_lost_request_and_a_lost_response_look_the_same(sim: Simulation, server: Any, pod: Pod) -> None:
    _, client = connect(
        sim,
        server,
        Rule(effect=Effect.LOSE_REQUEST, name="", verbs=("create",), times=1),
        Rule(effect=Effect.LOSE_RESPONSE, verbs=("create",), times=1),
    )
    for expected in (0, 1):
        with pytest.raises(TransportError) as caught:
            await client.create(PODS, pod("a"))
        assert not caught.value.definite
        assert len(server.of(PODS)) == expected


async def test_watch_events_can_be_lost_delayed_or_held(sim: Simulation, server: Any, pod: Pod) -> None:
    held = Rule(effect=Effect.HOLD_EVENTS, name="held")
    transport, client = connect(
        sim,
        server,
        Rule(effect=Effect.LOSE_EVENTS, name="lost"),
        Rule(effect=Effect.DELAY_EVENTS, name="late", seconds=5),
        held,
    )
    stream = await client.watch(PODS, options=WATCH)
    server.put(PODS, pod("lost"))
    server.put(PODS, pod("late"))
    assert [event.stored.name for event in await stream.next()] == ["late"]
    assert sim.clock.now() == 5
    server.put(PODS, pod("lost"))
    server.bookmark()
    assert [event.type for event in await stream.next()] == ["BOOKMARK"]
    server.put(PODS, pod("held"))
    sim.loop.call_later(10, transport.remove, held)
    assert [event.stored.name for event in await stream.next()] == ["held"]
    assert sim.clock.now() == 15


@pytest.mark.parametrize(
    ("effect", "error"), [(Effect.BREAK_WATCH, TransportError), (Effect.EXPIRE_WATCH, ExpiredError)]
)
async def test_a_watch_can_break_or_expire(sim: Simulation, server: Any, effect: Effect, error: type) -> None:
    transport, client = connect(sim, server)
    stream = await client.watch(PODS, options=WATCH)
    sim.loop.call_later(3, transport.add, Rule(effect=effect, times=1))
    with pytest.raises(error):
        await stream.next()
    assert sim.clock.now() == 3
    assert server.streams == {}
    await client.watch(PODS, options=WATCH)
    assert len(server.streams) == 1


async def test_a_watch_can_be_ended_as_a_server_would(sim: Simulation, server: Any, pod: Pod) -> None:
    transport, client = connect(sim, server)
    stream = await client.watch(PODS, options=WATCH)
    waiting = asyncio.create_task(stream.next())
    await asyncio.sleep(1)
    transport.add(Rule(effect=Effect.CLOSE_WATCH, resources=("pods",)))
    assert list(await waiting) == []
    assert list(await (await client.watch(PODS, options=WATCH)).next()) == []
    server.put(NODES, {"metadata": {"name": "node-1"}})
    assert len(await (await client.watch(NODES, options=WATCH)).next()) == 1


async def test_a_watch_closed_by_the_server_ends_if_no_rule_matches(sim: Simulation, server: Any) -> None:
    _, client = connect(sim, server, Rule(effect=Effect.LOSE_EVENTS, resources=("nodes",)))
    stream = await client.watch(PODS, options=WATCH)
    server.close_watches()
    assert list(await stream.next()) == []


async def test_a_rule_with_a_name_applies_to_a_create(sim: Simulation, server: Any, pod: Pod) -> None:
    _, client = connect(sim, server, Rule(effect=Effect.ERROR, name="a"))
    await client.create(PODS, pod("b"))
    with pytest.raises(InternalError):
        await client.create(PODS, pod("a"))


async def test_the_response_to_a_watch_can_be_lost(sim: Simulation, server: Any) -> None:
    _, client = connect(sim, server, Rule(effect=Effect.LOSE_RESPONSE))
    with pytest.raises(TransportError):
        await client.watch(PODS, options=WATCH)
