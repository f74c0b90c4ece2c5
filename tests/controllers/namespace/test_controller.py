"""The default objects of a namespace, and namespace deletion, against a real API server."""

from typing import Any

from kubesim.api.resources import CONFIG_MAPS, NAMESPACES, PODS, SECRETS, SERVICE_ACCOUNTS
from kubesim.api.stored import Object
from kubesim.controllers.certificates.root_ca_publisher import RootCACertificatePublisher
from kubesim.controllers.namespace import NamespaceController
from kubesim.controllers.service_account.controller import ServiceAccountController
from kubesim.sim import Simulation

CERTIFICATE = "-----BEGIN CERTIFICATE-----\nMII\n-----END CERTIFICATE-----\n"
CONTROLLERS = (NamespaceController, ServiceAccountController, RootCACertificatePublisher)
WATCHED = (NAMESPACES, CONFIG_MAPS, PODS, SERVICE_ACCOUNTS)


async def namespace(cluster: Any, name: str) -> None:
    await cluster.client.create(NAMESPACES, {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}})


async def held(cluster: Any, name: str) -> None:
    """A ConfigMap that a foreign finalizer holds."""
    metadata = {"name": "held", "namespace": name, "finalizers": ["example.com/hold"]}
    await cluster.client.create(CONFIG_MAPS, {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata})


def complaints(obj: Object) -> list[str]:
    return [c["message"] for c in obj["status"].get("conditions") or () if c["status"] == "True"]


def is_deleting(obj: Object) -> bool:
    return "deletionTimestamp" in obj["metadata"]


async def test_every_namespace_gets_a_default_service_account_and_the_root_ca_config_map(
    sim: Simulation, plane: Any
) -> None:
    async with plane(sim, CONTROLLERS, WATCHED) as cluster:
        await namespace(cluster, "team")
        await cluster.at(1)
        for name in ("default", "kube-system", "kube-public", "kube-node-lease", "team"):
            assert await cluster.names(SERVICE_ACCOUNTS, name) == ["default"]
            assert await cluster.names(CONFIG_MAPS, name) == ["kube-root-ca.crt"]
        published = await cluster.get(CONFIG_MAPS, "kube-root-ca.crt", "team")
        assert published["data"] == {"ca.crt": CERTIFICATE}
        description = published["metadata"]["annotations"]["kubernetes.io/description"]
        assert description.startswith("Contains a CA bundle that can be used to verify the kube-apiserver")


async def test_deleted_or_changed_default_objects_are_restored(sim: Simulation, plane: Any) -> None:
    async with plane(sim, CONTROLLERS, WATCHED) as cluster:
        await cluster.at(1)
        await cluster.client.delete(SERVICE_ACCOUNTS, "default", "default")
        await cluster.client.merge_patch(CONFIG_MAPS, "kube-root-ca.crt", {"data": {"ca.crt": "forged"}}, "default")
        await cluster.client.delete(CONFIG_MAPS, "kube-root-ca.crt", "kube-system")
        await cluster.at(2)
        assert await cluster.names(SERVICE_ACCOUNTS, "default") == ["default"]
        assert (await cluster.get(CONFIG_MAPS, "kube-root-ca.crt"))["data"] == {"ca.crt": CERTIFICATE}
        assert await cluster.names(CONFIG_MAPS, "kube-system") == ["kube-root-ca.crt"]


async def test_an_empty_namespace_is_deleted_after_five_seconds(sim: Simulation, plane: Any) -> None:
    """The delay lets every API server see that the namespace is terminating."""
    async with plane(sim, CONTROLLERS, WATCHED) as cluster:
        await namespace(cluster, "team")
        await cluster.at(10)
        await cluster.client.delete(NAMESPACES, "team")
        await cluster.at(30)
        phases = cluster.story("team", lambda obj: obj["status"]["phase"])
        assert phases[-2:] == [(10.0, "Terminating"), (15.0, None)]
        assert await cluster.names(CONFIG_MAPS, "team") == []
        assert await cluster.names(SERVICE_ACCOUNTS, "team") == []


async def test_pods_are_deleted_before_all_other_objects(sim: Simulation, plane: Any) -> None:
    """With ordered namespace deletion, the objects that Pods rely on, such as Secrets, outlive them."""
    async with plane(sim, CONTROLLERS, WATCHED) as cluster:
        await cluster.node("node-1")
        await namespace(cluster, "team")
        await cluster.at(1)
        spec = {"containers": [{"name": "c", "image": "nginx"}], "nodeName": "node-1"}
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web", "namespace": "team"}, "spec": spec}
        await cluster.client.create(PODS, pod)
        secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s", "namespace": "team"}}
        await cluster.client.create(SECRETS, secret)
        await cluster.at(10)
        await cluster.client.delete(NAMESPACES, "team")
        await cluster.at(16)
        assert is_deleting(await cluster.get(PODS, "web", "team"))
        assert await cluster.names(SECRETS, "team") == ["s"]
        assert complaints(await cluster.get(NAMESPACES, "team")) == []
        await cluster.client.delete(PODS, "web", "team", grace_period_seconds=0)  # The kubelet is done.
        await cluster.at(30)
        assert cluster.story("team", lambda obj: obj["status"]["phase"])[-1] == (20.0, None)
        assert await cluster.names(SECRETS, "team") == []


async def test_a_finalizer_blocks_namespace_deletion_and_the_conditions_report_it(sim: Simulation, plane: Any) -> None:
    async with plane(sim, CONTROLLERS, WATCHED) as cluster:
        await namespace(cluster, "team")
        await held(cluster, "team")
        await cluster.at(10)
        await cluster.client.delete(NAMESPACES, "team")
        await cluster.at(30)
        assert complaints(await cluster.get(NAMESPACES, "team")) == [
            "Some resources are remaining: configmaps. has 1 resource instances",
            "Some content in the namespace has finalizers remaining: example.com/hold in 1 resource instances",
        ]
        await cluster.client.merge_patch(CONFIG_MAPS, "held", {"metadata": {"finalizers": None}}, "team")
        await cluster.at(60)
        # Rounds: 15 s, 20 s (because of its own write), then every 15 // 2 + 1 = 8 s.
        assert cluster.story("team", complaints)[-2:] == [(36.0, []), (36.0, None)]


async def test_a_failed_update_of_the_conditions_does_not_delay_the_deletion(sim: Simulation, plane: Any) -> None:
    async with plane(sim, [NamespaceController], WATCHED) as cluster:
        await namespace(cluster, "team")
        await cluster.client.delete(NAMESPACES, "team")
        cluster.refuse("update", NAMESPACES)
        await cluster.at(6)
        assert cluster.story("team", is_deleting)[-1] == (5.0, None)


async def test_a_namespace_that_is_recreated_during_a_pass_keeps_its_finalizer(sim: Simulation, plane: Any) -> None:
    async def recreate() -> None:
        old = await cluster.get(NAMESPACES, "team")
        await cluster.client.update(NAMESPACES, old | {"spec": {}}, subresource="finalize")
        await namespace(cluster, "team")

    async with plane(sim, [NamespaceController], WATCHED) as cluster:
        await namespace(cluster, "team")
        await cluster.client.delete(NAMESPACES, "team")
        cluster.before("list", SECRETS, recreate)
        await cluster.at(6)
        new = await cluster.get(NAMESPACES, "team")
        assert (new["spec"], new["status"]) == ({"finalizers": ["kubernetes"]}, {"phase": "Active"})
