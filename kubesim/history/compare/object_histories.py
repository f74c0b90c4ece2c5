"""Builds the ordered history of each object, and matches the objects of run B with those of run A.

Generated names differ between runs, so an object is identified by owner, template and role: `web-<rs1>-<p>` is a Pod of
the first ReplicaSet of web. Replicas are paired by their histories: identical ones first, then the most similar.
"""

from collections import Counter, deque
from collections.abc import Iterator

from kubesim.history.compare.timelines import order_is_free
from kubesim.history.recording import Entry, Moment, Outcome
from kubesim.history.recording.outcome import without_pod_numbers

Key = tuple[int, str, str, str]  # See `Entry.key`.
History = list[Moment]


def histories_of(outcome: Outcome) -> dict[str, History]:
    """Groups changes and events by object (`Kind/name`), in chronological order."""
    found: dict[str, History] = {}
    for moment in outcome.moments:
        found.setdefault(object_of(moment.entry, moment.name), []).append(moment)
    return found


def object_of(entry: Entry, name: str = "") -> str:
    """The object that an entry is about. For an Event, that is its involved object."""
    name = name or entry.name
    return name if entry.kind == "Event" else f"{entry.kind}/{name}"


def matched(ours: dict[str, History], theirs: dict[str, History]) -> Iterator[tuple[str, str]]:
    """Yields pairs of corresponding objects. A name is "" if the other object has no counterpart."""
    left = grouped(ours)
    right = grouped(theirs)
    for group in dict.fromkeys([*left, *right]):
        yield from paired_twins(left.get(group, []), right.get(group, []), ours, theirs)


def grouped(histories: dict[str, History]) -> dict[str, list[str]]:
    """Groups objects by role, which is their name without the Pod number."""
    found: dict[str, list[str]] = {}
    for name in histories:
        found.setdefault(without_pod_numbers(name), []).append(name)
    return found


def paired_twins(
    left: list[str], right: list[str], ours: dict[str, History], theirs: dict[str, History]
) -> Iterator[tuple[str, str]]:
    """Pairs replicas: those with identical histories first, then the most similar ones."""
    free: dict[tuple[Key, ...], deque[str]] = {}  # Thousands of replicas share only a few distinct histories.
    for name in right:
        free.setdefault(tuple(moment.entry.key for moment in theirs[name]), deque()).append(name)
    counted = {history: Counter(history) for history in free}
    rest = []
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
    """Yields pairs of moments that are in this order in A's history and in the opposite order in B's.

    A pair is two changes of one object, or two events that one component reported about it. Simultaneous moments have
    no order.
    """
    for lane in dict.fromkeys(lane_of(moment) for moment in ours):
        places = dict(firsts(theirs, lane))
        common = [(key, time) for key, time in firsts(ours, lane) if key in places]
        by_key = {moment.entry.key: moment for moment in reversed(ours)}
        latest = 0.0
        for at, (second, time) in enumerate(common):
            latest = max(latest, places[second])
            if places[second] == latest:
                continue  # None of its predecessors in A comes later in B.
            # Find the nearest moment that is strictly earlier in A and strictly later in B.
            for first, before in (common[place] for place in reversed(range(at))):
                if before < time and places[first] > places[second]:
                    if not order_is_free(by_key[first].entry, by_key[second].entry):
                        yield by_key[first], by_key[second]
                    break


def firsts(history: History, lane: str) -> Iterator[tuple[Key, float]]:
    """Yields the key and time of entries that occur once in their step. Repeated entries have no single order."""
    counts = Counter(moment.entry.key for moment in history)
    for moment in history:
        if lane_of(moment) == lane and counts[moment.entry.key] == 1 and not moment.entry.racy:
            yield moment.entry.key, moment.time


def lane_of(moment: Moment) -> str:
    """The lane of an entry; order is certain only within one: the object's own changes, or one component's events."""
    return f"event from {moment.entry.change.get('from', '')}" if moment.entry.kind == "Event" else "changes"


Family = tuple[object, ...]
SAME_CHANGE = 4
SAME_WORDS = 3
SAME_REASON = 2
SAME_SLOT = 1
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
    """The key shared by entries that report the same thing with different counts or sizes."""
    change = entry.change
    telling = change.get("reason") or change.get("condition") or ",".join(change)
    return entry.step, entry.kind, entry.name, telling


def shared_words(ours: str, theirs: str) -> float:
    """The fraction of the longer text's words that both texts contain."""
    left = Counter(ours.split())
    right = Counter(theirs.split())
    return (left & right).total() / max(left.total(), right.total(), 1)


def likeness(entry: Entry, other: Entry) -> int:
    """Scores the similarity of two entries in the same or adjacent steps; 0 means that they are unrelated."""
    if (entry.kind, entry.name) != (other.kind, other.name) or abs(entry.step - other.step) > 1:
        return 0
    ours = entry.change
    theirs = other.change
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
