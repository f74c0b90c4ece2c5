"""Finds a kind by its name, as kubectl does, and the fields that its status can have."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from kubesim.api.meta import field
from kubesim.api.resources import RESOURCES, Resource
from kubesim.api.schema import Schema
from kubesim.api.schema.node import BOOL, INT32, INT64, STRING
from kubesim.api.stored import Object
from kubesim.kubectl.command import matching, unknown

DEFINITION_ADVICE = "apply its CustomResourceDefinition, then run the cluster for a second"
ZERO_VALUES = {BOOL: False, INT32: 0, INT64: 0, STRING: ""}

# For each field, the value that its absence stands for: the API server omits `readyReplicas: 0`.
StatusFields = Mapping[str, object]


class UnknownKindError(LookupError):
    """The cluster does not serve the requested kind. `known` are the names from which one is suggested."""

    def __init__(self, resource: Resource | str, known: Iterable[str] = ()) -> None:
        if isinstance(resource, str):
            problem = unknown(f'resource type "{resource}"', resource.lower(), list(known))
            super().__init__(f"{problem} (for a custom kind, {DEFINITION_ADVICE})")
        else:
            advice = DEFINITION_ADVICE if resource.custom else "unknown kind"
            super().__init__(f"this cluster serves no {resource.qualified}: {advice}")


class UnknownFieldError(LookupError):
    """The status of a kind cannot have the requested field."""

    def __init__(self, resource: Resource, name: str, fields: StatusFields) -> None:
        known = sorted(fields)
        problem = unknown(f'field "{name}" in the status of {resource.qualified}', name, known, cutoff=0.75)
        choices = f"there are {', '.join(known)}" if known else "there are none"
        super().__init__(f"{problem} ({choices}; for any other field, filter the result of `all`)")


def kind_named(name: str, others: Iterable[Resource]) -> Resource:
    """The kind for a name such as `jobs`, `Job`, `deploy` or `sites.example.com`. Built-in kinds precede `others`."""
    kinds = (*RESOURCES, *others)
    if not isinstance(name, str):
        raise TypeError(f'a kind is a name such as "pods", or a constant such as PODS, not {name!r}')
    if (found := matching(kinds, name)) is None:
        raise UnknownKindError(name, (word for kind in kinds for word in (kind.plural, kind.singular)))
    return found


def built_in_status_fields(resource: Resource) -> StatusFields | None:
    """The fields of a built-in kind's status; None for any other kind."""
    if (kind := Schema.load().node(resource)) is None:
        return None
    status = kind.child("status")
    fields = {} if status is None else status.fields
    return {name: ZERO_VALUES.get(node.kind) if node.drops_zero else None for name, node in fields.items()}


def custom_status_fields(definition: Object) -> StatusFields | None:
    """The fields that any version of a CustomResourceDefinition declares; None if it allows others too."""
    fields: dict[str, object] = {}
    for version in definition["spec"]["versions"]:
        root = field(version, "schema.openAPIV3Schema") or {}
        status = field(root, "properties.status")
        if _allows_any_field(root if status is None else status):
            return None
        fields |= dict.fromkeys((status or {}).get("properties") or ())
    return fields


def _allows_any_field(schema: Object) -> bool:
    return bool(schema.get("x-kubernetes-preserve-unknown-fields")) or "additionalProperties" in schema
