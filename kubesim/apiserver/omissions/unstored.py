"""Warns about an empty list of a kind that always has objects in a real cluster. Upstream has no counterpart."""

from __future__ import annotations

from kubesim.api import resources
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.omissions.finding import WARNING_PREFIX, is_from_component

NEVER_CREATED = {
    resources.IP_ADDRESSES: "a real cluster has one for each cluster IP, which `kubectl get services -A` shows",
    resources.CSI_NODES: "a real cluster has one for each node; here, only the addon network-disk creates them",
}
# The API server stores the built-in objects of these resources only with `writes_policy`.
BOOTSTRAP_RESOURCES = (
    resources.API_SERVICES,
    resources.CLUSTER_ROLE_BINDINGS,
    resources.CLUSTER_ROLES,
    resources.FLOW_SCHEMAS,
    resources.PRIORITY_LEVELS,
    resources.SERVICE_CIDRS,
)


def empty_list_warnings(context: RequestContext, *, writes_policy: bool) -> tuple[str, ...]:
    """Returns the warnings of a list that has no items."""
    if is_from_component(context):
        return ()
    resource = context.request.resource
    subject = f"{WARNING_PREFIX}the built-in {resource.kind} objects"
    if resource in NEVER_CREATED:
        return (f"{subject} are not simulated: {NEVER_CREATED[resource]}",)
    if resource in BOOTSTRAP_RESOURCES and not writes_policy:
        return (f"{subject} are not stored in this cluster; a cluster from `kubesim start` lists them",)
    return ()
