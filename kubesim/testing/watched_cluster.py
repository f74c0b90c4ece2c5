"""What every test's cluster watches: calls without `await`, and the kinds that the observer omits, such as Secrets."""

from __future__ import annotations

from collections.abc import Callable, Collection
from functools import cached_property
from typing import Any

from kubesim.api.resources import Resource
from kubesim.api.stored import Stored
from kubesim.api.wire import ClientCertificate
from kubesim.apiserver.watch_cache import WatchCache
from kubesim.client.client import Client
from kubesim.cluster import SimCluster
from kubesim.testing.awaits import track_awaits


class WatchedCluster(SimCluster):
    """Subscribes to the watch cache of such a kind when it is read. That sends no request, so the run is the same."""

    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        for each in (self, self.kubectl, self.faults):
            track_awaits(each)

    def client_for(
        self, name: str, credential: ClientCertificate, *, field_manager: str = "", is_built_in: bool = False
    ) -> Client:
        """See `SimCluster.client_for`."""
        client = super().client_for(name, credential, field_manager=field_manager, is_built_in=is_built_in)
        return client if is_built_in or name in self._added else track_awaits(client)

    @cached_property
    def cache_listeners(self) -> list[Callable[[], None]]:
        """Called at the end of an instant in which one of these kinds changed."""
        return [self._waiter.evaluate_conditions]

    @cached_property
    def _subscribed_caches(self) -> set[WatchCache]:
        return set()

    def _served(self, resource: Resource) -> Collection[Stored]:
        objects = super()._served(resource)
        assert self.apiserver is not None
        cache = self.apiserver.registries[resource.group, resource.plural].cache
        if cache not in self._subscribed_caches:  # A restarted API server has new caches.
            self._subscribed_caches.add(cache)
            cache.subscribe(self._on_cache_change)
        return objects

    def _on_cache_change(self, *_: object) -> None:
        for listener in self.cache_listeners:
            self.sim.loop.call_at_end_of_instant(listener)
