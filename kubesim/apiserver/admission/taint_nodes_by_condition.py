"""TaintNodesByCondition: taints a new node as not ready.

Otherwise the scheduler could place Pods on it before the node lifecycle controller has checked its conditions. That
controller removes the taint when the node is Ready.

Upstream: plugin/pkg/admission/nodetaint.
"""

from kubesim.api.meta import with_fields
from kubesim.api.resources import NODES
from kubesim.api.stored import Object
from kubesim.apiserver.admission.plugin import CREATE, AdmissionPlugin, Attributes, Target

NOT_READY_TAINT = {"key": "node.kubernetes.io/not-ready", "effect": "NoSchedule"}


class TaintNodesByCondition(AdmissionPlugin):
    """Taints new nodes."""

    name = "TaintNodesByCondition"

    def handles(self, target: Target) -> bool:
        """New Nodes."""
        return target == (CREATE, NODES, "")

    def mutate(self, attributes: Attributes) -> Object:
        """Adds the not-ready taint."""
        obj = attributes.obj
        taints = (obj.get("spec") or {}).get("taints") or []
        if any(taint.get("key") == NOT_READY_TAINT["key"] and taint.get("effect") == "NoSchedule" for taint in taints):
            return obj
        return with_fields(obj, {"taints": [*taints, NOT_READY_TAINT]}, "spec")
