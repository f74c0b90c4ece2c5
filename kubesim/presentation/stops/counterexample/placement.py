"""Explains where the Pods of a run were placed: each binding, and a skew that remains in the end."""

from collections.abc import Iterable, Iterator, Mapping, Sequence

import msgspec

from kubesim.api.conditions import is_active
from kubesim.api.meta import field
from kubesim.api.scheduling import tolerates
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Node, Pod, PodSpec
from kubesim.controllers.daemon_set.nodes import matches_node
from kubesim.history.moment_order import Moment
from kubesim.phrases import format_duration, join_names
from kubesim.presentation.figures.cluster_state import ClusterState
from kubesim.presentation.picture.entries import is_of_system, short
from kubesim.presentation.stops.selection import SAME_INSTANT_SECONDS
from kubesim.sim import DecisionRecord, Effect
from kubesim.why.facts.state import labels_of

HOSTNAME = "kubernetes.io/hostname"
ACTION = "whenUnsatisfiable"


class Spread(msgspec.Struct, frozen=True):
    """The Pods that a topology spread constraint selects, by domain."""

    constraint: Object
    pods: dict[str, list[str]]

    @property
    def is_exceeded(self) -> bool:
        """Whether the counts differ by more than maxSkew."""
        counts = list(map(len, self.pods.values())) or [0]
        return bool(max(counts) - min(counts) > self.constraint["maxSkew"])

    @property
    def counts(self) -> str:
        """`2 in zone a and 0 in zone b`."""
        key = self.constraint["topologyKey"]
        place = "on" if key == HOSTNAME else f"in {key.rpartition('/')[2]}"
        return join_names([f"{len(pods)} {place} {domain}" for domain, pods in self.pods.items()])

    @property
    def keys(self) -> list[str]:
        """All of its Pods."""
        return [key for pods in self.pods.values() for key in pods]


class Binding(msgspec.Struct, frozen=True):
    """The choice of a node, with the state in which the scheduler made it."""

    record: DecisionRecord
    pod: Object
    node: Object
    spreads: list[Spread]


class Placement:
    """Follows all moments of a run. Afterwards, `cluster` is its last state."""

    def __init__(self, moments: Sequence[Moment]) -> None:
        self.cluster = ClusterState()
        self.bindings: dict[str, list[Binding]] = {}
        self._chosen: dict[str, str] = {}  # By the UID. The scheduler counts a Pod before its binding is stored.
        for moment in moments:
            self.cluster.observe(moment)
            source = moment.source
            if isinstance(source, DecisionRecord) and is_binding(source) and not is_of_system(source.subject):
                self._add(source)

    def _add(self, record: DecisionRecord) -> None:
        pod = self.cluster.get(record.subject)
        node = self.cluster.get(f"Node {record.values['node']}")
        if pod is not None and node is not None:
            spreads = [self._count(each, pod) for each in _constraints_of(pod)]
            self.bindings.setdefault(record.subject, []).append(Binding(record, pod, node, spreads))
            self._chosen[record.uid] = record.values["node"]

    def _count(self, constraint: Object, pod: Object) -> Spread:
        """Counts the active Pods for one of a Pod's topology spread constraints."""
        spec = Stored(0, pod).view(Pod).spec
        nodes = (Stored(0, node).view(Node) for node in self.cluster.of_kind("Node").values())
        eligible = (node.metadata for node in nodes if _is_eligible(node, constraint, spec))
        domains = {node.name: node.labels[constraint["topologyKey"]] for node in eligible}
        pods: dict[str, list[str]] = {domain: [] for domain in sorted(domains.values())}
        selector = label_selector(constraint.get("labelSelector"))  # The API server has merged matchLabelKeys into it.
        for key, other in self.cluster.all("Pod").items():
            node = field(other, "spec.nodeName") or self._chosen.get(other["metadata"]["uid"], "")
            is_neighbour = other["metadata"]["namespace"] == pod["metadata"]["namespace"]
            if node in domains and is_neighbour and is_active(other) and selector.matches(labels_of(other)):
                pods[domains[node]].append(key)
        return Spread(constraint, pods)

    def bindings_of(self, keys: Iterable[str], seconds: float) -> list[Binding]:
        """The latest binding of each Pod until a time. A StatefulSet reuses the names of its Pods."""
        until_ns = (seconds + SAME_INSTANT_SECONDS) * 1e9
        found = ([each for each in self.bindings.get(key, ()) if each.record.time_ns <= until_ns] for key in keys)
        return [each[-1] for each in found if each]

    def explain(self, binding: Binding) -> Iterator[str]:
        """Yields sentences: first the binding and its reason, then what the scheduler has considered."""
        record = binding.record
        bound = f"The scheduler binds Pod {short(record.subject)} to {record.values['node']}"
        feasible = record.values.get("feasible")
        if record.rule.id == "scheduler.tie":
            yield f"{bound}, at random among the nodes with the highest score."
        elif record.rule.id == "scheduler.highest-score":
            yield f"{bound}, which has the highest score of {feasible} feasible nodes."
        else:
            yield f"{bound}, the only feasible node." if record.rule.id == "scheduler.only-node" else f"{bound}."
        yield from tolerated_taints(binding)
        if "plugin" in record.values:
            yield f"The node's score is highest mainly because of {record.values['plugin']}{record.values['prefers']}."
        for spread in binding.spreads:
            yield f"For the spread constraint, it counts these Pods: {spread.counts}."
            if old := self._of_other_revisions(spread, binding.pod):
                yield f"They include the old {self._named(old)}."
        if (filtered := record.values.get("filtered", "").strip()) and not binding.spreads:
            yield filtered

    def _of_other_revisions(self, spread: Spread, pod: Object) -> list[str]:
        others = (each for key in spread.keys for each in self.bindings.get(key, ())[-1:])
        return [each.record.subject for each in others if _revision_of(each.pod) != _revision_of(pod)]

    def skews(self, deletions: Mapping[str, int]) -> Iterator[tuple[str, list[str]]]:
        """Yields the explanation and the Pods of each exceeded maxSkew.

        `deletions` has the Pods that a scale-down has selected, with the times in nanoseconds.
        """
        seen: list[Object] = []
        for pod in filter(is_active, self.cluster.all("Pod").values()):
            for constraint in (each for each in _constraints_of(pod) if each not in seen):
                seen.append(constraint)
                if (spread := self._count(constraint, pod)).is_exceeded:
                    yield " ".join(self._explain_skew(spread, deletions)), spread.keys

    def _explain_skew(self, spread: Spread, deletions: Mapping[str, int]) -> Iterator[str]:
        bindings = [each for key in spread.keys for each in self.bindings.get(key, ())[-1:]]
        earlier = [(each, seen) for each in bindings for seen in each.spreads if seen.constraint == spread.constraint]
        old = [key for each, seen in earlier for key in self._of_other_revisions(seen, each.pod) if key in deletions]
        last_bound_ns = max((each.record.time_ns for each in bindings), default=0)
        later = (key for key, time_ns in deletions.items() if time_ns >= last_bound_ns)
        removed = [key for key in later if any(seen.constraint == spread.constraint for seen in self._seen_by(key))]
        if spread.constraint[ACTION] == "ScheduleAnyway":
            yield "With ScheduleAnyway, a topology spread constraint only affects a node's score."
        if old:
            yield (
                f"The scheduler also counted the old {self._named(old)} when it placed the new Pods, because the "
                "constraint selects both revisions. The rollout then deleted the old Pods."
            )
        elif removed:
            yield (
                f"Scaling down ignores topology spread constraints: the controller chose {self._named(removed)} for "
                "deletion by its own ranking."
            )
        yield "The scheduler checks the constraint only when it binds a Pod, and no controller moves Pods afterwards."
        yield f"The counts are now {spread.counts}, although maxSkew is {spread.constraint['maxSkew']}."

    def _named(self, keys: Sequence[str]) -> str:
        """In the order of their bindings, which is usually that of their letters."""
        return pods_named([key for key in self.bindings if key in keys])

    def _seen_by(self, key: str) -> list[Spread]:
        return [spread for binding in self.bindings.get(key, ()) for spread in binding.spreads]


def is_binding(record: DecisionRecord) -> bool:
    """Whether the scheduler has selected a node."""
    return record.rule.topic == "scheduler" and record.rule.effect is Effect.ACTS and "node" in record.values


def tolerated_taints(binding: Binding) -> Iterator[str]:
    """Says why the taints of the chosen node did not exclude it."""
    tolerations = Stored(0, binding.pod).view(Pod).spec.tolerations
    node = Stored(0, binding.node).view(Node)
    for taint in (each for each in node.spec.taints if each.effect != "PreferNoSchedule"):
        for toleration in [each for each in tolerations if tolerates(each, taint)][:1]:
            yield f"The Pod tolerates the taint {taint.key}:{taint.effect}, so {node.metadata.name} passes the filter."
            if toleration.toleration_seconds is not None:
                limit = format_duration(toleration.toleration_seconds)
                yield f"The scheduler ignores that the toleration lasts only {limit}."


def pods_named(keys: Sequence[str]) -> str:
    """`Pod a`, `Pods a and b`."""
    names = list(dict.fromkeys(map(short, keys)))
    return f"{'Pod' if len(names) == 1 else 'Pods'} {join_names(names)}"


def _constraints_of(pod: Object) -> list[Object]:
    return field(pod, "spec.topologySpreadConstraints") or []


def _is_eligible(node: Node, constraint: Object, spec: PodSpec) -> bool:
    """Whether the scheduler counts a node's Pods for one of a Pod's constraints."""
    alike = (each for each in spec.topology_spread_constraints if each.when_unsatisfiable == constraint[ACTION])
    taints = (each for each in node.spec.taints if each.effect != "PreferNoSchedule")
    is_tolerated = all(any(tolerates(toleration, taint) for toleration in spec.tolerations) for taint in taints)
    return (
        all(each.topology_key in node.metadata.labels for each in alike)
        and (constraint.get("nodeAffinityPolicy") == "Ignore" or matches_node(spec, node))
        and (constraint.get("nodeTaintsPolicy") != "Honor" or is_tolerated)
    )


def _revision_of(pod: Object) -> str | None:
    return labels_of(pod).get("pod-template-hash") or labels_of(pod).get("controller-revision-hash")
