"""What a green run of `simulate` has covered, so that a test that tried nothing is not trusted."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextvars import ContextVar
from itertools import islice
from typing import Any

import msgspec

from kubesim.testing.fault import AT_WRITES, Faults, Seen
from kubesim.testing.faults import Exploration

COUNTED_MAX = 1000  # Of the faults of a family beyond those that were tried: some have no end.
COVERED: ContextVar[Callable[[Coverage], object]] = ContextVar("kubesim_covered")  # Set by the pytest plugin.


class Share(msgspec.Struct, frozen=True):
    """The single faults of one family. Where both are 0, the test has no place for any."""

    tried: int = 0
    left: int = 0


class Coverage(msgspec.Struct, frozen=True, rename="camel"):
    """One test's search. `questions` are findings that are wrong for some operators and right for others."""

    test: str
    runs: int
    pairs: int
    writes: int
    writes_hit: int
    families: dict[str, Share]
    questions: list[str]

    def __str__(self) -> str:
        shares = {name: share for name, share in self.families.items() if share.tried or share.left}
        begun = sum(share.tried > 0 for share in shares.values())
        left = sum(share.left for share in shares.values())
        head = f"{self.test}: {self.runs} run{'s' * (self.runs != 1)}"
        lines = [f"{head}, {begun} of {len(shares)} families, faults at {self.writes_hit} of {self.writes} writes"]
        if not self.families:
            lines = [f'{head} without faults; explore="all" tries them']
        elif left:
            untried = ", ".join(name for name, share in shares.items() if not share.tried)
            lines.append(
                f"{left} single faults left, which need more `seconds`" + f"; none of {untried}" * bool(untried)
            )
        else:
            lines.append(f"every single fault, and {self.pairs} pairs")
        if not self.writes:
            lines.append("The operator has written nothing: does it watch the kinds that the test creates?")
        return "\n  ".join([*lines, *self.questions])

    def as_data(self) -> dict[str, Any]:
        """As `--kubesim-report` has it."""
        return {**msgspec.to_builtins(self), "text": str(self)}


def coverage_of(
    test: str, runs: int, exploration: Exploration, tried: Sequence[tuple[Seen, list[Faults]]], questions: list[str]
) -> Coverage:
    """Adds up the examples of a test; `tried` has for each where faults could be put, and those that were."""
    families = dict.fromkeys(exploration.families.values(), Share())
    pairs = writes = hit = 0
    for seen, played in tried:
        singles = {faults[0] for faults in played if len(faults) == 1}
        for name, share in families.items():
            own = (family for family, called in exploration.families.items() if called == name)
            possible = {fault for family in own for fault in islice(family(seen), len(singles) + COUNTED_MAX)}
            families[name] = Share(share.tried + len(possible & singles), share.left + len(possible - singles))
        pairs += sum(len(faults) > 1 for faults in played)
        writes += len(seen.writes)
        hit += len({fault.number for fault in singles if fault.verb in AT_WRITES})
    return Coverage(test, runs, pairs, writes, hit, families, questions)
