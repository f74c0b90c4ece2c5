"""Where the Pods run, and which disruptions of that placement are worth trying.

Two nodes are symmetric if they are configured alike, run Pods of the same workloads, and are in symmetric zones. A
disruption of one then stands for both. A node or zone whose name occurs in a Pod or a volume is symmetric to no other.
A finished Pod counts only if a PodDisruptionBudget selects it: it can block the drain of every node but its own.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence

import msgspec

from kubesim.api import json_codec
from kubesim.api.conditions import is_ready
from kubesim.api.meta import field
from kubesim.api.resources import NODES, PERSISTENT_VOLUMES, POD_DISRUPTION_BUDGETS, PODS
from kubesim.api.services import TERMINAL_PHASES, ZONE
from kubesim.api.stored import Stored
from kubesim.cluster import SimCluster
from kubesim.testing.applications.diagnosis.fixes import budgets_of
from kubesim.testing.applications.model.demands import HOSTNAME
from kubesim.testing.applications.model.findings import Disruption, DisruptionKind
from kubesim.testing.applications.model.workloads import RESOURCES, Workload, labels_of, pod_template, pods_by_workload
from kubesim.testing.applications.searching.application import Application

Signature = tuple[object, ...]


class PlacedNode(msgspec.Struct, frozen=True):
    """A node, and the workload of each of its Pods."""

    name: str
    labels: dict[str, str]
    configuration: str  # What the scheduler can tell it apart by.
    workloads: tuple[Workload, ...]  # Sorted.

    @property
    def zone(self) -> str:
        """Its zone, or ""."""
        return self.labels.get(ZONE, "")

    @property
    def signature(self) -> Signature:
        """Equal for nodes of one zone that are symmetric."""
        return self.configuration, self.workloads


class Placement(msgspec.Struct, frozen=True):
    """The Pods on the working nodes of a cluster, at a moment when the application is complete."""

    nodes: tuple[PlacedNode, ...]

    @property
    def zones(self) -> list[str]:
        """The names of the zones."""
        return sorted({node.zone for node in self.nodes})

    @property
    def signature(self) -> Signature:
        """Equal for placements that differ only in the names of symmetric nodes and zones."""
        return tuple(sorted(map(self._zone_signature, self.zones)))

    def count(self, workloads: Iterable[Workload], nodes: Iterable[str]) -> int:
        """The number of Pods of these workloads on these nodes."""
        names = set(nodes)
        return sum(node.workloads.count(each) for each in workloads for node in self.nodes if node.name in names)

    def nodes_of(self, workloads: Iterable[Workload]) -> tuple[str, ...]:
        """The nodes that run a Pod of these workloads."""
        wanted = set(workloads)
        return tuple(node.name for node in self.nodes if wanted.intersection(node.workloads))

    def zones_within(self, nodes: Sequence[str]) -> list[str]:
        """The zones that have no other nodes than these."""
        remaining = {node.zone for node in self.nodes if node.name not in nodes}
        return [zone for zone in self.zones if zone not in remaining]

    def disruptions(self, application: Application) -> list[Disruption]:
        """The disruptions that affect the application, without symmetric ones. Cheaper ones come first."""
        used = self.nodes_of(application.workloads)
        nodes: dict[Signature, PlacedNode] = {}
        zones: dict[Signature, str] = {}
        for node in (each for each in self.nodes if each.name in used):
            nodes.setdefault((self._zone_signature(node.zone), node.signature), node)
            zones.setdefault(self._zone_signature(node.zone), node.zone)
        found = [Disruption(DisruptionKind.ROLLOUT)]
        if len(self.nodes) > 1:  # The Pods of the only node have nowhere to go, so it is never drained.
            found += [Disruption(DisruptionKind.DRAIN, (node.name,)) for node in nodes.values()]
        found += [Disruption(DisruptionKind.CRASH, (node.name,)) for node in nodes.values()]
        has_several_zones = len(set(self.zones) - {""}) > 1
        for zone in zones.values():
            members = tuple(node.name for node in self.nodes if node.zone == zone)
            if zone and has_several_zones and len(members) > 1:
                found.append(Disruption(DisruptionKind.ZONE_LOSS, members, zone))
        return found

    def situations(self, application: Application, disruption: Disruption) -> Iterator[Signature]:
        """What a disruption means for each workload and Service on its own, such as "a drain evicts 2 Pods of web"."""
        for workload in application.workloads:
            if disruption.kind is DisruptionKind.ROLLOUT:
                per_node = Counter(node.workloads.count(workload) for node in self.nodes)
                yield disruption.kind, workload, tuple(sorted(per_node.items()))
            elif count := self.count([workload], disruption.nodes):
                yield disruption.kind, workload, count
        for group in application.services:
            if self.count(group.workloads, disruption.nodes) == group.pods:
                yield disruption.kind, group.keys

    def _zone_signature(self, zone: str) -> Signature:
        return tuple(sorted(node.signature for node in self.nodes if node.zone == zone))


def placement_of(cluster: SimCluster) -> Placement:
    """The current placement of all Pods, also of those that do not belong to the application."""
    on_node: dict[str, list[Workload]] = {}
    constraints = [volume.object["spec"] for volume in cluster.all(PERSISTENT_VOLUMES) if _is_local(volume)]
    for workload, pods in pods_by_workload(cluster).items():
        for pod in pods:
            on_node.setdefault(pod.object["spec"].get("nodeName", ""), []).append(workload)
        if workload.kind != "DaemonSet" and (stored := _stored(cluster, workload)) is not None:
            spec = pod_template(stored.object)["spec"]
            constraints.append([spec.get(name) for name in ("nodeName", "nodeSelector", "affinity")])
    text = json_codec.dumps(constraints).decode()
    working = [node for node in cluster.all(NODES) if _is_working(cluster, node)]
    finished = _finished_pods_of_budgets(cluster)
    return Placement(tuple(_placed(node, on_node.get(node.name, []), text, finished) for node in working))


def _finished_pods_of_budgets(cluster: SimCluster) -> list[tuple[str, str]]:
    """The node and the PDB of each finished Pod that a PDB selects."""
    budgets = cluster.all(POD_DISRUPTION_BUDGETS)
    return [
        (pod.object["spec"].get("nodeName", ""), budget.key)
        for pod in cluster.all(PODS)
        if field(pod.object, "status.phase") in TERMINAL_PHASES
        for budget in budgets_of(pod.object, pod.namespace, budgets)
    ]


def _stored(cluster: SimCluster, workload: Workload) -> Stored | None:
    return cluster.get(workload.resource, workload.key) if workload.kind in RESOURCES else None


def _is_local(volume: Stored) -> bool:
    """A CSI volume is in the zone of its Pod, so it adds nothing to the placement."""
    return "csi" not in volume.object["spec"]


def _is_working(cluster: SimCluster, node: Stored) -> bool:
    return node.name in cluster.runtimes and is_ready(node.object)


def _placed(node: Stored, workloads: list[Workload], constraints: str, finished: list[tuple[str, str]]) -> PlacedNode:
    labels = labels_of(node.object)
    relevant = {
        key: value for key, value in labels.items() if key not in (HOSTNAME, ZONE) or f'"{value}"' in constraints
    }
    spec = node.object["spec"]
    configuration = [relevant, spec.get("taints"), spec.get("unschedulable"), node.object["status"].get("allocatable")]
    configuration.append(sorted({budget for name, budget in finished if name == node.name}))
    encoded = json_codec.dumps(configuration, sort_keys=True).decode()
    return PlacedNode(node.name, labels, encoded, tuple(sorted(workloads)))
