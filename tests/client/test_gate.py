"""The gate holds the writes of components while everything else continues."""

import asyncio
from collections.abc import Callable
from typing import Any

from kubesim.api.resources import LEASES, PODS
from kubesim.client import Client, InProcessTransport
from kubesim.client.gate import Gate
from kubesim.sim import Simulation

Pod = Callable[..., Any]


class World:
    """A user and components that share one gate."""

    def __init__(self, sim: Simulation, server: Any) -> None:
        self.gate = Gate()
        self._sim, self._server = sim, server
        self._host = sim.add_host("node-1", "10.0.0.1")

    def client(self, name: str) -> Client:
        return Client(InProcessTransport(self._sim, self._server, source=name, gate=self.gate), name)

    def start(self, name: str, work: Callable[[Client], Any]) -> None:
        """Starts a process that does some work with a client of its own."""
        self._host.add(name, lambda: work(self.client(name))).start()

    def held(self) -> list[str]:
        return [request.body["metadata"]["name"] for request in self.gate.waiting.values()]


async def test_a_closed_gate_holds_only_the_writes_of_components(sim: Simulation, server: Any, pod: Pod) -> None:
    world = World(sim, server)
    gate = world.gate
    seen: list[str] = []

    async def work(client: Client) -> None:
        seen.append((await client.get(PODS, "a", "default")).name)
        await client.create(PODS, pod("b"))

    gate.close()
    await world.client("kubectl").create(PODS, pod("a"))
    world.start("controller", work)
    await asyncio.sleep(60)
    assert (seen, world.held(), list(server.of(PODS)), gate.writes) == (["a"], ["b"], ["default/a"], 0)
    gate.open()
    await asyncio.sleep(0.001)
    assert (world.held(), list(server.of(PODS)), gate.writes) == ([], ["default/a", "default/b"], 1)


async def test_writes_are_let_through_one_at_a_time_in_any_order(sim: Simulation, server: Any, pod: Pod) -> None:
    world = World(sim, server)
    gate = world.gate
    gate.close()
    for name in ("a", "b", "c"):
        world.start(name, lambda client: client.create(PODS, pod(client.name)))
    await asyncio.sleep(1)
    assert world.held() == ["a", "b", "c"]
    gate.let_through([*gate.waiting][1])
    gate.let_through()
    await asyncio.sleep(1)
    assert (list(server.of(PODS)), world.held()) == (["default/b", "default/a"], ["c"])


async def test_a_component_that_crashes_at_the_gate_has_written_nothing(sim: Simulation, server: Any, pod: Pod) -> None:
    world = World(sim, server)
    gate = world.gate
    gate.close()
    world.start("a", lambda client: client.create(PODS, pod("a")))
    await asyncio.sleep(1)
    sim.faults.crash("a")
    assert gate.let_through() is None
    await asyncio.sleep(1)
    assert (gate.waiting, server.of(PODS)) == ({}, {})


async def test_heartbeats_pass_a_closed_gate(sim: Simulation, server: Any, pod: Pod) -> None:
    world = World(sim, server)
    gate = world.gate
    lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": "a", "namespace": "default"}}
    gate.close()
    world.start("a", lambda client: client.create(LEASES, lease))
    await asyncio.sleep(1)
    assert list(server.of(LEASES)) == ["default/a"]
