"""Tests of kubesim.controllers.endpoints.endpoint_slice_tracker."""

from typing import Any

from kubesim.api.resources import ENDPOINT_SLICES
from kubesim.api.stored import Stored
from kubesim.api.wire import ADDED, DELETED, MODIFIED, WatchEvent
from kubesim.client.informer import Informer
from kubesim.controllers.endpoints.endpoint_slice_plan import ExistingSlice
from kubesim.controllers.endpoints.endpoint_slice_tracker import EndpointSliceTracker

SERVICE = "default/web"


def endpoint_slice(revision: int, name: str = "web-a", **metadata: Any) -> Stored:
    head: dict[str, Any] = {"name": name, "namespace": "default", "uid": name, "resourceVersion": str(revision)}
    return Stored(revision, {"metadata": head | metadata, "addressType": "IPv4", "endpoints": None, "ports": None})


class World:
    """An informer that a test feeds, and the overlay over it."""

    def __init__(self) -> None:
        self.informer = Informer(ENDPOINT_SLICES)
        self.written = EndpointSliceTracker(self.informer)
        self.foreign: list[int] = []
        self.informer.add_handler(on_add=self._saw, on_update=lambda _old, new: self._saw(new), on_delete=self._gone)

    def event(self, kind: str, stored: Stored) -> None:
        self.informer.apply([WatchEvent(kind, stored)])

    def revisions(self) -> list[int]:
        present = self.written.current_slices(SERVICE, self.informer.list())
        return [known.stored.revision for known in present]

    def _saw(self, stored: Stored) -> None:
        if self.written.observe_update(SERVICE, stored):
            self.foreign.append(stored.revision)

    def _gone(self, stored: Stored) -> None:
        if self.written.observe_deletion(SERVICE, stored):
            self.foreign.append(stored.revision)


async def test_a_written_slice_is_used_before_the_cache_shows_it() -> None:
    world = World()
    world.written.record_write(SERVICE, endpoint_slice(5))
    assert world.revisions() == [5]
    world.event(ADDED, endpoint_slice(5))
    assert world.revisions() == [5]
    assert world.foreign == []
    assert not world.written.had_external_changes(SERVICE)


async def test_a_late_event_of_an_earlier_write_does_not_bring_the_old_slice_back() -> None:
    world = World()
    world.written.record_write(SERVICE, endpoint_slice(5))
    world.written.record_write(SERVICE, endpoint_slice(6))
    world.event(ADDED, endpoint_slice(5))
    assert world.revisions() == [6]
    world.event(MODIFIED, endpoint_slice(6))
    assert world.revisions() == [6]
    assert world.foreign == []


async def test_an_event_that_arrives_before_the_write_response_is_not_an_external_change() -> None:
    world = World()
    world.event(ADDED, endpoint_slice(5))
    assert world.foreign == [5]
    world.written.record_write(SERVICE, endpoint_slice(5))
    assert not world.written.had_external_changes(SERVICE)


async def test_a_write_by_another_client_is_an_external_change() -> None:
    world = World()
    world.written.record_write(SERVICE, endpoint_slice(5))
    world.event(ADDED, endpoint_slice(5))
    world.event(MODIFIED, endpoint_slice(9))
    assert world.foreign == [9]
    assert world.written.had_external_changes(SERVICE)
    assert not world.written.had_external_changes(SERVICE)  # Only the first call returns it.


async def test_a_deleted_slice_is_dropped_before_the_cache_shows_the_deletion() -> None:
    """A deletion by another client causes a sync; the controller's own deletion does not."""
    world = World()
    world.written.record_write(SERVICE, endpoint_slice(5))
    world.event(ADDED, endpoint_slice(5))
    world.written.record_deletion(SERVICE, ExistingSlice(endpoint_slice(5)))
    assert world.revisions() == []
    world.event(DELETED, endpoint_slice(6))
    assert not world.written.had_external_changes(SERVICE)
    world.event(ADDED, endpoint_slice(7, "web-b"))
    world.written.had_external_changes(SERVICE)
    world.event(DELETED, endpoint_slice(8, "web-b"))
    assert world.written.had_external_changes(SERVICE)


async def test_a_terminating_slice_is_ignored() -> None:
    world = World()
    world.event(ADDED, endpoint_slice(5, deletionTimestamp="2024-01-13T09:00:00Z"))
    assert world.revisions() == []
    world.written.forget(SERVICE)
    assert world.revisions() == []


async def test_a_relist_that_skips_a_write_replaces_the_written_slice() -> None:
    world = World()
    world.written.record_write(SERVICE, endpoint_slice(5))
    world.informer.replace([endpoint_slice(9)], 9)
    assert world.revisions() == [9]


async def test_a_slice_that_is_deleted_before_the_write_response_stays_deleted() -> None:
    world = World()
    world.event(ADDED, endpoint_slice(5))
    world.event(DELETED, endpoint_slice(6))
    world.written.record_write(SERVICE, endpoint_slice(5))
    assert world.revisions() == []
