"""Compares generated scenarios one after another, and saves the smallest form of each that differs."""

from __future__ import annotations

import functools
import tempfile
from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path
from typing import Any, TypeVar

from kubesim.client.kubeconfig import Access
from kubesim.interop.comparison.errors import ComparisonError
from kubesim.interop.comparison.lessons import Progress
from kubesim.interop.comparison.request import RealRuns, connect
from kubesim.interop.random_comparison.case import Case
from kubesim.interop.random_comparison.prediction import Prediction, StepResult
from kubesim.interop.random_comparison.real_cluster import inspect_nodes, run_case
from kubesim.interop.random_comparison.running import UnsettledError
from kubesim.interop.random_comparison.search import Comparison, Search, Verdict
from kubesim.interop.realcluster.interruption import run_until_interrupted
from kubesim.interop.realcluster.session import Options, Session
from kubesim.lessons.scenario import Loaded
from kubesim.sim import Simulation

Result = TypeVar("Result")

DIRECTORY = Path("kubesim-differences")


def compare_seeds(request: RealRuns, seeds: range, progress: Progress) -> list[dict[str, Any]]:
    """Compares the scenario of each seed, and returns the results as they appear in the JSON output."""
    directory = request.keep or DIRECTORY
    check_writable(directory)
    with connect(request) as (access, options):
        comparisons = Comparisons(Connection(access, options, progress), directory, progress)
        progress(f"comparing with context {access.context}; a scenario takes about half a minute")
        if not options.allow_disruption:
            progress("taints, cordons and drains are left out; --allow-disruption includes them")
        return [comparisons.run(seed, f"[{number}/{len(seeds)}]") for number, seed in enumerate(seeds, 1)]


def check_writable(directory: Path) -> None:
    """Fails before the long search if its results could not be saved. Leaves no empty directory behind."""
    existing = next(path for path in (directory, *directory.absolute().parents) if path.exists())
    try:
        tempfile.TemporaryFile(dir=existing).close()
    except OSError as error:
        raise ComparisonError(f"{directory}: cannot be written ({error.strerror}); choose one with --keep") from None


class Connection:
    """Opens a session on the real cluster for each piece of work, so that each is cleaned up before the next."""

    def __init__(self, access: Access, options: Options, progress: Progress) -> None:
        self._access = access
        self._options = options
        self._report_once = functools.cache(progress)

    def use(self, work: Callable[[Session], Awaitable[Result]]) -> Result:
        """Runs `work` in real time."""

        async def main(sim: Simulation) -> Result:
            async with Session(sim, self._access, self._options, self._report) as session:
                return await work(session)

        return run_until_interrupted(main)

    def run_case(self, loaded: Loaded, predictions: Sequence[Prediction], *, careful: bool) -> list[StepResult]:
        """Runs a case on the real cluster."""
        return self.use(lambda session: run_case(session, loaded, predictions, careful=careful))

    def _report(self, text: str) -> None:
        if not text.startswith(("clean up: deleting", "clean up: restoring")):  # These follow every run.
            self._report_once(text)


class Comparisons:
    """Compares one scenario after another. A difference that an earlier scenario showed is not shrunk again."""

    def __init__(self, connection: Connection, directory: Path, progress: Progress) -> None:
        self._nodes = connection.use(inspect_nodes)
        self._search = Search(self._nodes.specs, connection.run_case, self._report_step)
        self._progress = progress
        self._directory = directory
        self._saved: list[Comparison] = []

    def run(self, seed: int, counter: str) -> dict[str, Any]:
        """Compares the scenario of this seed, and returns its result as it appears in the JSON output."""
        from kubesim.interop.random_comparison.strategies import generate_case  # Imports Hypothesis.

        case = generate_case(self._nodes.choices, seed)
        self._progress(f"{counter} seed {seed}: {describe(case)}")
        try:
            verdict, comparison = self._search.compare(case)
            file = ""
            if verdict is Verdict.DIFFERENT:
                if not any(comparison.shares_a_difference(earlier) for earlier in self._saved):
                    comparison = self._search.shrink(comparison)
                self._saved.append(comparison)
                file = str(self._search.save(comparison, self._directory / f"random-{seed}"))
                self._report_step(f"different; saved as {file}")
            elif verdict is Verdict.RACE:
                self._report_step(f"a race, not a difference: {comparison.differences[0].text}")
        except UnsettledError as error:
            raise ComparisonError(f"the simulated cluster, with seed {seed}: {error}") from None
        differences = [
            {"subject": each.subject, "real": each.real, "simulated": each.simulated, "text": each.text}
            for each in comparison.differences
        ]
        steps = comparison.case.steps
        return {"seed": seed, "verdict": verdict.value, "steps": steps, "differences": differences, "file": file}

    def _report_step(self, text: str) -> None:
        self._progress(f"    {text}")


def describe(case: Case) -> str:
    """`Deployment and Job, 6 steps`."""
    return f"{' and '.join(workload.kind for workload in case.workloads)}, {len(case.steps)} steps"
