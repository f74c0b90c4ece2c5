"""What-if questions about an imported cluster whose nodes, storage or size a plain rebuild would get wrong."""

from pathlib import Path

import pytest

from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.importing.cluster import assemble, fetch, write_scenario
from kubesim.scenario import Loaded, load_scenario
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.scenario.setup.nodes import cluster_of
from kubesim.testing.what_if import ask, crash, drain, scale

TEMPLATE = {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "web", "image": "nginx"}]}}


def node(name: str, taint: str = "", **conditions: str) -> Object:
    status = {"conditions": [{"type": kind, "status": value} for kind, value in conditions.items()]}
    spec = {"taints": [{"key": f"node.kubernetes.io/{taint}", "effect": "NoSchedule"}]} if taint else {}
    return {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}, "spec": spec, "status": status}


def workload(kind: str, **spec: object) -> Object:
    common = {"selector": {"matchLabels": {"app": "web"}}, "template": TEMPLATE}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": "web"}, "spec": common | spec}


def pod(name: str, node_name: str, kind: str = "ReplicaSet", **metadata: str) -> Object:
    owner = {"apiVersion": "apps/v1", "kind": kind, "name": "web", "uid": "1", "controller": True}
    about = {"name": name, "labels": {"app": "web"}, "ownerReferences": [owner], **metadata}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": about, "spec": TEMPLATE["spec"] | {"nodeName": node_name}}


def copy_of(folder: Path, *objects: Object) -> Loaded:
    return load_scenario(write_scenario(assemble(objects), folder))


@pytest.mark.parametrize(
    "other",
    [
        node("b", Ready="Unknown"),
        node("b", Ready="False"),
        node("b", "unreachable"),
        node("control-plane", Ready="Unknown"),
        node("b", DiskPressure="True"),
        node("b", "memory-pressure"),
        node("b", NetworkUnavailable="True"),
    ],
)
async def test_no_pod_recovers_on_an_unhealthy_node(tmp_path: Path, other: Object) -> None:
    copy = copy_of(tmp_path, node("a"), other, workload("ReplicaSet"), pod("web-1", "a"))
    answer = await ask(copy, lambda cluster: drain(cluster, ("a",), 600))
    assert [(move.state, move.to_node) for move in answer.moves] == [("Pending", "")]
    assert not answer.ok


async def test_a_node_under_pressure_keeps_its_pods(tmp_path: Path) -> None:
    copy = copy_of(tmp_path, node("a"), node("b", DiskPressure="True"), workload("ReplicaSet"), pod("web-1", "b"))
    answer = await ask(copy, lambda cluster: drain(cluster, ("b",), 600))
    assert [(move.pod, move.to_node) for move in answer.moves] == [("default/web-1", "a")]
    assert answer.ok


async def test_a_pod_on_a_dead_node_is_not_available(tmp_path: Path) -> None:
    spec = {"minAvailable": 1, "selector": {"matchLabels": {"app": "web"}}}
    budget = {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": "web"}, "spec": spec}
    pods = (pod("web-1", "a"), pod("web-2", "b"))
    nodes = (node("a"), node("b", Ready="Unknown"), node("c"))
    copy = copy_of(tmp_path, *nodes, workload("ReplicaSet", replicas=2), *pods, budget)
    answer = await ask(copy, lambda cluster: drain(cluster, ("a",), 60))
    assert [each.pod for each in answer.not_running] == ["default/web-2"]
    assert [(each.pod, each.seconds) for each in answer.blocked] == [("default/web-1", None)]
    assert "b is down, so no Pod can run there" in answer.notes


async def test_a_daemon_set_on_a_dead_node_does_not_decide_the_result(tmp_path: Path) -> None:
    nodes = (node("a"), node("b", Ready="Unknown"), node("c"))
    tolerant = TEMPLATE | {"spec": TEMPLATE["spec"] | {"tolerations": [{"operator": "Exists"}]}}
    copy = copy_of(tmp_path, *nodes, workload("DaemonSet", template=tolerant))
    assert (await ask(copy, lambda cluster: drain(cluster, ("a",), 600))).ok


async def test_a_stateful_set_does_not_replace_its_terminating_pod_on_a_dead_node(tmp_path: Path) -> None:
    stuck = pod("web-0", "b", "StatefulSet", deletionTimestamp="2026-01-01T00:00:00Z")
    copy = copy_of(tmp_path, node("a"), node("b", Ready="Unknown"), node("c"), workload("StatefulSet"), stuck)
    answer = await ask(copy, lambda cluster: crash(cluster, ("a",), 600))
    assert [each.pod for each in answer.not_running] == ["default/web-0"]
    assert not any(move.successor for move in answer.moves)


async def test_a_copy_of_the_default_storage_binds_old_and_new_pvcs(cluster: SimCluster, tmp_path: Path) -> None:
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    await cluster.apply(workload("StatefulSet", volumeClaimTemplates=[{"metadata": {"name": "data"}, "spec": spec}]))
    await cluster.settle()
    copy = copy_of(tmp_path, *await fetch(cluster.client, "", lambda _: None))
    answer = await ask(copy, lambda copied: scale(copied, "sts/web", 2, "default", 600))
    assert [(move.successor, move.state) for move in answer.moves] == [("default/web-1", "Ready")]
    assert answer.ok


async def test_rate_limits_apply_only_after_the_copy_is_complete(tmp_path: Path) -> None:
    pods = [pod(f"web-{number}", "a") for number in range(60)]
    copy = copy_of(tmp_path, node("a"), node("b"), workload("ReplicaSet", replicas=60), *pods)
    async with cluster_of(copy.scenario, 1, copy.folder) as cluster:
        run = ScenarioRun(copy, lambda _: None, cluster=cluster)
        owned = []
        cluster.sim.loop.call_later(6.5, lambda: owned.extend(cluster.pods(owner="web")))
        await run.play()
        assert len(owned) == 60
        await cluster.kubectl("scale replicaset/web --replicas=160")
        await cluster.run_for(1)
        assert cluster.count("pods") < 160


async def test_scaling_that_outlasts_the_time_limit_is_no_success(cluster: SimCluster) -> None:
    await cluster.apply(workload("ReplicaSet", replicas=200))
    await cluster.settle()
    answer = await scale(cluster, "rs/web", 0, "default", 2)
    assert "at the time limit" in answer.blocked[0].message
    assert not answer.ok


@pytest.mark.parametrize("image", ["agent", "nginx:company-build"])
async def test_an_image_that_has_run_in_the_original_exists_in_the_copy(tmp_path: Path, image: str) -> None:
    template = TEMPLATE | {"spec": {"containers": [{"name": "web", "image": image}]}}
    running = pod("web-1", "a") | {"spec": template["spec"] | {"nodeName": "a"}, "status": {"phase": "Running"}}
    copy = copy_of(tmp_path, node("a"), node("b"), workload("ReplicaSet", template=template), running)
    assert (await ask(copy, lambda cluster: drain(cluster, ("a",), 600))).ok


async def test_the_surge_of_a_stuck_rollout_does_not_block_scaling(cluster):
    await cluster.kubectl("create deployment web --image=nginx --replicas=4")
    await cluster.kubectl("rollout status deployment/web")
    await cluster.kubectl("set image deployment/web nginx=nginx:1.161")
    await cluster.run_for(10)
    answer = await scale(cluster, "deployment/web", 2, "default", 60)
    assert len(cluster.pods("web")) == 3
    assert answer.blocked == ()
