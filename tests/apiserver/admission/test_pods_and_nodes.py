"""Admission plugins that read a Pod's node: topology labels and resize validation."""

import pytest

from kubesim.api.errors import ForbiddenError
from kubesim.api.resources import NODES, PODS
from kubesim.api.wire import STRATEGIC_MERGE_PATCH
from kubesim.sim import Simulation
from tests.apiserver.conftest import Api, pod_object

ZONE, REGION = "topology.kubernetes.io/zone", "topology.kubernetes.io/region"


async def test_a_bound_pod_gets_the_zone_label_of_its_node(sim: Simulation) -> None:
    """Since v1.35, binding copies the node's zone and region labels, overwriting those of the Pod."""
    async with Api(sim) as api:
        await api.create(NODES, {"metadata": {"name": "n1", "labels": {ZONE: "a", REGION: "eu", "disk": "ssd"}}})
        await api.pod("bound-later", labels={"app": "web", ZONE: "mine"})
        await api.bind("bound-later", "n1")
        await api.pod("bound-at-once", node="n1")
        later, once = [(await api.get(PODS, name)).object["metadata"] for name in ("bound-later", "bound-at-once")]
        assert later["labels"] == {"app": "web", ZONE: "a", REGION: "eu"}
        assert once["labels"] == {ZONE: "a", REGION: "eu"}


async def test_resizing_an_init_container_needs_a_node_that_declares_the_feature(sim: Simulation) -> None:
    """Init containers can be resized since v1.36."""
    async with Api(sim) as api:
        status = {"allocatable": {"cpu": "4", "memory": "8Gi"}}
        for name, features in (("old", []), ("new", ["InPlacePodVerticalScalingInitContainers"])):
            await api.create(NODES, {"metadata": {"name": name}, "status": {**status, "declaredFeatures": features}})
            first = {"name": "first", "image": "i", "resources": {"requests": {"cpu": "1"}}}
            await api.pod(f"on-{name}", node=name, initContainers=[first])
        body = {"spec": {"initContainers": [{"name": "first", "resources": {"requests": {"cpu": "2"}}}]}}
        resized = await api.patch(PODS, "on-new", body, STRATEGIC_MERGE_PATCH, subresource="resize")
        assert resized.object["spec"]["initContainers"][0]["resources"] == {"requests": {"cpu": "2"}}
        with pytest.raises(ForbiddenError) as refusal:
            await api.patch(PODS, "on-old", body, STRATEGIC_MERGE_PATCH, subresource="resize")
        assert str(refusal.value) == (
            'pods "on-old" is forbidden: pod update requires features InPlacePodVerticalScalingInitContainers '
            'which are not available on node "old"'
        )


async def test_a_resize_that_exceeds_node_allocatable_is_rejected(sim: Simulation) -> None:
    async with Api(sim) as api:
        status = {"allocatable": {"cpu": "4", "memory": "8Gi"}}
        await api.create(NODES, {"metadata": {"name": "n1"}, "status": status})
        pod = pod_object("web", nodeName="n1")
        pod["spec"]["containers"][0]["resources"] = {"requests": {"cpu": "1", "memory": "1Gi"}}
        await api.account()
        await api.create(PODS, pod)

        async def resize(cpu: str) -> None:
            body = {"spec": {"containers": [{"name": "c", "resources": {"requests": {"cpu": cpu}}}]}}
            await api.patch(PODS, "web", body, STRATEGIC_MERGE_PATCH, subresource="resize")

        await resize("4")
        with pytest.raises(ForbiddenError) as refusal:
            await resize("4500m")
        assert str(refusal.value) == (
            'pods "web" is forbidden: node didn\'t have enough allocatable resources: '
            "cpu, requested: 4500, allocatable: 4000"
        )

        assert refusal.value.status()["details"]["causes"] == [{"reason": "NodeCapacity"}]
        await api.patch(NODES, "n1", {"metadata": {"labels": {"kubernetes.io/os": "windows"}}})
        with pytest.raises(ForbiddenError, match='only supported on linux nodes, node "n1" is "windows"'):
            await resize("2")


async def test_a_pod_update_does_not_copy_topology_labels(sim: Simulation) -> None:
    async with Api(sim) as api:
        await api.create(NODES, {"metadata": {"name": "n1", "labels": {ZONE: "a"}}})
        await api.pod("web", node="n1")
        assert (await api.patch(PODS, "web", {"metadata": {"labels": {ZONE: "b"}}})).metadata.labels == {ZONE: "b"}


async def test_a_binding_without_a_target_kind_copies_no_topology_labels(sim: Simulation) -> None:
    async with Api(sim) as api:
        await api.create(NODES, {"metadata": {"name": "n1", "labels": {ZONE: "a"}}})
        await api.pod("web")
        binding = {"metadata": {"name": "web"}, "target": {"name": "n1"}}
        await api.call("create", PODS, "web", binding, subresource="binding")
        assert not (await api.get(PODS, "web")).metadata.labels
