"""The binding, eviction, scale and finalize subresources."""

import asyncio
from typing import Any

import pytest

from kubesim.api.errors import BadRequestError, ConflictError, ForbiddenError, InvalidError, NotFoundError
from kubesim.api.meta import with_fields
from kubesim.api.resources import (
    BINDINGS,
    BY_KIND,
    DEPLOYMENTS,
    NAMESPACES,
    NODES,
    PODS,
    REPLICA_SETS,
    REPLICATION_CONTROLLERS,
    ROLE_BINDINGS,
    ROLES,
    SERVICE_ACCOUNTS,
)
from kubesim.api.wire import DELETED, JSON_PATCH, MERGE_PATCH, MODIFIED, ClientCertificate, Request
from kubesim.sim import Simulation

# -- binding ------------------------------------------------------------------------------------------------


async def test_a_binding_sets_the_node_and_the_condition(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        made = await api.pod()
        response = await api.bind("web", "n1", made.uid)
        assert (response.code, response.status["status"]) == (201, "Success")
        pod = (await api.get(PODS, "web")).object
        assert pod["spec"]["nodeName"] == "n1"
        assert pod["metadata"]["generation"] == 1
        assert pod["status"] == {
            "phase": "Pending",
            "qosClass": "BestEffort",
            "conditions": [
                {
                    "type": "PodScheduled",
                    "status": "True",
                    "lastProbeTime": None,
                    "lastTransitionTime": "2024-01-13T09:00:00Z",
                }
            ],
        }


async def test_a_pod_is_bound_once(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.pod("web-1")
        await api.bind("web-1", "n1")
        with pytest.raises(ConflictError) as refusal:
            await api.bind("web-1", "n2")
        assert str(refusal.value) == (
            'Operation cannot be fulfilled on pods/binding "web-1": pod web-1 is already assigned to node "n1"'
        )


async def test_a_binding_is_rejected_for_another_uid_or_a_terminating_pod(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.pod()
        with pytest.raises(ConflictError, match="Precondition failed: UID in precondition: other"):
            await api.bind("web", "n1", "other")
        with pytest.raises(NotFoundError, match=r'^pods "gone" not found$'):
            await api.bind("gone", "n1")
        await api.patch(PODS, "web", {"metadata": {"finalizers": ["example.com/hold"]}})
        await api.delete(PODS, "web")
        with pytest.raises(ConflictError, match=r"pod web is being deleted, cannot be assigned to a host$"):
            await api.bind("web", "n1")


async def test_a_binding_clears_the_unschedulable_condition_and_the_nomination(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.pod()
        failed = {"type": "PodScheduled", "status": "False", "reason": "Unschedulable"}
        other = {"type": "Other", "status": "True"}
        status = {"status": {"conditions": [failed, other], "nominatedNodeName": "n9"}}
        await api.patch(PODS, "web", status, subresource="status")
        await api.bind("web", "n1")
        after = (await api.get(PODS, "web")).object["status"]
        assert [(c["type"], c["status"]) for c in after["conditions"]] == [("PodScheduled", "True"), ("Other", "True")]
        assert "reason" not in after["conditions"][0]
        assert "nominatedNodeName" not in after


async def test_a_binding_needs_a_node(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.pod()
        with pytest.raises(InvalidError, match=r'^Binding "web" is invalid: target.name: Required value$'):
            await api.bind("web", "")
        body = {"metadata": {"name": "other"}, "target": {"name": "n1"}}
        with pytest.raises(BadRequestError, match=r"^name in URL does not match name in Binding object$"):
            await api.call("create", PODS, "web", body, subresource="binding")
        body = {"metadata": {"name": "web"}, "target": {"kind": "Rack", "name": "n1"}}
        with pytest.raises(InvalidError, match=r'target.kind: Unsupported value: "Rack"'):
            await api.call("create", PODS, "web", body, subresource="binding")


async def test_the_bindings_resource_binds_the_named_pod_with_its_own_permission(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.pod()
        rule = {"apiGroups": [""], "resources": ["bindings"], "verbs": ["create"]}
        await api.create(ROLES, {"metadata": {"name": "bind"}, "rules": [rule]})
        grant = {"roleRef": {"kind": "Role", "name": "bind"}, "subjects": [{"kind": "User", "name": "custom"}]}
        await api.create(ROLE_BINDINGS, {"metadata": {"name": "bind"}, **grant})
        await asyncio.sleep(0.1)
        custom = ClientCertificate("custom")
        binding = {"metadata": {"name": "web"}, "target": {"kind": "Node", "name": "n1"}}
        with pytest.raises(ForbiddenError, match='resource "pods/binding"'):
            await api.call("create", PODS, "web", binding, subresource="binding", credential=custom)
        response = await api.call("create", BINDINGS, "", binding, credential=custom)
        assert (response.code, response.status["status"]) == (201, "Success")
        assert (await api.get(PODS, "web")).object["spec"]["nodeName"] == "n1"
        with pytest.raises(ConflictError, match="already assigned"):
            await api.call("create", BINDINGS, "", binding)
        with pytest.raises(BadRequestError, match="Name parameter required"):
            await api.call("create", BINDINGS, "", {"target": {"name": "n1"}})
        with pytest.raises(BadRequestError, match="cannot unmarshal"):
            await api.call("create", BINDINGS, "", {**binding, "target": "n1"})


async def test_the_bindings_resource_ignores_the_uid_and_copies_no_topology_labels(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(NODES, {"metadata": {"name": "n1", "labels": {"topology.kubernetes.io/zone": "a"}}})
        await api.pod()
        binding = {"metadata": {"name": "web", "uid": "other"}, "target": {"kind": "Node", "name": "n1"}}
        await api.call("create", BINDINGS, "", binding)
        assert not (await api.get(PODS, "web")).metadata.labels


async def test_a_policy_for_the_bindings_resource_applies_only_to_it(sim: Simulation, boot: Any) -> None:
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["bindings"]}
    patch = {"expression": "[JSONPatch{op: 'replace', path: '/target/name', value: 'n2'}]"}
    specs = {
        "MutatingAdmissionPolicy": {
            "matchConstraints": {"resourceRules": [rule]},
            "reinvocationPolicy": "Never",
            "mutations": [{"patchType": "JSONPatch", "jsonPatch": patch}],
        },
        "MutatingAdmissionPolicyBinding": {"policyName": "p"},
    }
    async with boot(sim) as api:
        for kind, spec in specs.items():
            resource = BY_KIND["admissionregistration.k8s.io/v1", kind]
            await api.create(resource, {"metadata": {"name": "p"}, "spec": spec})
        await api.pod("a")
        await api.pod("b")
        await asyncio.sleep(2)
        await api.bind("a", "n1")
        await api.call("create", BINDINGS, "", {"metadata": {"name": "b"}, "target": {"name": "n1"}})
        assert [pod.object["spec"]["nodeName"] for pod in (await api.list(PODS)).items] == ["n1", "n2"]


async def test_a_binding_keeps_the_transition_time_of_a_true_condition(sim: Simulation, boot: Any) -> None:
    condition = {"type": "PodScheduled", "status": "True", "lastTransitionTime": "2001-01-01T00:00:00Z"}
    async with boot(sim) as api:
        await api.pod()
        await api.patch(PODS, "web", {"status": {"conditions": [condition]}}, subresource="status")
        await api.bind("web", "n1")
        assert (await api.get(PODS, "web")).object["status"]["conditions"] == [{**condition, "lastProbeTime": None}]


# -- eviction -----------------------------------------------------------------------------------------------


async def test_an_eviction_deletes_the_pod_gracefully(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.pod(node="n1")
        body = {"metadata": {"name": "web"}, "deleteOptions": {"gracePeriodSeconds": 7}}
        assert (await api.call("create", PODS, "web", body, subresource="eviction")).code == 201
        assert (await api.get(PODS, "web")).object["metadata"]["deletionGracePeriodSeconds"] == 7
        with pytest.raises(BadRequestError, match=r"^name in URL does not match name in Eviction object$"):
            await api.call("create", PODS, "web", {"metadata": {"name": "x"}}, subresource="eviction")


async def test_nothing_is_evicted_in_a_terminating_namespace(sim: Simulation, boot: Any) -> None:
    """An eviction is a create request, and those are forbidden in a terminating namespace."""
    async with boot(sim) as api:
        await api.create(NAMESPACES, {"metadata": {"name": "dev"}})
        await api.create(SERVICE_ACCOUNTS, {"metadata": {"name": "default"}}, namespace="dev")
        pod = {"metadata": {"name": "p"}, "spec": {"containers": [{"name": "c", "image": "i"}], "nodeName": "n1"}}
        await api.create(PODS, pod, namespace="dev")
        await api.delete(NAMESPACES, "dev")
        with pytest.raises(ForbiddenError, match=r"because it is being terminated$"):
            await api.call("create", PODS, "p", {"metadata": {"name": "p"}}, namespace="dev", subresource="eviction")


# -- scale --------------------------------------------------------------------------------------------------


async def test_a_scale_is_another_view_of_the_object(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        made = await api.deployment()
        scale = (await api.get(DEPLOYMENTS, "web", subresource="scale")).object
        assert scale == {
            "kind": "Scale",
            "apiVersion": "autoscaling/v1",
            "metadata": {
                "name": "web",
                "namespace": "default",
                "uid": made.uid,
                "resourceVersion": str(made.revision),
                "creationTimestamp": "2024-01-13T09:00:00Z",
            },
            "spec": {"replicas": 3},
            "status": {"replicas": 0, "selector": "app=web"},
        }
        changed = await api.update(DEPLOYMENTS, with_fields(scale, {"replicas": 5}, "spec"), subresource="scale")
        assert changed.object["spec"] == {"replicas": 5}
        assert (await api.get(DEPLOYMENTS, "web")).object["spec"]["replicas"] == 5
        assert (await api.get(DEPLOYMENTS, "web")).object["metadata"]["generation"] == 2
        with pytest.raises(ConflictError):
            await api.update(DEPLOYMENTS, with_fields(scale, {"replicas": 7}, "spec"), subresource="scale")


async def test_a_scale_can_be_patched(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.deployment()
        await api.patch(DEPLOYMENTS, "web", {"spec": {"replicas": 0}}, MERGE_PATCH, subresource="scale")
        assert (await api.get(DEPLOYMENTS, "web")).object["spec"]["replicas"] == 0
        operation = [{"op": "add", "path": "/spec/replicas", "value": 2}]
        await api.patch(DEPLOYMENTS, "web", operation, JSON_PATCH, subresource="scale")
        assert (await api.get(DEPLOYMENTS, "web")).object["spec"]["replicas"] == 2
        with pytest.raises(InvalidError) as refusal:
            await api.patch(DEPLOYMENTS, "web", {"spec": {"replicas": -1}}, subresource="scale")
        assert str(refusal.value) == (
            'Scale.autoscaling "web" is invalid: spec.replicas: Invalid value: -1: must be greater than or equal to 0'
        )


async def test_everything_with_replicas_can_be_scaled(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        template = {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}
        for resource, selector in ((REPLICA_SETS, {"matchLabels": {"a": "b"}}), (REPLICATION_CONTROLLERS, {"a": "b"})):
            spec = {"replicas": 1, "selector": selector, "template": template}
            await api.create(resource, {"metadata": {"name": "r"}, "spec": spec})
            scale = await api.patch(resource, "r", {"spec": {"replicas": 4}}, subresource="scale")
            assert scale.object["status"]["selector"] == "a=b"
            assert (await api.get(resource, "r")).object["spec"]["replicas"] == 4
        with pytest.raises(NotFoundError):
            await api.get(DEPLOYMENTS, "nosuch", subresource="scale")


# -- finalize -----------------------------------------------------------------------------------------------


async def test_a_namespace_is_removed_when_it_is_finalized(sim: Simulation, boot: Any, drained: Any) -> None:
    async with boot(sim) as api:
        made = await api.create(NAMESPACES, {"metadata": {"name": "dev"}})
        stream = await api.watch(NAMESPACES, resource_version=str(made.revision))
        dying = (await api.delete(NAMESPACES, "dev")).stored
        assert dying.object["status"] == {"phase": "Terminating"}
        assert dying.object["metadata"]["deletionTimestamp"] == "2024-01-13T09:00:00Z"
        assert "deletionGracePeriodSeconds" not in dying.object["metadata"]
        assert (await api.delete(NAMESPACES, "dev")).stored is dying
        emptied = with_fields(dying.object, {"finalizers": []}, "spec")
        await api.update(NAMESPACES, emptied, subresource="finalize")
        assert [event.type for event in await drained(stream)] == [MODIFIED, DELETED]
        with pytest.raises(NotFoundError):
            await api.get(NAMESPACES, "dev")


async def test_the_spec_finalizers_of_a_namespace_change_only_through_finalize(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        made = await api.create(NAMESPACES, {"metadata": {"name": "dev"}})
        changed = await api.update(NAMESPACES, with_fields(made.object, {"finalizers": []}, "spec"))
        assert changed.object["spec"] == {"finalizers": ["kubernetes"]}
        bare = await api.update(
            NAMESPACES, with_fields(made.object, {"finalizers": []}, "spec"), subresource="finalize"
        )
        assert not (bare.object.get("spec") or {}).get("finalizers")
        assert (await api.get(NAMESPACES, "dev")).object["status"] == {"phase": "Active"}


async def test_a_subresource_checks_which_object_its_body_names(sim: Simulation, boot: Any) -> None:
    requests: list[tuple[str, Any, str, dict[str, Any]]] = [
        ("update", DEPLOYMENTS, "scale", {}),
        ("create", PODS, "binding", {"target": {"name": "n1"}}),
        ("create", PODS, "eviction", {}),
    ]
    async with boot(sim) as api:
        await api.deployment()
        await api.pod()
        for verb, resource, subresource, body in requests:
            for wrong in ({}, {"name": "other"}, {"name": "web", "namespace": "other"}):
                with pytest.raises(BadRequestError):
                    await api.call(verb, resource, "web", {**body, "metadata": wrong}, subresource=subresource)
            for stale in ({"uid": "other"}, {"resourceVersion": "1"}):
                sent = {**body, "metadata": {"name": "web", **stale}, "deleteOptions": {"preconditions": stale}}
                before = await api.get(resource, "web")
                with pytest.raises(ConflictError):
                    await api.call(verb, resource, "web", sent, subresource=subresource)
                assert (await api.get(resource, "web")).revision == before.revision
            await api.call(verb, resource, "web", {**body, "metadata": {"name": "web"}}, subresource=subresource)


async def test_an_unknown_field_of_a_scale_is_reported(sim: Simulation, boot: Any) -> None:
    scale = {"metadata": {"name": "web"}, "spec": {"replica": 2}}
    async with boot(sim) as api:
        await api.deployment()
        with pytest.raises(BadRequestError, match="strict decoding error"):
            await api.update(DEPLOYMENTS, scale, subresource="scale", field_validation="Strict")
        response = await api.call("patch", DEPLOYMENTS, "web", scale, subresource="scale", patch_type=MERGE_PATCH)
        assert response.warnings == ('unknown field "spec.replica"',)


async def test_the_log_of_a_pod_on_a_deleted_node_reports_the_node_as_a_missing_pod(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.pod("web", "gone")
        with pytest.raises(NotFoundError, match='pods "gone" not found'):
            await api.server.connect(Request("get", PODS, "default", "web", "log", credential=api.credential))
