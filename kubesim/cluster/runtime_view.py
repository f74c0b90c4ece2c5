"""Lets the container runtimes read API objects, where a simulated program lacks a real one's configuration or watch."""

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from kubesim.api.resources import SERVICES, Resource
from kubesim.api.stored import Object
from kubesim.client.informer import Informers

if TYPE_CHECKING:
    from kubesim.cluster.reader import ClusterReader


class RuntimeView:
    """The `ClusterView` of a simulated cluster."""

    def __init__(self, cluster: ClusterReader) -> None:
        self._cluster = cluster

    def service(self, key: str) -> Object | None:
        """The Service called "namespace/name", if it exists."""
        stored = self._cluster.observer.latest.get(SERVICES.kind, {}).get(key)
        return stored.object if stored is not None else None

    async def watch(self, resources: Sequence[Resource], on_object: Callable[[Object], None]) -> None:
        """Calls `on_object` with every existing, new or changed object, until it is cancelled."""
        observer = self._cluster.observer
        informers = Informers(observer.sim, observer.client)
        for resource in resources:
            informers.of(resource).add_handler(
                on_add=lambda new: on_object(new.object), on_update=lambda _, new: on_object(new.object)
            )
        await informers.run()
