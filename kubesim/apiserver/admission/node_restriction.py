"""NodeRestriction: limits each kubelet to its own Node and the Pods bound to it.

This limits what an attacker on one node can do. A kubelet cannot change its Node's taints after registration, and the
only Pods that it can create are the mirror Pods of its static Pods.
Upstream: plugin/pkg/admission/noderestriction. Left out: label prefixes, tokens, volumes.
"""

from __future__ import annotations

from kubesim.api.meta import field
from kubesim.api.resources import LEASES, NODES, PODS
from kubesim.api.services import MIRROR_POD, NODE_LEASE_NAMESPACE
from kubesim.api.stored import Object
from kubesim.apiserver.admission.plugin import AdmissionPlugin, Attributes, Target
from kubesim.apiserver.auth.users import node_name


class NodeRestriction(AdmissionPlugin):
    """Checks the requests of kubelets."""

    name = "NodeRestriction"

    def handles(self, target: Target) -> bool:
        """Nodes, Pods and Leases."""
        return target.resource in (NODES, PODS, LEASES)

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
            else:
                _check_pod(attributes, node)
        return attributes.obj

    def validate_deletion(self, attributes: Attributes) -> None:
        """A kubelet can delete only the Pods of its node."""
        context = attributes.context
        node = node_name(context.user)
        if not node:
            return
        if context.request.resource == NODES:
            raise attributes.refuse(f'node "{node}" is not allowed to delete nodes')
        if context.request.resource == PODS and field(attributes.obj, "spec.nodeName") != node:
            why = f'node "{node}" can only delete pods with spec.nodeName set to itself'
            raise attributes.refuse(why)


def _check_node(attributes: Attributes, node: str) -> None:
    context = attributes.context
    obj = attributes.obj
    old = attributes.old
    name = obj["metadata"].get("name", "")
    if name != node:
        raise attributes.refuse(f'node "{node}" is not allowed to modify node "{name}"')
    # A status update cannot change taints anyway.
    if old is not None and not context.request.subresource and field(obj, "spec.taints") != field(old, "spec.taints"):
        raise attributes.refuse(f'node "{node}" is not allowed to modify taints')


def _check_lease(attributes: Attributes, node: str) -> None:
    if attributes.context.request.namespace != NODE_LEASE_NAMESPACE:
        raise attributes.refuse(f'can only access leases in the "{NODE_LEASE_NAMESPACE}" system namespace')
    if attributes.obj["metadata"].get("name") != node:
        raise attributes.refuse("can only access node lease with the same name as the requesting node")


def _check_pod(attributes: Attributes, node: str) -> None:
    context = attributes.context
    obj = attributes.obj
    old = attributes.old
    if old is not None:
        if context.request.subresource != "status":
            raise attributes.refuse(f'node "{node}" can only update pod status')
        if field(old, "spec.nodeName") != node:
            why = f'node "{node}" can only update pod status for pods with spec.nodeName set to itself'
            raise attributes.refuse(why)
        return
    if context.request.subresource:
        return
    if MIRROR_POD not in (obj["metadata"].get("annotations") or {}):
        why = f'pod does not have "{MIRROR_POD}" annotation, node "{node}" can only create mirror pods'
        raise attributes.refuse(why)
    if field(obj, "spec.nodeName") != node:
        why = f'node "{node}" can only create pods with spec.nodeName set to itself'
        raise attributes.refuse(why)
