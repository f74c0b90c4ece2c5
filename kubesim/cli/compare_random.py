"""`kubesim compare --random`: runs generated scenarios on a real and a simulated cluster, and saves what differs."""

from __future__ import annotations

import functools
import tempfile
from collections import Counter
from collections.abc import Awaitable, Callable, Sequence
from importlib.util import find_spec
from pathlib import Path
from typing import Any, TypeVar

import click

from kubesim.cli.compare_runs import RealRuns, connect
from kubesim.cli.main import FAILED, INTERRUPTED
from kubesim.cli.real_options import print_message, until_interrupted
from kubesim.cli.service_options import print_json
from kubesim.client.kubeconfig import Access
from kubesim.extras import install_advice
from kubesim.interop.random_comparison.case import Case
from kubesim.interop.random_comparison.prediction import Prediction, StepResult
from kubesim.interop.random_comparison.real_cluster import RealNodes, inspect_nodes, run_case
from kubesim.interop.random_comparison.running import UnsettledError
from kubesim.interop.random_comparison.search import Comparison, Search, Verdict
from kubesim.interop.realcluster.session import Options, Session
from kubesim.lessons.scenario import Loaded
from kubesim.sim import Simulation
from kubesim.sim.clock import wall_now

Result = TypeVar("Result")

DIRECTORY = Path("kubesim-differences")
SHOWN_MAX = 5


def compare_random(request: RealRuns, count: int, *, output: str) -> int:
    """Compares `count` scenarios. Returns 1 if one of them differs."""
    if find_spec("hypothesis") is None:
        raise click.ClickException(f"--random needs {install_advice('testing')}")
    first_seed = int(wall_now().timestamp() * 1000) % 1_000_000 if request.seed is None else request.seed
    directory = request.keep or DIRECTORY
    check_writable(directory)
    with connect(request) as (access, options):
        connection = Connection(access, options)
        nodes = connection.use(inspect_nodes)
        print_message(f"comparing with context {access.context}; a scenario takes about half a minute")
        if not options.allow_disruption:
            print_message("taints, cordons and drains are left out; --allow-disruption includes them")
        comparisons = Comparisons(Search(nodes.specs, connection.run_case, print_indented), nodes, directory)
        results = [comparisons.run(first_seed + index, f"[{index + 1}/{count}]") for index in range(count)]
    counts = Counter(result["verdict"] for result in results)
    if output == "json":
        print_json({"ok": not counts[Verdict.DIFFERENT], "seed": first_seed, "scenarios": results})
    else:
        print_summary(results, counts)
    return FAILED if counts[Verdict.DIFFERENT] else 0


def check_writable(directory: Path) -> None:
    """Fails before the long search if its results could not be saved. Leaves no empty directory behind."""
    existing = next(path for path in (directory, *directory.absolute().parents) if path.exists())
    try:
        tempfile.TemporaryFile(dir=existing).close()
    except OSError as error:
        raise click.UsageError(f"{directory}: cannot be written ({error.strerror}); choose one with --keep") from None


def print_indented(text: str) -> None:
    """Prints progress within one scenario."""
    print_message(f"    {text}")


class Connection:
    """Opens a session on the real cluster for each piece of work, so that each is cleaned up before the next."""

    def __init__(self, access: Access, options: Options) -> None:
        self._access = access
        self._options = options
        self._print_once = functools.cache(print_message)

    def use(self, work: Callable[[Session], Awaitable[Result]]) -> Result:
        """Runs `work` in real time. After Ctrl-C, it cleans up and aborts the command."""
        results: list[Result] = []

        async def main(sim: Simulation) -> int:
            async with Session(sim, self._access, self._options, self._tell) as session:
                results.append(await work(session))
            return 0

        if until_interrupted(main) == INTERRUPTED:
            raise click.Abort
        return results[0]

    def run_case(self, loaded: Loaded, predictions: Sequence[Prediction], *, careful: bool) -> list[StepResult]:
        """Runs a case on the real cluster."""
        return self.use(lambda session: run_case(session, loaded, predictions, careful=careful))

    def _tell(self, text: str) -> None:
        if not text.startswith(("clean up: deleting", "clean up: restoring")):  # These follow every run.
            self._print_once(text)


class Comparisons:
    """Compares one scenario after another. A difference that an earlier scenario showed is not shrunk again."""

    def __init__(self, search: Search, nodes: RealNodes, directory: Path) -> None:
        self._search = search
        self._nodes = nodes
        self._directory = directory
        self._saved: list[Comparison] = []

    def run(self, seed: int, counter: str) -> dict[str, Any]:
        """Compares the scenario of this seed, and returns its result as it appears in the JSON output."""
        from kubesim.interop.random_comparison.strategies import generate_case  # Imports Hypothesis.

        case = generate_case(self._nodes.choices, seed)
        print_message(f"{counter} seed {seed}: {describe(case)}")
        try:
            verdict, comparison = self._search.compare(case)
            file = ""
            if verdict is Verdict.DIFFERENT:
                if not any(comparison.shares_a_difference(earlier) for earlier in self._saved):
                    comparison = self._search.shrink(comparison)
                self._saved.append(comparison)
                file = str(self._search.save(comparison, self._directory / f"random-{seed}"))
                print_indented(f"different; saved as {file}")
            elif verdict is Verdict.RACE:
                print_indented(f"a race, not a difference: {comparison.differences[0].text}")
        except UnsettledError as error:
            raise click.ClickException(f"the simulated cluster, with seed {seed}: {error}") from None
        differences = [
            {"subject": each.subject, "real": each.real, "simulated": each.simulated, "text": each.text}
            for each in comparison.differences
        ]
        steps = comparison.case.steps
        return {"seed": seed, "verdict": verdict.value, "steps": steps, "differences": differences, "file": file}


def describe(case: Case) -> str:
    """`Deployment and Job, 6 steps`."""
    return f"{' and '.join(workload.kind for workload in case.workloads)}, {len(case.steps)} steps"


def print_summary(results: list[dict[str, Any]], counts: Counter[str]) -> None:
    """Prints each difference with its commands, and the verdict."""
    for result in results:
        if result["verdict"] != Verdict.DIFFERENT:
            continue
        click.echo(f"\nseed {result['seed']}:")
        for line in result["steps"]:
            click.echo(f"  kubectl {line}")
        for difference in result["differences"][:SHOWN_MAX]:
            click.echo(f"  ✘ {difference['text']}")
        if (more := len(result["differences"]) - SHOWN_MAX) > 0:
            click.echo(f"  and {more} more")
        click.echo(f"  reproduce it: kubesim run {Path(result['file']).parent}")
    steps = sum(len(result["steps"]) for result in results)
    if counts[Verdict.DIFFERENT]:
        click.echo(f"\n✘ {counts[Verdict.DIFFERENT]} of {len(results)} scenarios differ")
    else:
        click.echo(f"✔ no differences; scenarios: {len(results)}, steps compared: {steps}")
    if counts[Verdict.RACE]:
        click.echo(f"{counts[Verdict.RACE]} of them ended early at a race: one run differed, but its repeats did not")
