"""Merges the results of all pairs of runs, and says how often each side had a result that depends on chance.

The sides differ only if every pair does: a real result is correct if kubesim produces it with any seed.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import product

from msgspec.structs import replace

from kubesim.compare.scenarios.side import Side
from kubesim.compare.scenarios.states import NONE, at_end_of_step
from kubesim.history.compare.expectation_rows import Row
from kubesim.history.compare.findings import Finding
from kubesim.history.compare.runs import Item
from kubesim.history.compare.settled_state import differing_facts
from kubesim.phrases import pluralize

BEST_FIRST = ("agrees", "explained", "not recorded", "differs")


class Pairs:
    """Each run of A with each run of B. The methods take one result for each of `all`, in that order."""

    def __init__(self, a: Sequence[Side], b: Sequence[Side]) -> None:
        self.all = list(product(a, b))
        self._sides = (a, b)

    def merge_rows(self, rows: Sequence[Row]) -> Row:
        """The row of the pair that agrees best. It `varies` if another pair differs."""
        best = min(range(len(rows)), key=lambda number: BEST_FIRST.index(rows[number].status))
        other = next((row for row in rows if row.status == "differs"), None)
        if other is None or rows[best].status == "differs":
            return rows[best]
        per_run = len(self._sides[1])
        of_a = rows[best % per_run :: per_run]  # Each run of A, with the best pair's run of B.
        of_b = rows[best - best % per_run :][:per_run]
        if len({row.a.is_met for row in of_a}) > 1 or len({row.b.is_met for row in of_b}) > 1:
            counts = sum(bool(row.a.is_met) for row in of_a), sum(bool(row.b.is_met) for row in of_b)
            remark = f"it depends on chance: met in {self._frequencies(*counts)}"
        else:
            counts = sum(row.status != "differs" for row in of_a), sum(row.status != "differs" for row in of_b)
            remark = f"it depends on chance: as shown in {self._frequencies(*counts)}; in another run: {other.remark}"
        return replace(rows[best], status="varies", remark=remark)

    def common_findings(self, findings: Sequence[list[Finding]]) -> list[Item]:
        """The differences that every pair has."""
        counts = Counter(each.identity for found in findings for each in found)
        return [Item(each, len(findings)) for each in findings[0] if counts[each.identity] == len(findings)]

    def states_by_chance(self, findings: Sequence[list[Finding]]) -> Iterator[str]:
        """Yields a sentence for each step whose state differs in some pairs only. It describes the first such fact."""
        counts = Counter((each.step, each.object, each.what) for found in findings for each in found)
        told: set[int] = set()
        for (a, b), step in product(self.all, range(min(len(side.states) for pair in self.all for side in pair) - 1)):
            for fact in differing_facts(a.states[step + 1], b.states[step + 1]):
                name, what = fact
                if step in told or not 0 < counts[step, name, at_end_of_step(what)] < len(findings):
                    continue
                told.add(step)
                value = a.states[step + 1].get(fact)
                ours, theirs = (sum(run.states[step + 1].get(fact) == value for run in runs) for runs in self._sides)
                yield f'After step {step}, "{what}" of {name} is {value or NONE} in {self._frequencies(ours, theirs)}.'

    def depends_on_seed(self) -> bool:
        """Whether the simulated runs differ from each other in a state, or in the expectations that they meet."""
        results = [
            (side.states, [each.observation.is_met for each in side.expectations])
            for runs in self._sides
            for side in runs
            if side.run.is_simulated
        ]
        return any(result != results[0] for result in results)

    def _frequencies(self, ours: int, theirs: int) -> str:
        a, b = self._sides
        return f"{ours} of {pluralize(len(a), 'run')} on {a[0].name} and in {theirs} of {len(b)} on {b[0].name}"
