"""The decisions of the small controllers: quotas, ServiceAccounts, certificates, roles, and node settings."""

import pytest

from kubesim.api.resources import (
    CERTIFICATE_SIGNING_REQUESTS,
    CLUSTER_ROLES,
    CONFIG_MAPS,
    LEASES,
    NAMESPACES,
    RESOURCE_QUOTAS,
    SECRETS,
    SERVICE_ACCOUNTS,
)
from kubesim.api.stored import Stored
from kubesim.client.leader_election import LeaderElector
from kubesim.controllers import node_ipam
from kubesim.controllers.certificates import CertificateSigningController, RootCACertificatePublisher
from kubesim.controllers.cluster_role_aggregation import ClusterRoleAggregationController
from kubesim.controllers.node_ttl import TTLController
from kubesim.controllers.resource_quota import ResourceQuotaController
from kubesim.controllers.service_account import ServiceAccountController, TokensController
from tests.controllers.requests import create, delete, patch
from tests.decided import deciding


async def test_a_quota_names_the_resources_that_are_used_up(sim, plane):
    async with plane(sim, [ResourceQuotaController]) as cluster:
        await create(cluster, RESOURCE_QUOTAS, "few", spec={"hard": {"pods": "1", "secrets": "5"}})
        deciding(sim, "ResourceQuota default/few", "resourcequota.has-room")
        await cluster.pod("web")
        await cluster.at(3)
        deciding(sim, "ResourceQuota default/few", "resourcequota.used-up", resources=["pods (1 of 1)"])


async def test_decisions_about_default_service_accounts_ca_bundles_and_token_secrets(sim, plane):
    async with plane(sim, [ServiceAccountController, RootCACertificatePublisher, TokensController]) as cluster:
        await create(cluster, NAMESPACES, "shop")
        deciding(sim, "ServiceAccount shop/default", "serviceaccount.create-default")
        deciding(sim, "ConfigMap shop/kube-root-ca.crt", "root-ca.publish")
        await patch(cluster, CONFIG_MAPS, "kube-root-ca.crt", {"data": {"extra": "1"}})
        deciding(sim, "ConfigMap default/kube-root-ca.crt", "root-ca.restore")
        await create(cluster, SERVICE_ACCOUNTS, "bot")
        metadata = {"annotations": {"kubernetes.io/service-account.name": "bot"}}
        await create(cluster, SECRETS, "token", metadata, type="kubernetes.io/service-account-token")
        deciding(sim, "Secret default/token", "token.populate", account="bot")
        await delete(cluster, SERVICE_ACCOUNTS, "bot")
        deciding(sim, "Secret default/token", "token.account-missing", account="bot")


async def test_an_aggregated_role_is_overwritten(sim, plane):
    async with plane(sim, [ClusterRoleAggregationController]) as cluster:
        aggregation = {"clusterRoleSelectors": [{"matchLabels": {"for": "nobody"}}]}
        rules = [{"apiGroups": [""], "resources": ["pods"], "verbs": ["get"]}]
        await create(cluster, CLUSTER_ROLES, "mine", aggregationRule=aggregation, rules=rules)
        deciding(sim, "ClusterRole mine", "clusterrole.aggregate", rules=0)


async def test_decisions_about_the_ttl_and_pod_cidr_of_a_new_node(sim, plane, monkeypatch):
    monkeypatch.setattr(node_ipam, "NETWORKS", 2)
    async with plane(sim, [TTLController, node_ipam.NodeIpamController]) as cluster:
        for name in "ab":
            await cluster.node(name, beating=False)
        await cluster.at(1)
        deciding(sim, "Node a", "node-ttl.set", seconds=0)
        deciding(sim, "Node a", "node-ipam.allocate", cidr="10.244.1.0/24")
        deciding(sim, "Node b", "node-ipam.exhausted")


@pytest.mark.parametrize(
    ("signer", "status", "rule"),
    [
        ("kubernetes.io/kube-apiserver-client", {}, "csr.not-approved"),
        ("kubernetes.io/kube-apiserver-client", {"conditions": [{"type": "Denied"}]}, "csr.denied"),
        ("kubernetes.io/kube-apiserver-client", {"conditions": [{"type": "Failed"}]}, "csr.failed"),
        ("kubernetes.io/kube-apiserver-client", {"conditions": [{"type": "Approved"}]}, "csr.no-signing-key"),
        ("example.com/mine", {"conditions": [{"type": "Approved"}]}, "csr.other-signer"),
        ("example.com/mine", {"certificate": "eA=="}, "csr.issued"),
    ],
)
async def test_the_decision_says_why_a_csr_is_not_signed(sim, plane, monkeypatch, signer, status, rule):
    request = {"kind": "CertificateSigningRequest", "metadata": {"name": "jane"}, "spec": {"signerName": signer}}
    async with plane(sim, [CertificateSigningController]) as cluster:
        await cluster.at(1)
        requests = cluster.manager.informers.of(CERTIFICATE_SIGNING_REQUESTS)
        monkeypatch.setattr(type(requests), "get", lambda _self, _key: Stored(1, request | {"status": status}))
        await cluster.manager.controllers[0].reconcile("jane")
        deciding(sim, "CertificateSigningRequest jane", rule)


async def test_an_old_csr_is_deleted(sim, plane, monkeypatch):
    metadata = {"name": "jane", "creationTimestamp": "2000-01-01T00:00:00Z"}
    old = Stored(1, {"kind": "CertificateSigningRequest", "metadata": metadata})
    async with plane(sim, [CertificateSigningController]) as cluster:
        await cluster.at(1)
        requests = cluster.manager.informers.of(CERTIFICATE_SIGNING_REQUESTS)
        monkeypatch.setattr(type(requests), "list", lambda _self: [old])
        await cluster.at(3601)
        deciding(sim, old, "csr.expired")


async def test_a_leader_that_cannot_renew_its_lease_stops(sim, plane):
    async with plane(sim, []) as cluster:
        elector = LeaderElector(sim, cluster.client, name="lock", identity="a", namespace="default")
        cluster.tasks.spawn(elector.run(sim.loop.create_future), "elector")
        await cluster.at(1)
        deciding(sim, "Lease default/lock", "leader-election.acquired", identity="a")
        await patch(cluster, LEASES, "lock", {"spec": {"holderIdentity": "b"}})
        await cluster.at(14)
        deciding(sim, "Lease default/lock", "leader-election.renewal.failed", identity="a")
