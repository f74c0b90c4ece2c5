"""Computes the quota usage of each kind, and of a whole namespace.

A Pod uses its requests and limits; a terminated Pod only counts as an object. A PersistentVolumeClaim uses storage,
both in total and for its StorageClass. A Service uses node ports and load balancers. All other kinds are only counted.

Upstream: pkg/quota/v1/{install,evaluator/core}, CalculateUsage in k8s.io/apiserver/pkg/quota/v1.
Left out: the devices of a DeviceClass.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence

from kubesim.api.quantity import NANO, Amount, parse, value
from kubesim.api.quota.amounts import (
    ONE,
    ZERO,
    Amounts,
    amounts,
    count,
    mask,
    plus,
    pod_limits,
    pod_requests,
    with_status_resources,
)
from kubesim.api.quota.evaluator import (
    BEST_EFFORT,
    CROSS_NAMESPACE_POD_AFFINITY,
    IGNORED,
    NOT_BEST_EFFORT,
    NOT_TERMINATING,
    PRIORITY_CLASS,
    TERMINATING,
    VOLUME_ATTRIBUTES_CLASS,
    Evaluator,
    Scope,
    selectors_of,
)
from kubesim.api.resources import PERSISTENT_VOLUME_CLAIMS, PODS, SERVICES, Resource
from kubesim.api.services import TERMINAL_PHASES
from kubesim.api.stored import Object
from kubesim.api.volume_match import class_of
from kubesim.sim import parse_timestamp

COMPUTE = ("cpu", "memory", "ephemeral-storage")
NAMES = (
    "count/pods", "pods", *COMPUTE, *(f"requests.{name}" for name in COMPUTE), *(f"limits.{name}" for name in COMPUTE),
)  # fmt: skip
# Resources that every container must specify if a quota limits them.
VALIDATED = ("cpu", "memory", "requests.cpu", "requests.memory", "limits.cpu", "limits.memory")
HUGE_PAGES = ("hugepages-", "requests.hugepages-")
CLAIMS = "persistentvolumeclaims"
STORAGE = "requests.storage"
OF_CLASS = ".storageclass.storage.k8s.io/"
NODE_PORTS = "services.nodeports"
LOAD_BALANCERS = "services.loadbalancers"


def evaluator_for(resource: Resource) -> Evaluator | None:
    """The evaluator of a kind; None if quotas do not apply to it."""
    if not resource.namespaced or (resource.group, resource.plural) in IGNORED:
        return None
    if resource == PODS:
        return PodEvaluator()
    if resource == SERVICES:
        return ServiceEvaluator()
    if resource == PERSISTENT_VOLUME_CLAIMS:
        return ClaimEvaluator()
    return Evaluator(resource)


def calculate_usage(
    spec: Object, evaluators: Iterable[Evaluator], objects: Callable[[Resource], Sequence[Object]], now: float
) -> Amounts:
    """The usage of the resources in `spec.hard`. `objects` lists the objects of each kind."""
    hard = list(spec.get("hard") or {})
    scopes = selectors_of(spec)
    total: Amounts = {}
    for evaluator in evaluators:
        names = evaluator.matching(hard)
        if not names:
            continue
        used = dict.fromkeys(names, ZERO)
        for obj in objects(evaluator.resource):
            if all(evaluator.in_scope(scope, obj) for scope in scopes):
                used = plus(used, mask(evaluator.usage(obj, now), names))
        total.update(used)
    return total


class PodEvaluator(Evaluator):
    """Counts Pods, and their requests and limits."""

    charges_updates = True

    def __init__(self) -> None:
        super().__init__(PODS)
        self.names = NAMES

    def matching(self, names: Iterable[str]) -> list[str]:
        """The matching resource names, including huge pages and extended resources."""
        return [name for name in names if name in NAMES or name.startswith(HUGE_PAGES) or _is_extended_request(name)]

    def usage(self, obj: Object, now: float) -> Amounts:
        """Counts the Pod, and also its requests and limits until it has terminated."""
        if not is_charged(obj, now):
            return {self.count_name: ONE}
        pod = with_status_resources(obj)
        return {self.count_name: ONE, **_compute(pod_requests(pod), pod_limits(pod))}

    def in_scope(self, scope: Scope, obj: Object) -> bool:
        """Matches on the Pod's deadline, QoS class, PriorityClass or affinity."""
        spec = obj.get("spec") or {}
        if scope.name in (TERMINATING, NOT_TERMINATING):
            return is_terminating(obj) == (scope.name == TERMINATING)
        if scope.name in (BEST_EFFORT, NOT_BEST_EFFORT):
            is_best_effort = (obj.get("status") or {}).get("qosClass") == BEST_EFFORT
            return is_best_effort == (scope.name == BEST_EFFORT)
        if scope.name == PRIORITY_CLASS:
            name = spec.get("priorityClassName")
            return scope.admits([name] if name else [])
        return scope.name == CROSS_NAMESPACE_POD_AFFINITY and _looks_into_other_namespaces(spec)

    def missing(self, required: Iterable[str], obj: Object) -> str:
        """`must specify limits.cpu for: a,b; requests.cpu for: b`."""
        wanted = [name for name in required if name in VALIDATED]
        if not wanted:
            return ""
        spec = obj.get("spec") or {}
        if any((spec.get("resources") or {}).values()):  # Any Pod-level request or limit exempts the Pod.
            return ""
        silent: dict[str, set[str]] = {}
        for container in (*(spec.get("containers") or ()), *(spec.get("initContainers") or ())):
            stated = _stated(container)
            for name in wanted:
                if name not in stated:
                    silent.setdefault(name, set()).add(container.get("name", ""))
        parts = [f"{name} for: {','.join(sorted(silent[name]))}" for name in sorted(silent)]
        return f"must specify {'; '.join(parts)}" if parts else ""


def is_terminating(pod: Object) -> bool:
    """Whether a Pod is in the Terminating scope, which means that it has a deadline."""
    return (pod.get("spec") or {}).get("activeDeadlineSeconds") is not None


def is_charged(pod: Object, now: float) -> bool:
    """Whether the requests and limits of a Pod still count."""
    if (pod.get("status") or {}).get("phase") in TERMINAL_PHASES:
        return False
    metadata = pod.get("metadata") or {}
    deleted = metadata.get("deletionTimestamp")
    grace = metadata.get("deletionGracePeriodSeconds")
    return not deleted or grace is None or now <= parse_timestamp(deleted) + grace


def _stated(container: Object) -> Amounts:
    resources = container.get("resources") or {}
    return _compute(amounts(resources.get("requests")), amounts(resources.get("limits")))


def _compute(requests: Mapping[str, Amount], limits: Mapping[str, Amount]) -> Amounts:
    used = {"pods": ONE}
    for name in COMPUTE:
        if name in requests:
            used[name] = used[f"requests.{name}"] = requests[name]
        if name in limits:
            used[f"limits.{name}"] = limits[name]
    for name, amount in requests.items():
        if name.startswith("hugepages-"):
            used[name] = used[f"requests.{name}"] = amount
        elif "/" in name and "kubernetes.io/" not in name:
            used[f"requests.{name}"] = amount
    return used


def _is_extended_request(name: str) -> bool:
    return name.startswith("requests.") and "/" in name and "kubernetes.io/" not in name


def _looks_into_other_namespaces(spec: Object) -> bool:
    affinity = spec.get("affinity") or {}
    for kind in ("podAffinity", "podAntiAffinity"):
        rules = affinity.get(kind) or {}
        terms = list(rules.get("requiredDuringSchedulingIgnoredDuringExecution") or ())
        preferred = rules.get("preferredDuringSchedulingIgnoredDuringExecution") or ()
        terms += [weighted.get("podAffinityTerm") or {} for weighted in preferred]
        if any(term.get("namespaces") or term.get("namespaceSelector") is not None for term in terms):
            return True
    return False


class ClaimEvaluator(Evaluator):
    """Counts PersistentVolumeClaims and their storage."""

    charges_updates = True

    def __init__(self) -> None:
        super().__init__(PERSISTENT_VOLUME_CLAIMS)
        self.names = (self.count_name, CLAIMS, STORAGE)

    def matching(self, names: Iterable[str]) -> list[str]:
        """The matching resource names, including those like `gold.storageclass.storage.k8s.io/requests.storage`."""
        return [name for name in names if name in self.names or name.endswith((OF_CLASS + CLAIMS, OF_CLASS + STORAGE))]

    def usage(self, obj: Object, now: float) -> Amounts:  # noqa: ARG002
        """Counts the claim, and the larger of its requested and allocated storage."""
        spec = obj.get("spec") or {}
        status = obj.get("status") or {}
        storage_class = class_of(obj)
        used = {self.count_name: ONE, CLAIMS: ONE}
        if storage_class:
            used[storage_class + OF_CLASS + CLAIMS] = ONE
        requested = ((spec.get("resources") or {}).get("requests") or {}).get("storage")
        if requested is not None:
            allocated = (status.get("allocatedResources") or {}).get("storage", 0)
            larger = max(requested, allocated, key=value)
            amount = Amount(value(larger) * NANO, parse(larger).format)  # Rounded up to whole bytes.
            used[STORAGE] = amount
            if storage_class:
                used[storage_class + OF_CLASS + STORAGE] = amount
        return used

    def in_scope(self, scope: Scope, obj: Object) -> bool:
        """Matches on the claim's requested, current or target VolumeAttributesClass."""
        return scope.name == VOLUME_ATTRIBUTES_CLASS and scope.admits(attributes_classes(obj))


def attributes_classes(claim: Object) -> set[str]:
    """The requested, current and target VolumeAttributesClass of a PersistentVolumeClaim."""
    status = claim.get("status") or {}
    names = (
        (claim.get("spec") or {}).get("volumeAttributesClassName"),
        status.get("currentVolumeAttributesClassName"),
        (status.get("modifyVolumeStatus") or {}).get("targetVolumeAttributesClassName"),
    )
    return {name for name in names if name}


class ServiceEvaluator(Evaluator):
    """Counts Services, node ports and load balancers."""

    charges_updates = True

    def __init__(self) -> None:
        super().__init__(SERVICES)
        self.names = (self.count_name, "services", NODE_PORTS, LOAD_BALANCERS)

    def usage(self, obj: Object, now: float) -> Amounts:  # noqa: ARG002
        """A load balancer has node ports too, unless allocateLoadBalancerNodePorts is false."""
        spec = obj.get("spec") or {}
        ports = spec.get("ports") or []
        used = {self.count_name: ONE, "services": ONE, NODE_PORTS: ZERO, LOAD_BALANCERS: ZERO}
        kind = spec.get("type")
        if kind == "NodePort":
            used[NODE_PORTS] = count(len(ports))
        elif kind == "LoadBalancer":
            if spec.get("allocateLoadBalancerNodePorts") is False:
                ports = [port for port in ports if port.get("nodePort")]
            used[NODE_PORTS] = count(len(ports))
            used[LOAD_BALANCERS] = ONE
        return used
