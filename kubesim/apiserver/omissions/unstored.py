"""Warns about lists that would not be empty, or would fail, in a real cluster. Upstream has no counterpart."""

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


def corrupt_value_warnings(context: RequestContext, errors: dict[str, str]) -> tuple[str, ...]:
    """Returns a warning for each undecodable value in the namespace of a list. `errors` has their errors by key."""
    if is_from_component(context):
        return ()
    return tuple(
        f"{WARNING_PREFIX}{error}; a real API server fails this list until you fix or delete the key with etcdctl"
        for key, error in errors.items()
        if context.request.namespace in ("", key.partition("/")[0])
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
        return (f"{subject} are not stored in a cluster with `writes_policy=False`",)
    return ()
