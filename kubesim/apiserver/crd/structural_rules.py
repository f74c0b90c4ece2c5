"""Checks that a schema is structural. Pure.

In a structural schema, every field and list item has a type. The logical junctors anyOf, allOf, oneOf and not refer
only to fields that are specified outside of them.

Upstream: validation.go and complete.go in pkg/apiserver/schema of k8s.io/apiextensions-apiserver.
"""

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import forbidden, invalid, required
from kubesim.apiserver.crd.structural import EMBEDDED, INT_OR_STRING, PRESERVE

ROOT = "root"
ITEM = "item"
FIELD = "field"
EMPTY_TYPE = {
    ROOT: "must not be empty at the root",
    ITEM: "must not be empty for specified array items",
    FIELD: "must not be empty for specified object fields",
}
INT_OR_STRING_CHOICE = [{"type": "integer"}, {"type": "string"}]
# The required state of each keyword inside a logical junctor.
MUST_BE = {
    "type": "empty", "additionalProperties": "undefined", "default": "undefined", "title": "empty",
    "description": "empty", "nullable": "false", PRESERVE: "false", EMBEDDED: "false",
    INT_OR_STRING: "false", "x-kubernetes-list-map-keys": "empty", "x-kubernetes-list-type": "undefined",
    "x-kubernetes-map-type": "undefined", "x-kubernetes-validations": "empty",
}  # fmt: skip


def validate_structural(schema: Object, path: str) -> list[FieldError]:
    """Returns the reasons why a schema is not structural, sorted."""
    return sorted(
        _validate_structural_invariants(schema, ROOT, path)
        + _validate_structural_completeness(schema, schema, path, path),
        key=str,
    )


def _validate_structural_invariants(schema: Object, level: str, path: str) -> list[FieldError]:
    problems = []
    items = schema.get("items")
    kind = schema.get("type") or ""
    if kind == "array" and items is None:
        problems.append(required(f"{path}.items", "must be specified"))
    if isinstance(items, dict):
        problems += _validate_structural_invariants(items, ITEM, f"{path}.items")
    for name, field in (schema.get("properties") or {}).items():
        problems += _validate_structural_invariants(field, FIELD, f"{path}.properties[{name}]")
    additional = schema.get("additionalProperties")
    if additional is not None and level == ROOT:
        problems.append(forbidden(f"{path}.additionalProperties", "must not be used at the root"))
    if isinstance(additional, dict):
        problems += _validate_structural_invariants(additional, FIELD, f"{path}.additionalProperties")
    if schema.get(INT_OR_STRING):
        problems += [
            invalid(f"{path}.{name}", True, f"must be false if {INT_OR_STRING} is true")
            for name in (PRESERVE, EMBEDDED)
            if schema.get(name)
        ]
    problems += _validate_value_validation(schema, path, allow_int_or_string=True)
    return problems + _validate_types(schema, level, kind, path) + _validate_metadata(schema, level, path)


def _validate_types(schema: Object, level: str, kind: str, path: str) -> list[FieldError]:
    problems = []
    message = f"must be object if {EMBEDDED} is true"
    if schema.get(EMBEDDED) and kind != "object":
        problems.append(invalid(f"{path}.type", kind, message) if kind else required(f"{path}.type", message))
    elif not kind and not schema.get(INT_OR_STRING) and not schema.get(PRESERVE):
        problems.append(required(f"{path}.type", EMPTY_TYPE[level]))
    if schema.get(EMBEDDED) and schema.get("additionalProperties") is not None:
        problems.append(forbidden(f"{path}.additionalProperties", f"must not be used if {EMBEDDED} is set"))
    if level == ROOT and kind and kind != "object":
        problems.append(invalid(f"{path}.type", kind, "must be object at the root"))
    return problems


def _validate_metadata(schema: Object, level: str, path: str) -> list[FieldError]:
    """apiVersion, kind and metadata have fixed types. A schema can only restrict name and generateName."""
    properties = schema.get("properties") or {}
    problems = []
    if level == ROOT or schema.get(EMBEDDED):
        problems += [
            invalid(f"{path}.properties[{name}].type", properties[name].get("type", ""), f"must be {kind}")
            for name, kind in (("kind", "string"), ("apiVersion", "string"), ("metadata", "object"))
            if name in properties and properties[name].get("type") != kind
        ]
    if level == ROOT and (metadata := properties.get("metadata")):
        rest = {name for name in metadata if _is_set(metadata, name)} - {"type", "default", "properties"}
        if rest or set(metadata.get("properties") or {}) - {"name", "generateName"}:
            message = "must not specify anything other than name and generateName, but metadata is implicitly specified"
            problems.append(forbidden(f"{path}.properties[metadata]", message))
    if schema.get(EMBEDDED) and not schema.get(PRESERVE) and not properties:
        message = f"must not be empty if {EMBEDDED} is true without {PRESERVE}"
        problems.append(required(f"{path}.properties", message))
    return problems


def _is_set(schema: Object, keyword: str) -> bool:
    value = schema.get(keyword)
    return value is not None and (value is not False or keyword == "default")


def _validate_value_validation(schema: Object, path: str, *, allow_int_or_string: bool = False) -> list[FieldError]:
    """Validates the junctors and the pattern of a schema. The standard anyOf of int-or-string can be exempt."""
    problems = []
    for name in ("anyOf", "allOf", "oneOf"):
        parts = schema.get(name) or []
        if allow_int_or_string and name == "anyOf" and parts == INT_OR_STRING_CHOICE:
            continue
        for index, part in enumerate(parts):
            first = allow_int_or_string and name == "allOf" and index == 0
            problems += _validate_nested_value_validation(part, f"{path}.{name}[{index}]", allow_int_or_string=first)
    if isinstance(schema.get("not"), dict):
        problems += _validate_nested_value_validation(schema["not"], f"{path}.not")
    return problems + (_validate_pattern(schema["pattern"], path) if schema.get("pattern") else [])


def _validate_pattern(pattern: str, path: str) -> list[FieldError]:
    from kubesim.api import regexp  # Imported lazily: most clusters have no patterns.

    try:
        regexp.compile(pattern)
    except regexp.PatternError as error:
        return [invalid(f"{path}.pattern", pattern, f"must be a valid regular expression, but isn't: {error}")]
    return []


def _validate_nested_value_validation(
    schema: Object, path: str, *, allow_int_or_string: bool = False
) -> list[FieldError]:
    """Rejects the keywords that are not allowed inside a junctor."""
    problems = _validate_value_validation(
        {**schema, "anyOf": []} if allow_int_or_string and schema.get("anyOf") == INT_OR_STRING_CHOICE else schema, path
    )
    if isinstance(schema.get("items"), dict):
        problems += _validate_nested_value_validation(schema["items"], f"{path}.items")
    properties = schema.get("properties") or {}
    for name, field in properties.items():
        problems += _validate_nested_value_validation(field, f"{path}.properties[{name}]")
    problems += [
        forbidden(f"{path}.{name}", f"must be {state} to be structural")
        for name, state in MUST_BE.items()
        if _is_set(schema, name)
    ]
    if "metadata" in properties:
        problems.append(forbidden(f"{path}.properties[metadata]", "must not be specified in a nested context"))
    return problems


def _validate_structural_completeness(logic: Object, schema: Object, path: str, logic_path: str) -> list[FieldError]:
    """Every field that a junctor refers to must also be specified outside of it. Upstream checks only the root's."""
    problems = []
    for name in ("anyOf", "allOf", "oneOf"):
        for index, part in enumerate(logic.get(name) or ()):
            problems += _validate_junctor_completeness(part, schema, path, f"{logic_path}.{name}[{index}]")
    if isinstance(logic.get("not"), dict):
        problems += _validate_junctor_completeness(logic["not"], schema, path, f"{logic_path}.not")
    return problems


def _validate_junctor_completeness(logic: Object, schema: Object, path: str, logic_path: str) -> list[FieldError]:
    problems = _validate_structural_completeness(logic, schema, path, logic_path)
    if isinstance(items := logic.get("items"), dict):
        where = f"{logic_path}.items"
        if isinstance(schema.get("items"), dict):
            problems += _validate_junctor_completeness(items, schema["items"], f"{path}.items", where)
        else:
            problems.append(required(f"{path}.items", f"because it is defined in {where}"))
    for name, field in (logic.get("properties") or {}).items():
        where = f"{logic_path}.properties[{name}]"
        known = (schema.get("properties") or {}).get(name)
        if known is None:
            problems.append(required(f"{path}.properties[{name}]", f"because it is defined in {where}"))
        else:
            problems += _validate_junctor_completeness(field, known, f"{path}.properties[{name}]", where)
    return problems
