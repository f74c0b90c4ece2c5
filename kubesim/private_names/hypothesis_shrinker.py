"""Shrinks a failing run of a state machine by its steps. Importing this module needs private names of Hypothesis.

Hypothesis records a run as a list of choices, which it calls nodes:

    a race's timing, the `@initialize` rules, (False to go on, a rule, its arguments)..., True to stop

A rule is its number, and False for "not disabled". Before the first one is the probability that a rule is disabled.
A generated run also has the rules that were drawn and rejected.
"""

import math
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import chain, combinations, permutations
from typing import Any, NamedTuple

from hypothesis.internal.conjecture.shrinker import StopShrinking
from hypothesis.internal.conjecture.utils import calc_label_from_cls
from hypothesis.stateful import STATE_MACHINE_RUN_LABEL, RuleStrategy

__tracebackhide__ = True
RULE_LABEL = calc_label_from_cls(RuleStrategy)
BISECTED_MAX = 2**16  # Hypothesis needs fewer runs for a larger number.
PAIRED_STEPS_MAX = 8  # `_shorten_pair` needs runs for each pair of steps.

Nodes = Sequence[Any]


class Step(NamedTuple):
    """The choices of one step. A machine with only one rule draws no number."""

    rule: Nodes
    arguments: Nodes

    def has_rule_of(self, other: Step) -> bool:
        """Whether both steps call the same rule."""
        return [node.value for node in self.rule] == [node.value for node in other.rule]


class StepShrinker:
    """Proposes simpler runs to Hypothesis' `shrinker`, which executes them, and keeps the simplest one that fails."""

    def __init__(self, shrinker: Any) -> None:
        self._shrinker = shrinker

    def shrink(self) -> bool:
        """Returns False if there are no steps, or if the run cannot be rebuilt from them."""
        with suppress(StopShrinking):  # After many runs without progress.
            if not (self._steps() and self._try_steps(self._steps())):
                return False
            count = len(self._steps())
            while (count := min(count, len(self._steps())) // 2) > 1:
                self._delete_steps(count, stride=count)
            before = None
            while before is not self._shrinker.shrink_target:
                before = self._shrinker.shrink_target
                self._delete_steps(1)
                self._delete_steps(2)  # A step and its reversal, such as a crash and a restart.
                self._delete_latencies()
                while self._merge_steps() or self._shorten_pair():
                    pass
                self._shrinker.remove_discarded()  # The values that a filter has rejected.
                self._delete_elements()
                self._lower_arguments()
            self._shrinker.explain()  # It does nothing unless the settings list that phase.
        return True

    def _delete_steps(self, count: int, stride: int = 1) -> None:
        first = 0
        while first < len(steps := self._steps()):
            if not self._try_steps([*steps[:first], *steps[first + count :]]):
                first += stride

    def _merge_steps(self) -> bool:
        return any(map(self._try_steps, _with_fewer_larger_steps(self._steps())))

    def _shorten_pair(self) -> bool:
        steps = self._steps()
        proposals = chain(_without_two(steps), _with_one_step_for_two(steps))
        return len(steps) <= PAIRED_STEPS_MAX and any(map(self._try_steps, proposals))

    def _delete_latencies(self) -> None:
        """Each is a pair of choices, after two others and before a last one; see `properties/races/choices.py`."""
        start = 2
        while start + 2 < min((span.start for span in self._spans_of_steps()), default=0):
            if not self._try_replacing(start, start + 2):
                start += 2

    def _delete_elements(self) -> None:
        """An element of a list, set or dictionary begins with True for "one more"."""
        index = 0
        while index < len(self._shrinker.spans):
            span = self._shrinker.spans[index]
            is_element = span.choice_count > 1 and self._shrinker.nodes[span.start].value is True
            if not (is_element and self._try_replacing(span.start, span.end)):
                index += 1

    def _lower_arguments(self) -> None:
        index = 0
        while index < len(self._shrinker.nodes):
            node = self._shrinker.nodes[index]
            arguments = [*self._prefix(), *(each for step in self._steps() for each in step.arguments)]
            if not node.trivial and any(each is node for each in arguments):
                self._lower(index, node)
            index += 1

    def _lower(self, index: int, node: Any) -> None:
        """Hypothesis' `minimize_nodes` adds random steps to a run that passes, so small integers are bisected here."""

        def fails_with(value: int) -> bool:
            return self._try_replacing(index, index + 1, node.copy(with_value=value))

        if node.type == "boolean":
            fails_with(False)
        elif node.type != "integer":
            self._shrinker.minimize_nodes([node])
        elif not fails_with(passing := _simplest(node)):
            failing = node.value
            if abs(failing - passing) > BISECTED_MAX:
                self._shrinker.minimize_nodes([node])
            elif fails_with(failing - 1 if failing > passing else failing + 1):
                while abs(failing - passing) > 1:
                    middle = (passing + failing) // 2
                    passing, failing = (passing, middle) if fails_with(middle) else (middle, failing)

    def _try_replacing(self, start: int, end: int, *replacement: Any) -> bool:
        nodes = self._shrinker.nodes
        return bool(self._shrinker.consider_new_nodes([*nodes[:start], *replacement, *nodes[end:]]))

    def _try_steps(self, steps: Sequence[Step]) -> bool:
        """Tries a run in which no rule is disabled or rejected, so that each step means the same in any position."""
        nodes = self._shrinker.nodes
        start = len(self._prefix())
        false, probability = nodes[start : start + 2]
        body = [node for step in steps for node in (false, *step.rule, false, *step.arguments)]
        if body:
            body.insert(1, probability.copy(with_value=0))
        return self._try_replacing(start, self._spans_of_rules()[-1].end, *body)

    def _steps(self) -> list[Step]:
        """The steps of the simplest failing run so far, without the `@initialize` rules."""
        nodes = self._shrinker.nodes
        steps = []
        for span in self._spans_of_rules():
            rule = span.children[0].children[1]
            numbers = [node for node in nodes[rule.start : rule.end] if node.type == "integer"]
            steps.append(Step(numbers[-1:], nodes[rule.end : span.end]))
        return steps

    def _prefix(self) -> Nodes:
        """The choices before the first rule."""
        nodes: Nodes = self._shrinker.nodes
        return nodes[: spans[0].start] if (spans := self._spans_of_rules()) else nodes

    def _spans_of_steps(self) -> list[Any]:
        return [span for span in self._shrinker.spans if span.label == STATE_MACHINE_RUN_LABEL]

    def _spans_of_rules(self) -> list[Any]:
        """A run that fails in a precondition has begun a step, but has drawn no rule."""
        spans = (span for span in self._spans_of_steps() if span.children)
        return [span for span in spans if span.children[0].label == RULE_LABEL and len(span.children[0].children) > 1]


def _simplest(node: Any) -> int:
    """The integer that Hypothesis shrinks this one towards."""
    value: int = node.constraints["shrink_towards"]
    low = node.constraints["min_value"]
    high = node.constraints["max_value"]
    value = value if low is None else max(value, low)
    return value if high is None else min(value, high)


def _with_fewer_larger_steps(steps: Sequence[Step]) -> Iterator[list[Step]]:
    """A step is deleted, and the others of its rule get their largest arguments: three long waits replace four."""
    for at, deleted in enumerate(steps):
        yield [_raised(step) if step.has_rule_of(deleted) else step for step in (*steps[:at], *steps[at + 1 :])]


def _without_two(steps: Sequence[Step]) -> Iterator[list[Step]]:
    for deleted in combinations(range(len(steps)), 2):
        yield [step for at, step in enumerate(steps) if at not in deleted]


def _with_one_step_for_two(steps: Sequence[Step]) -> Iterator[list[Step]]:
    """A step gets its largest arguments, so that one long wait replaces two. Or it moves to a step of the same rule."""
    for kept, deleted in permutations(range(len(steps)), 2):
        yield [_raised(step) if at == kept else step for at, step in enumerate(steps) if at != deleted]
        if steps[kept].has_rule_of(steps[deleted]):
            yield [steps[kept] if at == deleted else step for at, step in enumerate(steps) if at != kept]


def _raised(step: Step) -> Step:
    def raised(node: Any) -> Any:
        largest = None if node.was_forced else node.constraints.get("max_value")
        return node if largest in (None, math.inf) else node.copy(with_value=largest)

    return step._replace(arguments=[*map(raised, step.arguments)])
