"""The built-in kubectl: in process, and as a whole process against a served cluster."""

from __future__ import annotations

from statistics import median

from benchmarks.measure import Figure, cpu_seconds
from benchmarks.user import new_user
from kubesim.cluster import SimCluster
from kubesim.sim import run

WEB = "create deployment web --image=nginx --replicas=10"
LINES = {"get pods": 2, "get pods -o yaml": None, "describe pods": None}  # With their limits in milliseconds.


def kubectl() -> list[Figure]:
    """The median of 51 commands in process, and the best of five processes."""
    with new_user() as user:
        user.run("start")
        user.run("kubectl", "--builtin", *WEB.split())
        seconds = min(user.seconds("kubectl", "--builtin", "get", "pods") for _ in range(5))
    return [*run(in_process), Figure("kubesim kubectl --builtin get pods, whole process", seconds, "CPU s", "≤", 0.3)]


async def in_process() -> list[Figure]:
    async with SimCluster(3) as cluster:
        await cluster.kubectl(WEB)
        await cluster.settle()
        figures = []
        for line, limit in LINES.items():
            times = []
            for _ in range(51):
                started = cpu_seconds()
                await cluster.kubectl(line)
                times.append(cpu_seconds() - started)
            milliseconds = median(times) * 1e3
            figures.append(Figure(f"kubectl {line}, 10 Pods, in process", milliseconds, "CPU ms", "≤", limit))
        return figures
