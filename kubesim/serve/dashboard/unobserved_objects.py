"""Finds the changes of objects that figures draw, but that the cluster's observer does not watch.

A watch that starts when a page opens would change the run, so this compares the stored objects instead.
"""

from __future__ import annotations

from collections.abc import Iterator

from kubesim.api.resources import INGRESSES, NETWORK_POLICIES, Resource
from kubesim.api.stored import Stored
from kubesim.api.wire import ADDED, DELETED, MODIFIED
from kubesim.cluster import SimCluster
from kubesim.cluster.reader import UnknownKindError
from kubesim.history.recording import Change

DRAWN_RESOURCES = (INGRESSES, NETWORK_POLICIES)


class UnobservedObjects:
    """Remembers the objects that it has reported."""

    def __init__(self, cluster: SimCluster) -> None:
        self._cluster = cluster
        self._known: dict[str, dict[str, Stored]] = {}  # By kind and key.

    def changes(self) -> list[Change]:
        """Returns what has changed since the last call."""
        resources = (each for each in DRAWN_RESOURCES if not self._cluster.observer.follows(each))
        return [change for each in resources for change in self._changes_of(each)]

    def _changes_of(self, resource: Resource) -> Iterator[Change]:
        try:
            current = {each.key: each for each in self._cluster.all(resource)}
        except UnknownKindError:  # No API server runs.
            return
        now_ns = self._cluster.sim.clock.now_ns()
        is_initial = resource.kind not in self._known
        known = self._known.get(resource.kind, {})
        self._known[resource.kind] = current
        for key, new in current.items():
            old = known.pop(key, None)
            if old is None or old.revision != new.revision:
                yield Change(now_ns, ADDED if old is None else MODIFIED, resource, old, new, is_initial)
        yield from (Change(now_ns, DELETED, resource, old, old) for old in known.values())
