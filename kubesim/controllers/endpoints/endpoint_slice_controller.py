"""The EndpointSlice controller: publishes the addresses of the Pods that a Service selects.

`service_endpoints.py` maintains the desired endpoints, `endpoint_slice_tracker.py` provides the actual slices, and
`endpoint_slice_plan.py` calculates the difference.

A change to a node does not cause a sync, unless it upsets topology hints. It takes effect at the Service's next sync.

Left out: after a failed write, upstream still writes the slices of the other address type. It also reports an error
if a slice to delete is already gone, and words a failure to delete a slice of an unused address type differently.
Upstream: pkg/controller/endpointslice.
"""

from collections.abc import Sequence
from functools import partial

from kubesim.api.errors import ApiError, NotFoundError, TransportError, is_namespace_terminating
from kubesim.api.meta import with_fields
from kubesim.api.resources import ENDPOINT_SLICES, NODES
from kubesim.api.services import LAST_CHANGE_TRIGGER_TIME
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Node, Service
from kubesim.client.events import WARNING
from kubesim.controllers.controller import ControllerContext, RetryLaterError
from kubesim.controllers.endpoints import rules
from kubesim.controllers.endpoints.endpoint_slice_plan import (
    MANAGER,
    ExistingSlice,
    SlicePlan,
    plan_slices,
    service_of_managed_slice,
)
from kubesim.controllers.endpoints.endpoint_slice_tracker import EndpointSliceTracker
from kubesim.controllers.endpoints.pod_endpoint import address_types, zone_of
from kubesim.controllers.endpoints.selected_pods import UnmatchedSelector
from kubesim.controllers.endpoints.service_endpoints import ServiceEndpoints
from kubesim.controllers.endpoints.service_pods import ServicePodsController
from kubesim.controllers.endpoints.topology_cache import TopologyCache
from kubesim.controllers.pods import NODE_INDEX, node_name, pods_by_node
from kubesim.controllers.taints import is_node_ready
from kubesim.sim import Decision

SERVICE_INDEX = "endpointslice/service"
EXTERNAL_CHANGE_SECONDS = 1.0  # Slows down a fight with another client that edits the slices.
UNMATCHED_MAX = 10  # Every new Pod is compared with the selectors of at most this many Services without Pods.


class EndpointSliceController(ServicePodsController):
    """Reconciles the EndpointSlices of each Service that has a selector."""

    name = "endpointslice-controller"
    event_source = "endpoint-slice-controller"
    retry_seconds = (1.0, 1000.0)

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._states: dict[str, ServiceEndpoints] = {}
        self._unmatched: dict[str, tuple[Stored, UnmatchedSelector]] = {}  # By Service key.
        self._pods.add_handler(on_add=self._compare_labels)
        self._nodes = self.informers.of(NODES)
        self._nodes.add_handler(on_add=self._node_changed, on_update=self._node_updated, on_delete=self._node_changed)
        self._pods_by_node = pods_by_node(self.informers)
        self._topology = TopologyCache(self._nodes, self.recorder)
        self._slices = self.informers.of(ENDPOINT_SLICES)
        self._slices.add_index(SERVICE_INDEX, service_keys)
        self._tracker = EndpointSliceTracker(self._slices)
        self._slices.add_handler(
            on_add=self._slice_changed, on_update=self._slice_updated, on_delete=self._slice_deleted
        )

    async def reconcile(self, key: str) -> None:
        """Compares the EndpointSlices of a Service with its Pods, and writes the difference."""
        service = self._services.get(key)
        self._unmatched.pop(key, None)
        if service is None:
            self._states.pop(key, None)
            self._tracker.forget(key)
            self._topology.forget(key)
            return  # The garbage collector deletes the slices.
        view = service.view(Service)
        if view.spec.type == "ExternalName":
            self.decide(service, rules.EXTERNAL_NAME(target=view.spec.external_name))
            return
        if not view.spec.selector:
            self.decide(service, rules.NO_SELECTOR())
            return
        state = self._states.setdefault(key, ServiceEndpoints())
        if self._tracker.had_external_changes(key):
            state.needs_full_comparison = True
        selected = partial(self._pods.labelled, service.namespace, view.spec.selector)
        changes = state.update(service, selected, self._pods.get, self._zone_of)
        existing = self._tracker.current_slices(key, self._slices.by_index(SERVICE_INDEX, key))
        desired = self._topology.add_hints(service, state.desired)
        touched = changes.touched if desired is state.desired else None  # Any endpoint's hint may have changed.
        plan = plan_slices(service, address_types(view), existing, desired, touched)
        errors = [self._skip_pod(service, state, pod) for pod in changes.pods_without_node]
        state.needs_full_comparison = True  # If a write fails, the next sync has to compare all endpoints.
        try:
            with self.decide(service, self._decide_endpoints(service, state)):
                await self._write(key, service, plan, changes.trigger_time)
            state.needs_full_comparison = False
        except RetryLaterError as error:
            errors.append(str(error))
        if errors:
            summary = errors[0] if len(errors) == 1 else f"[{', '.join(errors)}]"
            message = f"Error updating Endpoint Slices for Service {key}: {summary}"
            self.recorder.event(service, WARNING, "FailedToUpdateEndpointSlices", message)
            raise RetryLaterError(summary)

    def _skip_pod(self, service: Stored, state: ServiceEndpoints, key: str) -> str:
        """Marks a Pod whose node does not exist for the retry, and returns the error message."""
        state.pod_changed(key)
        pod = self._pods.get(key)
        assert pod is not None, "the Pod was read from the cache in the same step"
        return f"skipping Pod {pod.name} for Service {service.key}: Node {node_name(pod)} Not Found"

    def _decide_endpoints(self, service: Stored, state: ServiceEndpoints) -> Decision:
        selector = service.view(Service).spec.selector
        if len(state.selected):
            return state.selected.decide(selector)
        unmatched = UnmatchedSelector(selector)
        if len(self._unmatched) < UNMATCHED_MAX:
            self._unmatched[service.key] = (service, unmatched)
            for pod in self._pods.list(service.namespace):
                unmatched.observe(pod.metadata.labels)
        return unmatched.decide()

    def _compare_labels(self, pod: Stored) -> None:
        """Updates the decisions about Services without Pods. A Pod that they do not select causes no sync."""
        for service, unmatched in self._unmatched.values():
            if service.namespace == pod.namespace and unmatched.observe(pod.metadata.labels):
                self.decide(service, unmatched.decide())

    async def _write(self, key: str, service: Stored, plan: SlicePlan, trigger_time: str) -> None:
        """Carries out a plan. Raises RetryLaterError at the first write that fails."""
        to_create = [] if service.metadata.deletion_timestamp else plan.create
        action = "create"
        try:
            for obj in to_create:
                created = await self.client.create(ENDPOINT_SLICES, with_trigger_time(obj, trigger_time))
                self._tracker.record_write(key, created)
            for obj in plan.update:
                action = f"update {obj['metadata']['name']}"
                updated = await self.client.update(ENDPOINT_SLICES, with_trigger_time(obj, trigger_time))
                self._tracker.record_write(key, updated)
            for existing in plan.delete:
                action = f"delete {existing.name}"
                await self._delete(key, existing)
        except (ApiError, TransportError) as error:
            self._tracker.forget(key)
            if not is_namespace_terminating(error):
                raise RetryLaterError(f"failed to {action} EndpointSlice for Service {key}: {error}") from error

    async def _delete(self, key: str, existing: ExistingSlice) -> None:
        try:
            await self.client.delete(ENDPOINT_SLICES, existing.name, existing.stored.namespace)
        except NotFoundError:
            return
        self._tracker.record_deletion(key, existing)

    def _zone_of(self, name: str) -> str | None:
        node = self._nodes.get(name)
        return zone_of(node) if node is not None else None

    def enqueue_services(self, pod: Stored, services: Sequence[str]) -> None:
        """Marks the Pod as changed for each of its Services, and enqueues them."""
        self._mark_pod_changed(pod, services)
        super().enqueue_services(pod, services)

    def _mark_pod_changed(self, pod: Stored, services: Sequence[str]) -> None:
        for key in services:
            state = self._states.get(key)
            if state is not None:
                state.pod_changed(pod.key)

    def _node_changed(self, node: Stored) -> None:
        for pod in self._pods_by_node.by_index(NODE_INDEX, node.name):
            self._mark_pod_changed(pod, self._services_of(pod))
        for key in self._topology.nodes_changed():
            self.queue.add(key)

    def _node_updated(self, old: Stored, node: Stored) -> None:
        if zone_of(old) != zone_of(node) or is_node_ready(old.view(Node)) != is_node_ready(node.view(Node)):
            self._node_changed(node)

    def _slice_changed(self, stored: Stored) -> None:
        for key in service_keys(stored):
            if self._tracker.observe_update(key, stored):
                self.queue.add_after(key, EXTERNAL_CHANGE_SECONDS)

    def _slice_updated(self, old: Stored, stored: Stored) -> None:
        if service_keys(old) != service_keys(stored):
            self._slice_deleted(old)  # After this change of labels, the slice no longer counts for its Service.
        self._slice_changed(stored)

    def _slice_deleted(self, stored: Stored) -> None:
        for key in service_keys(stored):
            if self._tracker.observe_deletion(key, stored):
                self.queue.add_after(key, EXTERNAL_CHANGE_SECONDS)


def service_keys(stored: Stored) -> Sequence[str]:
    """An index function: the key of a slice's Service, if this controller manages the slice."""
    return service_of_managed_slice(stored, MANAGER)


def with_trigger_time(obj: Object, trigger_time: str) -> Object:
    """Returns the slice with the last-change-trigger-time annotation set, or removed if `trigger_time` is ""."""
    annotations = dict(obj["metadata"].get("annotations") or {})
    annotations.pop(LAST_CHANGE_TRIGGER_TIME, None)
    if trigger_time:
        annotations[LAST_CHANGE_TRIGGER_TIME] = trigger_time
    return with_fields(obj, {"annotations": annotations or None}, "metadata")
