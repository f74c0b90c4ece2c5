"""Volumes restrict Pods to certain nodes: bindings, zones, limits, and disks that cannot be shared."""

from collections.abc import Callable
from typing import Any

import pytest

from kubesim.api.resources import EVENTS, NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS
from kubesim.api.services import SELECTED_NODE
from kubesim.api.stored import Stored
from kubesim.cluster import SimCluster
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import Handle
from kubesim.scheduler.framework.status import SUCCESS
from kubesim.scheduler.plugins.volume_binding import VolumeBinding
from kubesim.scheduler.plugins.volume_capacity import PREFER_FREE_SPACE, capacity_score

ZONE = "topology.kubernetes.io/zone"
BETA_ZONE = "failure-domain.beta.kubernetes.io/zone"
Make = Callable[..., Stored]


def claim(name: str, volume: str = "", **spec: Any) -> dict[str, Any]:
    metadata = {"name": name, "namespace": "default", "uid": f"uid-{name}"}
    if volume:
        metadata["annotations"] = {"pv.kubernetes.io/bind-completed": "yes"}
        spec["volumeName"] = volume
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}} | spec
    return {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": spec, "status": {}}


def volume(name: str, labels: dict[str, str] | None = None, node: str = "", **spec: Any) -> dict[str, Any]:
    if node:
        expression = {"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}
        spec["nodeAffinity"] = {"required": {"nodeSelectorTerms": [{"matchExpressions": [expression]}]}}
    spec = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"]} | spec
    return {
        "apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name, "labels": labels or {}},
        "spec": spec, "status": {"phase": "Available"},
    }  # fmt: skip


def storage_class(name: str, provisioner: str = "kubernetes.io/no-provisioner", **more: Any) -> dict[str, Any]:
    head = {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": name}}
    return head | {"provisioner": provisioner, "volumeBindingMode": "WaitForFirstConsumer"} | more


def mounting(*claims: str) -> dict[str, Any]:
    return {"volumes": [{"name": name, "persistentVolumeClaim": {"claimName": name}} for name in claims]}


@pytest.fixture
def two(world: Any, node: Make) -> Any:
    """n1 in zone a, n2 in b."""
    return world([node("n1", labels={ZONE: "a"}), node("n2", labels={ZONE: "b"})])


def test_a_bound_pv_restricts_the_pod_to_nodes_that_can_access_it(two: Any, pod: Make) -> None:
    two.know(claim("data", volume="local"), volume("local", node="n1"))
    new = pod(**mounting("data"))
    assert two.verdict(new, "n1") is SUCCESS
    assert two.verdict(new, "n2").reasons == ("node(s) didn't match PersistentVolume's node affinity",)


def test_a_wait_for_first_consumer_pvc_needs_a_pv_that_the_node_can_access(two: Any, pod: Make) -> None:
    two.know(storage_class("local"), volume("v1", node="n1", storageClassName="local"))
    two.know(claim("data", storageClassName="local"), claim("more", storageClassName="local"))
    no_volume = ("node(s) didn't find available persistent volumes to bind",)
    assert two.verdict(pod(**mounting("data")), "n1") is SUCCESS
    assert two.verdict(pod(**mounting("data")), "n2").reasons == no_volume
    assert two.verdict(pod(**mounting("data", "more")), "n1").reasons == no_volume


def test_a_pv_that_is_pre_bound_to_the_pvc_is_the_only_candidate(two: Any, pod: Make) -> None:
    kept = volume("kept", node="n1", storageClassName="local", claimRef={"namespace": "default", "name": "data"})
    two.know(storage_class("local"), kept, volume("free", node="n2", storageClassName="local"))
    two.know(claim("data", storageClassName="local"), claim("other", storageClassName="local"))
    assert [two.verdict(pod(**mounting("data")), node) is SUCCESS for node in ("n1", "n2")] == [True, False]
    assert [two.verdict(pod(**mounting("other")), node) is SUCCESS for node in ("n1", "n2")] == [False, True]


def test_provisioning_respects_the_allowed_topologies_of_the_storage_class(two: Any, pod: Make) -> None:
    allowed = [{"matchLabelExpressions": [{"key": ZONE, "values": ["b"]}]}]
    two.know(storage_class("cloud", "csi.example.com", allowedTopologies=allowed))
    two.know(claim("data", storageClassName="cloud"))
    assert two.verdict(pod(**mounting("data")), "n1") is not SUCCESS
    assert two.verdict(pod(**mounting("data")), "n2") is SUCCESS


def capacity(name: str, zone: str, size: str, most: str = "") -> dict[str, Any]:
    head = {"apiVersion": "storage.k8s.io/v1", "kind": "CSIStorageCapacity"}
    told = {"capacity": size} | ({"maximumVolumeSize": most} if most else {})
    topology = {"matchLabels": {ZONE: zone}}
    metadata = {"name": name, "namespace": "kube-system"}
    return head | {"metadata": metadata, "storageClassName": "cloud", "nodeTopology": topology} | told


def test_a_node_without_enough_csi_storage_capacity_is_rejected(two: Any, pod: Make) -> None:
    """This applies only if the CSIDriver sets storageCapacity. maximumVolumeSize overrides capacity."""
    driver = {"apiVersion": "storage.k8s.io/v1", "kind": "CSIDriver", "metadata": {"name": "csi.example.com"}}
    two.know(storage_class("cloud", "csi.example.com"), claim("data", storageClassName="cloud"))
    two.know(capacity("a", "a", "100Gi", "512Mi"), capacity("b", "b", "1Gi"))
    assert two.verdict(pod(**mounting("data")), "n1") is SUCCESS
    two.know(driver | {"spec": {"storageCapacity": True}})
    assert two.verdict(pod(**mounting("data")), "n1").reasons == ("node(s) did not have enough free storage",)
    assert two.verdict(pod(**mounting("data")), "n2") is SUCCESS
    hint = two.plugin("VolumeBinding").is_schedulable_after_capacity
    small, large = (Stored(1, capacity("a", "a", size)) for size in ("1Gi", "2Gi"))
    assert [hint(None, *pair) for pair in ((None, small), (small, large), (large, small))] == [True, True, False]


def local_volumes(**sizes: str) -> list[dict[str, Any]]:
    """A PVC of 1Gi that waits for its first consumer, and a volume on each node."""
    volumes = [
        volume(f"on-{node}", node=node, storageClassName="local", capacity={"storage": size})
        for node, size in sizes.items()
    ]
    return [storage_class("local"), claim("data", storageClassName="local"), *volumes]


def test_the_node_whose_volume_leaves_more_free_space_is_preferred(two: Any, pod: Make) -> None:
    two.know(*local_volumes(n1="2Gi", n2="10Gi"))
    assert two.weighted(pod(**mounting("data")), "VolumeBinding") == {"n1": 50, "n2": 90}
    assert two.schedule(pod(**mounting("data"))).node == "n2"


def test_a_rising_shape_prefers_the_smallest_volume(two: Any, pod: Make) -> None:
    two.know(*local_volumes(n1="2Gi", n2="10Gi"))
    plugin = VolumeBinding(two.plugin("VolumeBinding").handle, shape=((0, 0), (100, 10)))
    state = CycleState()
    info = two.place_nowhere(pod(**mounting("data")))
    plugin.pre_filter(state, info, two.snapshot)
    assert [plugin.filter(state, info, node) for node in two.snapshot.nodes] == [SUCCESS, SUCCESS]
    assert [plugin.score(state, info, node) for node in two.snapshot.nodes] == [50, 10]


def test_new_volumes_of_one_class_share_the_reported_capacity(two: Any, pod: Make) -> None:
    """Without `storageCapacity`, the free space is unknown."""
    driver = {"apiVersion": "storage.k8s.io/v1", "kind": "CSIDriver", "metadata": {"name": "csi.example.com"}}
    two.know(storage_class("cloud", "csi.example.com"), capacity("a", "a", "4Gi"), capacity("b", "b", "20Gi"))
    two.know(claim("data", storageClassName="cloud"), claim("logs", storageClassName="cloud"))
    assert two.weighted(pod(**mounting("data", "logs")), "VolumeBinding") == {"n1": 0, "n2": 0}
    two.know(driver | {"spec": {"storageCapacity": True}})
    assert two.weighted(pod(**mounting("data", "logs")), "VolumeBinding") == {"n1": 50, "n2": 90}


def test_the_capacity_score_is_the_rounded_mean_of_the_storage_classes() -> None:
    assert capacity_score([(1, 2), (1, 4)], PREFER_FREE_SPACE) == 63
    assert capacity_score([(1, 0), (3, 2)], PREFER_FREE_SPACE) == 0


def test_a_pvc_with_a_volume_name_counts_as_unbound_immediate_until_it_is_bound(two: Any, pod: Make) -> None:
    half = claim("data", storageClassName="local", volumeName="v1")
    two.know(storage_class("local"), volume("v1", node="n1", storageClassName="local"), half)
    decision = two.schedule(pod(**mounting("data")))
    assert decision.diagnosis.pre_filter_message == "pod has unbound immediate PersistentVolumeClaims"


def test_zone_labels_of_a_pv_restrict_the_nodes(two: Any, pod: Make) -> None:
    """The value "a__c" means two zones. The beta label has the same meaning."""
    two.know(claim("data", volume="v"), volume("v", {"failure-domain.beta.kubernetes.io/zone": "a__c"}))
    assert two.verdict(pod(**mounting("data")), "n1") is SUCCESS
    assert two.verdict(pod(**mounting("data")), "n2").reasons == ("node(s) had no available volume zone",)


@pytest.mark.parametrize(
    ("of_volume", "of_node", "fits"),
    [
        ({BETA_ZONE: "a"}, {BETA_ZONE: "a"}, True),
        ({BETA_ZONE: "a"}, {BETA_ZONE: "a", ZONE: "b"}, True),
        ({ZONE: "a"}, {BETA_ZONE: "a"}, False),
        ({ZONE: ""}, {ZONE: "b"}, True),
        ({ZONE: "a____c"}, {ZONE: "b"}, True),
    ],
)
def test_only_beta_zone_labels_are_translated_and_malformed_ones_are_ignored(
    world: Any, node: Make, pod: Make, of_volume: dict[str, str], of_node: dict[str, str], fits: bool
) -> None:
    one = world([node("n1", labels=of_node)])
    one.know(claim("data", volume="v"), volume("v", of_volume))
    assert (one.verdict(pod(**mounting("data")), "n1") is SUCCESS) == fits


def test_volume_zone_filters_without_its_pre_filter(two: Any, info: Any) -> None:
    two.know(claim("data", volume="v"), volume("v", {ZONE: "a"}))
    plugin = two.plugin("VolumeZone")
    statuses = [plugin.filter(CycleState(), info(**mounting("data")), node) for node in two.snapshot.nodes]
    assert [status is SUCCESS for status in statuses] == [True, False]


def test_the_attach_limit_of_a_csi_driver_is_enforced(two: Any, pod: Make) -> None:
    driver = {"name": "csi.example.com", "nodeID": "n1", "allocatable": {"count": 1}}
    csi_node = {"apiVersion": "storage.k8s.io/v1", "kind": "CSINode", "metadata": {"name": "n1"}}
    two.know({**csi_node, "spec": {"drivers": [driver]}})
    for name in ("one", "two"):
        handle = {"driver": "csi.example.com", "volumeHandle": name}
        two.know(claim(name, volume=f"v-{name}"), volume(f"v-{name}", csi=handle))
    two.place(pod("old", node="n1", **mounting("one")))
    two.refresh()
    assert two.verdict(pod(**mounting("one")), "n1") is SUCCESS
    assert two.verdict(pod(**mounting("two")), "n1").reasons == ("node(s) exceed max volume count",)
    assert two.verdict(pod(**mounting("two")), "n2") is SUCCESS


def test_a_csi_driver_can_exclude_the_nodes_on_which_it_is_not_installed(two: Any, pod: Make) -> None:
    driver = {"apiVersion": "storage.k8s.io/v1", "kind": "CSIDriver", "metadata": {"name": "csi.example.com"}}
    csi_node = {"apiVersion": "storage.k8s.io/v1", "kind": "CSINode", "metadata": {"name": "n1"}}
    two.know(csi_node | {"spec": {"drivers": [{"name": "csi.example.com", "nodeID": "n1"}]}})
    two.know(storage_class("cloud", "csi.example.com"), claim("data", storageClassName="cloud"))
    assert two.verdict(pod(**mounting("data")), "n2") is SUCCESS
    two.know(driver | {"spec": {"preventPodSchedulingIfMissing": True}})
    assert two.verdict(pod(**mounting("data")), "n1") is SUCCESS
    assert two.verdict(pod(**mounting("data")), "n2").message == (
        "csi.example.com CSI driver is not installed on the node"
    )


def test_a_volume_that_is_still_attached_counts_against_the_limit(
    two: Any, pod: Make, info: Callable[..., Any]
) -> None:
    driver = {"name": "csi.example.com", "nodeID": "n1", "allocatable": {"count": 1}}
    csi_node = {"apiVersion": "storage.k8s.io/v1", "kind": "CSINode", "metadata": {"name": "n1"}}
    attachment = {"apiVersion": "storage.k8s.io/v1", "kind": "VolumeAttachment", "metadata": {"name": "a"}}
    source = {"persistentVolumeName": "v-old"}
    two.know({**csi_node, "spec": {"drivers": [driver]}})
    two.know({**attachment, "spec": {"attacher": "csi.example.com", "nodeName": "n1", "source": source}})
    for name in ("old", "new"):
        two.know(volume(f"v-{name}", csi={"driver": "csi.example.com", "volumeHandle": name}))
    two.know(claim("new", volume="v-new"))
    waiting = pod(**mounting("new"))
    assert two.verdict(waiting, "n1").reasons == ("node(s) exceed max volume count",)
    assert two.verdict(waiting, "n2") is SUCCESS
    hints = {each.event.name: each.hint for each in two.plugin("NodeVolumeLimits").events()}
    detached = hints["VOLUME_ATTACHMENT_DELETE"]
    assert [detached(each, None, None) for each in (info(**mounting("new")), info())] == [True, False]


def test_preemption_is_not_tried_for_a_pod_with_an_unbound_pvc(two: Any, pod: Make) -> None:
    """As upstream, the message ends with "not found": the PreFilter of DynamicResources did not run."""
    two.know(claim("data"))
    assert two.message(pod(**mounting("data"))) == (
        "0/2 nodes are available: pod has unbound immediate PersistentVolumeClaims. not found"
    )


def test_a_read_write_once_pod_pvc_in_use_blocks_other_pods_on_all_nodes(two: Any, pod: Make) -> None:
    two.know(claim("data", volume="v", accessModes=["ReadWriteOncePod"]), volume("v"))
    two.place(pod("old", node="n1", **mounting("data")))
    two.refresh()
    assert two.verdict(pod(**mounting("data")), "n2").reasons == (
        "node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode already in-use by "
        "another pod",
    )


@pytest.mark.parametrize(
    ("one", "other", "fits"),
    [
        ({"gcePersistentDisk": {"pdName": "d"}}, {"gcePersistentDisk": {"pdName": "d"}}, False),
        ({"gcePersistentDisk": {"pdName": "d", "readOnly": True}},) * 2 + (True,),
        ({"awsElasticBlockStore": {"volumeID": "d", "readOnly": True}},) * 2 + (False,),
        ({"iscsi": {"iqn": "d"}}, {"iscsi": {"iqn": "e"}}, True),
        ({"rbd": {"monitors": ["a", "b"], "image": "i"}}, {"rbd": {"monitors": ["b"], "image": "i"}}, False),
    ],
)
def test_two_pods_on_a_node_cannot_share_a_disk(two: Any, pod: Make, one: Any, other: Any, fits: bool) -> None:
    """Some volume types allow sharing if all mounts are read-only."""
    two.place(pod("old", node="n1", volumes=[{"name": "d", **one}]))
    two.refresh()
    status = two.verdict(pod(volumes=[{"name": "d", **other}]), "n1")
    assert (status is SUCCESS) == fits
    if not fits:
        assert status.reasons == ("node(s) had no available disk",)


def test_the_pvc_of_an_ephemeral_volume_must_exist_and_be_owned_by_the_pod(two: Any, pod: Make) -> None:
    new = pod("web", volumes=[{"name": "tmp", "ephemeral": {"volumeClaimTemplate": {}}}])
    assert "waiting for ephemeral volume controller to create the persistentvolumeclaim" in two.message(new)
    two.know(claim("web-tmp", volume="v"))
    assert "PVC default/web-tmp was not created for pod default/web (pod is not owner)" in two.message(new)


@pytest.mark.cluster(nodes=2)
async def test_the_scheduler_binds_the_volume_of_the_node_that_it_chose(cluster: SimCluster) -> None:
    await cluster.apply(storage_class("local"))
    for name, place in (("v1", "node-1"), ("v2", "node-2")):
        await cluster.apply(volume(name, node=place, storageClassName="local", hostPath={"path": "/data"}))
    made = claim("data", storageClassName="local")
    await cluster.apply({**made, "metadata": {"name": "data", "namespace": "default"}})
    await cluster.run_for(5)
    spec = {"containers": [{"name": "c", "image": "nginx"}], **mounting("data")}
    spec["nodeSelector"] = {"kubernetes.io/hostname": "node-2"}
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"}, "spec": spec})
    await cluster.run_for(5)
    pod = cluster.get(PODS, "default/p")
    assert pod is not None
    assert pod.object["spec"]["nodeName"] == "node-2"
    volumes = (await cluster.client.list(PERSISTENT_VOLUMES)).items
    phases = {stored.name: stored.object["status"]["phase"] for stored in volumes}
    assert phases == {"v1": "Available", "v2": "Bound"}


async def test_a_provisioning_failure_requeues_the_pod() -> None:
    """The provisioner reports the failure by removing the selected-node annotation."""
    async with SimCluster(1) as cluster:
        await cluster.apply(storage_class("cloud", "csi.nobody.example"))
        wanted = claim("data", storageClassName="cloud")
        await cluster.apply({**wanted, "metadata": {"name": "data", "namespace": "default"}})
        containers = [{"name": "c", "image": "nginx"}]
        head = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web", "namespace": "default"}}
        await cluster.apply({**head, "spec": {"containers": containers, **mounting("data")}})
        await cluster.run_for(5)
        (stored,) = [each for each in cluster.all(PERSISTENT_VOLUME_CLAIMS) if each.name == "data"]
        assert stored.object["metadata"]["annotations"][SELECTED_NODE] == "node-1"
        take_away = {"metadata": {"annotations": {SELECTED_NODE: None}}}
        await cluster.client.merge_patch(PERSISTENT_VOLUME_CLAIMS, "data", take_away, "default")
        await cluster.run_for(2)
        told = [each.object["message"] for each in cluster.all(EVENTS) if each.object["reason"] == "FailedScheduling"]
        failure = 'binding volumes: provisioning failed for PVC "data"'
        assert told[-1] == f'running PreBind plugin "VolumeBinding": {failure}'
        await cluster.run_for(10)  # Tried again, after a back-off.
        (stored,) = [each for each in cluster.all(PERSISTENT_VOLUME_CLAIMS) if each.name == "data"]
        assert stored.object["metadata"]["annotations"][SELECTED_NODE] == "node-1"


def test_a_deleted_pvc_is_reported_before_an_unbound_one_and_before_its_owner(two: Any, pod: Make) -> None:
    deleted = claim("web-tmp")
    deleted["metadata"]["deletionTimestamp"] = "2026-01-01T00:00:00Z"
    two.know(claim("unbound"), deleted)
    assert '"web-tmp" is being deleted' in two.message(pod(**mounting("unbound", "web-tmp")))
    ephemeral = {"name": "tmp", "ephemeral": {"volumeClaimTemplate": {}}}
    assert '"web-tmp" is being deleted' in two.message(pod("web", volumes=[ephemeral]))


@pytest.mark.parametrize("class_name", ["local", "cloud"])
def test_pods_that_share_an_unbound_pvc_follow_its_reservation(two: Any, pod: Make, info: Any, class_name: str) -> None:
    two.know(storage_class("local"), storage_class("cloud", "csi.example.com"))
    two.know(*(volume(name, node=name, storageClassName="local") for name in ("n1", "n2")))
    two.know(claim("data", storageClassName=class_name))
    state = two.schedule(pod("first", **mounting("data"))).state
    second = pod("second", **mounting("data"))
    two.plugin("VolumeBinding").reserve(state, info("first"), "n1")
    assert [two.verdict(second, node) is SUCCESS for node in ("n1", "n2")] == [True, False]
    two.plugin("VolumeBinding").unreserve(state, info("first"), "n1")
    assert two.verdict(second, "n2") is SUCCESS


async def test_a_bind_timeout_of_zero_does_not_affect_bound_pvcs(two: Any, pod: Make, info: Any) -> None:
    two.know(claim("data", volume="v"), volume("v"))
    state = two.schedule(pod(**mounting("data"))).state
    plugin = VolumeBinding(two.plugin("VolumeBinding").handle, bind_timeout_seconds=0)
    assert await plugin.pre_bind(state, info(), "n1") is SUCCESS


async def create_claim(cluster: SimCluster, name: str, class_name: str) -> None:
    await cluster.apply({**claim(name, storageClassName=class_name), "metadata": {"name": name}})


async def create_consumer(cluster: SimCluster, name: str, node: str = "node-1") -> None:
    """Creates a Pod that mounts the PVC of the same name."""
    spec = {"containers": [{"name": "c", "image": "nginx"}], **mounting(name)}
    spec["nodeSelector"] = {"kubernetes.io/hostname": node}
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec})


async def test_pre_bind_fails_as_soon_as_the_binding_cannot_complete() -> None:
    async with SimCluster(2) as cluster:
        await cluster.apply(storage_class("cloud", "csi.example.com"))
        await cluster.apply(storage_class("local"))
        for name, class_name in (("reset", "local"), ("far", "cloud"), ("gone", "cloud"), ("node", "cloud")):
            await create_claim(cluster, name, class_name)
        await cluster.apply(volume("reset", storageClassName="local", hostPath={"path": "/data"}))
        await cluster.run_for(5)
        for name, node in (("reset", "node-1"), ("far", "node-1"), ("gone", "node-1"), ("node", "node-2")):
            await create_consumer(cluster, name, node)
        await cluster.run_for(0.5)
        cluster.faults.crash("controller-manager")
        client = cluster.client
        await client.merge_patch(PERSISTENT_VOLUMES, "reset", {"spec": {"claimRef": None}})
        await cluster.apply(volume("far", node="other", hostPath={"path": "/data"}))
        await client.merge_patch(PERSISTENT_VOLUME_CLAIMS, "far", {"spec": {"volumeName": "far"}}, "default")
        await client.merge_patch(PERSISTENT_VOLUME_CLAIMS, "gone", {"metadata": {"finalizers": None}}, "default")
        await client.delete(PERSISTENT_VOLUME_CLAIMS, "gone", "default")
        await client.delete(NODES, "node-2")
        await cluster.run_for(1)
        messages = [each.object["message"] for each in cluster.all(EVENTS)]
        assert {message.partition("binding volumes: ")[2] for message in messages if "PreBind" in message} == {
            'ClaimRef got reset for pv "reset"',
            'pv "far" node affinity doesn\'t match node "node-1": no matching NodeSelectorTerms',
            'failed to check provisioning pvc: persistentvolumeclaims "default/gone" not found',
            'failed to get node "node-2": node "node-2" not found',
        }


async def test_a_stale_cache_does_not_overwrite_a_claim_ref(
    cluster: SimCluster, two: Any, pod: Make, info: Any
) -> None:
    stale = await cluster.client.create(
        PERSISTENT_VOLUMES, volume("v", storageClassName="local", hostPath={"path": "/d"})
    )
    two.know(storage_class("local"), claim("data", storageClassName="local"))
    two.know({**stale.object, "status": {"phase": "Available"}})
    taken = {"spec": {"claimRef": {"namespace": "default", "name": "other"}}}
    await cluster.client.merge_patch(PERSISTENT_VOLUMES, "v", taken)
    state = two.schedule(pod(**mounting("data"))).state
    plugin = VolumeBinding(Handle(two.snapshot, cluster.client, two.informer), bind_timeout_seconds=1)
    status = await plugin.pre_bind(state, info(), "n1")
    assert "the object has been modified" in status.message


@pytest.mark.cluster(nodes=3)
async def test_replicas_that_share_a_pvc_bind_one_volume_and_run_on_its_node(cluster: SimCluster) -> None:
    """Later replicas repeat the write and get a conflict, which must not revert the first one's assumption."""
    await cluster.apply(storage_class("local"))
    for node in ("node-1", "node-2", "node-3"):
        await cluster.apply(volume(node, node=node, storageClassName="local", hostPath={"path": "/data"}))
    await create_claim(cluster, "data", "local")
    await cluster.run_for(2)
    pod_spec = {"containers": [{"name": "c", "image": "nginx"}], **mounting("data")}
    template = {"metadata": {"labels": {"app": "web"}}, "spec": pod_spec}
    spec = {"replicas": 6, "selector": {"matchLabels": {"app": "web"}}, "template": template}
    await cluster.apply({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": spec})
    await cluster.run_for(10)
    (bound,) = [each.name for each in cluster.all(PERSISTENT_VOLUMES) if "claimRef" in each.object["spec"]]
    assert [each.object["spec"]["nodeName"] for each in cluster.all(PODS)] == [bound] * 6
    assert not any("ClaimRef got reset" in each.object["message"] for each in cluster.all(EVENTS))
