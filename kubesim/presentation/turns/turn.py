"""A turn, which is one decision for the student to make, and the interface of the roles that create turns."""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from typing import ClassVar

from kubesim.history.moment_order import Moment
from kubesim.presentation.figures.cluster_state import ClusterState, View


class UnfairError(Exception):
    """The figure does not show all facts that decide. The message says which one is missing."""


class Option(View, frozen=True):
    """One choice, and the reply to it. All texts are plain."""

    key: str  # The part of the figure that selects it.
    text: str  # With its facts, for a terminal and a screen reader.
    is_right: bool
    heading: str
    reason: str
    quote: str = ""  # What Kubernetes itself reports.
    group: str = ""  # A turn needs one answer in each of its groups.
    reveals: bool = False  # This option is wrong, and its reply gives the answer, so there is no second try.


class Turn(View, frozen=True):
    """The state just before a decision."""

    figure: str  # In web/page/turns/drawings.js.
    facts: str  # Those that apply to all options.
    state: View
    options: Sequence[Option]
    chosen: str  # The key of the option that the component has taken.


class Role(ABC):
    """Turns the decisions of one component into questions. `subjects` are the objects that the stop selects."""

    name: ClassVar[str]  # The value of `decide`.
    events: ClassVar[tuple[str, ...]] = ()  # The trace records that it needs.

    def __init__(self, cluster: ClusterState, subjects: Sequence[str]) -> None:
        self.cluster = cluster
        self.subjects = subjects

    @abstractmethod
    def describe_decision(self) -> str:
        """What the question waits for, as a noun for an error message."""

    @abstractmethod
    def turn_at(self, moment: Moment) -> Turn | None:
        """Returns the turn if the moment is a decision of this component. Raises UnfairError."""


def require(holds: object, otherwise: str) -> None:
    """Raises UnfairError unless a condition holds."""
    if not holds:
        raise UnfairError(otherwise)
