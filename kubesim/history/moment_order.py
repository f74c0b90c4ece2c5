"""Puts everything in a recording into one total order, in which an effect never precedes its cause.

Moments are sorted by time, then by revision. A write has its own revision. Any other row follows the revision in its
`after`, in the order of the file. The exception is an outage, which comes just before the line of its fault, so that a
stop at that line shows the result.
"""

from collections.abc import Mapping
from operator import itemgetter
from typing import Any

import msgspec

from kubesim.api.stored import Object, Stored
from kubesim.history.narration.events import Line
from kubesim.history.recording import ATTEMPT
from kubesim.history.recording.decisions import decision_of, rule_of
from kubesim.history.recording.moments import Write, write_of
from kubesim.history.recording.outages import OUTAGES, OutageReader
from kubesim.sim import DecisionRecord, Origin, Record, Rule
from kubesim.sim.outages import OutageChange

LINE_DELAY_SECONDS = 1.0  # The narrator holds lines back to merge them, so their rows come up to this much later.
DECISIONS_KEPT = 20_000  # A write follows its decision closely, and a long run must not keep them all.
END_OF_INSTANT = 2**63  # Sorts after every revision.

Position = tuple[int, int, int, float]  # Microseconds, revision, 0 for a write or else 1, and the number of the row.


class StepStart(msgspec.Struct, frozen=True):
    """A step of a scenario begins. `stops` is None unless its author has written stops."""

    number: int
    step: Object
    stops: list[Object] | None = None


def has_written_stops(row: Mapping[str, Any]) -> bool:
    """Whether a row of a recording begins a step whose author has written stops."""
    return "step" in row and bool(row.get("stops"))


Source = Write | DecisionRecord | Record | Line | StepStart | OutageChange


class Moment(msgspec.Struct, frozen=True):
    """A write, a decision, a trace record, a narration line, the start of a step or a change of the outages."""

    seconds: float
    source: Source


class MomentOrder:
    """Takes the rows of a recording one by one, and returns its moments in order."""

    def __init__(self, delay_seconds: float = LINE_DELAY_SECONDS) -> None:
        self.delay_seconds = delay_seconds
        self._pending: list[tuple[Position, Source]] = []
        self._rules: dict[str, Rule] = {}
        self._decisions: dict[int, DecisionRecord] = {}
        self._objects: dict[tuple[str, str, str], Stored] = {}
        self._revision = 0
        self._rows = 0
        self._outages = OutageReader()
        self._fault: Position = (-1, 0, 0, 0)  # Of the latest line about a fault.
        self._seconds = 0.0

    def add(self, row: Mapping[str, Any]) -> None:
        """Processes the next row."""
        self._rows += 1
        if row.get("record") != OUTAGES:
            self._add(row)
        if change := self._outages.read(row):
            position: Position = (round(row["t"] * 1e6), change.after, 1, self._rows)
            if "line" in row or position[:2] == self._fault[:2]:
                position = (*self._fault[:3], self._fault[3] - 0.5)
            self._pending.append((position, change))

    def _add(self, row: Mapping[str, Any]) -> None:
        microseconds = round(row["t"] * 1e6)
        after = row.get("after", self._revision)  # Older recordings have only the order of the file.
        source: Source
        if "verb" in row:
            source = self._write(row)
            position = (-1 if row.get("initial") else microseconds, source.change.revision, 0, self._rows)
            self._pending.append((position, source))
            return
        if "rule" in row:
            self._rules[row["rule"]["id"]] = rule_of(row["rule"])
            return
        if (fields := row.get("decision")) and fields["rule"] in self._rules:
            source = self._decisions[fields["n"]] = decision_of(
                fields, self._rules[fields["rule"]], microseconds * 1000
            )
            after = source.after
            self._decisions.pop(fields["n"] - DECISIONS_KEPT, None)
        elif "attempt" in row:
            source = Record(microseconds * 1000, ATTEMPT, row["attempt"], after)
        elif isinstance(row.get("record"), str):  # Lines saved from MQTT have an object there.
            source = Record(microseconds * 1000, row["record"], row["fields"], after)
        elif "step" in row:
            source = StepStart(row.get("n", 0), row["step"], row.get("stops"))
        elif "line" in row:
            source = line_of(row["line"])
            microseconds, after = position_of_line(source, microseconds, after)
            if source.verb:
                self._fault = (microseconds, after, 1, self._rows)
        else:
            return
        self._pending.append(((microseconds, after, 1, self._rows), source))

    def take(self, now: float | None = None) -> list[Moment]:
        """Returns the moments that no row after the time `now` can precede; by default, all remaining moments."""
        self._pending.sort(key=itemgetter(0))
        moments = []
        for position, source in self._pending:
            if now is not None and position[0] / 1e6 >= now - self.delay_seconds:
                break
            self._seconds = max(self._seconds, position[0] / 1e6)
            moments.append(Moment(self._seconds, source))
        del self._pending[: len(moments)]
        return moments

    @property
    def due(self) -> float | None:
        """A time after which `take` returns the next moment; None if there is none."""
        return self._pending[0][0][0] / 1e6 + self.delay_seconds if self._pending else None

    def _write(self, row: Mapping[str, Any]) -> Write:
        self._revision = row.get("rev", self._revision + 1)
        time_ns = 0 if row.get("initial") else round(row["t"] * 1e9)
        decision = self._decisions.get(row.get("decided", 0))
        origin = Origin(time_ns, row.get("by", ""), tuple(row.get("cause", ())), decision, row.get("request", ""))
        return write_of(row, origin, self._revision, self._objects)


def line_of(fields: Mapping[str, Any]) -> Line:
    """Restores a narration line from its row."""
    known: dict[str, Any] = {name: fields[name] for name in Line._fields if name in fields}
    known |= {name: tuple(value) for name, value in known.items() if isinstance(value, list)}
    return Line(0.0, "", "")._replace(**known)


def position_of_line(line: Line, recorded_at: int, after: int) -> tuple[int, int]:
    """Returns the microsecond and the revision that a line follows. A line about writes follows the last of them."""
    microseconds = round((line.seconds + line.lasted) * 1e6)
    if abs(microseconds - recorded_at) <= 1:
        microseconds = recorded_at
    if line.revisions:
        return microseconds, max(line.revisions)
    return microseconds, after if microseconds == recorded_at and not line.due else END_OF_INSTANT
