"""What a test's cluster watches: missing `await`s, lost nodes, witnesses, and the kinds that the observer omits."""

import inspect
from collections.abc import Callable, Collection
from functools import cached_property
from itertools import islice
from traceback import walk_stack
from typing import Any

from kubesim.api.resources import Resource
from kubesim.api.stored import Stored
from kubesim.api.wire import ClientCertificate
from kubesim.apiserver.watch_cache import WatchCache
from kubesim.client.client import Client
from kubesim.cluster import SimCluster
from kubesim.cluster.kinds import parse_owner
from kubesim.flags.delays import detection_seconds
from kubesim.testing.test_run.missing_awaits import track_awaits
from kubesim.testing.test_run.node_losses import UserWait, unnoticed_losses
from kubesim.testing.test_run.places import first_own_line
from kubesim.testing.test_run.witnesses import Witnesses


class WatchedCluster(SimCluster):
    """Subscribes to the watch cache of a kind such as Secrets when it is read. That does not change the run."""

    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        for each in (self, self.kubectl, self.faults):
            track_awaits(each)
        self.witnesses = Witnesses(self.observer)

    def pods(self, owner: str = "") -> list[Stored]:
        """See `SimCluster.pods`."""
        pods = super().pods(owner)
        caller = islice(walk_stack(inspect.currentframe()), 1, 2)
        wanted = parse_owner(owner, self._find_kind) if owner else None
        return self.witnesses.note_pods(pods, owner, wanted, first_own_line(caller))

    async def run_until(self, holds: Callable[[], bool], **options: Any) -> None:
        """See `SimCluster.run_until`."""
        detection = detection_seconds(self.extra_config)
        wait = UserWait(self, super().run_until, self._unnoticed_losses, detection, self._spare_seconds())
        await wait.run_until(holds, **options)

    def client_for(
        self, name: str, credential: ClientCertificate, *, field_manager: str = "", is_built_in: bool = False
    ) -> Client:
        """See `SimCluster.client_for`."""
        client = super().client_for(name, credential, field_manager=field_manager, is_built_in=is_built_in)
        return client if is_built_in or name in self._added else track_awaits(client)

    def evaluate_conditions_soon(self) -> None:
        """Calls the `cache_listeners` at the end of this instant."""
        for listener in self.cache_listeners:
            self.sim.loop.call_at_end_of_instant(listener)

    @cached_property
    def traffic_reads(self) -> dict[str, float]:
        """When the test last read `failed` of each traffic, by its name and in that order."""
        return {}

    @cached_property
    def cache_listeners(self) -> list[Callable[[], None]]:
        """Called at the end of an instant in which one of these kinds changed, or a request of the test ended."""
        return [self._waiter.evaluate_conditions]

    @cached_property
    def _subscribed_caches(self) -> set[WatchCache]:
        return set()

    def _spare_seconds(self) -> float:
        """See `UserWait`."""
        return 0

    def _unnoticed_losses(self) -> list[str]:
        reaches_api = self._apiservers.is_reachable_from
        if not reaches_api("observer"):
            return []  # The control plane has failed, not a node.

        def is_unreachable(node: str) -> bool:
            return node not in self.faults.hosts or not reaches_api(f"kubelet/{node}")

        return unnoticed_losses(self.observer, self.runtimes, is_unreachable)

    def _served(self, resource: Resource) -> Collection[Stored]:
        objects = super()._served(resource)
        assert self.apiserver is not None
        cache = self.apiserver.registries[resource.group, resource.plural].cache
        if cache not in self._subscribed_caches:  # A restarted API server has new caches.
            self._subscribed_caches.add(cache)
            cache.subscribe(self._on_cache_change)
        return objects

    def _on_cache_change(self, *_: object) -> None:
        self.evaluate_conditions_soon()
