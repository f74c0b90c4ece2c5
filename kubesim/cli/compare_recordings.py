"""`kubesim compare A B` and `kubesim compare scenario`: prints the comparison of two sets of runs."""

from __future__ import annotations

import contextlib
import functools
import sys
from pathlib import Path
from typing import TYPE_CHECKING

import click

from kubesim.cli.compare_table import print_report
from kubesim.cli.main import FAILED, INTERRUPTED
from kubesim.cli.real_options import print_message, until_interrupted
from kubesim.cli.report import write_page
from kubesim.cli.service_options import print_json
from kubesim.history.compare.pair import Rules
from kubesim.history.compare.runs import Report, as_object
from kubesim.interop.comparison.recordings import (
    SUFFIX,
    compared,
    output_directory,
    run_directories,
    simulate_beside,
    without_paths,
    write_shipped,
)
from kubesim.interop.comparison.request import RealRuns, connect

if TYPE_CHECKING:
    from kubesim.lessons.scenario import Loaded


def compare_scenario(request: RealRuns, scenario: str, rules: Rules) -> Report:
    """Records the runs of both sides and compares them. Without --keep, the recordings are deleted afterwards."""
    from kubesim.cli.replay import load

    with output_directory(request.keep) as directory:
        real, simulated = run_directories(directory)
        loaded = load(scenario, force=False)
        if request.recorded:
            write_shipped(loaded.scenario.metadata.name, real)
        else:
            record_real_runs(request, loaded, real)
        simulate_beside(loaded, real, simulated)
        result = compared((str(real),), (str(simulated),), rules)
    return without_paths(result) if request.keep is None else result


def record_real_runs(request: RealRuns, loaded: Loaded, directory: Path) -> None:
    """Records the runs on the real cluster. Their progress goes to standard error."""
    from kubesim.cli import replay

    print_once = functools.cache(print_message)
    with connect(request) as (access, options), contextlib.redirect_stdout(sys.stderr):
        for number in range(1, request.runs + 1):
            print_message(f"run {number} of {request.runs} on context {access.context}")
            play = functools.partial(
                replay.play, loaded=loaded, access=access, options=options, trace_file=directory / f"{number}{SUFFIX}",
                dry_run=False, quiet=True, tell=print_once,
            )  # fmt: skip
            code = until_interrupted(play)
            if code == INTERRUPTED:
                raise click.Abort
            if code == FAILED:
                print_message("(an expectation was not met on the real cluster)")


def show(result: Report, *, everything: bool, report: Path | None, output: str) -> int:
    """Outputs the result in all requested formats. Returns 1 if anything differs."""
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
