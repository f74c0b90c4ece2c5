"""Compares the placement of the workloads that have rules about it (ADR 73).

The scheduler breaks ties at random, and the Pods of other namespaces change its scores. So a placement is compared only
if all simulated runs have the same one, and one of them was in the situation of the real run.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kubesim.compare.scenarios.placement_rules import Placement, placements_of
from kubesim.history.compare.findings import Finding
from kubesim.history.compare.recorded_run import RecordedRun


class PlacementResult(NamedTuple):
    """The differences, and the steps in which each workload with rules was compared. Those may be none."""

    findings: list[Finding]
    steps: dict[str, list[int]]


def compare_placements(a: Sequence[RecordedRun], b: Sequence[RecordedRun]) -> PlacementResult:
    """Nothing is compared unless exactly one side is simulated: only seeds show what chance decides."""
    result = PlacementResult([], {})
    if a[0].is_simulated == b[0].is_simulated:
        return result
    real, simulated = ([placements_of(run.rows) for run in side] for side in ((b, a) if a[0].is_simulated else (a, b)))
    for key in sorted({key for placements in real for key in placements}):
        step, workload = key
        steps = result.steps.setdefault(workload, [])
        for rule, is_different, texts in _compare([run.get(key) for run in real], [run.get(key) for run in simulated]):
            if step not in steps:
                steps.append(step)
            if is_different:
                text_a, text_b = reversed(texts) if a[0].is_simulated else texts
                result.findings.append(Finding("different", "placement", step, workload, rule, text_a, text_b))
    return result


def _compare(
    real: Sequence[Placement | None], simulated: Sequence[Placement | None]
) -> Iterator[tuple[str, bool, tuple[str, str]]]:
    """Yields each rule that can be compared, whether every real run differs, and a real and the simulated result."""
    situations = {each.situation for each in simulated if each}
    comparable = [each for each in real if each and each.situation in situations]
    for rule, real_text in comparable[0].results.items() if comparable else ():
        simulated_text, *others = {each.results.get(rule) if each else None for each in simulated}
        if others or simulated_text is None:
            continue
        differing = sum(each.results.get(rule) != simulated_text for each in comparable)
        if differing < len(comparable) or differing == len(real):
            yield rule, differing == len(real), (real_text, simulated_text)
