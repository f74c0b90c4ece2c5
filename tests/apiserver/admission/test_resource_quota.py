"""ResourceQuotas: what admission charges and rejects, and how quotas are validated."""

import asyncio
from typing import Any

import pytest

from kubesim.api.errors import ForbiddenError, InvalidError
from kubesim.api.resources import PERSISTENT_VOLUME_CLAIMS, PODS, RESOURCE_QUOTAS, SECRETS, SERVICES
from kubesim.api.stored import Object
from kubesim.api.wire import STRATEGIC_MERGE_PATCH
from kubesim.sim import Simulation


async def quota(api: Any, hard: Object, used: Object | None = None, name: str = "q", **spec: Any) -> None:
    """A quota that its controller has seen: nothing is used unless said."""
    made = await api.create(RESOURCE_QUOTAS, {"metadata": {"name": name}, "spec": {"hard": hard, **spec}})
    status = {"hard": hard, "used": {**dict.fromkeys(hard, "0"), **(used or {})}}
    await api.update(RESOURCE_QUOTAS, {**made.object, "status": status}, subresource="status")


async def used(api: Any) -> Object:
    status: Object = (await api.get(RESOURCE_QUOTAS, "q")).object["status"]["used"]
    return status


async def refusal(api: Any, resource: Any, obj: Object) -> str:
    with pytest.raises(ForbiddenError) as refused:
        await api.create(resource, obj)
    return str(refused.value)


def pod(name: str, requests: Object | None = None, **spec: Any) -> Object:
    container = {"name": "c", "image": "i", **({"resources": {"requests": requests}} if requests else {})}
    return {"metadata": {"name": name}, "spec": {"containers": [container], **spec}}


async def test_a_create_is_charged_at_once_and_rejected_over_the_quota(sim: Simulation, boot: Any) -> None:
    """Admission writes the usage itself, so two concurrent requests cannot both take the last of the quota."""
    async with boot(sim) as api:
        await api.account()
        await quota(api, {"pods": "2", "requests.cpu": "500m"})
        await api.create(PODS, pod("a", {"cpu": "200m"}))
        assert await used(api) == {"pods": "1", "requests.cpu": "200m"}
        assert await refusal(api, PODS, pod("b", {"cpu": "400m"})) == (
            'pods "b" is forbidden: exceeded quota: q, requested: requests.cpu=400m, used: requests.cpu=200m, '
            "limited: requests.cpu=500m"
        )
        assert await used(api) == {"pods": "1", "requests.cpu": "200m"}


async def test_a_container_must_specify_the_resources_that_a_quota_tracks(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.account()
        await quota(api, {"limits.cpu": "2", "requests.memory": "1Gi"})
        assert await refusal(api, PODS, pod("a")) == (
            'pods "a" is forbidden: failed quota: q: must specify limits.cpu for: c; requests.memory for: c'
        )


async def test_a_dry_run_is_refused_but_never_charged(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await quota(api, {"secrets": "1"})
        secret = {"metadata": {"name": "a"}}
        await api.create(SECRETS, secret, dry_run=True)
        assert await used(api) == {"secrets": "0"}
        await api.create(SECRETS, secret)
        with pytest.raises(ForbiddenError):
            await api.create(SECRETS, {"metadata": {"name": "b"}}, dry_run=True)


async def test_a_quota_without_a_status_limits_nothing_yet(sim: Simulation, boot: Any) -> None:
    """Until the controller writes the status, nothing is enforced. A status without usage rejects requests."""
    async with boot(sim) as api:
        await api.create(RESOURCE_QUOTAS, {"metadata": {"name": "q"}, "spec": {"hard": {"secrets": "0"}}})
        await api.create(SECRETS, {"metadata": {"name": "a"}})
        known = (await api.get(RESOURCE_QUOTAS, "q")).object
        await api.update(RESOURCE_QUOTAS, {**known, "status": {"hard": {"secrets": "0"}}}, subresource="status")
        assert await refusal(api, SECRETS, {"metadata": {"name": "b"}}) == (
            'secrets "b" is forbidden: status unknown for quota: q, resources: secrets'
        )


async def test_a_service_that_becomes_a_node_port_is_charged_the_difference(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await quota(api, {"services": "1", "services.nodeports": "0"})
        spec = {"ports": [{"port": 80}], "selector": {"a": "b"}}
        await api.create(SERVICES, {"metadata": {"name": "s"}, "spec": spec})
        with pytest.raises(ForbiddenError) as refused:
            await api.patch(SERVICES, "s", {"spec": {"type": "NodePort"}})
        assert str(refused.value) == (
            'services "s" is forbidden: exceeded quota: q, requested: services.nodeports=1, '
            "used: services.nodeports=0, limited: services.nodeports=0"
        )


async def test_quota_scopes_select_pods(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.account()
        await quota(api, {"pods": "1"}, scopes=["BestEffort"])
        await api.create(PODS, pod("modest", {"cpu": "1m"}))
        await api.create(PODS, pod("greedy"))
        assert await used(api) == {"pods": "1"}
        assert "exceeded quota: q" in await refusal(api, PODS, pod("more"))


async def test_storage_is_counted_in_total_and_per_storage_class(sim: Simulation, boot: Any) -> None:
    gold = "gold.storageclass.storage.k8s.io/requests.storage"
    async with boot(sim) as api:
        await quota(api, {"requests.storage": "10Gi", gold: "2Gi"})
        resources = {"requests": {"storage": "3Gi"}}
        spec: Object = {"accessModes": ["ReadWriteOnce"], "resources": resources}
        await api.create(PERSISTENT_VOLUME_CLAIMS, {"metadata": {"name": "plain"}, "spec": spec})
        assert await used(api) == {"requests.storage": "3Gi", gold: "0"}
        dear = {"metadata": {"name": "dear"}, "spec": {**spec, "storageClassName": "gold"}}
        assert f"requested: {gold}=3Gi, used: {gold}=0, limited: {gold}=2Gi" in await refusal(
            api, PERSISTENT_VOLUME_CLAIMS, dear
        )


@pytest.mark.parametrize(
    ("spec", "problem"),
    [
        ({"hard": {"bogus": "1"}}, 'spec.hard[bogus]: Invalid value: "bogus": must be a standard resource for quota'),
        ({"hard": {"pods": "-1"}}, 'spec.hard[pods]: Invalid value: "-1": must be greater than or equal to 0'),
        ({"hard": {"pods": "1500m"}}, 'spec.hard[pods]: Invalid value: "1500m": must be an integer'),
        ({"hard": {"pods": "1"}, "scopes": ["Bogus"]}, 'spec.scopes: Invalid value: ["Bogus"]: unsupported scope'),
        (
            {"hard": {"cpu": "1"}, "scopes": ["BestEffort"]},
            'spec.scopes: Invalid value: ["BestEffort"]: unsupported scope applied to resource',
        ),
        (
            {"hard": {"pods": "1"}, "scopes": ["Terminating", "NotTerminating"]},
            'spec.scopes: Invalid value: ["Terminating","NotTerminating"]: conflicting scopes',
        ),
        (
            {"hard": {"pods": "1"}, "scopeSelector": {"matchExpressions": [
                {"scopeName": "PriorityClass", "operator": "In"}]}},
            "spec.scopeSelector.matchExpressions.values: Required value: must be at least one value when `operator` is "
            "'In' or 'NotIn' for scope selector",
        ),
    ],
)  # fmt: skip
async def test_an_invalid_quota_is_rejected(sim: Simulation, boot: Any, spec: Object, problem: str) -> None:
    async with boot(sim) as api:
        with pytest.raises(InvalidError) as refused:
            await api.create(RESOURCE_QUOTAS, {"metadata": {"name": "bad"}, "spec": spec})
        assert problem in str(refused.value)


async def test_quota_scopes_are_immutable(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await quota(api, {"pods": "1"})
        with pytest.raises(InvalidError) as refused:
            await api.patch(RESOURCE_QUOTAS, "q", {"spec": {"scopes": ["BestEffort"]}})
        assert str(refused.value).endswith('spec.scopes: Invalid value: ["BestEffort"]: field is immutable')


@pytest.mark.parametrize("names", [["q"], ["q", "r"]])
async def test_concurrent_creates_are_each_charged_once(
    sim: Simulation, boot: Any, monkeypatch: pytest.MonkeyPatch, names: list[str]
) -> None:
    async with boot(sim) as api:
        for name in names:
            await quota(api, {"secrets": "8"}, name=name)
        storage = api.server.registries["", "resourcequotas"].storage
        update = storage.update

        async def slow_update(*arguments: Any) -> Any:
            await asyncio.sleep(0.01)
            return await update(*arguments)

        monkeypatch.setattr(storage, "update", slow_update)
        await asyncio.gather(*(api.create(SECRETS, {"metadata": {"name": f"s{index}"}}) for index in range(8)))
        assert await used(api) == {"secrets": "8"}


async def test_a_conflict_on_one_quota_does_not_charge_another_twice(
    sim: Simulation, boot: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with boot(sim) as api:
        for name in ("q", "r"):
            await quota(api, {"secrets": "1"}, name=name)
        storage = api.server.registries["", "resourcequotas"].storage

        async def update_after_another_writer(*arguments: Any) -> Any:
            monkeypatch.undo()
            await api.patch(RESOURCE_QUOTAS, "r", {"metadata": {"labels": {"a": "b"}}})
            return await storage.update(*arguments)

        monkeypatch.setattr(storage, "update", update_after_another_writer)
        await api.create(SECRETS, {"metadata": {"name": "a"}})
        assert await used(api) == {"secrets": "1"}


async def test_a_pod_with_pod_level_resources_need_not_specify_the_others(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.account()
        await quota(api, {"limits.cpu": "2", "requests.memory": "1Gi"})
        await api.create(PODS, pod("a", resources={"requests": {"memory": "1Mi"}}))
        assert "must specify" in await refusal(api, PODS, pod("b", resources={}))


async def test_the_best_effort_scope_follows_the_qos_class(sim: Simulation, boot: Any) -> None:
    """Empty Pod-level resources do not replace those of the containers."""
    async with boot(sim) as api:
        await api.account()
        await quota(api, {"pods": "1"}, scopes=["BestEffort"])
        await api.create(PODS, pod("a", {"cpu": "1"}, resources={}))
        assert await used(api) == {"pods": "0"}
        await api.create(PODS, pod("b", resources={}))
        assert await used(api) == {"pods": "1"}


async def test_a_pod_uses_its_old_requests_until_the_kubelet_has_resized_it(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.account()
        await quota(api, {"cpu": "2"})
        await api.create(PODS, pod("a", {"cpu": "2"}))
        status = {"containerStatuses": [{"name": "c", "resources": {"requests": {"cpu": "2"}}}]}
        await api.patch(PODS, "a", {"status": status}, subresource="status")
        for cpu in ("1", "2"):
            await api.patch(PODS, "a", pod("a", {"cpu": cpu}), STRATEGIC_MERGE_PATCH, subresource="resize")
        assert await used(api) == {"cpu": "2"}


def claim(storage: str, **spec: Any) -> Object:
    resources = {"requests": {"storage": storage}}
    return {"metadata": {"name": "c"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": resources, **spec}}


async def test_storage_is_charged_in_whole_bytes(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await quota(api, {"requests.storage": "10Gi"})
        await api.create(PERSISTENT_VOLUME_CLAIMS, claim("0.1Gi"))
        assert await used(api) == {"requests.storage": "107374183"}


async def test_one_unlisted_attributes_class_satisfies_not_in(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        scope = {"scopeName": "VolumeAttributesClass", "operator": "NotIn", "values": ["slow"]}
        await quota(api, {"persistentvolumeclaims": "0"}, scopeSelector={"matchExpressions": [scope]})
        await api.create(PERSISTENT_VOLUME_CLAIMS, claim("1Gi", volumeAttributesClassName="slow"))
        status = {"phase": "Bound", "currentVolumeAttributesClassName": "slow"}
        await api.patch(PERSISTENT_VOLUME_CLAIMS, "c", {"status": status}, subresource="status")
        with pytest.raises(ForbiddenError, match="exceeded quota"):
            await api.patch(PERSISTENT_VOLUME_CLAIMS, "c", {"spec": {"volumeAttributesClassName": "fast"}})


async def test_an_empty_storage_class_annotation_overrides_the_field(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        hard = {"gold.storageclass.storage.k8s.io/requests.storage": "0"}
        await quota(api, hard)
        body = claim("1Gi", storageClassName="gold")
        body["metadata"]["annotations"] = {"volume.beta.kubernetes.io/storage-class": ""}
        await api.create(PERSISTENT_VOLUME_CLAIMS, body)
        assert await used(api) == hard
