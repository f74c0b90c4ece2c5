"""The fault search of `simulate` in one process and in two.

The CPU time of the busiest process is what the search takes on an idle machine, apart from waiting for each other.
"""

from __future__ import annotations

import inspect
import resource
from contextlib import redirect_stdout
from io import StringIO
from typing import Any

from benchmarks.measure import Figure, cpu_seconds, now
from kubesim.cluster import SimCluster
from kubesim.testing import simulate
from kubesim.testing.workloads import made, selected

RUNS = 200


def search() -> list[Figure]:
    """The same search with one worker and with two. A release without `workers` uses one process both times."""
    measure(workers=1, runs=3)  # Imports what a run needs.
    wall_alone, cpu_alone = measure(workers=1, runs=RUNS)
    wall_shared, cpu_shared = measure(workers=2, runs=RUNS)
    return [
        Figure(f"simulate, {RUNS} runs, one worker", wall_alone, "s"),
        Figure(f"simulate, {RUNS} runs, two workers", wall_shared, "s"),
        Figure("simulate on two cores: speedup", wall_alone / wall_shared, "times", "≥", 1.6),
        Figure("simulate on two cores: speedup by the busiest process", cpu_alone / cpu_shared, "times", "≥", 1.6),
    ]


def measure(workers: int, runs: int) -> tuple[float, float]:
    """The wall seconds of a search, and the CPU seconds of its busiest process."""
    options: dict[str, Any] = {"workers": workers} if "workers" in inspect.signature(simulate).parameters else {}
    wall_before = now()
    own_before = cpu_seconds()
    children_before = cpu_seconds_of_children()
    with redirect_stdout(StringIO()):
        simulate(explore="all", runs=runs, **options)(deploy_and_scale)()
    return now() - wall_before, max(cpu_seconds() - own_before, cpu_seconds_of_children() - children_before)


def cpu_seconds_of_children() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


async def deploy_and_scale(cluster: SimCluster) -> None:
    """A test of the built-in controller manager."""
    await cluster.apply(made("apps/v1", "Deployment", "web", selected("web", replicas=2)))
    await cluster.run_for(30)
    await cluster.kubectl.run("scale deployment/web --replicas=3")
