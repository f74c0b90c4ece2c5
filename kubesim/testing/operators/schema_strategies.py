"""Hypothesis strategies from the structural schemas of CustomResourceDefinitions.

CEL rules, oneOf, anyOf and allOf are ignored: filter out objects that violate them, or the API server rejects them.
"""

from typing import Any

from hypothesis import strategies as st
from hypothesis.errors import InvalidArgument
from hypothesis.strategies import SearchStrategy

from kubesim.api.stored import Object
from kubesim.testing.operators.schema_examples import FORMAT_EXAMPLES, NUMBERS_MAX, numbers_of

TEXTS = st.from_regex(r"[a-z]([a-z0-9]{0,6}[a-z0-9])?", fullmatch=True)
PRINTABLE_ASCII = st.characters(min_codepoint=32, max_codepoint=126)  # In Go, \w and \d match only ASCII.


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
        return st.sampled_from(numbers_of(schema))
    if kind == "boolean":
        return st.booleans()
    return texts_of(schema)


def objects_of(schema: Object) -> SearchStrategy[Object]:
    """Objects with all required fields, and some of the others."""
    fields = {name: values_of(each) for name, each in (schema.get("properties") or {}).items()}
    least = schema.get("minProperties", 0)
    if not fields and isinstance(schema.get("additionalProperties"), dict):
        most = min(schema.get("maxProperties", least + 2), least + 2)
        return st.dictionaries(TEXTS, values_of(schema["additionalProperties"]), min_size=least, max_size=most)
    required = set(schema.get("required") or ())
    objects = st.fixed_dictionaries(
        {name: each for name, each in fields.items() if name in required},
        optional={name: each for name, each in fields.items() if name not in required},
    )
    return objects.filter(lambda each: len(each) >= least) if 0 < least <= len(fields) else objects


def texts_of(schema: Object) -> SearchStrategy[str]:
    """Short strings, or strings that match the schema's pattern or format."""
    least = schema.get("minLength", 0)
    most = schema.get("maxLength")
    pattern: str = schema.get("pattern", "")
    if pattern:
        texts = st.from_regex(pattern, alphabet=PRINTABLE_ASCII | st.sampled_from(sorted(set(pattern))))
        try:
            texts.validate()
        except InvalidArgument:  # Hypothesis rejects an escape such as \t that is not in the alphabet.
            texts = st.from_regex(pattern)
        return texts.filter(lambda text: text.isprintable() and len(text) >= least and text == text[:most])
    if schema.get("format") in FORMAT_EXAMPLES:
        return st.sampled_from(FORMAT_EXAMPLES[schema["format"]])
    return TEXTS.map(lambda text: text.ljust(least, "a")[:most])
