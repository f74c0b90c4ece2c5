"""Exact amounts of resources by name, and what a whole Pod requests and is limited to.

An amount is written in the family of units of the first one that was added to it, as Go's Quantity is.

Containers run together, so their requests add up. Init containers run one after another before them, so only the
largest counts; sidecars, which keep running, are added too. `spec.resources` of the Pod replaces the sum. Overhead is
added.
Upstream: k8s.io/apiserver/pkg/quota/v1/resources.go, k8s.io/component-helpers/resource/helpers.go.
"""

from collections.abc import Collection, Mapping

from kubesim.api.conditions import condition
from kubesim.api.quantity import DECIMAL_SI, Amount, WireQuantity, format_amount, parse
from kubesim.api.stored import Object

Amounts = dict[str, Amount]

ZERO = Amount(0, DECIMAL_SI)
ONE = parse("1")


def amounts(wire: Mapping[str, WireQuantity] | None) -> Amounts:
    """Parses a ResourceList."""
    return {name: parse(quantity) for name, quantity in (wire or {}).items()}


def texts(parsed: Mapping[str, Amount]) -> dict[str, str]:
    """Formats amounts as a ResourceList, sorted by name."""
    return {name: format_amount(parsed[name]) for name in sorted(parsed)}


def count(number: int) -> Amount:
    """A whole number as an amount."""
    return parse(str(number))


def add(first: Amount, second: Amount) -> Amount:
    """Adds two amounts; the units are those of the first one that is not zero."""
    return Amount(first.nano + second.nano, first.format if first.nano else second.format)


def plus(first: Mapping[str, Amount], second: Mapping[str, Amount]) -> Amounts:
    """The sum for each resource name."""
    total = dict(first)
    for name, amount in second.items():
        total[name] = add(total[name], amount) if name in total else amount
    return total


def largest(first: Mapping[str, Amount], second: Mapping[str, Amount]) -> Amounts:
    """The larger amount for each resource name."""
    result = dict(first)
    for name, amount in second.items():
        if name not in result or amount.nano > result[name].nano:
            result[name] = amount
    return result


def subtract_not_below_zero(first: Mapping[str, Amount], second: Mapping[str, Amount]) -> Amounts:
    """`first` minus `second`, with negative results set to zero."""
    result = {
        name: Amount(max(0, amount.nano - second[name].nano), amount.format) if name in second else amount
        for name, amount in first.items()
    }
    return {**result, **{name: ZERO for name in second if name not in result}}


def mask(of: Mapping[str, Amount], names: Collection[str]) -> Amounts:
    """The amounts with these names."""
    return {name: amount for name, amount in of.items() if name in names}


def without_zeros(of: Mapping[str, Amount]) -> Amounts:
    """The amounts that are not zero."""
    return {name: amount for name, amount in of.items() if amount.nano}


def less_or_equal(of: Mapping[str, Amount], limits: Mapping[str, Amount]) -> list[str]:
    """The names that are above their limit."""
    return sorted(name for name, amount in of.items() if name in limits and amount.nano > limits[name].nano)


def equal(first: Mapping[str, Amount], second: Mapping[str, Amount]) -> bool:
    """Whether the amounts are equal, regardless of their units."""
    return first.keys() == second.keys() and all(first[name].nano == second[name].nano for name in first)


def pod_requests(pod: Object) -> Amounts:
    """The total requests of a Pod, including overhead."""
    spec = pod.get("spec") or {}
    return plus(total_without_overhead(spec, "requests"), amounts(spec.get("overhead")))


def pod_limits(pod: Object) -> Amounts:
    """The total limits of a Pod. Overhead is added only to resources that have a limit."""
    spec = pod.get("spec") or {}
    total = total_without_overhead(spec, "limits")
    overhead = amounts(spec.get("overhead"))
    return plus(total, {name: amount for name, amount in overhead.items() if total.get(name, ZERO).nano})


def with_status_resources(pod: Object) -> Object:
    """The Pod with the resources that its containers hold during a resize: the larger of the spec and the status.

    If the resize is infeasible, only the status counts.
    """
    spec = pod.get("spec") or {}
    status = pod.get("status") or {}
    statuses = {
        each.get("name"): each
        for each in (*(status.get("containerStatuses") or ()), *(status.get("initContainerStatuses") or ()))
    }
    is_infeasible = condition(pod, "PodResizePending").get("reason") == "Infeasible"

    def effective(container: Object) -> Object:
        reported = statuses.get(container["name"], {})
        if reported.get("resources") is None:
            return container
        actual = reported["resources"]
        if actual == container.get("resources") and reported.get("allocatedResources") == actual.get("requests"):
            return container  # Fast path: no resize is in progress.
        desired = {} if is_infeasible else container
        requests, limits = (largest(_of(desired, kind), _of(reported, kind)) for kind in ("requests", "limits"))
        requests = largest(requests, amounts(reported.get("allocatedResources")))
        return {**container, "resources": {"requests": texts(requests), "limits": texts(limits)}}

    containers = [effective(each) for each in spec.get("containers") or ()]
    initial = [effective(c) if c.get("restartPolicy") == "Always" else c for c in spec.get("initContainers") or ()]
    return {**pod, "spec": {**spec, "containers": containers, "initContainers": initial}}


def total_without_overhead(spec: Object, kind: str) -> Amounts:
    """The requests or limits of a Pod: its Pod-level ones, and otherwise those of its containers."""
    return {**container_total(spec, kind), **_of(spec, kind)}


def container_total(spec: Object, kind: str) -> Amounts:
    """The total of all containers; `kind` is requests or limits."""
    total: Amounts = {}
    for container in spec.get("containers") or ():
        total = plus(total, _of(container, kind))
    sidecars: Amounts = {}
    initial: Amounts = {}
    for container in spec.get("initContainers") or ():
        stated = _of(container, kind)
        if container.get("restartPolicy") == "Always":
            total = plus(total, stated)
            sidecars = plus(sidecars, stated)
            stated = sidecars
        else:
            stated = plus(stated, sidecars)
        initial = largest(initial, stated)
    return largest(total, initial)


def _of(holder: Object, kind: str) -> Amounts:
    return amounts((holder.get("resources") or {}).get(kind))
