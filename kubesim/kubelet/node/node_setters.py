"""Pure functions that build the Node object and its status, and compare two statuses.

Upstream: pkg/kubelet/nodestatus/setters.go, and `initialNode` in pkg/kubelet/kubelet_node_status.go. Of the capacity
that other clients add, only extended resources become allocatable; upstream also copies others, such as huge pages.
"""

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from kubesim.api.quantity import canonical
from kubesim.api.scheduling import is_extended
from kubesim.api.stored import Object
from kubesim.kubelet.node_config import NodeConfig
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Image

IMAGES_MAX = 50  # nodeStatusMaxImages
CONTROLLER_MANAGED_ATTACH = "volumes.kubernetes.io/controller-managed-attach-detach"
DECLARED_FEATURES = (
    "ExtendWebSocketsToKubelet",
    "InPlacePodLevelResourcesVerticalScaling",
    "InPlacePodVerticalScalingInitContainers",
    "RestartAllContainersOnContainerExits",
)
KUBELET_FIELDS = (
    "capacity", "allocatable", "conditions", "addresses", "daemonEndpoints", "nodeInfo", "images", "volumesInUse",
    "runtimeHandlers", "features", "declaredFeatures",
)  # fmt: skip
# The kubelet restores these labels with every status update.
REQUIRED_LABELS = ("kubernetes.io/arch", "kubernetes.io/os")
# It restores these when it starts. Other configured labels are set only on a new Node.
DEFAULT_LABELS = (
    *REQUIRED_LABELS, "beta.kubernetes.io/arch", "beta.kubernetes.io/instance-type", "beta.kubernetes.io/os",
    "failure-domain.beta.kubernetes.io/region", "failure-domain.beta.kubernetes.io/zone", "kubernetes.io/hostname",
    "node.kubernetes.io/instance-type", "topology.kubernetes.io/region", "topology.kubernetes.io/zone",
)  # fmt: skip


class ConditionValue(NamedTuple):
    """The status, reason and message of a node condition."""

    status: str
    reason: str
    message: str


NO_PRESSURE: Mapping[str, ConditionValue] = {
    "MemoryPressure": ConditionValue("False", "KubeletHasSufficientMemory", "kubelet has sufficient memory available"),
    "DiskPressure": ConditionValue("False", "KubeletHasNoDiskPressure", "kubelet has no disk pressure"),
    "PIDPressure": ConditionValue("False", "KubeletHasSufficientPID", "kubelet has sufficient PID available"),
}
READY = ConditionValue("True", "KubeletReady", "kubelet is posting ready status")
UNDER_PRESSURE: Mapping[str, ConditionValue] = {
    "MemoryPressure": ConditionValue(
        "True", "KubeletHasInsufficientMemory", "kubelet has insufficient memory available"
    ),
    "DiskPressure": ConditionValue("True", "KubeletHasDiskPressure", "kubelet has disk pressure"),
    "PIDPressure": ConditionValue("True", "KubeletHasInsufficientPID", "kubelet has insufficient PID available"),
}
STARTING = ConditionValue("False", "KubeletNotReady", "CSINode is not yet initialized")


def initial_node(config: NodeConfig, runtime: ContainerRuntime, now: str) -> Object:
    """The Node object that the kubelet registers. It is not Ready yet."""
    metadata: Object = {"name": config.name, "labels": config.all_labels()}
    annotations = dict(config.annotations)
    if not runtime.is_hollow:
        annotations[CONTROLLER_MANAGED_ATTACH] = "true"
    if annotations:
        metadata["annotations"] = annotations
    spec: Object = {}
    if config.provider_id:
        spec["providerID"] = config.provider_id
    if config.taints:
        spec["taints"] = [dict(taint) for taint in config.taints]
    status = node_status(config, runtime, {}, STARTING, now)
    return {"apiVersion": "v1", "kind": "Node", "metadata": metadata, "spec": spec, "status": status}


def missing_labels(config: NodeConfig, node: Object, names: Sequence[str]) -> dict[str, str]:
    """The kubelet's values for those of the named labels that differ on the Node."""
    labels = node["metadata"].get("labels") or {}
    return {name: each for name, each in config.all_labels().items() if name in names and labels.get(name) != each}


def watched_fields(node: Object) -> list[object]:
    """The fields of a Node, apart from its conditions, whose changes the kubelet reverts or reacts to."""
    labels = node["metadata"].get("labels") or {}
    status = node.get("status") or {}
    return [
        node["spec"].get("unschedulable"),
        *map(labels.get, REQUIRED_LABELS),
        *map(status.get, ("capacity", "allocatable", "addresses", "daemonEndpoints", "nodeInfo")),
    ]


def node_status(
    config: NodeConfig,
    runtime: ContainerRuntime,
    old: Mapping[str, Any],
    ready: ConditionValue,
    now: str,
    pressures: Sequence[str] = (),
) -> Object:
    """The node's status at `now`. Conditions whose status is unchanged keep their `lastTransitionTime`."""
    known = {each["type"]: each for each in old.get("conditions") or ()}
    values = {**NO_PRESSURE, **{name: UNDER_PRESSURE[name] for name in pressures}, "Ready": ready}
    conditions = known | {name: condition(name, value, known.get(name), now) for name, value in values.items()}
    devices = extended_resources(config, old.get("capacity"))
    status: Object = {
        "capacity": {**config.capacity, **devices},
        "allocatable": {**config.allocatable_resources(), **devices},
        "conditions": list(conditions.values()),
        "addresses": [
            {"type": "InternalIP", "address": config.internal_ip()},
            {"type": "Hostname", "address": config.name},
        ],
        "daemonEndpoints": {"kubeletEndpoint": {"Port": config.kubelet_port}},
        "nodeInfo": node_info(config, runtime),
    }
    if images := node_images(runtime.list_images()):
        status["images"] = images
    if runtime.handlers and not runtime.is_hollow:
        features = {"recursiveReadOnlyMounts": True, "userNamespaces": True}
        status["runtimeHandlers"] = [{"name": name, "features": features} for name in ("", *runtime.handlers)]
        status["features"] = {"supplementalGroupsPolicy": True}
    status["declaredFeatures"] = list(DECLARED_FEATURES)
    return status


def extended_resources(config: NodeConfig, amounts: Mapping[str, str] | None) -> dict[str, str]:
    """The extended resources that other components have added to the node. They are fully allocatable."""
    return {name: each for name, each in (amounts or {}).items() if is_extended(name) and name not in config.capacity}


def condition(name: str, value: ConditionValue, old: Mapping[str, Any] | None, now: str) -> Object:
    """One condition, with its heartbeat at `now`."""
    since = old.get("lastTransitionTime") if old is not None and old["status"] == value.status else None
    return {
        "type": name,
        "status": value.status,
        "lastHeartbeatTime": now,
        "lastTransitionTime": since or now,
        "reason": value.reason,
        "message": value.message,
    }


def node_info(config: NodeConfig, runtime: ContainerRuntime) -> Object:
    """The `nodeInfo` of the status: the machine's IDs and versions."""
    return {
        "machineID": config.name,
        "systemUUID": config.name,
        "bootID": runtime.boot_id,
        "kernelVersion": config.kernel_version,
        "osImage": config.os_image,
        "containerRuntimeVersion": runtime.version,
        "kubeletVersion": config.version,
        "kubeProxyVersion": "",
        "operatingSystem": "linux",
        "architecture": config.architecture,
        "runningInUserNamespace": False,
    }


def node_images(images: Sequence[Image]) -> list[Object]:
    """The node's images, largest first."""
    ordered = sorted(images, key=lambda image: (-image.size_bytes, image.name))[:IMAGES_MAX]
    return [{"names": list(image.names), "sizeBytes": image.size_bytes} for image in ordered]


def changed_conditions(old: Mapping[str, Any], new: Mapping[str, Any]) -> list[tuple[str, str]]:
    """The (type, status) of each condition whose status has changed."""
    known = {condition["type"]: condition["status"] for condition in old.get("conditions") or ()}
    return [
        (condition["type"], condition["status"])
        for condition in new["conditions"]
        if known.get(condition["type"]) != condition["status"]
    ]


def node_status_has_changed(old: Mapping[str, Any], new: Mapping[str, Any]) -> bool:
    """Whether two statuses differ in the kubelet's fields, apart from heartbeat times."""
    return _without_heartbeats(old) != _without_heartbeats(new)


def _without_heartbeats(status: Mapping[str, Any]) -> Object:
    copy = {name: value for name, value in status.items() if value and name in KUBELET_FIELDS}
    for field in ("capacity", "allocatable"):  # The API server stores 4091904Ki as 3996Mi.
        copy[field] = {name: canonical(amount) for name, amount in copy.get(field, {}).items()}
    copy["conditions"] = [
        {name: value for name, value in condition.items() if name != "lastHeartbeatTime"}
        for condition in status.get("conditions") or ()
    ]
    return copy


def node_patch(old: Object, new: Object) -> Object:
    """The strategic merge patch from one Node status to another."""
    status: Object = {name: None for name in old if name not in new and name in KUBELET_FIELDS}
    for name, value in new.items():
        if value == old.get(name):
            continue
        if name == "conditions":
            status["$setElementOrder/conditions"] = [{"type": condition["type"]} for condition in value]
            known = old.get("conditions") or ()
            value = [condition for condition in value if condition not in known]
        elif name == "addresses":
            types = [address["type"] for address in value]
            status["$setElementOrder/addresses"] = [{"type": each} for each in types]
            others = [address["type"] for address in old.get(name) or () if address["type"] not in types]
            value = [*value, *({"type": each, "$patch": "delete"} for each in others)]
        elif name == "allocatable":
            value = {**dict.fromkeys(each for each in old.get(name) or () if each not in value), **value}
        status[name] = value
    return {"status": status}
