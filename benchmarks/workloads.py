"""Whole clusters at work: a rolling update, and what idle objects cost.

All parts run, with hollow kubelets. Measured is the CPU time of the only thread.
"""

from functools import partial
from time import process_time

from benchmarks.measure import Figure
from kubesim.api.resources import DEPLOYMENTS
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.sim import run

REPLICAS = 500
IDLE = 500
LIMIT_SECONDS = 7200


def rollout(nodes: int = 50) -> list[Figure]:
    """A large Deployment gets another image."""

    async def main() -> float:
        async with SimCluster(nodes, behavior="hollow", rate_limits=False) as cluster:
            await cluster.kubectl.run(f"create deployment web --image=nginx:1 --replicas={REPLICAS}")
            await rolled_out(cluster, "web")
            began = process_time()
            await cluster.kubectl.run("set image deployment/web nginx=nginx:2")
            await rolled_out(cluster, "web")
            return process_time() - began

    return [Figure(f"rolling update of {REPLICAS} replicas on {nodes} nodes", run(main), "CPU s")]


async def rolled_out(cluster: SimCluster, name: str) -> None:
    """Waits until a Deployment is as it should be."""
    await cluster.run_for(0.001)  # What was just asked for counts.
    await cluster.run_until(lambda: is_rolled_out(cluster, name), timeout_seconds=LIMIT_SECONDS)


def is_rolled_out(cluster: SimCluster, name: str) -> bool:
    """Whether all replicas are new and available."""
    stored = cluster.get(DEPLOYMENTS, f"default/{name}")
    if stored is None:
        return False
    status, metadata = stored.object.get("status") or {}, stored.object["metadata"]
    wanted = stored.object["spec"]["replicas"]
    counts = [status.get(field, 0) for field in ("replicas", "updatedReplicas", "availableReplicas")]
    return status.get("observedGeneration") == metadata["generation"] and counts == [wanted] * 3


def idle_objects(nodes: int = 20) -> list[Figure]:
    """What it costs to scale one Deployment, beside no others and beside many that do nothing."""
    alone, beside = (run(partial(scaling, nodes, others)) for others in (0, IDLE))
    return [Figure(f"scaling a Deployment, beside {IDLE} idle ones to alone", beside / alone, "times", at_most=1.5)]


async def scaling(nodes: int, others: int) -> float:
    """Seconds for each Pod that comes and goes again."""
    async with SimCluster(nodes, behavior="hollow", rate_limits=False) as cluster:
        for number in range(others):
            await cluster.client.create(DEPLOYMENTS, deployment(f"idle-{number}"), "default")
        await cluster.client.create(DEPLOYMENTS, deployment("web"), "default")
        await cluster.settle()
        began = process_time()
        for _ in range(4):
            for replicas in (100, 1):
                await cluster.kubectl.run(f"scale deployment/web --replicas={replicas}")
                await rolled_out(cluster, "web")
        return (process_time() - began) / 400


def deployment(name: str, replicas: int = 1) -> Object:
    """A small Deployment."""
    container = {"name": "c", "image": "nginx:1", "resources": {"requests": {"cpu": "10m"}}}
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [container]}}
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": spec}
