"""The requests of a Pod during an in-place resize.

Until the kubelet has applied a resize, the larger of the old and the new request counts. If the resize is infeasible,
only the old one counts.

Upstream: `determineEffectiveRequests` in k8s.io/component-helpers/resource.
"""

from collections.abc import Sequence

from msgspec.structs import replace

from kubesim.api.scheduling import Quantities, amount
from kubesim.api.views import Container, Pod, PodSpec
from kubesim.api.views.core_container import ResourceRequirements


def spec_during_resize(pod: Pod) -> PodSpec | None:
    """The Pod's spec with the requests that count, or None if the spec and the status have the same requests."""
    if pod.metadata.generation <= 1:
        return None
    spec = pod.spec
    status = pod.status
    is_infeasible = any(each.type == "PodResizePending" and each.reason == "Infeasible" for each in status.conditions)
    statuses = {each.name: each for each in (*status.container_statuses, *status.init_container_statuses)}
    sidecars = [each for each in spec.init_containers if each.restart_policy == "Always"]
    resized: dict[str, Container] = {}
    for container in (*spec.containers, *sidecars):
        actual = statuses.get(container.name)
        if actual is None or actual.resources is None:
            continue
        reported = (actual.resources.requests, actual.allocated_resources)
        if resources := _effective_resources(container.resources, reported, is_infeasible):
            resized[container.name] = replace(container, resources=resources)
    pod_level = None
    if spec.resources and status.resources:
        pod_level = _effective_resources(
            spec.resources, (status.resources.requests, status.allocated_resources), is_infeasible
        )
    if not resized and pod_level is None:
        return None
    return replace(
        spec,
        containers=tuple(resized.get(each.name, each) for each in spec.containers),
        init_containers=tuple(resized.get(each.name, each) for each in spec.init_containers),
        resources=pod_level or spec.resources,
    )


def _effective_resources(
    desired: ResourceRequirements | None, reported: Sequence[Quantities], is_infeasible: bool
) -> ResourceRequirements | None:
    """`desired` with the largest request for each of its resources, or None if the status reports the same."""
    if desired is None or all(each == desired.requests for each in reported):
        return None
    requests = {} if is_infeasible else dict(desired.requests)
    for each in reported:
        for name, quantity in each.items():
            if name in desired.requests and amount(name, quantity) > amount(name, requests.get(name, 0)):
                requests[name] = quantity
    return replace(desired, requests=requests)
