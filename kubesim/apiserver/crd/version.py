"""One served version of a custom resource, as its CRD describes it."""

from typing import NamedTuple

from kubesim.api.custom_resources import priority_of, row_of
from kubesim.api.resources import Resource
from kubesim.api.stored import Object
from kubesim.apiserver.crd.structural import PRESERVE

SCHEMALESS: Object = {"type": "object", PRESERVE: True}


class CustomVersion(NamedTuple):
    """A version's resource, schema, printer columns and scale subresource."""

    resource: Resource
    schema: Object
    columns: tuple[Object, ...] = ()
    scale: Object | None = None
    warning: str = ""


def versions_of(definition: Object) -> dict[str, CustomVersion]:
    """All served versions by name."""
    spec = definition["spec"]
    return {version["name"]: _version(definition, version) for version in spec["versions"] if version.get("served")}


def schema_of(version: Object) -> Object:
    """The schema of an item of `spec.versions`."""
    return (version.get("schema") or {}).get("openAPIV3Schema") or SCHEMALESS


def _version(definition: Object, version: Object) -> CustomVersion:
    resource = row_of(definition, version)
    warning = ""
    if version.get("deprecated"):
        warning = version.get("deprecationWarning") or _default_deprecation_warning(resource, definition["spec"])
    return CustomVersion(
        resource,
        schema_of(version),
        tuple(version.get("additionalPrinterColumns") or ()),
        (version.get("subresources") or {}).get("scale"),
        warning,
    )


def _default_deprecation_warning(resource: Resource, spec: Object) -> str:
    warning = f"{resource.api_version} {resource.kind} is deprecated"
    current = [
        version["name"] for version in spec["versions"] if version.get("served") and not version.get("deprecated")
    ]
    newest = max([resource.version, *current], key=priority_of)
    return warning if newest == resource.version else f"{warning}; use {resource.group}/{newest} {resource.kind}"
