"""One figure of a running cluster: the same builder as for a lesson, and the frames of what has happened lately."""

from __future__ import annotations

from collections import deque

import msgspec

from kubesim.api.stored import Object
from kubesim.history.moment_order import Moment
from kubesim.history.recording.moments import Write
from kubesim.presentation.figures.figure import Figure, Focus, Frame
from kubesim.presentation.figures.request import MARKS, RequestState
from kubesim.sim import Record

FRAMES_KEPT = 40
UNDRAWN_KINDS = ("Event", "Lease")


def is_needed_by(builder: Figure, moment: Moment) -> bool:
    """Whether a figure observes a moment."""
    return not isinstance(moment.source, Record) or moment.source.event in builder.events


def focus_of(subject: str) -> Focus:
    """`subject` is an object's key, such as `Node node-7`, or a stop's `show` joined by commas."""
    if " " in subject:
        return Focus((subject,), is_live=True)
    return Focus(shown=tuple(filter(None, subject.split(","))), is_live=True)


class LiveFigure:
    """Computes the frames of one subject while it has readers. Other subjects share its builder."""

    def __init__(self, builder: Figure, subject: str = "") -> None:
        self.name = builder.name
        self.subject = subject
        self.readers = 0
        self.count = 0  # Of all frames so far.
        self.builder = builder
        self._cluster = builder.cluster
        self._focus = focus_of(subject)
        self._frames: deque[Frame] = deque(maxlen=FRAMES_KEPT)
        self._description = ""
        self._add(Frame(self._cluster.now, builder.state(self._focus)))

    def may_change_at(self, moment: Moment) -> bool:
        """Whether a moment can change the drawing. Most moments of a large cluster are heartbeats."""
        source = moment.source
        is_undrawn = isinstance(source, Write) and source.change.kind in UNDRAWN_KINDS
        return is_needed_by(self.builder, moment) and not is_undrawn

    def draw(self, moment: Moment, *, is_jump: bool) -> None:
        """Adds the frames of the moment that was observed last. `is_jump` means that earlier ones were left out."""
        builder = self.builder
        now = self._cluster.now
        messages = () if is_jump else builder.messages(moment, self._focus)
        before = builder.state_before_messages(self._focus) if messages else None
        if before is not None and before != self._frames[-1].state:
            self._add(Frame(now, before))
        state = builder.state(self._focus)
        if not messages and state == self._frames[-1].state:
            return
        if isinstance(state, RequestState) and not is_jump:  # A request passes all its stages in one moment.
            for frame in builder.closing_frames(Focus(mark=MARKS[-1])):
                self._add(frame)
        self._add(Frame(now, state, messages, builder.is_routine(moment), is_jump))

    def update(self, added: int) -> Object:
        """Returns the last `added` frames, as far as they are kept, and the text alternative."""
        self._description = self._description or self.builder.describe(self._frames[-1].state, self._focus)
        frames = msgspec.to_builtins(list(self._frames)[-added:])
        return {"figure": self.name, "frames": frames, "description": self._description}

    def _add(self, frame: Frame) -> None:
        self._frames.append(frame)
        self.count += 1
        self._description = ""
