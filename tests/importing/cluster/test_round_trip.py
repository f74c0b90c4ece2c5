"""An imported cluster has the same nodes and Pod placements as the original, and no Secret values."""

from pathlib import Path
from typing import Any

import pytest
import yaml

from kubesim.api.resources import DEPLOYMENTS, NODES, PERSISTENT_VOLUME_CLAIMS, PODS, REPLICA_SETS, SECRETS
from kubesim.cluster import SimCluster
from kubesim.importing.cluster import ImportingError, assemble, fetch, read_objects, write_scenario
from kubesim.importing.cluster.objects import KINDS, listed_resources
from kubesim.importing.cluster.snapshot import record_snapshot
from kubesim.kubelet import KubeletConfiguration, NodeConfig
from kubesim.scenario import load_scenario
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.scenario.setup.nodes import cluster_of
from kubesim.sim import run
from kubesim.why import RecordingHistory
from kubesim.why.questions.overview import overview

SHOP = """\
{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}, value: 1000}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      priorityClassName: high
      containers:
      - name: c
        image: nginx
        resources: {requests: {cpu: 100m, memory: 64Mi}}
        env: [{name: PASSWORD, valueFrom: {secretKeyRef: {name: login, key: password}}}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: shop}
spec:
  replicas: 2
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers: [{name: c, image: postgres}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent, namespace: shop}
spec:
  selector: {matchLabels: {app: agent}}
  template:
    metadata: {labels: {app: agent}}
    spec:
      tolerations: [{operator: Exists}]
      containers: [{name: c, image: example.com/agent}]
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec: {selector: {app: web}, ports: [{port: 80}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web, namespace: shop}
spec: {minAvailable: 2, selector: {matchLabels: {app: web}}}
---
apiVersion: v1
kind: Pod
metadata: {name: alone, namespace: default}
spec: {containers: [{name: c, image: busybox, command: [sleep, infinity]}]}
---
{apiVersion: v1, kind: Secret, metadata: {name: login, namespace: shop}, stringData: {password: hunter2, other: x}}
"""
MACHINES = (
    NodeConfig("big.example.com", capacity={"cpu": "8", "memory": "16Gi", "pods": "50", "ephemeral-storage": "50Gi",
                                            "nvidia.com/gpu": "2"},
               allocatable={"cpu": "7800m", "memory": "15Gi", "pods": "50", "ephemeral-storage": "45Gi",
                            "nvidia.com/gpu": "2"}, labels={"disk": "ssd"}, zone="a"),
    NodeConfig("small", zone="b", taints=({"key": "edge", "value": "yes", "effect": "NoSchedule"},)),
    NodeConfig("node-3", zone="b"),
)  # fmt: skip


def places(cluster: SimCluster) -> dict[str, str]:
    return {pod.key: pod.object["spec"]["nodeName"] for pod in cluster.all(PODS)}


async def shop(folder: Path) -> tuple[dict[str, str], list[dict[str, Any]]]:
    """Where the Pods of a cluster are, and all its objects."""
    (folder / "shop.yaml").write_text(SHOP)
    async with SimCluster(MACHINES, seed=3, folder=folder) as cluster:
        await cluster.kubectl.run("apply -f shop.yaml")
        await cluster.kubectl.run("cordon node-3")
        await cluster.settle()
        objects = await fetch(cluster.client, "", lambda _: None)
        assert not [obj for obj in objects if obj["kind"] == "Secret"]
        return places(cluster), objects


async def test_imported_pods_keep_their_nodes_and_owners(tmp_path: Path, sim: Any) -> None:
    """Controllers adopt the Pods that their selectors match, so they create no duplicates."""
    before, objects = await shop(tmp_path)
    path = write_scenario(assemble(objects), tmp_path / "07-my-shop")
    loaded = load_scenario(path)
    assert loaded.scenario.metadata.name == "my-shop"
    async with cluster_of(loaded.scenario, 1, path.parent) as cluster:
        result = await ScenarioRun(loaded, lambda _: None, cluster=cluster).play()
        assert result.ok
        assert places(cluster) == before
        owners = {pod.key: [each["kind"] for each in pod.object["metadata"].get("ownerReferences", ())]
                  for pod in cluster.all(PODS)}  # fmt: skip
        assert sorted(kind for kinds in owners.values() for kind in kinds) == [
            *["DaemonSet"] * 3, *["ReplicaSet"] * 3, *["StatefulSet"] * 2
        ]  # fmt: skip
        assert owners["default/alone"] == []
        assert len(cluster.all(REPLICA_SETS)) == 1
        status = cluster.all(DEPLOYMENTS)[0].object["status"]
        assert (status["readyReplicas"], status["updatedReplicas"]) == (3, 3)
        assert all(pod.object["status"]["phase"] == "Running" for pod in cluster.all(PODS))


async def test_imported_nodes_keep_their_resources_labels_taints_and_cordons(tmp_path: Path, sim: Any) -> None:
    _, objects = await shop(tmp_path)
    path = write_scenario(assemble(objects), tmp_path / "again")
    loaded = load_scenario(path)
    async with cluster_of(loaded.scenario, 1, path.parent) as cluster:
        await ScenarioRun(loaded, lambda _: None, cluster=cluster).play()
        nodes = {node.name: node.object for node in cluster.all(NODES)}
    for name in ("big.example.com", "small", "node-3"):
        old = next(obj for obj in objects if obj["kind"] == "Node" and obj["metadata"]["name"] == name)
        assert nodes[name]["status"]["allocatable"] == old["status"]["allocatable"]
        assert nodes[name]["status"]["capacity"] == old["status"]["capacity"]
        assert nodes[name]["metadata"]["labels"] == old["metadata"]["labels"]
    assert [taint["key"] for taint in nodes["small"]["spec"]["taints"]] == ["edge"]
    assert nodes["node-3"]["spec"]["unschedulable"] is True


async def test_secret_values_are_never_imported(tmp_path: Path, sim: Any) -> None:
    """Secrets are not listed. Only the referenced names and keys are kept, with empty values."""
    _, objects = await shop(tmp_path)
    assert SECRETS not in listed_resources()
    in_file = yaml.safe_load(SHOP.rpartition("---")[2])
    for found in (objects, [*objects, in_file]):
        secrets = [obj for obj in assemble(found).stages["20-config.yaml"] if obj["kind"] == "Secret"]
        assert [(obj["metadata"]["name"], obj.get("data"), obj["stringData"]) for obj in secrets] == [
            ("login", None, {"password": ""})
        ]


async def test_the_same_cluster_always_produces_the_same_files(tmp_path: Path, sim: Any) -> None:
    """The order of the objects does not matter, and the files have no UIDs, timestamps or status."""
    _, objects = await shop(tmp_path)
    for name, found in (("a", objects), ("b", objects[::-1])):
        write_scenario(assemble(found), tmp_path / name / "shop")
    texts = [
        {path.name: path.read_bytes() for path in sorted((tmp_path / name).rglob("*.yaml"))} for name in ("a", "b")
    ]
    assert texts[0] == texts[1]
    everything = b"".join(texts[0].values())
    assert not [word for word in (b"uid:", b"resourceVersion", b"managedFields", b"status:", b"hunter2")
                if word in everything]  # fmt: skip


async def test_pods_whose_replica_set_is_not_in_the_files_stay_with_their_deployment(tmp_path: Path, sim: Any) -> None:
    """The output of `kubectl get nodes,deploy,pods` is enough for an import."""
    before, objects = await shop(tmp_path)
    few = [obj for obj in objects if obj["kind"] in ("Node", "Pod", "Deployment", "StatefulSet", "DaemonSet",
                                                     "PriorityClass")]  # fmt: skip
    path = write_scenario(assemble(few), tmp_path / "few")
    loaded = load_scenario(path)
    async with cluster_of(loaded.scenario, 1, path.parent) as cluster:
        await ScenarioRun(loaded, lambda _: None, cluster=cluster).play()
        assert places(cluster) == before


async def test_server_generated_fields_do_not_prevent_recreating_an_object(tmp_path: Path, sim: Any) -> None:
    """The cluster expands `matchLabelKeys`, adds a Job's selector and creates PVCs for ephemeral volumes."""
    async with SimCluster(3, seed=3, folder=Path(__file__).parent) as cluster:
        await cluster.kubectl.run("apply -f each_kind.yaml")
        await cluster.run_for(60)
        objects = await fetch(cluster.client, "", lambda _: None)
        before = places(cluster)
    assert KINDS - {obj["kind"] for obj in objects} == {"Secret"}
    loaded = load_scenario(write_scenario(assemble(objects), tmp_path / "copy"))
    async with cluster_of(loaded.scenario, 1, loaded.folder) as cluster:
        await ScenarioRun(loaded, lambda _: None, cluster=cluster).play()
        of_jobs = ("shop/long-", "shop/manual-")
        assert places(cluster).items() >= {key: at for key, at in before.items() if not key.startswith(of_jobs)}.items()
        assert len(places(cluster)) == len(before)
        assert {pod.object["status"]["phase"] for pod in cluster.all(PODS)} == {"Running"}


CLAIMS = """\
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: Node, metadata: {name: "n"}, status: {capacity: {cpu: "2", memory: 4Gi, pods: "10"}}}
- apiVersion: v1
  kind: PersistentVolume
  metadata: {name: pv-1, uid: 11111111-1111-1111-1111-111111111111}
  spec:
    capacity: {storage: 1Gi}
    accessModes: [ReadWriteOnce]
    hostPath: {path: /data}
    storageClassName: slow
    claimRef: {kind: PersistentVolumeClaim, namespace: default, name: data, uid: 2, resourceVersion: "5"}
  status: {phase: Bound}
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata: {name: data, namespace: default, annotations: {pv.kubernetes.io/bind-completed: "yes"}}
  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, volumeName: pv-1, storageClassName: slow}
  status: {phase: Bound}
- {apiVersion: example.com/v1, kind: Widget, metadata: {name: w, namespace: default}}
- {apiVersion: v1, kind: Pod, metadata: {name: done, namespace: default}, spec: {}, status: {phase: Succeeded}}
"""


async def test_pvcs_stay_bound_to_their_volumes(tmp_path: Path, sim: Any) -> None:
    """They are bound by name, because the copy has new UIDs."""
    (tmp_path / "claims.yaml").write_text(CLAIMS)
    world = assemble(read_objects([tmp_path / "claims.yaml"]))
    assert world.notes == (
        "left out: 1 Pod (it had terminated)", "left out: 1 Widget (this kind is not imported)"
    )  # fmt: skip
    path = write_scenario(world, tmp_path / "claims")
    loaded = load_scenario(path)
    async with cluster_of(loaded.scenario, 1, path.parent) as cluster:
        await ScenarioRun(loaded, lambda _: None, cluster=cluster).play()
        claim = await cluster.client.get(PERSISTENT_VOLUME_CLAIMS, "data", "default")
        assert (claim.object["status"]["phase"], claim.object["spec"]["volumeName"]) == ("Bound", "pv-1")


PODS_ALONE = """\
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: Node, metadata: {name: node-1}, status: {capacity: {cpu: "2", memory: 4Gi, pods: "10"}}}
- apiVersion: v1
  kind: Pod
  metadata: {name: provisioner, namespace: kube-system}
  spec: {serviceAccountName: storage, containers: [{name: a, image: nginx}], nodeName: node-1}
- apiVersion: v1
  kind: Pod
  metadata: {name: urgent, namespace: shop}
  spec:
    {serviceAccountName: default, priorityClassName: high, priority: 1000, containers: [{name: a, image: nginx}],
     nodeName: node-1}
"""


async def test_missing_service_accounts_and_priority_classes_are_created(tmp_path: Path) -> None:
    """Admission rejects a Pod whose ServiceAccount or PriorityClass does not exist."""
    (tmp_path / "pods.yaml").write_text(PODS_ALONE)
    path = write_scenario(assemble(read_objects([tmp_path / "pods.yaml"])), tmp_path / "copy")
    loaded = load_scenario(path)
    async with cluster_of(loaded.scenario, 1, path.parent) as cluster:
        await ScenarioRun(loaded, lambda _: None, cluster=cluster).play()
        provisioner = await cluster.client.get(PODS, "provisioner", "kube-system")
        urgent = await cluster.client.get(PODS, "urgent", "shop")
        assert (provisioner.object["spec"]["serviceAccountName"], urgent.object["spec"]["priority"]) == (
            "storage",
            1000,
        )


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("a: [", "cluster.yaml, line"),
        ("just a text", "cluster.yaml, line 1: expected a Kubernetes object, found text"),
        ("{kind: Pod, metadata: {name: x}}", "line 1: apiVersion is missing"),
        ("{apiVersion: v1, kind: Pod}", "line 1: metadata.name is missing from this Pod"),
        (
            "{apiVersion: v1, kind: Pod, metadata: {generateName: x}}",
            "line 1: the metadata.name of this Pod is missing, or not a string",
        ),
        ("{apiVersion: v1, kind: List, items: [\n1]}", "line 2: expected a Kubernetes object, found a number"),
        ("{apiVersion: v1, kind: List, items: x}", "the items of this List are not a list"),
        ("{apiVersion: v1, kind: Namespace, metadata: {name: x}}", "there is no Node among these objects"),
    ],
)
def test_files_that_contain_no_cluster_are_rejected(tmp_path: Path, text: str, words: str) -> None:
    path = tmp_path / "cluster.yaml"
    path.write_text(text)
    with pytest.raises(ImportingError) as refused:
        assemble(read_objects([path]))
    assert words in str(refused.value)


async def test_mirror_pods_are_imported_as_static_pods(tmp_path: Path, sim: Any) -> None:
    """A copy of a mirror Pod would be an ordinary Pod, which a drain evicts."""
    manifest = {
        "apiVersion": "v1", "kind": "Pod", "metadata": {"name": "etcd", "namespace": "kube-system"},
        "spec": {"hostNetwork": True, "containers": [{"name": "etcd", "image": "registry.k8s.io/etcd:3.6.6-0"}]},
    }  # fmt: skip
    machines = (NodeConfig("node-1", configuration=KubeletConfiguration(static_pods=[manifest])), NodeConfig("node-2"))
    async with SimCluster(machines, seed=1) as cluster:
        await cluster.run_for(5)
        objects = await fetch(cluster.client, "", lambda _: None)
    loaded = load_scenario(write_scenario(assemble(objects), tmp_path / "again"))
    async with cluster_of(loaded.scenario, 1, loaded.folder) as cluster:
        await cluster.run_for(5)
        [pod] = cluster.all(PODS)
        assert (pod.name, pod.object["metadata"]["ownerReferences"][0]["kind"]) == ("etcd-node-1", "Node")
        await cluster.kubectl.run("drain node-1")
        assert cluster.get(PODS, pod.key) is not None


ON_THE_NODE = """\
{apiVersion: v1, kind: Node, metadata: {name: node-1}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: ssd}
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  local: {path: /mnt/ssd}
  nodeAffinity: {required: {nodeSelectorTerms: [matchExpressions: [{key: kubernetes.io/os, operator: Exists}]]}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {storageClassName: "", accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: db}
spec:
  containers: [{name: c, image: nginx, volumeMounts: [{name: data, mountPath: /data}, {name: host, mountPath: /host}]}]
  volumes:
  - {name: data, persistentVolumeClaim: {claimName: data}}
  - {name: host, hostPath: {path: /var/lib/agent, type: Directory}}
"""


async def test_local_volumes_and_host_paths_exist_on_imported_nodes(tmp_path: Path, sim: Any) -> None:
    path = tmp_path / "cluster.yaml"
    path.write_text(ON_THE_NODE)
    loaded = load_scenario(write_scenario(assemble(read_objects([path])), tmp_path / "copy"))
    async with cluster_of(loaded.scenario, 1, loaded.folder) as cluster:
        await cluster.kubectl.run("create -f manifests/")
        await cluster.run_for(30)
        [pod] = cluster.all(PODS)
        assert pod.object["status"]["phase"] == "Running"


def exported(kind: str, name: str, namespace: str = "", version: str = "v1", **spec: Any) -> dict[str, Any]:
    metadata = {"name": name, "namespace": namespace, "uid": name, "creationTimestamp": "2026-01-01T00:00:00Z"}
    return {"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec}


def imported_names(*objects: dict[str, Any]) -> list[str]:
    world = assemble([exported("Node", "node-1"), *objects])
    return [obj["metadata"]["name"] for stage in world.stages.values() for obj in stage]


async def imported_places(folder: Path, *objects: dict[str, Any]) -> dict[str, str | None]:
    loaded = load_scenario(write_scenario(assemble(objects), folder))
    async with cluster_of(loaded.scenario, 1, loaded.folder) as cluster:
        assert (await ScenarioRun(loaded, lambda _: None, cluster=cluster).play()).ok
        return {pod.name: pod.object["spec"].get("nodeName") for pod in cluster.all(PODS)}


LARGE = [{"name": "c", "image": "nginx", "resources": {"requests": {"cpu": "1500m"}}}]


def test_only_built_in_objects_are_skipped_because_of_their_names() -> None:
    assert imported_names(
        exported("PriorityClass", "system-node-critical", version="scheduling.k8s.io/v1"),
        exported("Service", "kubernetes", "default"),
        exported("Service", "kubernetes", "shop"),
        exported("Pod", "system-upgrade"),
    ) == ["shop", "kubernetes", "system-upgrade"]


def test_a_custom_resource_with_a_built_in_kind_is_left_out() -> None:
    world = assemble([exported("Node", "a"), exported("Node", "a", "storage", "longhorn.io/v1beta2")])
    assert (len(world.nodes), world.notes) == (1, ("left out: 1 Node.longhorn.io (this kind is not imported)",))


def test_the_config_map_of_a_system_job_is_imported() -> None:
    template = {"spec": {"volumes": [{"name": "v", "configMap": {"name": "used"}}]}}
    config_maps = [exported("ConfigMap", name, "kube-system") for name in ("used", "unused")]
    job = exported("Job", "job", "kube-system", "batch/v1", template=template)
    assert imported_names(job, *config_maps) == ["used", "job"]


def test_only_the_taints_of_controllers_are_dropped() -> None:
    taints = [{"key": f"node.kubernetes.io/{name}", "effect": "NoSchedule"} for name in ("gpu", "not-ready")]
    assert assemble([exported("Node", "a", taints=taints)]).nodes[0]["taints"] == taints[:1]


async def test_a_pending_pod_takes_neither_a_cordoned_node_nor_the_place_of_a_running_pod(tmp_path: Path) -> None:
    nodes = [{**exported("Node", "a"), "status": {"capacity": {"cpu": "2"}}}, exported("Node", "b", unschedulable=True)]
    pods = [exported("Pod", "p", containers=LARGE), exported("Pod", "r", containers=LARGE, nodeName="a")]
    assert imported_names(*pods) == ["r", "p"]
    assert await imported_places(tmp_path, *nodes, *pods) == {"p": None, "r": "a"}


async def test_a_dual_stack_service_and_a_pod_without_its_runtime_class_are_imported(tmp_path: Path) -> None:
    pod = exported("Pod", "p", containers=LARGE, runtimeClassName="kata", overhead={"cpu": "10m"})
    service = exported("Service", "s", ports=[{"port": 80}], ipFamilies=["IPv6"], ipFamilyPolicy="RequireDualStack")
    assert await imported_places(tmp_path, exported("Node", "a"), pod, service) == {"p": "a"}


def test_a_node_without_a_creation_time_or_a_status_has_no_snapshot() -> None:
    assert not assemble([{**exported("Node", "a"), "metadata": {"name": "a", "uid": "a"}}]).snapshot


async def test_a_node_with_the_name_of_the_control_plane_host_is_renamed(tmp_path: Path) -> None:
    node = exported("Node", "control-plane")
    node["metadata"]["labels"] = labels = {"kubernetes.io/hostname": "control-plane"}
    terms = [{"matchFields": [{"key": "metadata.name", "operator": "In", "values": ["control-plane"]}]}]
    affinity = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}}}
    pinned = exported("Pod", "p", containers=LARGE, affinity=affinity, nodeSelector=labels)
    bound = exported("Pod", "q", containers=[{"name": "c", "image": "nginx"}], nodeName="control-plane")
    assert await imported_places(tmp_path, node, pinned, bound) == dict.fromkeys("pq", "control-plane-node")


def test_the_directory_can_have_any_name(tmp_path: Path) -> None:
    load_scenario(write_scenario(assemble([exported("Node", "a")]), tmp_path / "2026-01-15_Prod"))


def test_an_import_does_not_overwrite_a_file(tmp_path: Path) -> None:
    (tmp_path / "snapshot.json").write_text("{}")
    with pytest.raises(ImportingError, match="already contains"):
        write_scenario(assemble([exported("Node", "a")]), tmp_path)


def test_a_static_pod_is_written_inside_the_directory(tmp_path: Path) -> None:
    pod = exported("Pod", "p", nodeName="../../a")
    pod["metadata"]["annotations"] = {"kubernetes.io/config.mirror": "1"}
    write_scenario(assemble([exported("Node", "a"), pod]), tmp_path / "copy")
    assert [path.name for path in tmp_path.iterdir()] == ["copy"]


def test_a_controller_does_not_decide_on_a_kind_that_was_not_exported(tmp_path: Path) -> None:
    template = {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": LARGE}}
    web = exported("Deployment", "web", "default", "apps/v1", selector={"matchLabels": {"a": "b"}}, template=template)
    write_scenario(assemble([exported("Node", "a"), {**web, "status": {"replicas": 1}}]), tmp_path)
    assert "deployment-controller" not in str(record_snapshot(tmp_path / "snapshot.json"))


def test_a_snapshot_lists_the_recurring_warning_of_a_pod_but_not_of_a_pvc_that_is_now_bound(tmp_path: Path) -> None:
    first, last = "2026-05-01T10:00:00Z", "2026-05-01T10:10:00Z"
    claim = exported("PersistentVolumeClaim", "data", accessModes=["ReadWriteOnce"], volumeName="pv")
    claim["status"] = {"phase": "Bound"}
    pod = exported("Pod", "p", containers=[{"name": "c", "image": "nginx"}], nodeName="a")
    ready = {"type": "Ready", "status": "True", "lastTransitionTime": first}
    pod["status"] = {"phase": "Running", "conditions": [ready]}
    objects = [exported("Node", "a") | {"status": {"conditions": [ready]}}, claim, pod]
    for about, reason in ((claim, "ProvisioningFailed"), (pod, "Unhealthy")):
        event = exported("Event", reason.lower())
        event["involvedObject"] = {"kind": about["kind"], "name": about["metadata"]["name"]}
        event |= {"type": "Warning", "reason": reason, "count": 8, "firstTimestamp": first, "lastTimestamp": last}
        objects.append(event)
    write_scenario(assemble(objects), tmp_path)
    problems = str(overview(RecordingHistory(record_snapshot(tmp_path / "snapshot.json")), "default")["problems"])
    assert "The Warning Unhealthy has occurred 8 times" in problems
    assert "ProvisioningFailed" not in problems


@pytest.mark.parametrize(
    ("source", "key"),
    [
        ({"env": [{"name": "POSTGRES_PASSWORD", "valueFrom": {"secretKeyRef": {"name": "s", "key": "p"}}}]}, "p"),
        ({"envFrom": [{"secretRef": {"name": "s"}}]}, "POSTGRES_PASSWORD"),
    ],
)
def test_a_database_gets_the_password_that_it_needs_to_start(source: dict[str, Any], key: str) -> None:
    pod = exported("Pod", "p", containers=[{"name": "c", "image": "postgres:16", **source}])
    [secret] = assemble([exported("Node", "a"), pod]).stages["20-config.yaml"]
    assert secret["stringData"] == {key: "placeholder"}


def test_a_volume_does_not_wait_for_a_real_csi_driver() -> None:
    driver = exported("CSIDriver", "ebs.csi.aws.com", version="storage.k8s.io/v1", attachRequired=True)
    world = assemble([exported("Node", "a"), driver])
    assert world.stages["10-cluster.yaml"][0]["spec"] == {"attachRequired": False}
    assert world.notes[-1].startswith("volumes of ebs.csi.aws.com need no attachment")


def test_the_pod_capacity_of_a_node_is_a_quantity() -> None:
    assert assemble([{**exported("Node", "a"), "status": {"capacity": {"pods": "1k"}}}]).nodes[0]["pods"] == 1000


def test_a_pod_does_not_wait_for_a_cloud_load_balancer() -> None:
    names = ("target-health.elbv2.k8s.aws/k8s-web", "cloud.google.com/load-balancer-neg-ready", "example.com/warm")
    gates = [{"conditionType": name} for name in names]
    [pod] = assemble([exported("Node", "a"), exported("Pod", "p", readinessGates=gates)]).stages["30-pods.yaml"]
    assert pod["spec"]["readinessGates"] == gates[2:]


@pytest.mark.parametrize("kind", ["PersistentVolume", "PersistentVolumeClaim"])
@pytest.mark.parametrize("phase", ["Bound", "Pending"])
def test_a_terminating_volume_is_imported_while_it_is_bound(kind: str, phase: str) -> None:
    volume = {**exported(kind, "data"), "status": {"phase": phase}}
    volume["metadata"]["deletionTimestamp"] = "2026-01-01T00:00:00Z"
    assert bool(assemble([exported("Node", "a"), volume]).stages) == (phase == "Bound")


def test_missing_classes_are_rebuilt_from_the_pods_of_jobs() -> None:
    pod = exported("Pod", "p", runtimeClassName="nvidia", priorityClassName="batch", priority=5)
    pod["metadata"]["ownerReferences"] = [{"kind": "Job", "name": "train", "uid": "1", "controller": True}]
    classes = assemble([exported("Node", "a"), pod]).stages["10-cluster.yaml"]
    assert [each["metadata"]["name"] for each in classes] == ["batch", "nvidia"]


def test_the_resource_claim_of_a_pod_is_assumed_to_exist(tmp_path: Path) -> None:
    pod = exported("Pod", "gpu", "default", containers=LARGE, resourceClaims=[{"name": "a", "resourceClaimName": "b"}])
    assert run(lambda: imported_places(tmp_path, exported("Node", "node-1"), pod)) == {"gpu": "node-1"}
    rows = record_snapshot(tmp_path / "snapshot.json")
    assert "scheduler." in str(rows)
    assert "could not find ResourceClaim" not in str(rows)
