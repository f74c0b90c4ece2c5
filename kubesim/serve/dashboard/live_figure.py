"""One figure of a running cluster: the same builder as for a lesson, and the frames of what has happened lately."""

from collections import deque

import msgspec

from kubesim.api.stored import Object
from kubesim.history.moment_order import Moment
from kubesim.presentation.figures.cluster_state import View
from kubesim.presentation.figures.figure import Figure, Focus, Frame
from kubesim.presentation.figures.request import MARKS, RequestState
from kubesim.presentation.past.sampling import DIGITS, Position, may_change
from kubesim.serve.dashboard.frame_history import FrameHistory
from kubesim.sim import Record

FRAMES_KEPT = 40


def focus_of(subject: str) -> Focus:
    """`subject` is an object's key, such as `Node node-7`, or a stop's `show` joined by commas."""
    if " " in subject:
        return Focus((subject,), is_live=True)
    return Focus(shown=tuple(filter(None, subject.split(","))), is_live=True)


class LiveFigure:
    """Computes the frames of one subject while it has readers. Other subjects share its builder."""

    def __init__(self, builder: Figure, subject: str, history: FrameHistory) -> None:
        self.name = builder.name
        self.subject = subject
        self.readers = 0
        self.count = 0  # Of all frames so far.
        self.builder = builder
        self.history = history
        self._cluster = builder.cluster
        self._focus = focus_of(subject)
        self._frames: deque[Frame] = deque(maxlen=FRAMES_KEPT)
        self._description = ""  # Of the last frame.
        self._stored: View | None = None  # The state of the history's last frame.
        self._has_news = True  # Whether more than trace records have been observed since then.
        self.redraw()

    @property
    def position(self) -> Position:
        """The position of the moment that was observed last."""
        return Position(round(self._cluster.now, DIGITS), self._cluster.revision)

    def may_change_at(self, moment: Moment) -> bool:
        """Whether a moment can change the drawing."""
        return may_change(self.builder, self._focus, moment)

    def redraw(self) -> None:
        """Adds a frame with the present state."""
        state = self.builder.state(self._focus)
        self._store(state)
        self._add(Frame(self._cluster.now, state))

    def skip(self, moment: Moment, *, is_stored: bool) -> None:
        """Adds no frame for pages. With `is_stored`, the history gets one."""
        self._has_news |= not isinstance(moment.source, Record)
        if is_stored:
            self._store(self.builder.state(self._focus))
        else:
            self.history.leave_out(self.position)

    def draw(self, moment: Moment, *, is_jump: bool) -> None:
        """Adds the frames of the moment that was observed last. `is_jump` means that earlier ones were left out."""
        builder = self.builder
        now = self._cluster.now
        messages = () if is_jump else builder.messages(moment, self._focus)
        before = builder.state_before_messages(self._focus) if messages else None
        if before is not None and before != self._frames[-1].state:
            self._add(Frame(now, before))
        state = builder.state(self._focus)
        self._has_news |= not isinstance(moment.source, Record)
        self._store(state)
        if not messages and state == self._frames[-1].state:
            return
        if isinstance(state, RequestState) and not is_jump:  # A request passes all its stages in one moment.
            for frame in builder.closing_frames(Focus(mark=MARKS[-1])):
                self._add(frame)
        self._add(Frame(now, state, messages, builder.is_routine(moment), is_jump))

    def update(self, added: int) -> Object:
        """Returns the last `added` frames, as far as they are kept, and the text alternative."""
        frames = msgspec.to_builtins(list(self._frames)[-added:]) if added else []
        return {"figure": self.name, "frames": frames, "description": self._description}

    def _add(self, frame: Frame) -> None:
        self._frames.append(msgspec.structs.replace(frame, revision=self._cluster.revision))
        self.count += 1

    def _store(self, state: View) -> None:
        is_changed = state != self._stored
        if is_changed or not self.history.is_current:
            self._description = self.builder.describe(state, self._focus)
            self.history.add(self.position, state, self._description, is_routine=not (is_changed and self._has_news))
        self._stored = state
        self._has_news = False
