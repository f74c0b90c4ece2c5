"""The observer of a simulated cluster, through which a user reads a write as soon as it has returned.

The same holds for the state that a command such as `kubectl wait` has waited for.

Changes are published only at the end of an instant. Until then, reads come from the API server's cache. That sends no
request and schedules nothing, so the run is the same with and without them.
"""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Protocol

from kubesim.api.resources import RESOURCES, Resource
from kubesim.api.stored import Stored
from kubesim.apiserver import ApiServer
from kubesim.client.client import Client
from kubesim.client.observer import Observer
from kubesim.kubectl import Kubectl
from kubesim.sim import Simulation
from kubesim.sim.trace import Origin

BUILT_IN_PLURALS = frozenset(resource.plural for resource in RESOURCES)


class ObservedCluster(Protocol):
    """The part of `SimCluster` that its observer needs."""

    sim: Simulation
    kubectl: Kubectl

    @property
    def apiserver(self) -> ApiServer | None:
        """The API server that serves the users."""

    def is_user_write(self, origin: Origin) -> bool:
        """Whether a write came from a user."""


class ClusterObserver(Observer):
    """Finds the users' writes in the trace, whichever client has sent them."""

    def __init__(self, cluster: ObservedCluster, client: Client) -> None:
        super().__init__(cluster.sim, client)
        self._cluster = cluster
        self._awaited_revision = 0  # The last one when a command had waited.
        cluster.kubectl.around_commands.append(self._following_command)

    def unpublished_write(self) -> int:
        """See `Observer`."""
        if not self.reads_ahead:
            return 0
        origins = self.sim.trace.origins
        for revision in range(self.sim.decisions.revision, self.published_revision, -1):
            origin = origins.get(revision)
            is_awaited = revision <= self._awaited_revision
            if origin is None or (origin.causes and origin.by != "kubectl" and not is_awaited):  # Most are reactions.
                continue
            if self._will_publish(origin.request) and (is_awaited or self._cluster.is_user_write(origin)):
                return revision
        return 0

    def current(self, resource: Resource) -> Mapping[str, Stored]:
        """See `Observer`."""
        server = self._cluster.apiserver
        if server is not None and self.unpublished_write():
            registry = server.registries.get((resource.group, resource.plural))
            if registry is not None:
                self.read_ahead_revision = self.sim.decisions.revision
                return registry.storage.latest
        return super().current(resource)

    @contextmanager
    def _following_command(self, _: float) -> Iterator[None]:
        began_ns = self.sim.loop.now_ns
        yield
        if self.sim.loop.now_ns > began_ns:
            self._awaited_revision = self.sim.decisions.revision

    def _will_publish(self, request: str) -> bool:
        """Whether a request such as `patch pods/status` is for a kind that is watched. Every custom kind is."""
        plural = request.partition(" ")[2].partition("/")[0]
        return plural not in BUILT_IN_PLURALS or any(resource.plural == plural for resource in self.resources)
