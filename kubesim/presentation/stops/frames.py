"""Collects the frames of a figure between two stops."""

from msgspec.structs import replace

from kubesim.history.moment_order import Moment
from kubesim.presentation.figures.figure import Figure, Focus, Frame

CHANGES_MAX = 10  # The page shows at most this many changes in one stop, and jumps over the earlier ones.
FRAMES_MAX = 80  # Including routine changes.


class FrameRecorder:
    """Starts with the present state of a figure, and adds a frame whenever it changes or sends a message."""

    def __init__(self, figure: Figure, focus: Focus) -> None:
        self._figure = figure
        self._focus = focus
        self._frames = [Frame(figure.cluster.now, figure.state(focus))]

    def add(self, moment: Moment) -> None:
        """Call it after the figure has observed the moment."""
        messages = self._figure.messages(moment, self._focus)
        before = self._figure.state_before_messages(self._focus) if messages else None
        if before is not None and before != self._frames[-1].state:
            self._frames.append(Frame(moment.seconds, before))
        state = self._figure.state(self._focus)
        if messages or state != self._frames[-1].state:
            self._frames.append(Frame(moment.seconds, state, messages, self._figure.is_routine(moment)))

    def finish(self, seconds: float) -> list[Frame]:
        """Returns the frames of a stop at the given time. The first is the state from which it starts."""
        frames = self._frames[1:]
        frames += self._figure.closing_frames(self._focus)
        last = (self._frames[:1] + frames)[-1]
        state = self._figure.state(self._focus)
        if seconds > last.now or state != last.state:
            frames.append(Frame(seconds, state, is_routine=state == last.state))
        changes = [index for index, frame in enumerate(frames) if not frame.is_routine]
        first = max(0, len(frames) - FRAMES_MAX, changes[-CHANGES_MAX] if len(changes) > CHANGES_MAX else 0)
        if not first:
            return [self._frames[0], *frames]
        return [self._frames[0], replace(frames[first - 1], messages=(), is_jump=True), *frames[first:]]
