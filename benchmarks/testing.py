"""What a user's tests cost: one with the fixture `cluster`, and `kubesim test app`."""

import time
from statistics import median

from benchmarks.checkouts import ROOT
from benchmarks.measure import Figure
from benchmarks.user import new_user
from kubesim.api.resources import DEPLOYMENTS
from kubesim.cluster import SimCluster
from kubesim.sim import run
from kubesim.testing.clusters import TestedCluster

RUNS = 25
FAILURE_SECONDS = 400
APPLICATION = ROOT / "examples/availability/preferred-anti-affinity/fixed.yaml"


def testing() -> list[Figure]:
    """The median of each part of a test."""
    runs = [run(live) for _ in range(RUNS)]
    ready, available, failure = (median(column) for column in zip(*runs, strict=True))
    return [
        Figure("a test: its cluster is ready", ready * 1000, "CPU ms"),
        Figure("a test: a Deployment of 3 is Available", available * 1000, "CPU ms"),
        Figure(f"a test: a node failure of {FAILURE_SECONDS} virtual s", failure * 1000, "CPU ms"),
    ]


async def live() -> tuple[float, float, float]:
    """A cluster boots, has a Deployment, and loses a node; the seconds of each part."""
    times = [time.process_time()]
    async with TestedCluster(seed=7, behavior="hollow", without=["leader-election"]) as cluster:
        times.append(time.process_time())
        await cluster.kubectl.run("create deployment web --image=nginx --replicas=3")
        await cluster.run_until(lambda: is_available(cluster))
        times.append(time.process_time())
        cluster.faults.crash("node-2")
        await cluster.run_for(FAILURE_SECONDS)
        times.append(time.process_time())
    return times[1] - times[0], times[2] - times[1], times[3] - times[2]


def is_available(cluster: SimCluster) -> bool:
    deployment = cluster.get(DEPLOYMENTS, "default/web")
    return deployment is not None and (deployment.object.get("status") or {}).get("availableReplicas") == 3


def application() -> list[Figure]:
    """`kubesim test app` with its default options, as a whole process, for an application without findings."""
    with new_user() as user:
        return [Figure("test app, 2 replicas", user.seconds("test", "app", APPLICATION), "CPU s")]
