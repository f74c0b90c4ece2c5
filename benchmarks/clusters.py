"""Whole clusters: one large Deployment on many nodes."""

import os

from benchmarks.measure import Figure, cpu_seconds, resident_megabytes
from kubesim.api.resources import PODS
from kubesim.cluster import SimCluster
from kubesim.history.recording import Change
from kubesim.sim import run


def large(nodes: int = 500, pods: int = 5000) -> list[Figure]:
    """One Deployment, until all its Pods are Running."""

    async def main() -> list[Figure]:
        async with SimCluster(nodes, behavior="hollow", rate_limits=False) as cluster:
            await cluster.run_for(10)
            progress = Progress()
            cluster.observer.listen(progress.see)
            started = cpu_seconds()
            await cluster.kubectl.run(f"create deployment web --image=nginx --replicas={pods}")
            await cluster.run_until(lambda: progress.running >= pods, timeout_seconds=3600)
            return [
                Figure(f"{nodes} nodes, a Deployment of {pods:,}: Running", cpu_seconds() - started, "CPU s"),
                Figure("memory of the process", resident_megabytes(os.getpid()), "MB"),
            ]

    return run(main)


def huge() -> list[Figure]:
    """Ten times the nodes and ten times the Pods: a Pod must not cost much more."""
    small, _ = large()
    tenfold, _ = large(5000, 50_000)
    growth = tenfold.measured / small.measured / 10
    return [Figure("the time per Pod, 50,000 Pods to 5,000", growth, "times", at_most=1.5)]


class Progress:
    """Counts the Pods that have become Running."""

    def __init__(self) -> None:
        self.running = 0

    def see(self, change: Change) -> None:
        """A listener for the observer."""
        if change.resource is not PODS or change.old is None:
            return
        old, new = change.old.object, change.object
        self.running += new["status"].get("phase") == "Running" and old["status"].get("phase") != "Running"
