"""Finds the values that vary between fault-free runs, so that comparisons of final states can ignore them.

Random values such as passwords, tokens and name suffixes are found by comparing two runs with different seeds. Sizes
and missing fields are never ignored. Values that keep changing, such as a periodic backup or a counter, are also
ignored, because they depend on how long a run lasted.
"""

import re
from collections.abc import Mapping, Sequence
from itertools import takewhile
from typing import Any, NamedTuple

from kubesim.api import json_codec
from kubesim.api.differences import Pair, Path, by_index, by_key, find_differences

FinalState = Mapping[str, Sequence[Any]]  # A final state: "Kind name" -> the contents of each object with that name.

LARGE = 1000  # Numbers this large are ports or IDs, not sizes.
DRAWN = "…"
LAST_WORD = re.compile(r"[a-z0-9]+$")


class VaryingValues(NamedTuple):
    """The names, fields and kinds that vary between fault-free runs."""

    names: tuple[str, ...] = ()  # The prefixes of "Kind name" that have a random suffix.
    texts: frozenset[tuple[str, Path]] = frozenset()  # Fields, by the object's "Kind name".
    known: frozenset[str] = frozenset()  # Names that are the same in both runs.
    periodic: frozenset[str] = frozenset()  # Kinds whose objects come and go with time.
    lists: tuple[tuple[str, Path, frozenset[Any]], ...] = ()  # Lists that have random items, with their constant items.

    def mask(self, ending: FinalState) -> FinalState:
        """Returns the final state with the varying parts masked."""
        found: dict[str, list[Any]] = {}
        for head, values in ending.items():
            if head.partition(" ")[0] in self.periodic:
                continue
            name = head
            if head not in self.known:
                name = next((f"{each}{DRAWN}" for each in self.names if is_of(head, each)), head)
            paths = {path for owner, path in self.texts if owner in (head, name)}
            constants = {path: items for owner, path, items in self.lists if owner in (head, name)}
            found.setdefault(name, []).extend(masked(value, paths, constants) for value in values)
        return {head: sorted(values, key=sort_key) for head, values in found.items()}


def find_random_values(first: FinalState, second: FinalState) -> VaryingValues:
    """Finds the random values by comparing the final states of two runs."""
    common = first.keys() & second.keys()
    names: dict[str, None] = {}
    for head in sorted(first.keys() - common):
        others = [
            other for other in sorted(second.keys() - common) if other.partition(" ")[0] == head.partition(" ")[0]
        ]
        prefix = max((shared_start(head, other) for other in others), key=len, default="")
        prefix = LAST_WORD.sub("", prefix)  # Two random suffixes may begin alike.
        if len(prefix) > len(head.partition(" ")[0]):
            names[prefix] = None
    by_name = VaryingValues(tuple(sorted(names, key=len, reverse=True)), frozenset(), frozenset(common))
    first = by_name.mask(first)
    second = by_name.mask(second)
    differences = [
        (head, each)
        for head in sorted(first.keys() & second.keys())
        for one, other in zip(first[head], second[head], strict=False)
        for each in find_differences(one, other, split_common_parts)
    ]
    texts = {(head, each.path) for head, each in differences if may_be_random(each.old) and may_be_random(each.new)}
    lists = tuple(
        (head, each.path, frozenset(old for old, new in zip(each.old, each.new, strict=True) if old == new))
        for head, each in differences
        if are_flat_lists(each.old, each.new)
    )
    return by_name._replace(texts=frozenset(texts), lists=lists)


def with_periodic(drawn: VaryingValues, early: FinalState, late: FinalState) -> VaryingValues:
    """Adds the values that change over time, by comparing two moments of one run."""
    heads = {head for head in (*early, *late) if len(early.get(head, ())) != len(late.get(head, ()))}
    drawn = drawn._replace(periodic=frozenset(head.partition(" ")[0] for head in heads))
    early = drawn.mask(early)
    late = drawn.mask(late)
    fields = {
        (head, each.path)
        for head in early
        for one, other in zip(early[head], late[head], strict=True)
        for each in find_differences(one, other, split_same_keys)
    }
    return drawn._replace(texts=drawn.texts | fields)


def split_same_keys(pair: Pair) -> list[Pair] | None:
    """Splits maps. Inside an object, maps with different keys count as one difference."""
    parts = by_key(pair)
    if parts and pair.path and pair.old.keys() != pair.new.keys():
        return None
    return parts


def shared_start(one: str, other: str) -> str:
    """The common prefix of two strings."""
    return "".join(a for a, b in takewhile(lambda pair: pair[0] == pair[1], zip(one, other, strict=False)))


def is_of(head: str, prefix: str) -> bool:
    """Whether a name has this prefix and is longer than it."""
    return head.startswith(prefix) and head != prefix


def split_common_parts(pair: Pair) -> list[Pair] | None:
    """Splits maps, and lists up to the length of the shorter one. Flat lists count as one difference."""
    path, old, new = pair
    if are_flat_lists(old, new):
        return None
    if isinstance(old, list) and isinstance(new, list):
        return by_index(Pair(path, old[: len(new)], new[: len(old)]))
    return by_key(pair)


def are_flat_lists(old: Any, new: Any) -> bool:
    """Whether two values are lists of the same length in which every item may be random."""
    are_lists = isinstance(old, list) and isinstance(new, list)
    return are_lists and len(old) == len(new) and all(map(may_be_random, (*old, *new)))


def may_be_random(value: Any) -> bool:
    """Whether a value is a string, a fraction or a large number, which an operator may generate or allocate."""
    return isinstance(value, str | float) or (isinstance(value, int) and value >= LARGE)


def masked(value: Any, paths: set[Path], constants: Mapping[Path, frozenset[Any]], path: Path = ()) -> Any:
    """Returns a value with the given paths masked. The lists in `constants` keep only the given items unmasked."""
    if path in paths:
        return DRAWN
    if isinstance(value, dict):
        return {key: masked(each, paths, constants, (*path, key)) for key, each in value.items()}
    if isinstance(value, list):
        if path in constants:  # Lists are sorted, so a random item has no fixed index.
            value = [DRAWN if may_be_random(each) and each not in constants[path] else each for each in value]
        items = (masked(each, paths, constants, (*path, index)) for index, each in enumerate(value))
        return sorted(items, key=sort_key)
    return value


def sort_key(value: Any) -> bytes:
    """Orders values of any type, regardless of the order of the keys in their maps."""
    return json_codec.dumps(value, sort_keys=True)
