"""NodeRestriction: limits each kubelet to its own Node and the Pods bound to it.

This limits what an attacker on one node can do. After registration, a kubelet cannot change its Node's taints or
reserved labels. The only Pods that it can create are the mirror Pods of its static Pods.
Upstream: plugin/pkg/admission/noderestriction. Left out: the labels of a new Node (simulated kubelets register their
role labels), configSource, tokens, PVC status, ResourceSlices and ResourceClaim statuses, CertificateSigningRequests.
"""

import msgspec

from kubesim.api.errors import not_found
from kubesim.api.meta import field
from kubesim.api.pod_references import api_reference
from kubesim.api.resources import CSI_NODES, LEASES, NODES, POD_CERTIFICATE_REQUESTS, PODS
from kubesim.api.services import MIRROR_POD, NODE_LEASE_NAMESPACE
from kubesim.api.stored import Object
from kubesim.api.views import Pod
from kubesim.apiserver.admission.plugin import AdmissionPlugin, Attributes, Target
from kubesim.apiserver.admission.pod_certificate_restriction import admit_pod_certificate_request
from kubesim.apiserver.auth.users import node_name

RESERVED_DOMAINS = (".kubernetes.io", ".k8s.io")
# The labels in those domains that a kubelet may change.
KUBELET_DOMAINS = (".kubelet.kubernetes.io", ".node.kubernetes.io")
KUBELET_LABELS = (
    "kubernetes.io/arch", "kubernetes.io/hostname", "kubernetes.io/os",
    "topology.kubernetes.io/region", "topology.kubernetes.io/zone",
    "beta.kubernetes.io/arch", "beta.kubernetes.io/instance-type", "beta.kubernetes.io/os",
    "failure-domain.beta.kubernetes.io/region", "failure-domain.beta.kubernetes.io/zone",
)  # fmt: skip


class NodeRestriction(AdmissionPlugin):
    """Checks the requests of kubelets."""

    name = "NodeRestriction"

    def handles(self, target: Target) -> bool:
        """Nodes, Pods, Leases, CSINodes and PodCertificateRequests."""
        return target.resource in (NODES, PODS, LEASES, CSI_NODES, POD_CERTIFICATE_REQUESTS)

    def mutate(self, attributes: Attributes) -> Object:
        """Only checks. Upstream also runs this in the mutating phase."""
        context = attributes.context
        node = node_name(context.user)
        if node:
            resource = context.request.resource
            if resource == LEASES:
                _check_lease(attributes, node)
            elif resource == NODES:
                _check_node(attributes, node)
            elif resource == PODS:
                self._check_pod(attributes, node)
            elif resource == POD_CERTIFICATE_REQUESTS:
                admit_pod_certificate_request(attributes, node, self.lookup, self.authorize)
            elif attributes.name != node:
                raise attributes.refuse("can only access CSINode with the same name as the requesting node")
        return attributes.obj

    def validate_deletion(self, attributes: Attributes) -> None:
        """Runs the same checks for a deletion."""
        self.mutate(attributes)

    def _check_pod(self, attributes: Attributes, node: str) -> None:
        request = attributes.context.request
        if request.subresource == "status":
            _check_pod_status(attributes, node)
        elif attributes.is_deletion:
            if field(attributes.obj, "spec.nodeName") != node:
                raise attributes.refuse(f'node "{node}" can only delete pods with spec.nodeName set to itself')
        elif request.subresource == "eviction":
            pod = self.lookup(PODS, request.name, request.namespace)
            if pod is None:
                raise not_found(PODS, request.name)
            if field(pod.object, "spec.nodeName") != node:
                raise attributes.refuse(f"node {node} can only evict pods with spec.nodeName set to itself")
        elif request.subresource:
            allowed = "only 'status' and 'eviction' are allowed"
            raise attributes.refuse(f'unexpected pod subresource "{request.subresource}", {allowed}')
        elif attributes.old is not None:
            why = f'unexpected operation "UPDATE", node "{node}" can only create and delete mirror pods'
            raise attributes.refuse(why)
        else:
            self._check_mirror_pod(attributes, node)

    def _check_mirror_pod(self, attributes: Attributes, node: str) -> None:
        pod = msgspec.convert(attributes.obj, Pod)
        only = f'node "{node}" can only create'
        if MIRROR_POD not in pod.metadata.annotations:
            raise attributes.refuse(f'pod does not have "{MIRROR_POD}" annotation, {only} mirror pods')
        if pod.spec.node_name != node:
            raise attributes.refuse(f"{only} pods with spec.nodeName set to itself")
        owners = pod.metadata.owner_references
        if len(owners) > 1:
            raise attributes.refuse(f"{only} pods with a single owner reference set to itself")
        owner = next(iter(owners), None)
        if owner is None or (owner.api_version, owner.kind, owner.name) != ("v1", "Node", node):
            raise attributes.refuse(f"{only} pods with an owner reference set to itself")
        if not owner.controller:
            raise attributes.refuse(f"{only} pods with a controller owner reference set to itself")
        if owner.block_owner_deletion:
            raise attributes.refuse(f'node "{node}" must not set blockOwnerDeletion on an owner reference')
        registered = self.lookup(NODES, node, "")
        if registered is None:
            raise not_found(NODES, node)
        if owner.uid != registered.uid:
            raise attributes.refuse(f"node {node} UID mismatch: expected {owner.uid} got {registered.uid}")
        if kind := api_reference(pod.spec):
            raise attributes.refuse(f'node "{node}" can not create pods that reference {kind}')


def _check_node(attributes: Attributes, node: str) -> None:
    obj = attributes.obj
    old = attributes.old
    name = obj["metadata"].get("name", "")
    if name != node:
        raise attributes.refuse(f'node "{node}" is not allowed to modify node "{name}"')
    if old is None:
        return
    # A status update cannot change taints anyway.
    if not attributes.context.request.subresource and field(obj, "spec.taints") != field(old, "spec.taints"):
        raise attributes.refuse(f'node "{node}" is not allowed to modify taints')
    if obj["metadata"].get("ownerReferences") != old["metadata"].get("ownerReferences"):
        raise attributes.refuse(f'node "{node}" is not allowed to modify ownerReferences')
    if forbidden := [key for key in _modified_labels(obj, old) if _is_reserved_label(key)]:
        raise attributes.refuse(f"is not allowed to modify labels: {', '.join(forbidden)}")


def _modified_labels(obj: Object, old: Object) -> list[str]:
    labels = obj["metadata"].get("labels") or {}
    before = old["metadata"].get("labels") or {}
    if labels == before:  # Fast path for status updates.
        return []
    return sorted(key for key in labels | before if labels.get(key) != before.get(key))


def _is_reserved_label(key: str) -> bool:
    domain = "." + key.rpartition("/")[0]
    return domain.endswith(RESERVED_DOMAINS) and not domain.endswith(KUBELET_DOMAINS) and key not in KUBELET_LABELS


def _check_lease(attributes: Attributes, node: str) -> None:
    if attributes.context.request.namespace != NODE_LEASE_NAMESPACE:
        raise attributes.refuse(f'can only access leases in the "{NODE_LEASE_NAMESPACE}" system namespace')
    if attributes.obj["metadata"].get("name") != node:
        raise attributes.refuse("can only access node lease with the same name as the requesting node")


def _check_pod_status(attributes: Attributes, node: str) -> None:
    old = attributes.old
    assert old is not None, "a status is only updated"
    if old["spec"].get("nodeName") != node:
        raise attributes.refuse(f'node "{node}" can only update pod status for pods with spec.nodeName set to itself')
    if _modified_labels(attributes.obj, old):
        raise attributes.refuse(f'node "{node}" cannot update labels through pod status')
