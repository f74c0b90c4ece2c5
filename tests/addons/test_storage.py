"""Dynamic storage: provisioning, attachment, expansion and ephemeral volumes."""

from typing import Any
from unittest.mock import ANY

import pytest

from kubesim.addons import Addons
from kubesim.addons.network_disk import DRIVER, is_foreign
from kubesim.api.errors import ApiError
from kubesim.api.meta import with_fields
from kubesim.api.resources import (
    CSI_NODES,
    EVENTS,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    PODS,
    VOLUME_ATTACHMENTS,
    Resource,
)
from kubesim.api.stored import Object, Stored
from kubesim.cluster import SimCluster
from kubesim.controllers.volume.attach_detach_plan import (
    attachment_name,
    multi_attach_message,
    plan_volume,
    unique_name,
)
from tests.decided import decided, deciding


def claim(name: str = "data", size: str = "1Gi", **spec: Any) -> Object:
    wanted = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}, **spec}
    metadata = {"name": name, "namespace": "default"}
    return {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": wanted}


def pod(name: str, node: str = "", **volume: Any) -> Object:
    source = volume or {"persistentVolumeClaim": {"claimName": "data"}}
    spec: Object = {"containers": [{"name": "c", "image": "nginx"}], "volumes": [{"name": "v", **source}]}
    spec["terminationGracePeriodSeconds"] = 0
    if node:
        spec["nodeName"] = node
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "namespace": "default"}, "spec": spec}


def said(cluster: SimCluster, name: str) -> list[tuple[str, str, str]]:
    """The events about one object, without the number in a provisioner's name."""
    found = [one.object for one in cluster.all(EVENTS) if one.object["involvedObject"]["name"] == name]
    found.sort(key=lambda one: (one["firstTimestamp"] or "", one["metadata"]["name"]))
    return [(one["source"].get("component", "").rpartition("_")[0], one["reason"], one["message"]) for one in found]


async def enabled(cluster: SimCluster, *names: str) -> None:
    addons = Addons(cluster)
    for name in names:
        await addons.enable(name)
    await cluster.run_for(5)


async def listed(cluster: SimCluster, resource: Resource) -> list[Stored]:
    """The objects of a kind that the observer does not follow."""
    return list((await cluster.client.list(resource)).items)


def only(stored: list[Stored]) -> Object:
    (one,) = stored
    return one.object


@pytest.mark.cluster(nodes=1)
async def test_a_pvc_without_a_class_gets_a_volume_of_the_default_class(cluster: SimCluster) -> None:
    await enabled(cluster, "default-storageclass", "storage-provisioner")
    await cluster.apply(claim())
    await cluster.run_for(1)
    bound = cluster.get(PERSISTENT_VOLUME_CLAIMS, "default/data")
    assert bound is not None
    name = f"pvc-{bound.uid}"
    assert bound.object["status"] == {
        "phase": "Bound", "accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}, "conditions": [ANY],
    }  # fmt: skip
    volume = only(await listed(cluster, PERSISTENT_VOLUMES))
    assert volume["metadata"]["name"] == name
    assert volume["spec"]["hostPath"] == {"path": "/tmp/hostpath-provisioner/default/data", "type": ""}
    assert volume["spec"]["storageClassName"] == "standard"
    assert sorted(said(cluster, "data")) == [
        (
            "",
            "ExternalProvisioning",
            "Waiting for a volume to be created either by the external provisioner 'k8s.io/minikube-hostpath' or "
            "manually by the system administrator. If volume creation is delayed, please verify that the provisioner "
            "is running and correctly registered.",
        ),
        (
            "k8s.io/minikube-hostpath_minikube",
            "Provisioning",
            'External provisioner is provisioning volume for claim "default/data"',
        ),
        ("k8s.io/minikube-hostpath_minikube", "ProvisioningSucceeded", f"Successfully provisioned volume {name}"),
    ]
    await cluster.client.delete(PERSISTENT_VOLUME_CLAIMS, "data", "default")
    await cluster.run_for(1)
    decided(cluster.sim, "PersistentVolumeClaim default/data", "provisioner.provision", volume=name)
    decided(cluster.sim, "PersistentVolumeClaim default/data", "pvc.reserved-volume", volume=name)
    decided(cluster.sim, f"PersistentVolume {name}", "pv.external-deleter")
    decided(cluster.sim, f"PersistentVolume {name}", "provisioner.delete")
    assert await listed(cluster, PERSISTENT_VOLUMES) == []


@pytest.mark.cluster(nodes=1, default_storage=False)
async def test_no_volume_is_created_without_a_provisioner(cluster: SimCluster) -> None:
    await enabled(cluster, "default-storageclass")
    await cluster.apply(claim())
    await cluster.run_for(20)
    assert [reason for _, reason, _ in said(cluster, "data")] == ["ExternalProvisioning"]
    deciding(
        cluster.sim,
        "PersistentVolumeClaim default/data",
        "pvc.external-provisioner",
        provisioner="k8s.io/minikube-hostpath",
    )
    assert await listed(cluster, PERSISTENT_VOLUMES) == []
    await Addons(cluster).enable("storage-provisioner")  # It finds the claim that has been waiting.
    await cluster.run_for(1)
    assert len(await listed(cluster, PERSISTENT_VOLUMES)) == 1


@pytest.mark.cluster(nodes=1)
async def test_the_provisioner_rejects_a_pvc_with_a_selector(cluster: SimCluster) -> None:
    await enabled(cluster, "default-storageclass", "storage-provisioner")
    await cluster.apply(claim(selector={"matchLabels": {"disk": "fast"}}))
    await cluster.run_for(1)
    words = 'failed to provision volume with StorageClass "standard": claim Selector is not supported'
    assert ("k8s.io/minikube-hostpath_minikube", "ProvisioningFailed", words) in said(cluster, "data")
    assert await listed(cluster, PERSISTENT_VOLUMES) == []
    deciding(cluster.sim, "PersistentVolumeClaim default/data", "provisioner.selector-unsupported")
    await cluster.client.merge_patch(PERSISTENT_VOLUME_CLAIMS, "data", {"spec": {"volumeName": "mine"}}, "default")
    await cluster.run_for(1)
    deciding(cluster.sim, "PersistentVolumeClaim default/data", "provisioner.not-needed")


@pytest.mark.cluster(nodes=2)
async def test_a_disk_is_attached_to_the_node_of_its_pod(cluster: SimCluster) -> None:
    await enabled(cluster, "network-disk")
    assert [node.name for node in await listed(cluster, CSI_NODES)] == ["node-1", "node-2"]
    await cluster.apply(claim(storageClassName="network-disk"))
    await cluster.run_for(3)
    await cluster.apply(pod("first", "node-1"))
    await cluster.run_for(1.4)
    attachment = only(await listed(cluster, VOLUME_ATTACHMENTS))
    volume = only(await listed(cluster, PERSISTENT_VOLUMES))
    assert attachment["metadata"]["name"] == attachment_name(volume["spec"]["csi"]["volumeHandle"], DRIVER, "node-1")
    assert not (attachment.get("status") or {}).get("attached")
    await cluster.run_for(0.2)
    node = cluster.get(NODES, "node-1")
    assert node is not None
    assert node.object["status"]["volumesAttached"] == [{"name": unique_name(Stored(1, volume)), "devicePath": ""}]
    name = volume["metadata"]["name"]
    attached = [event for event in said(cluster, "first") if event[1] == "SuccessfulAttachVolume"]
    assert attached == [("", "SuccessfulAttachVolume", f'AttachVolume.Attach succeeded for volume "{name}" ')]
    await cluster.client.delete(PODS, "first", "default")
    await cluster.run_for(10)
    assert await listed(cluster, VOLUME_ATTACHMENTS) == []
    node = cluster.get(NODES, "node-1")
    assert node is not None
    assert "volumesAttached" not in node.object["status"]
    for rule in ("attach-detach.attach", "attach-detach.attaching", "attach-detach.detach", "attach-detach.detaching"):
        decided(cluster.sim, f"PersistentVolume {name}", rule, node="node-1")
    deciding(cluster.sim, f"PersistentVolume {name}", "attach-detach.not-needed", node="node-1")


@pytest.mark.cluster(nodes=2)
async def test_a_volume_attached_to_another_node_causes_a_multi_attach_error(cluster: SimCluster) -> None:
    await enabled(cluster, "network-disk")
    await cluster.apply(claim(storageClassName="network-disk"))
    await cluster.run_for(3)
    await cluster.apply(pod("first", "node-1"))
    await cluster.run_for(5)
    await cluster.apply(pod("second", "node-2"))
    await cluster.run_for(5)
    name = only(await listed(cluster, PERSISTENT_VOLUMES))["metadata"]["name"]
    words = f'Waiting for detach for volume "{name}" Volume is already used by pod(s) first'
    assert ("", "FailedAttachVolume", words) in said(cluster, "second")
    blocked = deciding(cluster.sim, "Pod default/second", "attach-detach.multi-attach", attached_to="node-1")
    assert blocked.decision.waits_for == ("Pod default/first", f"PersistentVolume {name}")
    assert only(await listed(cluster, VOLUME_ATTACHMENTS))["spec"]["nodeName"] == "node-1"
    await cluster.client.delete(PODS, "first", "default")
    await cluster.run_for(10)
    assert only(await listed(cluster, VOLUME_ATTACHMENTS))["spec"]["nodeName"] == "node-2"
    deciding(cluster.sim, "Pod default/second", "attach-detach.attached", node="node-2")


@pytest.mark.cluster(nodes=1)
async def test_a_pvc_is_expanded_if_its_class_allows_it(cluster: SimCluster) -> None:
    await enabled(cluster, "network-disk", "default-storageclass", "storage-provisioner")
    await cluster.apply(claim(storageClassName="network-disk"))
    await cluster.apply(claim("fixed"))
    await cluster.run_for(3)
    with pytest.raises(ApiError, match="only dynamically provisioned pvc can be resized"):
        await cluster.apply(claim("fixed", "2Gi"))
    await cluster.apply(claim(size="2Gi", storageClassName="network-disk"))
    await cluster.run_for(2.9)
    grown = cluster.get(PERSISTENT_VOLUME_CLAIMS, "default/data")
    assert grown is not None
    assert grown.object["status"]["capacity"] == {"storage": "1Gi"}
    assert [one["type"] for one in grown.object["status"]["conditions"]] == ["Unused", "Resizing"]
    deciding(cluster.sim, "PersistentVolumeClaim default/data", "volume-expansion.external-resizer", driver=DRIVER)
    await cluster.run_for(0.2)
    grown = cluster.get(PERSISTENT_VOLUME_CLAIMS, "default/data")
    assert grown is not None
    assert grown.object["status"]["capacity"] == {"storage": "2Gi"}
    assert [one["type"] for one in grown.object["status"]["conditions"]] == ["Unused"]
    deciding(cluster.sim, "PersistentVolumeClaim default/data", "volume-expansion.done")
    name = grown.object["spec"]["volumeName"]
    told = [(reason, words) for _, reason, words in said(cluster, "data") if "rovision" not in reason]
    assert sorted(told) == [
        ("ExternalExpanding", "waiting for an external controller to expand this PVC"),
        ("Resizing", f"External resizer is resizing volume {name}"),
        ("VolumeResizeSuccessful", "Resize volume succeeded"),
    ]


@pytest.mark.cluster(nodes=1)
async def test_an_ephemeral_volume_is_created_and_deleted_with_its_pod(cluster: SimCluster) -> None:
    await enabled(cluster, "default-storageclass", "storage-provisioner")
    template = {"metadata": {"labels": {"a": "b"}}, "spec": claim()["spec"]}
    await cluster.apply(pod("p", ephemeral={"volumeClaimTemplate": template}))
    await cluster.run_for(5)
    made = only(cluster.all(PERSISTENT_VOLUME_CLAIMS))
    assert (made["metadata"]["name"], made["metadata"]["labels"]) == ("p-v", {"a": "b"})
    assert made["status"]["phase"] == "Bound"
    deciding(cluster.sim, "Pod default/p", "ephemeral-volume.create", claim="p-v")
    running = cluster.get(PODS, "default/p")
    assert running is not None
    assert running.object["status"]["phase"] == "Running"
    await cluster.client.delete(PODS, "p", "default")
    await cluster.run_for(5)
    assert cluster.all(PERSISTENT_VOLUME_CLAIMS) == []


@pytest.mark.cluster(nodes=1)
async def test_an_ephemeral_volume_never_uses_a_pvc_that_the_pod_does_not_own(cluster: SimCluster) -> None:
    await cluster.apply(claim("p-v"))
    await cluster.apply(pod("p", ephemeral={"volumeClaimTemplate": {"spec": claim()["spec"]}}))
    await cluster.run_for(1)
    words = "ephemeral volume v: PVC default/p-v was not created for pod default/p (pod is not owner)"
    assert ("ephemeral", "FailedBinding", words) in said(cluster, "p")
    deciding(cluster.sim, "Pod default/p", "ephemeral-volume.name-taken", claim="p-v")


def rule_of(sim, plan):
    """Returns the rule for node n, after checking that its templates can be filled in."""
    decision = plan.decisions["n"]
    sim.decisions.record("test", "PersistentVolume pv", decision)
    return deciding(sim, "PersistentVolume pv", decision.rule.id).rule.id


async def test_each_wait_for_a_detach_has_its_rule(sim) -> None:
    def detach_rule(state, seconds):
        return rule_of(sim, plan_volume(disk(), {}, [attachment("n")], {"n": state}, {"n": seconds}))

    out_of_service = [{"key": "node.kubernetes.io/out-of-service", "effect": "NoExecute"}]
    assert detach_rule(node("True", in_use=True), 999) == "attach-detach.still-mounted"
    assert detach_rule(node("Unknown", in_use=True), 359) == "attach-detach.unmount-timeout"
    assert detach_rule(node("Unknown", in_use=True), 360) == "attach-detach.force-detach"
    assert detach_rule(node("Unknown", in_use=True, taints=out_of_service), 0) == "attach-detach.out-of-service"
    failed = Stored(1, attachment("n").object | {"status": {"attachError": {"message": "no such disk"}}})
    assert rule_of(sim, plan_volume(disk(), {"n": []}, [failed], {}, {})) == "attach-detach.attach-failed"


def disk(**spec: Any) -> Stored:
    source = {"csi": {"driver": DRIVER, "volumeHandle": "h"}}
    return Stored(1, {"metadata": {"name": "pv"}, "spec": {**source, "accessModes": ["ReadWriteOnce"], **spec}})


def attachment(node: str) -> Stored:
    return Stored(1, {"metadata": {"name": f"csi-{node}"}, "spec": {"nodeName": node}})


def node(ready: str, *, in_use: bool, **spec: Any) -> Stored:
    status: Object = {"conditions": [{"type": "Ready", "status": ready}]}
    if in_use:
        status["volumesInUse"] = [unique_name(disk())]
    return Stored(1, {"metadata": {"name": "n"}, "spec": spec, "status": status})


def test_a_mounted_volume_is_not_detached_from_a_ready_node() -> None:
    plan = plan_volume(disk(), {}, [attachment("n")], {"n": node("True", in_use=True)}, {"n": 10_000})
    assert (plan.detach, plan.requeue_seconds) == ([], float("inf"))
    plan = plan_volume(disk(), {}, [attachment("n")], {"n": node("True", in_use=False)}, {"n": 0})
    assert len(plan.detach) == 1


def test_a_volume_is_force_detached_from_a_failed_node_after_six_minutes() -> None:
    """The out-of-service taint skips the wait."""
    for seconds, left in ((0, 360), (359, 1)):
        plan = plan_volume(disk(), {}, [attachment("n")], {"n": node("Unknown", in_use=True)}, {"n": seconds})
        assert (plan.detach, plan.requeue_seconds) == ([], left)
    plan = plan_volume(disk(), {}, [attachment("n")], {"n": node("Unknown", in_use=True)}, {"n": 360})
    assert len(plan.detach) == 1
    taints = [{"key": "node.kubernetes.io/out-of-service", "effect": "NoExecute"}]
    gone = node("Unknown", in_use=True, taints=taints)
    assert len(plan_volume(disk(), {}, [attachment("n")], {"n": gone}, {"n": 0}).detach) == 1


def test_a_read_write_many_volume_is_attached_to_several_nodes() -> None:
    shared = disk(accessModes=["ReadWriteMany"])
    wanted: dict[str, list[Stored]] = {"a": [], "b": []}
    assert plan_volume(shared, wanted, [], {}, {}).attach == ["a", "b"]
    plan = plan_volume(disk(), wanted, [], {}, {})
    assert (plan.attach, plan.blocked) == (["a"], ["b"])


def test_a_multi_attach_error_names_only_pods_of_the_same_namespace() -> None:
    def named(name: str, namespace: str) -> Stored:
        return Stored(1, with_fields(pod(name), {"namespace": namespace}, "metadata"))

    mine = named("mine", "a")
    head = 'Waiting for detach for volume "pv" Volume is already '
    assert multi_attach_message("pv", mine, []) == (
        f"{head}exclusively attached to one node, waiting on detach before it can be attached to another node"
    )
    near, far = named("near", "a"), named("far", "b")
    assert multi_attach_message("pv", mine, [near]) == f"{head}used by pod(s) near"
    assert multi_attach_message("pv", mine, [near, far]) == (
        f"{head}used by pod(s) near and 1 pod(s) in different namespaces"
    )
    assert multi_attach_message("pv", mine, [far]) == f"{head}used by 1 pod(s) in different namespaces"


async def test_a_manually_created_volume_attachment_is_not_deleted(cluster: SimCluster) -> None:
    spec = {"attacher": "example.com", "nodeName": "node-1", "source": {"persistentVolumeName": "elsewhere"}}
    made = {"apiVersion": "storage.k8s.io/v1", "kind": "VolumeAttachment", "metadata": {"name": "mine"}, "spec": spec}
    await cluster.apply(made)
    await cluster.run_for(60)
    assert [each.name for each in await listed(cluster, VOLUME_ATTACHMENTS)] == ["mine"]


@pytest.mark.cluster(nodes=1)
async def test_the_host_path_provisioner_rejects_block_mode(cluster: SimCluster) -> None:
    await enabled(cluster, "default-storageclass", "storage-provisioner")
    await cluster.apply(claim("block", volumeMode="Block"))
    await cluster.apply(claim("data"))
    await cluster.run_for(1)
    assert await cluster.kubectl("get pvc -o jsonpath={..phase}") == "Pending Bound"
    deciding(cluster.sim, "PersistentVolumeClaim default/block", "provisioner.block-unsupported")


@pytest.mark.cluster(nodes=1)
async def test_a_retained_disk_can_be_deleted(cluster: SimCluster) -> None:
    await enabled(cluster, "network-disk")
    await cluster.apply(claim(storageClassName="network-disk"))
    await cluster.run_for(3)
    (volume,) = await listed(cluster, PERSISTENT_VOLUMES)
    await cluster.client.merge_patch(
        PERSISTENT_VOLUMES, volume.name, {"spec": {"persistentVolumeReclaimPolicy": "Retain"}}
    )
    await cluster.client.delete(PERSISTENT_VOLUME_CLAIMS, "data", "default")
    await cluster.client.delete(PERSISTENT_VOLUMES, volume.name)
    await cluster.run_for(5)
    assert await listed(cluster, PERSISTENT_VOLUMES) == []


@pytest.mark.cluster(nodes=1)
async def test_a_waiting_pvc_is_provisioned_when_its_storage_class_is_recreated(cluster: SimCluster) -> None:
    await enabled(cluster, "default-storageclass")
    await cluster.apply(claim())
    await cluster.run_for(2)
    await cluster.kubectl("delete storageclass standard")
    await enabled(cluster, "storage-provisioner")
    await enabled(cluster, "default-storageclass")
    assert await cluster.kubectl("get pvc -o jsonpath={..phase}") == "Bound"


def test_the_driver_replaces_no_provisioner_that_kubernetes_has_removed() -> None:
    assert is_foreign("kubernetes.io/aws-ebs")
    assert not is_foreign("kubernetes.io/glusterfs")
    assert not is_foreign("kubernetes.io/no-provisioner")
