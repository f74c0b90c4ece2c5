"""`python -m benchmarks [--beside CHECKOUT] [NAME…]`: runs benchmarks, each in its own process, and prints a table.

With `--beside` each is run on another checkout's kubesim as well, right afterwards: a machine's speed drifts.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
from importlib import import_module
from pathlib import Path

from benchmarks.measure import Figure

HERE = Path(__file__).absolute().parent.parent
CHECKOUT = "KUBESIM_BENCHMARK_CHECKOUT"  # Set for the process that measures.
# Module → its functions; a benchmark is called as its function, with "-" for "_".
MODULES = {
    "starting": ("lesson", "commands"),
    "clusters": ("idle", "large", "huge"),
    "sets": ("sets", "huge_sets"),
    "testing": ("testing",),
    "writes": ("writes", "creates"),
    "etcd": ("etcd",),
    "etcd_served": ("etcd_served",),
    "scheduling": ("scheduling", "scheduling_curve"),
    "workloads": ("rollout", "rack", "autoscalers", "idle_objects"),
    "https": ("https",),
    "control_plane": ("control_plane", "served_pods"),
    "kubectl": ("kubectl",),
    "crowd": ("crowd",),
    "growth": ("growth", "long_lists"),
    "served": ("served",),
    "proxy": ("proxy",),
    "dashboard": ("dashboard",),
    "explaining": ("explaining", "explaining_large"),
    "browser": ("browser",),
}
BENCHMARKS = {name.replace("_", "-"): module for module, names in MODULES.items() for name in names}


def main() -> None:
    """Measures what is named, or everything."""
    parser = argparse.ArgumentParser("python -m benchmarks", epilog=f"benchmarks: {', '.join(BENCHMARKS)}")
    parser.add_argument("names", nargs="*", metavar="NAME")
    parser.add_argument("--beside", type=Path, metavar="CHECKOUT", help="measure that checkout, too")
    arguments = parser.parse_args()
    if unknown := [name for name in arguments.names if name not in BENCHMARKS]:
        parser.error(f"there is no benchmark {unknown[0]!r}; there is {', '.join(BENCHMARKS)}")
    if arguments.beside and not (arguments.beside / "kubesim").is_dir():
        parser.error(f"{arguments.beside} is no checkout of kubesim")
    if checkout := os.environ.get(CHECKOUT):
        measure_here(arguments.names[0], checkout)
        return
    print(f"{'':<66} {'beside' if arguments.beside else '':>10} {'measured':>10}  {'budget':>8}")
    for name in arguments.names or BENCHMARKS:
        figures = measured(name, HERE)
        if not figures:
            sys.exit(1)
        others = measured(name, arguments.beside.absolute()) if arguments.beside else {}
        for what, figure in figures.items():
            print(line(figure, others.get(what)), flush=True)


def measured(name: str, checkout: Path) -> dict[tuple[int, str], Figure]:
    """The figures of a benchmark by place and name; none if it fails, as with an older kubesim that lacks a part."""
    environment = {**os.environ, CHECKOUT: str(checkout), "PYTHONPATH": str(checkout)}
    command = [sys.executable, "-m", "benchmarks", name]
    child = subprocess.run(command, cwd=HERE, env=environment, capture_output=True, text=True, check=False)
    if child.returncode:
        print(f"{name} failed in {checkout}:\n{child.stderr}", file=sys.stderr)
        return {}
    return {(place, row[0]): Figure(*row) for place, row in enumerate(json.loads(child.stdout))}


def measure_here(name: str, checkout: str) -> None:
    """Prints the figures of our benchmark with the kubesim of a checkout."""
    sys.path.insert(0, checkout)
    os.chdir(checkout)  # For the commands that it starts.
    module = import_module(f"benchmarks.{BENCHMARKS[name]}")
    print(json.dumps(getattr(module, name.replace("-", "_"))()))


def line(figure: Figure, other: Figure | None) -> str:
    """One line of the table; ✘ marks a budget that is not met."""
    budget = "" if figure.budget is None else f"{figure.better} {figure.budget:g}"
    mark = {True: "✔", False: "✘", None: " "}[figure.met]
    beside = "" if other is None else number(other.measured)
    unit = figure.unit if other is None or other.unit == figure.unit else f"{figure.unit}; beside: {other.unit}"
    return f"{figure.what:<66} {beside:>10} {number(figure.measured):>10}  {budget:>8} {mark} {unit}"


def number(value: float) -> str:
    return f"{value:,.2f}" if abs(value) < 10 else f"{value:,.1f}"


if __name__ == "__main__":
    main()
