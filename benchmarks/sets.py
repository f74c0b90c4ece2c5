"""Large sets of Pods: a controller or plugin that looks at every Pod at each change makes them quadratic."""

from collections.abc import Awaitable, Callable
from functools import partial

from benchmarks.clusters import Progress
from benchmarks.measure import Figure, cpu_seconds
from kubesim.addons import Addons
from kubesim.api.meta import with_fields
from kubesim.api.resources import (
    DAEMON_SETS,
    DEPLOYMENTS,
    NODES,
    PERSISTENT_VOLUMES,
    POD_DISRUPTION_BUDGETS,
    SERVICES,
    STATEFUL_SETS,
    STORAGE_CLASSES,
    Resource,
)
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.sim import run

SELECTOR = {"matchLabels": {"app": "web"}}
PREFERRED_TERM = {"weight": 1, "podAffinityTerm": {"labelSelector": SELECTOR, "topologyKey": "kubernetes.io/hostname"}}
APART = {"affinity": {"podAntiAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [PREFERRED_TERM]}}}
TEMPLATE = {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "c", "image": "nginx"}]}}
CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}}
VOLUMES = {"volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": CLAIM}]}
PARALLEL = {"podManagementPolicy": "Parallel"}
GROWTH_SIZES = (100, 400)
GROWTH_MAX = 1.5
LOCAL_CLASS = {
    "metadata": {"name": "local"},
    "provisioner": "kubernetes.io/no-provisioner",
    "volumeBindingMode": "WaitForFirstConsumer",
}
# Prepares a cluster for a number of Pods, and returns the work to measure.
Prepare = Callable[[SimCluster, int], Awaitable[Callable[[], Awaitable[None]]]]


def set_growth() -> list[Figure]:
    """How the CPU time per Pod grows with the set, for work in which no step may read all Pods, nodes or volumes.

    The containers start at once, because the heartbeats of many nodes during a long rollout would dominate.
    """
    works: dict[str, tuple[Prepare, int]] = {  # Name → the work and its number of Pods per node.
        "a Deployment with a Service and a PDB starts": (prepare_deployment, 10),
        "a StatefulSet with anti-affinity starts": (prepare_anti_affinity, 10),
        "an OrderedReady StatefulSet starts": (prepare_ordered_start, 10),
        "a DaemonSet is updated": (prepare_daemon_set_update, 1),
        "Pods wait for provisioned volumes": (prepare_provisioned_volumes, 10),
        "Pods wait for local volumes": (prepare_local_volumes, 10),
    }
    figures = []
    for what, (prepare, pods_per_node) in works.items():
        cpu_ms_per_pod(prepare, 10, pods_per_node)  # The first run imports modules.
        small, large = (cpu_ms_per_pod(prepare, pods, pods_per_node) for pods in GROWTH_SIZES)
        note = f"{small:.1f} and {large:.1f} CPU ms per Pod"
        figures.append(Figure(f"{what}: growth", large / small, "times", at_most=GROWTH_MAX, note=note))
    return figures


def cpu_ms_per_pod(prepare: Prepare, pods: int, pods_per_node: int) -> float:
    async def main() -> float:
        async with SimCluster(pods // pods_per_node, behavior="hollow", rate_limits=False) as cluster:
            await cluster.run_for(1)
            work = await prepare(cluster, pods)
            started = cpu_seconds()
            await work()
            return (cpu_seconds() - started) * 1000 / pods

    return run(main)


async def prepare_deployment(cluster: SimCluster, pods: int) -> Callable[[], Awaitable[None]]:
    specs = {
        SERVICES: {"selector": {"app": "web"}, "ports": [{"port": 80}]},
        POD_DISRUPTION_BUDGETS: {"selector": SELECTOR, "minAvailable": 1},
    }
    for resource, spec in specs.items():
        await cluster.client.create(resource, {"metadata": {"name": "web"}, "spec": spec}, "default")
    return partial(start_set, cluster, DEPLOYMENTS, pods, {"replicas": pods})


async def prepare_anti_affinity(cluster: SimCluster, pods: int) -> Callable[[], Awaitable[None]]:
    spec = {"replicas": pods, **PARALLEL, "template": with_fields(TEMPLATE, APART, "spec")}
    return partial(start_set, cluster, STATEFUL_SETS, pods, spec)


async def prepare_ordered_start(cluster: SimCluster, pods: int) -> Callable[[], Awaitable[None]]:
    return partial(start_set, cluster, STATEFUL_SETS, pods, {"replicas": pods})


async def prepare_daemon_set_update(cluster: SimCluster, pods: int) -> Callable[[], Awaitable[None]]:
    await start_set(cluster, DAEMON_SETS, pods, {})
    template = with_fields(TEMPLATE, {"annotations": {"revision": "2"}}, "metadata")
    patch = {"spec": {"template": template}}
    return lambda: until_running(cluster, pods, cluster.client.merge_patch(DAEMON_SETS, "web", patch, "default"))


async def prepare_provisioned_volumes(cluster: SimCluster, pods: int) -> Callable[[], Awaitable[None]]:
    await enable_provisioner(cluster)
    return partial(start_set, cluster, STATEFUL_SETS, pods, {"replicas": pods, **PARALLEL, **VOLUMES})


async def prepare_local_volumes(cluster: SimCluster, pods: int) -> Callable[[], Awaitable[None]]:
    await cluster.client.create(STORAGE_CLASSES, LOCAL_CLASS)
    nodes = (await cluster.client.list(NODES)).items
    for number in range(pods):
        await cluster.client.create(PERSISTENT_VOLUMES, local_volume(number, nodes[number % len(nodes)].name))
    await cluster.run_for(1)
    templates = [{"metadata": {"name": "data"}, "spec": {**CLAIM, "storageClassName": "local"}}]
    spec = {"replicas": pods, **PARALLEL, "volumeClaimTemplates": templates}
    return partial(start_set, cluster, STATEFUL_SETS, pods, spec)


def local_volume(number: int, node: str) -> Object:
    term = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}]}
    spec = {
        "storageClassName": "local",
        "accessModes": CLAIM["accessModes"],
        "capacity": {"storage": "1Gi"},
        "local": {"path": f"/mnt/disk-{number}"},
        "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}},
    }
    return {"metadata": {"name": f"disk-{number}"}, "spec": spec}


async def enable_provisioner(cluster: SimCluster) -> None:
    addons = Addons(cluster)
    await addons.enable("storage-provisioner")
    await addons.enable("default-storageclass")


async def start_set(cluster: SimCluster, resource: Resource, pods: int, spec: Object) -> None:
    workload = {"metadata": {"name": "web"}, "spec": {"selector": SELECTOR, "template": TEMPLATE, **spec}}
    await until_running(cluster, pods, cluster.client.create(resource, workload, "default"))


async def until_running(cluster: SimCluster, pods: int, request: Awaitable[object]) -> None:
    """Sends a request, and waits until this many new Pods are Running."""
    progress = Progress()
    cluster.observer.listen(progress.see)
    await request
    await cluster.run_until(lambda: progress.running >= pods, timeout_seconds=3600)
