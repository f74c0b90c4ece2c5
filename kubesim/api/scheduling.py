"""Scheduling helpers shared by the scheduler, kubelet and controllers: Pod requests, node selectors, tolerations.

Requests are exact integers: cpu in thousandths, everything else in whole units. A Pod's request is the larger of what
its containers (and sidecars) need together and what its init containers need at any moment; pod-level resources replace
that, and overhead is added.

Upstream: k8s.io/component-helpers/{resource,scheduling/corev1}. Only the spec counts here;
`kubesim.scheduler.resize` handles a resize that is in progress.
"""

from collections.abc import Callable, Iterable, Mapping

from kubesim.api.quantity import milli, value
from kubesim.api.selectors import whole_number
from kubesim.api.views import Container, Node, NodeSelectorRequirement, NodeSelectorTerm, PodSpec, Taint, Toleration

CPU = "cpu"
MEMORY = "memory"
POD_LEVEL = (CPU, MEMORY)  # And huge pages.
HUGE_PAGES = "hugepages-"


Amounts = dict[str, int]
Quantities = Mapping[str, str | int | float]
NodePredicate = Callable[[Node], bool]


def pod_requests(spec: PodSpec, defaults: Mapping[str, int] | None = None) -> Amounts:
    """The requests of a Pod; `defaults` are those of a container without requests."""
    total: Amounts = {}
    for container in spec.containers:
        add(total, _requests(container, defaults))
    _raise_to(total, _worst_moment_of_init(spec.init_containers, total, defaults))
    total |= pod_level_requests(spec)
    add(total, amounts(spec.overhead))
    return total


def dominant_init_container(spec: PodSpec, resource: str) -> str:
    """The name of the init container that raises a Pod's request above that of its running containers, or ""."""
    if not spec.init_containers or resource in pod_level_requests(spec):
        return ""
    sidecars = 0
    peaks = {}  # An init container runs beside the sidecars that precede it.
    for container in spec.init_containers:
        request = _requests(container, None).get(resource, 0)
        if container.restart_policy == "Always":
            sidecars += request
        else:
            peaks[container.name] = sidecars + request
    running = sidecars + sum(_requests(each, None).get(resource, 0) for each in spec.containers)
    return max((name for name in peaks if peaks[name] > running), key=peaks.__getitem__, default="")


def pod_level_requests(spec: PodSpec) -> Amounts:
    """The supported Pod-level requests in `spec.resources`."""
    asked = amounts(spec.resources.requests) if spec.resources else {}
    return {name: quantity for name, quantity in asked.items() if name in POD_LEVEL or name.startswith(HUGE_PAGES)}


def amount(resource: str, quantity: str | float) -> int:
    """A quantity in the units that the scheduler and the kubelet use."""
    return milli(quantity) if resource == CPU else value(quantity)


def amounts(quantities: Quantities | None) -> Amounts:
    """A resource list as integers."""
    return {name: amount(name, quantity) for name, quantity in (quantities or {}).items()}


def add(total: Amounts, more: Mapping[str, int]) -> None:
    """total += more."""
    for name, quantity in more.items():
        total[name] = total.get(name, 0) + quantity


def is_extended(resource: str) -> bool:
    """Whether a resource is an extended one, such as `example.com/gpu`."""
    return "/" in resource and "kubernetes.io/" not in resource and not resource.startswith("requests.")


def _worst_moment_of_init(
    containers: Iterable[Container], total: Amounts, defaults: Mapping[str, int] | None
) -> Amounts:
    """The peak requests of the init containers. Sidecars (restartPolicy Always) are also added to `total`."""
    sidecars: Amounts = {}
    worst: Amounts = {}
    for container in containers:
        requests = _requests(container, defaults)
        if container.restart_policy == "Always":
            add(total, requests)
            add(sidecars, requests)
            _raise_to(worst, sidecars)
        else:
            add(requests, sidecars)
            _raise_to(worst, requests)
    return worst


def _requests(container: Container, defaults: Mapping[str, int] | None) -> Amounts:
    asked = amounts(container.resources.requests) if container.resources else {}
    return {**(defaults or {}), **asked}


def _raise_to(total: Amounts, least: Mapping[str, int]) -> None:
    for name, quantity in least.items():
        if quantity > total.get(name, 0):
            total[name] = quantity


def compile_term(term: NodeSelectorTerm | None) -> NodePredicate:
    """Compiles a node selector term. All its expressions and fields must match; an empty term selects nothing."""
    if term is None or not (term.match_expressions or term.match_fields):
        return lambda _node: False
    expressions = term.match_expressions
    names = [(requirement.operator, requirement.values) for requirement in term.match_fields]

    def matches(node: Node) -> bool:
        labels = node.metadata.labels
        return all(holds(requirement, labels.get(requirement.key)) for requirement in expressions) and all(
            (node.metadata.name in values) == (operator == "In") for operator, values in names
        )

    return matches


def compile_terms(terms: Iterable[NodeSelectorTerm]) -> NodePredicate:
    """Compiles node selector terms, of which at least one must match."""
    compiled = [compile_term(term) for term in terms]
    return lambda node: any(matches(node) for matches in compiled)


def holds(requirement: NodeSelectorRequirement, value: str | None) -> bool:
    """Whether a label's value meets a requirement. The value is None if the node lacks the label."""
    operator = requirement.operator
    values = requirement.values
    match operator:
        case "In":
            return value in values
        case "NotIn":
            return value not in values
        case "Exists":
            return value is not None
        case "DoesNotExist":
            return value is None
        case "Gt" | "Lt":
            return _compares(operator, value, values)
        case _:
            return False


def _compares(operator: str, value: str | None, values: tuple[str, ...]) -> bool:
    number = whole_number(value)
    bound = whole_number(values[0]) if values else None
    if number is None or bound is None:
        return False
    return number > bound if operator == "Gt" else number < bound


def tolerates(toleration: Toleration, taint: Taint) -> bool:
    """Whether a toleration matches a taint. An empty key or effect matches all keys or effects."""
    if toleration.effect and toleration.effect != taint.effect:
        return False
    if toleration.key and toleration.key != taint.key:
        return False
    if toleration.operator == "Exists":
        return True
    return toleration.operator in ("", "Equal") and toleration.value == taint.value


def taint_text(taint: Taint) -> str:
    """A taint as `kubectl taint` takes it, such as `team=a:NoSchedule`."""
    value = f"={taint.value}" if taint.value else ""
    return f"{taint.key}{value}:{taint.effect}"
