"""Compares the generated scenarios of a range of seeds, and saves the smallest form of each that differs."""

import functools
import re
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from kubesim.compare.random_scenarios.case import for_older_release
from kubesim.compare.random_scenarios.real_cluster import RealNodes, inspect_nodes
from kubesim.compare.random_scenarios.search import Comparison, Search, Verdict
from kubesim.compare.real_cluster.interruption import run_until_interrupted
from kubesim.compare.real_cluster.progress import DELETING, RESTORING
from kubesim.compare.real_cluster.session import Session
from kubesim.compare.scenarios.errors import ComparisonError
from kubesim.compare.scenarios.lessons import LessonComparison, Progress
from kubesim.compare.scenarios.recordings import output_directory
from kubesim.compare.scenarios.request import RealRuns, connect
from kubesim.history.compare.lesson_results import LessonResult
from kubesim.history.compare.pair import Rules
from kubesim.scenario import Loaded
from kubesim.sim import Simulation

DIRECTORY = Path("kubesim-differences")
ROUTINE = re.compile(rf"^{DELETING}|^{RESTORING}|^running the same|^(\[\S+\] )?\S+: (starting;|at \d|finished$)")


def compare_seeds(request: RealRuns, seeds: range, rules: Rules, progress: Progress) -> list[dict[str, Any]]:
    """Compares the scenario of each seed, and returns the results as they appear in the JSON output."""
    directory = request.keep or DIRECTORY
    check_writable(directory)
    report_once = functools.cache(progress)
    nodes = read_nodes(request, report_once)
    if not request.allow_disruption:
        progress("taints, cordons and drains are left out; --allow-disruption includes them")
    with output_directory(None) as workspace:
        comparisons = Comparisons(request, rules, nodes, workspace, progress, report_once)
        # Cases that stay in their namespaces run at the same time. The others run alone.
        batches = (seeds[start : start + request.parallel] for start in range(0, len(seeds), request.parallel))
        return [result for batch in batches for result in comparisons.run(batch, seeds)]


def check_writable(directory: Path) -> None:
    """Fails before the long search if its results could not be saved. Leaves no empty directory behind."""
    existing = next(path for path in (directory, *directory.absolute().parents) if path.exists())
    try:
        tempfile.TemporaryFile(dir=existing).close()
    except OSError as error:
        raise ComparisonError(f"{directory}: cannot be written ({error.strerror}); choose one with --keep") from None


def read_nodes(request: RealRuns, progress: Progress) -> RealNodes:
    """Connects to the cluster, under the safety rules of a replay."""

    async def main(sim: Simulation) -> RealNodes:
        async with Session(sim, access, options, progress) as session:
            return await inspect_nodes(session)

    with connect(request) as (access, options):
        nodes = run_until_interrupted(main, progress)
    progress(f"comparing with context {access.context}; a scenario takes about a minute")
    return nodes


class Comparisons:
    """Compares scenarios in batches. A difference that an earlier scenario showed is not shrunk again."""

    def __init__(
        self, request: RealRuns, rules: Rules, nodes: RealNodes, workspace: Path, progress: Progress,
        report_once: Progress,
    ) -> None:  # fmt: skip
        self._request = request
        self._rules = rules
        self._nodes = nodes
        self._progress = progress
        self._search = Search(nodes.specs, self._compare_scenarios, rules, workspace, self._report_step)
        self._report_once = report_once
        self._saved: list[Comparison] = []

    def run(self, batch: range, seeds: range) -> Iterator[dict[str, Any]]:
        """Compares the scenarios of some of the seeds, and yields their results as they appear in the JSON output."""
        from kubesim.compare.random_scenarios.strategies import generate_case  # Imports Hypothesis.

        cases = {f"random-{seed}": generate_case(self._nodes.choices, seed) for seed in batch}
        if self._nodes.is_older_release:
            cases = {name: for_older_release(case) for name, case in cases.items()}
        for seed, case in zip(batch, cases.values(), strict=True):
            kinds = " and ".join(workload.kind for workload in case.workloads)
            self._progress(f"[{seeds.index(seed) + 1}/{len(seeds)}] seed {seed}: {kinds}")
        for seed, comparison in zip(batch, self._search.compare(cases), strict=True):
            yield self._conclude(seed, comparison)

    def _conclude(self, seed: int, comparison: Comparison) -> dict[str, Any]:
        file = ""
        if comparison.verdict is Verdict.DIFFERENT:
            self._report_step(f"seed {seed} differs: {comparison.differences[0].text}")
            if not any(comparison.shares_a_difference(earlier) for earlier in self._saved):
                comparison = self._search.shrink(comparison)
            self._saved.append(comparison)
            file = str(self._search.save(comparison, (self._request.keep or DIRECTORY) / f"random-{seed}"))
            self._report_step(f"saved as {file}")
        elif comparison.verdict is Verdict.RACE:
            self._report_step(f"seed {seed} has a race, not a difference")
        differences = [
            {"subject": each.subject, "real": each.real, "simulated": each.simulated, "text": each.text}
            for each in comparison.differences
        ]
        steps = comparison.plan.case.steps
        verdict = comparison.verdict.value
        result = {"seed": seed, "verdict": verdict, "steps": steps, "differences": differences, "file": file}
        return {**result, "againstKubesim": True} if self._nodes.is_kubesim else result

    def _compare_scenarios(self, scenarios: dict[str, Loaded]) -> list[LessonResult]:
        directories = {name: loaded.folder for name, loaded in scenarios.items()}
        return LessonComparison(self._request, scenarios, self._rules, directories, self._report_replay).run()

    def _report_replay(self, text: str) -> None:
        """Reports warnings and errors, but not the routine messages of every replay."""
        if not ROUTINE.search(text):
            self._report_once(text)

    def _report_step(self, text: str) -> None:
        self._progress(f"    {text}")
