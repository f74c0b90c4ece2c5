"""Finds the marks of the time slider: faults, repairs, and the user's commands that changed something."""

from collections import deque
from collections.abc import Mapping, Sequence
from textwrap import shorten
from typing import Literal

import msgspec

from kubesim.apiserver.request_progress import REQUEST
from kubesim.history.moment_order import Moment, Source
from kubesim.history.narration.events import Line, What
from kubesim.history.recording.moments import REPAIRS, Write
from kubesim.presentation.past.sampling import Position
from kubesim.sim import Origin, Record
from kubesim.sim.causes import UserCommand

MARKS_MAX = 200
TEXT_LETTERS_MAX = 72
KUBECTL = "kubectl"
WATCH_DELAY_NS_MAX = 10**9
REPAIR_EVENTS = (What.HEARTBEAT_RESUMED, What.ETCD_RESTORED)


class Mark(msgspec.Struct, frozen=True):
    """Its position is just after it took effect."""

    seconds: float
    revision: int
    kind: Literal["fault", "repair", "command"]
    text: str

    @property
    def position(self) -> Position:
        """Where the slider shows it."""
        return Position(self.seconds, self.revision)


class MarkFinder:
    """Follows the moments of a run. A command is marked at the last of its writes in the instant of its first."""

    def __init__(self, origins: Mapping[int, Origin] | None = None) -> None:
        self._origins = origins  # Of a live cluster. A recording has a line for each command instead.
        self._narrated: UserCommand | None = None
        self._marked: deque[UserCommand] = deque(maxlen=MARKS_MAX)

    def find(self, moments: Sequence[Moment], positions: Sequence[Position]) -> list[Mark]:
        """Returns the marks of the next moments."""
        marks: list[Mark] = []
        places: dict[UserCommand, int] = {}  # In `marks`.
        for index, (moment, position) in enumerate(zip(moments, positions, strict=True)):
            source = moment.source
            if fault := _fault_text(source):
                marks.append(Mark(*position, "repair" if _is_repair(source) else "fault", _shortened(fault)))
            elif isinstance(source, Line) and source.style == "step":
                self._narrated = UserCommand(source.text, str(index))
            elif found := self._command_of(source):
                command, text = found
                if command not in self._marked:
                    self._marked.append(command)
                    places[command] = len(marks)
                    marks.append(Mark(*position, "command", _shortened(text)))
                elif command in places and (mark := marks[places[command]]).seconds == position.seconds:
                    marks[places[command]] = msgspec.structs.replace(mark, revision=position.revision)
        return limited(list(dict.fromkeys(marks)))

    def _command_of(self, source: Source) -> tuple[UserCommand, str] | None:
        """Returns the command that made a write, and its text; None for any other moment."""
        if (write := _write_of_user(source)) is None:
            return None
        if self._origins is None:
            return (self._narrated, self._narrated.name) if self._narrated else None
        revision, target = write
        origin = self._origins.get(revision)
        return (origin.command, f"{origin.command.name}: {target}") if origin and origin.command else None


def limited(marks: list[Mark]) -> list[Mark]:
    """Returns at most MARKS_MAX marks. It leaves out the oldest ones of the more frequent kind."""
    if len(marks) <= MARKS_MAX:
        return marks
    faults = [each for each in marks if each.kind != "command"]
    commands = [each for each in marks if each.kind == "command"]
    rare, frequent = sorted((faults, commands), key=len)
    rare = rare[-MARKS_MAX // 2 :]
    kept = {*rare, *frequent[len(rare) - MARKS_MAX :]}
    return [each for each in marks if each in kept]


def _fault_text(source: Source) -> str:
    if isinstance(source, Line) and (source.style == "fault" or source.type == What.ETCD_RESTORED):
        return (source.headline or source.text).removesuffix(".")
    return ""


def _is_repair(source: Source) -> bool:
    return isinstance(source, Line) and (source.verb in REPAIRS or source.type in REPAIR_EVENTS)


def _write_of_user(source: Source) -> tuple[int, str] | None:
    """Returns the revision and the object that kubectl has written. A real cluster's recording names no writers."""
    if isinstance(source, Write) and source.origin.by in (KUBECTL, ""):
        change = source.change
        # After an etcd restore, old revisions are listed again.
        is_new = not change.initial and source.time_ns - source.origin.time_ns <= WATCH_DELAY_NS_MAX
        return (change.revision, f"{change.kind} {change.new.name}") if is_new else None
    if isinstance(source, Record) and source.event == REQUEST:  # Not all kinds are watched.
        fields = source.fields
        if fields.get("by") == KUBECTL and fields.get("writes"):
            return fields["writes"][-1][0], f"{fields.get('kind')} {fields.get('name', '')}"
    return None


def _shortened(text: str) -> str:
    return shorten(text, TEXT_LETTERS_MAX, placeholder=" …")
