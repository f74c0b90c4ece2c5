"""The trace of requests and watches, and the steps that the picture builds from it."""

import asyncio
from typing import Any

import msgspec
import pytest

from kubesim.api import json_codec
from kubesim.api.errors import ApiError
from kubesim.api.resources import CONFIG_MAPS, LEASES, MUTATING_WEBHOOKS, PODS, ROLE_BINDINGS, ROLES, SECRETS
from kubesim.api.stored import Object
from kubesim.api.wire import BearerToken, ClientCertificate, Options, Request
from kubesim.apiserver.request_progress import REQUEST, WATCHES, describe_changes
from kubesim.apiserver.request_tracer import BURST
from kubesim.presentation.picture.apiserver import ApiServerBuilder, step_of
from kubesim.sim import Simulation
from tests.apiserver.admission.test_resource_quota import pod, quota
from tests.apiserver.admission.test_webhooks import RULE, config, configure, hook, listen, patch, refusal

JANE = ClientCertificate("jane")


def traced(sim: Simulation, event: str = REQUEST) -> list[Object]:
    return [json_codec.loads(json_codec.dumps(record.fields)) for record in sim.trace.records if record.event == event]


async def last_step(sim: Simulation) -> Object:
    await asyncio.sleep(0.001)
    step: Object = msgspec.to_builtins(step_of(traced(sim)[-1]))
    return step


def states(step: Object) -> dict[str, str]:
    return {name: stage.get("state", "passed") for name, stage in step["data"]["stages"].items()}


def watch_pods(api: Any, client: str, selector: str = "") -> Any:
    options = Options(field_selector=selector)
    return api.server.watch(Request("watch", PODS, options=options, credential=api.credential, user_agent=client))


async def test_nothing_is_traced_without_a_viewer(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await watch_pods(api, "scheduler")
        await api.pod()
        await refusal(api.get(PODS, "web", credential=JANE))
        await asyncio.sleep(1)
        assert traced(sim) + traced(sim, WATCHES) == []


async def test_a_create_passes_every_stage_and_reaches_the_matching_watchers(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await quota(api, {"pods": "2"})
        await watch_pods(api, "scheduler")
        for node in ("n1", "n2"):
            await watch_pods(api, f"kubelet/{node}", f"spec.nodeName={node}")
        sim.trace.enable_details((REQUEST, WATCHES))
        stored = await api.pod(node="n2")
        step = await last_step(sim)
        stages = step["data"]["stages"]
        assert states(step) == dict.fromkeys(stages, "passed") | {"mutating": "changed"}
        assert list(stages) == ["authentication", "authorization", "mutating", "validation", "validating", "storage"]
        changes = {plugin: done for plugin, *done in stages["mutating"]["plugins"]}
        assert list(changes) == ["ServiceAccount", "Priority", "DefaultTolerationSeconds"]
        assert "spec.priority = 0" in changes["Priority"]
        assert stages["validating"]["plugins"] == [["ResourceQuota", "q now uses pods 1 of 2"]]
        assert step["revisions"] == [stored.revision - 1, stored.revision]
        assert (step["data"]["path"], step["data"]["status"]) == ("/api/v1/namespaces/default/pods", "201 Created")
        assert (step["data"]["event"], step["data"]["receivers"]) == ("ADDED Pod", {"scheduler": "", "kubelet": "n2"})


STALE = {"metadata": {"resourceVersion": "1"}}


@pytest.mark.parametrize(
    ("send", "stage", "status"),
    [
        (lambda api: api.get(PODS, "web", credential=BearerToken("x")), "authentication", "401 Unauthorized"),
        (lambda api: api.get(PODS, "web", credential=JANE), "authorization", "403 Forbidden"),
        (lambda api: api.create(PODS, {"spec": 1}), "decoding", "400 BadRequest"),
        (lambda api: api.pod("a", serviceAccountName="x"), "mutating", "403 Forbidden"),
        (lambda api: api.pod("A"), "validation", "422 Invalid"),
        (lambda api: api.patch(PODS, "web", {"spec": {"hostname": "a"}}), "validation", "422 Invalid"),
        (lambda api: api.create(CONFIG_MAPS, config()), "validating", "403 Forbidden"),
        (lambda api: api.pod(), "storage", "409 AlreadyExists"),
        (lambda api: api.patch(PODS, "web", STALE), "storage", "409 Conflict"),
        (lambda api: api.delete(PODS, "other"), "storage", "404 NotFound"),
    ],
)
async def test_a_rejection_is_shown_at_its_stage(
    sim: Simulation, boot: Any, send: Any, stage: str, status: str
) -> None:
    async with boot(sim) as api:
        await api.pod()
        await quota(api, {"configmaps": "0"})
        sim.trace.enable_details((REQUEST,))
        error = await refusal(send(api))
        step = await last_step(sim)
        assert [name for name, state in states(step).items() if state == "refused"] == [stage]
        assert ("storage" in states(step)) == (stage == "storage")
        assert (step["data"]["status"], step["data"]["stages"][stage]["text"]) == (status, error.message)


async def test_an_allowed_read_names_its_binding_and_routine_requests_are_left_out(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        rule = {"apiGroups": [""], "resources": ["pods"], "verbs": ["list"]}
        await api.create(ROLES, {"metadata": {"name": "reader"}, "rules": [rule]})
        grant = {"roleRef": {"kind": "Role", "name": "reader"}, "subjects": [{"kind": "User", "name": "jane"}]}
        await api.create(ROLE_BINDINGS, {"metadata": {"name": "readers"}, **grant})
        await asyncio.sleep(0.1)
        sim.trace.enable_details((REQUEST,))
        await api.list(PODS)
        await api.create(LEASES, {"metadata": {"name": "leader"}})
        await api.list(PODS, namespace="default", credential=JANE)
        stages = (await last_step(sim))["data"]["stages"]
        assert len(traced(sim)) == 1
        assert stages["authorization"]["text"] == "RBAC: RoleBinding readers grants Role reader"
        assert list(stages) == ["authentication", "authorization", "storage"]


async def test_the_values_of_a_secret_are_not_traced(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        listen(sim, "a.b.c", lambda _: patch({"op": "add", "path": "/data", "value": {"key": "c2VjcmV0"}}))
        await configure(api, MUTATING_WEBHOOKS, hook("a.b.c", rules=[{**RULE, "resources": ["secrets"]}]))
        sim.trace.enable_details((REQUEST,))
        await api.create(SECRETS, {"metadata": {"name": "s"}})
        plugins = (await last_step(sim))["data"]["stages"]["mutating"]["plugins"]
        assert plugins == [["MutatingAdmissionWebhook", "called a.b.c", "data.key changed"]]


async def test_requests_that_write_nothing_are_limited(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.account()
        sim.trace.enable_details((REQUEST,))
        for _ in range(BURST + 10):
            with pytest.raises(ApiError):
                await api.get(PODS, "web", credential=JANE)
        await api.create(PODS, pod("web"))
        assert (await last_step(sim))["data"]["status"] == "201 Created"
        assert len(traced(sim)) == BURST + 1


async def test_the_watchers_are_listed_at_the_start_and_when_they_change(sim: Simulation, boot: Any) -> None:
    builder = ApiServerBuilder()
    sim.trace.subscribe(builder.on_record)
    kubelets = {"client": "kubelet", "count": 2, "selector": "spec.nodeName=NODE"}
    async with boot(sim) as api:
        for node in ("n1", "n2"):
            await watch_pods(api, f"kubelet/{node}", f"spec.nodeName={node}")
        await watch_pods(api, "observer")
        scheduler = await watch_pods(api, "scheduler")
        sim.trace.enable_details((WATCHES,))
        assert builder.take_updates()[0] == {"watch/pods": [kubelets, {"client": "scheduler", "count": 1}]}
        scheduler.close()
        scheduler = await watch_pods(api, "scheduler")
        await asyncio.sleep(1)
        assert len(traced(sim, WATCHES)) == 1
        scheduler.close()
        await asyncio.sleep(1)
        assert builder.take_updates()[0] == {"watch/pods": [kubelets]}
    await asyncio.sleep(1)
    assert builder.take_updates()[0] == {"watch/pods": None}


def test_changes_name_their_fields() -> None:
    old = {"a": 1, "gone": 2, "items": [{"x": 1}], "names": ["a", "b"]}
    new = {"a": 1, "b": {"c": "d"}, "items": [{"x": 2}], "names": ["c"], "volumes": [{"name": "data"}]}
    changes = ["b.c = d", "items[0].x = 2", "names = [c]", "volumes += data", "gone removed"]
    assert list(describe_changes(old, new, redacts=False)) == changes


async def test_the_error_of_a_patch_does_not_reveal_a_secret(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(SECRETS, {"metadata": {"name": "s"}, "data": {"key": "c2VjcmV0"}})
        sim.trace.enable_details((REQUEST,))
        error = await refusal(api.patch(SECRETS, "s", {"data": {"other": "not base64"}}))
        assert "c2VjcmV0" in error.message
        assert "c2VjcmV0" not in traced(sim)[-1]["message"]
        assert "illegal base64" in traced(sim)[-1]["message"]
