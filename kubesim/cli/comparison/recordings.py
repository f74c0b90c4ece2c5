"""Outputs the comparison of two sets of runs: on the terminal, as JSON or as a page."""

from pathlib import Path

import click

from kubesim.cli.comparison.table import has_nothing_to_compare, print_report
from kubesim.cli.inspect.report import write_page
from kubesim.cli.main import FAILED, NO_VERDICT
from kubesim.cli.shared.service_options import print_json
from kubesim.history.compare.runs import Report, as_object


def show(result: Report, *, everything: bool, report: Path | None, output: str) -> int:
    """Outputs the result in all requested formats. Returns 1 if anything differs, and 2 without a verdict."""
    if report is not None:
        from kubesim.web.compared import compared_page

        write_page(report, compared_page(result), is_private=True)
    if output == "json":
        print_json(as_object(result, everything=everything))
    else:
        print_report(result, everything=everything)
        if report is not None:
            click.echo(f"HTML report of the comparison: {report}")
    if result.differences:
        return FAILED
    return NO_VERDICT if result.is_inconclusive or has_nothing_to_compare(result) else 0
