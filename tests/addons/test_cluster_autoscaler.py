"""Cluster Autoscaler: when it adds and removes nodes, how many, its events, and what blocks it."""

from typing import Any

import pytest

from kubesim.addons import Addons, cluster_autoscaler
from kubesim.addons.cloud import SimCloud
from kubesim.addons.cluster_autoscaler import GROUP, NAMESPACE, node_group
from kubesim.addons.cluster_autoscaler_simulator import SAFE_TO_EVICT, SAFE_VOLUMES, pods_to_move, why_not_movable
from kubesim.api.resources import CONFIG_MAPS, EVENTS, NODES, PODS
from kubesim.api.stored import Object, Stored
from kubesim.cluster import SimCluster
from tests.decided import decided, deciding


def deployment(replicas: int, cpu: str = "1", **spec: Any) -> Object:
    container = {"name": "c", "image": "nginx", "resources": {"requests": {"cpu": cpu}}}
    template = {
        "metadata": {"labels": {"app": "web"}},
        "spec": {"terminationGracePeriodSeconds": 0, "containers": [container], **spec},
    }
    body = {"replicas": replicas, "selector": {"matchLabels": {"app": "web"}}, "template": template}
    metadata = {"name": "web", "namespace": "default"}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": body}


def said(cluster: SimCluster, *reasons: str) -> list[str]:
    """The messages of the autoscaler's events, each once."""
    found = [one.object for one in cluster.all(EVENTS) if one.object["source"].get("component") == "cluster-autoscaler"]
    found.sort(key=lambda one: (one["firstTimestamp"], one["metadata"]["name"]))
    return list(dict.fromkeys(one["message"] for one in found if one["reason"] in reasons))


def names(cluster: SimCluster) -> list[str]:
    return [node.name for node in cluster.all(NODES)]


def rules(cluster: SimCluster) -> set[str]:
    """The rules that have applied so far, after checking that their templates can be filled in."""
    records = [record for records in cluster.sim.decisions.by_subject.values() for record in records]
    own = [record for record in records if record.rule.id.startswith("cluster-autoscaler.")]
    return {decided(cluster.sim, record.subject, record.rule.id).rule.id for record in own}


async def enable(cluster: SimCluster, **group: str) -> None:
    await Addons(cluster).enable("cluster-autoscaler")
    await cluster.client.merge_patch(CONFIG_MAPS, GROUP, {"data": group}, NAMESPACE)
    await cluster.run_for(5)


@pytest.mark.cluster(nodes=1)
async def test_unschedulable_pods_trigger_a_scale_up(cluster: SimCluster) -> None:
    await enable(cluster)
    began = cluster.sim.clock.now()
    await cluster.apply(deployment(6))
    await cluster.run_for(10 - began % 10 + 1)
    assert said(cluster, "TriggeredScaleUp") == ["pod triggered scale-up: [{pool 0->2 (max: 5)}]"]
    assert sorted(said(cluster, "ScaledUpGroup")) == [
        "Scale-up: group pool size set to 2 instead of 0 (max: 5)",
        "Scale-up: setting group pool size to 2 instead of 0 (max: 5)",
    ]
    assert names(cluster) == ["node-1"]
    await cluster.run_for(60)
    assert names(cluster) == ["node-1", "pool-1", "pool-2"]
    places = sorted(pod.object["spec"]["nodeName"] for pod in cluster.all(PODS))
    assert places == ["node-1", "node-1", "pool-1", "pool-1", "pool-2", "pool-2"]
    addresses = [node.object["status"]["addresses"][0]["address"] for node in cluster.all(NODES)]
    assert len(set(addresses)) == 3
    assert {
        "cluster-autoscaler.scale-up.add-nodes",
        "cluster-autoscaler.scale-up.node-booting",
        "cluster-autoscaler.scale-up.not-needed",
    } <= rules(cluster)
    deciding(cluster.sim, "Node pool-1", "cluster-autoscaler.scale-down.utilized", utilization=1.0)


@pytest.mark.cluster(nodes=1)
async def test_an_event_says_why_a_pod_did_not_trigger_a_scale_up(cluster: SimCluster) -> None:
    await enable(cluster, max="1")
    await cluster.apply(deployment(1, cpu="3"))
    await cluster.run_for(20)
    assert said(cluster, "NotTriggerScaleUp") == ["pod didn't trigger scale-up: 1 Insufficient cpu"]
    await cluster.apply(deployment(1, nodeSelector={"disk": "fast"}))
    await cluster.run_for(20)
    words = "pod didn't trigger scale-up: 1 node(s) didn't match Pod's node affinity/selector"
    assert said(cluster, "NotTriggerScaleUp")[1:] == [words]
    assert names(cluster) == ["node-1"]
    await cluster.apply(deployment(7))
    await cluster.run_for(120)
    assert names(cluster) == ["node-1", "pool-1"]
    assert "pod didn't trigger scale-up: 1 max node group size reached" in said(cluster, "NotTriggerScaleUp")
    assert {"cluster-autoscaler.scale-up.max-size", "cluster-autoscaler.scale-up.would-not-fit"} <= rules(cluster)


@pytest.mark.cluster(nodes=1)
async def test_an_unneeded_node_is_removed_after_ten_minutes(cluster: SimCluster) -> None:
    await enable(cluster)
    await cluster.apply(deployment(3))
    await cluster.run_for(90)
    assert names(cluster) == ["node-1", "pool-1"]
    await cluster.kubectl.run("scale deployment web --replicas=0")
    await cluster.run_for(15)
    node = cluster.get(NODES, "pool-1")
    assert node is not None
    (taint,) = node.object["spec"]["taints"]
    assert (taint["key"], taint["effect"]) == ("DeletionCandidateOfClusterAutoscaler", "PreferNoSchedule")
    await cluster.run_for(570)
    countdown = deciding(cluster.sim, "Node pool-1", "cluster-autoscaler.scale-down.unneeded", unneeded_seconds=600)
    assert names(cluster) == ["node-1", "pool-1"]
    await cluster.run_for(40)
    assert (
        abs(deciding(cluster.sim, "Node pool-1", "cluster-autoscaler.scale-down.remove").time_ns - countdown.until_ns)
        < 1e9
    )
    assert names(cluster) == ["node-1"]
    assert sorted(said(cluster, "ScaleDown", "ScaleDownEmpty")) == [
        "Scale-down: empty node pool-1 removed",
        'Scale-down: removing empty node "pool-1"',
        "marked the node as toBeDeleted/unschedulable",
        "nodes removed by cluster autoscaler",
    ]


@pytest.mark.cluster(nodes=1)
async def test_a_node_whose_pods_fit_elsewhere_is_drained(cluster: SimCluster) -> None:
    """A node is a scale-down candidate when its utilization is below 50%."""
    await enable(cluster, unneededTime="1m", delayAfterAdd="1m")
    await cluster.apply(deployment(10, cpu="300m"))  # Six on node-1, four on pool-1.
    await cluster.run_for(90)
    await cluster.kubectl.run("scale deployment web --replicas=2")
    await cluster.run_for(200)
    assert names(cluster) == ["node-1"]
    assert sorted(pod.object["spec"]["nodeName"] for pod in cluster.all(PODS)) == ["node-1"] * 2
    told = said(cluster, "ScaleDown")
    assert "deleting pod for node scale down" in told
    assert any(words.startswith("Scale-down: removing node pool-1, utilization: {0.") for words in told)
    assert "Scale-down: node pool-1 removed with drain" in told
    assert "cluster-autoscaler.drain.evict" in rules(cluster)


@pytest.mark.cluster(nodes=1)
async def test_each_reason_to_keep_a_node_has_its_rule(cluster: SimCluster) -> None:
    await enable(cluster, min="1")
    await cluster.apply(deployment(3, cpu="900m"))
    await cluster.run_for(90)
    deciding(cluster.sim, "Node pool-1", "cluster-autoscaler.scale-down.no-room")
    await cluster.kubectl.run("scale deployment web --replicas=0")
    spec = {"nodeName": "pool-1", "containers": [{"name": "c", "image": "nginx"}]}
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "bare"}, "spec": spec})
    await cluster.run_for(15)
    assert deciding(cluster.sim, "Node pool-1", "cluster-autoscaler.scale-down.pod-blocks").decision.waits_for == (
        "Pod default/bare",
    )
    await cluster.client.delete(PODS, "bare", "default", grace_period_seconds=0)
    await cluster.run_for(15)
    deciding(cluster.sim, "Node pool-1", "cluster-autoscaler.scale-down.min-size", size_min=1)
    await cluster.apply(deployment(6))
    await cluster.run_for(15)
    deciding(cluster.sim, "Node pool-1", "cluster-autoscaler.scale-down.paused")


def pod(name: str = "p", *, owner: str = "ReplicaSet", namespace: str = "default", **fields: Any) -> Stored:
    metadata: Object = {"name": name, "namespace": namespace, "annotations": fields.pop("annotations", {})}
    if owner:
        metadata["ownerReferences"] = [{"kind": owner, "name": "o", "uid": "u", "controller": True}]
    return Stored(1, {"metadata": metadata, "spec": {"containers": [], **fields}})


def test_bare_pods_local_storage_and_system_pods_block_scale_down() -> None:
    scratch = [{"name": "v", "emptyDir": {}}]
    for one in (
        pod(owner=""),
        pod(owner="Database"),
        pod(volumes=scratch),
        pod(volumes=[{"name": "v", "hostPath": {}}]),
        pod(namespace="kube-system"),
        pod(annotations={SAFE_TO_EVICT: "false"}),
    ):
        assert why_not_movable(one)
    plain = pod()
    for one in (
        plain,
        pod(volumes=scratch, annotations={SAFE_VOLUMES: "u,v"}),
        pod(volumes=[{"name": "v", "emptyDir": {"medium": "Memory"}}]),
        pod(namespace="kube-system"),
    ):
        assert not why_not_movable(one, has_pdb=True)
    assert pods_to_move([plain, pod(owner="DaemonSet")]) == [plain]


def test_invalid_node_group_settings_fall_back_to_the_defaults() -> None:
    assert node_group({"max": "many", "bootTime": "soon", "memory": "4GB", "name": "My Pool"}) == node_group({})
    assert node_group({"max": "7", "unneededTime": "90s"})[2:8] == (7, "2", "4Gi", "110", 45.0, 90.0)


def bare_pod(name: str, cpu: str, **spec: Any) -> Object:
    template = deployment(1, cpu, **spec)["spec"]["template"]
    metadata = {"name": name, "annotations": {SAFE_TO_EVICT: "true"}}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": template["spec"]}


def daemon_set(cpu: str) -> Object:
    labels = {"app": "agent"}
    template = deployment(1, cpu)["spec"]["template"] | {"metadata": {"labels": labels}}
    return deployment(1) | {"kind": "DaemonSet", "spec": {"selector": {"matchLabels": labels}, "template": template}}


def priority_class(value: int) -> Object:
    return {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": "p"}, "value": value}


WEB_PODS = {"labelSelector": {"matchLabels": {"app": "web"}}, "topologyKey": "kubernetes.io/hostname"}
APART = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [WEB_PODS]}}
SLOW_EXIT = {
    "terminationGracePeriodSeconds": 3600,
    "containers": [
        {"name": "c", "image": "busybox", "command": ["sleep", "9999"], "resources": {"requests": {"cpu": "900m"}}}
    ],
}
NODES_ADDED = {
    "anti-affinity": ([deployment(3, "100m", affinity=APART)], 2),
    "missing PVC": ([deployment(1, volumes=[{"name": "v", "persistentVolumeClaim": {"claimName": "x"}}])], 0),
    "DaemonSet": ([daemon_set("500m"), deployment(1, "2")], 0),
    "expendable": ([priority_class(-11), deployment(3, priorityClassName="p")], 0),
    "not expendable": ([priority_class(-10), deployment(3, priorityClassName="p")], 1),
    "preempting": ([priority_class(9), bare_pod("a", "", **SLOW_EXIT), deployment(1, "2", priorityClassName="p")], 0),
    "largest first": ([bare_pod("a", "2"), bare_pod("b", "0.6"), bare_pod("c", "0.6"), deployment(2, "1.4")], 2),
}


@pytest.mark.cluster(nodes=1)
@pytest.mark.parametrize("case", NODES_ADDED)
async def test_a_scale_up_adds_only_the_nodes_that_the_scheduler_needs(cluster: SimCluster, case: str) -> None:
    objects, added = NODES_ADDED[case]
    for obj in objects:
        await cluster.apply(obj)
        await cluster.run_for(5)
    await enable(cluster)
    assert said(cluster, "TriggeredScaleUp") == (
        [f"pod triggered scale-up: [{{pool 0->{added} (max: 5)}}]"] if added else []
    )


async def grow(cluster: SimCluster, workload: Object, **group: str) -> None:
    """Fills node-1 with the Pod `filler`, and waits for the nodes that a workload needs."""
    await cluster.apply(bare_pod("filler", "2"))
    await enable(cluster, **{"bootTime": "1s", "unneededTime": "20s", "delayAfterAdd": "0s", **group})
    await cluster.apply(workload)
    await cluster.run_for(20)


@pytest.mark.cluster(nodes=1)
@pytest.mark.parametrize(
    ("cpu", "command", "rule"),
    [
        ("1", "get nodes", "remove"),
        ("0.1", "cordon pool-1", "remove"),
        ("0.1", "create pdb web --selector=app=web --min-available=1", "pdb-blocks"),
        ("0.1", "annotate node pool-1 cluster-autoscaler.kubernetes.io/scale-down-disabled=true", "not-considered"),
    ],
)
async def test_a_node_that_is_at_most_half_full_is_removed_unless_it_is_protected(
    cluster: SimCluster, cpu: str, command: str, rule: str
) -> None:
    await grow(cluster, deployment(1, cpu))
    await cluster.kubectl.run(command)
    await cluster.client.delete(PODS, "filler", "default")
    await cluster.run_for(40)
    deciding(cluster.sim, "Node pool-1", f"cluster-autoscaler.scale-down.{rule}")


@pytest.mark.cluster(nodes=1)
async def test_a_node_that_anti_affinity_requires_is_kept(cluster: SimCluster) -> None:
    await grow(cluster, deployment(2, "0", affinity=APART))
    deciding(cluster.sim, "Node pool-1", "cluster-autoscaler.scale-down.no-room")


@pytest.mark.cluster(nodes=1)
async def test_two_nodes_are_not_each_others_destination(cluster: SimCluster) -> None:
    """The drain also limits the grace period to ten minutes."""
    await grow(cluster, deployment(2, "1.1"))
    for name in ("pool-1", "pool-2"):
        await cluster.apply(bare_pod(name, "", nodeName=name, **SLOW_EXIT))
    await cluster.kubectl.run("scale deployment web --replicas=0")
    await cluster.run_for(15)
    deciding(cluster.sim, "Node pool-1", "cluster-autoscaler.scale-down.unneeded")
    deciding(cluster.sim, "Node pool-2", "cluster-autoscaler.scale-down.no-room")
    await cluster.run_for(30)
    assert await cluster.kubectl("get pods -o jsonpath={..deletionGracePeriodSeconds}") == "600"


@pytest.mark.cluster(nodes=1)
async def test_a_failed_node_does_not_count_as_booting(cluster: SimCluster) -> None:
    await grow(cluster, deployment(2))
    cluster.faults.crash("pool-1")
    await cluster.run_for(60)
    deciding(cluster.sim, "Node pool-1", "cluster-autoscaler.scale-down.utilized")
    await cluster.kubectl.run("scale deployment web --replicas=3")
    await cluster.run_for(15)
    assert names(cluster) == ["node-1", "pool-1", "pool-2"]


@pytest.mark.cluster(nodes=1)
async def test_the_autoscaler_can_restart_while_a_node_boots(cluster: SimCluster) -> None:
    await grow(cluster, deployment(2), bootTime="20s")
    cluster.faults.crash("cluster-autoscaler")
    cluster.faults.restart("cluster-autoscaler")
    await cluster.run_for(30)
    assert names(cluster) == ["node-1", "pool-1"]


@pytest.mark.cluster(nodes=1)
async def test_a_new_node_does_not_take_the_name_of_another(cluster: SimCluster) -> None:
    await grow(cluster, deployment(2), name="node")
    assert names(cluster) == ["node-1", "node-2"]


@pytest.mark.cluster(nodes=1)
async def test_the_autoscaler_survives_a_rejected_status_config_map(cluster: SimCluster) -> None:
    await cluster.apply(cluster_autoscaler.OBJECTS[0], NAMESPACE)
    await cluster.kubectl.run("-n kube-system create quota none --hard=configmaps=0")
    await cluster.run_for(1)
    await grow(cluster, deployment(2))
    assert names(cluster) == ["node-1", "pool-1"]


@pytest.mark.cluster(nodes=1)
@pytest.mark.parametrize(("taints_policy", "rule"), [("Ignore", "no-room"), ("Honor", "unneeded")])
async def test_a_draining_node_is_still_a_topology_domain(cluster: SimCluster, taints_policy: str, rule: str) -> None:
    spread = {**WEB_PODS, "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule", "nodeTaintsPolicy": taints_policy}
    await grow(cluster, deployment(2, "0.1", topologySpreadConstraints=[spread]), unneededTime="10m")
    await cluster.client.delete(PODS, "filler", "default")
    await cluster.run_for(15)
    deciding(cluster.sim, "Node pool-2", f"cluster-autoscaler.scale-down.{rule}")


@pytest.mark.cluster(nodes=1)
async def test_a_node_that_is_deleted_right_after_its_boot_is_replaced(cluster: SimCluster) -> None:
    await enable(cluster, bootTime="1s")
    await cluster.apply(deployment(3))
    await cluster.run_for(9)
    await cluster.remove_node("pool-1")
    await cluster.client.delete(NODES, "pool-1")
    await cluster.run_for(100)
    assert names(cluster) == ["node-1", "pool-2"]


@pytest.mark.cluster(nodes=1)
async def test_an_unschedulable_daemon_set_pod_is_ignored(cluster: SimCluster) -> None:
    await grow(cluster, daemon_set("500m"))
    assert said(cluster, "TriggeredScaleUp", "NotTriggerScaleUp") == []


@pytest.mark.cluster(nodes=1)
async def test_a_failed_node_is_removed_twenty_minutes_after_its_pods_are_evicted(cluster: SimCluster) -> None:
    await grow(cluster, deployment(2, terminationGracePeriodSeconds=30))
    cluster.faults.crash("pool-1")
    await cluster.run_for(1600)
    deciding(cluster.sim, "Node pool-1", "cluster-autoscaler.scale-down.unneeded", unneeded_seconds=1200)
    await cluster.run_for(80)
    assert names(cluster) == ["node-1", "pool-2"]


@pytest.mark.cluster(nodes=1)
async def test_a_node_that_is_added_after_a_scale_down_gets_a_free_address(cluster: SimCluster) -> None:
    cloud = SimCloud(cluster)
    group = node_group({})
    for _ in range(3):
        await cloud.boot(cloud.add(group), 1)
    await cloud.remove("pool-1")
    await cloud.remove("pool-2")
    await cloud.boot(cloud.add(group), 1)
    assert len({node.internal_ip() for node in cluster.nodes}) == 3


@pytest.mark.cluster(nodes=1)
async def test_the_machine_of_a_deleted_node_is_replaced_after_15_minutes(cluster: SimCluster) -> None:
    await enable(cluster, max="1")
    await cluster.apply(deployment(2, cpu="2"))
    await cluster.run_for(70)
    await cluster.client.delete(NODES, "pool-1")
    await cluster.run_for(890)
    assert [node.name for node in cluster.nodes] == ["node-1", "pool-1"]
    await cluster.run_for(80)
    assert said(cluster, "DeleteUnregistered") == ["Removed unregistered node pool-1"]
    assert names(cluster) == ["node-1", "pool-2"]
