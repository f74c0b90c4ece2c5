"""The facts that the scheduler's question shows about a Pod and the nodes, and the filters that they decide."""

from collections.abc import Iterator, Mapping, Sequence
from fractions import Fraction

import msgspec

from kubesim.api.scheduling import compile_terms, tolerates
from kubesim.api.selectors import Selector, label_selector
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Node, Pod, Taint, Toleration
from kubesim.presentation.figures.amounts import CPU, MEMORY, allocatable_of
from kubesim.presentation.figures.scheduling_rules import (
    AFFINITY,
    ANTI_AFFINITY,
    CORDONED,
    NODE_AFFINITY,
    TAINT,
    pod_terms,
    required_labels,
)
from kubesim.presentation.picture.entries import total_requests
from kubesim.presentation.turns.turn import require

HOSTNAME = "kubernetes.io/hostname"
TERM_FIELDS = {AFFINITY: "podAffinity", ANTI_AFFINITY: "podAntiAffinity"}


class Candidate(msgspec.Struct, frozen=True):
    """A node with the Pods whose requests count on it, by their keys."""

    node: Object
    pods: Mapping[str, Object]

    @property
    def name(self) -> str:
        """The node's name."""
        return str(self.node["metadata"]["name"])

    @property
    def taints(self) -> list[Taint]:
        """Those that filter."""
        return [each for each in Stored(0, self.node).view(Node).spec.taints if each.effect != "PreferNoSchedule"]

    def free(self, resource: str) -> int:
        """What no Pod has requested, in thousandths."""
        requested = sum(total_requests(pod["spec"], resource) for pod in self.pods.values())
        return max(0, allocatable_of(self.node, resource) - requested)


class SchedulingFacts:
    """A Pod that is about to be scheduled. Raises UnfairError if it has a rule that the figure cannot show."""

    def __init__(self, pod: Object, candidates: Sequence[Candidate]) -> None:
        self.pod = pod
        self.candidates = candidates
        self._spec = Stored(0, pod).view(Pod).spec
        self.selectors = {heading: self._selectors(field) for heading, field in TERM_FIELDS.items()}
        self.resources = [each for each in (CPU, MEMORY) if self.request(each)] or [CPU]
        self.hides_memory = len(self.resources) == 2 and self._is_proportional()
        if self.hides_memory:
            self.resources = [CPU]

    def request(self, resource: str) -> int:
        """What the Pod requests, in thousandths."""
        return total_requests(self.pod["spec"], resource)

    @property
    def tolerations(self) -> list[Toleration]:
        """Omits the default ones, which every Pod has, unless a node has their taint."""
        keys = [taint.key for each in self.candidates for taint in each.taints]
        tolerations = self._spec.tolerations
        return [each for each in tolerations if each.key in keys or not each.key.startswith("node.kubernetes.io/")]

    def node_labels(self, candidate: Candidate) -> list[str]:
        """The labels of a node that the Pod tests."""
        labels = candidate.node["metadata"].get("labels") or {}
        return [f"{key}={labels[key]}" for key in dict.fromkeys(required_labels(self.pod["spec"])[0]) if key in labels]

    def pod_labels(self, other: Object) -> list[str]:
        """The labels of another Pod that the Pod tests."""
        labels = other["metadata"].get("labels") or {}
        keys = (each.key for selectors in self.selectors.values() for one in selectors for each in one.requirements)
        return [f"{key}={labels[key]}" for key in dict.fromkeys(keys) if key in labels]

    def matching_pods(self, candidate: Candidate, heading: str) -> list[str]:
        """The Pods on a node that match all terms of the affinity, or any term of the anti-affinity."""
        combine = all if heading == AFFINITY else any
        return [
            key
            for key, other in candidate.pods.items()
            if combine(each.matches(other["metadata"].get("labels")) for each in self.selectors[heading])
        ]

    def untolerated_taints(self, candidate: Candidate) -> list[Taint]:
        """The taints that keep the Pod off a node."""
        return [taint for taint in candidate.taints if not any(tolerates(each, taint) for each in self.tolerations)]

    def failed_filters(self, candidate: Candidate) -> Iterator[str]:
        """Yields the heading of each filter that a student can see the node fail."""
        if self.untolerated_taints(candidate):
            yield CORDONED if candidate.node["spec"].get("unschedulable") else TAINT
        if not self._matches_node(candidate):
            yield NODE_AFFINITY
        for resource in self.resources:
            if candidate.free(resource) < self.request(resource):
                yield f"Insufficient {resource}"
        if self.selectors[AFFINITY] and not self.matching_pods(candidate, AFFINITY):
            yield AFFINITY
        if self.matching_pods(candidate, ANTI_AFFINITY):
            yield ANTI_AFFINITY

    def share_left(self, candidate: Candidate) -> Fraction:
        """The mean share of the resources that would stay free on a node, which NodeResourcesFit scores."""
        shares = [
            Fraction(candidate.free(each) - self.request(each), allocatable_of(candidate.node, each) or 1)
            for each in self.resources
        ]
        return sum(shares, Fraction()) / len(shares)

    def _matches_node(self, candidate: Candidate) -> bool:
        node = Stored(0, candidate.node).view(Node)
        affinity = self._spec.affinity and self._spec.affinity.node_affinity
        required = affinity and affinity.required_during_scheduling_ignored_during_execution
        has_labels = self._spec.node_selector.items() <= node.metadata.labels.items()
        return has_labels and (not required or compile_terms(required.node_selector_terms)(node))

    def _selectors(self, field: str) -> list[Selector]:
        terms = pod_terms(self.pod["spec"], field)
        require(all(each["topologyKey"] == HOSTNAME for each in terms), f"the topologyKey of {field} is not {HOSTNAME}")
        return [label_selector(each.get("labelSelector")) for each in terms]

    def _is_proportional(self) -> bool:
        """Whether all nodes and Pods have the same memory per CPU, so that memory adds nothing to the figure."""
        amounts = [[allocatable_of(each.node, CPU), allocatable_of(each.node, MEMORY)] for each in self.candidates]
        specs = [pod["spec"] for each in self.candidates for pod in each.pods.values()]
        amounts += [[total_requests(spec, CPU), total_requests(spec, MEMORY)] for spec in specs]
        return all(cpu * self.request(MEMORY) == memory * self.request(CPU) for cpu, memory in amounts)
