"""The values that a field of a kind can have, so that a check can reject a value that would never match."""

from collections.abc import Sequence

from kubesim.api import json_codec
from kubesim.api.meta import field
from kubesim.api.resources import Resource
from kubesim.api.stored import Object
from kubesim.api.types import enum_values, is_struct, shown, struct_of, underlying
from kubesim.phrases import join_names

# The schema has no enum for a condition's status, although the API conventions allow only these.
CONDITION_STATUSES = ("True", "False", "Unknown")
LISTED_MAX = 10


def allowed_values(
    resource: Resource, path: Sequence[str], definition: Object | None = None
) -> tuple[object, ...] | None:
    """The enum values of a field. None if the field has no enum, or does not exist.

    Args:
        resource: The kind.
        path: The field names and map keys, such as `("status", "phase")`. Lists are traversed implicitly.
        definition: The CustomResourceDefinition of a custom kind. The values of all its versions are allowed.
    """
    if definition is None:
        return _built_in_values(struct_of(resource.api_version, resource.kind), path)
    enums = [schema.get("enum") for schema in custom_field_schemas(definition, path)]
    if not enums or not all(enums):
        return None
    values = [value for enum in enums for value in enum or ()]
    return tuple(value for index, value in enumerate(values) if value not in values[:index])


def impossible_value(name: str, value: object, allowed: Sequence[object]) -> str:
    """The error message for a `value` of the field `name` that is not among `allowed`. It suggests the closest one."""
    import difflib

    by_text = {str(each).lower(): each for each in allowed}
    near = difflib.get_close_matches(str(value).lower(), by_text, n=1)
    suggestion = f"; did you mean {_quote(by_text[near[0]])}?" if near else ""
    choices = join_names(map(_quote, allowed), word="or", limit=LISTED_MAX)
    return f"{name} is never {_quote(value)}{suggestion} (it can be {choices})"


def custom_field_schemas(definition: Object, path: Sequence[str]) -> list[Object]:
    """A field's schema in each version of a CustomResourceDefinition that has it; {} where it can be anything."""
    roots = (field(version, "schema.openAPIV3Schema") or {} for version in definition["spec"]["versions"])
    return [schema for root in roots if (schema := _schema_at(root, path)) is not None]


def _schema_at(schema: Object, path: Sequence[str]) -> Object | None:
    for name in path:
        while "items" in schema:
            schema = schema["items"]
        child = (schema.get("properties") or {}).get(name, schema.get("additionalProperties"))
        if not isinstance(child, dict):
            return {} if child or schema.get("x-kubernetes-preserve-unknown-fields") else None
        schema = child
    return schema


def _built_in_values(type_: str, path: Sequence[str]) -> tuple[str, ...] | None:
    for name in path:
        type_ = underlying(_without_lists(type_))
        if type_.startswith("map["):
            type_ = type_.partition("]")[2]
        elif is_struct(type_) and (found := shown(type_).get(name)):
            type_ = found.type
        else:
            return None
    type_ = _without_lists(type_)
    return CONDITION_STATUSES if type_.endswith(".ConditionStatus") else enum_values(type_) or None


def _without_lists(type_: str) -> str:
    """`core.v1.Container` for `[]*core.v1.Container`."""
    return type_.lstrip("[]*")


def _quote(value: object) -> str:
    is_json = value is None or isinstance(value, str | bool | int | float)
    return json_codec.dumps(value).decode() if is_json else repr(value)
