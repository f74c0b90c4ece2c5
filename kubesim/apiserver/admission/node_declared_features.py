"""NodeDeclaredFeatureValidator: rejects a Pod update that needs a feature which the node's kubelet lacks.

A kubelet lists such features in `status.declaredFeatures`.
Upstream: plugin/pkg/admission/nodedeclaredfeatures, k8s.io/component-helpers/nodedeclaredfeatures.
"""

from kubesim.api.resources import NODES, PODS
from kubesim.api.stored import Object
from kubesim.apiserver.admission.plugin import UPDATE, AdmissionPlugin, Attributes, Target

RESIZES_PODS = "InPlacePodLevelResourcesVerticalScaling"
RESIZES_INIT_CONTAINERS = "InPlacePodVerticalScalingInitContainers"


class NodeDeclaredFeatureValidator(AdmissionPlugin):
    """Compares the features that an update needs with those that the Node declares."""

    name = "NodeDeclaredFeatureValidator"

    def handles(self, target: Target) -> bool:
        """Only resizes, since no other update needs a feature."""
        return target == (UPDATE, PODS, "resize")

    def validate(self, attributes: Attributes) -> None:
        """Rejects an update for which the node lacks a feature."""
        spec = attributes.obj["spec"]
        old = (attributes.old or attributes.obj)["spec"]
        name = spec.get("nodeName")
        needed = needed_features(spec, old)
        if not name or not needed:
            return
        node = self.lookup(NODES, name, "")
        if node is None:
            raise attributes.refuse(f'node "{name}" not found')
        declared = (node.object.get("status") or {}).get("declaredFeatures") or ()
        if missing := [feature for feature in needed if feature not in declared]:
            message = f'pod update requires features {", ".join(missing)} which are not available on node "{name}"'
            raise attributes.refuse(message)


def needed_features(spec: Object, old: Object) -> list[str]:
    """The features that a kubelet needs to change the old Pod into the new one."""
    needed = [RESIZES_PODS] if spec.get("resources") != old.get("resources") else []
    pairs = zip(spec.get("initContainers") or (), old.get("initContainers") or (), strict=True)
    if any(new.get("restartPolicy") != "Always" and new["resources"] != was["resources"] for new, was in pairs):
        needed.append(RESIZES_INIT_CONTAINERS)
    return needed
