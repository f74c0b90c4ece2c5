"""The goal of a drill's level: the order of its rounds, and the streak that completes it.

page/site/drill_goal.js has the same rules for a page, and tests/js/drill_goal.json is a case that both must pass.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from math import ceil, inf, log, prod
from statistics import fmean

from kubesim.presentation.figures.cluster_state import View
from kubesim.presentation.turns.turn import Turn
from kubesim.scenario.spec.levels import STREAK, Level
from kubesim.scenario.teaching.rounds import Round

ODDS = 2000  # Against guessing a shuffled streak. A cycle of frequent answers has about three times that chance.
STREAK_MIN = 4  # If shuffled. A cycle of three answers would match a streak of three too often.
STREAK_MAX = 10  # For a level in which most answers are correct.


class Goal(View, frozen=True):
    """In a shuffled level, the streak counts rounds, and must refute every misconception. Otherwise it counts turns."""

    streak: int
    is_shuffled: bool
    refutes: Sequence[Sequence[str]]  # For each round.
    first: int | None = None  # The index of the round that begins the level.


def goal_of(level: Level, rounds: Iterable[Round]) -> Goal:
    """`rounds` are those of the level, without its example. They are read only if the level is shuffled."""
    first = None if level.first_round is None else level.first_round - 1
    if not level.shuffle:
        return Goal(level.streak or STREAK, False, [()] * len(level.rounds), first)
    played = list(rounds)
    chance = fmean(prod(map(_chance_of_guess, each.turns)) for each in played)
    streak = max(STREAK_MIN, ceil(log(ODDS) / -log(chance))) if chance < 1 else STREAK_MIN
    refutes = [list(dict.fromkeys(each.refutes)) for each in played]
    if not any(refutes):
        refutes = [[" ".join(turn.chosen for turn in each.turns)] for each in played]
        # If each answer occurred exactly once, a student could find the last ones by elimination.
        streak = max(streak, len({answer for (answer,) in refutes}) + 1)
    return Goal(level.streak or min(streak, STREAK_MAX), True, refutes, first)


def weakness_of(goal: Goal, rounds: Sequence[Round]) -> str:
    """Says how a student can reach the goal without thinking; "" if there is no such way."""
    right = [{option.key for option in turn.options if option.is_right} for each in rounds for turn in each.turns]
    if len(rounds if goal.is_shuffled else right) < goal.streak:
        kind = "rounds" if goal.is_shuffled else "questions"
        return f"it has fewer than {goal.streak} {kind}, so a student can repeat an answer from memory"
    if goal.is_shuffled:
        return ""
    cyclic = right + right[: goal.streak - 1]
    for start in range(len(right)):
        if keys := set.intersection(*cyclic[start : start + goal.streak]):
            streak = f"{goal.streak} times in a row, from question {start + 1} on"
            return f'"{min(keys)}" is correct {streak}; reorder the rounds'
    return ""


def _chance_of_guess(turn: Turn) -> float:
    groups: dict[str, list[bool]] = {}
    for option in turn.options:
        groups.setdefault(option.group, []).append(option.is_right)
    return prod(map(fmean, groups.values()))


class Attempt:
    """A student's way to a goal. `random` returns a number from 0 to below 1.

    The rounds of a shuffled streak are selected when it begins, so `length` is known, and changes only after a miss.
    """

    def __init__(self, goal: Goal, random: Callable[[], float]) -> None:
        self.streak = 0
        self.length = goal.streak
        self.is_reached = False
        self._goal = goal
        self._random = random
        self._plays = [0] * len(goal.refutes)
        self._index = -1
        self._has_missed = False  # In this round.
        self._planned = [goal.first or 0]
        if goal.is_shuffled:
            self._plan(goal.first)

    def next_round(self) -> int:
        """Begins a round, and returns its index."""
        self._index = self._planned.pop(0)
        self._plays[self._index] += 1
        self._has_missed = False
        if not self._goal.is_shuffled:
            self._planned = [(self._index + 1) % len(self._plays)]
        return self._index

    def count(self, *, is_right: bool, ends_round: bool = True) -> None:
        """Counts a turn. It is right if the student has made no mistake in it."""
        if not self._goal.is_shuffled:
            self.streak = self.streak + 1 if is_right else 0
        elif self._has_missed:
            return
        elif not is_right:
            self._has_missed = True
            self.streak = 0
            self._plan()
        elif ends_round:
            self.streak += 1
        self.is_reached |= self.streak >= self.length

    def _plan(self, first: int | None = None) -> None:
        """Selects the rounds of a streak. It prefers those that the student has seen least often."""
        keys = [plays + self._random() + (inf if each == self._index else 0) for each, plays in enumerate(self._plays)]
        if first is not None:
            keys[first] = -1
        order = sorted(range(len(keys)), key=keys.__getitem__)
        planned = order * ceil(self._goal.streak / len(order))
        refutes = self._goal.refutes
        counts = Counter([name for each in planned for name in refutes[each]])
        for place in range(len(planned) - 1, 0, -1):
            if len(planned) == self._goal.streak:
                break
            names = refutes[planned[place]]
            if 1 not in map(counts.get, names):
                del planned[place]
                for name in names:
                    counts[name] -= 1
        self._planned = planned
        self.length = len(planned)
