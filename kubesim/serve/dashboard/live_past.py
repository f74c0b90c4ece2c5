"""Answers `do/past`: the frame of a live figure at an earlier position."""

from bisect import bisect_right
from operator import attrgetter
from typing import Annotated

import msgspec

from kubesim.api.errors import BadRequestError
from kubesim.api.stored import Object
from kubesim.history.moment_order import END_OF_INSTANT
from kubesim.presentation.figures.catalog import DEFAULT_FIGURE
from kubesim.presentation.past.marks import Mark, limited
from kubesim.presentation.past.sampling import DIGITS, Position
from kubesim.serve.dashboard.frame_history import FrameHistory
from kubesim.sim import Simulation

HISTORIES_MAX = 8  # Of other figures than the whole cluster.
OLDER_SECONDS_MAX = 10  # If a figure's frame is older than the whole cluster's by more, the whole cluster is shown.
HEARTBEAT_FIGURES = ("raft",)  # Their timers are wrong while idle time is skipped.


class PastRequest(msgspec.Struct, frozen=True):
    """The body of `do/past`. Without a revision, it asks for the end of the instant."""

    seconds: float
    revision: Annotated[int, msgspec.Meta(ge=0, le=2**53)] | None = None
    figure: str = ""
    subject: str = ""


def parse_request(body: object) -> PastRequest:
    """Validates the body of `do/past`."""
    try:
        return msgspec.convert(body, PastRequest)
    except msgspec.ValidationError as error:
        raise BadRequestError(f"invalid position: {error}") from None


class LivePast:
    """Keeps the marks, the frames of the whole cluster, and those of the figures that were opened last."""

    def __init__(self, sim: Simulation) -> None:
        self.marks: list[Mark] = []
        self._sim = sim
        self._whole = FrameHistory()
        self._others: dict[tuple[str, str], FrameHistory] = {}  # By name and subject.

    @property
    def began(self) -> float:
        """The earliest second that can be drawn."""
        return self._whole.frames[0].position.seconds

    def history_of(self, name: str, subject: str) -> FrameHistory:
        """Returns the history for a figure that is being opened."""
        if (name, subject) == (DEFAULT_FIGURE, ""):
            return self._whole
        history = self._others[name, subject] = self._others.pop((name, subject), FrameHistory())
        if len(self._others) > HISTORIES_MAX:
            del self._others[next(iter(self._others))]
        return history

    def add_marks(self, marks: list[Mark]) -> None:
        """Adds the latest marks."""
        self.marks = limited([*self.marks, *marks])

    def answer(self, name: str, request: PastRequest) -> Object:
        """Returns a `Past` of the figure `name`, or of the whole cluster if that is closer to the position."""
        seconds = round(min(request.seconds, self._sim.clock.now()), DIGITS)
        wanted = Position(seconds, END_OF_INSTANT if request.revision is None else request.revision)
        wanted = max(wanted, self._whole.frames[0].position)
        whole = self._whole.at(wanted)
        assert whole is not None, "the first frame is never dropped"
        shown, drawing = whole.answer(wanted)
        history = self._others.get((name, request.subject))
        if history is not None and (own := history.at(wanted)):
            own_shown, own_drawing = own.answer(wanted)
            if self._can_replace(own_shown, shown) and not self._lacks_heartbeats(name, own_shown):
                return _past(name, own_shown, own_drawing)
        return _past(DEFAULT_FIGURE, shown, drawing)

    def _can_replace(self, own: Position, whole: Position) -> bool:
        misses_mark = any(own < mark.position <= whole for mark in self.marks)
        return whole.seconds - own.seconds <= OLDER_SECONDS_MAX and not misses_mark

    def _lacks_heartbeats(self, name: str, position: Position) -> bool:
        idle = self._sim.trace.idle
        time_ns = position.seconds * 1e9
        count = bisect_right(idle.skips, time_ns, key=attrgetter("start_ns"))
        is_skipped = count > 0 and time_ns < idle.skips[count - 1].end_ns + idle.heartbeat_ns_max
        return name in HEARTBEAT_FIGURES and is_skipped


def _past(figure: str, position: Position, drawing: Object) -> Object:
    past = {"figure": figure, "seconds": position.seconds, **drawing}
    return past if position.revision == END_OF_INSTANT else past | {"revision": position.revision}
