"""Nodes. A kubelet registers its Node together with its status.

Left out: validation of `declaredFeatures` and of the swap capacity.
Upstream: pkg/apis/core/v1/defaults.go, pkg/registry/core/node, printNode.
"""

from collections.abc import Sequence
from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.meta import with_fields
from kubesim.api.stored import Object
from kubesim.api.validation.field import Struct, duplicate, forbidden, invalid
from kubesim.api.wire import Request
from kubesim.apiserver.defaulting import add_missing_fields, fill_defaults, map_field
from kubesim.apiserver.kinds.columns import AGE, NAME, NONE, UNKNOWN, Column, Moment, Printer, spec_of, status_of, wide
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.validation.addresses import get_warnings_for_cidr, parse_cidr, validate_cidr
from kubesim.apiserver.validation.resource_names import validate_resource_quantity_value
from kubesim.apiserver.validation.scheduling import validate_taints

# The status fields that Go serializes even when no kubelet has set them.
_STATUS: Object = {
    "daemonEndpoints": {"kubeletEndpoint": {"Port": 0}},
    "nodeInfo": dict.fromkeys(
        ("machineID", "systemUUID", "bootID", "kernelVersion", "osImage", "containerRuntimeVersion", "kubeletVersion",
         "kubeProxyVersion", "operatingSystem", "architecture"), "",
    ),
}  # fmt: skip
EXTERNAL_ID_DEPRECATED = "spec.externalID: this field is deprecated, and is unused by Kubernetes"
ROLE_PREFIX = "node-role.kubernetes.io/"
ROLE_LABEL = "kubernetes.io/role"


def default_node(obj: Object) -> Object:
    """Defaults the allocatable resources to the capacity, and keeps `podCIDR` and `podCIDRs` consistent."""
    obj = add_missing_fields(obj, {"spec": {}, "status": _STATUS})
    return map_field(map_field(obj, "spec", _default_pod_cidrs), "status", _default_status)


def _default_status(status: Object) -> Object:
    if "config" in status:  # Dynamic kubelet configuration was removed.
        status = with_fields(status, {"config": None})
    capacity = status.get("capacity")
    return fill_defaults(status, {"allocatable": capacity}) if capacity else status


def _default_pod_cidrs(spec: Object) -> Object:
    """`podCIDR` is the first of `podCIDRs`. If they differ, the older field takes precedence."""
    single = spec.get("podCIDR")
    cidrs = spec.get("podCIDRs")
    if single:
        return spec if cidrs and cidrs[0] == single else {**spec, "podCIDRs": [single]}
    return {**spec, "podCIDR": cidrs[0]} if cidrs and cidrs[0] else spec


class NodeStrategy(Strategy):
    """The strategy for Nodes. Unlike most kinds, a Node keeps the status that it is created with."""

    accepts_status: ClassVar[bool] = True
    disabled_fields: ClassVar[tuple[str, ...]] = (
        "spec.configSource",  # Dynamic kubelet configuration was removed.
        "spec.podPreemptionPolicy",  # InPlacePodVerticalScalingSchedulerPreemption
    )

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """podCIDRs and providerID cannot change once they are set."""
        spec = obj.get("spec") or {}
        before = old.get("spec") or {}
        if spec is before:
            return []
        problems = _validate_spec(spec)
        before = _default_pod_cidrs(before)
        if before.get("podCIDRs") and spec.get("podCIDRs") != before["podCIDRs"]:
            problems.append(forbidden("spec.podCIDRs", 'node updates may not change podCIDR except from "" to valid'))
        if before.get("providerID") and spec.get("providerID") != before["providerID"]:
            change = "modified" if spec.get("providerID") else "cleared"
            problems.append(invalid("spec.providerID", None, f"field cannot be {change} once set"))
        if (spec.get("externalID") or "") != (before.get("externalID") or ""):
            problems.append(forbidden("spec.externalID", "may not be updated"))
        return problems

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the taints, the Pod CIDRs and the resources."""
        return _validate_spec(spec_of(obj)) + _validate_node_resources(status_of(obj))

    def default_client_status(self, obj: Object, old: Object) -> None:
        """Defaults the allocatable resources to the capacity."""
        del old
        obj["status"] = _default_status(status_of(obj))

    def validate_client_write(self, request: Request, obj: Object, old: Object | None) -> list[FieldError]:
        """Validates the resources and addresses in a status update."""
        del old
        if request.subresource != "status":
            return []
        problems = _validate_node_resources(status_of(obj))
        addresses = status_of(obj).get("addresses") or []
        for index, address in enumerate(addresses):
            if address in addresses[:index]:
                printed = Struct(Type=address.get("type", ""), Address=address.get("address", ""))
                problems.append(duplicate(f"status.addresses[{index}]", printed))
        return problems

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Returns warnings about the deprecated `externalID`, and about CIDRs that are not in canonical form."""
        spec = spec_of(obj)
        found = [EXTERNAL_ID_DEPRECATED] if spec.get("externalID") else []
        for index, text in enumerate(spec.get("podCIDRs") or ()):
            found += get_warnings_for_cidr(text, f"spec.podCIDRs[{index}]")
        return found

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """Returns the same warnings as on create."""
        del old
        return self.warnings_on_create(obj)


def _validate_node_resources(status: Object) -> list[FieldError]:
    problems: list[FieldError] = []
    for part in ("capacity", "allocatable"):
        for name, quantity in (status.get(part) or {}).items():
            problems += validate_resource_quantity_value(name, quantity, f"status.{part}.{name}")
    return problems


def _validate_spec(spec: Object) -> list[FieldError]:
    problems = validate_taints(spec.get("taints") or [], "metadata.taints")
    cidrs = spec.get("podCIDRs") or []
    for index, text in enumerate(cidrs):
        problems += validate_cidr(text, f"spec.podCIDRs[{index}]")
    if len(cidrs) < 2:
        return problems
    malformed = [index for index, text in enumerate(cidrs) if parse_cidr(text) is None]
    if malformed:
        cause = f"invalid CIDR[{malformed[0]}]: <nil> (invalid CIDR address: {cidrs[malformed[0]]})"
        message = f"Internal error: invalid PodCIDRs. failed to check with dual stack with error:{cause}"
        problems.append(FieldError("InternalError", "spec.podCIDRs", message))
    if malformed or len({":" in text for text in cidrs}) != len(cidrs):
        problems.append(invalid("spec.podCIDRs", cidrs, "may specify no more than one CIDR for each IP family"))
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
    ][-1:] or ["Unknown"]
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
