"""Reads from an application's manifests what its Pods need from nodes: labels, resources and separate nodes."""

from collections.abc import Iterator, Sequence
from contextlib import suppress

import msgspec

from kubesim.api.meta import field
from kubesim.api.scheduling import Amounts, add, amounts, pod_requests
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object
from kubesim.api.views import Container, NodeSelector, NodeSelectorRequirement, PodSpec
from kubesim.api.views.base import read
from kubesim.api.views.core_affinity import Affinity, PodAffinityTerm, TopologySpreadConstraint
from kubesim.api.views.core_container import ResourceRequirements
from kubesim.importing.cluster.world import pod_specs
from kubesim.kubelet.admission import host_ports, ports_conflict

HOSTNAME = "kubernetes.io/hostname"
JOB_KINDS = ("Job", "CronJob")
# What reading an invalid object raises. The API server rejects that object later, with an exact message.
MALFORMED = (ArithmeticError, AttributeError, KeyError, TypeError, ValueError, msgspec.ValidationError)

Term = tuple[NodeSelectorRequirement, ...]  # A node has to meet all of them.


class Demand(msgspec.Struct, frozen=True, eq=False):
    """What one workload, PersistentVolume or StorageClass needs from nodes."""

    kind: str
    terms: tuple[Term, ...]  # A node has to match one of them.
    pods: int = 0  # For a DaemonSet, on each node.
    namespace: str = ""
    labels: dict[str, str] = {}
    spec: PodSpec = PodSpec()
    requests: Amounts = {}  # Of one Pod.
    has_claim_templates: bool = False

    @property
    def is_long_running(self) -> bool:
        """Whether it has a fixed number of Pods that keep running."""
        return self.pods > 0 and self.kind not in (*JOB_KINDS, "DaemonSet")

    @property
    def topology_keys(self) -> list[str]:
        """The node labels by which its Pods are spread, kept apart or kept together."""
        keys = [each.topology_key for each in self.spec.topology_spread_constraints]
        affinity = self.spec.affinity or Affinity()
        for rules in (affinity.pod_affinity, affinity.pod_anti_affinity):
            if rules is None:
                continue
            preferred = (each.pod_affinity_term for each in rules.preferred_during_scheduling_ignored_during_execution)
            terms = (*rules.required_during_scheduling_ignored_during_execution, *preferred)
            keys += [term.topology_key for term in terms if term is not None]
        return keys

    @property
    def required_spread(self) -> list[TopologySpreadConstraint]:
        """The topology spread constraints that can keep a Pod Pending."""
        return [each for each in self.spec.topology_spread_constraints if each.when_unsatisfiable == "DoNotSchedule"]

    @property
    def anti_affinity(self) -> Sequence[PodAffinityTerm]:
        """The terms of its required anti-affinity."""
        rules = self.spec.affinity.pod_anti_affinity if self.spec.affinity else None
        return rules.required_during_scheduling_ignored_during_execution if rules else ()

    def avoids(self, other: Demand, keys: Sequence[str]) -> bool:
        """Whether a host port, or anti-affinity for one of these topology keys, keeps it off the other's nodes."""
        if any(ports_conflict(own, each) for own in host_ports(self.spec) for each in host_ports(other.spec)):
            return True
        return any(
            label_selector(term.label_selector).matches(other.labels)
            for term in self.anti_affinity
            if term.topology_key in keys
            if term.namespace_selector is not None or other.namespace in (term.namespaces or [self.namespace])
        )


def demands_of(objects: Sequence[Object]) -> list[Demand]:
    """The demands of the objects that are installed."""
    demands = []
    for obj in objects:
        with suppress(*MALFORMED):
            workloads = (_of_workload(obj, spec, objects) for spec in pod_specs(obj))
            demands += [each for each in workloads if each.pods]
            if obj["kind"] == "StorageClass" and (topologies := obj.get("allowedTopologies")):
                demands.append(Demand(obj["kind"], (_merged_topologies(topologies),)))
            if obj["kind"] == "PersistentVolume" and (required := field(obj, "spec.nodeAffinity.required")):
                demands.append(Demand(obj["kind"], _terms(read(required, NodeSelector))))
    return demands


def stated_pods(obj: Object) -> int:
    """The number of Pods that a workload's own spec asks for at a time; for a DaemonSet, on each node."""
    spec = field(obj, "spec.jobTemplate.spec") or obj["spec"]
    if obj["kind"] not in JOB_KINDS:
        return _count(spec.get("replicas"))
    parallelism = _count(spec.get("parallelism"))
    return min(parallelism, _count(spec.get("completions") or parallelism))


def autoscaled_pods(obj: Object, objects: Sequence[Object]) -> int | None:
    """The minReplicas of a workload's HorizontalPodAutoscaler; None if it has none."""
    for autoscaler in _in_namespace("HorizontalPodAutoscaler", obj, objects):
        target = field(autoscaler, "spec.scaleTargetRef") or {}
        if (target.get("kind"), target.get("name")) == (obj["kind"], obj["metadata"]["name"]):
            return max(1, _count(autoscaler["spec"].get("minReplicas")))
    return None


def _count(number: object) -> int:
    return max(0, int(number)) if isinstance(number, int | float) else 1


def _in_namespace(kind: str, obj: Object, objects: Sequence[Object]) -> Iterator[Object]:
    namespace = obj["metadata"].get("namespace")
    return (each for each in objects if each["kind"] == kind and each["metadata"].get("namespace") == namespace)


def _of_workload(obj: Object, pod_spec: Object, objects: Sequence[Object]) -> Demand:
    spec = _with_defaults(read(pod_spec, PodSpec))
    classes = (each for each in objects if each["kind"] == "RuntimeClass")
    runtime_class = next((each for each in classes if each["metadata"]["name"] == spec.runtime_class_name), {})
    selector = {**spec.node_selector, **(field(runtime_class, "scheduling.nodeSelector") or {})}
    if spec.node_name:
        selector[HOSTNAME] = spec.node_name
    selected = tuple(NodeSelectorRequirement(key, "In", (str(value),)) for key, value in selector.items())
    affinity = spec.affinity.node_affinity if spec.affinity else None
    required = affinity.required_during_scheduling_ignored_during_execution if affinity else None
    requests = pod_requests(spec, _default_requests(obj, objects))
    add(requests, amounts(field(runtime_class, "overhead.podFixed")))
    template = field(obj, "spec.jobTemplate.spec.template") or obj["spec"].get("template") or obj
    demand = Demand(
        obj["kind"],
        tuple((*selected, *term) for term in (_terms(required) if required else [()])),
        autoscaled_pods(obj, objects) or stated_pods(obj),
        obj["metadata"].get("namespace", ""),
        dict(field(template, "metadata.labels") or {}),
        spec,
        requests,
        bool(obj["spec"].get("volumeClaimTemplates")),
    )
    for term in demand.anti_affinity:
        label_selector(term.label_selector)  # Raises if it is invalid.
    return demand


def _terms(selector: NodeSelector) -> tuple[Term, ...]:
    """The only field that a term can select is the node's name, which is also its hostname."""
    return tuple(
        (*term.match_expressions, *(msgspec.structs.replace(each, key=HOSTNAME) for each in term.match_fields))
        for term in selector.node_selector_terms
    )


def _merged_topologies(topologies: Sequence[Object]) -> Term:
    """One term with the values of all, so that each allowed zone exists."""
    values: dict[str, list[str]] = {}
    for expression in (each for topology in topologies for each in topology["matchLabelExpressions"]):
        values.setdefault(str(expression["key"]), []).extend(map(str, expression["values"]))
    return tuple(NodeSelectorRequirement(key, "In", tuple(found)) for key, found in values.items())


def _with_defaults(spec: PodSpec) -> PodSpec:
    """The defaults of the API server: a request equals its limit, and a port of the host's network is a host port."""

    def container_with_defaults(container: Container) -> Container:
        ports = container.ports
        if spec.host_network:
            ports = tuple(msgspec.structs.replace(port, host_port=port.container_port) for port in ports)
        return msgspec.structs.replace(container, ports=ports, resources=_limits_as_requests(container.resources))

    return msgspec.structs.replace(
        spec,
        containers=tuple(map(container_with_defaults, spec.containers)),
        init_containers=tuple(map(container_with_defaults, spec.init_containers)),
        resources=_limits_as_requests(spec.resources),
    )


def _limits_as_requests(resources: ResourceRequirements | None) -> ResourceRequirements | None:
    return resources and msgspec.structs.replace(resources, requests={**resources.limits, **resources.requests})


def _default_requests(obj: Object, objects: Sequence[Object]) -> Amounts:
    """The requests that the LimitRanges of a workload's namespace give to a container without any."""
    defaults: Amounts = {}
    for limit_range in _in_namespace("LimitRange", obj, objects):
        for limit in field(limit_range, "spec.limits") or ():
            for name in ("max", "default", "defaultRequest") if limit.get("type") == "Container" else ():
                defaults |= amounts(limit.get(name))
    return defaults
