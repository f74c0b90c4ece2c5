"""Which PV a PVC is bound to, incomplete bindings, and the finalizers that protect both."""

import asyncio

import pytest

from kubesim.api.meta import owner_reference
from kubesim.api.resources import PERSISTENT_VOLUME_CLAIMS as CLAIMS
from kubesim.api.resources import PERSISTENT_VOLUMES as VOLUMES
from kubesim.api.resources import PODS, STORAGE_CLASSES, VOLUME_ATTRIBUTES_CLASSES
from kubesim.api.services import BIND_COMPLETED, PROVISIONED_BY, SELECTED_NODE
from kubesim.api.stored import Stored
from kubesim.api.views import Pod
from kubesim.api.volume_match import mismatch
from kubesim.controllers import volume as controllers
from kubesim.controllers.volume import persistent_volume_controller as binder
from kubesim.controllers.volume.protection_controllers import is_pod_terminated, pod_uses_pvc
from tests.controllers.requests import create, delete, patch, patch_status
from tests.decided import decided

BINDER = (controllers.PersistentVolumeBinder,)
ONCE = ["ReadWriteOnce"]
CLAIM = {"accessModes": ONCE, "resources": {"requests": {"storage": "1Gi"}}}
VOLUME = {"accessModes": ONCE, "capacity": {"storage": "1Gi"}, "csi": {"driver": "disk.example", "volumeHandle": "h"}}
RESERVED = {"namespace": "default", "name": "data"}
NFS = {"server": "nas", "path": "/exports"}
EPHEMERAL = [{"name": "v", "ephemeral": {"volumeClaimTemplate": {"metadata": {"labels": {"a": "b"}}, "spec": CLAIM}}}]
DELETING = {"deletionTimestamp": "now", "deletionGracePeriodSeconds": 30}


async def phase(cluster, resource, name):
    return (await cluster.get(resource, name))["status"]["phase"]


@pytest.mark.parametrize(
    ("metadata", "spec", "problem"),
    [
        ({}, {}, ""),
        (DELETING, {}, 'the volume is marked for deletion "a"'),
        ({}, {"volumeAttributesClassName": "fast"}, "volumeAttributesClassName does not match"),
        ({}, {"volumeMode": "Block"}, "incompatible volumeMode"),
        ({}, {"accessModes": ["ReadOnlyMany"]}, "incompatible accessMode"),
    ],
)
def test_why_a_named_volume_does_not_match(metadata, spec, problem):
    volume = {"metadata": {"name": "a", **metadata}, "spec": VOLUME | spec}
    assert mismatch(volume, {"metadata": {}, "spec": CLAIM}) == problem


@pytest.mark.parametrize(
    ("before", "resized_from", "fields"),
    [
        ("Pending", "", {"capacity": {"storage": "1Gi"}, "currentVolumeAttributesClassName": "fast"}),
        ("Lost", "512Mi", {"capacity": {"storage": "512Mi"}}),
        ("Bound", "", {}),
    ],
)
def test_the_capacity_is_copied_only_when_a_pvc_becomes_bound(before, resized_from, fields):
    metadata = {"name": "a", "annotations": {binder.PRE_RESIZE_CAPACITY: resized_from}}
    volume = Stored(1, {"metadata": metadata, "spec": VOLUME | {"volumeAttributesClassName": "fast"}})
    claim = Stored(1, {"metadata": {"name": "data"}, "status": {"phase": before}})
    assert binder.bound_claim_status(claim, volume) == {"phase": "Bound", "accessModes": ONCE, **fields}


@pytest.mark.parametrize(
    ("metadata", "status", "is_terminated"),
    [
        ({}, {"phase": "Failed"}, True),
        ({}, {}, False),
        (DELETING, {"containerStatuses": [{"state": {"waiting": {}}}]}, True),
        (DELETING, {"initContainerStatuses": [{"state": {"running": {}}}], "containerStatuses": [{}]}, False),
    ],
)
def test_a_terminating_pod_needs_its_volumes_while_a_container_runs(metadata, status, is_terminated):
    pod = Stored(1, {"metadata": {"name": "a", **metadata}, "status": status})
    assert is_pod_terminated(pod.view(Pod)) == is_terminated


@pytest.mark.parametrize(
    ("metadata", "node", "is_used"),
    [
        ({}, "a", True),
        ({}, "", False),
        ({"uid": "other"}, "a", False),
        (DELETING, "a", True),
        (DELETING | {"deletionGracePeriodSeconds": 0}, "a", False),
    ],
)
def test_an_ephemeral_pvc_is_used_until_its_owner_has_shut_down(metadata, node, is_used):
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web", "namespace": "default", "uid": "p"}}
    claim = Stored(
        1, {"metadata": {"name": "web-v", "namespace": "default", "ownerReferences": [owner_reference(pod)]}}
    )
    pod = Stored(1, {"metadata": pod["metadata"] | metadata, "spec": {"nodeName": node, "volumes": EPHEMERAL}})
    assert pod_uses_pvc(pod, claim) == is_used


async def test_fewer_access_modes_matter_more_than_size_and_a_reservation_more_than_the_class(sim, plane):
    async with plane(sim, BINDER) as cluster:
        await create(cluster, VOLUMES, "shared", spec=VOLUME | {"accessModes": [*ONCE, "ReadWriteMany"]})
        await create(cluster, VOLUMES, "large", spec=VOLUME | {"capacity": {"storage": "9Gi"}})
        await create(cluster, VOLUMES, "reserved", spec=VOLUME | {"claimRef": RESERVED, "storageClassName": "other"})
        for name, volume in (("data", "reserved"), ("any", "large")):
            await create(cluster, CLAIMS, name, spec=CLAIM)
            assert (await cluster.get(CLAIMS, name))["spec"]["volumeName"] == volume
        await patch(cluster, VOLUMES, "large", {"spec": {"claimRef": {"uid": None}}})
        await patch(cluster, CLAIMS, "any", {"metadata": {"labels": {"a": "b"}}})
        assert (await cluster.get(CLAIMS, "any"))["status"] == {"phase": "Lost"}


async def test_a_pvc_with_a_selected_node_is_provisioned_even_if_a_volume_is_available(sim, plane):
    async with plane(sim, BINDER) as cluster:
        await create(cluster, STORAGE_CLASSES, "late", provisioner="a.b/c", volumeBindingMode="WaitForFirstConsumer")
        await create(cluster, VOLUMES, "free", spec=VOLUME | {"storageClassName": "late"})
        await create(
            cluster, CLAIMS, "data", {"annotations": {SELECTED_NODE: "a"}}, spec=CLAIM | {"storageClassName": "late"}
        )
        assert await phase(cluster, VOLUMES, "free") == "Available"
        assert (await cluster.get(CLAIMS, "data"))["metadata"]["annotations"][binder.PROVISIONER] == "a.b/c"


async def test_the_newest_default_class_is_assigned_only_to_a_pvc_without_any_class(sim, plane):
    async with plane(sim, BINDER) as cluster:
        await create(cluster, CLAIMS, "none", spec=CLAIM)
        await create(cluster, CLAIMS, "empty", spec=CLAIM | {"storageClassName": ""})
        await create(
            cluster, CLAIMS, "annotated", {"annotations": {"volume.beta.kubernetes.io/storage-class": "x"}}, spec=CLAIM
        )
        for second, (name, key) in enumerate(
            (("a", binder.DEFAULT_CLASS), ("b", binder.DEFAULT_CLASS_BETA), ("c", "other"))
        ):
            await cluster.at(second + 1)
            await create(cluster, STORAGE_CLASSES, name, {"annotations": {key: "true"}}, provisioner="a.b/c")
        await cluster.at(16)
        classes = [
            (await cluster.get(CLAIMS, name))["spec"].get("storageClassName") for name in ("none", "empty", "annotated")
        ]
        assert classes == ["b", "", None]


async def test_surplus_volumes_of_a_pvc_are_released_or_unbound(sim, plane):
    async with plane(sim, BINDER) as cluster:
        await create(cluster, VOLUMES, "bound", spec=VOLUME)
        claim = await create(cluster, CLAIMS, "data", spec=CLAIM)
        spec = VOLUME | {"claimRef": RESERVED | {"uid": claim["metadata"]["uid"]}}
        provisioned = {"annotations": {PROVISIONED_BY: "a.b/c"}}
        await create(cluster, VOLUMES, "surplus", provisioned, spec=spec | {"persistentVolumeReclaimPolicy": "Delete"})
        await create(cluster, VOLUMES, "retained", provisioned, spec=spec)
        await create(cluster, VOLUMES, "manual", spec=spec | {"persistentVolumeReclaimPolicy": "Delete"})
        await create(
            cluster, VOLUMES, "raced", {"annotations": {"pv.kubernetes.io/bound-by-controller": "yes"}}, spec=spec
        )
        decided(sim, "PersistentVolume surplus", "pv.surplus")
        phases = [await phase(cluster, VOLUMES, name) for name in ("surplus", "retained", "manual", "raced")]
        assert phases == ["Released", "Available", "Available", "Available"]
        assert (await cluster.get(VOLUMES, "manual"))["spec"]["claimRef"] == RESERVED
        assert "claimRef" not in (await cluster.get(VOLUMES, "raced"))["spec"]


async def test_a_volume_whose_pvc_is_deleted_before_the_binding_is_released_at_the_next_resync(sim, plane):
    async with plane(sim, (*BINDER, controllers.ClaimProtectionController), [VOLUMES]) as cluster:
        claim = await create(cluster, CLAIMS, "data", spec=CLAIM)
        reference = RESERVED | {"uid": claim["metadata"]["uid"]}
        await create(cluster, VOLUMES, "block", spec=VOLUME | {"claimRef": reference, "volumeMode": "Block"})
        assert [message for _, _, message, _ in await cluster.events("VolumeMismatch")] == [
            'Cannot bind PersistentVolume to requested PersistentVolumeClaim "data" due to incompatible volumeMode.',
            'Cannot bind PersistentVolume "block" to requested PersistentVolumeClaim due to incompatible volumeMode.',
        ]
        await delete(cluster, CLAIMS, "data")
        await cluster.at(16)
        assert cluster.story("block", lambda volume: volume["status"]["phase"])[-1] == (15, "Released")


@pytest.mark.parametrize(
    ("controller", "resource", "fields"),
    [
        (controllers.ClaimProtectionController, CLAIMS, {"spec": CLAIM}),
        (controllers.VolumeProtectionController, VOLUMES, {"spec": VOLUME}),
        (
            controllers.AttributesClassProtectionController,
            VOLUME_ATTRIBUTES_CLASSES,
            {"driverName": "a.b", "parameters": {"a": "b"}},
        ),
    ],
)
async def test_a_protection_finalizer_is_restored_until_the_deletion(sim, plane, controller, resource, fields):
    async with plane(sim, [controller]) as cluster:
        finalizers = (await create(cluster, resource, "a", **fields))["metadata"]["finalizers"]
        await patch(cluster, resource, "a", {"metadata": {"finalizers": None}})
        assert (await cluster.get(resource, "a"))["metadata"]["finalizers"] == finalizers
        await delete(cluster, resource, "a")
        assert await cluster.names(resource) == []


async def test_an_ephemeral_pvc_is_created_as_soon_as_its_name_is_free(sim, plane):
    async with plane(sim, [controllers.EphemeralVolumeController, controllers.ClaimProtectionController]) as cluster:
        await create(cluster, CLAIMS, "web-v", spec=CLAIM)
        pod = await cluster.pod("web", volumes=EPHEMERAL)
        await cluster.at(50)
        assert "(pod is not owner)" in (await cluster.events("FailedBinding"))[0][2]
        await delete(cluster, CLAIMS, "web-v")
        metadata = (await cluster.get(CLAIMS, "web-v"))["metadata"]
        assert (metadata["ownerReferences"][0]["uid"], metadata["labels"]) == (pod.uid, {"a": "b"})
        await patch(cluster, PODS, "web", {"metadata": {"finalizers": ["a.b/c"]}})
        await delete(cluster, PODS, "web")
        await delete(cluster, CLAIMS, "web-v")
        assert await cluster.names(CLAIMS) == []


async def test_each_larger_request_is_handed_to_the_resizer(sim, plane):
    async with plane(sim, (*BINDER, controllers.ExpandController)) as cluster:
        await create(cluster, STORAGE_CLASSES, "growing", provisioner="a.b/c", allowVolumeExpansion=True)
        await create(cluster, VOLUMES, "disk", spec=VOLUME | {"storageClassName": "growing"})
        await create(cluster, CLAIMS, "data", spec=CLAIM | {"storageClassName": "growing"})
        for size in ("2Gi", "3Gi"):
            await patch(cluster, CLAIMS, "data", {"spec": {"resources": {"requests": {"storage": size}}}})
        assert [count for *_, count in await cluster.events("ExternalExpanding")] == [2]
        annotations = (await cluster.get(CLAIMS, "data"))["metadata"]["annotations"]
        assert annotations["volume.kubernetes.io/storage-resizer"] == "disk.example"


@pytest.mark.parametrize(
    ("reference", "phases"), [(None, ["Bound", "Pending"]), ({"name": "second", "uid": None}, ["Lost", "Bound"])]
)
async def test_two_pvcs_are_never_left_bound_to_a_pv_whose_claim_ref_was_edited(sim, plane, reference, phases):
    async with plane(sim, BINDER) as cluster:
        await create(cluster, VOLUMES, "disk", spec=VOLUME)
        await create(cluster, CLAIMS, "first", spec=CLAIM)
        await patch(cluster, VOLUMES, "disk", {"spec": {"claimRef": reference}})
        await asyncio.sleep(binder.RESYNC_SECONDS)
        await create(cluster, CLAIMS, "second", spec=CLAIM)
        assert [await phase(cluster, CLAIMS, name) for name in ("first", "second")] == phases


async def test_the_name_in_the_claim_ref_of_a_bound_pv_is_restored(sim, plane):
    async with plane(sim, BINDER) as cluster:
        await create(cluster, VOLUMES, "disk", spec=VOLUME)
        await create(cluster, CLAIMS, "data", spec=CLAIM)
        await patch(cluster, VOLUMES, "disk", {"spec": {"claimRef": {"name": "other"}}})
        assert await phase(cluster, VOLUMES, "disk") == "Released"
        await asyncio.sleep(binder.RESYNC_SECONDS)
        assert await phase(cluster, VOLUMES, "disk") == "Bound"


async def test_a_lost_pvc_is_pending_again_without_its_bind_completed_annotation(sim, plane):
    async with plane(sim, BINDER) as cluster:
        await create(cluster, CLAIMS, "a", {"annotations": {BIND_COMPLETED: "yes"}}, spec=CLAIM | {"volumeName": "x"})
        assert await phase(cluster, CLAIMS, "a") == "Lost"
        await patch(cluster, CLAIMS, "a", {"metadata": {"annotations": None}})
        assert await phase(cluster, CLAIMS, "a") == "Pending"


@pytest.mark.parametrize(
    ("plugin", "message"),
    [
        ("aws-ebs", "by the external provisioner 'ebs.csi.aws.com'"),
        ("glusterfs", "no volume plugin matched name: kubernetes.io/glusterfs"),
        ("nfs", "no provisionable volume plugin matched"),
        ("host-path", 'provisioning in volume plugin "kubernetes.io/host-path" is disabled'),
    ],
)
async def test_an_in_tree_provisioner_is_replaced_by_its_csi_driver_or_fails(sim, plane, plugin, message):
    async with plane(sim, BINDER) as cluster:
        await create(cluster, STORAGE_CLASSES, "old", provisioner=f"kubernetes.io/{plugin}")
        await create(cluster, CLAIMS, "data", spec=CLAIM | {"storageClassName": "old"})
        assert message in (await cluster.events())[0][2]


async def create_released(cluster, name, policy, **fields):
    spec = {"csi": None, "claimRef": RESERVED | {"uid": "gone"}, "persistentVolumeReclaimPolicy": policy}
    await create(cluster, VOLUMES, name, spec=VOLUME | spec | fields)


async def test_only_a_host_path_below_a_tmp_directory_has_a_deleter(sim, plane):
    async with plane(sim, (*BINDER, controllers.VolumeProtectionController)) as cluster:
        await create_released(cluster, "fc", "Delete", fc={"wwids": ["a"]})
        await create_released(cluster, "nfs", "Delete", nfs=NFS)
        await create_released(cluster, "tmp", "Delete", hostPath={"path": "/var/tmp/data"})
        assert [message for _, _, message, _ in await cluster.events()] == [
            'error getting deleter volume plugin for volume "fc": no volume plugin matched',
            'error getting deleter volume plugin for volume "nfs": no deletable volume plugin matched',
        ]
        assert await cluster.names(VOLUMES) == ["fc", "nfs"]


async def test_a_pv_whose_claim_ref_was_just_removed_is_not_deleted(sim, plane):
    async with plane(sim, (*BINDER, controllers.VolumeProtectionController)) as cluster:
        cluster.before("delete", VOLUMES, lambda: patch(cluster, VOLUMES, "disk", {"spec": {"claimRef": None}}))
        await create_released(cluster, "disk", "Delete", hostPath={"path": "/tmp/data"})
        await cluster.at(1)
        assert await phase(cluster, VOLUMES, "disk") == "Available"


@pytest.mark.parametrize(("size", "seconds"), [("1Gi", 300), ("20Gi", 600)])
async def test_the_recycler_pod_can_write_and_has_more_time_for_a_larger_volume(sim, plane, size, seconds):
    async with plane(sim, BINDER) as cluster:
        await create_released(cluster, "disk", "Recycle", nfs=NFS | {"readOnly": True}, capacity={"storage": size})
        spec = (await cluster.get(PODS, "recycler-for-disk"))["spec"]
        assert (spec["volumes"][0]["nfs"], spec["activeDeadlineSeconds"]) == (NFS, seconds)


async def test_the_recycler_pod_of_a_deleted_pv_is_removed_when_it_completes(sim, plane):
    async with plane(sim, (*BINDER, controllers.VolumeProtectionController)) as cluster:
        await create_released(cluster, "disk", "Recycle", nfs=NFS)
        await delete(cluster, VOLUMES, "disk")
        await patch_status(cluster, PODS, "recycler-for-disk", phase="Succeeded")
        assert await cluster.names(PODS) == []


async def test_a_volume_is_not_recycled_while_a_pod_uses_it(sim, plane):
    async with plane(sim, BINDER) as cluster:
        await cluster.pod("web", volumes=[{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}])
        await create_released(cluster, "disk", "Recycle", nfs=NFS)
        assert await cluster.names(PODS) == ["web"]
        assert (await cluster.events())[0][:3] == ("disk", "Normal", "Volume is used by pods: default/web")
        decided(sim, "PersistentVolume disk", "pv.recycler.in-use")
        await delete(cluster, PODS, "web")
        await asyncio.sleep(binder.RESYNC_SECONDS)
        assert await cluster.names(PODS) == ["recycler-for-disk"]


@pytest.mark.parametrize("is_rejected", [True, False])
async def test_a_failed_recycling_is_reported_and_retried_at_the_next_resync(sim, plane, is_rejected):
    async with plane(sim, BINDER) as cluster:
        if is_rejected:
            cluster.refuse("create", PODS)
        await create_released(cluster, "disk", "Recycle", nfs=NFS)
        if not is_rejected:
            await patch_status(cluster, PODS, "recycler-for-disk", phase="Failed")
        assert await phase(cluster, VOLUMES, "disk") == "Failed"
        await cluster.at(16)
        assert cluster.sent("create", PODS) == [0, 15]
        await patch_status(cluster, PODS, "recycler-for-disk", phase="Succeeded")
        assert await phase(cluster, VOLUMES, "disk") == "Available"


async def test_a_pvc_binds_at_once_to_the_pv_before_it_in_a_manifest(cluster):
    common = {"apiVersion": "v1", "metadata": {"name": "data"}}
    volume = common | {"kind": "PersistentVolume", "spec": VOLUME}
    claim = common | {"kind": "PersistentVolumeClaim", "spec": CLAIM}
    await cluster.apply(volume, claim)
    await cluster.run_for(0.1)
    assert (await cluster.client.get(CLAIMS, "data", "default")).object["status"]["phase"] == "Bound"
