"""What the schema of a custom resource must satisfy before anything is validated with it. Pure.

It must be *structural*: every field has a type, and combined schemas (anyOf, not, …) mention only fields that are
declared outside of them. Only then can unknown fields be dropped and defaults be set, which must be valid themselves.
Lists say how they merge: as a whole, as a set, or as a map with keys.
Upstream: pkg/apis/apiextensions/validation and pkg/apiserver/schema in k8s.io/apiextensions-apiserver.
"""

from __future__ import annotations

from typing import NamedTuple

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import forbidden, invalid, not_supported, required
from kubesim.apiserver.crd.cel_validation import has_rules, validate_rules
from kubesim.apiserver.crd.structural import EMBEDDED, INT_OR_STRING, PRESERVE, default, prune, validate

TYPES = ("array", "boolean", "integer", "number", "object", "string")
NOT_SUPPORTED = ("id", "additionalItems", "patternProperties", "definitions", "dependencies", "$ref")
META_FIELDS = ("metadata", "kind", "apiVersion")
MAP_TYPE = "x-kubernetes-map-type"
# Go's names for what may stand at the root, in the words of the message.
ROOT_FIELDS = (
    "Description", "Type", "Format", "Title", "Maximum", "ExclusiveMaximum", "Minimum", "ExclusiveMinimum", "MaxLength",
    "MinLength", "Pattern", "MaxItems", "MinItems", "UniqueItems", "MultipleOf", "Required", "Items", "Properties",
    "ExternalDocs", "Example", "XPreserveUnknownFields", "XValidations",
)  # fmt: skip
ROOT_NAMES = {PRESERVE, "x-kubernetes-validations"} | {f"{name[0].lower()}{name[1:]}" for name in ROOT_FIELDS}
LIST_TYPE = "x-kubernetes-list-type"
MAP_KEYS = "x-kubernetes-list-map-keys"
MAP_TYPE = "x-kubernetes-map-type"
LIST_TYPES = ("atomic", "set", "map")


class Place(NamedTuple):
    """Where in a schema the walk is."""

    path: str
    is_root: bool = False
    no_defaults: str = ""  # Why no default may be set here.
    in_metadata: bool = False

    def below(self, step: str) -> Place:
        """A part of this schema."""
        return self._replace(path=f"{self.path}.{step}", is_root=False)


def validate_schema(schema: Object, path: str, *, has_status: bool) -> list[FieldError]:
    """All that is wrong with a version's schema."""
    problems = []
    if has_status and (kind := schema.get("type")) and kind != "object":
        words = 'only "object" is allowed as the type at the root of the schema if the status subresource is enabled'
        problems.append(invalid(f"{path}.type", kind, words))
    elif has_status and any(name not in ROOT_NAMES for name, value in schema.items() if value):
        words = f"only [{' '.join(ROOT_FIELDS)}] fields are allowed at the root of the schema"
        problems.append(invalid(path, schema, f"{words} if the status subresource is enabled"))
    if schema.get("nullable"):
        problems.append(forbidden(f"{path}.nullable", "nullable cannot be true at the root"))
    structural = validate_structural(schema, path) or validate_defaults(schema, path)
    problems += structural + _walk(schema, Place(path, is_root=True))
    problems += validate_rules(schema, path)
    if problems or not has_rules(schema):
        return problems
    from kubesim.apiserver.crd.cel_validation import rule_problems  # CEL is loaded by those who use it.

    return rule_problems(schema, path)


def _walk(schema: Object, place: Place) -> list[FieldError]:
    problems = _standard(schema, place)
    if schema.get("uniqueItems"):
        words = "uniqueItems cannot be set to true since the runtime complexity becomes quadratic"
        problems.append(forbidden(f"{place.path}.uniqueItems", words))
    additional = schema.get("additionalProperties")
    if additional is not None and additional is not True and schema.get("properties"):
        words = "additionalProperties and properties are mutual exclusive"
        problems.append(forbidden(f"{place.path}.additionalProperties", words))
    for part, where in _parts(schema, place):
        problems += _walk(part, where)
    if schema.get(PRESERVE) is False:
        problems.append(invalid(f"{place.path}.{PRESERVE}", False, "must be true or undefined"))
    return problems + _map_type(schema, place.path) + validate_list_type(schema, place.path)


def _parts(schema: Object, place: Place) -> list[tuple[Object, Place]]:
    """The schemas inside a schema."""
    parts: list[tuple[Object, Place]] = []
    if isinstance(additional := schema.get("additionalProperties"), dict):
        below = place.below("additionalProperties")
        if place.in_metadata:
            below = below._replace(no_defaults="inside additionalProperties applying to object metadata")
        parts.append((additional, below))
    for name, field in (schema.get("properties") or {}).items():
        below = place.below(f"properties[{name}]")
        if name in META_FIELDS and (place.is_root or schema.get(EMBEDDED)):
            below = below._replace(in_metadata=True)
            if place.is_root:
                below = below._replace(no_defaults=f"in top-level {name}")
        parts.append((field, below))
    if isinstance(schema.get("not"), dict):
        parts.append((schema["not"], place.below("not")))
    for name in ("allOf", "oneOf", "anyOf"):
        parts += [(part, place.below(f"{name}[{index}]")) for index, part in enumerate(schema.get(name) or ())]
    if isinstance(schema.get("items"), dict):
        parts.append((schema["items"], place.below("items")))
    return parts


def _standard(schema: Object, place: Place) -> list[FieldError]:
    problems = []
    path = place.path
    kind = schema.get("type") or ""
    if kind and kind not in TYPES:
        problems.append(not_supported(f"{path}.type", kind, TYPES))
    if schema.get("default") is not None and place.no_defaults:
        problems.append(forbidden(f"{path}.default", f"must not be set {place.no_defaults}"))
    problems += [forbidden(f"{path}.{name}", f"{name} is not supported") for name in NOT_SUPPORTED if schema.get(name)]
    if kind == "null":
        problems.append(forbidden(f"{path}.type", "type cannot be set to null, use nullable as an alternative"))
    if schema.get("items") is not None and not isinstance(schema["items"], dict):
        problems.append(forbidden(f"{path}.items", "items must be a schema object and not an array"))
    if place.in_metadata and schema.get(EMBEDDED):
        problems.append(forbidden(f"{path}.{EMBEDDED}", "must not be used inside of resource meta"))
    return problems


def _map_type(schema: Object, path: str) -> list[FieldError]:
    found = schema.get(MAP_TYPE)
    kind = schema.get("type") or ""
    if found is None:
        return []
    problems = []
    words = f"must be object if {MAP_TYPE} is specified"
    if not kind:
        problems.append(required(f"{path}.type", words))
    elif kind != "object":
        problems.append(invalid(f"{path}.type", kind, words))
    if found not in ("atomic", "granular"):
        problems.append(not_supported(f"{path}.{MAP_TYPE}", found, ("atomic", "granular")))
    return problems


def validate_defaults(schema: Object, path: str) -> list[FieldError]:
    """What is wrong with the defaults in a schema."""
    problems = []
    if schema.get("default") is not None:
        problems += _default(schema, f"{path}.default")
    if isinstance(schema.get("items"), dict):
        problems += validate_defaults(schema["items"], f"{path}.items")
    for name, field in (schema.get("properties") or {}).items():
        problems += validate_defaults(field, f"{path}.properties[{name}]")
    if isinstance(additional := schema.get("additionalProperties"), dict):
        problems += validate_defaults(additional, f"{path}.additionalProperties")
    return problems


def _default(schema: Object, path: str) -> list[FieldError]:
    value = schema["default"]
    unknown: list[str] = []
    prune(value, schema, unknown, is_resource=bool(schema.get(EMBEDDED)))
    if unknown:
        return [invalid(path, value, "must not have unknown fields")]
    problems = validate(default(value, schema), schema)
    return [problem._replace(field=_at(path, problem.field)) for problem in problems]


def _at(path: str, field: str) -> str:
    if field in ("", "<nil>"):
        return path
    return path + field if field.startswith("[") else f"{path}.{field}"


def validate_list_type(schema: Object, path: str) -> list[FieldError]:
    """What is wrong with the list type of a schema."""
    found = schema.get(LIST_TYPE)
    keys = schema.get(MAP_KEYS) or []
    kind = schema.get("type") or ""
    problems = []
    if found is not None and kind != "array":
        words = f"must be array if {LIST_TYPE} is specified"
        problems.append(invalid(f"{path}.type", kind, words) if kind else required(f"{path}.type", words))
    elif found == "set":
        problems += _atomic_items(schema.get("items") or {}, path)
    if found is not None and found not in LIST_TYPES:
        problems.append(not_supported(f"{path}.{LIST_TYPE}", found, LIST_TYPES))
    if keys and found != "map":
        words = f"must be map if {MAP_KEYS} is non-empty"
        field = f"{path}.{LIST_TYPE}"
        problems.append(required(field, words) if found is None else invalid(field, found, words))
    if found == "map":
        problems += _map_list(schema, keys, path)
    return problems + (_map_items(schema, keys, path) if found in ("set", "map") else [])


def _atomic_items(items: Object, path: str) -> list[FieldError]:
    words = f"must be atomic as item of a list with {LIST_TYPE}=set"
    kind = items.get("type")
    list_type = items.get(LIST_TYPE)
    if kind == "array" and list_type not in (None, "atomic"):
        return [invalid(f"{path}.items.{LIST_TYPE}", list_type, words)]
    if kind == "object" and items.get(MAP_TYPE) != "atomic":
        return [invalid(f"{path}.items.{MAP_TYPE}", list_type, words)]
    return []


def _map_list(schema: Object, keys: list[str], path: str) -> list[FieldError]:
    problems = []
    if not keys:
        problems.append(required(f"{path}.{MAP_KEYS}", f"must not be empty if {LIST_TYPE} is map"))
    items = schema.get("items")
    if items is None:
        problems.append(required(f"{path}.items", f"must have a schema if {LIST_TYPE} is map"))
    if not isinstance(items, dict):
        return problems
    if items.get("type") != "object":
        words = f"must be object if parent array's {LIST_TYPE} is map"
        return [*problems, invalid(f"{path}.items.type", items.get("type", ""), words)]
    properties = items.get("properties") or {}
    for index, key in enumerate(keys):
        if key not in properties:
            problems.append(invalid(f"{path}.{MAP_KEYS}", keys, "entries must all be names of item properties"))
        elif properties[key].get("type") in ("array", "object"):
            words = f"must be a scalar type if parent array's {LIST_TYPE} is map"
            problems.append(invalid(f"{path}.items.properties[{key}].type", items["type"], words))
        if key in keys[:index]:
            problems.append(invalid(f"{path}.{MAP_KEYS}", keys, "must not contain duplicate entries"))
    return problems


def _map_items(schema: Object, keys: list[str], path: str) -> list[FieldError]:
    """Items cannot be null, and their keys cannot be missing."""
    items = schema.get("items")
    if not isinstance(items, dict):
        return []
    problems = []
    if items.get("nullable"):
        words = f"cannot be nullable when {LIST_TYPE} is {schema[LIST_TYPE]}"
        problems.append(forbidden(f"{path}.items.nullable", words))
    for key in keys if schema[LIST_TYPE] == "map" else ():
        field = (items.get("properties") or {}).get(key)
        if field is None:
            continue
        where = f"{path}.items.properties[{key}]"
        words = f"this property is in {MAP_KEYS}, so it"
        if key not in (items.get("required") or ()) and field.get("default") is None:
            problems.append(required(f"{where}.default", f"{words} must have a default or be a required property"))
        if field.get("nullable"):
            problems.append(forbidden(f"{where}.nullable", f"{words} cannot be nullable"))
    return problems


# When is a schema structural? Pure.
#
# Every object field and list item has a type, and anyOf, allOf, oneOf and not speak only of what is specified outside
# of them. Upstream: pkg/apiserver/schema in k8s.io/apiextensions-apiserver (validation.go, complete.go).

ROOT = "root"
ITEM = "item"
FIELD = "field"
EMPTY_TYPE = {
    ROOT: "must not be empty at the root",
    ITEM: "must not be empty for specified array items",
    FIELD: "must not be empty for specified object fields",
}
INT_OR_STRING_CHOICE = [{"type": "integer"}, {"type": "string"}]
# Keyword → what must be said of it inside of logic.
MUST_BE = {
    "type": "empty", "additionalProperties": "undefined", "default": "undefined", "title": "empty",
    "description": "empty", "nullable": "false", "externalDocs": "undefined", PRESERVE: "false", EMBEDDED: "false",
    INT_OR_STRING: "false", "x-kubernetes-list-map-keys": "empty", "x-kubernetes-list-type": "undefined",
    "x-kubernetes-map-type": "undefined", "x-kubernetes-validations": "empty",
}  # fmt: skip


def validate_structural(schema: Object, path: str) -> list[FieldError]:
    """Why a schema is not structural, in alphabetical order."""
    return sorted(_invariants(schema, ROOT, path) + _completeness(schema, schema, path, path), key=str)


def _invariants(schema: Object, level: str, path: str) -> list[FieldError]:
    problems = []
    items = schema.get("items")
    kind = schema.get("type") or ""
    if kind == "array" and items is None:
        problems.append(required(f"{path}.items", "must be specified"))
    if isinstance(items, dict):
        problems += _invariants(items, ITEM, f"{path}.items")
    for name, field in (schema.get("properties") or {}).items():
        problems += _invariants(field, FIELD, f"{path}.properties[{name}]")
    additional = schema.get("additionalProperties")
    if additional is not None and level == ROOT:
        problems.append(forbidden(f"{path}.additionalProperties", "must not be used at the root"))
    if isinstance(additional, dict):
        problems += _invariants(additional, FIELD, f"{path}.additionalProperties")
    if schema.get(INT_OR_STRING):
        problems += [invalid(f"{path}.{name}", True, f"must be false if {INT_OR_STRING} is true")
                     for name in (PRESERVE, EMBEDDED) if schema.get(name)]  # fmt: skip
    problems += _logic(schema, path, skips=True)
    return problems + _types(schema, level, kind, path) + _metadata(schema, level, path)


def _types(schema: Object, level: str, kind: str, path: str) -> list[FieldError]:
    problems = []
    words = f"must be object if {EMBEDDED} is true"
    if schema.get(EMBEDDED) and kind != "object":
        problems.append(invalid(f"{path}.type", kind, words) if kind else required(f"{path}.type", words))
    elif not kind and not schema.get(INT_OR_STRING) and not schema.get(PRESERVE):
        problems.append(required(f"{path}.type", EMPTY_TYPE[level]))
    if schema.get(EMBEDDED) and schema.get("additionalProperties") is not None:
        problems.append(forbidden(f"{path}.additionalProperties", f"must not be used if {EMBEDDED} is set"))
    if level == ROOT and kind and kind != "object":
        problems.append(invalid(f"{path}.type", kind, "must be object at the root"))
    return problems


def _metadata(schema: Object, level: str, path: str) -> list[FieldError]:
    """apiVersion, kind and metadata have types of their own; a schema may only restrict names."""
    properties = schema.get("properties") or {}
    problems = []
    if level == ROOT or schema.get(EMBEDDED):
        problems += [
            invalid(f"{path}.properties[{name}].type", properties[name].get("type", ""), f"must be {kind}")
            for name, kind in (("kind", "string"), ("apiVersion", "string"), ("metadata", "object"))
            if name in properties and properties[name].get("type") != kind
        ]
    if level == ROOT and (metadata := properties.get("metadata")):
        rest = {name for name, value in metadata.items() if value and name not in ("type", "default", "properties")}
        if rest or set(metadata.get("properties") or {}) - {"name", "generateName"}:
            words = "must not specify anything other than name and generateName, but metadata is implicitly specified"
            problems.append(forbidden(f"{path}.properties[metadata]", words))
    if schema.get(EMBEDDED) and not schema.get(PRESERVE) and not properties:
        words = f"must not be empty if {EMBEDDED} is true without {PRESERVE}"
        problems.append(required(f"{path}.properties", words))
    return problems


def _logic(schema: Object, path: str, *, skips: bool = False) -> list[FieldError]:
    """What is wrong with the logic in a schema; `skips`: the one way to write int-or-string is no logic."""
    problems = []
    for name in ("anyOf", "allOf", "oneOf"):
        parts = schema.get(name) or []
        if skips and name == "anyOf" and parts == INT_OR_STRING_CHOICE:
            continue
        for index, part in enumerate(parts):
            first = skips and name == "allOf" and index == 0
            problems += _nested(part, f"{path}.{name}[{index}]", skips=first)
    if isinstance(schema.get("not"), dict):
        problems += _nested(schema["not"], f"{path}.not")
    return problems + (_pattern(schema["pattern"], path) if schema.get("pattern") else [])


def _pattern(pattern: str, path: str) -> list[FieldError]:
    from kubesim.api import regexp  # Most clusters have no patterns, and need not wait for it.

    try:
        regexp.compile(pattern)
    except regexp.PatternError as error:
        return [invalid(f"{path}.pattern", pattern, f"must be a valid regular expression, but isn't: {error}")]
    return []


def _nested(schema: Object, path: str, *, skips: bool = False) -> list[FieldError]:
    """What may not be inside of logic."""
    problems = _logic(
        {**schema, "anyOf": []} if skips and schema.get("anyOf") == INT_OR_STRING_CHOICE else schema, path
    )
    if isinstance(schema.get("items"), dict):
        problems += _nested(schema["items"], f"{path}.items")
    properties = schema.get("properties") or {}
    for name, field in properties.items():
        problems += _nested(field, f"{path}.properties[{name}]")
    problems += [forbidden(f"{path}.{name}", f"must be {state} to be structural")
                 for name, state in MUST_BE.items() if schema.get(name)]  # fmt: skip
    if "metadata" in properties:
        problems.append(forbidden(f"{path}.properties[metadata]", "must not be specified in a nested context"))
    return problems


def _completeness(logic: Object, schema: Object, path: str, logic_path: str) -> list[FieldError]:
    """What the logic of a schema speaks of must be specified outside of it."""
    problems = []
    for name in ("anyOf", "allOf", "oneOf"):
        for index, part in enumerate(logic.get(name) or ()):
            problems += _covered(part, schema, path, f"{logic_path}.{name}[{index}]")
    if isinstance(logic.get("not"), dict):
        problems += _covered(logic["not"], schema, path, f"{logic_path}.not")
    if logic is schema:
        if isinstance(schema.get("items"), dict):
            problems += _completeness(schema["items"], schema["items"], f"{path}.items", f"{path}.items")
        for name, field in (schema.get("properties") or {}).items():
            where = f"{path}.properties[{name}]"
            problems += _completeness(field, field, where, where)
        if isinstance(additional := schema.get("additionalProperties"), dict):
            where = f"{path}.additionalProperties"
            problems += _completeness(additional, additional, where, where)
    return problems


def _covered(logic: Object, schema: Object, path: str, logic_path: str) -> list[FieldError]:
    problems = _completeness(logic, schema, path, logic_path) if logic is not schema else []
    if isinstance(items := logic.get("items"), dict):
        where = f"{logic_path}.items"
        if isinstance(schema.get("items"), dict):
            problems += _covered(items, schema["items"], f"{path}.items", where)
        else:
            problems.append(required(f"{path}.items", f"because it is defined in {where}"))
    for name, field in (logic.get("properties") or {}).items():
        where = f"{logic_path}.properties[{name}]"
        known = (schema.get("properties") or {}).get(name)
        if known is None:
            problems.append(required(f"{path}.properties[{name}]", f"because it is defined in {where}"))
        else:
            problems += _covered(field, known, f"{path}.properties[{name}]", where)
    return problems
