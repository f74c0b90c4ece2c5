"""Ten failures of Kubernetes' own control plane: `simulate` finds each in a controller with the same mistake.

docs/known-controller-bugs.md has the report of each, and what prevents it today.
"""

import re
from pathlib import Path
from typing import Any

import pytest

from kubesim.api.resources import CONFIG_MAPS, PODS
from kubesim.cluster import SimCluster
from kubesim.testing import always, crd, faults, never, simulate
from kubesim.testing.faults import Exploration
from tests.testing.operators import history
from tests.testing.operators.sites import DEFINITION

SITE = crd(DEFINITION)
RUNS = 40


@pytest.fixture(autouse=True)
def _elsewhere(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


async def usual(cluster: SimCluster) -> None:
    """Two Sites are created, one grows, and both are deleted."""


async def at_most_once(cluster: SimCluster) -> None:
    """Nothing runs for a Site that is gone."""
    never(lambda c: c.get(CONFIG_MAPS, "default/running-blog") and not c.get(SITE, "default/blog"))
    await cluster.apply(SITE.example("blog"))
    await cluster.run_for(30)
    await cluster.client.delete(SITE.row, "blog", "default")
    await cluster.run_for(30)


async def one_volume_each(cluster: SimCluster) -> None:
    """No volume has two claims."""

    def are_apart(cluster: SimCluster) -> bool:
        volumes = [site.object["status"]["volume"] for site in cluster.all(SITE) if "status" in site.object]
        return len(volumes) == len(set(volumes))

    always(are_apart)
    await cluster.apply(SITE.example("blog"), SITE.example("shop"))
    await cluster.run_for(30)


async def a_silent_apiserver(cluster: SimCluster) -> None:
    """For five minutes no node can renew its Lease, and all of them are well."""
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=3")
    await cluster.run_for(30)
    never(lambda c: all("deletionTimestamp" in pod.object["metadata"] for pod in c.all(PODS)), "all Pods are deleted")
    cluster.faults.crash("apiserver")
    await cluster.run_for(300)
    cluster.faults.restart("apiserver")
    await cluster.run_for(60)


STORIES: dict[Any, tuple[Any, Exploration | None, str]] = {
    history.ReplicaSetController: (usual, faults.late_events(), r"Pod default/blog-…: there are \d+ instead of"),
    history.Kubelet: (at_most_once, faults.older_restarts(), r"never .*running-blog"),
    history.EventHandler: (usual, faults.missed_events(), r"leaves behind ConfigMap default/address-"),
    history.GarbageCollector: (usual, faults.away_during_each_step(), r"leaves behind ConfigMap default/address-"),
    history.JobController: (
        usual,
        faults.crash_after_each_write(),
        r"ConfigMap default/job: data.succeeded is \d instead of \d",
    ),
    history.OrphanedFinalizers: (usual, None, r"leaves behind ConfigMap default/pod-"),
    history.VolumeBinder: (one_volume_each, faults.late_events(), r"this should always hold: are apart"),
    history.Provisioner: (
        usual,
        faults.crash_after_each_write(),
        r"ConfigMap default/disk-blog-…: there are 2 instead of 1",
    ),
    history.DaemonSetController: (usual, faults.refused_writes(), r"retries without backoff"),
    history.NodeController: (a_silent_apiserver, None, r"never all Pods are deleted"),
}


@pytest.mark.parametrize("controller", STORIES, ids=lambda controller: controller.__name__)
def test_simulate_finds_each_known_control_plane_bug(controller: Any) -> None:
    test, exploration, said = STORIES[controller]
    with pytest.raises(AssertionError) as caught:
        simulate(operator=controller, explore=exploration, runs=RUNS, kinds=[SITE], findings=1)(test)()
    assert re.search(said, str(caught.value)), str(caught.value)
