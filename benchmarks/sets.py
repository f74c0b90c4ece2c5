"""Large sets of Pods: a controller or plugin that looks at every Pod at each change makes them quadratic."""

from __future__ import annotations

from collections.abc import Mapping

from benchmarks.clusters import Progress
from benchmarks.measure import Figure, now
from kubesim.addons import Addons
from kubesim.api.meta import with_fields
from kubesim.api.resources import DAEMON_SETS, DEPLOYMENTS, POD_DISRUPTION_BUDGETS, SERVICES, STATEFUL_SETS, Resource
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.sim import run

SELECTOR = {"matchLabels": {"app": "web"}}
WISH = {"weight": 1, "podAffinityTerm": {"labelSelector": SELECTOR, "topologyKey": "kubernetes.io/hostname"}}
APART = {"affinity": {"podAntiAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [WISH]}}}
TEMPLATE = {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "c", "image": "nginx"}]}}
SERVICE = {SERVICES: {"selector": {"app": "web"}, "ports": [{"port": 80}]}}
BUDGET = {POD_DISRUPTION_BUDGETS: {"selector": SELECTOR, "minAvailable": 1}}
CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}}
VOLUMES = {"volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": CLAIM}]}
# What → its kind, more of its spec, and the specs of what is there before it.
WORKS: dict[str, tuple[Resource, Object, Mapping[Resource, Object]]] = {
    "a Deployment": (DEPLOYMENTS, {}, {}),
    "a Deployment behind a Service": (DEPLOYMENTS, {}, SERVICE),
    "a Deployment with a budget": (DEPLOYMENTS, {}, BUDGET),
    "a StatefulSet": (STATEFUL_SETS, {}, {}),
    "a StatefulSet with anti-affinity": (STATEFUL_SETS, {"template": with_fields(TEMPLATE, APART, "spec")}, {}),
    "a StatefulSet with volumes": (STATEFUL_SETS, VOLUMES, {}),
    "a DaemonSet": (DAEMON_SETS, {}, {}),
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


def rate(pods: int, resource: Resource, more: Object, before: Mapping[Resource, Object]) -> float:
    """Pods per second of one work."""
    spec: Object = {"selector": SELECTOR, "template": TEMPLATE, **more}
    if resource != DAEMON_SETS:
        spec["replicas"] = pods
    if resource == STATEFUL_SETS:
        spec["podManagementPolicy"] = "Parallel"

    async def main() -> float:
        async with SimCluster(pods if resource == DAEMON_SETS else pods // 10) as cluster:
            if more is VOLUMES:
                addons = Addons(cluster)
                await addons.enable("storage-provisioner")
                await addons.enable("default-storageclass")
            for other, its_spec in before.items():
                await cluster.client.create(other, {"metadata": {"name": "web"}, "spec": its_spec}, "default")
            await cluster.run_for(10)
            progress = Progress()
            cluster.observer.listen(progress.see)
            started = now()
            await cluster.client.create(resource, {"metadata": {"name": "web"}, "spec": spec}, "default")
            await cluster.run_until(lambda: progress.running >= pods, timeout_seconds=3600)
            return pods / (now() - started)

    return run(main)
