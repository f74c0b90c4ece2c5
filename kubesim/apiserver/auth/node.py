"""The Node authorizer: a kubelet may access only its own Node and the objects related to the Pods on it.

Its permissions are the rules of the ClusterRole system:node, without a binding. It may read a Secret, ConfigMap, PVC or
PV only if a Pod on its node references it. Writes to Pods and Nodes depend on the object's content, so the
NodeRestriction admission plugin checks those.

Left out: the checks for ResourceClaims and ResourceSlices, and the Secrets of storage drivers.
Upstream: plugin/pkg/auth/authorizer/node, which keeps a graph of references; here the node's Pods are searched.
"""

from collections.abc import Callable, Iterator

from kubesim.api.policy_rule import PolicyRule
from kubesim.api.resources import PERSISTENT_VOLUME_CLAIMS, POD_CERTIFICATE_REQUESTS, PODS, VOLUME_ATTACHMENTS, Resource
from kubesim.api.services import NODE_LEASE_NAMESPACE
from kubesim.api.stored import Stored
from kubesim.api.wire import Request
from kubesim.apiserver.auth.attributes import name_of
from kubesim.apiserver.auth.node_pods import NodePods
from kubesim.apiserver.auth.rbac import Grant, Grants

READS = ("get", "list", "watch")
OWN_OBJECT_VERBS = ("get", "create", "update", "patch", "delete")
# The core resources that a kubelet may access only if one of its Pods references the object.
REFERENCED = ("secrets", "configmaps", "persistentvolumeclaims", "persistentvolumes", "serviceaccounts")
LookupLatest = Callable[[Resource, str, str], Stored | None]


class NodeAuthorizer:
    """Authorizes requests from kubelets. `rules` are those of system:node."""

    def __init__(self, rules: tuple[PolicyRule, ...], latest: LookupLatest, pods: NodePods) -> None:
        self._rules = Grants([Grant("", rules, "")])
        self._latest = latest
        self._pods = pods

    def denial_reason(self, node: str, request: Request) -> str | None:
        """Returns None if the request is allowed, and otherwise the reason, which can be empty."""
        resource = request.resource
        plural = resource.plural
        group = resource.group
        if group == "coordination.k8s.io" and plural == "leases":
            return authorize_lease(node, request)
        if not group and plural in REFERENCED:
            return verb_denial(request) or self._authorize_referenced_object(node, request)
        if group == "storage.k8s.io":
            if plural == "csinodes":
                return authorize_csi_node(node, request)
            if plural == "volumeattachments":
                return verb_denial(request) or self._authorize_by_node_name(node, VOLUME_ATTACHMENTS, request)
        if group == POD_CERTIFICATE_REQUESTS.group and plural == POD_CERTIFICATE_REQUESTS.plural:
            return self._authorize_pod_certificate_request(node, request)
        if self._rules.names(request.verb, group, plural, request.subresource, request.namespace) is not None:
            return ""
        if plural == "nodes":
            return authorize_node(node, request)
        if plural == "pods":
            return self._authorize_pod(node, request)
        return None

    def _authorize_pod(self, node: str, request: Request) -> str | None:
        if request.subresource or request.verb not in READS:
            return None
        if request.verb != "get":
            if selects_node(node, request):
                return None
            if not name_of(request):
                return "can only list/watch pods with spec.nodeName field selector"
        return self._authorize_by_node_name(node, PODS, request)

    def _authorize_pod_certificate_request(self, node: str, request: Request) -> str | None:
        if request.subresource:
            return "nodes may not access the status subresource of PodCertificateRequests"
        if request.verb == "create":
            return None  # NodeRestriction checks the content.
        if request.verb not in READS:
            return f"nodes may not {request.verb} podcertificaterequests"
        if request.verb == "get":
            return self._authorize_by_node_name(node, POD_CERTIFICATE_REQUESTS, request)
        if selects_node(node, request):
            return None
        return "can only list/watch podcertificaterequests with nodeName field selector"

    def _authorize_by_node_name(self, node: str, resource: Resource, request: Request) -> str | None:
        if not (name := name_of(request)):
            return "No Object name found"
        stored = self._latest(resource, name, request.namespace)
        if stored is not None and (stored.object.get("spec") or {}).get("nodeName") == node:
            return None
        return no_relationship(node)

    def _authorize_referenced_object(self, node: str, request: Request) -> str | None:
        plural = request.resource.plural
        name = name_of(request)
        namespace = request.namespace
        if request.resource.namespaced and not namespace:
            return "can only read namespaced object of this type"
        if not name:
            return "No Object name found"
        if plural == "persistentvolumes":
            refers = any(claim == name for claim in self._volumes_of(node))
        else:
            wanted = (plural, name)
            pods = self._pods.of(node)
            refers = any(pod.stored.namespace == namespace and wanted in pod.references for pod in pods)
        return None if refers else no_relationship(node)

    def _volumes_of(self, node: str) -> Iterator[str]:
        for pod in self._pods.of(node):
            for plural, name in sorted(pod.references):
                if plural == "persistentvolumeclaims":
                    claim = self._latest(PERSISTENT_VOLUME_CLAIMS, name, pod.stored.namespace)
                    if claim is not None:
                        yield (claim.object.get("spec") or {}).get("volumeName", "")


def selects_node(node: str, request: Request) -> bool:
    """Whether a list or watch is limited to the objects of one node."""
    wanted = (f"spec.nodeName={node}", f"spec.nodeName=={node}")
    return any(part in wanted for part in request.options.field_selector.split(","))


def verb_denial(request: Request) -> str:
    """Why a kubelet may not use this verb or subresource, even for an object of its Pods; "" if it may."""
    plural = request.resource.plural
    verb = request.verb
    subresource = request.subresource
    if plural in ("secrets", "configmaps"):
        if verb not in READS:
            return "can only read resources of this type"
        return "cannot read subresource" if subresource else ""
    if plural == "serviceaccounts" and (verb != "get" or subresource):
        if verb != "create" or not request.name:
            return "can only create tokens for individual service accounts"
        return "" if subresource == "token" else "can only create token subresource of serviceaccount"
    if plural == "persistentvolumeclaims" and subresource == "status":
        return "" if verb in ("update", "patch") else "can only get/update/patch this type"
    if verb != "get":
        return "can only get individual resources of this type"
    return "cannot get subresource" if subresource else ""


def no_relationship(node: str) -> str:
    """The reason for denying access to an object that no Pod on the node references."""
    return f"no relationship found between node '{node}' and this object"


def authorize_lease(node: str, request: Request) -> str | None:
    """Authorizes a kubelet's request for a Lease: None, or the reason for denying it."""
    if request.verb not in OWN_OBJECT_VERBS:
        return "can only get, create, update, patch, or delete a node lease"
    if request.namespace != NODE_LEASE_NAMESPACE:
        return f'can only access leases in the "{NODE_LEASE_NAMESPACE}" system namespace'
    if request.verb != "create" and request.name != node:
        return "can only access node lease with the same name as the requesting node"
    return None


def authorize_csi_node(node: str, request: Request) -> str | None:
    """Authorizes a kubelet's request for a CSINode: None, or the reason for denying it."""
    if request.subresource == "status":
        return "CSINode status access requires CSIVolumeHealth feature"
    if request.subresource:
        return "cannot authorize CSINode subresources"
    if request.verb not in OWN_OBJECT_VERBS:
        return "can only get, create, update, patch, or delete a CSINode"
    if request.verb != "create" and request.name != node:
        return "can only access CSINode with the same name as the requesting node"
    return None


def authorize_node(node: str, request: Request) -> str | None:
    """Authorizes a kubelet's request for a Node: None, or the reason for denying it."""
    if request.verb not in READS:
        return None  # NodeRestriction checks writes.
    name = name_of(request)
    if name == node:
        return None
    if not name:
        return f"node '{node}' cannot read all nodes, only its own Node object"
    return f"node '{node}' cannot read '{name}', only its own Node object"
