"""Links each narration line to the lines that caused it, for the panel's tab "History".

A line can merge the changes of several workloads, so each of its objects has a separate link. The narration's
`Interpreter` selects the cause of a change; this module finds the line that describes that cause.
"""

from collections import OrderedDict, deque
from collections.abc import Iterable, Sequence
from itertools import takewhile
from operator import itemgetter
from typing import NamedTuple

from kubesim.api.resources import LEASES
from kubesim.api.stored import Object
from kubesim.history.narration.causes import CHAIN_MAX, MEMORY_MAX, InterpretedChange, Interpreter, RecentChanges
from kubesim.history.narration.events import What
from kubesim.history.recording.moments import Write

STEPS_MAX = 1000
ROUNDING_NS = 1000  # A recording has microseconds.


class Link(NamedTuple):
    """A line, and the index of one of its objects."""

    turn: int
    place: int = 0


class CauseLinker:
    """Receives the rows of the lines in order. `changes` must already have the changes that a line describes."""

    def __init__(self, changes: Interpreter, remembered: int = MEMORY_MAX) -> None:
        self._changes = changes
        self._remembered = remembered
        # By revision and time, because revisions repeat after an etcd restore.
        self._described = OrderedDict[tuple[int, int], Link]()
        self._steps = deque[Object](maxlen=STEPS_MAX)
        self._faults: dict[str, Object] = {}  # By node: the last line about a fault or about its heartbeats.

    def link(self, line: Object) -> Object:
        """Returns the row with `causedBy`: a `Link` or None for each object, or just one if the line has no objects."""
        places = {key: place for place, key in enumerate(line.get("objects", ()))}
        changes = [each for each in self._known(line.get("revisions", ())) if object_of(each) in places]
        latest = {object_of(each): each for each in changes}
        links = [self._cause_of(line, latest.get(key)) for key in places or [""]]
        for each in changes:
            self._described[each.revision, each.time_ns] = Link(line["turn"], places[object_of(each)])
        while len(self._described) > self._remembered:
            self._described.popitem(last=False)
        if line["style"] == "step":
            self._steps.append(line)
        elif line["style"] in ("fault", "warning") and not line.get("revisions"):
            self._faults |= dict.fromkeys(line["nodes"], line)
        return line | {"causedBy": [each and list(each) for each in links]} if any(links) else line

    def _cause_of(self, line: Object, change: InterpretedChange | None) -> Link | None:
        """Finds the cause of one of a line's changes. Without a trigger, it is a command or a node's fault."""
        if line["style"] in ("fault", "step"):
            return None
        if change and (found := self._trigger_of(line, change)):
            return found
        if line.get("actor") == "kubectl":
            return Link(self._steps[-1]["turn"]) if self._steps else None
        if line["nodes"]:
            return self._fault_before(line["nodes"], change)
        if change and "kubelet" in line.get("actor", ""):
            return next(filter(None, map(self._line_of, self._changes.earlier(change))), None)
        return None

    def _trigger_of(self, line: Object, change: InterpretedChange) -> Link | None:
        """Finds the line of the last trigger. One without a line, such as a status update, leads to its own causes."""
        revisions = line.get("reasons", ())
        if len(revisions) > 1:  # They are those of all the line's objects.
            fact = next((each for each in change.facts if each.what == line.get("type")), change.news[0])
            revisions = self._changes.event(fact, change).because.revisions
        for _ in range(CHAIN_MAX):
            if not (triggers := self._known(reversed(revisions))):
                break
            for trigger in triggers:
                if found := self._line_of(trigger) or self._command_of(trigger):
                    return found
            # The writer may have waited for a later update of that object, as a Recreate rollout does for the old Pods.
            updates = [
                each for each in self._known(causing_revisions(change)) if object_of(each) == object_of(triggers[0])
            ]
            change = updates[-1] if updates else triggers[0]
            revisions = causing_revisions(change)
        return None

    def _line_of(self, change: InterpretedChange) -> Link | None:
        return self._described.get((change.revision, change.time_ns))

    def _command_of(self, change: InterpretedChange) -> Link | None:
        """Finds the step that made a change. The narration does not repeat what kubectl has printed."""
        earlier = (step for step in reversed(self._steps) if time_ns_of(step) <= change.time_ns + ROUNDING_NS)
        return next((Link(step["turn"]) for step in earlier if step["text"] in change.causes), None)

    def _fault_before(self, nodes: Sequence[str], change: InterpretedChange | None) -> Link | None:
        """Finds the last fault of a line's nodes. It is no cause for a Pod that was created later."""
        if change and object_of(change) in nodes:
            nodes = [object_of(change)]
        faults = [self._faults[node] for node in nodes if node in self._faults]
        if not faults:
            return None
        fault = max(faults, key=itemgetter("turn"))
        if change and change.news[0].kind == "Pod":
            since = takewhile(lambda each: each.time_ns >= time_ns_of(fault), self._changes.earlier(change))
            if any(fact.what is What.CREATED for each in since for fact in each.facts):
                return None
        return Link(fault["turn"])

    def _known(self, revisions: Iterable[int]) -> list[InterpretedChange]:
        return list(filter(None, map(self._changes.interpretation, revisions)))


def link_recorded_lines(lines: Iterable[Object], writes: Iterable[Write]) -> list[Object]:
    """Adds `causedBy` to the rows of a recording's lines."""
    changes = RecentChanges()
    linker = CauseLinker(changes)
    pending = deque(
        each for each in writes if each.change.resource is not LEASES and (each.origin.by or not each.change.initial)
    )
    linked = []
    for line in lines:
        end_ns = time_ns_of(line) + round(line.get("lasted", 0) * 1e9) + ROUNDING_NS
        while pending and pending[0].change.time_ns <= end_ns:
            write = pending.popleft()
            changes.ingest(write.change, write.origin)
        linked.append(linker.link(line))
    return linked


def causing_revisions(change: InterpretedChange) -> list[int]:
    """The revisions that the writer of a change was reacting to, oldest first."""
    return sorted(each for each in change.causes if isinstance(each, int))


def object_of(change: InterpretedChange) -> str:
    """The key of the object that a change is about."""
    return change.news[0].object


def time_ns_of(line: Object) -> int:
    """The time of a line's row."""
    return round(float(line.get("seconds", 0)) * 1e9)
