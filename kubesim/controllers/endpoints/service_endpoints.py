"""The desired endpoints of one Service, updated incrementally from the Pods that have changed. No I/O.

Upstream recalculates all endpoints on every sync, which would be slow here for a large Service.

This module also calculates the `endpoints.kubernetes.io/last-change-trigger-time` annotation: the time of the earliest
change that has not been written yet, or for the first sync the creation time of the Service.
Upstream: util/trigger_time_tracker.go in k8s.io/endpointslice.
"""

from collections.abc import Callable, Iterable

import msgspec

from kubesim.api.stored import Stored
from kubesim.api.views import Pod, Service
from kubesim.controllers.endpoints.endpoint_slice_plan import Endpoints
from kubesim.controllers.endpoints.pod_endpoint import (
    EndpointKey,
    Group,
    PodEndpoint,
    pod_to_endpoints,
    should_pod_be_in_endpoints,
)
from kubesim.controllers.endpoints.selected_pods import SelectedPods
from kubesim.controllers.pods import get_pod_ready_condition

GetPod = Callable[[str], Stored | None]
ZoneOf = Callable[[str], str | None]  # Returns the zone of a node, or None if the node does not exist.


class Changes(msgspec.Struct, frozen=True):
    """The endpoints that may have changed (None means all), the Pods whose node is missing, and the trigger time."""

    touched: dict[EndpointKey, None] | None
    pods_without_node: list[str]
    trigger_time: str


class ServiceEndpoints:
    """The desired endpoints of one Service."""

    def __init__(self) -> None:
        self.desired: dict[Group, Endpoints] = {}
        self.needs_full_comparison = True  # If set, any endpoint may differ from the slices.
        self.selected = SelectedPods()
        self._service: Stored | None = None
        self._service_time = ""
        self._endpoints_by_pod: dict[str, list[PodEndpoint]] = {}  # By Pod key.
        self._pod_times: dict[str, str] = {}
        self._changed: dict[str, None] = {}

    def pod_changed(self, key: str) -> None:
        """Marks a Pod that the Service selects, or used to select, as changed."""
        self._changed[key] = None

    def update(self, service: Stored, pods: Callable[[], Iterable[Stored]], get: GetPod, zone_of: ZoneOf) -> Changes:
        """Updates `desired` from the changed Pods, or from all selected `pods` if the Service itself has changed."""
        if self._service is not service:
            self.selected = SelectedPods()
            self._service = service
            self._changed = {pod.key: None for pod in pods()}
            self._changed |= dict.fromkeys(self._endpoints_by_pod)
            self.needs_full_comparison = True
        changed = self._changed
        self._changed = {}
        touched: dict[EndpointKey, None] = {}
        pods_without_node: list[str] = []
        view = service.view(Service)
        times = [self._update_pod(key, get(key), view, zone_of, touched, pods_without_node) for key in changed]
        trigger_time = self._trigger_time(view.metadata.creation_timestamp, times)
        if self.needs_full_comparison:
            return Changes(None, pods_without_node, trigger_time)
        return Changes(touched, pods_without_node, trigger_time)

    def _trigger_time(self, created: str, pod_times: list[str]) -> str:
        known = self._service_time
        self._service_time = created
        if not known:
            return created
        times = [*pod_times, created] if created > known else pod_times
        return min(filter(None, times), default="")

    def _update_pod(
        self,
        key: str,
        pod: Stored | None,
        service: Service,
        zone_of: ZoneOf,
        touched: dict[EndpointKey, None],
        pods_without_node: list[str],
    ) -> str:
        """Replaces the endpoints of one Pod. Returns its trigger time, or "" if that has already been written."""
        for pod_endpoint in self._endpoints_by_pod.pop(key, ()):
            touched[pod_endpoint.key] = None
            group = self.desired[pod_endpoint.group]
            group.pop(pod_endpoint.key, None)
            if not group:
                del self.desired[pod_endpoint.group]
        self.selected.remove(key)
        if pod is None or not service.spec.selector.items() <= pod.metadata.labels.items():
            self._pod_times.pop(key, None)
            return ""
        view = pod.view(Pod)
        if should_pod_be_in_endpoints(view):
            zone = zone_of(view.spec.node_name)
            if zone is None and not service.spec.publish_not_ready_addresses:
                pods_without_node.append(key)
            else:
                self._add_endpoints(key, pod_to_endpoints(view, service, zone or ""), touched)
        self.selected.add(key, view, service, self._endpoints_by_pod.get(key, []))
        condition = get_pod_ready_condition(view)
        time = condition.last_transition_time if condition else ""
        is_new = time > self._pod_times.get(key, "")
        self._pod_times[key] = time
        return time if is_new else ""

    def _add_endpoints(self, key: str, pod_endpoints: list[PodEndpoint], touched: dict[EndpointKey, None]) -> None:
        self._endpoints_by_pod[key] = pod_endpoints
        for pod_endpoint in pod_endpoints:
            touched[pod_endpoint.key] = None
            self.desired.setdefault(pod_endpoint.group, {})[pod_endpoint.key] = pod_endpoint.endpoint
