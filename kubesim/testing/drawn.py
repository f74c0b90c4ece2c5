"""What differs between two runs without faults that draw other random numbers: passwords, tokens, names with a suffix.

An operator may draw what it likes, so these texts are left out when a run with faults is compared with one without.
Sizes and missing fields are never left out: they do not depend on chance.

What goes on changing in a run without faults is left out, too: a backup every minute, a counter of checks. It depends
on how long a run has lasted.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import takewhile
from typing import Any, NamedTuple

Ending = Mapping[str, Sequence[Any]]  # "Kind name" -> what each object of that name says.
Path = tuple[str | int, ...]

LARGE = 1000  # A number from here on is a port or an id, not a size.
DRAWN = "…"


class Drawn(NamedTuple):
    """What one run draws otherwise than another."""

    names: tuple[str, ...] = ()  # What comes before the drawn part of "Kind name".
    texts: frozenset[tuple[str, Path]] = frozenset()  # Fields, by the object's "Kind name".
    known: frozenset[str] = frozenset()  # Names that are the same in both runs.
    periodic: frozenset[str] = frozenset()  # Kinds whose objects come and go with time.

    def left_out(self, ending: Ending) -> Ending:
        """The same ending without them."""
        found: dict[str, list[Any]] = {}
        for head, values in ending.items():
            if head.partition(" ")[0] in self.periodic:
                continue
            name = (
                head
                if head in self.known
                else next((f"{each}{DRAWN}" for each in self.names if is_of(head, each)), head)
            )
            paths = {path for owner, path in self.texts if owner in (head, name)}
            found.setdefault(name, []).extend(masked(value, paths) for value in values)
        return {head: sorted(values, key=str) for head, values in found.items()}


def drawn_between(first: Ending, second: Ending) -> Drawn:
    """Learns from two endings what is drawn."""
    common = first.keys() & second.keys()
    names: dict[str, None] = {}
    for head in sorted(first.keys() - common):
        others = [
            other for other in sorted(second.keys() - common) if other.partition(" ")[0] == head.partition(" ")[0]
        ]
        prefix = max((shared_start(head, other) for other in others), key=len, default="")
        if len(prefix) > len(head.partition(" ")[0]):
            names[prefix] = None
    by_name = Drawn(tuple(sorted(names, key=len, reverse=True)), frozenset(), frozenset(common))
    first = by_name.left_out(first)
    second = by_name.left_out(second)
    texts = {
        (head, path)
        for head in first.keys() & second.keys()
        for one, other in zip(first[head], second[head], strict=False)
        for path in differing_texts(one, other)
    }
    return by_name._replace(texts=frozenset(texts))


def with_periodic(drawn: Drawn, early: Ending, late: Ending) -> Drawn:
    """Learns from two moments of one run what changes as time passes."""
    heads = {head for head in (*early, *late) if len(early.get(head, ())) != len(late.get(head, ()))}
    drawn = drawn._replace(periodic=frozenset(head.partition(" ")[0] for head in heads))
    early = drawn.left_out(early)
    late = drawn.left_out(late)
    fields = {
        (head, path)
        for head in early
        for pair in zip(early[head], late[head], strict=True)
        for path in differing_fields(*pair)
    }
    return drawn._replace(texts=drawn.texts | fields)


def differing_fields(one: Any, other: Any, path: Path = ()) -> Iterator[Path]:
    """Where they differ in any way; of a map that has other keys, the whole map."""
    if isinstance(one, dict) and isinstance(other, dict) and (not path or one.keys() == other.keys()):
        for key in sorted({*one, *other}):
            yield from differing_fields(one.get(key), other.get(key), (*path, key))
    elif one != other:
        yield path


def shared_start(one: str, other: str) -> str:
    """With what both begin."""
    return "".join(a for a, b in takewhile(lambda pair: pair[0] == pair[1], zip(one, other, strict=False)))


def is_of(head: str, prefix: str) -> bool:
    """Whether a name begins like this and goes on."""
    return head.startswith(prefix) and head != prefix


def differing_texts(one: Any, other: Any, path: Path = ()) -> Iterator[Path]:
    """Where both have a text, or both a large number, and not the same."""
    if isinstance(one, dict) and isinstance(other, dict):
        for key in sorted(one.keys() & other.keys()):
            yield from differing_texts(one[key], other[key], (*path, key))
    elif isinstance(one, list) and isinstance(other, list):
        for index, pair in enumerate(zip(one, other, strict=False)):
            yield from differing_texts(*pair, (*path, index))
    elif one != other and is_drawable(one) and is_drawable(other):
        yield path


def is_drawable(value: Any) -> bool:
    """Whether a value is a text or a large number, which an operator may draw or deal out."""
    return isinstance(value, str) or (isinstance(value, int) and value >= LARGE)


def masked(value: Any, paths: set[Path], path: Path = ()) -> Any:
    """A value without what is drawn in it."""
    if path in paths:
        return DRAWN
    if isinstance(value, dict):
        return {key: masked(each, paths, (*path, key)) for key, each in value.items()}
    if isinstance(value, list):
        return [masked(each, paths, (*path, index)) for index, each in enumerate(value)]
    return value
