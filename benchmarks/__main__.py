"""`python -m benchmarks [NAME…]`: compares this checkout's speed with a baseline."""

import argparse
import sys
from contextlib import ExitStack
from pathlib import Path

from benchmarks import catalog, page, report
from benchmarks.checkouts import ROOT, THIS_CHECKOUT, Checkout, CheckoutError, checked_out, commit_of
from benchmarks.measure import now
from benchmarks.repetition import RUNS_MAX, measure
from benchmarks.results import LEAD_TO_MARK, Results
from benchmarks.worker import BenchmarkError, compile_bytecode

EPILOG = f"""Run by default: {", ".join(catalog.DEFAULT)}. Run only if named: {", ".join(catalog.ON_REQUEST)}.
The exit code is 1 if a row is marked as a regression, and otherwise 2 if a benchmark could not be run."""
NO_HISTORY = f"The git history does not contain {catalog.BASELINE}, so the figures are not compared with a baseline."


def main() -> int:
    parser = create_parser()
    arguments = parser.parse_args()
    check_arguments(parser, arguments)
    if arguments.markdown:
        return write_page(arguments)
    version = arguments.beside or commit_of(ROOT, catalog.BASELINE)
    if version is None:
        print(NO_HISTORY)
    with ExitStack() as stack:
        try:
            baseline = stack.enter_context(checked_out(version)) if version else None
        except CheckoutError as error:
            parser.error(str(error))
        runs = dict.fromkeys(arguments.names or catalog.DEFAULT, arguments.runs)
        return run_all(runs, baseline, arguments.json).exit_code


def create_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser("python -m benchmarks", epilog=EPILOG)
    parser.add_argument("names", nargs="*", metavar="NAME", help="the benchmarks to run")
    parser.add_argument(
        "--beside",
        metavar="VERSION",
        help=f"the baseline: a git revision or a checkout directory (default: the last release, {catalog.BASELINE})",
    )
    parser.add_argument(
        "--runs",
        type=int,
        help=f"run each benchmark this many times; a mark needs at least {LEAD_TO_MARK} "
        f"(default: once, and a default benchmark with an undecided row up to {RUNS_MAX} times)",
    )
    parser.add_argument("--json", type=Path, metavar="FILE", help="save the results as JSON")
    parser.add_argument(
        "--markdown",
        type=Path,
        metavar="FILE",
        help="measure the figures of docs/reference/speed.md, without a baseline, and replace the table in this file",
    )
    return parser


def check_arguments(parser: argparse.ArgumentParser, arguments: argparse.Namespace) -> None:
    if unknown := [name for name in arguments.names if name not in catalog.BENCHMARKS]:
        parser.error(f"there is no benchmark {unknown[0]!r}; choose from {', '.join(catalog.BENCHMARKS)}")
    if arguments.runs is not None and arguments.runs < 1:
        parser.error("--runs must be at least 1")
    if arguments.markdown and (arguments.names or arguments.beside):
        parser.error("--markdown chooses its benchmarks and runs them alone; leave out the names and --beside")
    for path in (arguments.json, arguments.markdown):
        if path and (path.is_dir() or not path.parent.is_dir()):
            parser.error(f"cannot write {path}: name a file in an existing directory")


def write_page(arguments: argparse.Namespace) -> int:
    """Leaves the page as it is unless every figure of its table was measured."""
    results = run_all({name: arguments.runs or runs for name, runs in page.RUNS.items()}, None, arguments.json)
    path: Path = arguments.markdown
    try:
        updated = page.updated_page(path.read_text(encoding="utf-8") if path.exists() else "", results.rows)
    except page.MissingFigureError as error:
        print(f"{path} was not changed: {error}", file=sys.stderr)
        return results.exit_code or 2
    path.write_text(updated, encoding="utf-8")
    return results.exit_code


def run_all(runs: dict[str, int | None], baseline: Checkout | None, json_path: Path | None) -> Results:
    """Prints and saves the results after each benchmark, so that an interrupted run loses little."""
    results = Results(baseline.label if baseline else None)
    for checkout in filter(None, (THIS_CHECKOUT, baseline)):
        compile_bytecode(checkout)
    print(report.text_header(results), flush=True)
    for name, count in runs.items():
        started = now()
        try:
            rows = measure(name, THIS_CHECKOUT, baseline, count)
        except BenchmarkError as error:
            print(error, file=sys.stderr)
            results.failed.append(name)
        else:
            results.rows += rows
            print(report.text_section(rows, now() - started), flush=True)
        if json_path:
            json_path.write_text(report.as_json(results), encoding="utf-8")
    print(report.summary(results), flush=True)
    return results


if __name__ == "__main__":
    sys.exit(main())
