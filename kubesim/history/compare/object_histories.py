"""Builds the ordered history of each object, and matches the objects of run B with those of run A.

Generated names differ between runs, so an object is identified by owner, template and role: `web-<rs1>-<p>` is a Pod of
the first ReplicaSet of web. Replicas are paired by their histories: identical ones first, then the most similar.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Iterator

from kubesim.history.compare.timelines import order_is_free
from kubesim.history.recording import Entry, Moment, Outcome
from kubesim.history.recording.outcome import without_pod_numbers

Key = tuple[int, str, str, str]  # Of an entry.
History = list[Moment]


def histories_of(outcome: Outcome) -> dict[str, History]:
    """By object, as `Kind/name`: all its changes and all events about it, in order of time."""
    found: dict[str, History] = {}
    for moment in outcome.moments:
        found.setdefault(object_of(moment.entry, moment.name), []).append(moment)
    return found


def object_of(entry: Entry, name: str = "") -> str:
    """The object that an entry is about: an event is about another than itself."""
    name = name or entry.name
    return name if entry.kind == "Event" else f"{entry.kind}/{name}"


def matched(ours: dict[str, History], theirs: dict[str, History]) -> Iterator[tuple[str, str]]:
    """Pairs of objects that are the same one; either name is "" where the other has no counterpart."""
    left, right = grouped(ours), grouped(theirs)
    for group in dict.fromkeys([*left, *right]):
        yield from paired_twins(left.get(group, []), right.get(group, []), ours, theirs)


def grouped(histories: dict[str, History]) -> dict[str, list[str]]:
    """The objects of each role."""
    found: dict[str, list[str]] = {}
    for name in histories:
        found.setdefault(without_pod_numbers(name), []).append(name)
    return found


def paired_twins(
    left: list[str], right: list[str], ours: dict[str, History], theirs: dict[str, History]
) -> Iterator[tuple[str, str]]:
    """Equal histories first, then those that have most in common."""
    free: dict[tuple[Key, ...], deque[str]] = {}  # Thousands of twins have but a few histories.
    for name in right:
        free.setdefault(tuple(moment.entry.key for moment in theirs[name]), deque()).append(name)
    counted, rest = {history: Counter(history) for history in free}, []
    for name in left:
        if twins := free.get(tuple(moment.entry.key for moment in ours[name])):
            yield name, twins.popleft()
        else:
            rest.append(name)
    for name in rest:
        life = Counter(moment.entry.key for moment in ours[name])
        nearest = max(filter(free.get, free), key=lambda history: (life & counted[history]).total(), default=None)
        yield name, "" if nearest is None else free[nearest].popleft()
    yield from (("", name) for twins in free.values() for name in twins)


def swaps(ours: History, theirs: History) -> Iterator[tuple[Moment, Moment]]:
    """What came in this order in the history of A's object, and the other way round in B's.

    Two changes of one object, or two events that one component wrote about it. What came at one instant has no order.
    """
    for lane in dict.fromkeys(lane_of(moment) for moment in ours):
        places = dict(firsts(theirs, lane))
        common = [(key, time) for key, time in firsts(ours, lane) if key in places]
        by_key = {moment.entry.key: moment for moment in reversed(ours)}
        latest = 0.0
        for at, (second, time) in enumerate(common):
            latest = max(latest, places[second])
            if places[second] == latest:
                continue  # Nothing before it came later there.
            # The nearest before it that is clearly before it here, and clearly after it there.
            for first, before in (common[place] for place in reversed(range(at))):
                if before < time and places[first] > places[second]:
                    if not order_is_free(by_key[first].entry, by_key[second].entry):
                        yield by_key[first], by_key[second]
                    break


def firsts(history: History, lane: str) -> Iterator[tuple[Key, float]]:
    """What happened once in its step, and when: of what is repeated each time has an order of its own."""
    counts = Counter(moment.entry.key for moment in history)
    for moment in history:
        if lane_of(moment) == lane and counts[moment.entry.key] == 1 and not moment.entry.racy:
            yield moment.entry.key, moment.time


def lane_of(moment: Moment) -> str:
    """The lane of an entry; order is certain only within one: the object's own changes, or one component's events."""
    return f"event from {moment.entry.change.get('from', '')}" if moment.entry.kind == "Event" else "changes"


Family = tuple[object, ...]
SAME_CHANGE, SAME_WORDS, SAME_REASON, SAME_SLOT = 4, 3, 2, 1
ALIKE_SHARE = 0.6
NOT_THERE = "(none)"


def change_in_words(entry: Entry) -> str:
    """`phase Pending->Running`, `Scheduled "Successfully assigned …"`, `Ready True/… → Unknown/…`."""
    change = entry.change
    if entry.kind == "Event":
        kind = "" if change.get("type") in ("Normal", "", None) else f" ({change['type']})"
        return f'event {change["reason"]}{kind} "{change["message"]}" from {change["from"]}'
    if "condition" in change:
        message = f' "{change["message"]}"' if change.get("message") else ""
        return f"condition {change['condition']} {change['from'] or NOT_THERE} → {change['to'] or NOT_THERE}{message}"
    if change.get("life") == "deleting":
        return f"deleting, grace {change.get('grace')}"
    if "life" in change:
        return str(change["life"])
    if "node" in change:
        return "bound to a node"
    return ", ".join(f"{key} {str(value).replace('->', ' → ').strip()}" for key, value in change.items())


def family_of(entry: Entry) -> Family:
    """What entries have in common that tell one thing with other counts or sizes."""
    change = entry.change
    telling = change.get("reason") or change.get("condition") or ",".join(change)
    return entry.step, entry.kind, entry.name, telling


def shared_words(ours: str, theirs: str) -> float:
    """Which share of the words of the longer one both texts have."""
    left, right = Counter(ours.split()), Counter(theirs.split())
    return (left & right).total() / max(left.total(), right.total(), 1)


def likeness(entry: Entry, other: Entry) -> int:
    """How alike the words of two entries are; 0: they are different changes. They may be in neighbouring steps."""
    if (entry.kind, entry.name) != (other.kind, other.name) or abs(entry.step - other.step) > 1:
        return 0
    ours, theirs = entry.change, other.change
    alike = 0
    if entry.kind == "Event":
        if ours["message"] == theirs["message"]:
            alike = SAME_WORDS
        elif ours["reason"] == theirs["reason"]:
            alike = SAME_REASON
        elif shared_words(ours["message"], theirs["message"]) >= ALIKE_SHARE:
            alike = SAME_SLOT
    elif "condition" in ours:
        if ours["condition"] == theirs.get("condition"):
            alike = SAME_REASON + (ours["to"] == theirs["to"] or ours["from"] == theirs["from"])
    elif ours.keys() == theirs.keys() and ours.get("life") in (None, "deleting"):
        alike = SAME_SLOT
    if change_in_words(entry) == change_in_words(other):
        alike = SAME_CHANGE
    return alike * 2 + (entry.step == other.step) if alike else 0
