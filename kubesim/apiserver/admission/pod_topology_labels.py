"""PodTopologyLabels: copies the zone and region labels of a node to its Pods, where the downward API can read them.

The labels are added to the Binding, which copies them to the Pod, and to any Pod that is created with a nodeName. They
overwrite existing labels of the same key.

Upstream: plugin/pkg/admission/podtopologylabels.
"""

from kubesim.api.meta import field, with_fields
from kubesim.api.resources import NODES, PODS
from kubesim.api.stored import Object
from kubesim.apiserver.admission.plugin import CREATE, AdmissionPlugin, Attributes, Target

LABELS = ("topology.kubernetes.io/region", "topology.kubernetes.io/zone")
TARGETS = (Target(CREATE, PODS, ""), Target(CREATE, PODS, "binding"))


class PodTopologyLabels(AdmissionPlugin):
    """Copies labels from nodes to Pods."""

    name = "PodTopologyLabels"

    def handles(self, target: Target) -> bool:
        """New Pods and Bindings."""
        return target in TARGETS

    def mutate(self, attributes: Attributes) -> Object:
        """Adds the topology labels of the node that the Pod or Binding names."""
        obj = attributes.obj
        binds = attributes.context.request.subresource == "binding"
        if binds and field(obj, "target.kind") != "Node":
            return obj
        name = field(obj, "target.name" if binds else "spec.nodeName")
        node = self.lookup(NODES, name, "") if name else None
        if node is None:
            return obj
        of_node = node.object["metadata"].get("labels") or {}
        copied = {key: of_node[key] for key in LABELS if key in of_node}
        given = (obj.get("metadata") or {}).get("labels") or {}
        if all(given.get(key) == value for key, value in copied.items()):
            return obj
        return with_fields(obj, {"labels": {**given, **copied}}, "metadata")
