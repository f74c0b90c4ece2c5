"""Admission plugins, each through a whole request."""

import asyncio
from typing import Any

import pytest

from kubesim.api.errors import ApiError, ForbiddenError
from kubesim.api.meta import with_fields
from kubesim.api.resources import (
    CLUSTER_ROLE_BINDINGS,
    CONFIG_MAPS,
    CSI_NODES,
    LEASES,
    NAMESPACES,
    NODES,
    PODS,
    PRIORITY_CLASSES,
    SERVICE_ACCOUNTS,
)
from kubesim.api.stored import Object
from kubesim.api.wire import ClientCertificate
from kubesim.apiserver.admission import AdmissionPlugin
from kubesim.apiserver.admission.namespace_lifecycle import NamespaceLifecycle
from kubesim.apiserver.admission.plugin import Attributes, Target
from kubesim.sim import Simulation

N1 = ClientCertificate("system:node:n1", ("system:nodes",))


def pod_body(name: str = "p", **spec: Any) -> Object:
    return {"metadata": {"name": name}, "spec": {"containers": [{"name": "c", "image": "i"}], **spec}}


# -- NamespaceLifecycle -------------------------------------------------------------------------------------


async def test_nothing_can_be_created_in_a_terminating_namespace(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(NAMESPACES, {"metadata": {"name": "dev"}})
        await api.create(CONFIG_MAPS, {"metadata": {"name": "old"}}, namespace="dev")
        await api.delete(NAMESPACES, "dev")
        with pytest.raises(ForbiddenError) as refusal:
            await api.create(CONFIG_MAPS, {"metadata": {"name": "a"}}, namespace="dev")
        assert str(refusal.value) == (
            'configmaps "a" is forbidden: unable to create new content in namespace dev because it is being terminated'
        )
        assert refusal.value.status()["details"]["causes"] == [
            {
                "reason": "NamespaceTerminating",
                "message": "namespace dev is being terminated",
                "field": "metadata.namespace",
            }
        ]
        await api.patch(CONFIG_MAPS, "old", {"data": {"still": "possible"}}, namespace="dev")


@pytest.mark.parametrize("name", ["default", "kube-system", "kube-public"])
async def test_system_namespaces_cannot_be_deleted(sim: Simulation, boot: Any, name: str) -> None:
    async with boot(sim) as api:
        with pytest.raises(ForbiddenError) as refusal:
            await api.delete(NAMESPACES, name)
        assert str(refusal.value) == f'namespaces "{name}" is forbidden: this namespace may not be deleted'


async def test_a_drain_waits_for_pods_in_a_terminating_namespace(cluster: Any) -> None:
    """NamespaceLifecycle rejects their evictions."""
    await cluster.kubectl("create namespace shop")
    await cluster.kubectl("run web -n shop --image=busybox -- sleep 3600")
    await cluster.run_for(seconds=10)
    node = (await cluster.client.get(PODS, "web", "shop")).object["spec"]["nodeName"]
    await cluster.kubectl("delete namespace shop --wait=false")
    assert (await cluster.kubectl(f"drain {node} --force")).endswith(f"pod/web evicted\nnode/{node} drained\n")


# -- ServiceAccount -----------------------------------------------------------------------------------------


async def test_a_pod_is_rejected_until_its_service_account_exists(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        with pytest.raises(ForbiddenError) as refusal:
            await api.create(PODS, pod_body())
        assert str(refusal.value) == (
            'pods "p" is forbidden: error looking up service account default/default: '
            'serviceaccount "default" not found'
        )
        generated = {"metadata": {"generateName": "web-"}, "spec": {"serviceAccountName": "nosuch"}}
        with pytest.raises(ForbiddenError, match=r'^pods "web-" is forbidden: .*serviceaccount "nosuch" not found$'):
            await api.create(PODS, generated)


@pytest.mark.parametrize(("account", "intervals"), [("default", 9), ("other", 0)])
async def test_only_the_default_service_account_is_looked_up_ten_times(
    sim: Simulation, boot: Any, account: str, intervals: int
) -> None:
    async with boot(sim) as api:
        began = sim.clock.now()
        with pytest.raises(ForbiddenError):
            await api.create(PODS, pod_body(serviceAccountName=account))
        assert 0.1 * intervals <= sim.clock.now() - began <= 0.199 * intervals


async def test_a_pod_waits_for_the_default_service_account_of_a_new_namespace(cluster: Any) -> None:
    cluster.faults.late_events("controller-manager", 0.5, only="namespaces")
    began = cluster.sim.clock.now()
    await cluster.kubectl("create namespace shop")
    await cluster.kubectl("run web -n shop --image=nginx")
    assert 0.5 <= cluster.sim.clock.now() - began < 0.7


async def test_a_pod_in_a_new_namespace_does_not_wait_for_a_prompt_controller(cluster: Any) -> None:
    began = cluster.sim.clock.now()
    await cluster.client.create("namespaces", {"metadata": {"name": "shop"}})
    await cluster.kubectl("run web -n shop --image=nginx")
    assert cluster.sim.clock.now() == began


async def test_a_pod_gets_a_service_account_and_a_projected_token(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.account()
        init = [{"name": "i", "image": "i"}]
        spec = (await api.create(PODS, pod_body(initContainers=init))).object["spec"]
        assert (spec["serviceAccountName"], spec["serviceAccount"]) == ("default", "default")
        (volume,) = spec["volumes"]
        assert volume["name"].startswith("kube-api-access-")
        assert len(volume["name"]) == len("kube-api-access-") + 5
        assert volume["projected"] == {
            "sources": [
                {"serviceAccountToken": {"expirationSeconds": 3607, "path": "token"}},
                {"configMap": {"name": "kube-root-ca.crt", "items": [{"key": "ca.crt", "path": "ca.crt"}]}},
                {
                    "downwardAPI": {
                        "items": [
                            {"path": "namespace", "fieldRef": {"apiVersion": "v1", "fieldPath": "metadata.namespace"}}
                        ]
                    }
                },
            ],
            "defaultMode": 420,
        }
        mount = {
            "name": volume["name"],
            "readOnly": True,
            "mountPath": "/var/run/secrets/kubernetes.io/serviceaccount",
        }
        assert spec["containers"][0]["volumeMounts"] == [mount]
        assert spec["initContainers"][0]["volumeMounts"] == [mount]


async def test_the_token_is_not_mounted_when_automount_is_disabled(sim: Simulation, boot: Any) -> None:
    """The setting of the Pod overrides that of the ServiceAccount."""
    async with boot(sim) as api:
        quiet = {"metadata": {"name": "quiet"}, "automountServiceAccountToken": False,
                 "imagePullSecrets": [{"name": "pull"}]}  # fmt: skip
        await api.create(SERVICE_ACCOUNTS, quiet)
        spec = (await api.create(PODS, pod_body("a", serviceAccountName="quiet"))).object["spec"]
        assert "volumes" not in spec
        assert spec["imagePullSecrets"] == [{"name": "pull"}]
        loud = pod_body("b", serviceAccountName="quiet", automountServiceAccountToken=True)
        assert "volumes" in (await api.create(PODS, loud)).object["spec"]


async def test_a_container_added_to_a_copy_of_a_pod_shares_its_token_volume(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        original = (await api.pod()).object["spec"]
        containers = [*original["containers"], {"name": "sidecar", "image": "i"}]
        copy = (await api.pod("copy", containers=containers, volumes=original["volumes"])).object["spec"]
        assert copy["volumes"] == original["volumes"]
        assert copy["containers"][1]["volumeMounts"] == original["containers"][0]["volumeMounts"]


async def debug(api: Any, name: str, **container: Any) -> None:
    spec = {"ephemeralContainers": [{"name": "debugger", "image": "i", **container}]}
    await api.patch(PODS, name, {"spec": spec}, subresource="ephemeralcontainers")


@pytest.mark.parametrize("value", ["true", "True"])
async def test_mountable_secrets_apply_to_env_from_and_ephemeral_containers(
    sim: Simulation, boot: Any, value: str
) -> None:
    async with boot(sim) as api:
        metadata = {"name": "strict", "annotations": {"kubernetes.io/enforce-mountable-secrets": value}}
        await api.create(SERVICE_ACCOUNTS, {"metadata": metadata, "secrets": [{"name": "listed"}]})
        other = [{"secretRef": {"name": "other"}}]
        with pytest.raises(ForbiddenError, match="container c with envFrom referencing secret"):
            await api.pod(serviceAccountName="strict", containers=[{"name": "c", "image": "i", "envFrom": other}])
        await api.pod("p", serviceAccountName="strict")
        with pytest.raises(ApiError, match=r"^ephemeral container debugger with envFrom referencing secret"):
            await debug(api, "p", envFrom=other)
        await debug(api, "p", envFrom=[{"secretRef": {"name": "listed"}}])


async def test_an_ephemeral_container_needs_the_service_account_of_its_pod(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(SERVICE_ACCOUNTS, {"metadata": {"name": "app"}})
        await api.pod("p", serviceAccountName="app")
        await api.delete(SERVICE_ACCOUNTS, "app")
        with pytest.raises(ForbiddenError, match='serviceaccount "app" not found'):
            await debug(api, "p")


async def test_a_container_that_mounts_its_own_token_is_left_alone(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.account()
        mount = {"name": "mine", "mountPath": "/var/run/secrets/kubernetes.io/serviceaccount"}
        body = pod_body(volumes=[{"name": "mine", "emptyDir": {}}])
        body["spec"]["containers"] = [{"name": "c", "image": "i", "volumeMounts": [mount]}]
        spec = (await api.create(PODS, body)).object["spec"]
        assert [volume["name"] for volume in spec["volumes"]] == ["mine"]


# -- DefaultTolerationSeconds -------------------------------------------------------------------------------


async def test_a_pod_gets_default_tolerations_of_300_seconds(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        tolerations = (await api.pod()).object["spec"]["tolerations"]
        assert tolerations == [
            {"key": f"node.kubernetes.io/{key}", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 300}
            for key in ("not-ready", "unreachable")
        ]


async def test_existing_tolerations_are_not_overridden_by_the_defaults(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        own = {"key": "node.kubernetes.io/unreachable", "operator": "Exists", "effect": "NoExecute",
               "tolerationSeconds": 5}  # fmt: skip
        tolerations = (await api.pod("a", tolerations=[own])).object["spec"]["tolerations"]
        assert [(t["key"], t["tolerationSeconds"]) for t in tolerations] == [
            ("node.kubernetes.io/unreachable", 5), ("node.kubernetes.io/not-ready", 300),
        ]  # fmt: skip
        everything = [{"operator": "Exists"}]
        assert (await api.pod("b", tolerations=everything)).object["spec"]["tolerations"] == everything


# -- Priority -----------------------------------------------------------------------------------------------


async def test_a_priority_class_name_is_resolved_to_a_priority(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(PRIORITY_CLASSES, {"metadata": {"name": "high"}, "value": 1000, "preemptionPolicy": "Never"})
        plain = (await api.pod("a")).object["spec"]
        assert (plain["priority"], plain["preemptionPolicy"]) == (0, "PreemptLowerPriority")
        assert "priorityClassName" not in plain
        high = (await api.pod("b", priorityClassName="high")).object["spec"]
        assert (high["priority"], high["preemptionPolicy"]) == (1000, "Never")
        system = (await api.pod("c", priorityClassName="system-node-critical")).object["spec"]
        assert system["priority"] == 2000001000
        with pytest.raises(ForbiddenError, match=r'^pods "d" is forbidden: no PriorityClass with name no was found$'):
            await api.pod("d", priorityClassName="no")
        with pytest.raises(ForbiddenError) as refusal:
            await api.pod("e", priorityClassName="high", priority=7)
        assert str(refusal.value) == (
            'pods "e" is forbidden: the integer value of priority (7) must not be provided in pod spec; priority '
            "admission controller computed 1000 from the given PriorityClass name"
        )


async def test_a_pod_without_a_priority_class_gets_the_global_default(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(PRIORITY_CLASSES, {"metadata": {"name": "usual"}, "value": 10, "globalDefault": True})
        spec = (await api.pod()).object["spec"]
        assert (spec["priority"], spec["priorityClassName"]) == (10, "usual")


# -- TaintNodesByCondition ----------------------------------------------------------------------------------


async def test_a_new_node_gets_the_not_ready_taint(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        assert (await api.node()).object["spec"] == {
            "taints": [{"key": "node.kubernetes.io/not-ready", "effect": "NoSchedule"}]
        }
        own = {"key": "a", "effect": "NoExecute"}
        node = await api.create(NODES, {"metadata": {"name": "n2"}, "spec": {"taints": [own]}})
        assert [taint["key"] for taint in node.object["spec"]["taints"]] == ["a", "node.kubernetes.io/not-ready"]


# -- NodeRestriction ----------------------------------------------------------------------------------------


async def test_a_kubelet_registers_and_writes_its_own_node(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        made = await api.create(NODES, {"metadata": {"name": "n1"}}, credential=N1)
        with pytest.raises(ForbiddenError) as refusal:
            await api.create(NODES, {"metadata": {"name": "n2"}}, credential=N1)
        assert str(refusal.value) == 'nodes "n2" is forbidden: node "n1" is not allowed to modify node "n2"'
        status = {"status": {"capacity": {"cpu": "4"}}}
        await api.patch(NODES, "n1", status, subresource="status", credential=N1)
        untainted = with_fields(made.object, {"taints": None, "providerID": "x"}, "spec")
        untainted = with_fields(untainted, {"resourceVersion": None}, "metadata")
        with pytest.raises(ForbiddenError) as refusal:
            await api.update(NODES, untainted, credential=N1)
        assert str(refusal.value) == 'nodes "n1" is forbidden: node "n1" is not allowed to modify taints'
        with pytest.raises(ForbiddenError):
            await api.delete(NODES, "n1", credential=N1)


async def test_a_kubelet_can_modify_only_pods_that_are_bound_to_it(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.pod("mine", node="n1")
        await api.pod("theirs", node="n2")
        running = {"status": {"phase": "Running"}}
        await api.patch(PODS, "mine", running, subresource="status", credential=N1)
        with pytest.raises(ForbiddenError) as refusal:
            await api.patch(PODS, "theirs", running, subresource="status", credential=N1)
        assert str(refusal.value) == (
            'pods "theirs" is forbidden: node "n1" can only update pod status for pods with spec.nodeName set to itself'
        )
        await api.delete(PODS, "mine", {"gracePeriodSeconds": 0}, credential=N1)
        with pytest.raises(ForbiddenError) as refusal:
            await api.delete(PODS, "theirs", {"gracePeriodSeconds": 0}, credential=N1)
        assert str(refusal.value) == (
            'pods "theirs" is forbidden: node "n1" can only delete pods with spec.nodeName set to itself'
        )
        with pytest.raises(ForbiddenError) as refusal:
            await api.create(PODS, pod_body(nodeName="n1"), credential=N1)
        assert str(refusal.value) == (
            'pods "p" is forbidden: pod does not have "kubernetes.io/config.mirror" annotation, '
            'node "n1" can only create mirror pods'
        )


async def test_a_kubelet_renews_only_its_own_lease(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        lease = {"metadata": {"name": "n1"}, "spec": {"holderIdentity": "n1", "leaseDurationSeconds": 40}}
        await api.create(LEASES, lease, namespace="kube-node-lease", credential=N1)
        with pytest.raises(ForbiddenError) as refusal:
            await api.create(LEASES, {"metadata": {"name": "n2"}}, namespace="kube-node-lease", credential=N1)
        assert str(refusal.value) == (
            'leases.coordination.k8s.io "n2" is forbidden: '
            "can only access node lease with the same name as the requesting node"
        )
        with pytest.raises(ForbiddenError, match='cannot create resource "leases"'):
            await api.create(LEASES, lease, credential=N1)


@pytest.mark.parametrize(
    ("owner", "spec", "problem"),
    [
        (None, {}, "can only create pods with an owner reference set to itself"),
        ({"name": "n2"}, {}, "can only create pods with an owner reference set to itself"),
        ({"controller": False}, {}, "can only create pods with a controller owner reference set to itself"),
        ({"blockOwnerDeletion": True}, {}, "must not set blockOwnerDeletion on an owner reference"),
        ({"uid": "old"}, {}, "node n1 UID mismatch: expected old got "),
        ({}, {"volumes": [{"name": "v", "configMap": {"name": "a"}}]}, "can not create pods that reference configmaps"),
        ({}, {"imagePullSecrets": [{"name": "a"}]}, "a mirror pod may not reference secrets"),
        (
            {},
            {"volumes": [{"name": "v", "projected": {"sources": [{"serviceAccountToken": {"path": "t"}}]}}]},
            "a mirror pod may not use ServiceAccountToken volume projections",
        ),
    ],
)
async def test_a_mirror_pod_is_owned_by_its_node_and_references_nothing(
    sim: Simulation, boot: Any, owner: Object | None, spec: Object, problem: str
) -> None:
    async with boot(sim) as api:
        node = {"apiVersion": "v1", "kind": "Node", "name": "n1", "uid": (await api.node()).uid, "controller": True}

        def mirror(owners: list[Object], **spec: Any) -> Object:
            metadata = {"annotations": {"kubernetes.io/config.mirror": "x"}, "ownerReferences": owners}
            return with_fields(pod_body(nodeName="n1", **spec), metadata, "metadata")

        with pytest.raises(ForbiddenError, match=problem):
            await api.create(PODS, mirror([] if owner is None else [node | owner], **spec), credential=N1)
        assert "serviceAccountName" not in (await api.create(PODS, mirror([node]), credential=N1)).object["spec"]


@pytest.mark.parametrize("subresource", ["", "status"])
async def test_a_kubelet_cannot_change_reserved_labels_or_the_owners_of_its_node(
    sim: Simulation, boot: Any, subresource: str
) -> None:
    async with boot(sim) as api:
        await api.node()

        async def patch(**metadata: Any) -> None:
            await api.patch(NODES, "n1", {"metadata": metadata}, subresource=subresource, credential=N1)

        allowed = ("disk", "k8s.io", "x-k8s.io/a", "topology.kubernetes.io/zone", "a.node.kubernetes.io/b")
        await patch(labels=dict.fromkeys(allowed, "a"))
        reserved = ("k8s.io/a", "node-restriction.kubernetes.io/a", "node-role.kubernetes.io/a")
        with pytest.raises(ForbiddenError, match=f"forbidden: is not allowed to modify labels: {', '.join(reserved)}$"):
            await patch(labels=dict.fromkeys(reserved, "a"))
        with pytest.raises(ForbiddenError, match='node "n1" is not allowed to modify ownerReferences'):
            await patch(ownerReferences=[{"apiVersion": "v1", "kind": "Node", "name": "n2", "uid": "u"}])


async def test_a_kubelet_cannot_change_labels_through_the_pod_status(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.pod("mine", node="n1")
        with pytest.raises(ForbiddenError, match='node "n1" cannot update labels through pod status'):
            await api.patch(PODS, "mine", {"metadata": {"labels": {"a": "b"}}}, subresource="status", credential=N1)


async def test_a_kubelet_can_evict_only_pods_that_are_bound_to_it(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:

        async def evict_from(node: str) -> None:
            await api.pod(node, node=node)
            eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": node}}
            await api.call("create", PODS, node, eviction, subresource="eviction", credential=N1)

        await evict_from("n1")
        with pytest.raises(ForbiddenError, match="node n1 can only evict pods with spec"):
            await evict_from("n2")


async def test_more_rbac_permissions_do_not_lift_the_node_restriction(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        role = {"kind": "ClusterRole", "name": "cluster-admin"}
        subjects = [{"kind": "Group", "name": "system:nodes"}]
        await api.create(CLUSTER_ROLE_BINDINGS, {"metadata": {"name": "b"}, "roleRef": role, "subjects": subjects})
        await asyncio.sleep(0.01)  # The authorizer reads the watch cache.
        await api.pod("web", node="n1")
        await api.create(NODES, {"metadata": {"name": "n2"}})
        with pytest.raises(ForbiddenError, match='unexpected operation "UPDATE"'):
            await api.patch(PODS, "web", {}, credential=N1)
        with pytest.raises(ForbiddenError, match='unexpected pod subresource "binding"'):
            await api.call("create", PODS, "web", {"metadata": {"name": "web"}}, subresource="binding", credential=N1)
        with pytest.raises(ForbiddenError, match='not allowed to modify node "n2"'):
            await api.delete(NODES, "n2", credential=N1)


async def test_a_kubelet_creates_only_its_own_csi_node(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(CSI_NODES, {"metadata": {"name": "n1"}}, credential=N1)
        with pytest.raises(ForbiddenError, match="can only access CSINode with the same name as the requesting node"):
            await api.create(CSI_NODES, {"metadata": {"name": "n2"}}, credential=N1)


# -- the chain itself ---------------------------------------------------------------------------------------


class NoSecrets(AdmissionPlugin):
    """A rule of somebody's own."""

    name = "NoSecrets"

    def handles(self, target: Target) -> bool:
        return target.resource == CONFIG_MAPS

    def validate(self, attributes: Attributes) -> None:
        if "password" in (attributes.obj.get("data") or {}):
            raise attributes.refuse("passwords do not belong here")


async def test_plugins_can_be_chosen_and_added(sim: Simulation, boot: Any) -> None:
    async with boot(sim, plugins=(NamespaceLifecycle, NoSecrets)) as api:
        pod = await api.create(PODS, pod_body())
        assert "tolerations" not in pod.object["spec"], "no such plugin, no such effect"
        await api.create(CONFIG_MAPS, {"metadata": {"name": "a"}})
        with pytest.raises(ForbiddenError, match=r'^configmaps "a" is forbidden: passwords do not belong here$'):
            await api.patch(CONFIG_MAPS, "a", {"data": {"password": "x"}})
