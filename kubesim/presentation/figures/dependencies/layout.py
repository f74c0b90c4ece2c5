"""Gives each item a place in its row, which it keeps from one state to the next."""

from collections.abc import Sequence
from itertools import count

from msgspec.structs import replace

from kubesim.presentation.figures.dependencies.views import TOPICS, Dependencies, Item

POD_PLACES_MAX = 6  # If a lesson needs more, each state has a separate layout.


def with_places(states: Sequence[Dependencies]) -> list[Dependencies]:
    """Returns the states with one layout for each topic."""
    by_topic = {topic: iter(_place([each for each in states if each.topic == topic])) for topic in TOPICS}
    return [next(by_topic[state.topic]) for state in states]


def _place(states: Sequence[Dependencies]) -> list[Dependencies]:
    rows: dict[str, dict[str, int]] = {}
    sizes: dict[str, int] = {}
    placed = []
    for state in states:
        rows = _next_rows(rows, state.items)
        for row, places in rows.items():
            sizes[row] = max(sizes.get(row, 0), max(places.values()) + 1)
        placed.append([replace(each, place=rows[each.row][each.column or each.key]) for each in state.items])
    if len(states) > 1 and sum(size for row, size in sizes.items() if row.startswith("pods Node")) > POD_PLACES_MAX:
        return list(states)
    placed = _with_replicas_adjacent(placed)
    has_footer = any(state.attempts or state.identities for state in states)
    return [
        replace(state, items=items, places=sizes, has_footer=has_footer)
        for state, items in zip(states, placed, strict=True)
    ]


def _with_replicas_adjacent(placed: list[list[Item]]) -> list[list[Item]]:
    """Reorders the places of each node's Pods, so that the lines to a shared image do not cross others."""
    names: dict[str, dict[int, str]] = {}
    for item in (each for items in placed for each in items if each.pod):
        names.setdefault(item.row, {}).setdefault(item.place, item.name)
    orders = {
        row: [place for name in dict.fromkeys(first.values()) for place in first if first[place] == name]
        for row, first in names.items()
    }
    return [
        [replace(each, place=orders[each.row].index(each.place)) if each.pod else each for each in items]
        for items in placed
    ]


def _next_rows(before: dict[str, dict[str, int]], items: Sequence[Item]) -> dict[str, dict[str, int]]:
    rows: dict[str, dict[str, int]] = {item.row: {} for item in items}
    columns = [(item.row, item.column or item.key) for item in items]
    for row, column in columns:
        if column in before.get(row, ()):
            rows[row][column] = before[row][column]
    for row, column in columns:
        rows[row].setdefault(column, next(place for place in count() if place not in rows[row].values()))
    return rows
