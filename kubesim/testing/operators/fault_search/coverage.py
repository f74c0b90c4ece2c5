"""Reports what a passing `simulate` test covered, so that a test that tried nothing is noticed."""

from collections.abc import Callable, Sequence
from contextvars import ContextVar
from itertools import islice
from typing import Any, NamedTuple

import msgspec

from kubesim.phrases import pluralize
from kubesim.testing.faults import Exploration
from kubesim.testing.operators.injection.injection_points import AT_WRITES, Fault, Faults, InjectionPoints

COUNTED_MAX = 1000  # The limit for counting a family's untried faults; some families are infinite.
COVERED: ContextVar[Callable[[Coverage], object]] = ContextVar("kubesim_covered")  # Set by the pytest plugin.


class Tried(NamedTuple):
    """The injection points of one example, and the faults that a search has run with it."""

    seen: InjectionPoints
    played: list[Faults]
    writes_hit: list[int]  # The numbers of the writes at which a single fault was really injected.

    def add(self, faults: Faults, injected: Sequence[Fault]) -> None:
        """Records a run."""
        self.played.append(faults)
        if len(faults) == 1:
            self.writes_hit.extend(fault.number for fault in injected if fault.verb in AT_WRITES)


class FamilyCoverage(msgspec.Struct, frozen=True):
    """How many single faults of a family were tried and are left. Both are 0 if none applies to the test."""

    tried: int = 0
    left: int = 0


class Coverage(msgspec.Struct, frozen=True, rename="camel"):
    """The coverage of one test. `questions` are findings that are bugs in some operators and intended in others."""

    test: str
    runs: int
    pairs: int
    writes: int
    writes_hit: int
    families: dict[str, FamilyCoverage]
    questions: list[str]

    def __str__(self) -> str:
        shares = {name: share for name, share in self.families.items() if share.tried or share.left}
        begun = sum(share.tried > 0 for share in shares.values())
        left = sum(share.left for share in shares.values())
        head = f"{self.test}: {pluralize(self.runs, 'run')}"
        lines = [f"{head}, {begun} of {len(shares)} families, faults at {self.writes_hit} of {self.writes} writes"]
        if not self.families:
            lines = [f'{head} without faults; explore="all" tries them']
        elif not shares:
            lines = [f"{head} without faults; none of the selected faults applies to this test"]
        elif left:
            untried = ", ".join(name for name, share in shares.items() if not share.tried)
            not_reached = f"; not reached: {untried}" if untried else ""
            lines.append(f"{left} single faults not tried; increase `seconds` or `runs`{not_reached}")
        else:
            lines.append(f"tried every single fault and {pluralize(self.pairs, 'pair')}")
        if not self.writes:
            lines.append("The operator made no writes. Does it watch the kinds that the test creates?")
        return "\n  ".join([*lines, *self.questions])

    def as_data(self) -> dict[str, Any]:
        """The entry for `--kubesim-report`."""
        return {**msgspec.to_builtins(self), "text": str(self)}


def coverage_of(
    test: str,
    runs: int,
    exploration: Exploration,
    tried: Sequence[Tried],
    questions: list[str],
) -> Coverage:
    """Sums up the examples of a test."""
    families = dict.fromkeys(exploration.families.values(), FamilyCoverage())
    pairs = writes = hit = 0
    for seen, played, writes_hit in tried:
        singles = {faults[0] for faults in played if len(faults) == 1}
        for name, share in families.items():
            own = (family for family, called in exploration.families.items() if called == name)
            possible = {fault for family in own for fault in islice(family(seen), len(singles) + COUNTED_MAX)}
            families[name] = FamilyCoverage(share.tried + len(possible & singles), share.left + len(possible - singles))
        pairs += sum(len(faults) > 1 for faults in played)
        writes += len(seen.writes)
        hit += len(set(writes_hit))
    return Coverage(test, runs, pairs, writes, hit, families, questions)
