"""The base class of the builders that describe the inside of a component."""

from collections.abc import Sequence
from typing import Any, ClassVar

import msgspec

from kubesim.api.stored import Object
from kubesim.history.recording.moments import Write
from kubesim.sim import DecisionRecord, Record
from kubesim.sim.outages import OutageChange


class Step(msgspec.Struct, frozen=True, omit_defaults=True):
    """A moment at which stepping stops while `component` is open, such as one reconcile."""

    component: str
    what: str  # The headline.
    why: str = ""
    data: Any = None  # For the component's view.
    decision: int = 0  # The number of a decision. The step includes the writes that carry it out.
    revisions: Sequence[int] = ()  # Writes that belong to the step.
    group: str = ""  # Steps of one group are one stop: the first with the highest `rank`, and the others as `related`.
    rank: int = 0


class ComponentBuilder:
    """Turns history into the entries of one view. The handlers are called in the order in which things happened.

    The page keeps the entries of every moment, so a builder only describes the present.
    """

    name: ClassVar[str]
    events: ClassVar[tuple[str, ...]] = ()  # The trace records that it needs. They are added to `trace.details`.

    def __init__(self) -> None:
        self._entries: dict[str, Any] = {}
        self._changed: Object = {}
        self._step: Step | None = None

    def on_write(self, write: Write) -> None:
        """Handles a change to an object, or an object that existed at the start (`write.change.initial`)."""

    def on_decision(self, record: DecisionRecord) -> None:
        """Handles a decision of any component."""

    def on_record(self, record: Record) -> None:
        """Handles a trace record whose event is in `events`."""

    def on_outages(self, change: OutageChange) -> None:
        """Processes a change of the hosts and processes that run, or of the links that are cut."""

    def on_line(self, line: Object) -> None:
        """Handles a narration line. Lines about writes can arrive half a second after those writes."""

    def put(self, key: str, entry: Any) -> None:
        """Sets an entry, which is JSON data or a Struct. None removes it. Only changed entries reach the page."""
        entry = msgspec.to_builtins(entry)
        if self._entries.get(key) == entry:
            return
        self._changed[key] = entry
        if entry is None:
            del self._entries[key]
        else:
            self._entries[key] = entry

    def add_step(self, step: Step) -> None:
        """Makes the present moment a step. A handler can add at most one."""
        self._step = step

    def take_updates(self) -> tuple[Object, Step | None]:
        """Returns the entries that have changed since the last call, and the step."""
        updates = (self._changed, self._step)
        self._changed = {}
        self._step = None
        return updates
