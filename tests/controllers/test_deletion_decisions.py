"""The decisions of the garbage collector and the namespace controller."""

from kubesim.api.resources import API_SERVICES, CONFIG_MAPS, NAMESPACES, PODS
from kubesim.controllers.garbage_collector import GarbageCollector
from kubesim.controllers.namespace import NamespaceController
from kubesim.controllers.service_account import ServiceAccountController
from tests.controllers.requests import create, delete, patch
from tests.decided import decided, deciding

FINALIZER = "example.com/cleanup"


async def add_config_map(cluster, name, *owners, **metadata):
    uids = {owner: (await cluster.get(CONFIG_MAPS, owner))["metadata"]["uid"] for owner in owners}
    references = [
        {"apiVersion": "v1", "kind": "ConfigMap", "name": owner, "uid": uid, "blockOwnerDeletion": True}
        for owner, uid in uids.items()
    ]
    await create(cluster, CONFIG_MAPS, name, {"ownerReferences": references, **metadata})


async def test_a_dependent_is_deleted_with_its_last_owner(sim, plane):
    async with plane(sim, [GarbageCollector]) as cluster:
        for name in "abc":
            await add_config_map(cluster, name)
        await add_config_map(cluster, "child", "a", "b", "c")
        await delete(cluster, CONFIG_MAPS, "a", propagation_policy="Orphan")
        deciding(sim, "ConfigMap default/child", "gc.orphaned", owner="ConfigMap a")
        deciding(sim, "ConfigMap default/a", "gc.finalizer.dependents-orphaned")
        await delete(cluster, CONFIG_MAPS, "b")
        deciding(sim, "ConfigMap default/child", "gc.other-owner", owners=["ConfigMap c"], removed=["ConfigMap b"])
        await delete(cluster, CONFIG_MAPS, "c")
        deciding(sim, "ConfigMap default/child", "gc.owner-gone", owners=["ConfigMap c"])


async def test_a_foreground_deletion_names_the_blocking_dependent(sim, plane):
    async with plane(sim, [GarbageCollector]) as cluster:
        await add_config_map(cluster, "owner")
        await add_config_map(cluster, "child", "owner", finalizers=[FINALIZER])
        await delete(cluster, CONFIG_MAPS, "owner", propagation_policy="Foreground")
        deciding(sim, "ConfigMap default/child", "gc.owner-deleting", owners=["ConfigMap owner"])
        waiting = deciding(sim, "ConfigMap default/owner", "gc.finalizer.dependents-remain", dependents=1)
        assert waiting.decision.waits_for == ("ConfigMap default/child",)
        await patch(cluster, CONFIG_MAPS, "child", {"metadata": {"finalizers": None}})
        deciding(sim, "ConfigMap default/owner", "gc.finalizer.dependents-gone")


async def test_a_terminating_namespace_names_what_blocks_its_deletion(sim, plane):
    from_shop = {"namespace": "shop"}
    async with plane(sim, [NamespaceController, ServiceAccountController]) as cluster:
        await create(cluster, NAMESPACES, "shop", {"finalizers": [FINALIZER]})
        spec = {"nodeName": "node-1", "containers": [{"name": "c", "image": "nginx"}]}
        await cluster.client.create(PODS, {"metadata": {"name": "web", **from_shop}, "spec": spec})
        await cluster.client.create(CONFIG_MAPS, {"metadata": {"name": "held", "finalizers": [FINALIZER], **from_shop}})
        await delete(cluster, NAMESPACES, "shop")
        settling = deciding(sim, "Namespace shop", "namespace.settling")
        await cluster.at(6)
        assert decided(sim, "Namespace shop", "namespace.content.delete").time_ns == settling.until_ns
        assert deciding(sim, "Namespace shop", "namespace.pods-remain").decision.waits_for == ("Pod shop/web",)
        await cluster.at(60)
        assert deciding(sim, "Namespace shop", "namespace.deletion-failed").decision.waits_for == ("Pod shop/web",)
        await cluster.client.delete(PODS, "web", "shop", grace_period_seconds=0)
        await cluster.at(130)
        held = deciding(sim, "Namespace shop", "namespace.finalizers-remain", finalizers=[FINALIZER])
        assert held.decision.waits_for == ("ConfigMap shop/held",)
        await cluster.client.merge_patch(CONFIG_MAPS, "held", {"metadata": {"finalizers": None}}, "shop")
        await cluster.at(150)
        deciding(sim, "Namespace shop", "namespace.other-finalizers", finalizers=[FINALIZER])


async def test_an_unavailable_api_service_blocks_namespace_deletion(sim, plane):
    async with plane(sim, [NamespaceController]) as cluster:
        await create(cluster, NAMESPACES, "shop")
        spec = {"group": "example.com", "version": "v1", "groupPriorityMinimum": 100, "versionPriority": 100}
        spec |= {"service": {"name": "gone", "namespace": "default"}, "insecureSkipTLSVerify": True}
        await create(cluster, API_SERVICES, "v1.example.com", spec=spec)
        service = await cluster.get(API_SERVICES, "v1.example.com")
        status = {"conditions": [{"type": "Available", "status": "False"}]}
        await cluster.client.update_status(API_SERVICES, service | {"status": status})
        await delete(cluster, NAMESPACES, "shop")
        await cluster.at(6)
        failed = deciding(sim, "Namespace shop", "namespace.discovery-failed")
        assert failed.decision.waits_for == ("APIService v1.example.com",)
        await delete(cluster, API_SERVICES, "v1.example.com")
        await cluster.at(30)
        deciding(sim, "Namespace shop", "namespace.finalize")


async def test_a_reference_from_another_namespace_does_not_affect_valid_dependents(cluster):
    await cluster.kubectl.run("create namespace test")
    await cluster.kubectl.run("create configmap owner")
    await cluster.kubectl.run("create configmap second")
    owners = [await cluster.client.get(CONFIG_MAPS, name, "default") for name in ("owner", "second")]
    references = [{"apiVersion": "v1", "kind": "ConfigMap", "name": each.name, "uid": each.uid} for each in owners]
    for namespace in ("default", "test"):
        metadata = {"name": "child", "namespace": namespace, "ownerReferences": references}
        await cluster.apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata})
    await cluster.run_for(1)
    await cluster.kubectl.run("delete configmap second")
    await cluster.run_for(1)

    assert decided(cluster.sim, "ConfigMap test/child", "gc.owner-gone")
    assert decided(cluster.sim, "ConfigMap default/child", "gc.other-owner", owners=["ConfigMap owner"])
