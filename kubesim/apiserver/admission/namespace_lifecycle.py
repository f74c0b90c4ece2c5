"""NamespaceLifecycle: rejects new objects in a namespace that does not exist or is terminating.

Without the second rule a namespace would never become empty, because controllers would recreate its objects. The plugin
also prevents the deletion of default, kube-system and kube-public.
Upstream: k8s.io/apiserver/pkg/admission/plugin/namespace/lifecycle.
"""

from kubesim.api.errors import not_found
from kubesim.api.resources import NAMESPACES
from kubesim.api.stored import Object
from kubesim.apiserver.admission.plugin import CREATE, DELETE, AdmissionPlugin, Attributes, Target
from kubesim.apiserver.auth.users import node_name
from kubesim.apiserver.explanation import Explanation
from kubesim.sim import Effect, Rule

IMMORTAL = ("default", "kube-system", "kube-public")


class NamespaceLifecycle(AdmissionPlugin):
    """Checks the namespace of new objects, and deletions of namespaces."""

    name = "NamespaceLifecycle"

    def handles(self, target: Target) -> bool:
        """Creations in a namespace, and deletions of namespaces."""
        if target.resource == NAMESPACES:
            return target.operation == DELETE
        return target.operation == CREATE and target.resource.namespaced

    def mutate(self, attributes: Attributes) -> Object:
        """Only checks. It runs first, so that other plugins can assume that the namespace exists."""
        name = attributes.context.request.namespace
        namespace = self.lookup(NAMESPACES, name, "")
        if namespace is None:
            attributes.explanation = Explanation(MISSING(missing=name), (f"Namespace {name}",))
            raise not_found(NAMESPACES, name)
        if not _is_terminating(namespace.object):
            return attributes.obj
        if attributes.context.request.subresource == "token" and node_name(attributes.context.user):
            return attributes.obj  # A real kubelet already has the token. A simulated one requests it on first use.
        why = f"unable to create new content in namespace {name} because it is being terminated"
        explanation = Explanation(TERMINATING(terminating=name), (f"Namespace {name}",), _is_terminating)
        error = attributes.refuse(why, explanation)
        cause = {
            "reason": "NamespaceTerminating",
            "message": f"namespace {name} is being terminated",
            "field": "metadata.namespace",
        }
        error.details = {**(error.details or {}), "causes": [cause]}
        raise error

    def validate_deletion(self, attributes: Attributes) -> None:
        """Rejects the deletion of a system namespace."""
        if attributes.obj["metadata"]["name"] in IMMORTAL:
            raise attributes.refuse("this namespace may not be deleted")


def _is_terminating(namespace: Object) -> bool:
    return bool(namespace["metadata"].get("deletionTimestamp"))


MISSING = Rule(
    "admission.namespace-missing",
    Effect.REFUSES,
    brief="namespace {missing} did not exist",
    text="The API server rejected a request to {verb} {target}, because namespace {missing} did not exist.",
    remedy="Run `kubectl create namespace {missing}`, and send the request again.",
    controlled_by="metadata.namespace",
)
TERMINATING = Rule(
    "admission.namespace-terminating",
    Effect.REFUSES,
    brief="namespace {terminating} was terminating",
    text="The API server rejected a request to {verb} {target}, because namespace {terminating} was being deleted.",
    remedy="Wait until the namespace is gone and create it again, or use another namespace.",
    controlled_by="metadata.namespace",
)
