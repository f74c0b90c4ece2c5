"""The fault search of `simulate` in one process and in two.

The CPU time of the busiest process is about what the search takes on an idle machine, and other load changes it little.
"""

import resource
from contextlib import redirect_stdout
from io import StringIO

from benchmarks.measure import Figure, cpu_seconds
from kubesim.cluster import SimCluster
from kubesim.testing import simulate
from kubesim.testing.workloads import made, selected

RUNS = 200


def search() -> list[Figure]:
    """The same search with one worker and with two."""
    measure(workers=1, runs=3)  # Imports what a run needs.
    speedup = measure(workers=1, runs=RUNS) / measure(workers=2, runs=RUNS)
    return [Figure(f"simulate, {RUNS} runs: speedup with two workers", speedup, "times", at_least=1.6)]


def measure(workers: int, runs: int) -> float:
    """The CPU seconds of the busiest process of a search."""
    own_before = cpu_seconds()
    children_before = cpu_seconds_of_children()
    with redirect_stdout(StringIO()):
        simulate(explore="all", runs=runs, workers=workers)(deploy_and_scale)()
    return max(cpu_seconds() - own_before, cpu_seconds_of_children() - children_before)


def cpu_seconds_of_children() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


async def deploy_and_scale(cluster: SimCluster) -> None:
    """A test of the built-in controller manager."""
    await cluster.apply(made("apps/v1", "Deployment", "web", selected("web", replicas=2)))
    await cluster.run_for(30)
    await cluster.kubectl.run("scale deployment/web --replicas=3")
