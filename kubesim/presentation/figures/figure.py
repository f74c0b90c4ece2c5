"""The interface of a figure, and the frames that it produces."""

from abc import ABC, abstractmethod
from collections.abc import Iterable, Sequence
from typing import Any, ClassVar, Literal

import msgspec

from kubesim.history.moment_order import Moment
from kubesim.presentation.figures.cluster_state import ClusterState, View, kind_of
from kubesim.presentation.figures.targets import OBJECTS_MAX, PANELS, find_target, is_target
from kubesim.presentation.picture.entries import short

MessageKind = Literal["request", "response", "error", "watch", "packet", "lost", "routine"]


class Focus(msgspec.Struct, frozen=True):
    """What a stop is about."""

    objects: tuple[str, ...] = ()  # The keys of the objects that it selected. A figure must show them.
    mark: str = ""  # One of the figure's `marks`, or "" for the objects.
    is_asking: bool = False  # The stop has a question, so the figure must not show what happens next.
    shown: tuple[str, ...] = ()  # Its `show`: objects as KIND/NAME, and panels.
    is_refusal: bool = False  # It is an automatic stop about a refused request.
    is_live: bool = False  # It is no stop: the reader explores a running cluster.
    actor: str = ""  # What acts at its moment, such as `scheduler` or `kubelet/node-1`.
    choices: tuple[str, ...] = ()  # The marks of its question's choices. The reader answers by selecting one.


class Message(View, frozen=True):
    """A token that travels along a route of the figure, and then labels that arrow until the stop ends."""

    route: str
    kind: MessageKind
    label: str
    target: str = ""  # For a route whose end varies: the key of the object or the name of the part that it leads to.


class Frame(View, frozen=True):
    """One change of a figure: the clock runs to `now`, the messages travel in turn, and then `state` is shown."""

    now: float
    state: View
    messages: Sequence[Message] = ()
    is_routine: bool = False  # The page does not pause for it.
    is_jump: bool = False  # Changes before it were left out, so the clock jumps.
    revision: int = 0  # In a live figure: the latest write that it includes.


class Figure(ABC):
    """Computes the state of one figure. It observes every moment, but is asked for its state only near its stops."""

    name: ClassVar[str]  # In scenarios, and in web/page/figures/catalog.js.
    events: ClassVar[tuple[str, ...]] = ()  # The trace records that it needs. A stop can select them, too.
    marks: ClassVar[tuple[str, ...]] = ()  # The parts that a stop can highlight.
    panels: ClassVar[tuple[str, ...]] = PANELS  # What a stop's `show` can name besides objects.
    objects_max: ClassVar[int] = OBJECTS_MAX  # In a stop's `show`.

    def __init__(self, cluster: ClusterState) -> None:
        self.cluster = cluster

    def subjects(self, focus: Focus, latest: str) -> list[str]:
        """Returns the objects that a stop selects, and then those in its `show`, among which `latest` comes first."""
        shown = (key for each in filter(is_target, focus.shown) for key in find_target(each, self.cluster.keys()))
        return [*focus.objects, *sorted(filter(self.cluster.get, shown), key=lambda key: key != latest)]

    def main_workload(self, focus: Focus) -> str:
        """Returns the workload that a stop is about."""
        return self.cluster.main_workload(self.subjects(focus, self.cluster.latest_workload))

    def observe(self, moment: Moment) -> None:  # noqa: B027
        """Processes the next moment, which `cluster` already includes. Its cost must not grow with the cluster."""

    def messages(self, moment: Moment, focus: Focus) -> Sequence[Message]:
        """Returns the messages that cause the change of the moment that was observed last."""
        return ()

    def state_before_messages(self, focus: Focus) -> View | None:
        """Returns the state in which the latest messages travel, if that is not the state before their moment."""
        return None

    def is_routine(self, moment: Moment) -> bool:
        """Whether the change of a moment is part of the passing of time, such as a heartbeat."""
        return False

    @abstractmethod
    def state(self, focus: Focus) -> View:
        """Returns all that the page needs to draw the figure now."""

    def closing_frames(self, focus: Focus) -> Iterable[Frame]:
        """Returns the last frames of a stop. With them, several stops can show the stages of one moment in turn."""
        return ()

    def with_common_scale(self, frames: list[Frame]) -> list[Frame]:
        """Returns the frames of one stop, scaled so that an axis does not change while the stop moves."""
        return frames

    def with_common_layout(self, states: Sequence[Any]) -> Sequence[View]:
        """Returns all states of this figure in a lesson, laid out so that things keep their places between them."""
        return states

    def highlighted(self, focus: Focus) -> Sequence[str]:
        """Returns the parts that the page outlines."""
        return (focus.mark,) if focus.mark else focus.objects

    def stands_for(self, part: str, focus: Focus) -> bool:
        """Whether a highlighted part shows one of a stop's objects, their workload or their Pods."""
        workload_of = self.cluster.workload_of
        names = {part, workload_of(part), f"{kind_of(part)} {short(part)}"}  # A missing object has no namespace.
        return any(key in names or workload_of(key) == part for key in focus.objects)

    def values(self, focus: Focus) -> dict[str, Any]:
        """Returns values for a stop's sentences. The key of a Pod, alone or in a list, is shown as its letter."""
        return {}

    @abstractmethod
    def describe(self, state: Any, focus: Focus) -> str:
        """Returns the text alternative: what the figure's present `state` shows, in a few sentences."""


class Places:
    """Selects the objects that a figure has room for, and gives each a place that it keeps while it is shown."""

    def __init__(self, capacity: int) -> None:
        self._places: list[str | None] = [None] * capacity

    def assign(self, keys: Sequence[str], important: Sequence[str] = ()) -> list[str | None]:
        """Returns the key in each place. If there is no room, `important` keys displace others, in their order."""
        existing = set(keys)
        wanted = [key for key in dict.fromkeys(important) if key in existing][: len(self._places)]
        places = [key if key in existing else None for key in self._places]
        chosen = dict.fromkeys([*wanted, *filter(None, places), *keys[: len(places)]])
        shown = set(list(chosen)[: len(places)])
        places = [key if key in shown else None for key in places]
        for key in keys:
            if key in shown and key not in places:
                places[places.index(None)] = key
        self._places = places
        return places

    def close_gaps(self) -> list[str | None]:
        """Moves the keys to the first places, in their order, and returns the key in each place."""
        self._places = sorted(self._places, key=lambda key: key is None)
        return self._places
