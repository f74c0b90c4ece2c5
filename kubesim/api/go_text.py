"""Formats values like Go's %v, as error messages and kubectl's templates do."""

from __future__ import annotations

from typing import Any

GO_TYPES = {dict: "map[string]interface {}", list: "[]interface {}", str: "string", bool: "bool", int: "int64",
            float: "float64", type(None): "<nil>"}  # fmt: skip


def go_text(value: Any) -> str:
    """Formats a value as Go does, with sorted keys: `{"a": 1, "b": ["x", None]}` → `map[a:1 b:[x <nil>]]`."""
    if isinstance(value, dict):
        return f"map[{' '.join(f'{name}:{go_text(value[name])}' for name in sorted(value))}]"
    if isinstance(value, list):
        return f"[{' '.join(map(go_text, value))}]"
    if value is None:
        return "<nil>"
    if isinstance(value, bool):
        return "true" if value else "false"
    return str(value).removesuffix(".0") if isinstance(value, float) else str(value)


def json_type(value: Any) -> str:
    """The name that Go's JSON decoder uses for the type of a value."""
    names = {dict: "object", list: "array", str: "string", bool: "bool", int: "number", float: "number"}
    return names.get(type(value), "null")


def go_type(value: Any) -> str:
    """The Go type of a value that was decoded from JSON."""
    return GO_TYPES.get(type(value), "<nil>")
