"""Many Pods of other kinds than a bare Deployment: whoever looks at all of them at each change is quadratic."""

from __future__ import annotations

from benchmarks.clusters import Progress
from benchmarks.measure import Figure, now
from kubesim.api.resources import DAEMON_SETS, DEPLOYMENTS, STATEFUL_SETS, Resource
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.sim import run

SELECTOR = {"matchLabels": {"app": "web"}}
WISH = {"weight": 1, "podAffinityTerm": {"labelSelector": SELECTOR, "topologyKey": "kubernetes.io/hostname"}}
APART = {"affinity": {"podAntiAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [WISH]}}}
# What → its kind, more of its Pods' spec, and a command before it.
WORKS: dict[str, tuple[Resource, Object, str]] = {
    "a Deployment": (DEPLOYMENTS, {}, ""),
    "a Deployment behind a Service": (DEPLOYMENTS, {}, "create service clusterip web --tcp=80"),
    "a Deployment with a budget": (DEPLOYMENTS, {}, "create pdb web --selector=app=web --min-available=1"),
    "a StatefulSet": (STATEFUL_SETS, {}, ""),
    "a StatefulSet with anti-affinity": (STATEFUL_SETS, APART, ""),
    "a DaemonSet": (DAEMON_SETS, {}, ""),
}


def sets(pods: int = 1000) -> list[Figure]:
    """Until all Pods are Running, each after a plausible time. A node has ten of them, or one of a daemon."""
    return [Figure(f"{what}, {pods:,} Pods: Running", rate(pods, *work), "Pods per s") for what, work in WORKS.items()]


def huge_sets() -> list[Figure]:
    """Five times the Pods on five times the nodes: a Pod must not cost much more."""
    return [
        Figure(f"{what}: the time of a Pod, 5,000 to 1,000", small.measured / large.measured, "times", "≤", 1.5)
        for what, small, large in zip(WORKS, sets(), sets(5000), strict=True)
    ]


def rate(pods: int, resource: Resource, more: Object, command: str) -> float:
    """Pods per second of one work."""
    template = {
        "metadata": {"labels": {"app": "web"}},
        "spec": {"containers": [{"name": "c", "image": "nginx"}], **more},
    }
    spec: Object = {"selector": SELECTOR, "template": template}
    if resource != DAEMON_SETS:
        spec["replicas"] = pods
    if resource == STATEFUL_SETS:
        spec["podManagementPolicy"] = "Parallel"

    async def main() -> float:
        async with SimCluster(pods if resource == DAEMON_SETS else pods // 10) as cluster:
            if command:
                await cluster.kubectl.run(command)
            await cluster.run_for(10)
            progress = Progress()
            cluster.observer.listen(progress.see)
            started = now()
            await cluster.client.create(resource, {"metadata": {"name": "web"}, "spec": spec}, "default")
            await cluster.run_until(lambda: progress.running >= pods, timeout_seconds=3600)
            return pods / (now() - started)

    return run(main)
