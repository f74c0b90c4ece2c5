"""What the commands that check goals have in common: the exit code, and the text of an undecided goal."""

from collections.abc import Mapping, Sequence
from typing import Any

from kubesim.cli.main import FAILED, NO_VERDICT
from kubesim.lessons.exercise.results import is_missed


def exit_code_of(goals: Sequence[Mapping[str, Any]]) -> int:
    """A missed goal is a failure, whether or not another is undecided."""
    if any(map(is_missed, goals)):
        return FAILED
    return 0 if all(goal["holds"] for goal in goals) else NO_VERDICT


def why_undecided(goal: Mapping[str, Any]) -> str:
    """The reason and the remedy."""
    return f"{goal['reason']}; {goal['remedy']}"
