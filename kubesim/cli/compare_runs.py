"""`kubesim compare --scenario`: runs a scenario on a real and a simulated cluster, and records both."""

from __future__ import annotations

import contextlib
import io
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import click

from kubesim.cli.main import FAILED

if TYPE_CHECKING:
    from kubesim.history.compare.pair import Rules
    from kubesim.history.compare.recorded_run import RecordedRun
    from kubesim.history.compare.runs import Report
    from kubesim.lessons.scenario import Loaded

REAL = "real"
SIMULATED = "simulated"
RUNS_MAX = 50


class RealRuns(NamedTuple):
    """Which scenario to run on which real cluster, how often, and what it may do there."""

    scenario: str
    kubeconfig: Path | None
    context: str
    runs: int
    driver: str
    allowed: tuple[str, ...]
    allow_disruption: bool
    skip_impossible: bool
    slack_seconds: float
    keep: Path | None
    any_version: bool = False


@contextmanager
def recorded(wish: RealRuns) -> Iterator[tuple[Path, Path]]:
    """Records all runs, and yields the directories with the real and the simulated recordings.

    Without `keep`, they are deleted afterwards.
    """
    with contextlib.ExitStack() as stack:
        folder = wish.keep or Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="kubesim-compare-")))
        real = folder / REAL
        simulated = folder / SIMULATED
        try:
            for each in (real, simulated):
                each.mkdir(parents=True, exist_ok=True)
        except OSError as error:
            raise click.UsageError(f"{folder}: cannot be written ({error.strerror})") from None
        if old := sorted((*real.glob("*.jsonl*"), *simulated.glob("*.jsonl*"))):
            raise click.UsageError(f"{old[0]}: a recording already exists; choose an empty directory")
        loaded = loaded_for(wish)
        of_ours = hollow(loaded) if has_hollow_nodes(wish) else loaded
        for number in range(1, wish.runs + 1):
            simulate(of_ours, loaded.scenario.spec.seed + number - 1, simulated / f"{number}.jsonl.gz")
        for number in range(1, wish.runs + 1):
            click.echo(f"run {number} of {wish.runs} on context {wish.context or '(current)'}", err=True)
            play(wish, loaded, real / f"{number}.jsonl.gz")
        yield real, simulated


def loaded_for(wish: RealRuns) -> Loaded:
    """Loads the scenario, and rejects it if it cannot run on a real cluster."""
    from kubesim.cli.replay import load

    return load(wish.scenario, force=False)


def simulate(loaded: Loaded, seed: int, file: Path) -> None:
    """Records one run in virtual time, without narration."""
    from kubesim.cli.run import write_trace
    from kubesim.cluster import NotReachedError
    from kubesim.lessons.scenario import ScenarioError, run_scenario
    from kubesim.sim import run

    recording = io.BytesIO()
    try:
        run(lambda: run_scenario(loaded, lambda _: None, seed=seed, trace_to=recording))
    except (ScenarioError, NotReachedError) as error:
        raise click.ClickException(f"the simulated run: {error}") from None
    write_trace(file, recording.getvalue())


def hollow(loaded: Loaded) -> Loaded:
    """The same scenario on hollow nodes."""
    from kubesim.lessons.scenario import load_scenario

    return load_scenario(loaded.path, ["cluster.behavior=hollow"], consent=loaded.consent)


def has_hollow_nodes(wish: RealRuns) -> bool:
    """Whether the real cluster has only kubemark's hollow nodes, which run no containers. False on an error."""
    from kubesim.api.errors import ApiError, TransportError
    from kubesim.api.resources import NODES
    from kubesim.client.client import Client
    from kubesim.client.http import HttpTransport
    from kubesim.client.kubeconfig import KubeconfigError, access_of, load
    from kubesim.runtime import HOLLOW_VERSION
    from kubesim.sim import Simulation
    from kubesim.sim.real_time import run_in_wall_time

    async def look(_: Simulation) -> bool:
        transport = HttpTransport(access)
        try:
            nodes = (await Client(transport, "kubesim-compare").list(NODES)).items
        finally:
            await transport.close()
        versions = [node.object["status"]["nodeInfo"]["containerRuntimeVersion"] for node in nodes]
        return set(versions) == {HOLLOW_VERSION}

    try:
        access = access_of(load(wish.kubeconfig), wish.context)
        return run_in_wall_time(look)
    except (ApiError, TransportError, KubeconfigError):
        return False  # The run itself reports the error.


def play(wish: RealRuns, loaded: Loaded, file: Path) -> None:
    """Records one run on the real cluster."""
    from kubesim.cli import replay
    from kubesim.cli.main import INTERRUPTED
    from kubesim.cli.real_options import until_interrupted
    from kubesim.client.kubeconfig import KubeconfigError, access_of, load
    from kubesim.interop.realcluster.errors import RealClusterError
    from kubesim.interop.realcluster.session import Options

    options = Options(
        driver=wish.driver, allowed_contexts=wish.allowed, allow_disruption=wish.allow_disruption,
        skip_impossible=wish.skip_impossible, slack_seconds=wish.slack_seconds, any_version=wish.any_version,
    )  # fmt: skip
    try:
        access = access_of(load(wish.kubeconfig), wish.context)
        with contextlib.redirect_stdout(io.StringIO()):  # Only the comparison is printed.
            code = until_interrupted(
                lambda sim: replay.play(sim, loaded, access, options, file, dry_run=False, quiet=True)
            )
    except (KubeconfigError, RealClusterError) as error:
        raise click.ClickException(str(error)) from None
    if code == INTERRUPTED:
        raise click.Abort
    if code == FAILED:
        click.echo("(an expectation was not met on the real cluster)", err=True)


def compared(left: tuple[str, ...], right: tuple[str, ...], rules: Rules) -> Report:
    """Compares the recordings at these paths."""
    from kubesim.history.compare.recorded_run import RecordingError
    from kubesim.history.compare.runs import compare_runs

    try:
        return compare_runs(read_all(left), read_all(right), rules)
    except RecordingError as error:
        raise click.ClickException(str(error)) from None


def read_all(places: tuple[str, ...]) -> list[RecordedRun]:
    """Reads the recordings at these paths, without duplicates."""
    from kubesim.history.compare.recorded_run import RecordingError, read_run, recordings_in

    paths = list(dict.fromkeys(path for place in places for path in recordings_in(place)))
    if len(paths) > RUNS_MAX:
        raise RecordingError(f"{len(paths)} runs on one side; at most {RUNS_MAX} are compared")
    return [read_run(path, keeps_rows=number == 0) for number, path in enumerate(paths)]  # For the HTML report.
