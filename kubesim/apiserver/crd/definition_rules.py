"""What a CustomResourceDefinition must satisfy. Pure.

The real server validates its internal form, in which what all versions share (schema, subresources, columns) lies
at the top: that is why a single version's schema is complained about as `spec.validation.openAPIV3Schema`.
Upstream: pkg/apis/apiextensions/validation in k8s.io/apiextensions-apiserver.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from urllib.parse import urlsplit

import orjson

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import IMMUTABLE, duplicate, forbidden, invalid, not_supported, required
from kubesim.api.validation.metadata import dns_1035_label, dns_subdomain
from kubesim.apiserver.crd.conditions import approval_problems
from kubesim.apiserver.crd.schema_rules import validate_schema
from kubesim.apiserver.crd.structural import too_many

SHARED = ("schema", "subresources", "additionalPrinterColumns", "selectableFields")
GO_NAMES = {"schema": "Schema", "subresources": "Subresources", "additionalPrinterColumns": "AdditionalPrinterColumns",
            "selectableFields": "SelectableFields"}  # fmt: skip
SCOPES = ("Cluster", "Namespaced")
NAME_MUST = 'must be spec.names.plural+"."+spec.group'


def validate_definition(definition: Object) -> list[FieldError]:
    """What is wrong with a new definition."""
    metadata = definition["metadata"]
    spec = definition.get("spec") or {}
    problems = []
    name = metadata.get("name")
    if name and name != f"{(spec.get('names') or {}).get('plural', '')}.{spec.get('group', '')}":
        problems.append(invalid("metadata.name", name, NAME_MUST))
    problems += _spec_problems(spec)
    problems += _stored_versions(definition)
    problems += approval_problems({**definition, "spec": spec}, None)
    return problems + _preserve(spec, {})


def validate_definition_update(definition: Object, old: Object, *, established: bool) -> list[FieldError]:
    """What is wrong with a changed definition."""
    spec = definition.get("spec") or {}
    before = old["spec"]
    problems = _spec_problems(spec)
    names = spec.get("names") or {}
    old_names = before["names"]
    checked = [("group", spec.get("group"), before["group"]),
               ("names.plural", names.get("plural"), old_names["plural"])]  # fmt: skip
    if established:
        checked = [("scope", spec.get("scope"), before["scope"]),
                   ("names.kind", names.get("kind"), old_names["kind"]), *checked]  # fmt: skip
    problems += [invalid(f"spec.{field}", new or "", IMMUTABLE) for field, new, known in checked if new != known]
    problems += _stored_versions(definition)
    problems += approval_problems({**definition, "spec": spec}, old)
    return problems + _preserve(spec, before)


def _preserve(spec: Object, before: Object) -> list[FieldError]:
    if not spec.get("preserveUnknownFields") or before.get("preserveUnknownFields"):
        return []
    words = "cannot set to true, set x-kubernetes-preserve-unknown-fields to true in spec.versions[*].schema instead"
    return [invalid("spec.preserveUnknownFields", True, words)]


def hoisted(spec: Object) -> tuple[Object, list[Object]]:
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


def _spec_problems(spec: Object) -> list[FieldError]:
    problems = _group(spec.get("group") or "")
    scope = spec.get("scope") or ""
    if not scope:
        problems.append(required("spec.scope"))
    elif scope not in SCOPES:
        problems.append(not_supported("spec.scope", scope, SCOPES))
    shared, versions = hoisted(spec)
    if "schema" not in shared:
        for index, version in enumerate(versions):
            if not (version.get("schema") or {}).get("openAPIV3Schema"):
                problems.append(required(f"spec.versions[{index}].schema.openAPIV3Schema"))
    for index, version in enumerate(versions):
        problems += _version(version, shared, f"spec.versions[{index}]")
    names = [version.get("name") for version in versions]
    if len(set(names)) < len(names):
        problems.append(_invalid_versions(versions, "must contain unique version names"))
    if sum(bool(version.get("storage")) for version in versions) != 1:
        words = "must have exactly one version marked as storage version"
        problems.append(_invalid_versions(versions, words))
    problems += _names(spec.get("names") or {})
    has_status = any((part.get("subresources") or {}).get("status") is not None for part in (shared, *versions))
    problems += _shared(shared, has_status)
    return problems + validate_conversion(spec.get("conversion"), "spec.conversion")


def _group(group: str) -> list[FieldError]:
    if not group:
        return [required("spec.group")]
    if complaints := dns_subdomain(group):
        return [invalid("spec.group", group, ",".join(complaints))]
    if "." not in group:
        return [invalid("spec.group", group, "should be a domain with at least one dot")]
    return []


def _shared(shared: Object, has_status: bool) -> list[FieldError]:
    problems = []
    if schema := (shared.get("schema") or {}).get("openAPIV3Schema"):
        problems += validate_schema(schema, "spec.validation.openAPIV3Schema", has_status=has_status)
    problems += validate_subresources(shared.get("subresources"), "spec.subresources")
    problems += validate_columns(shared.get("additionalPrinterColumns") or (), "spec.additionalPrinterColumns")
    if fields := shared.get("selectableFields"):
        schema = (shared.get("schema") or {}).get("openAPIV3Schema")
        if schema is None:
            words = "selectableFields may only be set when validations.schema is included"
            problems.append(invalid("spec.selectableFields", "", words))
        else:
            problems += validate_selectable_fields(fields, schema, "spec.selectableFields")
    return problems


def _version(version: Object, shared: Object, path: str) -> list[FieldError]:
    problems = []
    if complaints := dns_1035_label(version.get("name") or ""):
        problems.append(invalid(f"{path}.name", version.get("name", ""), ",".join(complaints)))
    problems += validate_warning(version, f"{path}.deprecationWarning")
    subresources = version.get("subresources") or shared.get("subresources") or {}
    schema = (version.get("schema") or {}).get("openAPIV3Schema")
    if schema:
        has_status = subresources.get("status") is not None
        problems += validate_schema(schema, f"{path}.schema.openAPIV3Schema", has_status=has_status)
    problems += validate_subresources(version.get("subresources"), f"{path}.subresources")
    problems += validate_columns(version.get("additionalPrinterColumns") or (), f"{path}.additionalPrinterColumns")
    if fields := version.get("selectableFields"):
        schema = schema or (shared.get("schema") or {}).get("openAPIV3Schema")
        problems += validate_selectable_fields(fields, schema or {}, f"{path}.selectableFields")
    return problems


def _names(names: Object) -> list[FieldError]:
    needed = ("plural", "singular", "kind", "listKind")
    missing = [required(f"spec.names.{name}") for name in needed if not names.get(name)]
    return missing + validate_names(names, "spec.names")


def validate_names(names: Object, path: str) -> list[FieldError]:
    """What is wrong with the names in a spec or a status."""
    problems = []
    for field in ("plural", "singular", "kind", "listKind"):
        name = names.get(field) or ""
        is_kind = field in ("kind", "listKind")
        complaints = dns_1035_label(name.lower() if is_kind else name) if name else ()
        if complaints:
            mixed = "may have mixed case, but should otherwise match: " if is_kind else ""
            problems.append(invalid(f"{path}.{field}", name, mixed + ",".join(complaints)))
    problems += _labels(names.get("shortNames") or (), f"{path}.shortNames")
    if names.get("kind") and names["kind"] == names.get("listKind"):
        problems.append(invalid(f"{path}.listKind", names["listKind"], "kind and listKind may not be the same"))
    return problems + _labels(names.get("categories") or (), f"{path}.categories")


def _labels(words: Sequence[str], path: str) -> list[FieldError]:
    return [invalid(f"{path}[{index}]", word, ",".join(complaints)) for index, word in enumerate(words)
            if (complaints := dns_1035_label(word))]  # fmt: skip


def _stored_versions(definition: Object) -> list[FieldError]:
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
            words = (
                f"missing from spec.versions; {name} was previously a storage version, and must remain in "
                f"spec.versions until a storage migration ensures no data remains persisted in {name} and "
                f"removes {name} from status.storedVersions"
            )
            problems.append(invalid(f"{path}[{index}]", name, words))
    return problems


def _invalid_versions(versions: Sequence[Object], words: str) -> FieldError:
    return FieldError("FieldValueInvalid", "spec.versions", f"Invalid value: {go_versions(versions)}: {words}")


def go_versions(versions: Sequence[Object]) -> str:
    """Versions as the server's internal type prints them."""
    made = [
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
    return orjson.dumps(made).decode()


# What the parts of a CustomResourceDefinition beside its schemas must satisfy. Pure.
#
# Upstream: pkg/apis/apiextensions/validation in k8s.io/apiextensions-apiserver.

COLUMN_TYPES = ("boolean", "date", "integer", "number", "string")
COLUMN_FORMATS = ("binary", "byte", "date", "date-time", "double", "float", "int32", "int64", "password")
SELECTABLE_TYPES = ("string", "boolean", "integer")
SELECTABLE_FIELDS_MAX = 8
WARNING_LENGTH_MAX = 256
STRATEGIES = ("None", "Webhook")
REVIEW_VERSIONS = ("v1", "v1beta1")
SIMPLE_PATH = "must be a simple json path starting with ."


def validate_warning(version: Object, path: str) -> list[FieldError]:
    """What is wrong with the warning for a deprecated version."""
    words = version.get("deprecationWarning")
    if words is None:
        return []
    if not version.get("deprecated"):
        return [invalid(path, words, "can only be set for deprecated versions")]
    problems = []
    if len(words.encode()) > WARNING_LENGTH_MAX:
        problems.append(invalid(path, words, f"must be <= {WARNING_LENGTH_MAX} characters long"))
    if not words:
        problems.append(invalid(path, words, "must not be an empty string"))
    for index, letter in enumerate(words):
        if not letter.isprintable():
            text = f"must only contain printable UTF-8 characters; non-printable character found at index {index}"
            problems.append(invalid(path, words, text))
            break
    return problems


def validate_subresources(subresources: Object | None, path: str) -> list[FieldError]:
    """What is wrong with subresources, such as the paths of `scale`."""
    scale = (subresources or {}).get("scale")
    if scale is None:
        return []
    problems = []
    for name, root in (("specReplicasPath", ".spec."), ("statusReplicasPath", ".status.")):
        where = scale.get(name) or ""
        field = f"{path}.scale.{name}"
        if not where:
            problems.append(required(field))
        elif not where.startswith("."):
            problems.append(invalid(field, where, SIMPLE_PATH))
        elif not where.startswith(root):
            problems.append(invalid(field, where, f"should be a json path under {root[:-1]}"))
    if selector := scale.get("labelSelectorPath"):
        field = f"{path}.scale.labelSelectorPath"
        if not selector.startswith("."):
            problems.append(invalid(field, selector, SIMPLE_PATH))
        elif not selector.startswith((".spec.", ".status.")):
            problems.append(invalid(field, selector, "should be a json path under either .spec or .status"))
    return problems


def validate_columns(columns: Sequence[Object], path: str) -> list[FieldError]:
    """What is wrong with the columns for `kubectl get`."""
    problems = []
    types, formats = (f"must be one of {','.join(words)}" for words in (COLUMN_TYPES, COLUMN_FORMATS))
    for index, column in enumerate(columns):
        field = f"{path}[{index}]"
        if not column.get("name"):
            problems.append(required(f"{field}.name"))
        if not column.get("type"):
            problems.append(required(f"{field}.type", types))
        elif column["type"] not in COLUMN_TYPES:
            problems.append(invalid(f"{field}.type", column["type"], types))
        if column.get("format") and column["format"] not in COLUMN_FORMATS:
            problems.append(invalid(f"{field}.format", column["format"], formats))
        where = column.get("jsonPath")
        if not where:
            problems.append(required(f"{field}.JSONPath"))
        elif not where.startswith("."):
            problems.append(invalid(f"{field}.JSONPath", where, SIMPLE_PATH))
    return problems


def validate_selectable_fields(fields: Sequence[Object], schema: Object, path: str) -> list[FieldError]:
    """Fields that a field selector may name: simple paths to scalars."""
    problems: list[FieldError] = []
    seen: set[str] = set()
    for index, entry in enumerate(fields):
        where = entry.get("jsonPath") or ""
        field = f"{path}[{index}].jsonPath"
        if not where:
            problems.append(required(field))
            continue
        found, complaint = _field_schema(where, schema)
        if complaint:
            problems.append(invalid(field, where, f"is an invalid path: {complaint}"))
            continue
        if where.startswith(".metadata"):
            problems.append(invalid(field, where, "must not point to fields in metadata"))
        if (found or {}).get("type") not in SELECTABLE_TYPES:
            words = (
                "must point to a field of type string, boolean or integer. Enum string fields and strings with formats "
                "are allowed."
            )
            problems.append(invalid(field, where, words))
        if where in seen:
            problems.append(duplicate(field, where))
        seen.add(where)
    if len(seen) > SELECTABLE_FIELDS_MAX:
        problems.append(too_many(path, len(seen), SELECTABLE_FIELDS_MAX))
    return problems


def _field_schema(path: str, schema: Object) -> tuple[Object | None, str]:
    """The schema at a path, or what is wrong with the path."""
    if not re.fullmatch(r"(\.[A-Za-z_$][\w$-]*)+", path):
        return None, f'expected [ or . but got: "{path[0]}"' if path[:1] not in (".", "[") else "unexpected format"
    found: Object | None = schema
    for name in path[1:].split("."):
        properties = (found or {}).get("properties") or {}
        if name == "metadata" and found is schema and name not in properties:
            return {"type": "object"}, ""
        if name not in properties:
            return (
                None,
                f'does not refer to a valid field: "{name}"' if not found else "does not refer to a valid field",
            )
        found = properties[name]
    return found, ""


def validate_conversion(conversion: Object | None, path: str) -> list[FieldError]:
    """What is wrong with the conversion between versions."""
    if conversion is None:
        return []
    strategy = conversion.get("strategy") or ""
    webhook = conversion.get("webhook") or {}
    problems = []
    if not strategy:
        problems.append(required(f"{path}.strategy"))
    elif strategy not in STRATEGIES:
        problems.append(not_supported(f"{path}.strategy", strategy, STRATEGIES))
    config = webhook.get("clientConfig")
    versions = webhook.get("conversionReviewVersions") or []
    client = f"{path}.webhookClientConfig"
    if strategy != "Webhook":
        words = "should not be set when strategy is not set to Webhook"
        problems += [forbidden(client, words)] if config is not None else []
        problems += [forbidden(f"{path}.conversionReviewVersions", words)] if versions else []
        return problems
    if config is None:
        problems.append(required(client, "required when strategy is set to Webhook"))
    else:
        problems += _client_config(config, client)
    return problems + _review_versions(versions, f"{path}.conversionReviewVersions")


def _client_config(config: Object, path: str) -> list[FieldError]:
    url = config.get("url")
    service = config.get("service")
    if (url is None) == (service is None):
        return [required(path, "exactly one of url or service is required")]
    if url is not None and urlsplit(url).scheme != "https":
        return [
            invalid(
                f"{path}.url",
                urlsplit(url).scheme,
                "'https' is the only allowed URL scheme; desired format: https://host[/path]",
            )
        ]
    if service is not None:
        return [required(f"{path}.service.{name}", f"service {name} is required")
                for name in ("name", "namespace") if not service.get(name)]  # fmt: skip
    return []


def _review_versions(versions: Sequence[str], path: str) -> list[FieldError]:
    if not versions:
        return [required(path)]
    problems = []
    for index, version in enumerate(versions):
        if version in versions[:index]:
            problems.append(invalid(f"{path}[{index}]", version, "duplicate version"))
        else:
            problems += [invalid(f"{path}[{index}]", version, words) for words in dns_1035_label(version)]
    if not any(version in REVIEW_VERSIONS for version in versions):
        problems.append(invalid(path, list(versions), f"must include at least one of {', '.join(REVIEW_VERSIONS)}"))
    return problems
