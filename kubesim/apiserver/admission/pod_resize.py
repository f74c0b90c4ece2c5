"""PodResizeValidator: rejects resizing a Pod beyond the allocatable resources of its node.

The other Pods of the node are not counted: the kubelet defers a resize until there is room.
Upstream: plugin/pkg/admission/podresize.
"""

from kubesim.api.errors import ForbiddenError
from kubesim.api.quantity import milli, value
from kubesim.api.quota.amounts import pod_requests, texts
from kubesim.api.resources import NODES, PODS
from kubesim.apiserver.admission.plugin import UPDATE, AdmissionPlugin, Attributes, Target

TOO_MUCH = "node didn't have enough allocatable resources: "


class PodResizeValidator(AdmissionPlugin):
    """Rejects resizes that the node can never satisfy."""

    name = "PodResizeValidator"

    def handles(self, target: Target) -> bool:
        """Only the subresource `resize`."""
        return target == (UPDATE, PODS, "resize")

    def validate(self, attributes: Attributes) -> None:
        """Compares cpu and memory with the node's allocatable."""
        pod = attributes.obj
        old = attributes.old
        name = pod["spec"].get("nodeName")
        if not name or (old is not None and pod["spec"] == old["spec"]):
            return
        node = self.lookup(NODES, name, "")
        if node is None:
            raise attributes.refuse(f'node "{name}" not found')
        system = (node.object["metadata"].get("labels") or {}).get("kubernetes.io/os", "linux")
        if system != "linux":
            why = f'pod resize is only supported on linux nodes, node "{name}" is "{system}"'
            raise _resize_validation_error(attributes, why, "UnsupportedPlatform")
        allocatable = (node.object.get("status") or {}).get("allocatable") or {}
        requests = texts(pod_requests(pod))
        found = []
        for resource, number in (("cpu", milli), ("memory", value)):
            wanted = number(requests.get(resource, 0))
            available = number(allocatable.get(resource, 0))
            if wanted > available:
                found.append(f"{resource}, requested: {wanted}, allocatable: {available}")
        if found:
            raise _resize_validation_error(attributes, TOO_MUCH + "; ".join(found), "NodeCapacity")


def _resize_validation_error(attributes: Attributes, why: str, reason: str) -> ForbiddenError:
    error = attributes.refuse(why)
    error.details = {**(error.details or {}), "causes": [{"reason": reason}]}
    return error
