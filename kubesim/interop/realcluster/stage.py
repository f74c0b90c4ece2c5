"""Adapts a real cluster so that `kubesim.lessons.scenario.runner.StagedRun` can run a scenario on it.

All requests go through the `renaming` transport, so the observer sees the replay's namespace as `default` and the nodes
under the scenario's names. It also watches the nodes with their Leases and Events, and the Service `kubernetes`, which
every scenario expects in its namespace.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable

from kubesim.api.resources import ENDPOINT_SLICES, ENDPOINTS, EVENTS, NAMESPACES, SERVICES, Resource
from kubesim.api.wire import ADDED, DELETED, MODIFIED, Transport
from kubesim.client.client import Client
from kubesim.client.informer import Informers
from kubesim.cluster import NotReachedError
from kubesim.history.recording.observer import RECORDED, Change, Observer
from kubesim.interop.realcluster.journal import Journal
from kubesim.interop.realcluster.renaming import DEFAULT, RenamedTransport
from kubesim.sim import Simulation, Tasks

USER_AGENT = "kubesim"
# The replay's namespace holds its journal, which is not part of the scenario.
OBSERVED = tuple(resource for resource in RECORDED if resource != NAMESPACES)


class NamespaceObserver(Observer):
    """Watches one namespace and the nodes, but not the rest of the cluster."""

    def __init__(
        self, sim: Simulation, client: Client, whole: Client, *, is_default: bool,
        resources: Iterable[Resource] = OBSERVED,
    ) -> None:  # fmt: skip
        self._beside = Informers(sim, whole)  # For the real cluster's `default` namespace.
        super().__init__(sim, client, resources)
        if is_default:
            return  # These objects are already watched.
        self._follow_beside(EVENTS, "involvedObject.kind=Node")
        for resource in (SERVICES, ENDPOINTS, ENDPOINT_SLICES):
            self._follow_beside(resource, "metadata.name=kubernetes")

    def _follow_beside(self, resource: Resource, field_selector: str) -> None:
        """Watches objects that a scenario expects in its namespace, but that are in the real `default` namespace."""
        self._beside.of(resource, namespace="default", field_selector=field_selector).add_handler(
            on_add=lambda new: self._add(ADDED, resource, None, new),
            on_update=lambda old, new: self._add(MODIFIED, resource, old, new),
            on_delete=lambda last: self._add(DELETED, resource, last, last),
        )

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
    ) -> None:  # fmt: skip
        self.sim = sim
        self.transport = RenamedTransport(
            transport, nodes, namespace, run, may_disrupt=may_disrupt, journal=journal, read_only=read_only
        )
        whole = RenamedTransport(transport, nodes, "", run, may_disrupt=False)
        self.client = Client(self.transport, USER_AGENT, field_manager="")
        self.observer: Observer = NamespaceObserver(
            sim, self.client, Client(whole, USER_AGENT), is_default=namespace == DEFAULT
        )

    async def run_until(self, holds: Callable[[], bool], *, timeout_seconds: float, what: str) -> None:
        """Waits until `holds()`, checked after every change. Raises NotReachedError after `timeout_seconds`."""
        reached = self.sim.loop.create_future()

        def ask(_: Change) -> None:
            if not reached.done() and holds():
                reached.set_result(None)

        unsubscribe = self.observer.listen(ask)
        try:
            async with asyncio.timeout(timeout_seconds):
                if not holds():
                    await reached
        except TimeoutError:
            raise NotReachedError(f"timed out after {timeout_seconds:g} seconds waiting for {what}") from None
        finally:
            unsubscribe()
