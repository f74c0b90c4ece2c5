"""What the page draws: groups of lanes on one time axis. All times are seconds since the start of the run."""

from collections.abc import Sequence
from typing import Literal

from kubesim.presentation.figures.cluster_state import PodView, View

DIGITS = 3  # Times are rounded to milliseconds.
SpanKind = Literal["running", "starting", "good", "failed", "unknown", "neutral", "wait", "hook", "plan", "off"]
Result = Literal["passed", "failed", "due"]


class Span(View, frozen=True):
    """A period. Without an end, it grows with the clock. Only a wait and a plan are drawn beyond the present."""

    kind: SpanKind
    began: float
    ended: float | None = None
    label: str = ""
    brief: str = ""  # Replaces a label that does not fit.
    is_minor: bool = False  # The axis need not reach its end.


class Action(View, frozen=True):
    """An arrow from the component to the lane: a start, a signal, or the creation of a Pod or a Job."""

    kind: Literal["start", "signal", "kill", "plan"]
    at: float
    label: str = ""
    due: float | None = None  # When it was scheduled.


class Exit(View, frozen=True):
    """The end of a run or of an object."""

    at: float
    label: str
    is_failure: bool = False
    outcome: str = ""  # Why nothing follows it.


class Check(View, frozen=True):
    """A probe, or a time of a schedule. A time that is still `due` after it has passed was missed."""

    result: Result
    at: float
    label: str = ""
    until: float | None = None  # It was repeated with the same result until then,
    period: float = 0  # at this interval.


class Bracket(View, frozen=True):
    """A duration below a lane. `part` is the mark that highlights it."""

    part: Literal["deadline", "start-time", "plan"]
    began: float
    ended: float
    label: str
    is_over: bool = False  # It no longer applies, so the axis need not reach its end.


class Branch(View, frozen=True):
    """What would follow if a running container exited."""

    part: Literal["policy", "rule"]
    label: str
    restarts: bool


class Lane(View, frozen=True):
    """The history of a container, a Job or a status."""

    key: str
    object: str = ""  # Without one, the lane only keeps the place for a later one.
    name: str = ""
    detail: str = ""
    pod: PodView | None = None
    colour: int = 0
    spans: Sequence[Span] = ()
    hooks: Sequence[Span] = ()
    actions: Sequence[Action] = ()
    checks: Sequence[Check] = ()
    exits: Sequence[Exit] = ()
    brackets: Sequence[Bracket] = ()
    rule: str = ""  # Its restart rule.
    branches: Sequence[Branch] = ()
    tally: Sequence[Result] = ()  # A Job's Pods, up to its completions or its limit.
    is_stale: bool = False
    is_gone: bool = False
    # It keeps room for `actions`, `probes`, `exits` and `brackets`. `interventions` are more actions than one start.
    rows: Sequence[str] = ()


class Group(View, frozen=True):
    """A place, with the component that acts on its lanes."""

    key: str
    title: str
    lanes: Sequence[Lane]
    actor: str = ""
    runtime: str = ""
    manifest: str = ""  # The directory of its static Pods.
    outages: Sequence[Span] = ()
    down: Sequence[str] = ()  # `actor` and `runtime`, while they do not run.
    has_outages: bool = False  # It keeps room for their labels.


class Timeline(View, frozen=True):
    """The state of the figure."""

    groups: Sequence[Group]
    begin: float
    end: float
    subject: str = ""  # Successive states with the same subject share their layout.
    hidden: str = ""  # `+3 Pods`: those of the subject that are not drawn.
    time_of_day: float | None = None  # At time 0, in seconds. With it, the axis shows the time of day.
