"""Whole clusters: many idle nodes, one large Deployment."""

from __future__ import annotations

from typing import TYPE_CHECKING

from benchmarks.idle_time import simulate_every_heartbeat
from benchmarks.measure import Figure, cpu_seconds, resident_megabytes
from kubesim.api.resources import PODS
from kubesim.cluster import SimCluster
from kubesim.sim import run

if TYPE_CHECKING:  # Older checkouts have it elsewhere.
    from kubesim.history.recording import Change


def idle(nodes: int = 1000, virtual_seconds: float = 120) -> list[Figure]:
    """Many nodes that only send heartbeats."""

    async def main() -> float:
        async with SimCluster(nodes, behavior="hollow") as cluster:
            simulate_every_heartbeat(cluster)
            await cluster.run_for(30)
            started = cpu_seconds()
            await cluster.run_for(virtual_seconds)
            return virtual_seconds / (cpu_seconds() - started)

    rate = run(main)
    return [Figure(f"{nodes:,} idle nodes, every heartbeat simulated", rate, "virtual s per CPU s", "≥", 40)]


def large(nodes: int = 500, pods: int = 5000) -> list[Figure]:
    """One Deployment: until all Pods are placed, and until all are Running."""

    async def main() -> tuple[float, float, float]:
        async with SimCluster(nodes, behavior="hollow") as cluster:
            await cluster.run_for(10)
            before = resident_megabytes()
            progress = Progress()
            cluster.observer.listen(progress.see)
            started = cpu_seconds()
            await cluster.kubectl.run(f"create deployment web --image=nginx --replicas={pods}")
            await cluster.run_until(lambda: progress.placed >= pods, timeout_seconds=3600)
            placed = cpu_seconds() - started
            await cluster.run_until(lambda: progress.running >= pods, timeout_seconds=3600)
            return pods / placed, pods / (cpu_seconds() - started), (resident_megabytes() - before) / pods * 1024

    placed, running, kilobytes = run(main)
    size = f"{nodes} nodes, a Deployment of {pods:,}"
    return [
        Figure(f"{size}: scheduled", placed, "Pods per CPU s", "≥", 650),
        Figure(f"{size}: Running", running, "Pods per CPU s", "≥", 400),
        Figure(f"{size}: memory of a Pod with its history", kilobytes, "kB"),
    ]


def huge() -> list[Figure]:
    """Ten times the nodes and ten times the Pods: a Pod must not cost much more."""
    _, small, _ = large()
    _, running, memory = large(5000, 50_000)
    return [
        running._replace(better="", limit=None),
        Figure("the time of a Pod, to that with 500 nodes", small.measured / running.measured, "times", "≤", 1.5),
        memory,
    ]


class Progress:
    """Counts Pods that were placed, and that came to run."""

    def __init__(self) -> None:
        self.placed = 0
        self.running = 0

    def see(self, change: Change) -> None:
        """A listener for the observer."""
        if change.resource is not PODS or change.old is None:
            return
        old, new = change.old.object, change.object
        self.placed += "nodeName" in new["spec"] and "nodeName" not in old["spec"]
        self.running += new["status"].get("phase") == "Running" and old["status"].get("phase") != "Running"
