"""Computes a Pod's total requests and limits, and its QoS class.

Pod-level resources (`spec.resources`) take precedence over the sum of the containers. The Pod's limit applies to each
container without a limit of its own, and to all containers together.

Upstream: `convertToAPIPodLevelResourcesStatus` in pkg/kubelet/kubelet_pods.go, `GetLimits` in pkg/kubelet/util, and
pkg/apis/core/helper/qos. `status.resources` always has the values of a running Pod's cgroup; in other phases, upstream
reports the sums for all resources. It changes when a resize is allocated instead of when it is applied. A container's
limit of 0 hides the Pod-level limit, which upstream applies.
"""

from collections.abc import Mapping
from typing import Any

from kubesim.api.quantity import milli, value
from kubesim.api.quota.amounts import pod_limits, pod_requests, texts
from kubesim.api.views import Container, PodSpec

QOS_RESOURCES = ("cpu", "memory")
Quantities = Mapping[str, str | float]


def allocated_status(spec: PodSpec) -> dict[str, Any]:
    """`allocatedResources` and `resources` of a Pod's status."""
    everything = (*spec.containers, *spec.init_containers)
    if not spec.resources and not spec.overhead and not any(each.resources for each in everything):
        return {"resources": {}}
    pod = _plain_pod(spec)
    requests = texts(pod_requests(pod))
    limits = texts(pod_limits(pod))
    # The Pod's cgroup has a limit only if there is one for each of its containers.
    bound = [
        name for name in QOS_RESOURCES if name in limits and all(name in limits_of(spec, each) for each in everything)
    ]
    parts = {"limits": {name: limits[name] for name in bound}}
    parts["requests"] = {name: requests[name] for name in QOS_RESOURCES if name in requests}
    status: dict[str, Any] = {"resources": {name: amounts for name, amounts in parts.items() if amounts}}
    return {"allocatedResources": requests, **status} if requests else status


def ephemeral_storage_limit(spec: PodSpec) -> str | None:
    """The total ephemeral-storage limit of the Pod's containers, if any of them has one."""
    return texts(pod_limits(_plain_pod(spec))).get("ephemeral-storage")


def _plain_pod(spec: PodSpec) -> dict[str, Any]:
    return {
        "spec": {
            "containers": [_plain(each) for each in spec.containers],
            "initContainers": [_plain(each) for each in spec.init_containers],
            "overhead": spec.overhead,
            **_plain(spec),
        }
    }


def _plain(holder: Container | PodSpec) -> dict[str, Any]:
    resources = holder.resources
    parts = {} if resources is None else {"requests": resources.requests, "limits": resources.limits}
    return {"resources": parts, "restartPolicy": holder.restart_policy}


def pod_level_limits(spec: PodSpec) -> Quantities:
    """The limits of the Pod as a whole."""
    return spec.resources.limits if spec.resources is not None else {}


def cgroup_memory_bytes(spec: PodSpec) -> int:
    """The memory limit of the Pod's cgroup: the Pod-level limit, else the containers' sum if all have one, else 0."""
    if limit := pod_level_limits(spec).get("memory"):
        return value(limit)
    total = 0
    for each in (*spec.containers, *spec.init_containers):
        if each.resources is None or not (limit_bytes := value(each.resources.limits.get("memory", 0))):
            return 0
        total += limit_bytes  # Upstream counts only the largest of the regular init containers.
    return total


def limits_of(spec: PodSpec, container: Container) -> Quantities:
    """A container's effective limits: its own, with the Pod-level limits as defaults."""
    return {**pod_level_limits(spec), **(container.resources.limits if container.resources else {})}


def changed_resources(before: Container, after: Container) -> list[str]:
    """The resizable resources whose request or limit changed."""
    if before.resources == after.resources:
        return []
    return [name for name in QOS_RESOURCES if _request_and_limit(before, name) != _request_and_limit(after, name)]


def _request_and_limit(container: Container, name: str) -> tuple[int, int]:
    resources = container.resources
    if resources is None:
        return 0, 0
    return milli(resources.requests.get(name, 0)), milli(resources.limits.get(name, 0))


def qos_class(spec: PodSpec) -> str:
    """The Pod's QoS class, from its Pod-level resources if it has any, or else from those of its containers."""
    has_pod_level = spec.resources is not None and (spec.resources.requests or spec.resources.limits)
    holders = (spec,) if has_pod_level else (*spec.containers, *spec.init_containers)
    has_resources = False
    is_guaranteed = True
    for holder in holders:
        requests = {} if holder.resources is None else holder.resources.requests
        limits = {} if holder.resources is None else holder.resources.limits
        for name in QOS_RESOURCES:
            limit = milli(limits.get(name, 0))
            request = milli(requests[name]) if name in requests else limit
            has_resources |= request > 0 or limit > 0
            is_guaranteed &= limit > 0 and request == limit
    if not has_resources:
        return "BestEffort"
    return "Guaranteed" if is_guaranteed else "Burstable"
