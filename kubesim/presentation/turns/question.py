"""Waits for the decisions that a stop's question asks about."""

from collections.abc import Mapping, Sequence
from typing import Any

from kubesim.history.moment_order import Moment
from kubesim.presentation.figures.cluster_state import ClusterState
from kubesim.presentation.turns.turn import Role, Turn, UnfairError


def role_named(name: str) -> type[Role]:
    """The role for a value of `decide`."""
    from kubesim.presentation.turns.deployment import DeploymentRole  # Few runs have such a question.
    from kubesim.presentation.turns.scheduler import SchedulerRole

    roles: list[type[Role]] = [SchedulerRole, DeploymentRole]
    return next(role for role in roles if role.name == name)


class DecisionQuestion:
    """Collects the turns of an `ask` with `decide` from the moments after its stop."""

    def __init__(self, ask: Mapping[str, Any], cluster: ClusterState, subjects: Sequence[str]) -> None:
        self.turns: list[Turn] = []  # Its stop has the same list.
        self.is_open = True
        self.problem = ""
        self._role = role_named(ask["decide"])(cluster, subjects)
        self._skip: int = ask.get("skip", 0)
        self._asks_all: bool = ask.get("all", False)
        self._count = 0
        self._latest: Turn | None = None

    def observe(self, moment: Moment) -> None:
        """Processes the next moment. A decision that is repeated in the same state counts once."""
        if not self.is_open:
            return
        try:
            turn = self._role.turn_at(moment)
        except UnfairError as error:
            self._reject(f"the question is unfair, because {error}")
            return
        if turn is None or turn == self._latest:
            return
        self._latest = turn
        self._count += 1
        if self._count > self._skip:
            self.turns.append(turn)
            self.is_open = self._asks_all

    def close(self) -> None:
        """Notes that the run has ended."""
        if self.is_open and not self.turns:
            found = f"only {self._count}, and skip is {self._skip}" if self._count else "none"
            self._reject(f"the question needs a later {self._role.describe_decision()}, but the run has {found}")
        self.is_open = False

    def _reject(self, problem: str) -> None:
        self.problem = f"ask: {problem}"
        self.turns.clear()
        self.is_open = False
