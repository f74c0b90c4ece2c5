"""Types and helpers that the workload controllers share to record their decisions."""

from collections.abc import Callable
from typing import NamedTuple

from kubesim.api.stored import Stored
from kubesim.sim import Decision, DecisionScope

Decide = Callable[[Stored | str, Decision], DecisionScope]  # `Controller.decide`


class Victim(NamedTuple):
    """A Pod to delete, and the reason why it was selected."""

    pod: Stored
    decision: Decision


def kind_and_name(stored: Stored) -> str:
    """Returns a name such as `ReplicaSet web`."""
    return f"{stored.object['kind']} {stored.name}"
