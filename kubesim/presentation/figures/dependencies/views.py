"""The state of the figure: items in rows, and the links between them."""

from collections.abc import Sequence
from typing import Literal

from kubesim.presentation.figures.cluster_state import PodView, View
from kubesim.presentation.figures.timers import Timer

IMAGES = "images"
CONFIGURATION = "configuration"
VOLUMES = "volumes"
PERMISSIONS = "permissions"
TOPICS = (IMAGES, CONFIGURATION, VOLUMES, PERMISSIONS)

Presence = Literal["present", "missing", "deleted", "unrecorded", "example"]
LinkState = Literal["works", "broken", "waiting", "pulling", "stale", "idle"]


class Entry(View, frozen=True):
    """A line of an item, such as a key of a ConfigMap."""

    text: str
    is_missing: bool = False


class Limit(View, frozen=True):
    """A registry's rate limit."""

    pulls: int
    window: float
    expiries: Sequence[float]  # When each anonymous pull stops counting.


class Item(View, frozen=True):
    """Something with a shape. The items of one `row` are side by side."""

    key: str
    shape: str
    row: str  # `nodes`, `sources`, `pods NODE`, or `in KEY` for what a node, a Pod or a registry holds.
    name: str
    title: str = ""
    presence: Presence = "present"
    note: str = ""
    entries: Sequence[Entry] = ()
    column: str = ""  # Items with the same column share a place. By default, it is the key.
    place: int = 0
    is_locked: bool = False
    pod: PodView | None = None
    timer: Timer | None = None
    limit: Limit | None = None
    next_name: str = ""  # The value of a mounted file after its timer has expired.


class Link(View, frozen=True):
    """A line from an item to one that it needs."""

    start: str
    end: str
    state: LinkState
    reason: str = ""


class Attempts(View, frozen=True):
    """The attempts for one Pod, which are drawn to scale."""

    title: str
    failed: Sequence[float]
    succeeded: float | None = None
    due: float | None = None


class Identity(View, frozen=True):
    """A name that a StatefulSet gives to at most one Pod."""

    name: str
    pod: PodView | None
    note: str = ""


class Tab(View, frozen=True):
    """A topic that the reader of a live cluster can select."""

    topic: str
    is_broken: bool


class Dependencies(View, frozen=True):
    """The state of the figure."""

    topic: str
    items: Sequence[Item]
    links: Sequence[Link]
    places: dict[str, int]  # The number of places in each row.
    hidden: str = ""  # `+197 nodes, +1995 Pods`.
    attempts: Attempts | None = None
    stateful_set: str = ""
    identities: Sequence[Identity] = ()
    has_footer: bool = False  # Room is kept for the attempts or the identities.
    tabs: Sequence[Tab] = ()
