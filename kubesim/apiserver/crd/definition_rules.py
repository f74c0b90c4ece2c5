"""Validation of CustomResourceDefinitions. Pure.

Upstream validates the internal type, which moves what all versions share (schema, subresources, columns) to the top
level. That is why errors in a single version's schema are reported at `spec.validation.openAPIV3Schema`.
Upstream: pkg/apis/apiextensions/validation in k8s.io/apiextensions-apiserver.
"""

from collections.abc import Sequence

from kubesim.api import json_codec
from kubesim.api.custom_resources import has_invalid_ca_bundle
from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import IMMUTABLE, invalid, not_supported, required
from kubesim.api.validation.metadata import dns_1035_label, dns_subdomain
from kubesim.apiserver.crd.conditions import validate_api_approval
from kubesim.apiserver.crd.definition_fields import (
    validate_columns,
    validate_conversion,
    validate_deprecation_warning,
    validate_selectable_fields,
    validate_subresources,
)
from kubesim.apiserver.crd.schema_rules import has_defaults, validate_schema

SHARED = ("schema", "subresources", "additionalPrinterColumns", "selectableFields")
GO_NAMES = {"schema": "Schema", "subresources": "Subresources", "additionalPrinterColumns": "AdditionalPrinterColumns",
            "selectableFields": "SelectableFields"}  # fmt: skip
SCOPES = ("Cluster", "Namespaced")
NAME_MUST = 'must be spec.names.plural+"."+spec.group'


def validate_definition(definition: Object) -> list[FieldError]:
    """Validates a new definition."""
    metadata = definition["metadata"]
    spec = definition.get("spec") or {}
    expected = f"{(spec.get('names') or {}).get('plural', '')}.{spec.get('group', '')}"
    problems = [
        invalid(f"metadata.{field}", metadata[field], NAME_MUST)
        for field in ("generateName", "name")
        if metadata.get(field) and metadata[field] != expected
    ]
    problems += _validate_spec(spec, ())
    problems += _validate_stored_versions(definition)
    problems += validate_api_approval({**definition, "spec": spec}, None)
    return problems + _validate_preserve_unknown_fields(spec, {})


def validate_definition_update(definition: Object, old: Object, *, established: bool) -> list[FieldError]:
    """Validates a changed definition."""
    spec = definition.get("spec") or {}
    before = old["spec"]
    problems = _validate_spec(spec, [version.get("schema") for version in before["versions"]])
    if established and not has_invalid_ca_bundle(old):  # A placeholder can stay until a CA is injected.
        problems += _validate_ca_bundle(definition)
    names = spec.get("names") or {}
    old_names = before["names"]
    checked = [
        ("group", spec.get("group"), before["group"]),
        ("names.plural", names.get("plural"), old_names["plural"]),
    ]
    if established:
        checked = [
            ("scope", spec.get("scope"), before["scope"]),
            ("names.kind", names.get("kind"), old_names["kind"]),
            *checked,
        ]
    problems += [invalid(f"spec.{field}", new or "", IMMUTABLE) for field, new, known in checked if new != known]
    problems += _validate_stored_versions(definition)
    problems += validate_api_approval({**definition, "spec": spec}, old)
    return problems + _validate_preserve_unknown_fields(spec, before)


def _validate_ca_bundle(definition: Object) -> list[FieldError]:
    if not has_invalid_ca_bundle(definition):
        return []
    bundle = definition["spec"]["conversion"]["webhook"]["clientConfig"]["caBundle"]
    message = "unable to load root certificates: unable to parse bytes as PEM block"
    return [invalid("spec.conversion.webhookClientConfig.caBundle", bundle, message)]


def _validate_preserve_unknown_fields(spec: Object, before: Object) -> list[FieldError]:
    if not spec.get("preserveUnknownFields") or before.get("preserveUnknownFields"):
        return []
    problems = []
    schemas = [(version.get("schema") or {}).get("openAPIV3Schema") or {} for version in spec.get("versions") or ()]
    if any(map(has_defaults, schemas)):
        message = "must be false in order to use defaults in the schema"
        problems.append(invalid("spec.preserveUnknownFields", True, message))
    if (strategy := (spec.get("conversion") or {}).get("strategy", "None")) != "None":
        message = "must be None if spec.preserveUnknownFields is true"
        problems.append(invalid("spec.conversion.strategy", strategy, message))
    message = "cannot set to true, set x-kubernetes-preserve-unknown-fields to true in spec.versions[*].schema instead"
    return [*problems, invalid("spec.preserveUnknownFields", True, message)]


def hoist_shared_fields(spec: Object) -> tuple[Object, list[Object]]:
    """The parts that all versions have in common, and the versions without them."""
    versions: list[Object] = [dict(version) for version in spec.get("versions") or ()]
    shared: Object = {}
    for name in SHARED:
        values = [version.get(name) or None for version in versions]
        if values and values[0] is not None and all(value == values[0] for value in values):
            shared[name] = values[0]
            for version in versions:
                version.pop(name)
    return shared, versions


def _validate_spec(spec: Object, old_schemas: Sequence[Object]) -> list[FieldError]:
    problems = _validate_group(spec.get("group") or "")
    scope = spec.get("scope") or ""
    if not scope:
        problems.append(required("spec.scope"))
    elif scope not in SCOPES:
        problems.append(not_supported("spec.scope", scope, SCOPES))
    shared, versions = hoist_shared_fields(spec)
    if "schema" not in shared:
        for index, version in enumerate(versions):
            if (version.get("schema") or {}).get("openAPIV3Schema") is None:
                problems.append(required(f"spec.versions[{index}].schema.openAPIV3Schema"))
    for index, version in enumerate(versions):
        problems += _validate_version(version, shared, f"spec.versions[{index}]", old_schemas)
    names = [version.get("name") for version in versions]
    if len(set(names)) < len(names):
        problems.append(_invalid_versions_error(versions, "must contain unique version names"))
    if sum(bool(version.get("storage")) for version in versions) != 1:
        message = "must have exactly one version marked as storage version"
        problems.append(_invalid_versions_error(versions, message))
    if names and names[0] and (messages := dns_1035_label(names[0])):
        problems.append(invalid("spec.version", names[0], ",".join(messages)))
    problems += _validate_required_names(spec.get("names") or {})
    has_status = any((part.get("subresources") or {}).get("status") is not None for part in (shared, *versions))
    problems += _validate_shared_fields(shared, has_status, old_schemas)
    return problems + validate_conversion(spec.get("conversion"), "spec.conversion")


def _validate_group(group: str) -> list[FieldError]:
    if not group:
        return [required("spec.group")]
    if messages := dns_subdomain(group):
        return [invalid("spec.group", group, ",".join(messages))]
    if "." not in group:
        return [invalid("spec.group", group, "should be a domain with at least one dot")]
    return []


def _validate_shared_fields(shared: Object, has_status: bool, old_schemas: Sequence[Object]) -> list[FieldError]:
    problems = []
    schema = (shared.get("schema") or {}).get("openAPIV3Schema")
    if schema is not None:
        is_new = shared["schema"] not in old_schemas
        problems += validate_schema(schema, "spec.validation.openAPIV3Schema", has_status=has_status, is_new=is_new)
    problems += validate_subresources(shared.get("subresources"), "spec.subresources")
    problems += validate_columns(shared.get("additionalPrinterColumns") or (), "spec.additionalPrinterColumns")
    if fields := shared.get("selectableFields"):
        if schema is None:
            message = "may only be set when validations.schema is included"
            problems.append(invalid("spec.selectableFields", "", message))
        else:
            problems += validate_selectable_fields(fields, schema, "spec.selectableFields")
    return problems


def _validate_version(version: Object, shared: Object, path: str, old_schemas: Sequence[Object]) -> list[FieldError]:
    problems = []
    if messages := dns_1035_label(version.get("name") or ""):
        problems.append(invalid(f"{path}.name", version.get("name", ""), ",".join(messages)))
    problems += validate_deprecation_warning(version, f"{path}.deprecationWarning")
    subresources = version.get("subresources") or shared.get("subresources") or {}
    schema = (version.get("schema") or {}).get("openAPIV3Schema")
    if schema is not None:
        has_status = subresources.get("status") is not None
        is_new = version["schema"] not in old_schemas
        problems += validate_schema(schema, f"{path}.schema.openAPIV3Schema", has_status=has_status, is_new=is_new)
    problems += validate_subresources(version.get("subresources"), f"{path}.subresources")
    problems += validate_columns(version.get("additionalPrinterColumns") or (), f"{path}.additionalPrinterColumns")
    if fields := version.get("selectableFields"):
        if schema is None:  # Also if all versions have the same schema, but different selectable fields.
            message = "may only be set when `version.schema.openAPIV3Schema` is not included"
            problems.append(invalid(f"{path}.selectableFields", "", message))
        else:
            problems += validate_selectable_fields(fields, schema, f"{path}.selectableFields")
    return problems


def _validate_required_names(names: Object) -> list[FieldError]:
    needed = ("plural", "singular", "kind", "listKind")
    missing = [required(f"spec.names.{name}") for name in needed if not names.get(name)]
    return missing + validate_names(names, "spec.names")


def validate_names(names: Object, path: str) -> list[FieldError]:
    """Validates the names in a spec or a status."""
    problems = []
    for field in ("plural", "singular", "kind", "listKind"):
        name = names.get(field) or ""
        is_kind = field in ("kind", "listKind")
        messages = dns_1035_label(name.lower() if is_kind else name) if name else ()
        if messages:
            mixed = "may have mixed case, but should otherwise match: " if is_kind else ""
            problems.append(invalid(f"{path}.{field}", name, mixed + ",".join(messages)))
    problems += _validate_labels(names.get("shortNames") or (), f"{path}.shortNames")
    if names.get("kind") and names["kind"] == names.get("listKind"):
        problems.append(invalid(f"{path}.listKind", names["listKind"], "kind and listKind may not be the same"))
    return problems + _validate_labels(names.get("categories") or (), f"{path}.categories")


def _validate_labels(message: Sequence[str], path: str) -> list[FieldError]:
    return [
        invalid(f"{path}[{index}]", word, ",".join(messages))
        for index, word in enumerate(message)
        if (messages := dns_1035_label(word))
    ]


def _validate_stored_versions(definition: Object) -> list[FieldError]:
    stored = (definition.get("status") or {}).get("storedVersions") or []
    path = "status.storedVersions"
    if not stored:
        return [invalid(path, None, "must have at least one stored version")]
    versions = (definition.get("spec") or {}).get("versions") or ()
    problems = []
    for version in versions:
        name = version.get("name") or ""
        if version.get("storage") and name not in stored:
            problems.append(invalid(path, stored, f"must have the storage version {name}"))
    names = [version.get("name") for version in versions]
    for index, name in enumerate(stored):
        if name not in names:
            message = (
                f"missing from spec.versions; {name} was previously a storage version, and must remain in "
                f"spec.versions until a storage migration ensures no data remains persisted in {name} and "
                f"removes {name} from status.storedVersions"
            )
            problems.append(invalid(f"{path}[{index}]", name, message))
    return problems


def _invalid_versions_error(versions: Sequence[Object], message: str) -> FieldError:
    return FieldError("FieldValueInvalid", "spec.versions", f"Invalid value: {go_versions(versions)}: {message}")


def go_versions(versions: Sequence[Object]) -> str:
    """Versions as the server's internal type prints them."""
    result = [
        {
            "Name": version.get("name", ""),
            "Served": bool(version.get("served")),
            "Storage": bool(version.get("storage")),
            "Deprecated": bool(version.get("deprecated")),
            "DeprecationWarning": version.get("deprecationWarning"),
            **{go_name: version.get(name) for name, go_name in GO_NAMES.items()},
        }
        for version in versions
    ]
    return json_codec.dumps(result).decode()
