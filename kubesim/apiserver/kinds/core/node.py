"""Nodes. A kubelet registers its Node together with its status.

Upstream: pkg/apis/core/v1/defaults.go, pkg/registry/core/node, printNode.
"""

from __future__ import annotations

from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import forbidden
from kubesim.apiserver.defaulting import add_missing_fields, fill_defaults, map_field
from kubesim.apiserver.kinds.columns import AGE, NAME, NONE, UNKNOWN, Column, Moment, Printer, spec_of, status_of, wide
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.validation.addresses import validate_cidr
from kubesim.apiserver.validation.scheduling import validate_taints

# The status fields that Go serializes even when no kubelet has set them.
_STATUS: Object = {
    "daemonEndpoints": {"kubeletEndpoint": {"Port": 0}},
    "nodeInfo": dict.fromkeys(
        ("machineID", "systemUUID", "bootID", "kernelVersion", "osImage", "containerRuntimeVersion", "kubeletVersion",
         "kubeProxyVersion", "operatingSystem", "architecture"), "",
    ),
}  # fmt: skip
ROLE_PREFIX = "node-role.kubernetes.io/"
ROLE_LABEL = "kubernetes.io/role"


def default_node(obj: Object) -> Object:
    """Defaults the allocatable resources to the capacity."""

    def status(part: Object) -> Object:
        capacity = part.get("capacity")
        return fill_defaults(part, {"allocatable": capacity}) if capacity else part

    return map_field(add_missing_fields(obj, {"spec": {}, "status": _STATUS}), "status", status)


class NodeStrategy(Strategy):
    """The strategy for Nodes. Unlike most kinds, a Node keeps the status that it is created with."""

    accepts_status: ClassVar[bool] = True

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """podCIDRs and providerID cannot change once they are set."""
        spec = obj.get("spec") or {}
        before = old.get("spec") or {}
        if spec is before:
            return []
        problems = []
        for name, printed in (("podCIDR", "podCIDRs"), ("providerID", "providerID")):
            if before.get(name) and spec.get(name) != before[name]:
                message = f'node updates may not change {name} except from "" to valid'
                problems.append(forbidden(f"spec.{printed}", message))
        return problems + validate_taints(spec.get("taints") or [], "metadata.taints")

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the taints and Pod CIDRs."""
        spec: Object = obj.get("spec") or {}
        problems = validate_taints(spec.get("taints") or [], "metadata.taints")
        for index, text in enumerate(spec.get("podCIDRs") or ()):
            problems += validate_cidr(text, f"spec.podCIDRs[{index}]")
        return problems


def find_node_roles(node: Object) -> list[str]:
    """Returns the roles in a Node's labels, sorted."""
    labels = node["metadata"].get("labels") or {}
    roles = {key[len(ROLE_PREFIX) :] for key in labels if key.startswith(ROLE_PREFIX) and key != ROLE_PREFIX}
    if labels.get(ROLE_LABEL):
        roles.add(labels[ROLE_LABEL])
    return sorted(roles)


def _cells(node: Object, _now: Moment) -> list[Any]:
    status = status_of(node)
    message = [
        "Ready" if condition.get("status", "") == "True" else "NotReady"
        for condition in status.get("conditions") or ()
        if condition.get("type", "") == "Ready"
    ] or ["Unknown"]
    if spec_of(node).get("unschedulable"):
        message.append("SchedulingDisabled")
    info = status.get("nodeInfo") or {}
    addresses = status.get("addresses") or ()
    return [
        ",".join(message),
        ",".join(find_node_roles(node)) or NONE,
        info.get("kubeletVersion", ""),
        next((a.get("address", "") for a in addresses if a.get("type", "") == "InternalIP"), NONE),
        next((a.get("address", "") for a in addresses if a.get("type", "") == "ExternalIP"), NONE),
        info.get("osImage") or UNKNOWN,
        (info.get("kernelVersion") or UNKNOWN) + (f" ({info['architecture']})" if info.get("architecture") else ""),
        info.get("containerRuntimeVersion") or UNKNOWN,
    ]


NODE = Kind(
    default_node,
    NodeStrategy,
    Printer(
        (
            NAME,
            Column("Status", description="The status of the node"),
            Column("Roles", description="The roles of the node"),
            AGE,
            Column("Version", field="NodeSystemInfo.kubeletVersion"),
            wide("Internal-IP", field="NodeStatus.addresses"),
            wide("External-IP", field="NodeStatus.addresses"),
            wide("OS-Image", field="NodeSystemInfo.osImage"),
            wide("Kernel-Version", field="NodeSystemInfo.kernelVersion"),
            wide("Container-Runtime", field="NodeSystemInfo.containerRuntimeVersion"),
        ),
        _cells,
    ),
)
