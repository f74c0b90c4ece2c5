"""When a CSI volume is attached to a node and detached from it."""

import asyncio

import pytest

from kubesim.api.resources import CSI_DRIVERS, NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS
from kubesim.api.resources import VOLUME_ATTACHMENTS as ATTACHMENTS
from kubesim.api.stored import Stored
from kubesim.controllers import ControllerManager
from kubesim.controllers.taints import OUT_OF_SERVICE
from kubesim.controllers.volume import AttachDetachController, PersistentVolumeBinder
from kubesim.controllers.volume import attach_detach_plan as plans
from tests.controllers.requests import create, delete, patch, patch_status

CONTROLLERS = (AttachDetachController, PersistentVolumeBinder)
CSI = {"driver": "disk.example", "volumeHandle": "h"}
UNIQUE = "kubernetes.io/csi/disk.example^h"
USES_DATA = [{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}]
ON_A = plans.attachment_name("h", "disk.example", "a")


def volume(*modes):
    return Stored(1, {"metadata": {"name": "disk"}, "spec": {"csi": CSI, "accessModes": list(modes)}})


def node(ready="True", in_use=UNIQUE, taint="other"):
    status = {
        "volumesInUse": [in_use],
        "conditions": [{"type": "Other", "status": "True"}, {"type": "Ready", "status": ready}],
    }
    return Stored(1, {"metadata": {"name": "a"}, "spec": {"taints": [{"key": "x"}, {"key": taint}]}, "status": status})


def pod(name, namespace="default"):
    return Stored(1, {"kind": "Pod", "metadata": {"name": name, "namespace": namespace}})


@pytest.mark.parametrize(
    ("stored", "seconds", "rule", "requeue"),
    [
        (None, 0, "attach-detach.detach", None),
        (node(in_use="other"), 0, "attach-detach.detach", None),
        (node(), 999, "attach-detach.still-mounted", float("inf")),
        (node("Unknown"), 359, "attach-detach.unmount-timeout", 1),
        (node("Unknown"), 360, "attach-detach.force-detach", None),
        (node(taint=OUT_OF_SERVICE), 0, "attach-detach.out-of-service", None),
    ],
)
def test_a_mounted_volume_is_detached_only_from_a_failed_node(stored, seconds, rule, requeue):
    attachment = Stored(1, {"metadata": {"name": ON_A}, "spec": {"nodeName": "a"}})
    plan = plans.plan_volume(volume(), {}, [attachment], {"a": stored}, {"a": seconds})
    assert (plan.decisions["a"].rule.id, plan.requeue_seconds) == (rule, requeue)
    assert plan.detach == ([] if requeue else [attachment])


@pytest.mark.parametrize(
    ("modes", "attach"), [(["ReadWriteOnce"], ["a"]), (["ReadWriteOnce", "ReadOnlyMany"], ["a", "b"]), ([], ["a", "b"])]
)
def test_the_access_modes_decide_whether_several_nodes_get_a_volume(modes, attach):
    assert plans.plan_volume(volume(*modes), {"b": [pod("b")], "a": [pod("a")]}, [], {}, {}).attach == attach


@pytest.mark.parametrize(
    ("others", "ending"),
    [
        ([], "before it can be attached to another node"),
        ([pod("a"), pod("b")], "used by pod(s) a, b"),
        ([pod("a"), pod("b", "other")], "used by pod(s) a and 1 pod(s) in different namespaces"),
        ([pod("b", "other")], "used by 1 pod(s) in different namespaces"),
    ],
)
def test_the_event_about_another_node_names_only_pods_of_the_same_namespace(others, ending):
    assert plans.multi_attach_message("disk", pod("web"), others).endswith(ending)


async def create_volume(cluster, name, claim, *, handle):
    modes = {"accessModes": ["ReadWriteOnce"]}
    size = {"storage": "1Gi"}
    csi = {**CSI, "volumeHandle": handle}
    await create(cluster, PERSISTENT_VOLUMES, name, spec={"capacity": size, "csi": csi, **modes})
    await create(cluster, PERSISTENT_VOLUME_CLAIMS, claim, spec={"resources": {"requests": size}, **modes})


async def use_volume(cluster, *, attach_required=True):
    await create_volume(cluster, "disk", "data", handle="h")
    await cluster.node("a", beating=False)
    await cluster.node("b", beating=False)
    await cluster.pod("unscheduled", volumes=USES_DATA)
    await cluster.pod("first", "a", volumes=USES_DATA)
    await create(cluster, CSI_DRIVERS, "disk.example", spec={"attachRequired": attach_required})


async def test_a_volume_moves_to_another_node_after_it_was_unmounted(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await use_volume(cluster)
        await patch_status(cluster, ATTACHMENTS, ON_A, attachError={"message": "busy"})
        await patch_status(cluster, ATTACHMENTS, ON_A, attached=True, attachError=None)
        await patch_status(cluster, NODES, "a", volumesInUse=[UNIQUE])
        assert (await cluster.get(NODES, "a"))["status"]["volumesAttached"] == [{"name": UNIQUE, "devicePath": ""}]
        await cluster.pod("second", "b", volumes=USES_DATA)
        await cluster.at(1)
        await patch_status(cluster, PODS, "first", phase="Succeeded")
        assert await cluster.names(ATTACHMENTS) == [ON_A]
        await patch_status(cluster, NODES, "a", volumesInUse=None)
        assert await cluster.names(ATTACHMENTS) == [plans.attachment_name("h", "disk.example", "b")]
        assert "volumesAttached" not in (await cluster.get(NODES, "a"))["status"]
        assert len(cluster.sent("patch", NODES)) == 2
        assert await cluster.events() == [
            ("first", "Warning", 'AttachVolume.Attach failed for volume "disk" : busy', 1),
            ("first", "Normal", 'AttachVolume.Attach succeeded for volume "disk" ', 1),
            ("second", "Warning", 'Waiting for detach for volume "disk" Volume is already used by pod(s) first', 1),
        ]
        await delete(cluster, PODS, "second")
        assert await cluster.names(ATTACHMENTS) == []


@pytest.mark.parametrize(("is_deleted", "seconds"), [(True, 361), (False, 100)])
async def test_the_taint_out_of_service_shortens_the_wait_but_deleting_the_node_does_not(
    sim, plane, is_deleted, seconds
):
    async with plane(sim, CONTROLLERS) as cluster:
        await use_volume(cluster)
        await patch_status(cluster, NODES, "a", volumesInUse=[UNIQUE])
        await cluster.at(1)
        await delete(cluster, PODS, "first", grace_period_seconds=0)
        await cluster.at(100)
        if is_deleted:
            await delete(cluster, NODES, "a")
        else:
            await patch(cluster, NODES, "a", {"spec": {"taints": [{"key": OUT_OF_SERVICE, "effect": "NoExecute"}]}})
        await cluster.at(400)
        assert cluster.sent("delete", ATTACHMENTS) == [seconds]


async def test_a_driver_can_do_without_attachments(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await use_volume(cluster, attach_required=False)
        assert await cluster.names(ATTACHMENTS) == []


async def volumes_attached(cluster):
    return [each["name"] for each in (await cluster.get(NODES, "a"))["status"].get("volumesAttached", ())]


async def test_two_volumes_that_are_detached_together_both_leave_the_node_status(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await use_volume(cluster)
        await create_volume(cluster, "disk-2", "logs", handle="h2")
        await cluster.pod("second", "a", volumes=[{"name": "v", "persistentVolumeClaim": {"claimName": "logs"}}])
        await cluster.at(1)
        for name in await cluster.names(ATTACHMENTS):
            await patch_status(cluster, ATTACHMENTS, name, attached=True)
        both = [UNIQUE, f"{UNIQUE}2"]
        await patch_status(cluster, NODES, "a", volumesInUse=both)
        for name in ("first", "second"):
            await delete(cluster, PODS, name, grace_period_seconds=0)
        assert await volumes_attached(cluster) == both
        sim.network.link("apiserver", "*").lag_seconds = 1  # The cache lacks the first patch when the second is sent.
        sim.network.tidy()
        await patch_status(cluster, NODES, "a", volumesInUse=None)
        await cluster.at(10)
        patches = [each.body for _, each in cluster.requests if (each.verb, each.resource) == ("patch", NODES)]
        assert [len(each["status"]["volumesAttached"] or ()) for each in patches[:4]] == [1, 2, 1, 0]
        assert await cluster.names(ATTACHMENTS) == []
        assert await volumes_attached(cluster) == []


async def test_a_volume_that_is_deleted_before_its_detach_leaves_the_node_status(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await use_volume(cluster)
        await patch_status(cluster, ATTACHMENTS, ON_A, attached=True)
        await patch_status(cluster, NODES, "a", volumesInUse=[UNIQUE])
        await delete(cluster, PODS, "first", grace_period_seconds=0)
        assert await volumes_attached(cluster) == [UNIQUE]
        await patch(cluster, PERSISTENT_VOLUMES, "disk", {"metadata": {"finalizers": None}})
        await delete(cluster, PERSISTENT_VOLUMES, "disk")
        await patch_status(cluster, NODES, "a", volumesInUse=None)
        assert await cluster.names(ATTACHMENTS) == []
        assert await volumes_attached(cluster) == []


async def test_the_replacement_of_a_blocked_pod_also_gets_a_multi_attach_error(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await use_volume(cluster)
        for name in ("second", "third"):
            await cluster.pod(name, "b", volumes=USES_DATA)
            await asyncio.sleep(1)
            await delete(cluster, PODS, name, grace_period_seconds=0)
        assert [name for name, *_ in await cluster.events("FailedAttachVolume")] == ["second", "third"]


async def test_a_restarted_controller_does_not_report_an_attachment_again(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await use_volume(cluster)
        await patch_status(cluster, ATTACHMENTS, ON_A, attached=True)
        successor = ControllerManager(sim, cluster.client_for, controllers=CONTROLLERS, leader_elect=False)
        cluster.tasks.spawn(successor.run(), "successor")
        await cluster.at(5)
        assert [count for *_, count in await cluster.events("SuccessfulAttachVolume")] == [1]


async def test_a_volume_attachment_that_a_user_deletes_leaves_the_node_status(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await use_volume(cluster)
        await patch_status(cluster, ATTACHMENTS, ON_A, attached=True)
        await patch_status(cluster, NODES, "a", volumesInUse=[UNIQUE])
        await delete(cluster, PODS, "first", grace_period_seconds=0)
        assert await volumes_attached(cluster) == [UNIQUE]
        await delete(cluster, ATTACHMENTS, ON_A)
        assert await volumes_attached(cluster) == []


async def test_a_node_that_registers_again_lists_its_attached_volumes(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await use_volume(cluster)
        await patch_status(cluster, ATTACHMENTS, ON_A, attached=True)
        await delete(cluster, NODES, "a")
        await create(cluster, NODES, "a")
        assert await volumes_attached(cluster) == [UNIQUE]


async def test_a_volume_is_not_attached_to_a_node_before_it_exists(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await use_volume(cluster)
        await cluster.pod("second", "c", volumes=USES_DATA)
        await delete(cluster, PODS, "first", grace_period_seconds=0)
        assert await cluster.names(ATTACHMENTS) == []
        await create(cluster, NODES, "c")
        assert len(await cluster.names(ATTACHMENTS)) == 1


async def test_a_released_volume_is_not_attached_for_a_new_pvc_of_the_same_name(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await use_volume(cluster)
        await delete(cluster, PODS, "first", grace_period_seconds=0)
        await patch(cluster, PERSISTENT_VOLUMES, "disk", {"spec": {"claimRef": {"uid": "earlier"}}})
        await cluster.pod("second", "a", volumes=USES_DATA)
        await cluster.at(5)
        assert await cluster.names(ATTACHMENTS) == []


async def test_a_mounted_volume_stays_attached_when_its_csi_driver_object_is_deleted(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await use_volume(cluster)
        await delete(cluster, CSI_DRIVERS, "disk.example")
        await patch_status(cluster, NODES, "a", volumesInUse=[UNIQUE])
        assert await cluster.names(ATTACHMENTS) == [ON_A]


async def test_a_stale_cache_does_not_attach_a_read_write_once_volume_twice(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await use_volume(cluster)
        await delete(cluster, PODS, "first", grace_period_seconds=0)

        async def schedule_another_pod():
            await cluster.pod("third", "a", volumes=USES_DATA)
            await cluster.freeze_caches(1)

        cluster.before("create", ATTACHMENTS, schedule_another_pod)
        await cluster.pod("second", "b", volumes=USES_DATA)
        await cluster.at(10)
        assert await cluster.names(ATTACHMENTS) == [plans.attachment_name("h", "disk.example", "b")]


async def test_the_multi_attach_error_does_not_name_other_blocked_pods(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await use_volume(cluster)
        await create(cluster, NODES, "c")
        for name in ("b", "c"):
            await cluster.pod(name, name, volumes=USES_DATA)
        await cluster.at(5)
        assert [message.split("pod(s) ")[1] for _, _, message, _ in await cluster.events()] == ["first", "first"]
