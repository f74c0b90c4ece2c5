"""Validates the field paths in checks, such as `status.conditions[Ready].status`, and the values that they expect.

A nonexistent field or an impossible value never matches, so a `never` expectation on it would always pass. Both are
therefore validated against the schema before a run.
"""

import re
from collections.abc import Iterator
from typing import Any, NamedTuple

from kubesim.api.resources import Resource
from kubesim.api.schema import Schema
from kubesim.api.schema.allowed_values import allowed_values, impossible_value
from kubesim.api.schema.condition_types import misspelt_condition, misspelt_reason
from kubesim.api.schema.node import ANY, BOOL, INT32, INT64, LIST, MAP, OBJECT, SCHEMA_OR_OTHER, STRING, Node
from kubesim.history.where import (
    AGES,
    ANY_OF,
    ORDERS,
    QUANTIFIERS,
    STEP,
    TESTS,
    CheckError,
    amount,
    is_reference,
    is_tests,
    target_of,
)
from kubesim.kubectl.command import unknown

PART = r"[^.\[\]]+(?:\[[^\[\]]+\])*"
PATH = re.compile(rf"{PART}(?:\.{PART})*")
JSONPATH_SELECTOR = re.compile(r"""\[[-*?'"]""")
CONDITIONS = ("status", "conditions")
TYPE_NAMES = {
    STRING: "string", BOOL: "boolean", INT32: "number", INT64: "number", LIST: "list", MAP: "mapping", OBJECT: "mapping"
}  # fmt: skip
# The types that can pass each test.
TESTED_TYPES = {
    **dict.fromkeys(ORDERS, ("number", "string")),
    **dict.fromkeys((*AGES, "matches"), ("string",)),
    **dict.fromkeys(QUANTIFIERS, ("list",)),
    "contains": ("string", "list"),
    "partOf": ("mapping",),
}


class Field(NamedTuple):
    """A field of a kind. `names` is its path without the selectors of list elements; `node` is None for any value."""

    resource: Resource
    names: tuple[str, ...]
    node: Node | None

    @property
    def type(self) -> str:
        """Its type in words; "" if it has several forms, as a quantity has."""
        return TYPE_NAMES.get(self.node.kind, "") if self.node else ""

    @property
    def element(self) -> Field:
        """An element of this list."""
        return self._replace(node=self.node.item if self.node else None)


def problem_with(path: str, wanted: Any, resource: Resource, schema: Schema) -> str:
    """Describes why an entry of a `where` that has been parsed can never match; "" if it can."""
    root = Field(resource, (), schema.kind(resource.api_version, resource.kind))
    try:
        return next(_Validator(root, schema).problems_in({path: wanted}, root), "")
    except CheckError as error:
        return str(error)


class _Validator(NamedTuple):
    """Follows the structure of a `where`. Its methods raise CheckError for an invalid path."""

    root: Field
    schema: Schema

    def problems_in(self, where: dict[str, Any], parent: Field) -> Iterator[str]:
        for path, wanted in where.items():
            if path == ANY_OF:
                yield from (problem for each in wanted for problem in self.problems_in(each, parent))
            else:
                yield from self._problems_with(wanted, _field_at(str(path), parent))

    def _problems_with(self, wanted: Any, field: Field) -> Iterator[str]:
        if is_reference(wanted):
            other = target_of(wanted["get"])[0] if "get" in wanted else self.root.resource
            if problem := problem_with(wanted["field"], None, other, self.schema):
                yield problem
        elif is_tests(wanted):
            for name, operand in wanted.items():
                yield from self._problems_with_test(name, operand, field)
        else:
            yield from _problems_with_value(wanted, field)

    def _problems_with_test(self, name: str, operand: Any, field: Field) -> Iterator[str]:
        if field.type and field.type not in TESTED_TYPES.get(name, (field.type,)):
            advice = "; use contains or some" if field.type == "list" else ""
            yield f"this field is a {field.type}, but {name} tests only a {' or a '.join(TESTED_TYPES[name])}{advice}"
        elif name in QUANTIFIERS:
            yield from self.problems_in(operand, field.element)
        elif name == "oneOf":
            yield from (problem for each in operand for problem in self._problems_with_choice(each, field))
        elif name == "not" or is_reference(operand):
            yield from self._problems_with(operand, field)
        elif name == "contains" and field.type == "list":
            yield from self._problems_with_choice(operand, field.element)
        elif name in ("contains", "matches") and (allowed := allowed_values(field.resource, field.names)):
            pattern = str(operand) if name == "matches" else re.escape(str(operand))
            if not any(re.search(pattern, str(each)) for each in allowed):
                yield impossible_value("this field", operand, allowed)

    def _problems_with_choice(self, wanted: Any, field: Field) -> Iterator[str]:
        """In `oneOf` and `contains`, a number matches the same amount as text."""
        if amount(wanted) is None or field.type not in ("string", "number"):
            yield from self._problems_with(wanted, field)


def _field_at(path: str, field: Field) -> Field:
    """The field at a path below another one. Raises CheckError if there is none."""
    if JSONPATH_SELECTOR.search(path):
        raise CheckError("this is not JSONPath; write [NAME] or [0] for one element, or test with some or every")
    if PATH.fullmatch(path) is None:
        raise CheckError("expected a path such as status.conditions[Ready].status")
    advice = ""
    for name, chosen in STEP.findall(path):
        node = field.node
        if node is None or node.kind in (ANY, SCHEMA_OR_OTHER):
            return field._replace(names=(), node=None)
        if node.kind not in (OBJECT, LIST, MAP):
            raise CheckError(f"a value of type {node.go_type} has no fields{advice}")
        if node.kind == LIST:
            if name:
                raise CheckError(f"select a list element with […] before .{name}")
            if field.names == CONDITIONS and (problem := misspelt_condition(field.resource.kind, chosen)):
                raise CheckError(problem)
            field = field.element
            continue
        if node.kind == MAP:
            advice = "; put a key with dots in brackets, as in metadata.labels[app.kubernetes.io/name]"
        inner = node.item if node.kind == MAP else node.child(name or chosen)
        if inner is None:
            raise CheckError(unknown(f'field "{name or chosen}"', name or chosen, sorted(node.fields)))
        field = Field(field.resource, (*field.names, name or chosen), inner)
    return field


def _problems_with_value(value: Any, field: Field) -> Iterator[str]:
    """Yields the reasons why a field never equals a value."""
    node = field.node
    if value is None or node is None or node.kind in (ANY, SCHEMA_OR_OTHER):
        return
    if isinstance(value, dict):
        known = list(node.fields) if node.kind == OBJECT else []
        strangers = [name for name in value if name not in known and node.kind != MAP]
        yield from (unknown(f"test {name!r}", str(name), [*TESTS, *known]) for name in strangers)
    elif isinstance(value, list) and field.type == "list":
        yield from (problem for each in value for problem in _problems_with_value(each, field.element))
    elif problem := _wrong_type(value, field.type):
        yield problem
    elif field.names == (*CONDITIONS, "type"):
        yield from filter(None, [misspelt_condition(field.resource.kind, value)])
    elif field.names[-1:] == ("reason",) and field.names[0] in ("status", "reason"):  # Not a label or a key of `data`.
        yield from filter(None, [misspelt_reason(str(value))])
    elif (allowed := allowed_values(field.resource, field.names)) and value not in allowed:
        yield impossible_value("this field", value, allowed)


def _wrong_type(value: Any, type_: str) -> str:
    """Describes a value of another type than the field's. In YAML, False is a boolean and "False" a string."""
    if isinstance(value, list):
        return "this field is not a list; for alternatives, write {oneOf: [a, b]}"
    if type_ == "mapping":
        return "this is a mapping, which never equals a single value; add one of its fields to the path"
    if type_ == "list":
        return "this is a list, which never equals a single value; test it with contains or some"
    if isinstance(value, bool) and type_ == "string":
        return f'this field is a string, but {value} without quotes is not; write "{value}"'
    if isinstance(value, int | float) and type_ == "string":
        return f'this field is a string, but {value} without quotes is a number; write "{value}"'
    if isinstance(value, str) and type_ == "boolean":
        return f'this field is a boolean, but "{value}" in quotes is a string; remove the quotes'
    if isinstance(value, str) and type_ == "number":
        return f'this field is a number, but "{value}" in quotes is a string'
    return ""
