"""A Pod's spec as Go's internal type shows it: all fields in the order of the struct, the unset ones null or zero.

Refusals of a change show the difference of two such texts, with line numbers, so every field counts. Internal types
have the fields of the published ones (`kubesim.api.types`) without names for JSON, and nearly always in the same order;
where it is another, it stands here.
Upstream: pkg/apis/core/types.go, Diff in k8s.io/apimachinery/pkg/util/diff.
"""

from __future__ import annotations

import json
from difflib import unified_diff
from functools import cache
from typing import Any

import msgspec

from kubesim.api.stored import Object
from kubesim.api.types import is_struct, struct, underlying

# Fields in the internal order; what is not named is not there.
ORDERS = {
    "core.v1.PodSpec": """
Volumes InitContainers Containers EphemeralContainers RestartPolicy TerminationGracePeriodSeconds
ActiveDeadlineSeconds DNSPolicy NodeSelector ServiceAccountName AutomountServiceAccountToken NodeName SecurityContext
ImagePullSecrets Hostname Subdomain SetHostnameAsFQDN Affinity SchedulerName Tolerations HostAliases PriorityClassName
Priority PreemptionPolicy DNSConfig ReadinessGates RuntimeClassName Overhead EnableServiceLinks
TopologySpreadConstraints OS SchedulingGates ResourceClaims Resources HostnameOverride SchedulingGroup""",
    "core.v1.PodSecurityContext": """
HostNetwork HostPID HostIPC ShareProcessNamespace HostUsers SELinuxOptions WindowsOptions RunAsUser RunAsGroup
RunAsNonRoot SupplementalGroups SupplementalGroupsPolicy FSGroup FSGroupChangePolicy Sysctls SeccompProfile
AppArmorProfile SELinuxChangePolicy""",
    "core.v1.Volume": """
Name HostPath EmptyDir GCEPersistentDisk AWSElasticBlockStore GitRepo Secret NFS ISCSI Glusterfs PersistentVolumeClaim
RBD Quobyte FlexVolume Cinder CephFS Flocker DownwardAPI FC AzureFile ConfigMap VsphereVolume AzureDisk
PhotonPersistentDisk Projected PortworxVolume ScaleIO StorageOS CSI Ephemeral Image""",
    "core.v1.PersistentVolumeSource": """
GCEPersistentDisk AWSElasticBlockStore HostPath Glusterfs NFS RBD Quobyte ISCSI FlexVolume Cinder CephFS FC Flocker
AzureFile VsphereVolume AzureDisk PhotonPersistentDisk PortworxVolume ScaleIO Local StorageOS CSI""",
}
# What the published type has beside the security context is inside of the internal one.
HOST_FIELDS = ("hostNetwork", "hostPID", "hostIPC", "shareProcessNamespace", "hostUsers")
ZEROS: dict[str, Any] = {
    "string": "", "bool": False, "int32": 0, "int64": 0, "resource.Quantity": "0", "intstr.IntOrString": 0,
}  # fmt: skip
NO_POINTERS = ("core.v1.ServiceAccountTokenProjection", "ExpirationSeconds")
CONTEXT_LINES = 3


class Field(msgspec.Struct, frozen=True):
    """One field: its names in Go and on the wire, and its type."""

    name: str
    json: str
    type: str


def pod_spec(spec: Object) -> Object:
    """A Pod's spec."""
    host = {name: spec[name] for name in HOST_FIELDS if name in spec}
    context = spec.get("securityContext")
    if host or context is not None:
        spec = {**spec, "securityContext": {**(context or {}), **host}}
    return shown(spec, "PodSpec")


def ephemeral_container(container: Object) -> Object:
    """One ephemeral container."""
    return shown(container, "EphemeralContainer")


def shown(value: Object, name: str) -> Object:
    """A struct of the core group with all of its fields."""
    return _struct(value, f"core.v1.{name}")


def _struct(value: Object, type_: str) -> Object:
    return {field.name: _value(value.get(field.json), field.type) for field in fields_of(type_)}


def _value(value: Any, type_: str) -> Any:
    if type_.startswith("core.v1.") and is_struct(type_):
        return _struct(value or {}, type_)
    if value is None:
        return ZEROS.get(type_)
    if type_.startswith("*"):
        return _value(value, underlying(type_[1:]))
    if type_.startswith("[]core.v1."):
        return [_value(item, underlying(type_[2:])) for item in value] or None
    return value  # Also of meta.v1, whose types have names for JSON.


@cache
def fields_of(type_: str) -> tuple[Field, ...]:
    """The fields of a struct, those of embedded ones included, in the internal order."""
    beside = _published("core.v1.PodSpec") if type_ == "core.v1.PodSecurityContext" else []
    found = {field.name: field for field in (*beside, *_published(type_))}
    names = ORDERS[type_].split() if type_ in ORDERS else found
    return tuple(found[name] for name in names)


def _published(type_: str) -> list[Field]:
    fields: list[Field] = []
    for field in struct(type_):
        if field.inline:
            fields += fields_of(field.type)
        else:
            simple = underlying(field.type.removeprefix("*") if (type_, field.name) == NO_POINTERS else field.type)
            fields.append(Field(field.name, field.json, simple))
    return fields


def diff(old: Any, new: Any) -> str:
    """How Go shows a difference: the hunks of the two values as JSON, without the lines that would name the files."""
    before, after = (json.dumps(value, indent=1, ensure_ascii=False).splitlines() for value in (old, new))
    lines = list(unified_diff(before, after, n=CONTEXT_LINES, lineterm=""))[2:]
    return "".join(f"{line}\n" for line in lines)
