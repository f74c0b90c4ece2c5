"""The cost of a scenario's request: the lookup, kube-proxy's rules, the route and the container."""

from functools import partial
from time import process_time

from benchmarks.measure import Figure
from benchmarks.workloads import rolled_out
from kubesim.cluster import SimCluster
from kubesim.scenario.running.traffic import Load
from kubesim.scenario.spec.schema import Traffic
from kubesim.sim import run

REPLICAS = 6
RATE = 500  # So high that heartbeats are a negligible part of the work.


def traffic(seconds: int = 10) -> list[Figure]:
    """A client on a node sends requests to a Service."""
    milliseconds = run(partial(cpu_ms_per_request, seconds))
    return [Figure(f"a request to a Service with {REPLICAS} Pods", milliseconds, "CPU ms")]


async def cpu_ms_per_request(seconds: int) -> float:
    async with SimCluster(3) as cluster:
        await cluster.kubectl.run(f"create deployment web --image=nginx --replicas={REPLICAS}")
        await cluster.kubectl.run("expose deployment web --port=80")
        await rolled_out(cluster, "web")
        await cluster.run_for(5)
        await send_requests(cluster, 1)  # The first requests import modules.
        began = process_time()
        requests = await send_requests(cluster, seconds)
        return (process_time() - began) * 1000 / requests


async def send_requests(cluster: SimCluster, seconds: int) -> int:
    now = cluster.sim.clock.now
    users = Traffic.model_validate({"name": "users", "to": "web", "rate": RATE, "timeout": 1})
    load = Load(cluster, users, now() + seconds + users.timeout, now, lambda *_: None)
    await load.run()
    assert not load.report.failed, load.report.words()
    return load.report.answered
