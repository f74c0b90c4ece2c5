"""The evaluation state of a CEL expression: its variables and its remaining cost budget."""

from collections.abc import Callable, Mapping
from typing import Any

from kubesim.apiserver.cel.errors import CostExceededError


class Budget:
    """The remaining cost, which several evaluations can share."""

    __slots__ = ("left",)

    def __init__(self, steps: int) -> None:
        self.left = steps


class Scope:
    """The variable bindings and the budget of an evaluation."""

    __slots__ = ("budget", "names")

    def __init__(self, names: Mapping[str, Any], budget: Budget) -> None:
        self.names = names
        self.budget = budget

    def step(self, cost: int = 1) -> None:
        """Charges the budget. Raises CostExceededError when it is exhausted."""
        budget = self.budget
        budget.left -= cost
        if budget.left < 0:
            raise CostExceededError


type Evaluate = Callable[[Scope], Any]
