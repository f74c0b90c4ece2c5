"""Describes what triggered a reconcile, and how far the controller's caches were behind."""

from collections import defaultdict, deque
from collections.abc import Mapping, Sequence

from kubesim.api.wire import ADDED, DELETED
from kubesim.history.recording import Change, counters, facts
from kubesim.phrases import pluralize
from kubesim.sim import Cause

REMEMBERED = 1000  # Changes.


class RecentWrites:
    """The latest changes, by revision and by kind."""

    def __init__(self) -> None:
        self._changes: dict[int, Change] = {}
        self._revisions: dict[str, deque[int]] = defaultdict(lambda: deque(maxlen=REMEMBERED))

    def add(self, change: Change) -> None:
        """Remembers a change, and forgets the oldest one."""
        self._changes[change.revision] = change
        self._revisions[change.kind].append(change.revision)
        if len(self._changes) > REMEMBERED:
            del self._changes[next(iter(self._changes))]

    def describe_trigger(self, causes: Sequence[Cause]) -> str:
        """`ReplicaSet web-1: spec.replicas 5 → 6, and 2 more events`; "" if no cause is known."""
        known = [cause for cause in causes if isinstance(cause, str) or cause in self._changes]
        if not known:
            return ""
        last = known[-1]
        text = last if isinstance(last, str) else describe_change(self._changes[last])
        return text if len(causes) == 1 else f"{text}, and {pluralize(len(causes) - 1, 'more event')}"

    def describe_caches(self, caches: Mapping[str, int]) -> list[tuple[str, int, int]]:
        """Returns each cache's kind, its revision, and the number of later changes that it has not received yet."""
        found = []
        for kind, revision in caches.items():
            if kind in self._revisions:
                newest_first = list(reversed(self._revisions[kind]))
                behind = next((count for count, each in enumerate(newest_first) if each <= revision), len(newest_first))
                found.append((kind, revision, behind))
        return found


def describe_change(change: Change) -> str:
    """Names the object and the most significant field that changed."""
    subject = f"{change.kind} {change.new.name}"
    if change.verb in (ADDED, DELETED) or change.old is None:
        return f"{subject} was {'deleted' if change.verb == DELETED else 'created'}"
    old = change.old.object
    new = change.object
    if new["metadata"].get("deletionTimestamp") and not old["metadata"].get("deletionTimestamp"):
        return f"{subject} is terminating"
    if (old.get("spec") or {}).get("template") != (new.get("spec") or {}).get("template"):
        return f"{subject}: spec.template changed"
    before, after = (_fields(change.kind, each) for each in (old, new))
    for name in {**after, **before}:
        if before.get(name) == after.get(name):
            continue
        if name.startswith("taint "):
            return f"{subject}: {name} was {'added' if name in after else 'removed'}"
        return f"{subject}: {name} {_text(before.get(name))} → {_text(after.get(name))}"
    return f"{subject} was updated"


def _fields(kind: str, obj: dict[str, object]) -> dict[str, object]:
    """The tracked fields of an object under their API names, the most significant first."""
    found = facts(kind, obj)
    names = {"spec.replicas": "spec.replicas", "podready": "Ready", "node": "nodeName", "phase": "phase"}
    fields = {name: found[fact] for fact, name in names.items() if fact in found}
    counts = counters(kind, obj) or {}
    fields |= {name: counts[name] for name in ("availableReplicas", "readyReplicas", *counts) if name in counts}
    for fact, value in found.items():
        if fact.startswith("condition:"):
            fields[fact.removeprefix("condition:")] = value[0].partition("/")[0]
        elif fact.startswith("taint:"):
            fields[fact.replace(":", " ", 1)] = value
    return fields


def _text(value: object) -> str:
    return "none" if value in (None, "") else str(value)
