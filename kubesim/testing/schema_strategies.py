"""Hypothesis strategies from the structural schemas of CustomResourceDefinitions.

CEL rules (x-kubernetes-validations) are ignored: filter out objects that violate them, or the API server rejects them.
"""

from __future__ import annotations

from typing import Any

from hypothesis import strategies as st
from hypothesis.strategies import SearchStrategy

from kubesim.api.stored import Object

NUMBERS_MAX = 3  # Above the minimum: large sizes cost time and show nothing new.
TEXTS = st.from_regex(r"[a-z]([a-z0-9]{0,6}[a-z0-9])?", fullmatch=True)
FORMATS = {
    "date-time": st.just("2024-01-13T09:00:00Z"),
    "date": st.just("2024-01-13"),
    "duration": st.sampled_from(["1s", "5m", "1h"]),
    "byte": st.just("YQ=="),
    "ipv4": st.just("10.1.2.3"),
    "uri": st.just("https://example.com/"),
}


def values_of(schema: Object) -> SearchStrategy[Any]:
    """Values that a schema allows."""
    if schema.get("enum"):
        return st.sampled_from(schema["enum"])
    if schema.get("x-kubernetes-int-or-string"):
        return st.integers(0, NUMBERS_MAX)
    kind = schema.get("type")
    if kind == "object":
        return objects_of(schema)
    if kind == "array":
        least = schema.get("minItems", 0)
        unique = schema.get("x-kubernetes-list-type") in ("set", "map")
        most = min(schema.get("maxItems", least + 2), least + 2)
        items = values_of(schema.get("items") or {})
        keys = schema.get("x-kubernetes-list-map-keys") or ()
        by = (lambda item: tuple(str(item.get(key)) for key in keys)) if keys else str
        return st.lists(items, min_size=least, max_size=most, unique_by=by if unique else None)
    if kind in ("integer", "number"):
        return numbers_of(schema)
    if kind == "boolean":
        return st.booleans()
    return texts_of(schema)


def objects_of(schema: Object) -> SearchStrategy[Object]:
    """Objects with all required fields, and some of the others."""
    fields = {name: values_of(each) for name, each in (schema.get("properties") or {}).items()}
    if not fields and isinstance(schema.get("additionalProperties"), dict):
        return st.dictionaries(TEXTS, values_of(schema["additionalProperties"]), max_size=2)
    required = set(schema.get("required") or ())
    return st.fixed_dictionaries(
        {name: each for name, each in fields.items() if name in required},
        optional={name: each for name, each in fields.items() if name not in required},
    )


def numbers_of(schema: Object) -> SearchStrategy[int]:
    """Whole numbers near the lower limit."""
    least = int(schema.get("minimum", 0)) + bool(schema.get("exclusiveMinimum"))
    most = int(schema.get("maximum", least + NUMBERS_MAX)) - bool(schema.get("exclusiveMaximum"))
    return st.integers(least, min(most, least + NUMBERS_MAX))


def texts_of(schema: Object) -> SearchStrategy[str]:
    """Short strings, or strings that match the schema's pattern or format."""
    if "pattern" in schema:
        return st.from_regex(str(schema["pattern"])).filter(str.isprintable)
    if schema.get("format") in FORMATS:
        return FORMATS[schema["format"]]
    least = schema.get("minLength", 0)
    most = schema.get("maxLength")
    return TEXTS.map(lambda text: text.ljust(least, "a")[:most])
