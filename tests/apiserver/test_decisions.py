"""The decisions of the API server: evictions, admission and deletion."""

import asyncio
from typing import Any

import pytest

from kubesim.api.errors import ApiError
from kubesim.api.resources import (
    CONFIG_MAPS,
    LIMIT_RANGES,
    MUTATING_POLICIES,
    MUTATING_POLICY_BINDINGS,
    MUTATING_WEBHOOKS,
    NAMESPACES,
    PERSISTENT_VOLUME_CLAIMS,
    POD_DISRUPTION_BUDGETS,
    PODS,
    PRIORITY_CLASSES,
    RESOURCE_QUOTAS,
    SERVICE_ACCOUNTS,
    STORAGE_CLASSES,
    VALIDATING_POLICIES,
    VALIDATING_POLICY_BINDINGS,
    VALIDATING_WEBHOOKS,
)
from kubesim.api.stored import Object
from kubesim.apiserver.rejection_log import BURST
from kubesim.apiserver.subresources.eviction_plan import plan_eviction
from kubesim.sim import Simulation
from tests.apiserver.admission.test_resource_quota import pod, quota
from tests.apiserver.admission.test_webhooks import RULE, config, configure, hook, listen, patch, refusal
from tests.decided import deciding

OWNER = "ReplicaSet default/shop"
WEB = "Pod default/web"
NOT_EXCLUDED = {"matchExpressions": [{"key": "excluded", "operator": "DoesNotExist"}]}


def owned_pod(**spec: Any) -> Object:
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "shop", "uid": "1", "controller": True}
    return {**pod("", **spec), "metadata": {"generateName": "shop-", "ownerReferences": [owner]}}


# -- eviction -----------------------------------------------------------------------------------------------


def running_pod(*, ready: bool = True, phase: str = "Running") -> Object:
    metadata = {"name": "web", "namespace": "default", "labels": {"app": "web"}}
    return {"metadata": metadata, "status": {"phase": phase, "conditions": [{"type": "Ready", "status": str(ready)}]}}


def budget(healthy: int, name: str = "b", policy: str = "IfHealthyBudget", **status: Any) -> Object:
    spec = {"selector": {"matchLabels": {"app": "web"}}, "minAvailable": 2, "unhealthyPodEvictionPolicy": policy}
    counts = {"currentHealthy": healthy, "desiredHealthy": 2, "disruptionsAllowed": max(0, healthy - 2)}
    metadata = {"name": name, "namespace": "default", "generation": 1}
    return {"metadata": metadata, "spec": spec, "status": {"observedGeneration": 1, **counts, **status}}


SYNC_FAILED = [{"type": "DisruptionAllowed", "reason": "SyncFailed", "message": "no scale subresource"}]


def test_an_eviction_that_a_broken_status_refuses_names_the_pdb_as_its_cause() -> None:
    error = plan_eviction(running_pod(), [budget(2, disruptionsAllowed=-1)]).error
    message = "The disruption budget b does not allow evicting pods currently: pdb disruptions allowed is negative"
    assert error.details["causes"] == [{"reason": "DisruptionBudget", "message": message}]


@pytest.mark.parametrize(
    ("subject", "budgets", "rule", "values", "code"),
    [
        (running_pod(phase="Pending"), [budget(0)], "eviction.check.not-running", {"state": "in phase Pending"}, None),
        (running_pod(), [], "eviction.check.no-budget", {}, None),
        (running_pod(), [budget(3), budget(3, "a")], "eviction.check.several-budgets", {"budgets": ["a", "b"]}, 500),
        (running_pod(ready=False), [budget(0, policy="AlwaysAllow")], "eviction.check.always-allow", {}, None),
        (running_pod(ready=False), [budget(2)], "eviction.check.healthy-budget", {"healthy": 2}, None),
        (running_pod(ready=False), [budget(1)], "eviction.check.blocked-unhealthy", {"healthy": 1}, 429),
        (running_pod(), [budget(2, policy="AlwaysAllow")], "eviction.check.blocked", {"desired": 2}, 429),
        (running_pod(), [budget(3)], "eviction.check.allowed", {"allowed": 1, "setting": "minAvailable: 2"}, None),
        (running_pod(), [budget(3, observedGeneration=0)], "eviction.check.not-observed", {}, 429),
        (running_pod(), [budget(2, conditions=SYNC_FAILED)], "eviction.check.broken-budget", {}, 429),
        (running_pod(), [budget(2, disruptionsAllowed=-1)], "eviction.check.broken-budget", {}, 403),
    ],
)
async def test_the_eviction_check_names_its_rule(
    sim: Simulation, subject: Object, budgets: list[Object], rule: str, values: Object, code: int | None
) -> None:
    plan = plan_eviction(subject, budgets)
    assert (plan.error and plan.error.code) == code
    sim.decisions.record("apiserver", WEB, plan.decision)
    deciding(sim, WEB, rule, **values)


async def protected_pod(api: Any) -> None:
    await api.pod(node="n1", labels={"app": "web"})
    await api.patch(PODS, "web", {"status": running_pod()["status"]}, subresource="status")
    await api.create(POD_DISRUPTION_BUDGETS, budget(2))
    await api.patch(POD_DISRUPTION_BUDGETS, "b", {"status": budget(2)["status"]}, subresource="status")


def evict(api: Any, **options: Any) -> Any:
    return api.call(
        "create", PODS, "web", {"metadata": {"name": "web"}, "deleteOptions": options}, subresource="eviction"
    )


async def test_a_refused_eviction_is_outdated_when_the_budget_allows_it(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await protected_pod(api)
        await refusal(evict(api, dryRun=["All"]))
        assert not sim.decisions.count
        await refusal(evict(api))
        await api.patch(POD_DISRUPTION_BUDGETS, "b", {"metadata": {"labels": {"a": "b"}}})
        deciding(sim, WEB, "eviction.refused", check="eviction.check.blocked", budget="b", healthy=2, desired=2)
        await api.patch(POD_DISRUPTION_BUDGETS, "b", {"status": budget(3)["status"]}, subresource="status")
        await evict(api, dryRun=["All"])
        deciding(sim, WEB, "eviction.outdated", changed="PodDisruptionBudget default/b")
        await evict(api)
        granted = deciding(sim, WEB, "eviction.granted-by-budget", allowed=1, client="test")
        assert sim.trace.origins[(await api.get(PODS, "web")).revision].decision is granted
        await evict(api)
        deciding(sim, WEB, "eviction.granted", check="eviction.check.not-running")


async def test_a_direct_delete_ends_a_refused_eviction(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await protected_pod(api)
        await refusal(evict(api))
        await api.delete(PODS, "web")
        deciding(sim, WEB, "eviction.superseded")


# -- admission ----------------------------------------------------------------------------------------------


async def test_a_quota_rejection_is_recorded_for_the_owner_until_the_quota_has_room(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.account()
        await quota(api, {"pods": "2"}, {"pods": "2"})
        await refusal(api.create(PODS, owned_pod(), dry_run=True))
        assert not sim.decisions.count
        for _ in range(3):
            await refusal(api.create(PODS, owned_pod()))
        await api.patch(RESOURCE_QUOTAS, "q", {"status": {"hard": {"pods": "1"}}}, subresource="status")
        record = deciding(sim, OWNER, "admission.quota-exceeded", requested="pods=1", used="pods=2", hard="pods=2")
        assert record.decision.waits_for == ("ResourceQuota default/q",)
        assert sim.decisions.count == 1
        await api.patch(RESOURCE_QUOTAS, "q", {"status": {"hard": {"pods": "5"}}}, subresource="status")
        deciding(sim, OWNER, "admission.outdated", changed="ResourceQuota default/q", change="has gained enough room")


async def test_an_accepted_create_ends_the_rejection_for_the_owner(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.account()
        await quota(api, {"requests.cpu": "2"})
        await refusal(api.create(PODS, owned_pod()))
        deciding(sim, OWNER, "admission.quota-unspecified", quota="q", target="a new Pod for ReplicaSet shop")
        await api.create(PODS, owned_pod(requests={"cpu": "1"}))
        deciding(sim, OWNER, "admission.superseded")
        await api.patch(RESOURCE_QUOTAS, "q", {"status": {"used": None}}, subresource="status")
        await refusal(api.create(PODS, pod("web", {"cpu": "1"})))
        deciding(sim, WEB, "admission.quota-usage-unknown", quota="q")


@pytest.mark.parametrize(
    ("spec", "rule", "values"),
    [
        ({"serviceAccountName": "x"}, "admission.service-account-missing", {"account": "x"}),
        ({"priorityClassName": "x"}, "admission.priority-class-missing", {"priority_class": "x"}),
        ({"runtimeClassName": "x"}, "admission.runtime-class-missing", {"runtime_class": "x"}),
        ({"priority": 7}, "admission.rejected", {"plugin": "Priority"}),
        ({"restartPolicy": "Often"}, "admission.invalid", {"verb": "create"}),
    ],
)
async def test_a_rejected_pod_is_explained_under_its_name(
    sim: Simulation, boot: Any, spec: Object, rule: str, values: Object
) -> None:
    async with boot(sim) as api:
        await refusal(api.pod(**spec))
        deciding(sim, WEB, rule, target="Pod web", **values)
        await api.pod()
        deciding(sim, WEB, "admission.superseded")


async def test_rejections_follow_the_namespace(sim: Simulation, boot: Any) -> None:
    subject = "Pod dev/web"
    label = "pod-security.kubernetes.io/enforce"
    async with boot(sim) as api:
        await refusal(api.create(PODS, pod("web"), namespace="dev"))
        deciding(sim, subject, "admission.namespace-missing", missing="dev")
        await api.create(NAMESPACES, {"metadata": {"name": "dev", "labels": {label: "restricted"}}})
        await refusal(api.create(PODS, pod("web"), namespace="dev"))
        await api.create(SERVICE_ACCOUNTS, {"metadata": {"name": "default"}}, namespace="dev")
        deciding(sim, subject, "admission.outdated", changed="ServiceAccount dev/default")
        await refusal(api.create(PODS, pod("web"), namespace="dev"))
        await api.patch(NAMESPACES, "dev", {"metadata": {"labels": {"team": "a"}}})
        deciding(sim, subject, "admission.pod-security", level="restricted:latest")
        await api.patch(NAMESPACES, "dev", {"metadata": {"labels": {label: "baseline"}}})
        deciding(sim, subject, "admission.outdated", changed="Namespace dev")
        await api.delete(NAMESPACES, "dev")
        await refusal(api.create(PODS, pod("web"), namespace="dev"))
        deciding(sim, subject, "admission.namespace-terminating", terminating="dev")
        deciding(sim, "Namespace dev", "deletion.awaits-namespace-content", finalizers=["kubernetes"])


async def test_only_unusual_defaults_of_a_pod_are_recorded(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.pod("plain")
        assert not sim.decisions.count
        limits = [{"type": "Container", "max": {"cpu": "1"}}]
        await api.create(LIMIT_RANGES, {"metadata": {"name": "r"}, "spec": {"limits": limits}})
        await api.create(PRIORITY_CLASSES, {"metadata": {"name": "usual"}, "value": 5, "globalDefault": True})
        await api.create(PODS, pod("web"), dry_run=True)
        assert not sim.decisions.count
        await api.pod()
        deciding(sim, WEB, "admission.mutation.limit-range", limit_range="r")
        deciding(sim, WEB, "admission.mutation.default-priority", priority_class="usual", priority=5)
        await refusal(api.pod("big", containers=[{"name": "c", "image": "i", "resources": {"limits": {"cpu": "2"}}}]))
        deciding(sim, "Pod default/big", "admission.limit-range", limit_range="r")


async def test_a_pvc_gets_the_default_class_which_may_forbid_expansion(sim: Simulation, boot: Any) -> None:
    annotations = {"storageclass.kubernetes.io/is-default-class": "true"}
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    async with boot(sim) as api:
        await api.create(STORAGE_CLASSES, {"metadata": {"name": "s", "annotations": annotations}, "provisioner": "p"})
        claim = await api.create(PERSISTENT_VOLUME_CLAIMS, {"metadata": {"name": "c"}, "spec": spec})
        deciding(sim, claim, "admission.mutation.default-storage-class", storage_class="s")
        await api.patch(PERSISTENT_VOLUME_CLAIMS, "c", {"status": {"phase": "Bound"}}, subresource="status")
        larger = {"spec": {"resources": {"requests": {"storage": "2Gi"}}}}
        await refusal(api.patch(PERSISTENT_VOLUME_CLAIMS, "c", larger))
        await api.patch(PERSISTENT_VOLUME_CLAIMS, "c", {"status": {"phase": "Bound"}}, subresource="status")
        deciding(sim, claim, "admission.volume-not-expandable", storage_class="s")


async def test_webhooks_are_named_when_they_change_deny_or_fail(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        listen(sim, "add.b.c", lambda _: patch({"op": "add", "path": "/data", "value": {"a": "b"}}))
        await configure(api, MUTATING_WEBHOOKS, hook("add.b.c"), hook("down.b.c", failurePolicy="Ignore"))
        stored = await api.create(CONFIG_MAPS, config())
        deciding(sim, stored, "admission.mutation.webhook", webhook="add.b.c", paths=["/data"])
        deciding(sim, stored, "admission.mutation.webhook-skipped", webhook="down.b.c")
        await configure(api, VALIDATING_WEBHOOKS, hook("deny.b.c"))
        await refusal(api.delete(CONFIG_MAPS, "x", {"dryRun": ["All"]}))
        assert sim.decisions.count == 2
        await refusal(api.create(CONFIG_MAPS, config("y")))
        deciding(sim, "ConfigMap default/y", "admission.webhook-failed", webhook="deny.b.c")
        listen(sim, "deny.b.c", lambda _: {"allowed": False, "status": {"message": "no"}})
        await refusal(api.patch(CONFIG_MAPS, "x", {"metadata": {"labels": {"a": "b"}}}))
        deciding(sim, stored, "admission.webhook-denied", message="no", verb="update")
        await api.delete(VALIDATING_WEBHOOKS, "c")
        deciding(sim, stored, "admission.outdated", changed="ValidatingWebhookConfiguration c")


async def test_policies_are_named_when_they_change_or_deny(sim: Simulation, boot: Any) -> None:
    name = {"name": "p"}
    common = {"matchConstraints": {"resourceRules": [{**RULE, "operations": ["CREATE"]}]}, "failurePolicy": "Fail"}
    expression = '[JSONPatch{op: "add", path: "/data", value: {"a": "b"}}]'
    mutations = [{"patchType": "JSONPatch", "jsonPatch": {"expression": expression}}]
    async with boot(sim) as api:
        spec = {**common, "mutations": mutations, "reinvocationPolicy": "Never"}
        await api.create(MUTATING_POLICIES, {"metadata": name, "spec": spec})
        await api.create(MUTATING_POLICY_BINDINGS, {"metadata": name, "spec": {"policyName": "p"}})
        deciding(sim, await api.create(CONFIG_MAPS, config()), "admission.mutation.policy", policy="p")
        spec = {**common, "validations": [{"expression": "false", "message": "never"}]}
        await api.create(VALIDATING_POLICIES, {"metadata": name, "spec": spec})
        binding = {"policyName": "p", "validationActions": ["Deny"]}
        await api.create(VALIDATING_POLICY_BINDINGS, {"metadata": name, "spec": binding})
        await refusal(api.create(CONFIG_MAPS, config("y")))
        deciding(sim, "ConfigMap default/y", "admission.policy-denied", policy="p", message="never")


async def test_a_webhook_rejection_is_outdated_when_the_namespace_is_excluded(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await configure(api, VALIDATING_WEBHOOKS, hook("down.b.c", namespaceSelector=NOT_EXCLUDED))
        await refusal(api.create(CONFIG_MAPS, config()))
        await api.patch(NAMESPACES, "default", {"metadata": {"labels": {"team": "a"}}})
        deciding(sim, "ConfigMap default/x", "admission.webhook-failed")
        await api.patch(NAMESPACES, "default", {"metadata": {"labels": {"excluded": "true"}}})
        deciding(sim, "ConfigMap default/x", "admission.outdated", changed="Namespace default")


@pytest.mark.parametrize("is_mutating", [False, True])
async def test_a_policy_rejection_follows_the_parameters_the_policy_and_the_namespace(
    sim: Simulation, boot: Any, is_mutating: bool
) -> None:
    spec: Object = {
        "matchConstraints": {"resourceRules": [{**RULE, "operations": ["CREATE"], "resources": ["pods"]}]},
        "paramKind": {"apiVersion": "v1", "kind": "ConfigMap"},
    }
    binding: Object = {
        "policyName": "p",
        "paramRef": {"name": "x", "parameterNotFoundAction": "Deny"},
        "matchResources": {"namespaceSelector": NOT_EXCLUDED},
    }
    if is_mutating:
        policies, bindings = MUTATING_POLICIES, MUTATING_POLICY_BINDINGS
        failing = {"patchType": "JSONPatch", "jsonPatch": {"expression": '[JSONPatch{op: "remove", path: "/a"}]'}}
        spec |= {"mutations": [failing], "reinvocationPolicy": "Never"}
    else:
        policies, bindings = VALIDATING_POLICIES, VALIDATING_POLICY_BINDINGS
        spec["validations"] = [{"expression": "false"}]
        binding["validationActions"] = ["Deny"]
    async with boot(sim) as api:
        await api.create(policies, {"metadata": {"name": "p"}, "spec": spec})
        await api.create(bindings, {"metadata": {"name": "p"}, "spec": binding})
        await refusal(api.pod())
        await api.create(CONFIG_MAPS, config())
        deciding(sim, WEB, "admission.outdated", changed="ConfigMap default/x")
        await refusal(api.pod())
        await api.patch(policies, "p", {"spec": {"paramKind": None}})
        deciding(sim, WEB, "admission.outdated", changed=f"{policies.kind} p")
        await refusal(api.pod())
        await api.patch(NAMESPACES, "default", {"metadata": {"labels": {"excluded": "true"}}})
        deciding(sim, WEB, "admission.outdated", changed="Namespace default")


async def test_a_rejection_for_missing_requests_is_outdated_by_a_limit_range(sim: Simulation, boot: Any) -> None:
    limit_range = {"metadata": {"name": "r"}, "spec": {"limits": [{"type": "Container", "max": {"cpu": "1"}}]}}
    async with boot(sim) as api:
        await quota(api, {"requests.cpu": "2"})
        await refusal(api.pod())
        await api.create(LIMIT_RANGES, limit_range, namespace="kube-system")
        deciding(sim, WEB, "admission.quota-unspecified")
        await api.create(LIMIT_RANGES, limit_range)
        deciding(sim, WEB, "admission.outdated", changed="LimitRange default/r")


async def test_a_flood_of_rejected_requests_records_a_bounded_number_of_decisions(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        for number in range(BURST + 20):
            with pytest.raises(ApiError):
                await api.create(CONFIG_MAPS, config(f"Invalid_{number}"))
        assert sim.decisions.count == BURST
        await asyncio.sleep(1)
        await refusal(api.create(CONFIG_MAPS, config("Later")))
        deciding(sim, "ConfigMap default/Later", "admission.invalid")


# -- deletion -----------------------------------------------------------------------------------------------


async def test_a_terminating_pod_waits_for_its_kubelet_and_then_for_its_finalizers(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.pod(node="n1")
        await api.patch(PODS, "web", {"metadata": {"finalizers": ["a.io/x", "a.io/y"]}})
        await api.delete(PODS, "web", dry_run=True)
        assert not sim.decisions.count
        await api.delete(PODS, "web")
        record = deciding(sim, WEB, "deletion.awaits-kubelet-and-finalizers", node="n1", grace=30)
        assert record.decision.waits_for == ("Node n1",)
        await api.delete(PODS, "web", {"gracePeriodSeconds": 0})
        await api.patch(PODS, "web", {"metadata": {"finalizers": ["a.io/y"]}})
        deciding(sim, WEB, "deletion.awaits-finalizers", finalizers=["a.io/y"])
        await api.patch(PODS, "web", {"metadata": {"finalizers": None}})
        deciding(sim, WEB, "deletion.finalized", client="test")


async def test_a_graceful_deletion_ends_with_a_second_delete(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.pod(node="n1")
        await api.delete(PODS, "web", {"gracePeriodSeconds": 5})
        deciding(sim, WEB, "deletion.awaits-kubelet", node="n1", grace=5)
        await api.delete(PODS, "web", {"gracePeriodSeconds": 0})
        deciding(sim, WEB, "deletion.confirmed", client="test")


async def test_a_denied_deletecollection_is_recorded_for_the_denied_object(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        stored = await api.create(CONFIG_MAPS, {"metadata": owned_pod()["metadata"]})
        listen(sim, "deny.b.c", lambda _: {"allowed": False, "status": {"message": "no"}})
        await configure(api, VALIDATING_WEBHOOKS, hook("deny.b.c"))
        await refusal(api.call("deletecollection", CONFIG_MAPS))
        deciding(sim, stored, "admission.webhook-denied", verb="delete", target=f"ConfigMap {stored.name}")
        assert sim.decisions.count == 1
