"""The state of the figure `chart`. It is the same for all subjects: plots, and cards with the Pods that they count."""

from collections.abc import Sequence
from typing import Literal

from kubesim.presentation.figures.cluster_state import PodView, View
from kubesim.presentation.figures.timers import Timer

Point = tuple[float, float]  # Seconds and a value.
Style = Literal["line", "thin", "dashed", "limit", "reserved", "area", "stacked"]
Verdict = Literal["", "granted", "refused"]


class Series(View, frozen=True):
    """A value over time, until its `end` or the present. A stacked series includes the one before it."""

    label: str
    points: Sequence[Point]
    style: Style
    colour: str
    part: str = ""
    slope: float | None = None  # Per second after the last point. Without it, the points are steps.
    end: float | None = None
    letter: str = ""  # Of its Pod.


class Band(View, frozen=True):
    """A shaded period. Without an `end` it lasts until the present, and without a `begin` it has a fixed length."""

    label: str
    begin: float | None = None
    end: float | None = None
    seconds: float = 0
    peak_of: str = ""  # The `part` of a series whose highest value within the band is marked.


class Cross(View, frozen=True):
    """A failure at a point of a plot."""

    label: str
    point: Point


class Block(View, frozen=True):
    """A part of a column: one Pod, or everything else."""

    label: str
    amount: float  # 0 if it is unknown.
    colour: int = 0
    key: str = ""
    verdict: Verdict = ""
    is_unready: bool = False


class Column(View, frozen=True):
    """Blocks from the bottom to the top."""

    caption: str
    blocks: Sequence[Block]
    seconds: float | None = None


class Plot(View, frozen=True):
    """A vertical axis, with either series over time or columns below a limit."""

    title: str
    top: float  # The axis reaches at least this value.
    unit: str = ""
    is_minor: bool = False
    series: Sequence[Series] = ()
    bands: Sequence[Band] = ()
    crosses: Sequence[Cross] = ()
    columns: Sequence[Column] = ()
    limit: float = 0
    limit_label: str = ""
    room_label: str = ""  # Of the distance between the last column and the limit.


class Card(View, frozen=True):
    """A node, a workload or a client."""

    key: str
    title: str
    pods: Sequence[PodView | None] = ()
    hidden_pods: int = 0
    missing_pods: int = 0
    remark: str = ""
    state: Literal["", "cordoned", "tainted", "failed", "absent"] = ""
    timer: Timer | None = None


class Refusal(View, frozen=True):
    """The error that a client has received for the refused block of a plot."""

    label: str  # Empty until the response has arrived.
    card: str
    plot: int = 0


class Chart(View, frozen=True):
    """The state of the figure. Without plots, its title says what is missing."""

    title: str
    layout: Literal["time", "quota", "budget"] = "time"
    key: str = ""  # The object that the title names.
    plots: Sequence[Plot] = ()
    cards: Sequence[Card] = ()
    places: int = 0  # For cards, if a later state has more of them.
    client: str = ""  # The sender of the latest eviction.
    refusal: Refusal | None = None
