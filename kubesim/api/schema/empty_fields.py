"""The empty lists and maps that decoding drops from an object.

Upstream drops them only when it stores the object. Its validation errors therefore print `[]` for a list that the
client sent empty, and `null` for one that is absent.
"""

from collections.abc import Iterable
from typing import Any, NamedTuple

from kubesim.api.stored import Object

Steps = tuple[str | int, ...]


class EmptyField(NamedTuple):
    """The location of a dropped field, and its value."""

    steps: Steps
    value: Any


def with_empty_fields(obj: Object, fields: Iterable[EmptyField]) -> Object:
    """Returns a copy that has the fields again, unless defaults or admission have set them or removed their parent."""
    for steps, value in fields:
        obj = _restore(obj, steps, value)
    return obj


def _restore(parent: Any, steps: Steps, value: Any) -> Any:
    step = steps[0]
    if len(steps) == 1:
        return {step: value, **parent}
    exists = step < len(parent) if isinstance(step, int) else step in parent
    if not exists:
        return parent
    result = parent.copy()
    result[step] = _restore(parent[step], steps[1:], value)
    return result
