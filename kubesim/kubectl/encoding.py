"""Writes JSON byte for byte as Go does, because scripts and diffs depend on it.

Upstream: encoding/json.
"""

import json
from typing import Any

from kubesim.api import types
from kubesim.api.stored import Object

HTML = {ord(sign): f"\\u{ord(sign):04x}" for sign in "<>&\u2028\u2029"}


def to_json(value: Any, *, indent: int | None = None, sort: bool = True) -> str:
    """JSON without a newline at its end."""
    separators = (",", ": " if indent else ":")
    return json.dumps(value, ensure_ascii=False, indent=indent, separators=separators, sort_keys=sort).translate(HTML)


def in_go_order(obj: Object) -> Object:
    """A built-in object with its fields in the order of its Go struct; any other as it is."""
    struct = types.struct_of(obj.get("apiVersion", ""), obj.get("kind", ""))
    return {"kind": obj["kind"], "apiVersion": obj["apiVersion"], **_ordered(obj, struct)} if struct else obj


def _ordered(value: Any, go_type: str) -> Any:
    if not isinstance(value, dict | list):
        return value
    go_type = types.underlying(go_type.lstrip("*")) if go_type else ""
    inner = go_type.partition("]")[2]
    if isinstance(value, list):
        return [_ordered(item, inner) for item in value]
    fields = types.shown(go_type) if go_type and not inner and types.is_struct(go_type) else {}
    known = {name: _ordered(value[name], field.type) for name, field in fields.items() if name in value}
    return known | {name: _ordered(value[name], inner) for name in sorted(value) if name not in known}
