"""`kubesim compare`: two recordings, or two sets of them, side by side."""

from __future__ import annotations

import functools
import re
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from click.core import ParameterSource

from kubesim.cli.compare_lessons import compare_lessons
from kubesim.cli.compare_runs import PARALLEL, RUNS_MAX, RealRuns, compared, recorded, without_paths
from kubesim.cli.completion_items import scenario_names
from kubesim.cli.main import FAILED
from kubesim.cli.output import output_option
from kubesim.cli.report import write_page
from kubesim.cli.selftest import selftest
from kubesim.cli.service_options import print_json

if TYPE_CHECKING:
    from kubesim.history.compare.findings import Tolerance
    from kubesim.history.compare.runs import Report

AMOUNT = re.compile(r"(\d+(?:\.\d+)?)\s*(ms|s|m|%)")
SECONDS = {"ms": 0.001, "s": 1.0, "m": 60.0}
NEEDS_SCENARIO = ("context", "kubeconfig", "keep", "allowed", "allow_disruption", "skip_impossible", "recorded")
LESSON_SLACK_SECONDS = 10.0  # The lessons' deadlines assume that a container starts in a fraction of a second.

Command = Callable[..., Any]


class ToleranceType(click.ParamType["Tolerance"]):
    """`2s`, `5%`, or both."""

    name = "2s,5%"

    def convert(self, value: object, param: click.Parameter | None, ctx: click.Context | None) -> Tolerance:
        """Parses the allowed timing difference."""
        from kubesim.history.compare.findings import Tolerance

        if isinstance(value, Tolerance):
            return value
        amounts = {"seconds": 0.0, "share": 0.0}
        for word in str(value).split(","):
            found = AMOUNT.fullmatch(word.strip())
            if found is None:
                self.fail(
                    f"a tolerance is seconds, a percentage of the delay, or both (2s,5%), not {value}", param, ctx
                )
            if found[2] == "%":
                amounts["share"] = float(found[1]) / 100
            else:
                amounts["seconds"] = float(found[1]) * SECONDS[found[2]]
        return Tolerance(**amounts)


def request_of(given: dict[str, Any], scenario: str | None, *, selftest: bool, all_lessons: bool) -> RealRuns | None:
    """Checks that the options for new runs fit together. Returns None if there are none."""
    has_lessons = all_lessons or bool(given["lessons"])
    has_runs = bool(scenario) or selftest or has_lessons or bool(given["random"])
    if not has_runs and any(given[name] for name in NEEDS_SCENARIO):
        raise click.UsageError(
            "--context, --kubeconfig, --keep and --recorded require --scenario FILE_OR_NAME, --all-lessons or "
            "--random N"
        )
    if given["seed"] is not None and not given["random"]:
        raise click.UsageError("--seed requires --random N")
    if given["random"] and (scenario or selftest or has_lessons or given["recorded"]):
        raise click.UsageError(
            "--random generates its scenarios; omit --scenario, --selftest, --recorded and the lessons"
        )
    if selftest and (scenario or given["keep"] or has_lessons or given["recorded"]):
        raise click.UsageError(
            "--selftest uses its own scenarios and output file; omit --scenario, --keep, --recorded and the lessons"
        )
    if scenario and has_lessons:
        raise click.UsageError("specify either --scenario or --all-lessons or --lessons")
    if given["recorded"] and (given["context"] or given["kubeconfig"] or given["runs"] > 1):
        raise click.UsageError("--recorded uses no cluster; omit --context, --kubeconfig and --runs")
    if given["slack_seconds"] is None:
        given["slack_seconds"] = 0.0 if scenario else LESSON_SLACK_SECONDS
    return RealRuns(scenario=scenario or "", **given) if has_runs else None


def recording_options(command: Command) -> Command:
    """Adds the options for new runs as the parameters `request` and `is_selftest`. `request` is None without them."""

    @functools.wraps(command)
    def wrapper(*args: Any, scenario: str | None, selftest: bool, all_lessons: bool, **options: Any) -> Any:
        given = {name: options.pop(name) for name in RealRuns._fields if name != "scenario"}
        request = request_of(given, scenario, selftest=selftest, all_lessons=all_lessons)
        if given["random"] and options["report"]:
            raise click.UsageError("--random saves the scenarios that differ, and writes no report; omit --report")
        return command(*args, request=request, is_selftest=selftest, **options)

    for decorate in reversed(
        (
            click.option("--scenario", metavar="FILE_OR_NAME", shell_complete=scenario_names,
                         help="Run this scenario first: A on a real cluster, B simulated."),
            click.option("--selftest", is_flag=True, help="Compare three lessons, and write the results to one file."),
            click.option("--all-lessons", is_flag=True, help="Compare every lesson that the cluster can run."),
            click.option("--lessons", metavar="NAME,NAME", default="", help="Like --all-lessons, but only these."),
            click.option("--parallel", type=click.IntRange(1), default=PARALLEL, show_default=True, metavar="N",
                         help="The most lessons that run on the real cluster at one time."),
            click.option("--recorded", is_flag=True,
                         help="Use the recordings of a real minikube that come with kubesim, instead of a cluster."),
            click.option("--random", type=click.IntRange(1), metavar="N",
                         help="Compare N generated scenarios, and save the smallest form of each that differs."),
            click.option("--seed", type=click.IntRange(0),
                         help="With --random: the seed of the first scenario [default: a new one]."),
            click.option("--context", metavar="NAME", default="", help="With --scenario: the context."),
            click.option("--kubeconfig", metavar="FILE", type=click.Path(path_type=Path),
                         help="With --scenario: the kubeconfig file."),
            click.option("--runs", type=click.IntRange(1, RUNS_MAX), default=1, show_default=True,
                         help="With --scenario: the number of runs on each side."),
            click.option("--keep", metavar="FOLDER", type=click.Path(file_okay=False, path_type=Path),
                         help="Save the recordings in this directory; with --random, the scenarios that differ."),
            click.option("--driver", default="auto", metavar="NAME", help="As for `kubesim replay`."),
            click.option("--allow-context", "allowed", multiple=True, metavar="NAME", help="As for `kubesim replay`."),
            click.option("--allow-disruption", is_flag=True, help="As for `kubesim replay`."),
            click.option("--skip-impossible", is_flag=True, help="As for `kubesim replay`."),
            click.option("--any-version", is_flag=True, help="As for `kubesim replay`."),
            click.option("--slack", "slack_seconds", type=click.FloatRange(0), metavar="SECONDS",
                         help=f"As for `kubesim replay` [default: 0; for several lessons {LESSON_SLACK_SECONDS:g}]."),
        )
    ):  # fmt: skip
        wrapper = decorate(wrapper)
    return wrapper


@click.command(short_help="Compare two recordings.")
@click.argument("a", metavar="A", required=False)
@click.argument("b", metavar="B", required=False)
@click.option(
    "-a", "--more-a", "more_a", metavar="A", multiple=True, help="More runs of A: files, directories or glob patterns."
)
@click.option("-b", "--more-b", "more_b", metavar="B", multiple=True, help="More runs of B.")
@click.option(
    "--tolerance",
    type=ToleranceType(),
    default="2s",
    show_default=True,
    help="The allowed timing difference, measured from the cause: seconds, a percentage, or both.",
)
@click.option("--strict", is_flag=True, help="Also count notes, and what varies between runs on the same real cluster.")
@click.option("--exact-nodes", is_flag=True, help="Compare placements by node name, even among equal nodes.")
@click.option("--all", "everything", is_flag=True, help="Also show what is identical.")
@click.option(
    "--report",
    metavar="FILE",
    type=click.Path(dir_okay=False, path_type=Path),
    help="Write an HTML page with both runs side by side.",
)
@output_option
@recording_options
def compare(
    a: str | None,
    b: str | None,
    more_a: tuple[str, ...],
    more_b: tuple[str, ...],
    tolerance: Tolerance,
    request: RealRuns | None,
    *,
    is_selftest: bool,
    strict: bool,
    exact_nodes: bool,
    everything: bool,
    report: Path | None,
    output: str,
) -> int:
    """Compare two recordings of one scenario: the changes to each object, their messages, their order and their timing.

    Absolute times and random names are ignored; objects are matched by owner, template and role. A and B are files
    (*.jsonl, *.jsonl.gz), directories or glob patterns. With several runs, a difference counts only if every pair of
    runs shows it. The exit code is 0 if nothing differs, 1 if something does, and 2 if a file is not a recording.

    \b
    Example:
      kubesim compare real.jsonl.gz run.jsonl.gz --report report.html
      kubesim compare 'minikube/*.jsonl.gz' simulated/ --tolerance 3s,5%
      kubesim compare --scenario scale-up-and-down --context minikube --runs 3
      kubesim compare --selftest --context minikube --allow-disruption
      kubesim compare --all-lessons --context minikube --report lessons.html
      kubesim compare --random 20 --context minikube --allow-disruption
      kubesim compare --scenario rolling-update --recorded --report report.html
    """
    from kubesim.history.compare.pair import Rules

    sides = tuple(place for place in (a, *more_a) if place), tuple(place for place in (b, *more_b) if place)
    if request is not None and any(sides):
        raise click.UsageError("specify either recordings or --scenario, not both")
    if request is None and not all(sides):
        raise click.UsageError("specify two recordings: kubesim compare A B")
    if report is not None:
        write_page(report, "")  # A path that cannot be written is reported before the work begins.
    is_default = click.get_current_context().get_parameter_source("tolerance") is ParameterSource.DEFAULT
    rules = Rules(tolerance, strict=strict, exact_nodes=exact_nodes, follows_delay=is_default)
    if request is not None and request.random:
        from kubesim.cli.compare_random import compare_random

        return compare_random(request, request.random, output=output)
    if request is not None and not request.scenario:
        run = selftest if is_selftest else compare_lessons
        return run(request, rules, report=report, output=output)
    if request is None:
        result = compared(*sides, rules)
    else:
        with recorded(request) as (real, simulated):
            result = compared((str(real),), (str(simulated),), rules)
        if request.keep is None:
            result = without_paths(result)
    return show(result, everything=everything, report=report, output=output)


def show(result: Report, *, everything: bool, report: Path | None, output: str) -> int:
    """Outputs the result in all requested formats. Returns 1 if anything differs."""
    from kubesim.cli.compare_table import print_report
    from kubesim.history.compare.runs import as_object

    if report is not None:
        from kubesim.history.web.compared import compared_page

        write_page(report, compared_page(result))
    if output == "json":
        print_json(as_object(result, everything=everything))
    else:
        print_report(result, everything=everything)
        if report is not None:
            click.echo(f"HTML report of the comparison: {report}")
    return FAILED if result.differences else 0
