"""Converts the JSON of a custom resource to the CEL values that its schema declares.

Upstream: k8s.io/apiserver/pkg/cel/common (UnstructuredToVal). Left out: its error for `2.0` in an integer field, and
hiding preserved unknown fields from `dyn(self)`.
"""

import base64
import re
from collections.abc import Mapping
from datetime import timedelta
from typing import Any

from kubesim.api.durations import DAY, HOUR, MINUTE, parse_go_duration
from kubesim.apiserver.cel.errors import EvaluationError
from kubesim.apiserver.cel.functions.times import parse_timestamp
from kubesim.apiserver.cel.values import Fields, KeyedList, Optional

_UNIT_SECONDS = {
    "ns|nano.*": 1e-9, "us|µs|micro.*": 1e-6, "ms|milli.*": 1e-3, "s|sec.*": 1, "m|min.*": MINUTE,
    "h|hr|hour.*": HOUR, "d|day.*": DAY, "w|wk|week.*": 7 * DAY,
}  # fmt: skip


def unstructured_to_value(value: Any, schema: Mapping[str, Any] | None) -> Any:
    """Converts a value. One that is already converted, has no schema or does not match it is left unchanged."""
    if not schema or "type" not in schema or type(value) is Fields:
        return value
    if isinstance(value, str):
        return _parse_format(value, schema["format"]) if "format" in schema else value
    if isinstance(value, Optional):
        return Optional(value.present, unstructured_to_value(value.value, schema))
    if isinstance(value, dict):
        return _map_or_object(value, schema)
    if isinstance(value, list):
        items = [unstructured_to_value(item, schema.get("items")) for item in value]
        if schema.get("x-kubernetes-list-type") in ("set", "map"):
            return KeyedList(items, schema.get("x-kubernetes-list-map-keys") or ())
        return items
    if schema["type"] == "number" and type(value) is int:  # JSON does not distinguish 2.0 from 2.
        return float(value)
    return value


def _map_or_object(value: dict[str, Any], schema: Mapping[str, Any]) -> dict[str, Any]:
    """A null is a value in a map, but a field of an object that is null counts as absent."""
    additional = schema.get("additionalProperties")
    if isinstance(additional, dict):
        return {key: unstructured_to_value(item, additional) for key, item in value.items()}
    properties = schema.get("properties") or {}
    return Fields(
        {name: unstructured_to_value(item, properties.get(name)) for name, item in value.items() if item is not None}
    )


def _parse_format(text: str, format_: str) -> Any:
    try:
        if format_ == "byte":
            return base64.b64decode(text)
        if format_ == "duration":
            return timedelta(seconds=_duration_seconds(text))
        if format_ == "date":
            return parse_timestamp(f"{text}T00:00:00Z")
        if format_ == "date-time":
            return parse_timestamp(text.upper())
    except EvaluationError, ValueError, OverflowError:
        pass
    return text


def _duration_seconds(text: str) -> float:
    """Parses the format `duration`, which also allows `2d` and `1 week`, unlike CEL's duration()."""
    try:
        return parse_go_duration(text)
    except ValueError:
        total = 0.0
        for count, unit in re.findall(r"([0-9]+)\s*([a-zµ]+)", text.lower()):
            total += sum(int(count) * seconds for names, seconds in _UNIT_SECONDS.items() if re.fullmatch(names, unit))
        return total
