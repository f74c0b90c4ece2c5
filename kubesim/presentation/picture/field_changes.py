"""Lists the fields in which two revisions of an object differ, as short phrases such as `spec.replicas: 3 → 5`."""

from collections.abc import Iterator
from typing import Any

from kubesim.api.differences import Pair, find_differences
from kubesim.api.stored import Object

BOOKKEEPING = frozenset((
    "managedFields", "resourceVersion", "generation", "observedGeneration", "lastTransitionTime", "lastUpdateTime",
    "lastProbeTime", "lastHeartbeatTime",
))  # fmt: skip
VALUE_LENGTH_MAX = 32


def field_changes(old: Object, new: Object) -> Iterator[str]:
    """Yields the changes to the spec first, then those to the status, and then the others."""
    for key in dict.fromkeys(("spec", "status", *new, *old)):
        if old.get(key) != new.get(key):
            yield from map(_describe, find_differences(old.get(key), new.get(key), _split, (key,)))


def _split(pair: Pair) -> list[Pair] | None:
    """Splits keyed lists, and maps with their scalar fields first. The path's parts include their punctuation."""
    path, old, new = pair
    if _is_keyed(old) and _is_keyed(new):
        before = _by_key(old)
        after = _by_key(new)
        return [Pair((*path, f"[{key}]"), before.get(key), after.get(key)) for key in after | before]
    if isinstance(old, dict) and isinstance(new, dict):
        changed = [key for key in new | old if key not in BOOKKEEPING and old.get(key) != new.get(key)]
        changed.sort(key=lambda key: isinstance(new.get(key), (dict, list)))
        return [Pair((*path, f".{key}"), old.get(key), new.get(key)) for key in changed]
    return None


def _describe(pair: Pair) -> str:
    parts, old, new = pair
    path = "".join(map(str, parts))
    if new is None:
        return f"{path} removed"
    if isinstance(new, dict | list) or isinstance(old, dict | list):
        return f"{path} {'added' if old is None else 'changed'}"
    return f"{path}: {_shorten(new)}" if old is None else f"{path}: {_shorten(old)} → {_shorten(new)}"


def _is_keyed(value: Any) -> bool:
    """Whether the value is a list whose items have a unique type or name, like conditions and containers."""
    if not isinstance(value, list):
        return False
    has_keys = all(isinstance(each, dict) and ("type" in each or "name" in each) for each in value)
    return has_keys and len(_by_key(value)) == len(value)


def _by_key(items: list[Object]) -> dict[str, Object]:
    return {str(each.get("name") or each.get("type")): each for each in items}


def _shorten(value: object) -> str:
    text = str(value).lower() if isinstance(value, bool) else str(value)
    half = VALUE_LENGTH_MAX // 2  # Two images often differ only in their tags.
    return text if len(text) <= VALUE_LENGTH_MAX else f"{text[: half - 1]}…{text[-half:]}"
