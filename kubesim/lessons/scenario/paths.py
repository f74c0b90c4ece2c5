"""Validates the field paths in checks, such as `status.conditions[Ready].status`.

A path to a nonexistent field never matches, so a `never` expectation on it would always pass. Paths are therefore
validated against the schema before a run.
"""

from __future__ import annotations

import re
from typing import Any

from kubesim.api.resources import Resource
from kubesim.api.schema import Schema
from kubesim.api.schema.node import ANY, BOOL, INT32, INT64, LIST, MAP, OBJECT, SCHEMA_OR_OTHER, STRING
from kubesim.history.where import ANY_OF, QUANTIFIERS, STEP, is_reference, target_of
from kubesim.kubectl.command import unknown

PART = r"[^.\[\]]+(?:\[[^\[\]]+\])*"
PATH = re.compile(rf"{PART}(?:\.{PART})*")


def problem_with(path: str, wanted: Any, resource: Resource, schema: Schema) -> str:
    """Describes what is wrong with a path or its expected value; "" if both are valid.

    The fields of custom resources are unknown and are not checked.
    """
    if path == ANY_OF:
        problems = (problem_with(str(key), each[key], resource, schema) for each in wanted for key in each)
        return next(filter(None, problems), "")
    return _problem_with_path(path, wanted, resource, schema) or _problem_inside(path, wanted, resource, schema)


def _problem_inside(path: str, wanted: Any, resource: Resource, schema: Schema) -> str:
    """Validates the paths inside tests: paths into list elements, and references to other fields."""
    if is_reference(wanted):
        other = target_of(wanted["get"])[0] if "get" in wanted else resource
        return _problem_with_path(wanted["field"], None, other, schema)
    problems = []
    for name, operand in wanted.items() if isinstance(wanted, dict) else ():
        if name in QUANTIFIERS and isinstance(operand, dict):
            for where in (operand, *operand.get(ANY_OF, ())):
                paths = (key for key in where if key != ANY_OF)
                problems += [problem_with(f"{path}[0].{key}", where[key], resource, schema) for key in paths]
        else:
            problems.append(_problem_inside(path, operand, resource, schema))
    return next(filter(None, problems), "")


def _problem_with_path(path: str, wanted: Any, resource: Resource, schema: Schema) -> str:
    if PATH.fullmatch(path) is None:
        return "expected a path such as status.conditions[Ready].status"
    node = schema.kind(resource.api_version, resource.kind)
    for name, chosen in STEP.findall(path):
        if node is None or node.kind in (ANY, SCHEMA_OR_OTHER):
            return ""
        if node.kind not in (OBJECT, LIST, MAP):
            return f"a value of type {node.go_type} has no fields"
        if node.kind == LIST and name:
            return f"select a list element with […] before .{name}"
        inner = node.item if node.kind in (LIST, MAP) else node.child(name or chosen)
        if inner is None:
            return unknown(f'field "{name or chosen}"', name or chosen, sorted(node.fields))
        node = inner
    return "" if node is None else _problem_with_value(wanted, node.kind)


def _problem_with_value(value: Any, kind: str) -> str:
    """Reports a value of the wrong type, which never matches. In YAML, False is a boolean and "False" a string."""
    if isinstance(value, dict):
        choices = value["oneOf"] if isinstance(value.get("oneOf"), list) else []
        booleans = [each for each in choices if isinstance(each, bool)]  # A number matches the same amount as text.
        return next(filter(None, (_problem_with_value(each, kind) for each in (value.get("not"), *booleans))), "")
    if isinstance(value, list) and kind in (STRING, BOOL, INT32, INT64):
        return "this field is not a list; for alternatives, write {oneOf: [a, b]}"
    if isinstance(value, bool) and kind == STRING:
        return f'this field is a string, but {value} without quotes is not; write "{value}"'
    if isinstance(value, int | float) and kind == STRING:
        return f'this field is a string, but {value} without quotes is a number; write "{value}"'
    if isinstance(value, str) and kind == BOOL:
        return f'this field is a boolean, but "{value}" in quotes is a string; remove the quotes'
    if isinstance(value, str) and kind in (INT32, INT64):
        return f'this field is a number, but "{value}" in quotes is a string'
    return ""
