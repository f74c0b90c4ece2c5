"""Three ways to test your controller: the normal case, a crash, and a property under random faults.

    pip install -e '.[testing]'
    pytest examples

The `cluster` fixture is a complete cluster in virtual time. After each test, kubesim checks its invariants, including
that the informer caches of your controller are up to date.
"""

import asyncio
import sys
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given, settings

from kubesim.api.resources import PODS
from kubesim.cluster import SimCluster
from kubesim.kubelet import NodeConfig
from kubesim.sim import run
from kubesim.testing.clusters import checked_cluster
from kubesim.testing.strategies import FaultAt, deployments, fault_schedules

sys.path.insert(0, str(Path(__file__).parent))
from zone_labeler import ZONE, ZoneLabeler, labels_of

ZONES = {"node-1": "a", "node-2": "b", "node-3": "b"}
NODES = tuple(NodeConfig(name, zone=zone) for name, zone in ZONES.items())
ME = "zone-labeler"


def install(cluster: SimCluster) -> None:
    """Runs the controller on the control plane node, where faults can target it like any other component."""
    cluster.add(ME, lambda client: ZoneLabeler(cluster.sim, client))


def is_right(cluster: SimCluster) -> bool:
    """The property: every bound Pod has its node's zone label, and no other Pod has one."""
    return all(
        labels_of(pod).get(ZONE) == ZONES.get(pod.object["spec"].get("nodeName", "")) for pod in cluster.all(PODS)
    )


@pytest.mark.cluster(nodes=NODES)
async def test_every_pod_carries_its_zone(cluster: SimCluster) -> None:
    """The normal case: Pods are labeled as soon as they are bound."""
    install(cluster)
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=6")
    await cluster.run_until(lambda: len(cluster.all(PODS)) == 6 and is_right(cluster), timeout_seconds=1)
    assert {labels_of(pod)[ZONE] for pod in cluster.all(PODS)} == {"a", "b"}


@pytest.mark.cluster(nodes=NODES)
async def test_it_catches_up_after_a_crash(cluster: SimCluster) -> None:
    """After a crash, the controller reconciles from the current state, so it does not need the missed events."""
    install(cluster)
    cluster.faults.crash(ME)
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=6")
    await cluster.settle()
    assert not any(ZONE in labels_of(pod) for pod in cluster.all(PODS))
    cluster.faults.restart(ME)
    await cluster.run_for(1)
    assert is_right(cluster)


@settings(max_examples=10, derandomize=True, deadline=None)
@given(deployments(), fault_schedules(processes=(ME, "apiserver")))
def test_it_converges_under_random_faults(deployment: dict[str, Any], faults: list[FaultAt]) -> None:
    """Once all faults are repaired, every Pod is labeled. Hypothesis searches for a counterexample."""
    run(lambda: run_with_faults(deployment, faults))


async def run_with_faults(deployment: dict[str, Any], faults: list[FaultAt]) -> None:
    """Runs one generated Deployment and fault schedule."""
    async with checked_cluster(nodes=NODES, behavior="hollow") as cluster:
        install(cluster)
        await cluster.apply(deployment)
        for fault in faults:
            await asyncio.sleep(max(0.0, 10 + fault.seconds - cluster.sim.clock.now()))
            fault.inject(cluster.faults)
        await cluster.run_until(lambda: is_right(cluster), what="every Pod to carry its zone")
        await cluster.run_for(300)
        await cluster.settle()
        assert is_right(cluster)
