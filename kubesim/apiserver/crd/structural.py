"""Prunes, defaults and validates a custom resource with its structural schema.

`prune` and `default` copy only what they change, and otherwise return the same object. `validate` checks types, ranges,
lengths, patterns, enums and junctors. Its errors repeat the path in the message ("spec.size in body should be …"), as
upstream's validator does. A value that an update does not change is accepted even if the schema has become stricter
(ratcheting).

Upstream: pkg/apiserver/{schema,validation} in k8s.io/apiextensions-apiserver, k8s.io/kube-openapi/pkg/validation.
Left out: patternProperties, dependencies and references, which a structural schema cannot have. Outside integer fields,
3.0 is not stored as 3. A few messages differ in their plurals, quotes or exponents.
"""

import math
from collections.abc import Callable, Sequence
from typing import Any

from kubesim.api.errors import FieldError
from kubesim.api.go_text import go_text, go_type, json_type
from kubesim.api.stored import Object
from kubesim.api.validation.field import invalid, not_supported, required, show, too_long
from kubesim.apiserver.crd.formats import FORMATS, recognized_format

PRESERVE = "x-kubernetes-preserve-unknown-fields"
EMBEDDED = "x-kubernetes-embedded-resource"
INT_OR_STRING = "x-kubernetes-int-or-string"
META_FIELDS = ("apiVersion", "kind", "metadata")
NO_SCHEMA: Object = {}
ABSENT: Any = object()  # There is no old value, or it cannot be found.
TYPE_INVALID = "FieldValueTypeInvalid"
JSON_TYPES = {str: "string", bool: "boolean", int: "integer", float: "number", list: "array", dict: "object"}
EXACT_FLOAT_LIMIT = 2**53  # A float can represent every integer below this.
FLOAT32_MAX = 3.4028235e38
# These errors skip CEL validation, because the object does not have the shape that the rules assume.
BLOCKING = ("FieldValueNotSupported", "FieldValueRequired", "FieldValueTooLong", "FieldValueTooMany", TYPE_INVALID)


def properties_of(schema: Object) -> Object:
    """The specified fields of an object."""
    return schema.get("properties") or NO_SCHEMA


def additional_of(schema: Object) -> Object | None:
    """Returns the schema of a map's values, or None if the object is not a map. A boolean specifies no fields."""
    additional = schema.get("additionalProperties")
    if isinstance(additional, dict):
        return additional
    return None if additional is None else {"nullable": True}


def prune(value: Any, schema: Object, unknown: list[str], path: str = "", *, is_resource: bool = False) -> Any:
    """The value without fields that the schema does not specify; their paths go into `unknown`."""
    if type(value) is list:
        items = schema.get("items") or NO_SCHEMA
        if schema.get(PRESERVE):
            items = {**items, PRESERVE: True}
        result = [prune(item, items, unknown, f"{path}[{index}]") for index, item in enumerate(value)]
        return result if any(new is not old for new, old in zip(result, value, strict=True)) else value
    if type(value) is dict:
        return _prune_fields(value, schema, unknown, path, is_resource or bool(schema.get(EMBEDDED)))
    if type(value) is float and value.is_integer() and (schema.get("type") == "integer" or schema.get(INT_OR_STRING)):
        return int(value) if _is_whole(value) else value  # Upstream stores 3.0 as 3, which a Go client requires.
    return value


def _prune_fields(value: Object, schema: Object, unknown: list[str], path: str, is_resource: bool) -> Object:
    properties = properties_of(schema)
    additional = additional_of(schema)
    preserves = schema.get(PRESERVE)
    result: Object = {}
    changed = False
    for name, part in value.items():
        at = f"{path}.{name}" if path else name
        if is_resource and name in META_FIELDS:
            updated = part  # Metadata is pruned separately, as ObjectMeta.
        elif name in properties:
            updated = prune(part, properties[name], unknown, at)
        elif additional is not None:
            updated = prune(part, additional, unknown, at)
        elif preserves:
            updated = part
        else:
            unknown.append(at)
            changed = True
            continue
        changed = changed or updated is not part
        result[name] = updated
    return result if changed else value


def has_embedded(schema: Object) -> bool:
    """Whether a schema contains an embedded resource."""
    children = (*properties_of(schema).values(), schema.get("items"), schema.get("additionalProperties"))
    return any(child.get(EMBEDDED) or has_embedded(child) for child in children if isinstance(child, dict))


def map_embedded(value: Any, schema: Object, path: str, convert: Callable[[Object, str], Object]) -> Any:
    """Returns the value with each embedded resource replaced by `convert(resource, path)`."""
    if type(value) is list:
        items = schema.get("items") or NO_SCHEMA
        return [map_embedded(item, items, f"{path}[{index}]", convert) for index, item in enumerate(value)]
    if type(value) is not dict:
        return value
    result = dict(convert(value, path) if schema.get(EMBEDDED) else value)
    for name, part in result.items():
        if field := properties_of(schema).get(name, additional_of(schema)):
            result[name] = map_embedded(part, field, f"{path}.{name}" if path else name, convert)
    return result


def default(value: Any, schema: Object, *, keep_nulls: bool = False) -> Any:
    """Returns the value with the schema's defaults. Removes nulls from non-nullable fields, unless `keep_nulls`."""
    if type(value) is list:
        items = schema.get("items") or NO_SCHEMA
        updated = [default(_default_if_null(item, items), items, keep_nulls=keep_nulls) for item in value]
        return updated if any(new is not old for new, old in zip(updated, value, strict=True)) else value
    if type(value) is not dict:
        return value
    properties = properties_of(schema)
    additional = additional_of(schema)
    result: Object = {}
    for name, part in value.items():
        field = properties.get(name, additional)
        if field is None:
            result[name] = part
        elif part is not None or field.get("nullable"):
            result[name] = default(part, field, keep_nulls=keep_nulls)
        elif field.get("default") is not None:
            result[name] = default(field["default"], field)
        elif keep_nulls:
            result[name] = None
    for name, field in properties.items():
        if name not in result and field.get("default") is not None:
            result[name] = default(field["default"], field)
    same = len(result) == len(value) and all(value.get(name) is part for name, part in result.items())
    return value if same else result


def _default_if_null(item: Any, schema: Object) -> Any:
    return schema.get("default") if item is None and not schema.get("nullable") else item


def validate(value: Any, schema: Object, path: str = "", old: Any = ABSENT) -> list[FieldError]:
    """Validates a value against a schema. `old` is the value before an update."""
    problems = _validate_value(value, schema, path, old)
    return [] if problems and old is not ABSENT and old == value and type(old) is type(value) else problems


def validate_at(path: str, value: Any, schema: Object, old: Any = ABSENT) -> list[FieldError]:
    """Validates one part of an object by itself: `path` precedes the errors' fields, but is not in their messages."""
    return [
        problem._replace(field=path if problem.field in ("", "<nil>") else f"{path}.{problem.field}")
        for problem in validate(value, schema, "", old)
    ]


def _validate_value(value: Any, schema: Object, path: str, old: Any) -> list[FieldError]:
    problems = validate_type(value, schema, path)
    if value is None:
        return problems + _validate_enum(value, schema, path)
    problems += _validate_junctors(value, schema, path)
    kind = type(value)
    if kind is str:
        problems += _validate_string(value, schema, path) + _validate_format(value, schema, path)
    elif kind is int or kind is float:
        problems += _validate_number(value, schema, path)
    elif kind is list:
        problems += _validate_list(value, schema, path, old)
    problems += _validate_enum(value, schema, path)
    if kind is dict:
        problems += _validate_object(value, schema, path, old)
    return problems


def body_error(path: str, value: Any, message: str) -> FieldError:
    """Builds an error such as `spec.size: Invalid value: 30: spec.size in body should be …`."""
    return invalid(path or "<nil>", value, f"{path} in body {message}")


def validate_type(value: Any, schema: Object, path: str) -> list[FieldError]:
    """Returns an error if the value has the wrong type."""
    expected = "integer,string" if schema.get(INT_OR_STRING) else schema.get("type")
    if not expected or (value is None and schema.get("nullable")):
        return []
    found = "null" if value is None else JSON_TYPES[type(value)]
    if found in expected.split(",") or (expected == "number" and found == "integer"):
        return []
    if "integer" in expected and found == "number" and _is_whole(value):
        return []
    if found not in ("null", "string", "array") and (format_name := recognized_format(schema)):
        expected = format_name
        found = go_type(value) if found in ("integer", "number") else ""
    problem = body_error(path, found, f'must be of type {expected}: "{found}"')
    return [problem._replace(reason=TYPE_INVALID)]


def _validate_string(value: str, schema: Object, path: str) -> list[FieldError]:
    problems = []
    length = len(value)
    longest = schema.get("maxLength")
    shortest = schema.get("minLength")
    if longest is not None and length > longest:
        problems.append(too_long(path, longest))
    elif shortest is not None and length < shortest:
        problems.append(body_error(path, value, f"should be at least {shortest} chars long"))
    elif pattern := schema.get("pattern"):
        problems += _validate_pattern(value, pattern, path)
    return problems


def _validate_pattern(value: str, pattern: str, path: str) -> list[FieldError]:
    from kubesim.api import regexp  # Imported lazily: most clusters have no patterns.

    try:
        return [] if regexp.compile(pattern).matches(value) else [body_error(path, value, f"should match '{pattern}'")]
    except regexp.PatternError as error:
        return [body_error(path, value, f"should match '{pattern}, but pattern is invalid: {error}'")]


def too_many(path: str, count: int, limit: int) -> FieldError:
    """Builds an error such as `spec.list: Too many: 3: must have at most 2 items`."""
    items = "item" if limit == 1 else "items"
    return FieldError("FieldValueTooMany", path, f"Too many: {count}: must have at most {limit} {items}")


def _validate_format(value: str, schema: Object, path: str) -> list[FieldError]:
    check = FORMATS.get((schema.get("format") or "").replace("-", ""))
    if check is None or check(value):
        return []
    problem = body_error(path, value, f"must be of type {schema['format']}: {show(value)}")
    return [problem._replace(reason=TYPE_INVALID)]


def _is_whole(number: float) -> bool:
    """Whether a float is an integer, apart from rounding errors."""
    return abs(number) < EXACT_FLOAT_LIMIT and math.isclose(number, round(number))


def _validate_range(value: float, schema: Object, path: str) -> list[FieldError]:
    """Checks that a number fits into the Go type of its format."""
    format_name = recognized_format(schema)
    if schema.get("type") == "integer":
        limit = 2**31 if format_name == "int32" else 2**63
        fits = -limit <= value < limit and not value % 1
    else:
        fits = format_name != "float" or abs(value) <= FLOAT32_MAX
    if fits:
        return []
    detail = f"with format {format_name}" if format_name else "(default format)"
    return [invalid("<nil>", "", f"Checked value must be of type {schema['type']} {detail} in {path}")]


def _validate_multiple(value: float, factor: float, path: str) -> list[FieldError]:
    if factor <= 0:
        return [invalid(path, factor, f"factor MultipleOf declared for {path} must be positive: {go_text(factor)}")]
    is_multiple = value % factor == 0 if type(value) is int else _is_whole(value / factor)
    return [] if is_multiple else [body_error(path, value, f"should be a multiple of {go_text(factor)}")]


def _bound(schema: Object, keyword: str, value: float) -> float | None:
    """Returns a numeric keyword. For an integer value, upstream drops its fraction."""
    bound: float | None = schema.get(keyword)
    return int(bound) if bound is not None and type(value) is int else bound


def _validate_number(value: float, schema: Object, path: str) -> list[FieldError]:
    problems = _validate_range(value, schema, path)
    most = _bound(schema, "maximum", value)
    least = _bound(schema, "minimum", value)
    if (factor := _bound(schema, "multipleOf", value)) is not None:
        problems += _validate_multiple(value, factor, path)
    if most is not None:
        below = schema.get("exclusiveMaximum")
        if value > most or (below and value == most):
            than = "less than" if below else "less than or equal to"
            problems.append(body_error(path, value, f"should be {than} {go_text(most)}"))
    if least is not None:
        above = schema.get("exclusiveMinimum")
        if value < least or (above and value == least):
            than = "greater than" if above else "greater than or equal to"
            problems.append(body_error(path, value, f"should be {than} {go_text(least)}"))
    return problems


def _validate_enum(value: Any, schema: Object, path: str) -> list[FieldError]:
    choices = schema.get("enum")
    if not choices:
        return []
    # Null never matches, even if it is listed. The types are compared because True equals 1 in Python.
    if value is not None and any(choice == value and json_type(choice) == json_type(value) for choice in choices):
        return []
    texts = [choice if isinstance(choice, str) else show(choice) for choice in choices]
    return [not_supported(path, value, texts)]


def _validate_list(value: Sequence[Any], schema: Object, path: str, old: Any) -> list[FieldError]:
    problems = []
    items = schema.get("items") or {}
    if items:
        before = _old_items(schema, old)
        for index, item in enumerate(value):
            problems += validate(item, items, f"{path}[{index}]", before(item))
    fewest = schema.get("minItems")
    most = schema.get("maxItems")
    if fewest is not None and len(value) < fewest:
        problems.append(body_error(path, len(value), f"should have at least {fewest} items"))
    if most is not None and len(value) > most:
        problems.append(too_many(path, len(value), most))
    return problems


def _old_items(schema: Object, old: Any) -> Any:
    """Returns a function that finds an item's old value. Only the items of map lists can be correlated."""
    keys = schema.get("x-kubernetes-list-map-keys")
    if not keys or type(old) is not list:
        return lambda _item: ABSENT
    known = {_key(item, keys): item for item in old}
    return lambda item: known.get(_key(item, keys), ABSENT)


def _key(item: Any, keys: Sequence[str]) -> str:
    return show([item.get(name) for name in keys]) if type(item) is dict else ""


def _validate_object(value: Object, schema: Object, path: str, old: Any) -> list[FieldError]:
    count = len(value)
    prefix = f"{path}." if path else ""
    fewest = schema.get("minProperties")
    most = schema.get("maxProperties")
    problems = []
    if fewest is not None and count < fewest:
        problems.append(body_error(path, count, f"should have at least {fewest} properties"))
    if most is not None and count > most:
        problems.append(too_many(path, count, most))
    before = old if type(old) is dict else {}
    properties = schema.get("properties") or {}
    additional = schema.get("additionalProperties")
    for name in sorted(value):
        field = properties.get(name, additional)
        if field is False:
            problems.append(invalid(path, name, f"{path}.{name} in body is a forbidden property"))
        elif isinstance(field, dict) and name not in properties:
            problems += validate(value[name], field, prefix + name, before.get(name, ABSENT))
    for name, field in properties.items():
        if name in value:
            problems += validate(value[name], field, prefix + name, before.get(name, ABSENT))
    problems += [required(prefix + name) for name in schema.get("required") or () if name not in value]
    return problems


def _validate_junctors(value: Any, schema: Object, path: str) -> list[FieldError]:
    problems: list[FieldError] = []
    if choices := schema.get("anyOf"):
        results = [_validate_value(value, choice, path, ABSENT) for choice in choices]
        if all(results):
            problems += [
                junctor_error(f'"{path}" must validate at least one schema (anyOf)'),
                *closest_match_errors(value, choices, results),
            ]
    if choices := schema.get("oneOf"):
        results = [_validate_value(value, choice, path, ABSENT) for choice in choices]
        valid = sum(not result for result in results)
        if valid != 1:
            found = f"Found {valid} valid alternatives" if valid else "Found none valid"
            message = f'"{path}" must validate one and only one schema (oneOf). {found}'
            problems += [junctor_error(message), *([] if valid else closest_match_errors(value, choices, results))]
    if choices := schema.get("allOf"):
        results = [_validate_value(value, choice, path, ABSENT) for choice in choices]
        failed = sum(bool(result) for result in results)
        problems += [problem for result in results for problem in result]
        if failed:
            none = ". None validated" if failed == len(results) else ""
            problems.append(junctor_error(f'"{path}" must validate all the schemas (allOf){none}'))
    if (other := schema.get("not")) is not None and not _validate_value(value, other, path, ABSENT):
        problems.append(junctor_error(f'"{path}" must not validate the schema (not)'))
    return problems


def junctor_error(message: str) -> FieldError:
    """Builds an error for anyOf, oneOf, allOf or not, which has no field path."""
    return invalid("<nil>", "", message)


def closest_match_errors(value: Any, choices: list[Object], results: Sequence[list[FieldError]]) -> list[FieldError]:
    """Returns the errors of the first alternative that checks the most fields of the value."""
    fields = value if type(value) is dict else {}
    checked = [len(properties_of(choice).keys() & fields.keys()) for choice in choices]
    return results[checked.index(max(checked))]
