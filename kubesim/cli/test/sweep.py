"""`kubesim sweep`: runs a scenario or a test with many seeds and settings."""

import os
import re
import shlex
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from itertools import batched
from pathlib import Path
from typing import TYPE_CHECKING

import click

from kubesim.cli.main import FAILED, NO_VERDICT
from kubesim.cli.shared.output_files import UNSUPPORTED_SUFFIXES, check_report_path
from kubesim.cli.shared.script_option import allow_scripts_option
from kubesim.cli.visible import visible
from kubesim.extras import install_advice
from kubesim.phrases import pluralize

if TYPE_CHECKING:
    from kubesim.scenario import Loaded
    from kubesim.testing.sweeps.runs import Chunk, Outcome, Planned

CAUSES_MAX = 10
SEEDS = 100


def parse_vary(_: click.Context, __: click.Parameter, values: Sequence[str]) -> dict[str, tuple[str, ...]]:
    """Parses `nodes=3,5` into a name and its values."""
    found: dict[str, tuple[str, ...]] = {}
    for value in values:
        name, equals, choices = value.partition("=")
        if not name or not equals or not choices:
            raise click.BadParameter(f"{value!r} is not of the form NAME=VALUE,VALUE")
        found[name] = (*found.get(name, ()), *split_values(choices))
    return found


def split_values(text: str) -> list[str]:
    """Splits at the commas that are not inside a YAML list or mapping."""
    values: list[str] = []
    for part in text.split(","):
        if values and sum(map(values[-1].count, "[{")) > sum(map(values[-1].count, "]}")):
            values[-1] += f",{part}"
        else:
            values.append(part)
    return values


@click.command(short_help="Run a scenario or a test with many seeds.")
@click.argument("target", metavar="SCENARIO_OR_TEST")
@click.option("--seeds", type=click.IntRange(1), help=f"The number of seeds. Default: {SEEDS}; for an experiment, 1.")
@click.option("--first", type=click.IntRange(0), help="The first seed. Default: 1, or the experiment's.")
@click.option(
    "--vary", metavar="NAME=V,V", multiple=True, callback=parse_vary, help="Run each seed with each of these values."
)
@click.option(
    "--jobs", type=click.IntRange(1), default=os.cpu_count, help="The number of processes. Default: one per CPU."
)
@click.option("--dask", metavar="ADDRESS", help="Run on the workers of a Dask cluster, for instance tcp://HOST:8786.")
@click.option(
    "--results",
    type=click.Path(dir_okay=False, path_type=Path),
    help="Write one JSON line per run to this file. Default: .kubesim/NAME.sweep.jsonl.",
)
@click.option("--resume", is_flag=True, help="Continue an interrupted sweep, or add more seeds.")
@click.option("--again", "anew", is_flag=True, help="Replace the results of an earlier sweep.")
@click.option(
    "--plot", metavar="FILE.svg", type=click.Path(dir_okay=False, path_type=Path), help="Write a plot to this file."
)
@click.option("--figure", help="The metric to plot. Default: the first; for an experiment, all.")
@click.option("--untrusted", is_flag=True, help="Reject a scenario that uses Python or files outside its directory.")
@allow_scripts_option
def sweep(
    target: str,
    seeds: int | None,
    first: int | None,
    vary: dict[str, tuple[str, ...]],
    jobs: int,
    dask: str | None,
    results: Path | None,
    resume: bool,
    anew: bool,
    plot: Path | None,
    figure: str | None,
    untrusted: bool,
) -> int:
    """Run a scenario or a test with many seeds, and summarize the failures.

    Specify a test by its pytest node ID. Its cluster gets the seed and the --vary values as arguments of SimCluster.
    For a scenario, --vary overrides fields like `kubesim run --set`. The exit code is 1 if any run fails, or if
    all are skipped. Otherwise it is 2 if a run has no verdict.

    For an experiment, it tabulates the measurements. Without --vary, it runs every combination of the settings.

    \b
    Example:
      kubesim sweep node-failure --seeds 1000
      kubesim sweep node-failure --vary nodes=3,5,9 --plot times.svg
      kubesim sweep failure-timers --vary toleration=30,45,60 --seeds 4
      kubesim sweep tests/test_website.py::test_website --seeds 200 --resume
    """
    from kubesim.testing.sweeps.results import as_line
    from kubesim.testing.sweeps.runs import RUNS_OF_A_CHUNK

    if plot is not None:
        check_report_path(plot)
        if plot.suffix.lower() in UNSUPPORTED_SUFFIXES:
            raise click.UsageError(f"{plot}: the plot is an SVG image; specify another file, such as {plot.stem}.svg")
    path = results or Path(".kubesim", re.sub(r"[^\w.-]+", "-", target) + ".sweep.jsonl")
    runs, is_experiment = plan_runs(target, seeds, first, vary, untrusted=untrusted)
    planned = {each.key: each for each in runs}
    done = {outcome.key: outcome for outcome in earlier_results(path, target, resume=resume, anew=anew)}
    missing = [each for key, each in planned.items() if key not in done]
    chunks = batched(missing, 1 if is_experiment else RUNS_OF_A_CHUNK, strict=False)
    with path.open("ab") as file, click.progressbar(length=len(missing), label="runs", file=sys.stderr) as progress:
        for outcome in run_all(target, chunks, jobs, dask):
            file.write(as_line(outcome))
            file.flush()
            done[outcome.key] = outcome
            progress.update(1)
    outcomes = [done[key] for key in planned]
    summarise(target, outcomes, path, is_experiment=is_experiment)
    if plot is not None:
        draw(plot, outcomes, figure)
    if all(outcome.skipped for outcome in outcomes):
        click.echo("\nNo run passed, so the sweep fails.")
        return FAILED
    if any(outcome.failure for outcome in outcomes):
        return FAILED
    return NO_VERDICT if any(outcome.no_verdict for outcome in outcomes) else 0


def plan_runs(
    target: str, seeds: int | None, first: int | None, vary: Mapping[str, Sequence[str]], *, untrusted: bool
) -> tuple[list[Planned], bool]:
    """Returns the runs, and whether the target is an experiment."""
    from kubesim.scenario import ScenarioError
    from kubesim.testing.sweeps.execution import is_test
    from kubesim.testing.sweeps.runs import plan

    if is_test(target) and untrusted:
        raise click.UsageError(f"{target} is a test and runs Python on this machine; --untrusted forbids that")
    experiment = None
    if is_test(target):
        check_test_settings(vary)
    else:
        try:
            experiment, vary = load_variants(target, vary, untrusted=untrusted)
        except ScenarioError as error:
            raise click.UsageError(str(error)) from None
    if first is None:
        first = experiment.scenario.spec.seed if experiment else 1
    if seeds is None:
        seeds = 1 if experiment else SEEDS
    return list(plan(range(first, first + seeds), vary)), experiment is not None


def check_test_settings(vary: Mapping[str, Sequence[str]]) -> None:
    """Raises a UsageError for a value that is not YAML, which would end pytest with an internal error."""
    from yaml import YAMLError

    from kubesim.testing.sweeps.runs import as_environment

    for name, values in vary.items():
        for value in values:
            try:
                as_environment(0, {name: value})
            except YAMLError, ValueError:
                raise click.UsageError(f'--vary {name}: "{value}" is not valid YAML') from None


def load_variants(
    target: str, vary: Mapping[str, Sequence[str]], *, untrusted: bool
) -> tuple[Loaded | None, Mapping[str, Sequence[str]]]:
    """Loads each variant of a scenario here, because a worker process cannot ask the user for consent.

    Returns the scenario if it is an experiment, and the values to vary.
    """
    from kubesim.cli.shared.built_in_names import note_ignored_directory
    from kubesim.cli.shared.trust import consent_for
    from kubesim.scenario import find_scenario, load_scenario
    from kubesim.scenario.experiment.settings import settings_in
    from kubesim.scenario.loading.documents import kind_of_file
    from kubesim.scenario.loading.load import RejectedError
    from kubesim.scenario.spec.parameters import CASE
    from kubesim.testing.sweeps.execution import overrides_of
    from kubesim.testing.sweeps.runs import plan

    path = find_scenario(target)
    note_ignored_directory(target, path)
    consent = consent_for(path, refuses=untrusted)
    loaded = load_scenario(path, consent=consent) if kind_of_file(path) == "experiment" else None
    cases = {}
    if loaded and loaded.experiment:
        if CASE in vary:
            raise click.UsageError(f"--vary {CASE} has no effect: each run of an experiment measures all cases")
        vary = vary or {name: each.choices for name, each in settings_in(loaded.parameters).items()}
        cases = {CASE: list(loaded.experiment.cases)} if loaded.case else {}
    for variant in plan([0], {**vary, **cases}):
        with suppress(RejectedError):
            load_scenario(path, overrides_of(variant), consent=consent).with_steps()
    return loaded, vary


def earlier_results(path: Path, target: str, *, resume: bool, anew: bool) -> list[Outcome]:
    """Reads the results of an earlier sweep, and removes a truncated line from the file."""
    from kubesim.testing.sweeps.results import read_results, write_results

    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        if resume and not path.exists():
            advice = "type the target exactly as before, or specify the earlier file with --results"
            click.echo(f"Warning: {path} does not exist, so there is nothing to resume; {advice}", err=True)
        done = read_results(path) if path.exists() else []
        # It is still read, so that a file that does not contain results is never overwritten.
        done = [] if anew else done
        if done and not resume:
            raise click.ClickException(
                f"{path} already has results: add --resume or --again, or choose another file with --results"
            )
        if done and (file := changed_file(target, path)):
            raise click.ClickException(
                f"{file} has changed since {path} was written; --again starts over. "
                f"If that file does not affect the runs, run `touch {shlex.quote(str(path))}` and resume again"
            )
        write_results(path, done)
    except (ValueError, OSError) as error:
        raise click.ClickException(str(error)) from None
    return done


def changed_file(target: str, results: Path) -> str:
    """A file of the user's scenario or test that was edited after the results were written; "" if there is none."""
    from kubesim.testing.sweeps.sources import source_files

    written = results.stat().st_mtime
    return next((file for file in source_files(target) if Path(file).stat().st_mtime > written), "")


def run_all(target: str, chunks: Iterator[Chunk], jobs: int, dask: str | None) -> Iterator[Outcome]:
    """Yields the outcome of each run as it finishes. A target that cannot run is a usage error."""
    from kubesim.scenario import ScenarioError
    from kubesim.testing.sweeps.execution import play
    from kubesim.testing.sweeps.runs import in_processes, on_dask
    from kubesim.testing.sweeps.sources import source_files

    work = partial(play, target)
    results = in_processes(work, chunks, jobs) if dask is None else on_dask(work, chunks, dask, source_files(target))
    try:
        for outcomes in results:
            yield from outcomes
    except ModuleNotFoundError as error:
        if error.name == "pytest":
            raise click.ClickException(f"a sweep of a test needs {install_advice('testing')}") from None
        if error.name != "distributed":
            raise
        raise click.ClickException(f"--dask needs {install_advice('dask')}") from None
    except (ScenarioError, ValueError, OSError) as error:
        raise click.UsageError(str(error)) from None


def summarise(target: str, outcomes: Sequence[Outcome], results: Path, *, is_experiment: bool) -> None:
    """Prints the failures by cause, and the metrics."""
    from kubesim.cli.test.sweep_table import experiment_table
    from kubesim.testing.sweeps.execution import is_test
    from kubesim.testing.sweeps.results import causes_of, summaries_of

    causes = causes_of(outcomes)
    failed = sum(cause.times for cause in causes)
    skips = [outcome for outcome in outcomes if outcome.skipped]
    verb, noun = ("rejected", "rejection") if is_experiment else ("skipped or xfailed", "skip or xfail")
    skipped = f", {len(skips)} {verb}" if skips else ""
    undecided = [outcome for outcome in outcomes if outcome.no_verdict]
    others = skipped + (f", {len(undecided)} without a verdict" if undecided else "")
    click.echo(f"{target}: {pluralize(len(outcomes), 'run')}, {failed} failed{others}; the results are in {results}")
    if skips:
        click.echo(f"\nfirst {noun}: {visible(skips[0].skipped)}\n  {reproduce_command(target, skips[0])}")
    if undecided:
        click.echo(f"\n{visible(undecided[0].no_verdict)}\n  {reproduce_command(target, undecided[0])}")
    for cause in causes[:CAUSES_MAX]:
        command = reproduce_command(target, cause.simplest)
        click.echo(f"\n{cause.times} x {visible(cause.simplest.failure)}\n  simplest: {command}")
    if len(causes) > CAUSES_MAX:
        click.echo(f"\nand {len(causes) - CAUSES_MAX} more causes")
    for warning in dict.fromkeys(warning for outcome in outcomes for warning in outcome.warnings):
        click.echo(f"Warning: {visible(warning)}", err=True)
    if is_experiment:
        click.echo(visible("\n".join(["", *experiment_table(outcomes)])))
        return
    summaries = summaries_of(outcomes)
    if summaries:
        unit = "" if is_test(target) else "  seconds until it passed"
        click.echo(f"\n{'least':>10}{'median':>10}{'most':>10}{unit}")
    for summary in summaries:
        click.echo(f"{summary.least:>10.5g}{summary.median:>10.5g}{summary.most:>10.5g}  {visible(summary.name)}")


def reproduce_command(target: str, outcome: Outcome) -> str:
    """The command that reproduces one run."""
    from kubesim.testing.sweeps.execution import is_test
    from kubesim.testing.sweeps.runs import SWEEP, as_environment

    if is_test(target):
        return f"{SWEEP}={shlex.quote(as_environment(outcome.seed, outcome.settings))} pytest {shlex.quote(target)}"
    changed = [f"--set {shlex.quote(f'{key}={value}')}" for key, value in outcome.settings.items()]
    return " ".join(["kubesim run", shlex.quote(target), f"--seed {outcome.seed}", *changed])


def draw(path: Path, outcomes: Sequence[Outcome], figure: str | None) -> None:
    """Writes the plot of a metric, or of all measurements of an experiment."""
    from kubesim.testing.sweeps.plot import plot

    first = next((name for outcome in outcomes for name in outcome.figures), "")
    default = next((list(outcome.goals) for outcome in outcomes if outcome.goals), [first])
    names = [figure] if figure else default
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(plot(outcomes, *names), encoding="utf-8")
    except (ValueError, OSError) as error:
        raise click.ClickException(str(error)) from None
