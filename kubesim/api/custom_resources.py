"""Reads CustomResourceDefinitions: their conditions, their versions, and the resources that they define.

The API server serves these resources. Controllers that must know every kind (garbage collection, namespace deletion)
derive the same `Resource` rows from the definitions that they watch.

Upstream: apihelpers in k8s.io/apiextensions-apiserver, version priorities in k8s.io/apimachinery/pkg/version.
"""

import re
from typing import Any

from kubesim.api.certificates import bundle_of
from kubesim.api.conditions import condition
from kubesim.api.meta import field
from kubesim.api.resources import Resource
from kubesim.api.stored import Object

ESTABLISHED = "Established"
NAMES_ACCEPTED = "NamesAccepted"
TERMINATING = "Terminating"
NAMESPACED = "Namespaced"
# In the order in which the real server lists them for custom resources.
VERBS = ("delete", "deletecollection", "get", "list", "patch", "create", "update", "watch")
STAGES = {"alpha": 0, "beta": 1, "": 2}


def is_true(definition: Object, kind: str) -> bool:
    """Whether a condition is True."""
    return condition(definition, kind).get("status") == "True"


def storage_version(spec: Object) -> str:
    """The version in which objects are stored."""
    for version in spec.get("versions") or ():
        if version.get("storage"):
            return str(version.get("name") or "")
    return ""


def may_have_status(definition: Object) -> bool:
    """Whether the storage version has the status subresource, or a schema that does not prune `status`."""
    version = next(each for each in definition["spec"]["versions"] if each.get("storage"))
    schema = field(version, "schema.openAPIV3Schema") or {}
    return (
        "status" in (version.get("subresources") or {})
        or "status" in (schema.get("properties") or {})
        or bool(schema.get("x-kubernetes-preserve-unknown-fields"))
    )


def has_invalid_ca_bundle(definition: Object) -> bool:
    """Whether the conversion webhook has a caBundle without a PEM certificate, such as the placeholder `Cg==`.

    The certificate is not parsed, because the browser version lacks the package `cryptography`.
    """
    bundle = field(definition, "spec.conversion.webhook.clientConfig.caBundle")
    return bool(bundle) and "-----BEGIN CERTIFICATE-----" not in bundle_of(str(bundle))


def rows_of(definition: Object) -> tuple[Resource, ...]:
    """A `Resource` for each served version, the preferred one first; none until the CRD is established."""
    if not is_true(definition, ESTABLISHED):
        return ()
    versions = [version for version in definition["spec"]["versions"] if version.get("served")]
    versions.sort(key=lambda version: priority_of(version["name"]), reverse=True)
    return tuple(row_of(definition, version) for version in versions)


def row_of(definition: Object, version: Object) -> Resource:
    """The `Resource` for one version."""
    spec = definition["spec"]
    names = (definition.get("status") or {}).get("acceptedNames") or spec["names"]
    stored = storage_version(spec)
    return Resource(
        spec["group"],
        version["name"],
        names["kind"],
        names["plural"],
        spec["scope"] == NAMESPACED,
        tuple(names.get("shortNames") or ()),
        tuple(names.get("categories") or ()),
        tuple(name for name in ("status", "scale") if (version.get("subresources") or {}).get(name) is not None),
        tuple(field["jsonPath"].removeprefix(".") for field in version.get("selectableFields") or ()),
        verbs=VERBS,
        # With several versions, an object may be stored in a different one than requested, so every response is
        # converted.
        stored_as=f"{spec['group']}/{stored}" if len(spec["versions"]) > 1 else "",
        custom=True,
        singular_name=names.get("singular") or "",
        list_kind_name=names.get("listKind") or "",
    )


def storage_row(definition: Object) -> Resource:
    """The `Resource` for the storage version."""
    spec = definition["spec"]
    name = storage_version(spec)
    return row_of(definition, next(version for version in spec["versions"] if version["name"] == name))


def priority_of(version: str) -> tuple[Any, ...]:
    """The sort key of a version, highest preferred: v2 over v1 over v1beta1 over v1alpha1 over anything else."""
    match = re.fullmatch(r"v([0-9]+)(?:(alpha|beta)([0-9]+))?", version)
    if match is None:
        return (0, *(-ord(letter) for letter in version), 0)  # Alphabetical. The last 0 puts foo1 before foo10.
    major, stage, minor = match.groups()
    return (1, STAGES[stage or ""], int(major), int(minor or 0))
