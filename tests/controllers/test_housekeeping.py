"""Token Secrets, aggregated ClusterRoles, the CA bundle, node TTLs, quotas and namespace deletion."""

from base64 import b64decode

import pytest

from kubesim.api.resources import (
    CLUSTER_ROLES,
    CONFIG_MAPS,
    NAMESPACES,
    NODES,
    PODS,
    RESOURCE_QUOTAS,
    SECRETS,
    SERVICE_ACCOUNTS,
    SERVICES,
)
from kubesim.controllers import node_ttl
from kubesim.controllers.certificates import RootCACertificatePublisher
from kubesim.controllers.certificates.root_ca_publisher import CONFIG_MAP, DESCRIPTION, DESCRIPTION_TEXT
from kubesim.controllers.cluster_role_aggregation import ClusterRoleAggregationController
from kubesim.controllers.namespace import NamespaceController
from kubesim.controllers.resource_quota import ResourceQuotaController, quota_fields
from kubesim.controllers.service_account import TokensController
from kubesim.controllers.service_account.tokens_controller import ACCOUNT_NAME, ACCOUNT_UID, TYPE
from tests.controllers.plane import CERTIFICATE
from tests.controllers.requests import create, delete, patch, patch_status


async def add_token(cluster, name, account="robot", uid="", **data):
    annotations = {ACCOUNT_NAME: account} | ({ACCOUNT_UID: uid} if uid else {})
    await create(cluster, SECRETS, name, {"annotations": annotations}, type=TYPE, stringData=data)


async def test_a_token_secret_is_populated_and_lives_as_long_as_its_service_account(sim, plane):
    async with plane(sim, [TokensController]) as cluster:
        account = await create(cluster, SERVICE_ACCOUNTS, "robot", secrets=[{"name": "empty"}, {"name": "filled"}])
        await add_token(cluster, "empty")
        await add_token(cluster, "filled", token="mine", namespace="other")
        await add_token(cluster, "stale", uid="earlier")
        await add_token(cluster, "stray", account="missing")
        await create(cluster, SECRETS, "opaque", {"annotations": {ACCOUNT_NAME: "missing"}})
        assert await cluster.names(SECRETS) == ["empty", "filled", "opaque"]
        empty = await cluster.get(SECRETS, "empty")
        assert (sorted(empty["data"]), empty["metadata"]["annotations"][ACCOUNT_UID]) == (
            ["ca.crt", "namespace", "token"],
            account["metadata"]["uid"],
        )
        data = {key: b64decode(value).decode() for key, value in (await cluster.get(SECRETS, "filled"))["data"].items()}
        assert data == {"ca.crt": CERTIFICATE, "namespace": "other", "token": "mine"}
        assert len(cluster.sent("update", SECRETS)) == 2
        await delete(cluster, SECRETS, "empty")
        assert (await cluster.get(SERVICE_ACCOUNTS, "robot"))["secrets"] == [{"name": "filled"}]
        await delete(cluster, SERVICE_ACCOUNTS, "robot")
        assert await cluster.names(SECRETS) == ["opaque"]


async def test_a_token_secret_survives_a_cache_that_lacks_its_service_account(sim, plane):
    async with plane(sim, [TokensController]) as cluster:
        await create(cluster, SERVICE_ACCOUNTS, "robot")
        accounts = cluster.manager.informers.of(SERVICE_ACCOUNTS)
        accounts.replace([], accounts.revision)
        await add_token(cluster, "token")
        assert "token" in (await cluster.get(SECRETS, "token"))["data"]


async def test_aggregated_rules_are_applied_in_name_order_without_duplicates(sim, plane):
    def rule(resource):
        return {"verbs": ["get"], "apiGroups": [""], "resources": [resource]}

    labelled = {"labels": {"part": "yes"}}
    async with plane(sim, [ClusterRoleAggregationController]) as cluster:
        await create(
            cluster,
            CLUSTER_ROLES,
            "all",
            labelled,
            aggregationRule={"clusterRoleSelectors": [{"matchLabels": labelled["labels"]}]},
        )
        await create(cluster, CLUSTER_ROLES, "b", labelled, rules=[rule("pods"), rule("nodes"), rule("pods")])
        await create(cluster, CLUSTER_ROLES, "a", labelled, rules=[rule("nodes")])
        role = await cluster.get(CLUSTER_ROLES, "all")
        assert role["rules"] == [rule("nodes"), rule("pods")]
        manager = role["metadata"]["managedFields"][0]
        assert (manager["manager"], manager["operation"]) == ("clusterrole-aggregation-controller", "Apply")
        await delete(cluster, CLUSTER_ROLES, "b")
        await patch(cluster, CLUSTER_ROLES, "a", {"metadata": {"labels": None}})
        assert not (await cluster.get(CLUSTER_ROLES, "all")).get("rules")
        assert len(cluster.sent("patch", CLUSTER_ROLES)) == 4


@pytest.mark.parametrize(("description", "result"), [("custom", "custom"), ("", DESCRIPTION_TEXT)])
async def test_only_an_empty_description_of_the_ca_bundle_is_restored(sim, plane, description, result):
    async with plane(sim, [RootCACertificatePublisher]) as cluster:
        await cluster.at(1)
        await patch(cluster, CONFIG_MAPS, CONFIG_MAP, {"metadata": {"annotations": {DESCRIPTION: description}}})
        assert (await cluster.get(CONFIG_MAPS, CONFIG_MAP))["metadata"]["annotations"][DESCRIPTION] == result


async def test_a_node_gets_a_new_ttl_with_its_next_update(sim, plane, monkeypatch):
    async def ttl(name):
        return (await cluster.get(NODES, name))["metadata"]["annotations"][node_ttl.ANNOTATION]

    monkeypatch.setattr(node_ttl, "TTL_BOUNDARIES", (node_ttl.TTLBoundary(0, 2, 0), node_ttl.TTLBoundary(2, 9, 15)))
    async with plane(sim, [node_ttl.TTLController]) as cluster:
        for name in "abc":
            await create(cluster, NODES, name)
        assert [await ttl(name) for name in "abc"] == ["0", "0", "15"]
        for name, expected in (("c", "15"), ("b", "0")):
            await delete(cluster, NODES, name)
            await patch(cluster, NODES, "a", {"metadata": {"labels": {name: ""}}})
            assert await ttl("a") == expected


def test_a_resized_container_can_release_quota():
    def pod(cpu, restarts=0):
        return {
            "spec": {},
            "status": {"containerStatuses": [{"resources": {"requests": {"cpu": cpu}}, "restartCount": restarts}]},
        }

    assert quota_fields(pod("1")) == quota_fields(pod("1", restarts=1))
    assert quota_fields(pod("1")) != quota_fields(pod("2"))


async def test_quota_is_released_as_soon_as_an_object_no_longer_counts(sim, plane):
    async def used():
        return (await cluster.get(RESOURCE_QUOTAS, "pods"))["status"]["used"]["pods"]

    async with plane(sim, [ResourceQuotaController]) as cluster:
        for name in "abc":
            await cluster.pod(name)
        await create(cluster, SERVICES, "web", spec={"type": "NodePort", "ports": [{"port": 80}]})
        await create(cluster, RESOURCE_QUOTAS, "pods", spec={"hard": {"pods": "5"}, "scopes": ["NotTerminating"]})
        await create(cluster, RESOURCE_QUOTAS, "ports", spec={"hard": {"services.nodeports": "5"}})
        await cluster.at(5)
        assert await used() == "3"
        await patch(cluster, PODS, "a", {"spec": {"activeDeadlineSeconds": 60}})
        assert await used() == "2"
        await patch_status(cluster, PODS, "b", phase="Succeeded")
        assert await used() == "1"
        await delete(cluster, PODS, "c")
        assert await used() == "0"
        await patch(cluster, SERVICES, "web", {"spec": {"type": "ClusterIP"}})
        assert (await cluster.get(RESOURCE_QUOTAS, "ports"))["status"]["used"] == {"services.nodeports": "0"}
        await patch(cluster, RESOURCE_QUOTAS, "ports", {"spec": {"hard": {"services.nodeports": "6"}}})
        assert (await cluster.get(RESOURCE_QUOTAS, "ports"))["status"]["hard"] == {"services.nodeports": "6"}
        await patch_status(cluster, RESOURCE_QUOTAS, "pods", used={"pods": "4"})
        await cluster.at(10)
        assert await used() == "0"


async def test_a_failure_to_delete_pods_does_not_hold_up_other_content_and_is_retried_after_5_ms(sim, plane):
    async with plane(sim, [NamespaceController]) as cluster:
        await create(cluster, NAMESPACES, "shop", spec={"finalizers": ["z.example/z", "kubernetes", "a.example/a"]})
        cluster.refuse("deletecollection", PODS)
        await delete(cluster, NAMESPACES, "shop")
        await cluster.at(6)
        assert cluster.sent("deletecollection", SECRETS) == [5.1, 5.105]
        assert (await cluster.get(NAMESPACES, "shop"))["spec"]["finalizers"] == ["a.example/a", "z.example/z"]
