"""Topology Aware Routing: assigns a Service's endpoints to zones, in proportion to the zones' CPU. No I/O.

A Service opts in with the annotation `service.kubernetes.io/topology-mode: Auto`. Each ready endpoint then gets a hint
that names one zone, and kube-proxy uses only the endpoints that are hinted for its own zone. An endpoint normally
serves the zone that it is in, but a zone with too few endpoints borrows some from the others. If any zone's endpoints
would still be overloaded by more than 20%, there are no hints at all.

Left out: upstream keeps the hints of an unchanged slice while they are acceptable. Here each sync assigns all hints.
Upstream: topologycache in k8s.io/endpointslice.
"""

import math
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence

from kubesim.api.quantity import milli
from kubesim.api.services import ZONE
from kubesim.api.stored import Object
from kubesim.api.views import Node
from kubesim.controllers.taints import is_node_ready

OVERLOAD_THRESHOLD = 0.2
CONTROL_PLANE_LABELS = ("node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master")

ENABLED = "Topology Aware Hints has been enabled"
DISABLED = "Topology Aware Hints has been disabled"
INSUFFICIENT_NODE_INFO = "Insufficient Node information: allocatable CPU or zone not specified on one or more nodes"
INSUFFICIENT_ENDPOINTS = "Insufficient number of endpoints"
OVERLOADED = "Unable to allocate minimum required endpoints to each zone without exceeding overload threshold"
NO_ZONE = "One or more endpoints do not have a zone specified"


class NoHintsError(Exception):
    """A safeguard prevents hints. The message appears in an Event."""


def get_cpu_ratios(nodes: Iterable[Node]) -> dict[str, float]:
    """Returns each zone's share of the ready workers' CPU. Empty if a zone or CPU is unknown, or there is one zone."""
    cpu_by_zone: Counter[str] = Counter()
    for node in nodes:
        labels = node.metadata.labels
        if not is_node_ready(node) or any(label in labels for label in CONTROL_PLANE_LABELS):
            continue
        cpu = milli(node.status.allocatable.get("cpu", 0))
        if not cpu or not labels.get(ZONE):
            return {}
        cpu_by_zone[labels[ZONE]] += cpu
    if len(cpu_by_zone) == 1:
        return {}
    return {zone: cpu / cpu_by_zone.total() for zone, cpu in cpu_by_zone.items()}


def allocate_hints(zones: Sequence[str], ratios: Mapping[str, float]) -> list[str]:
    """Given the zone of each ready endpoint, returns the zone that it serves. Raises NoHintsError if that is unsafe."""
    if not ratios:
        raise NoHintsError(INSUFFICIENT_NODE_INFO)
    counts = f"({len(zones)} endpoints, {len(ratios)} zones)"
    if len(ratios) > len(zones):
        raise NoHintsError(f"{INSUFFICIENT_ENDPOINTS} {counts}")
    minimums = {zone: minimum_endpoints(ratio, len(zones)) for zone, ratio in ratios.items()}
    if sum(minimums.values()) > len(zones):
        raise NoHintsError(f"{OVERLOADED} {counts}")
    if not all(zones):
        raise NoHintsError(NO_ZONE)
    hints = list(zones)
    surplus = {zone: zones.count(zone) - max(ratio * len(zones), minimums[zone]) for zone, ratio in ratios.items()}
    while True:
        giving = max(surplus, key=surplus.__getitem__)
        receiving = min(surplus, key=surplus.__getitem__)
        differences = (surplus[giving], -surplus[receiving])
        if max(differences) < 1 or min(differences) < 1 / 2:
            return hints  # Moving another endpoint would not improve the balance.
        hints[hints.index(giving)] = receiving
        surplus[giving] -= 1
        surplus[receiving] += 1


def minimum_endpoints(ratio: float, endpoints: int) -> int:
    """Returns how many endpoints a zone with this share of the traffic needs, so that they are not overloaded."""
    return math.ceil(ratio * endpoints * (1 / (1 + OVERLOAD_THRESHOLD)))


def is_overloaded(hints: Sequence[str], ratios: Mapping[str, float]) -> bool:
    """Whether existing hints leave a zone with too few endpoints, after the nodes have changed."""
    return not ratios or any(hints.count(zone) < minimum_endpoints(ratio, len(hints)) for zone, ratio in ratios.items())


def with_zone_hint(endpoint: Object, zone: str) -> Object:
    """Returns an endpoint that is hinted for a zone."""
    return endpoint | {"hints": {"forZones": [{"name": zone}]}}
