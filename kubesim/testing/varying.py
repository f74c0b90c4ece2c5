"""Finds the values that vary between fault-free runs, so that comparisons of final states can ignore them.

Random values such as passwords, tokens and name suffixes are found by comparing two runs with different seeds. Sizes
and missing fields are never ignored. Values that keep changing, such as a periodic backup or a counter, are also
ignored, because they depend on how long a run lasted.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import takewhile
from typing import Any, NamedTuple

FinalState = Mapping[str, Sequence[Any]]  # A final state: "Kind name" -> the contents of each object with that name.
Path = tuple[str | int, ...]

LARGE = 1000  # Numbers this large are ports or IDs, not sizes.
DRAWN = "…"


class VaryingValues(NamedTuple):
    """The names, fields and kinds that vary between fault-free runs."""

    names: tuple[str, ...] = ()  # The prefixes of "Kind name" that have a random suffix.
    texts: frozenset[tuple[str, Path]] = frozenset()  # Fields, by the object's "Kind name".
    known: frozenset[str] = frozenset()  # Names that are the same in both runs.
    periodic: frozenset[str] = frozenset()  # Kinds whose objects come and go with time.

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
            found.setdefault(name, []).extend(masked(value, paths) for value in values)
        return {head: sorted(values, key=str) for head, values in found.items()}


def find_random_values(first: FinalState, second: FinalState) -> VaryingValues:
    """Finds the random values by comparing the final states of two runs."""
    common = first.keys() & second.keys()
    names: dict[str, None] = {}
    for head in sorted(first.keys() - common):
        others = [
            other for other in sorted(second.keys() - common) if other.partition(" ")[0] == head.partition(" ")[0]
        ]
        prefix = max((shared_start(head, other) for other in others), key=len, default="")
        if len(prefix) > len(head.partition(" ")[0]):
            names[prefix] = None
    by_name = VaryingValues(tuple(sorted(names, key=len, reverse=True)), frozenset(), frozenset(common))
    first = by_name.mask(first)
    second = by_name.mask(second)
    texts = {
        (head, path)
        for head in first.keys() & second.keys()
        for one, other in zip(first[head], second[head], strict=False)
        for path in differing_texts(one, other)
    }
    return by_name._replace(texts=frozenset(texts))


def with_periodic(drawn: VaryingValues, early: FinalState, late: FinalState) -> VaryingValues:
    """Adds the values that change over time, by comparing two moments of one run."""
    heads = {head for head in (*early, *late) if len(early.get(head, ())) != len(late.get(head, ()))}
    drawn = drawn._replace(periodic=frozenset(head.partition(" ")[0] for head in heads))
    early = drawn.mask(early)
    late = drawn.mask(late)
    fields = {
        (head, path)
        for head in early
        for pair in zip(early[head], late[head], strict=True)
        for path in differing_fields(*pair)
    }
    return drawn._replace(texts=drawn.texts | fields)


def differing_fields(one: Any, other: Any, path: Path = ()) -> Iterator[Path]:
    """The paths at which two values differ. Maps with different keys count as one difference."""
    if isinstance(one, dict) and isinstance(other, dict) and (not path or one.keys() == other.keys()):
        for key in sorted({*one, *other}):
            yield from differing_fields(one.get(key), other.get(key), (*path, key))
    elif one != other:
        yield path


def shared_start(one: str, other: str) -> str:
    """The common prefix of two strings."""
    return "".join(a for a, b in takewhile(lambda pair: pair[0] == pair[1], zip(one, other, strict=False)))


def is_of(head: str, prefix: str) -> bool:
    """Whether a name has this prefix and is longer than it."""
    return head.startswith(prefix) and head != prefix


def differing_texts(one: Any, other: Any, path: Path = ()) -> Iterator[Path]:
    """The paths at which both values have a string or a large number, but not the same one."""
    if isinstance(one, dict) and isinstance(other, dict):
        for key in sorted(one.keys() & other.keys()):
            yield from differing_texts(one[key], other[key], (*path, key))
    elif isinstance(one, list) and isinstance(other, list):
        for index, pair in enumerate(zip(one, other, strict=False)):
            yield from differing_texts(*pair, (*path, index))
    elif one != other and may_be_random(one) and may_be_random(other):
        yield path


def may_be_random(value: Any) -> bool:
    """Whether a value is a string or a large number, which an operator may generate or allocate."""
    return isinstance(value, str) or (isinstance(value, int) and value >= LARGE)


def masked(value: Any, paths: set[Path], path: Path = ()) -> Any:
    """Returns a value with the given paths masked."""
    if path in paths:
        return DRAWN
    if isinstance(value, dict):
        return {key: masked(each, paths, (*path, key)) for key, each in value.items()}
    if isinstance(value, list):
        return [masked(each, paths, (*path, index)) for index, each in enumerate(value)]
    return value
