"""What a copy keeps of a Node: its capacity, labels, taints and images, and the state that keeps Pods away from it."""

from collections.abc import Iterable
from typing import Any

from kubesim.api.meta import field
from kubesim.api.quantity import milli
from kubesim.api.stored import Object
from kubesim.controllers.taints import CONDITION_TAINTS, MANAGED_KEYS
from kubesim.runtime.well_known_tags import absence_of

PLAIN = {"cpu": "cpu", "memory": "memory", "pods": "pods", "ephemeral-storage": "disk"}
OF_EVERY_KUBELET = {
    "kubernetes.io/os": "linux", "beta.kubernetes.io/os": "linux",
    "kubernetes.io/arch": "amd64", "beta.kubernetes.io/arch": "amd64",
}  # fmt: skip
RUNTIMES = ("containerd", "docker", "cri-o")
IMAGES_MAX = 50  # A kubelet lists no more by default.


def scenario_node(node: Object, pods: Iterable[Object] = ()) -> dict[str, Any]:
    """A node in the format of scenario files. `pods` are its Pods."""
    status = node.get("status") or {}
    name = node["metadata"]["name"]
    capacity = {key: str(value) for key, value in (status.get("capacity") or {}).items()}
    found: dict[str, Any] = {"name": name}
    found |= {ours: capacity[key] for key, ours in PLAIN.items() if key in capacity}
    if "pods" in found:
        found["pods"] = milli(found["pods"]) // 1000
    if other := {key: value for key, value in sorted(capacity.items()) if key not in PLAIN}:
        found["resources"] = other
    allocatable = {key: str(value) for key, value in sorted((status.get("allocatable") or {}).items())}
    if less := {key: value for key, value in allocatable.items() if milli(value) != milli(capacity.get(key, "0"))}:
        found["allocatable"] = less
    elif "memory" in allocatable:  # As on minikube: no memory is reserved, unlike the kubelet's default.
        found["allocatable"] = {"memory": allocatable["memory"]}
    own = OF_EVERY_KUBELET | {"kubernetes.io/hostname": name}
    labels = node["metadata"].get("labels") or {}
    if kept := {key: value for key, value in sorted(labels.items()) if own.get(key) != value}:
        found["labels"] = kept
    if taints := taints_of(node):
        found["taints"] = taints
    version = str((status.get("nodeInfo") or {}).get("containerRuntimeVersion", ""))
    if (runtime := version.partition("://")[0]) in RUNTIMES[1:]:
        found["runtime"] = runtime
    listed = sorted(filter(None, map(image_name, status.get("images") or ())))[:IMAGES_MAX]
    if images := list(dict.fromkeys((*listed, *proven_images(pods)))):
        found["images"] = images
    return found


def taints_of(node: Object) -> list[dict[str, str]]:
    """The taints that users have set, and those for pressure, which the copy's kubelet then keeps reporting."""
    taints = [
        {key: taint[key] for key in ("key", "value", "effect") if taint.get(key)}
        for taint in field(node, "spec.taints") or ()
        if taint.get("key") not in MANAGED_KEYS
    ]
    pressures = [each for each in unhealthy_conditions(node).items() if each[0].endswith("Pressure")]
    return taints + [{"key": CONDITION_TAINTS[each], "effect": "NoSchedule"} for each in pressures]


def proven_images(pods: Iterable[Object]) -> list[str]:
    """The images that these Pods have run, although the simulator would guess that they do not exist."""
    specs = [pod.get("spec") or {} for pod in pods if field(pod, "status.phase") in ("Running", "Succeeded")]
    containers = [each for spec in specs for key in ("initContainers", "containers") for each in spec.get(key) or ()]
    images = sorted({each.get("image") or "" for each in containers} - {""})
    return [image for image in images if absence_of(image) is not None]


def image_name(image: dict[str, Any]) -> str:
    """The tagged name of an image; "" if it only has digests."""
    return next((name for name in image.get("names") or () if "@" not in name and "<none>" not in name), "")


def unhealthy_conditions(node: Object) -> dict[str, str]:
    """Type → status of the conditions that taint a node. An export without conditions may still have the taints."""
    known = {each.get("type"): each.get("status") for each in field(node, "status.conditions") or ()}
    keys = {each.get("key") for each in field(node, "spec.taints") or ()}
    return {
        kind: status
        for (kind, status), key in CONDITION_TAINTS.items()
        if known.get(kind) == status or (kind not in known and key in keys)
    }


def patched_conditions(node: Object) -> dict[str, str]:
    """The unhealthy conditions that the copy's kubelet does not report."""
    return {kind: status for kind, status in unhealthy_conditions(node).items() if not kind.endswith("Pressure")}


def is_down(node: Object) -> bool:
    """Whether the node was not Ready."""
    return "Ready" in unhealthy_conditions(node)
