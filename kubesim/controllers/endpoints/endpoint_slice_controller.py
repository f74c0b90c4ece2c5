"""Keeps the EndpointSlices of every Service with a selector: the addresses of the Pods that it selects.

Written slices are remembered until the cache shows them, so that no sync reads older ones.
Upstream: pkg/controller/endpointslice. Left out: topology-aware hints (the annotation), the limit of events
per Service.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import partial

import msgspec

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.meta import with_fields
from kubesim.api.resources import ENDPOINT_SLICES, NODES
from kubesim.api.services import LAST_CHANGE_TRIGGER_TIME
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Pod, Service
from kubesim.client.informer import Informer
from kubesim.controllers.controller import ControllerContext, RetryLaterError
from kubesim.controllers.endpoints.endpoint_slice_plan import (
    MANAGER,
    Endpoints,
    KnownSlice,
    SlicePlan,
    own_service_of_slice,
    plan_slices,
)
from kubesim.controllers.endpoints.endpoints_controller import ServicePodsController
from kubesim.controllers.endpoints.pod_endpoint import (
    EndpointKey,
    Group,
    Placed,
    address_types,
    belongs,
    place,
    zone_of,
)
from kubesim.controllers.ownership import is_namespace_terminating
from kubesim.controllers.pods import get_pod_ready_condition

SERVICE_INDEX = "endpointslice/service"


class EndpointSliceController(ServicePodsController):
    """The queue holds keys of Services."""

    name = "endpointslice-controller"
    event_source = "endpoint-slice-controller"
    retry_seconds = (1.0, 1000.0)

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._states: dict[str, ServiceEndpoints] = {}
        self._nodes = self.informers.of(NODES)
        self._slices = self.informers.of(ENDPOINT_SLICES)
        self._slices.add_index(SERVICE_INDEX, service_keys)
        self._written = WrittenSlices(self._slices)
        self._slices.add_handler(
            on_add=self._slice_changed, on_update=lambda _old, new: self._slice_changed(new),
            on_delete=self._slice_deleted,
        )  # fmt: skip

    async def reconcile(self, key: str) -> None:
        """Compares the slices of a Service with its Pods, and writes the difference."""
        service = self._services.get(key)
        if service is None:
            self._states.pop(key, None)
            self._written.forget(key)
            return  # The garbage collector deletes the slices.
        view = service.view(Service)
        if view.spec.type == "ExternalName" or not view.spec.selector:
            return
        state = self._states.setdefault(key, ServiceEndpoints())
        if self._written.was_disturbed(key):
            state.is_rechecking = True
        selected = partial(self._pods.labelled, service.namespace, view.spec.selector)
        changes = state.update(service, selected, self._pods.get, self._zone_of)
        known = self._written.present(key, self._slices.by_index(SERVICE_INDEX, key))
        plan = plan_slices(service, address_types(view), known, state.wanted, changes.touched)
        state.is_rechecking = True  # Until all is written.
        await self._write(key, service, plan, changes.trigger_time)
        state.is_rechecking = False
        if changes.unplaced:
            for pod in changes.unplaced:
                state.pod_changed(pod)
            raise RetryLaterError(f"skipping Pods for Service {key}: Node Not Found: {', '.join(changes.unplaced)}")

    async def _write(self, key: str, service: Stored, plan: SlicePlan, trigger_time: str) -> None:
        if not any(plan):
            return
        is_leaving = service.metadata.deletion_timestamp
        try:
            for obj in () if is_leaving else plan.create:
                self._written.wrote_at(key, await self.client.create(ENDPOINT_SLICES, triggered(obj, trigger_time)))
            for obj in plan.update:
                self._written.wrote_at(key, await self.client.update(ENDPOINT_SLICES, triggered(obj, trigger_time)))
            for known in plan.delete:
                await self._delete(key, known)
        except (ApiError, TransportError) as error:
            self._written.forget(key)
            if not is_namespace_terminating(error):
                raise

    async def _delete(self, key: str, known: KnownSlice) -> None:
        try:
            await self.client.delete(ENDPOINT_SLICES, known.name, known.stored.namespace)
        except NotFoundError:
            return
        self._written.deleted(key, known)

    def _zone_of(self, node_name: str) -> str | None:
        node = self._nodes.get(node_name)
        return zone_of(node) if node is not None else None

    def wake(self, pod: Stored, services: Sequence[str]) -> None:
        """Notes the change of a Pod for its Services, and enqueues them."""
        for key in services:
            state = self._states.get(key)
            if state is not None:
                state.pod_changed(pod.key)
        super().wake(pod, services)

    def _slice_changed(self, stored: Stored) -> None:
        for key in service_keys(stored):
            if self._written.saw(key, stored):
                self.queue.add(key)

    def _slice_deleted(self, stored: Stored) -> None:
        for key in service_keys(stored):
            if self._written.saw_deleted(key, stored):
                self.queue.add(key)


def service_keys(stored: Stored) -> Sequence[str]:
    """The key of the Service whose slice this controller manages."""
    return own_service_of_slice(stored, MANAGER)


def triggered(obj: Object, trigger_time: str) -> Object:
    """A slice with the time of the change that caused the write, or without that annotation."""
    annotations = dict(obj["metadata"].get("annotations") or {})
    annotations.pop(LAST_CHANGE_TRIGGER_TIME, None)
    if trigger_time:
        annotations[LAST_CHANGE_TRIGGER_TIME] = trigger_time
    return with_fields(obj, {"annotations": annotations or None}, "metadata")


# The wanted endpoints of one Service, updated by the Pods that have changed. Pure.
#
# It also keeps the times of the changes. The annotation `endpoints.kubernetes.io/last-change-trigger-time` of a slice
# has the time of the earliest change that was not written before. Upstream: util/trigger_time_tracker.go of
# k8s.io/endpointslice; it compares all Pods at each sync instead.

GetPod = Callable[[str], Stored | None]
ZoneOf = Callable[[str], str | None]  # The zone of a node by its name; None if there is no such node.


class Changes(msgspec.Struct, frozen=True):
    """The endpoints to compare with the slices (None: all), Pods whose node is missing, and the trigger time."""

    touched: dict[EndpointKey, None] | None
    unplaced: list[str]
    trigger_time: str


class ServiceEndpoints:
    """The endpoints of one Service."""

    def __init__(self) -> None:
        self.wanted: dict[Group, Endpoints] = {}
        self.is_rechecking = True  # Slices may differ in any endpoint: compare all of them.
        self._service: Stored | None = None
        self._service_time = ""
        self._placed: dict[str, list[Placed]] = {}  # By Pod key.
        self._pod_times: dict[str, str] = {}
        self._changed: dict[str, None] = {}

    def pod_changed(self, key: str) -> None:
        """A Pod that is or was selected changed."""
        self._changed[key] = None

    def update(self, service: Stored, pods: Callable[[], Iterable[Stored]], get: GetPod, zone_of: ZoneOf) -> Changes:
        """Updates `wanted`: from the selected `pods` after a change of the Service, else from the changed ones."""
        if self._service is not service:
            self._service = service
            self._changed = {pod.key: None for pod in pods()}
            self._changed |= dict.fromkeys(self._placed)
            self.is_rechecking = True
        changed = self._changed
        self._changed = {}
        touched: dict[EndpointKey, None] = {}
        unplaced: list[str] = []
        view = service.view(Service)
        times = [self._replace(key, get(key), view, zone_of, touched, unplaced) for key in changed]
        times.append(self._note_service(service))
        trigger_time = min(filter(None, times), default="")
        if self.is_rechecking:
            return Changes(None, unplaced, trigger_time)
        return Changes(touched, unplaced, trigger_time)

    def _note_service(self, service: Stored) -> str:
        created = service.view(Service).metadata.creation_timestamp
        is_new = created > self._service_time
        self._service_time = created
        return created if is_new else ""

    def _replace(
        self, key: str, pod: Stored | None, service: Service, zone_of: ZoneOf, touched: dict[EndpointKey, None],
        unplaced: list[str],
    ) -> str:  # fmt: skip
        """Replaces the endpoints of a Pod; returns the time of its change, "" if that is written already."""
        for placed in self._placed.pop(key, ()):
            touched[placed.key] = None
            group = self.wanted[placed.group]
            group.pop(placed.key, None)
            if not group:
                del self.wanted[placed.group]
        if pod is None or not service.spec.selector.items() <= pod.metadata.labels.items():
            self._pod_times.pop(key, None)
            return ""
        view = pod.view(Pod)
        if belongs(view):
            zone = zone_of(view.spec.node_name)
            if zone is None and not service.spec.publish_not_ready_addresses:
                unplaced.append(key)
            else:
                self._put(key, place(view, service, zone or ""), touched)
        condition = get_pod_ready_condition(view)
        time = condition.last_transition_time if condition else ""
        is_news = time > self._pod_times.get(key, "")
        self._pod_times[key] = time
        return time if is_news else ""

    def _put(self, key: str, places: list[Placed], touched: dict[EndpointKey, None]) -> None:
        self._placed[key] = places
        for placed in places:
            touched[placed.key] = None
            self.wanted.setdefault(placed.group, {})[placed.key] = placed.endpoint


# Remembers written slices until the informer shows them.
#
# Without this, a sync right after a write would read the old slices and could create one twice. (Upstream refuses to
# sync until the cache has caught up, and tries again a second later.) It also tells events of the controller's own
# writes from those of other clients, after which all endpoints of the Service are compared. Upstream:
# util/endpointslice_tracker.go of k8s.io/endpointslice.


class Memory(msgspec.Struct, frozen=True):
    """What is remembered of one Service's slices, by slice key."""

    written: dict[str, Stored | None]  # None: deleted.
    foreign: dict[str, int]  # Revisions that this controller did not write, as far as it knows.
    known: dict[str, tuple[Stored, KnownSlice]]


class WrittenSlices:
    """Overlays an informer's slices with the controller's latest writes, by Service key."""

    def __init__(self, informer: Informer) -> None:
        self._informer = informer
        self._services: dict[str, Memory] = {}

    def present(self, service: str, cached: Iterable[Stored]) -> list[KnownSlice]:
        """The Service's slices including all writes, without those that are being deleted."""
        memory = self._memory(service)
        newest: dict[str, Stored | None] = {stored.key: stored for stored in cached}
        newest |= memory.written
        present = []
        for key, stored in newest.items():
            if stored is not None and not stored.metadata.deletion_timestamp:
                present.append(self._known(memory, key, stored))
        return present

    def wrote_at(self, service: str, stored: Stored) -> None:
        """Notes that the controller created or updated a slice."""
        memory = self._memory(service)
        if memory.foreign.get(stored.key) == stored.revision:
            del memory.foreign[stored.key]  # Its event was faster than the answer.
        cached = self._informer.get(stored.key)
        if cached is None or cached.revision < stored.revision:
            memory.written[stored.key] = stored

    def deleted(self, service: str, known: KnownSlice) -> None:
        """Notes that the controller deleted a slice."""
        memory = self._memory(service)
        key = known.stored.key
        memory.known.pop(key, None)
        if self._informer.get(key) is None:
            memory.foreign.pop(key, None)
            memory.written.pop(key, None)
        else:
            memory.written[key] = None

    def saw(self, service: str, stored: Stored) -> bool:
        """Notes the event of a slice; whether it is, as far as known, a write of another client."""
        memory = self._memory(service)
        written = memory.written.get(stored.key)
        if written is None or stored.revision > written.revision:
            memory.foreign[stored.key] = stored.revision
        elif stored.revision == written.revision:
            del memory.written[stored.key]
            return False
        return stored.key in memory.foreign

    def saw_deleted(self, service: str, stored: Stored) -> bool:
        """Notes the deletion of a slice; whether another client deleted it."""
        memory = self._memory(service)
        memory.known.pop(stored.key, None)
        if memory.written.pop(stored.key, stored) is None:
            return False
        memory.foreign[stored.key] = stored.revision
        return True

    def was_disturbed(self, service: str) -> bool:
        """Whether another client wrote since the last call."""
        memory = self._memory(service)
        was_disturbed = bool(memory.foreign)
        memory.foreign.clear()
        return was_disturbed

    def forget(self, service: str) -> None:
        """Drops what is known of a Service that was deleted, or after a failed write."""
        self._services.pop(service, None)

    def _memory(self, service: str) -> Memory:
        memory = self._services.get(service)
        if memory is None:
            memory = self._services[service] = Memory({}, {}, {})
        return memory

    def _known(self, memory: Memory, key: str, stored: Stored) -> KnownSlice:
        remembered = memory.known.get(key)
        if remembered is None or remembered[0] is not stored:
            remembered = memory.known[key] = (stored, KnownSlice(stored))
        return remembered[1]
