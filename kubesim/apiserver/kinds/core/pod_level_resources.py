"""Defaults of a Pod's `spec.resources`, which apply to all of its containers together.

They are set on create and on resize, after admission, and only if the Pod has a Pod-level request or limit.

- A missing request defaults to the containers' total, or else to the limit.
- A missing limit defaults to the containers' total if every container has that limit. It is at least the request.
- Huge pages cannot be overcommitted, so their request defaults to their limit.

Upstream: DefaultPodLevelResources in pkg/api/pod/util.go.
"""

from kubesim.api.meta import field, with_fields
from kubesim.api.quantity import parse
from kubesim.api.quota.amounts import container_total, texts
from kubesim.api.stored import Object
from kubesim.apiserver.validation.common import visit_containers

COMPUTE = ("cpu", "memory")
HUGE_PAGES = "hugepages-"


def default_pod_level_resources(spec: Object) -> Object:
    """Returns the spec with the defaults of `resources`."""
    requests: Object = field(spec, "resources.requests") or {}
    limits: Object = field(spec, "resources.limits") or {}
    if not requests and not limits:
        return spec
    limits = _default_huge_page_limits(spec, requests) | limits
    requests = _default_requests(spec, limits) | requests
    limits = _default_limits(spec, requests) | limits
    return with_fields(spec, {"limits": limits or None, "requests": requests or None}, "resources")


def _default_huge_page_limits(spec: Object, requests: Object) -> Object:
    totals = texts(container_total(spec, "limits"))
    return {name: total for name, total in totals.items() if name.startswith(HUGE_PAGES) and name not in requests}


def _default_requests(spec: Object, limits: Object) -> Object:
    totals = texts(container_total(spec, "requests"))
    from_limits = {name: limit for name, limit in limits.items() if is_supported_pod_level_resource(name)}
    return from_limits | {name: totals[name] for name in COMPUTE if name in totals}


def _default_limits(spec: Object, requests: Object) -> Object:
    of_containers = [field(container, "resources.limits") or {} for container, _ in visit_containers(spec, "")]
    limits = {}
    for name, total in texts(container_total(spec, "limits")).items():
        is_limited = all(name in each for each in of_containers)
        if is_limited and name in requests and is_supported_pod_level_resource(name):
            limits[name] = max(total, requests[name], key=lambda quantity: parse(quantity).nano)
    return limits


def is_pod_level_resources_set(spec: Object) -> bool:
    """Whether `resources` has a request or limit for a supported resource."""
    resources: Object = spec.get("resources") or {}
    names = (*(resources.get("requests") or ()), *(resources.get("limits") or ()))
    return any(is_supported_pod_level_resource(name) for name in names)


def is_supported_pod_level_resource(name: str) -> bool:
    """Whether a resource can be set for the whole Pod."""
    return name in COMPUTE or name.startswith(HUGE_PAGES)
