"""Adapts a real cluster so that `real_run.py` can run a scenario on it.

All requests go through the `renaming` transport, so the observer sees the replay's namespace as `default` and the nodes
under the scenario's names. It also watches the nodes with their Leases and Events, and the Service `kubernetes`, which
every scenario expects in its namespace.
"""

import asyncio
from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

from kubesim.api.resources import ENDPOINT_SLICES, ENDPOINTS, EVENTS, NAMESPACES, SERVICES, Resource
from kubesim.api.wire import ADDED, DELETED, MODIFIED, Transport
from kubesim.client.client import Client
from kubesim.client.informer import Informer, Informers, Selection
from kubesim.client.observer import RECORDED, Change, Observer
from kubesim.cluster import NotReachedError
from kubesim.compare.real_cluster.journal import Journal
from kubesim.compare.real_cluster.renaming import DEFAULT, NO_SUBSTITUTIONS, RenamedTransport, Substitutions
from kubesim.sim import Simulation, Tasks

USER_AGENT = "kubesim"
# The replay's namespace holds its journal, which is not part of the scenario.
OBSERVED = tuple(resource for resource in RECORDED if resource != NAMESPACES)
OF_THE_API_SERVICE = (SERVICES, ENDPOINTS, ENDPOINT_SLICES)  # Each has an object `kubernetes` in `default`.


class Watch(NamedTuple):
    """A cache, and the client that fills it."""

    client: Client
    selection: Selection
    informer: Informer


class NamespaceObserver(Observer):
    """Watches one namespace and the nodes, but not the rest of the cluster."""

    def __init__(
        self, sim: Simulation, client: Client, whole: Client, *, is_default: bool,
        resources: Iterable[Resource] = OBSERVED, more_namespaces: Iterable[str] = (),
    ) -> None:  # fmt: skip
        self._beside = Informers(sim, whole)  # For the other namespaces of the real cluster.
        self._client = client
        self._whole = whole
        self._more_namespaces = tuple(more_namespaces)
        super().__init__(sim, client, resources)
        for namespace in self._more_namespaces:
            self._follow_beside(NAMESPACES, "", f"metadata.name={namespace}")
        if is_default:
            return  # These objects are already watched.
        self._follow_beside(EVENTS, DEFAULT, "involvedObject.kind=Node")
        for resource in OF_THE_API_SERVICE:
            self._follow_beside(resource, DEFAULT, "metadata.name=kubernetes")

    def follow(self, resource: Resource) -> None:
        """Starts watching one more resource in all namespaces of the replay."""
        super().follow(resource)
        if resource.namespaced:
            for namespace in self._more_namespaces:
                self._follow_beside(resource, namespace)

    def _follow_beside(self, resource: Resource, namespace: str, field_selector: str = "") -> None:
        """Watches objects of a scenario that are outside the replay's namespace. `namespace` is the real name."""
        self._beside.of(resource, namespace=namespace, field_selector=field_selector).add_handler(
            on_add=lambda new: self._add(ADDED, resource, None, new),
            on_update=lambda old, new: self._add(MODIFIED, resource, old, new),
            on_delete=lambda last: self._add(DELETED, resource, last, last),
        )

    def watches(self) -> Iterator[Watch]:
        """Yields all that it watches so far."""
        for client, informers in ((self._client, self.informers), (self._whole, self._beside)):
            for selection, informer in informers.all():
                yield Watch(client, selection, informer)

    def reconnect(self) -> None:
        """Reopens all watches now."""
        self.informers.reconnect()
        self._beside.reconnect()

    async def run(self) -> None:
        """Watches until cancelled."""
        async with Tasks("observer") as tasks:
            tasks.spawn(self._beside.run(), "beside")
            await super().run()

    async def wait_synced(self) -> None:
        """Returns once what existed before has been published."""
        await self._beside.wait_synced()
        await super().wait_synced()


class RealStage:
    """One namespace of a real cluster, seen under the names of a scenario."""

    def __init__(
        self, sim: Simulation, transport: Transport, nodes: dict[str, str], namespace: str, run: str, *,
        may_disrupt: bool, journal: Journal | None = None, read_only: bool = False,
        substitutions: Substitutions = NO_SUBSTITUTIONS,
    ) -> None:  # fmt: skip
        self.sim = sim
        self.transport = RenamedTransport(
            transport, nodes, namespace, run, may_disrupt=may_disrupt, journal=journal, read_only=read_only,
            substitutions=substitutions,
        )  # fmt: skip
        whole = RenamedTransport(transport, nodes, "", run, may_disrupt=False, substitutions=substitutions)
        self.client = Client(self.transport, USER_AGENT, field_manager="")
        self.namespace_observer = NamespaceObserver(
            sim, self.client, Client(whole, USER_AGENT), is_default=namespace == DEFAULT,
            more_namespaces=substitutions.namespaces.values(),
        )  # fmt: skip
        self.observer: Observer = self.namespace_observer

    async def run_until(
        self, holds: Callable[[], bool], *, timeout_seconds: float, what: str, needs_heartbeats: bool = True
    ) -> None:
        """Waits until `holds()`, checked after every change. Raises NotReachedError after `timeout_seconds`."""
        reached = self.sim.loop.create_future()

        def ask(_: Change) -> None:
            if not reached.done() and holds():
                reached.set_result(None)

        unsubscribe = self.observer.listen(ask, needs_heartbeats=needs_heartbeats)
        try:
            async with asyncio.timeout(timeout_seconds):
                if not holds():
                    await reached
        except TimeoutError:
            raise NotReachedError(f"timed out after {timeout_seconds:g} seconds waiting for {what}") from None
        finally:
            unsubscribe()
