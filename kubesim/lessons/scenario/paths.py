"""Validates the field paths in checks, such as `status.conditions[Ready].status`.

A path to a nonexistent field never matches, so a `never` expectation on it would always pass. Paths are therefore
validated against the schema before a run.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

from kubesim.api.resources import Resource
from kubesim.api.schema import Schema
from kubesim.api.schema.node import ANY, BOOL, INT32, INT64, LIST, MAP, OBJECT, SCHEMA_OR_OTHER, STRING
from kubesim.history.where import ANY_OF, QUANTIFIERS, STEP, CheckError, is_reference, target_of
from kubesim.kubectl.command import unknown

PART = r"[^.\[\]]+(?:\[[^\[\]]+\])*"
PATH = re.compile(rf"{PART}(?:\.{PART})*")
JSONPATH_SELECTOR = re.compile(r"""\[[-*?'"]""")


def problem_with(path: str, wanted: Any, resource: Resource, schema: Schema) -> str:
    """Describes what is wrong with a path or its expected value; "" if both are valid.

    The fields of custom resources are unknown and are not checked.
    """
    for field, value, owner in _comparisons(path, wanted, resource):
        try:
            kind = _kind_at(field, owner, schema)
        except CheckError as error:
            return str(error)
        if problem := _problem_with_value(value.get("not") if isinstance(value, dict) else value, kind):
            return problem
    return ""


def warning_about(path: str, wanted: Any, resource: Resource, schema: Schema) -> str:
    """Describes why a test that `problem_with` accepts never matches, or returns "". Such files must still load."""
    for field, value, owner in _comparisons(path, wanted, resource):
        if JSONPATH_SELECTOR.search(field):
            return "this is not JSONPath; write [NAME] or [0] for one element, or test the list with some or every"
        if warning := _warning_about_value(value, _kind_at(field, owner, schema)):
            return warning
    return ""


def _comparisons(path: str, wanted: Any, resource: Resource) -> Iterator[tuple[str, Any, Resource]]:
    """Yields each path in an entry of `where`, with its expected value and the kind of its object."""
    if path == ANY_OF:
        for where in wanted:
            for key, value in where.items():
                yield from _comparisons(str(key), value, resource)
    else:
        yield path, wanted, resource
        yield from _comparisons_inside(path, wanted, resource)


def _comparisons_inside(path: str, wanted: Any, resource: Resource) -> Iterator[tuple[str, Any, Resource]]:
    """Yields the paths inside tests: paths into list elements, and references to other fields."""
    if is_reference(wanted):
        yield wanted["field"], None, target_of(wanted["get"])[0] if "get" in wanted else resource
        return
    for name, operand in wanted.items() if isinstance(wanted, dict) else ():
        if name not in QUANTIFIERS or not isinstance(operand, dict):
            yield from _comparisons_inside(path, operand, resource)
            continue
        for where in (operand, *operand.get(ANY_OF, ())):
            for key, value in where.items():
                if key != ANY_OF:
                    yield from _comparisons(f"{path}[0].{key}", value, resource)


def _kind_at(path: str, resource: Resource, schema: Schema) -> str:
    """The type of a field. Raises CheckError if there is no such field."""
    if PATH.fullmatch(path) is None:
        raise CheckError("expected a path such as status.conditions[Ready].status")
    node = schema.kind(resource.api_version, resource.kind)
    advice = ""
    for name, chosen in STEP.findall(path):
        if node is None or node.kind in (ANY, SCHEMA_OR_OTHER):
            return ANY
        if node.kind not in (OBJECT, LIST, MAP):
            raise CheckError(f"a value of type {node.go_type} has no fields{advice}")
        if node.kind == LIST and name:
            raise CheckError(f"select a list element with […] before .{name}")
        if node.kind == MAP:
            advice = "; put a key with dots in brackets, as in metadata.labels[app.kubernetes.io/name]"
        inner = node.item if node.kind in (LIST, MAP) else node.child(name or chosen)
        if inner is None:
            raise CheckError(unknown(f'field "{name or chosen}"', name or chosen, sorted(node.fields)))
        node = inner
    return ANY if node is None else node.kind


def _warning_about_value(value: Any, kind: str) -> str:
    if isinstance(value, dict):
        choices = value["oneOf"] if isinstance(value.get("oneOf"), list) else []
        booleans = [each for each in choices if isinstance(each, bool)]  # A number matches the same amount as text.
        return _problem_with_value(booleans[0], kind) if booleans else _warning_about_value(value.get("not"), kind)
    if isinstance(value, list) and kind in (STRING, BOOL, INT32, INT64):
        return "this field is not a list; for alternatives, write {oneOf: [a, b]}"
    if isinstance(value, str | int | float) and kind in (OBJECT, MAP):
        return "this is a mapping, which never equals a single value; add one of its fields to the path"
    if isinstance(value, str | int | float) and kind == LIST:
        return "this is a list, which never equals a single value; test it with contains or some"
    return ""


def _problem_with_value(value: Any, kind: str) -> str:
    """Reports a value of the wrong type, which never matches. In YAML, False is a boolean and "False" a string."""
    if isinstance(value, bool) and kind == STRING:
        return f'this field is a string, but {value} without quotes is not; write "{value}"'
    if isinstance(value, int | float) and kind == STRING:
        return f'this field is a string, but {value} without quotes is a number; write "{value}"'
    if isinstance(value, str) and kind == BOOL:
        return f'this field is a boolean, but "{value}" in quotes is a string; remove the quotes'
    if isinstance(value, str) and kind in (INT32, INT64):
        return f'this field is a number, but "{value}" in quotes is a string'
    return ""
