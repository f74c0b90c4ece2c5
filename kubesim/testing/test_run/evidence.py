"""The evidence of a test, from all its examples. A test that would pass with a doubt has no verdict (ADR 82).

The pytest plugin imports this module for every test of an environment, so it imports nothing of the simulator.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from kubesim.sim.doubts import Doubt


class NoVerdictError(AssertionError):
    """A test would have passed, but has a doubt. This says nothing about its property."""


@dataclass
class Evidence:
    """What some runs of a test have shown. One run that has a witness is enough."""

    doubts: list[Doubt] = field(default_factory=list)
    sought: dict[str, Doubt] = field(default_factory=dict)  # The owners and causes that the test names.
    seen: set[str] = field(default_factory=set)  # The keys of those that a run has seen.
    # For each line that has read `pods()`: whether it only ever looped over an empty result.
    loops: dict[str, bool] = field(default_factory=dict)

    def add(self, other: Evidence) -> None:
        """Adds the evidence of further runs."""
        self.doubts += [doubt for doubt in other.doubts if doubt not in self.doubts]
        self.sought |= other.sought
        self.seen |= other.seen
        for line, is_empty in other.loops.items():
            self.loops[line] = is_empty and self.loops.get(line, True)

    @property
    def notes(self) -> list[str]:
        """The lines for pytest's summary. An empty loop is no doubt, because a test may expect that no Pod is left."""
        lines = (line for line, is_empty in self.loops.items() if is_empty)
        return [f"{line}: pods() was always empty, so the loop over it checked no Pod" for line in lines]

    def weigh(self, *, needs_witnesses: bool = True) -> None:
        """Raises NoVerdictError if there is a doubt. Without `needs_witnesses`, other runs may have them."""
        __tracebackhide__ = True
        unseen = [doubt for key, doubt in self.sought.items() if needs_witnesses and key not in self.seen]
        if doubts := [*self.doubts, *unseen]:
            from kubesim.sim.doubts import no_verdict

            raise NoVerdictError(no_verdict(doubts))


OF_TEST: ContextVar[Evidence | None] = ContextVar("kubesim_evidence", default=None)


def submit(evidence: Evidence) -> None:
    """Adds the evidence of one run to that of its test. Outside a test, only the run's own doubts can be weighed."""
    __tracebackhide__ = True
    if (collected := OF_TEST.get()) is not None:
        collected.add(evidence)
    else:
        evidence.weigh(needs_witnesses=False)


@contextmanager
def weighing_evidence(*, needs_witnesses: bool = True) -> Iterator[Evidence]:
    """Collects the evidence of the runs in this block, and weighs it unless the block fails."""
    __tracebackhide__ = True
    evidence = Evidence()
    with OF_TEST.set(evidence):
        yield evidence
    evidence.weigh(needs_witnesses=needs_witnesses)
    submit(Evidence(loops=evidence.loops))
