"""Tracks the EndpointSlices that the controller has written until they appear in the informer cache.

Without this, a sync right after a write would see the old slices and could create a duplicate. Upstream instead refuses
to sync until the cache has caught up. The tracker also distinguishes the controller's own writes from those of other
clients, after which all endpoints of the Service have to be compared.
Upstream: util/endpointslice_tracker.go in k8s.io/endpointslice.
"""

from collections.abc import Iterable

import msgspec

from kubesim.api.stored import Stored
from kubesim.client.informer import Informer
from kubesim.controllers.endpoints.endpoint_slice_plan import ExistingSlice


class TrackedSlices(msgspec.Struct, frozen=True):
    """The tracked state of one Service's slices, by slice key."""

    written: dict[str, Stored | None]  # Writes that are not in the cache yet. None stands for a deletion.
    external: dict[str, int]  # Revisions that appear to have been written by another client.
    parsed: dict[str, tuple[Stored, ExistingSlice]]


class EndpointSliceTracker:
    """Overlays the informer's slices with the controller's latest writes, by Service key."""

    def __init__(self, informer: Informer) -> None:
        self._informer = informer
        self._services: dict[str, TrackedSlices] = {}

    def current_slices(self, service: str, cached: Iterable[Stored]) -> list[ExistingSlice]:
        """Returns the Service's slices, including the controller's writes and excluding terminating slices."""
        tracked = self._tracked(service)
        newest: dict[str, Stored | None] = {stored.key: stored for stored in cached}
        newest |= tracked.written
        current_slices = []
        for key, stored in newest.items():
            if stored is not None and not stored.metadata.deletion_timestamp:
                current_slices.append(self._parse(tracked, key, stored))
        return current_slices

    def record_write(self, service: str, stored: Stored) -> None:
        """Records that the controller created or updated a slice."""
        tracked = self._tracked(service)
        if tracked.external.get(stored.key) == stored.revision:
            del tracked.external[stored.key]  # The watch event arrived before the response.
        if self._informer.revision < stored.revision:
            tracked.written[stored.key] = stored

    def record_deletion(self, service: str, existing: ExistingSlice) -> None:
        """Records that the controller deleted a slice."""
        tracked = self._tracked(service)
        key = existing.stored.key
        tracked.parsed.pop(key, None)
        if self._informer.get(key) is None:
            tracked.external.pop(key, None)
            tracked.written.pop(key, None)
        else:
            tracked.written[key] = None

    def observe_update(self, service: str, stored: Stored) -> bool:
        """Records an add or update event, and returns whether it appears to come from another client."""
        tracked = self._tracked(service)
        written = tracked.written.get(stored.key)
        if written is not None and stored.revision >= written.revision:  # A relist can skip the write's own event.
            del tracked.written[stored.key]
        if written is None or stored.revision > written.revision:
            tracked.external[stored.key] = stored.revision
        elif stored.revision == written.revision:
            return False
        return stored.key in tracked.external

    def observe_deletion(self, service: str, stored: Stored) -> bool:
        """Records a delete event, and returns whether another client deleted the slice."""
        tracked = self._tracked(service)
        tracked.parsed.pop(stored.key, None)
        if tracked.written.pop(stored.key, stored) is None:
            return False
        tracked.external[stored.key] = stored.revision
        return True

    def had_external_changes(self, service: str) -> bool:
        """Whether another client has changed a slice of the Service since the last call."""
        tracked = self._tracked(service)
        had_external_changes = bool(tracked.external)
        tracked.external.clear()
        return had_external_changes

    def forget(self, service: str) -> None:
        """Drops the state of a Service, after its deletion or after a failed write."""
        self._services.pop(service, None)

    def _tracked(self, service: str) -> TrackedSlices:
        tracked = self._services.get(service)
        if tracked is None:
            tracked = self._services[service] = TrackedSlices({}, {}, {})
        return tracked

    def _parse(self, tracked: TrackedSlices, key: str, stored: Stored) -> ExistingSlice:
        entry = tracked.parsed.get(key)
        if entry is None or entry[0] is not stored:
            entry = tracked.parsed[key] = (stored, ExistingSlice(stored))
        return entry[1]
