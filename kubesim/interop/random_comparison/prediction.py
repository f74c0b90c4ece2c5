"""What kubesim predicts for each step of a case, and how a real run differs from that.

A fact is predicted only if all simulated runs agree on it. The others depend on a race or on a placement, so the real
cluster may have any value for them.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple

from kubesim.interop.random_comparison.state import Fact, Measure, State


class StepResult(NamedTuple):
    """The outcome of one step, once the cluster has settled."""

    error: str  # Why the command failed; "" if it succeeded.
    state: State
    seconds: float  # How long the command and the changes that it caused took.


class Prediction(NamedTuple):
    """The outcome of one step in all simulated runs."""

    result: StepResult  # From the first run.
    varying: frozenset[Fact]


class Difference(NamedTuple):
    """A value that differs between the clusters. Without a fact, it is the error of the command."""

    fact: Fact | None
    real: Any
    simulated: Any

    def repeats(self, other: Difference) -> bool:
        """Whether the real cluster did the same in both. Errors may differ in generated names."""
        return self.fact == other.fact and (self.fact is None or self.real == other.real)

    @property
    def subject(self) -> str:
        """What differs."""
        return "error of the command" if self.fact is None else self.fact.text

    @property
    def text(self) -> str:
        """`number of pods with app=web: 3 on the real cluster, 2 in kubesim`."""
        return f"{self.subject}: {_shown(self.real)} on the real cluster, {_shown(self.simulated)} in kubesim"


def _shown(value: Any) -> str:
    return ", ".join(value) if isinstance(value, list) else str(value or "none")


def predict(runs: Sequence[Sequence[StepResult]]) -> list[Prediction]:
    """Combines simulated runs. The predictions end before the first command that fails in only some of them."""
    predictions = []
    for results in zip(*runs, strict=True):
        first = results[0]
        if any(bool(result.error) != bool(first.error) for result in results):
            break
        facts = {fact for result in results for fact in result.state}
        varying = (fact for fact in facts if any(each.state.get(fact) != first.state.get(fact) for each in results))
        predictions.append(Prediction(first, frozenset(varying)))
    return predictions


def differences(prediction: Prediction, error: str, state: State) -> list[Difference]:
    """How the outcome of a real step differs from the prediction, with the counts first."""
    simulated = prediction.result
    if bool(error) != bool(simulated.error):
        return [Difference(None, error, simulated.error)]
    facts = sorted(
        {*state, *simulated.state} - prediction.varying, key=lambda fact: (fact.measure != Measure.COUNT, fact)
    )
    compared = (Difference(fact, state.get(fact), simulated.state.get(fact)) for fact in facts)
    return [each for each in compared if each.real != each.simulated and not _follows_from_a_count(each)]


def _follows_from_a_count(difference: Difference) -> bool:
    """Placements of different numbers of Pods always differ, and the nodes of the additional Pods may be arbitrary."""
    is_placement = difference.fact is not None and difference.fact.measure is Measure.NODES
    return is_placement and len(difference.real or ()) != len(difference.simulated or ())
