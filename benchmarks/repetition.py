"""Runs a benchmark beside the baseline, and again for as long as one of its rows is undecided."""

import os
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from benchmarks import catalog
from benchmarks.checkouts import Checkout
from benchmarks.results import Row, Run, rows_of
from benchmarks.worker import run_benchmark

RUNS_MAX = 8


def measure(name: str, checkout: Checkout, baseline: Checkout | None, runs: int | None) -> list[Row]:
    """The rows of one benchmark. Without `runs`, a default benchmark is repeated as often as its verdicts need."""
    if runs is None and name in catalog.ON_REQUEST:
        runs = 1
    if baseline is None or name in catalog.WITHOUT_BASELINE:
        return repeat(name, lambda _: Run(run_benchmark(name, checkout)), runs)
    if name in catalog.CPU_BOUND:
        return repeat(name, lambda _: run_on_one_cpu(name, checkout, baseline), runs)
    return repeat(name, lambda number: run_in_turn(name, checkout, baseline, number), runs)


def repeat(name: str, run: Callable[[int], Run], runs: int | None) -> list[Row]:
    """Calls `run` with 0, 1, … either `runs` times, or until every row is decided."""
    done: list[Run] = []
    while True:
        done.append(run(len(done)))
        rows = rows_of(name, done)
        suspects = [row for row in rows if row.verdict.is_undecided]
        if len(done) == (runs or RUNS_MAX) or not (runs or suspects):
            return rows
        if not runs:
            print(f"{name}: measuring again for {suspects[0].figure.what!r}", file=sys.stderr)


def run_on_one_cpu(name: str, checkout: Checkout, baseline: Checkout) -> Run:
    """The two versions share a CPU, so each change in its speed affects both."""
    cpu = max(os.sched_getaffinity(0))
    with ThreadPoolExecutor(2) as threads:
        return Run(*threads.map(lambda version: run_benchmark(name, version, cpu), (checkout, baseline)))


def run_in_turn(name: str, checkout: Checkout, baseline: Checkout, number: int) -> Run:
    """The order alternates, so that a steady drift of the machine's speed favours neither version."""
    if number % 2:
        baseline_figures = run_benchmark(name, baseline)
        return Run(run_benchmark(name, checkout), baseline_figures)
    return Run(run_benchmark(name, checkout), run_benchmark(name, baseline))
