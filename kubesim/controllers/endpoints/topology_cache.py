"""Applies the hints of Topology Aware Routing to the desired endpoints of Services, and records the Events about it.

Left out: upstream reads the nodes' CPU when a node is added, is deleted, or changes its readiness or zone. Here it is
read at the first use after that, and so can be newer.
Upstream: TopologyCache in k8s.io/endpointslice.
"""

from collections.abc import Mapping

from kubesim.api.services import is_endpoint_ready, uses_topology_annotation
from kubesim.api.stored import Stored
from kubesim.api.views import Node, Service
from kubesim.client.events import NORMAL, WARNING, EventRecorder
from kubesim.client.informer import Informer
from kubesim.controllers.endpoints import topology_hints
from kubesim.controllers.endpoints.endpoint_slice_plan import Endpoints
from kubesim.controllers.endpoints.pod_endpoint import Group, address_types

Desired = Mapping[Group, Endpoints]


class TopologyCache:
    """The zones' shares of CPU, and the hints that each Service currently has."""

    def __init__(self, nodes: Informer, recorder: EventRecorder) -> None:
        self._nodes = nodes
        self._recorder = recorder
        self._ratios: dict[str, float] | None = None  # Calculated on demand, since most clusters never need them.
        self._hints: dict[str, dict[str, list[str]]] = {}  # By Service key and address type.

    def add_hints(self, service: Stored, desired: Desired) -> Desired:
        """Returns the endpoints with hints. Without the annotation, returns `desired` itself."""
        view = service.view(Service)
        had_hints = bool(self._hints.pop(service.key, None))
        if not uses_topology_annotation(view.metadata.annotations):
            if had_hints:
                self._event(service, WARNING, topology_hints.DISABLED, address_types(view)[0])
            return desired
        hinted = {group: dict(endpoints) for group, endpoints in desired.items()}
        for address_type in address_types(view):
            try:
                self._hints.setdefault(service.key, {})[address_type] = self._allocate(hinted, address_type)
            except topology_hints.NoHintsError as error:
                self._event(service, WARNING, str(error), address_type)
                had_hints = False
            else:
                if not had_hints:
                    self._event(service, NORMAL, topology_hints.ENABLED, address_type)
                had_hints = True
        return hinted

    def nodes_changed(self) -> list[str]:
        """Returns the keys of the Services whose hints no longer fit the nodes."""
        self._ratios = None
        return [
            key
            for key, by_type in self._hints.items()
            if any(topology_hints.is_overloaded(hints, self._get_ratios()) for hints in by_type.values())
        ]

    def forget(self, key: str) -> None:
        """Drops the hints of a deleted Service."""
        self._hints.pop(key, None)

    def _allocate(self, desired: Desired, address_type: str) -> list[str]:
        """Sets the hints of the ready endpoints of one address type in place, and returns their zones."""
        ready = [
            (endpoints, key)
            for group, endpoints in desired.items()
            for key in sorted(endpoints, key=lambda key: key.name)  # A stable order keeps hints from moving.
            if group.address_type == address_type and is_endpoint_ready(endpoints[key])
        ]
        zones = [endpoints[key].get("zone", "") for endpoints, key in ready]
        hints = topology_hints.allocate_hints(zones, self._get_ratios())
        for (endpoints, key), zone in zip(ready, hints, strict=True):
            endpoints[key] = topology_hints.with_zone_hint(endpoints[key], zone)
        return hints

    def _get_ratios(self) -> dict[str, float]:
        if self._ratios is None:
            self._ratios = topology_hints.get_cpu_ratios(node.view(Node) for node in self._nodes.list())
        return self._ratios

    def _event(self, service: Stored, type_: str, message: str, address_type: str) -> None:
        reason = "TopologyAwareHintsEnabled" if type_ == NORMAL else "TopologyAwareHintsDisabled"
        self._recorder.event(service, type_, reason, f"{message}, addressType: {address_type}")
