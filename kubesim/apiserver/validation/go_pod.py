"""Converts API objects to the form of Go's internal types: all fields in struct order, with null or zero if unset.

The error for a forbidden update contains a diff of two such values with line numbers, so every field matters. Internal
types have the fields of the versioned types (`kubesim.api.types`) without JSON tags, and usually in the same order.
`ORDERS` lists the exceptions.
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
from kubesim.api.validation.field import Struct

# The fields of internal types in order. Fields that are not listed do not exist there.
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
# These are fields of the spec in v1, but of the security context in the internal type.
HOST_FIELDS = ("hostNetwork", "hostPID", "hostIPC", "shareProcessNamespace", "hostUsers")
ZEROS: dict[str, Any] = {
    "string": "", "bool": False, "int32": 0, "int64": 0, "resource.Quantity": "0", "intstr.IntOrString": 0,
}  # fmt: skip
NO_POINTERS = ("core.v1.ServiceAccountTokenProjection", "ExpirationSeconds")
CONTEXT_LINES = 3


class Field(msgspec.Struct, frozen=True):
    """A struct field: its Go name, its JSON name and its type."""

    name: str
    json: str
    type: str


def internal_pod_spec(spec: Object) -> Object:
    """Converts a Pod's spec."""
    host = {name: spec[name] for name in HOST_FIELDS if name in spec}
    context = spec.get("securityContext")
    if host or context is not None:
        spec = {**spec, "securityContext": {**(context or {}), **host}}
    return internal_struct(spec, "PodSpec")


def internal_ephemeral_container(container: Object) -> Object:
    """Converts an ephemeral container."""
    return internal_struct(container, "EphemeralContainer")


def internal_struct(value: Object, name: str) -> Object:
    """Converts a struct of the core group."""
    return _struct(value, f"core.v1.{name}")


def internal_pod_template(template: Object) -> Struct:
    """Converts a Pod template, whose internal type embeds the metadata."""
    metadata = _value(template.get("metadata") or {}, "meta.v1.ObjectMeta")
    return Struct(metadata, Spec=internal_pod_spec(template.get("spec") or {}))


def internal_value(value: Any, type_: str) -> Any:
    """Converts a value of any Go type, such as `*batch.v1.SuccessPolicy`, for an error message."""
    converted = _value(value, type_)
    return Struct(converted) if isinstance(converted, dict) else converted


def _struct(value: Object, type_: str) -> Object:
    fields = fields_of(type_)
    if type_.startswith("meta.v1."):  # These types have no internal version, and keep their JSON tags.
        given = [field for field in fields if value.get(field.json) not in (None, [], {})]
        return {field.json: _value(value[field.json], field.type) for field in given}
    return {field.name: _value(value.get(field.json), field.type) for field in fields}


def _value(value: Any, type_: str) -> Any:
    if type_[0] not in "*[" and is_struct(type_):
        return _struct(value or {}, type_)
    if value is None:
        return ZEROS.get(type_)
    if type_.startswith("*"):
        return _value(value, underlying(type_[1:]))
    if isinstance(value, list):
        return [_value(item, underlying(type_[2:])) for item in value]
    return dict(sorted(value.items())) if isinstance(value, dict) else value


@cache
def fields_of(type_: str) -> tuple[Field, ...]:
    """The fields of a struct, those of embedded ones included, in the internal order."""
    beside = _versioned_fields("core.v1.PodSpec") if type_ == "core.v1.PodSecurityContext" else []
    found = {field.name: field for field in (*beside, *_versioned_fields(type_))}
    names = ORDERS[type_].split() if type_ in ORDERS else found
    return tuple(found[name] for name in names)


def _versioned_fields(type_: str) -> list[Field]:
    fields: list[Field] = []
    for field in struct(type_):
        if field.inline:
            fields += fields_of(field.type)
        else:
            simple = underlying(field.type.removeprefix("*") if (type_, field.name) == NO_POINTERS else field.type)
            fields.append(Field(field.name, field.json, simple))
    return fields


def diff(old: Any, new: Any) -> str:
    """Returns a unified diff of two values as JSON, without the file header, as upstream prints it."""
    before, after = (json.dumps(value, indent=1, ensure_ascii=False).splitlines() for value in (old, new))
    lines = list(unified_diff(before, after, n=CONTEXT_LINES, lineterm=""))[2:]
    return "".join(f"{line}\n" for line in lines)
