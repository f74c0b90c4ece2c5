"""Single writes, from a client through the store to a watcher, in process."""

from benchmarks.measure import Figure, cpu_seconds
from kubesim.api.meta import with_fields
from kubesim.api.resources import LEASES, NAMESPACES, PODS, SERVICE_ACCOUNTS
from kubesim.api.wire import STRATEGIC_MERGE_PATCH
from kubesim.client.informer import Informers
from kubesim.cluster import ADMIN, SimCluster
from kubesim.sim import run

WRITES = 10_000
CREATES = 2_500
POD = {"apiVersion": "v1", "kind": "Pod", "spec": {"containers": [{"name": "c", "image": "nginx"}]}}


def writes() -> list[Figure]:
    """A Lease renewal, a Pod status patch and a Pod create, each seen by an informer."""

    async def main() -> list[Figure]:
        async with SimCluster(0, rate_limits=False) as cluster:
            client = cluster.client_for("benchmark", ADMIN)
            informers = Informers(cluster.sim, client)
            informers.of(LEASES)
            informers.of(PODS)
            watching = cluster.sim.loop.create_task(informers.run())
            await informers.wait_synced()
            lease = await lease_writes(cluster)
            pod = await pod_writes(cluster)
            watching.cancel()
            return [
                Figure("one Lease write, client to watchers", lease, "CPU µs"),
                Figure("one Pod status write, client to watchers", pod, "CPU µs"),
            ]

    return [*run(main), Figure("one Pod create, client to watchers", run(pod_creates), "CPU µs")]


async def lease_writes(cluster: SimCluster, name: str = "node-1") -> float:
    """Microseconds of one renewal."""
    spec = {"holderIdentity": name, "leaseDurationSeconds": 40, "renewTime": cluster.sim.clock.micro_timestamp()}
    made = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": name}, "spec": spec}
    stored = await cluster.client.create(LEASES, made, "kube-node-lease")
    started = cpu_seconds()
    for number in range(WRITES):
        renewed = with_fields(stored.object, {"renewTime": f"2024-01-13T09:00:00.{number:06d}Z"}, "spec")
        stored = await cluster.client.update(LEASES, renewed)
    return (cpu_seconds() - started) / WRITES * 1e6


async def pod_writes(cluster: SimCluster) -> float:
    """Microseconds of one status patch, as a kubelet sends it."""
    await cluster.kubectl.run("create namespace bench")
    await cluster.run_for(1)
    await cluster.client.create(PODS, {**POD, "metadata": {"name": "web"}}, "bench")
    count = WRITES // 4
    started = cpu_seconds()
    for number in range(count):
        ready = {"type": "Ready", "status": str(number % 2 == 0), "lastTransitionTime": "2024-01-13T09:00:00Z"}
        patch = {"status": {"phase": "Running", "conditions": [ready], "podIP": f"10.244.0.{number % 250}"}}
        await cluster.client.patch(PODS, "web", patch, "bench", patch_type=STRATEGIC_MERGE_PATCH, subresource="status")
    return (cpu_seconds() - started) / count * 1e6


async def pod_creates() -> float:
    """Microseconds of one create. No controller and no scheduler runs."""
    async with SimCluster(0, without=("scheduler", "controller-manager"), rate_limits=False) as cluster:
        await cluster.client.create(NAMESPACES, {"metadata": {"name": "bench"}})
        await cluster.client.create(SERVICE_ACCOUNTS, {"metadata": {"name": "default"}}, "bench")
        informers = Informers(cluster.sim, cluster.client_for("benchmark", ADMIN))
        informers.of(PODS)
        watching = cluster.sim.loop.create_task(informers.run())
        await informers.wait_synced()
        started = cpu_seconds()
        for number in range(CREATES):
            pod = {**POD, "metadata": {"name": f"web-{number}", "labels": {"app": "web"}}}
            await cluster.client.create(PODS, pod, "bench")
        watching.cancel()
        return (cpu_seconds() - started) / CREATES * 1e6
