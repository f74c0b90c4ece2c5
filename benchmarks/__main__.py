"""`python -m benchmarks [NAME…]`: runs benchmarks, each in a separate process, and prints a table.

With `--beside`, each benchmark also runs with another version of kubesim. A machine's speed drifts, so the two
share one CPU at the same time if only their CPU time is measured, and alternate otherwise.
"""

from __future__ import annotations

import argparse
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

from benchmarks import catalog, report
from benchmarks.checkouts import Checkout, CheckoutError, checked_out, this_checkout
from benchmarks.measure import Figure, now
from benchmarks.results import Results, Row, best, paired
from benchmarks.worker import BenchmarkError, run_benchmark

RUNS = 5
REPEAT_SECONDS = 15  # A benchmark that has taken this long is not repeated.


def main() -> int:
    """Runs the selected benchmarks. The exit code is 1 if one of them could not be run."""
    parser = create_parser()
    arguments = parser.parse_args()
    if unknown := [name for name in arguments.names if name not in catalog.BENCHMARKS]:
        parser.error(f"there is no benchmark {unknown[0]!r}; choose from {', '.join(catalog.BENCHMARKS)}")
    if arguments.runs < 1:
        parser.error("--runs must be at least 1")
    for path in (arguments.json, arguments.markdown):
        if path and (path.is_dir() or not path.parent.is_dir()):
            parser.error(f"cannot write {path}: name a file in an existing directory")
    with ExitStack() as stack:
        try:
            baseline = stack.enter_context(checked_out(arguments.beside)) if arguments.beside else None
        except CheckoutError as error:
            parser.error(str(error))
        return run_all(arguments, this_checkout(), baseline)


def create_parser() -> argparse.ArgumentParser:
    epilog = f"Run by default: {', '.join(catalog.DEFAULT)}. Run only if named: {', '.join(catalog.ON_REQUEST)}."
    parser = argparse.ArgumentParser("python -m benchmarks", epilog=epilog)
    parser.add_argument("names", nargs="*", metavar="NAME", help="the benchmarks to run")
    parser.add_argument("--beside", metavar="VERSION", help="also measure this git revision or checkout directory")
    parser.add_argument(
        "--runs",
        type=int,
        default=RUNS,
        help=f"report the best of this many runs (default: {RUNS}); no repetition starts after {REPEAT_SECONDS} s",
    )
    parser.add_argument("--json", type=Path, metavar="FILE", help="save the results as JSON")
    parser.add_argument(
        "--markdown",
        type=Path,
        metavar="FILE",
        help="add the results to this Markdown file, replacing those of an earlier run",
    )
    return parser


def run_all(arguments: argparse.Namespace, checkout: Checkout, baseline: Checkout | None) -> int:
    """Prints and saves the results after each benchmark, so that an interrupted run loses little."""
    results = Results(checkout.label, baseline.label if baseline else None)
    print(report.text_header(results), flush=True)
    for name in arguments.names or catalog.DEFAULT:
        started = now()
        try:
            rows = measure(name, checkout, None if name in catalog.WITHOUT_BASELINE else baseline, arguments.runs)
        except BenchmarkError as error:
            print(error, file=sys.stderr)
            results.failed.append(name)
            rows = []
        results.rows += rows
        print(f"{name} ({now() - started:.0f} s)", *map(report.text_line, rows), sep="\n", flush=True)
        if arguments.json:
            arguments.json.write_text(report.as_json(results), encoding="utf-8")
        if arguments.markdown:
            page = arguments.markdown.read_text(encoding="utf-8") if arguments.markdown.exists() else ""
            arguments.markdown.write_text(report.updated_page(page, results), encoding="utf-8")
    print(report.summary(results))
    return 1 if results.failed else 0


def measure(name: str, checkout: Checkout, baseline: Checkout | None, runs: int) -> list[Row]:
    """Runs one benchmark with both versions. A baseline that cannot run it gets no figures."""
    started = now()
    figures: list[list[Figure]] = []
    baseline_figures: list[list[Figure]] = []
    cpu = max(os.sched_getaffinity(0)) if baseline and name in catalog.CPU_BOUND else None
    with ThreadPoolExecutor(1 if cpu is None else 2) as threads:
        while len(figures) < runs and now() - started < REPEAT_SECONDS:
            own = threads.submit(run_benchmark, name, checkout, cpu)
            if baseline:
                try:
                    baseline_figures.append(threads.submit(run_benchmark, name, baseline, cpu).result())
                except BenchmarkError as error:
                    print(error, file=sys.stderr)
                    baseline = None
            figures.append(own.result())
    return paired(name, best(figures), best(baseline_figures))


if __name__ == "__main__":
    sys.exit(main())
