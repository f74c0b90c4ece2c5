"""Validation of the OpenAPI schema in a CRD. Pure.

The schema must be structural (`structural_rules.py`), which makes pruning and defaulting possible. Its defaults must be
valid, and each list type must be atomic, set, or map with valid keys.
Left out: upstream accepts an int-or-string default of any type, and then rejects the objects that get it.
Upstream: pkg/apis/apiextensions/validation and pkg/apiserver/schema in k8s.io/apiextensions-apiserver.
"""

from collections.abc import Iterator
from typing import NamedTuple

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import forbidden, invalid, not_supported, required
from kubesim.apiserver.crd.cel_rules import has_rules, validate_rules
from kubesim.apiserver.crd.extensions import LIST_TYPE, MAP_KEYS
from kubesim.apiserver.crd.formats import recognized_format
from kubesim.apiserver.crd.structural import EMBEDDED, META_FIELDS, PRESERVE, prune, validate_at
from kubesim.apiserver.crd.structural_rules import validate_structural

TYPES = ("array", "boolean", "integer", "number", "object", "string")
NOT_SUPPORTED = ("id", "additionalItems", "patternProperties", "definitions", "dependencies", "$ref")
# These count as set even if they are false, 0 or empty.
SET_WHEN_EMPTY = ("$ref", "additionalItems", "additionalProperties", "default", "maxProperties", "minProperties", "not")
MAP_TYPE = "x-kubernetes-map-type"
# The Go names of the fields that are allowed at the root, as the error message lists them.
ROOT_FIELDS = (
    "Description", "Type", "Format", "Title", "Maximum", "ExclusiveMaximum", "Minimum", "ExclusiveMinimum", "MaxLength",
    "MinLength", "Pattern", "MaxItems", "MinItems", "UniqueItems", "MultipleOf", "Required", "Items", "Properties",
    "ExternalDocs", "Example", "XPreserveUnknownFields", "XValidations",
)  # fmt: skip
ROOT_NAMES = {PRESERVE, "x-kubernetes-validations"} | {f"{name[0].lower()}{name[1:]}" for name in ROOT_FIELDS}
LIST_TYPES = ("atomic", "set", "map")


class SchemaLocation(NamedTuple):
    """A position in a schema during validation."""

    path: str
    is_root: bool = False
    no_defaults: str = ""  # Why no default may be set here.
    in_metadata: bool = False

    def child(self, step: str) -> SchemaLocation:
        """Returns the location of a child schema."""
        return self._replace(path=f"{self.path}.{step}", is_root=False)


def validate_schema(schema: Object, path: str, *, has_status: bool, is_new: bool = True) -> list[FieldError]:
    """Validates the schema of one version. Its CEL rules are compiled only if it `is_new`."""
    problems = []
    if has_status and (kind := schema.get("type")) and kind != "object":
        message = 'only "object" is allowed as the type at the root of the schema if the status subresource is enabled'
        problems.append(invalid(f"{path}.type", kind, message))
    elif has_status and any(name not in ROOT_NAMES for name in schema if _is_set(schema, name)):
        message = f"only [{' '.join(ROOT_FIELDS)}] fields are allowed at the root of the schema"
        problems.append(invalid(path, schema, f"{message} if the status subresource is enabled"))
    if schema.get("nullable"):
        problems.append(forbidden(f"{path}.nullable", "nullable cannot be true at the root"))
    parts = list(_all_schemas(schema))
    if not any(_has_unsupported_keyword(part) for part in parts):
        problems += validate_structural(schema, path) or validate_defaults(schema, SchemaLocation(path, is_root=True))
    problems += _validate_recursively(schema, SchemaLocation(path, is_root=True))
    problems += validate_rules(schema, path)
    if not problems and any(part.get("$schema") for part in parts):
        problems.append(invalid(path, "", "OpenAPIV3Schema 'schema' is not supported"))
    if problems or not is_new or not has_rules(schema):
        return problems
    from kubesim.apiserver.crd.cel_compilation import validate_rule_expressions  # Loads CEL only when needed.

    return validate_rule_expressions(schema, path)


def unrecognized_formats(schema: Object) -> list[str]:
    """The formats in a schema that validation ignores."""
    return [part["format"] for part in _all_schemas(schema) if part.get("format") and not recognized_format(part)]


def non_scalar_set_item_types(schema: Object) -> list[str]:
    """The item types of the sets in a schema whose items are objects or lists."""
    items = [part.get("items") for part in _all_schemas(schema) if part.get("x-kubernetes-list-type") == "set"]
    return [item["type"] for item in items if isinstance(item, dict) and item.get("type") in ("array", "object")]


def has_defaults(schema: Object) -> bool:
    """Whether a schema has a default at any depth."""
    return any(_is_set(part, "default") for part in _all_schemas(schema))


def _all_schemas(schema: Object) -> Iterator[Object]:
    yield schema
    children = [schema.get(name) for name in ("items", "additionalProperties", "not")]
    children += (schema.get("properties") or {}).values()
    for name in ("allOf", "anyOf", "oneOf"):
        children += schema.get(name) or ()
    for child in children:
        if isinstance(child, dict):
            yield from _all_schemas(child)


def _has_unsupported_keyword(schema: Object) -> bool:
    if schema.get(PRESERVE) is False or schema.get("$schema") or isinstance(schema.get("items"), list):
        return True
    return bool(_forbidden_keywords(schema))


def _forbidden_keywords(schema: Object) -> list[str]:
    return [name for name in NOT_SUPPORTED if name in schema and _is_set(schema, name)]


def _is_set(schema: Object, keyword: str) -> bool:
    value = schema.get(keyword)
    return value is not None if keyword in SET_WHEN_EMPTY else bool(value)


def _validate_recursively(schema: Object, place: SchemaLocation) -> list[FieldError]:
    problems = _validate_keywords(schema, place)
    if schema.get("uniqueItems"):
        message = "uniqueItems cannot be set to true since the runtime complexity becomes quadratic"
        problems.append(forbidden(f"{place.path}.uniqueItems", message))
    additional = schema.get("additionalProperties")
    if additional is not None and additional is not True and schema.get("properties"):
        message = "additionalProperties and properties are mutual exclusive"
        problems.append(forbidden(f"{place.path}.additionalProperties", message))
    for part, where in _child_schemas(schema, place):
        problems += _validate_recursively(part, where)
    if schema.get(PRESERVE) is False:
        problems.append(invalid(f"{place.path}.{PRESERVE}", False, "must be true or undefined"))
    return problems + _validate_map_type(schema, place.path) + validate_list_type(schema, place.path)


def _child_schemas(schema: Object, place: SchemaLocation) -> list[tuple[Object, SchemaLocation]]:
    """The schemas inside a schema."""
    parts: list[tuple[Object, SchemaLocation]] = []
    if isinstance(additional := schema.get("additionalProperties"), dict):
        below = place.child("additionalProperties")
        if place.in_metadata:
            below = below._replace(no_defaults="inside additionalProperties applying to object metadata")
        parts.append((additional, below))
    for name, field in (schema.get("properties") or {}).items():
        below = place.child(f"properties[{name}]")
        if name in META_FIELDS and (place.is_root or schema.get(EMBEDDED)):
            below = below._replace(in_metadata=True)
            if place.is_root:
                below = below._replace(no_defaults=f"in top-level {name}")
        parts.append((field, below))
    if isinstance(schema.get("not"), dict):
        parts.append((schema["not"], place.child("not")))
    for name in ("allOf", "oneOf", "anyOf"):
        parts += [(part, place.child(f"{name}[{index}]")) for index, part in enumerate(schema.get(name) or ())]
    if isinstance(schema.get("items"), dict):
        parts.append((schema["items"], place.child("items")))
    return parts


def _validate_keywords(schema: Object, place: SchemaLocation) -> list[FieldError]:
    problems = []
    path = place.path
    kind = schema.get("type") or ""
    if kind and kind not in TYPES:
        problems.append(not_supported(f"{path}.type", kind, TYPES))
    if schema.get("default") is not None and place.no_defaults:
        problems.append(forbidden(f"{path}.default", f"must not be set {place.no_defaults}"))
    problems += [forbidden(f"{path}.{name}", f"{name} is not supported") for name in _forbidden_keywords(schema)]
    if kind == "null":
        problems.append(forbidden(f"{path}.type", "type cannot be set to null, use nullable as an alternative"))
    if schema.get("items") is not None and not isinstance(schema["items"], dict):
        problems.append(forbidden(f"{path}.items", "items must be a schema object and not an array"))
    if place.in_metadata and schema.get(EMBEDDED):
        problems.append(forbidden(f"{path}.{EMBEDDED}", "must not be used inside of resource meta"))
    return problems


def _validate_map_type(schema: Object, path: str) -> list[FieldError]:
    found = schema.get(MAP_TYPE)
    kind = schema.get("type") or ""
    if found is None:
        return []
    problems = []
    message = f"must be object if {MAP_TYPE} is specified"
    if not kind:
        problems.append(required(f"{path}.type", message))
    elif kind != "object":
        problems.append(invalid(f"{path}.type", kind, message))
    if found not in ("atomic", "granular"):
        problems.append(not_supported(f"{path}.{MAP_TYPE}", found, ("atomic", "granular")))
    return problems


def validate_defaults(schema: Object, place: SchemaLocation) -> list[FieldError]:
    """Validates the defaults in a schema. As upstream, it skips those inside the values of maps."""
    problems = []
    if schema.get("default") is not None:
        problems += _validate_default(schema, place)
    for part, where in _child_schemas(schema, place):
        if part is not schema.get("additionalProperties"):
            problems += validate_defaults(part, where)
    return problems


def _validate_default(schema: Object, place: SchemaLocation) -> list[FieldError]:
    path = f"{place.path}.default"
    value = schema["default"]
    unknown: list[str] = []
    if not place.in_metadata:  # The schema need not list the fields of metadata.
        prune(value, schema, unknown, is_resource=place.is_root or bool(schema.get(EMBEDDED)))
    problems = [invalid(path, value, "must not have unknown fields")] if unknown else []
    # The defaults of its fields do not count: `default: {}` lacks a required field even if that has a default.
    return problems + validate_at(path, value, schema)


def validate_list_type(schema: Object, path: str) -> list[FieldError]:
    """Validates the list type of a schema."""
    found = schema.get(LIST_TYPE)
    keys = schema.get(MAP_KEYS) or []
    kind = schema.get("type") or ""
    problems = []
    if found is not None and kind != "array":
        message = f"must be array if {LIST_TYPE} is specified"
        problems.append(invalid(f"{path}.type", kind, message) if kind else required(f"{path}.type", message))
    elif found == "set" and isinstance(schema.get("items"), dict):
        problems += _validate_atomic_items(schema["items"], path)
    if found is not None and found not in LIST_TYPES:
        problems.append(not_supported(f"{path}.{LIST_TYPE}", found, LIST_TYPES))
    if keys and found != "map":
        message = f"must be map if {MAP_KEYS} is non-empty"
        field = f"{path}.{LIST_TYPE}"
        problems.append(required(field, message) if found is None else invalid(field, found, message))
    if found == "map":
        problems += _validate_map_list_keys(schema, keys, path)
    return problems + (_validate_map_items(schema, keys, path) if found in ("set", "map") else [])


def _validate_atomic_items(items: Object, path: str) -> list[FieldError]:
    message = f"must be atomic as item of a list with {LIST_TYPE}=set"
    kind = items.get("type")
    list_type = items.get(LIST_TYPE)
    if kind == "array" and list_type not in (None, "atomic"):
        return [invalid(f"{path}.items.{LIST_TYPE}", list_type, message)]
    if kind == "object" and items.get(MAP_TYPE) != "atomic":
        return [invalid(f"{path}.items.{MAP_TYPE}", list_type, message)]
    return []


def _validate_map_list_keys(schema: Object, keys: list[str], path: str) -> list[FieldError]:
    problems = []
    if not keys:
        problems.append(required(f"{path}.{MAP_KEYS}", f"must not be empty if {LIST_TYPE} is map"))
    items = schema.get("items")
    if items is None:
        problems.append(required(f"{path}.items", f"must have a schema if {LIST_TYPE} is map"))
    if not isinstance(items, dict):
        return problems
    if items.get("type") != "object":
        message = f"must be object if parent array's {LIST_TYPE} is map"
        return [*problems, invalid(f"{path}.items.type", items.get("type", ""), message)]
    properties = items.get("properties") or {}
    for index, key in enumerate(keys):
        if key not in properties:
            problems.append(invalid(f"{path}.{MAP_KEYS}", keys, "entries must all be names of item properties"))
        elif properties[key].get("type") in ("array", "object"):
            message = f"must be a scalar type if parent array's {LIST_TYPE} is map"
            problems.append(invalid(f"{path}.items.properties[{key}].type", items["type"], message))
        if key in keys[:index]:
            problems.append(invalid(f"{path}.{MAP_KEYS}", keys, "must not contain duplicate entries"))
    return problems


def _validate_map_items(schema: Object, keys: list[str], path: str) -> list[FieldError]:
    """Items cannot be null, and their keys cannot be missing."""
    items = schema.get("items")
    if not isinstance(items, dict):
        return []
    problems = []
    if items.get("nullable"):
        message = f"cannot be nullable when {LIST_TYPE} is {schema[LIST_TYPE]}"
        problems.append(forbidden(f"{path}.items.nullable", message))
    for key in keys if schema[LIST_TYPE] == "map" else ():
        field = (items.get("properties") or {}).get(key)
        if field is None:
            continue
        where = f"{path}.items.properties[{key}]"
        message = f"this property is in {MAP_KEYS}, so it"
        if key not in (items.get("required") or ()) and field.get("default") is None:
            problems.append(required(f"{where}.default", f"{message} must have a default or be a required property"))
        if field.get("nullable"):
            problems.append(forbidden(f"{where}.nullable", f"{message} cannot be nullable"))
    return problems
