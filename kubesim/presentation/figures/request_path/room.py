"""Reserves places for everything that some states show, so that nothing moves between them."""

from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from kubesim.presentation.figures.request_path.backends import GROUPS_MAX
from kubesim.presentation.figures.request_path.subject import FLOWS_MAX, SERVICES_MAX
from kubesim.presentation.figures.request_path.views import PathState, Room, Slot

GROUP_ROWS_MAX = 19  # Of text, in the column of the groups.


def with_room(states: Sequence[PathState]) -> list[PathState]:
    """Gives the states one layout. Where a column cannot hold everything, each state keeps its own places."""
    room = _room_for(states)
    has_shared_client = any(len(each.flows) > len(each.clients) for each in states)
    fits = {
        "clients": len(room.clients) <= (1 if has_shared_client else FLOWS_MAX),
        "services": len(room.services) <= SERVICES_MAX,
        "groups": len(room.groups) <= GROUPS_MAX and sum(map(_rows_of, room.groups)) <= GROUP_ROWS_MAX,
    }
    if any(flow.trail and flow.trail.is_consequence for each in states for flow in each.flows):
        fits["groups"] &= fits["services"]  # The tiers keep their order in both columns, so that no lines cross.
    full = [column for column in fits if not fits[column]]
    return [replace(each, room=replace(room, **{name: getattr(each.room, name) for name in full})) for each in states]


def _rows_of(group: Slot) -> int:
    """A group's Pods are beside its heading and its tags."""
    return max(2 * group.pods, 4 + group.tags)


def _room_for(states: Sequence[PathState]) -> Room:
    return Room(
        _largest(Slot(each.key, tags=len(each.tags)) for state in states for each in state.clients),
        _largest(Slot(each.key, tags=len(each.selector)) for state in states for each in state.services),
        _largest(Slot(each.key, len(each.backends), len(each.tags)) for state in states for each in state.groups),
        max((len(state.flows) for state in states), default=0),
        has_entry=any(state.entry or state.is_outside for state in states),
        has_balancer=any(state.entry and state.entry.balancer for state in states),
        has_dns=any(state.dns for state in states),
        has_policies=any(state.policies or any(each.is_isolated for each in state.groups) for state in states),
        has_footnote=any(state.omitted for state in states),
    )


def _largest(slots: Iterable[Slot]) -> list[Slot]:
    found: dict[str, Slot] = {}
    for slot in slots:
        known = found.get(slot.key, slot)
        found[slot.key] = Slot(slot.key, max(slot.pods, known.pods), max(slot.tags, known.tags))
    return list(found.values())
