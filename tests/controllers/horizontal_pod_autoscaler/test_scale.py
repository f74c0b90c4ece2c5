"""How the HPA controller reads and writes the scale subresource, here that of a custom resource."""

import pytest

from kubesim.api.errors import ConflictError
from kubesim.api.extension import external_metric
from kubesim.api.resources import HORIZONTAL_POD_AUTOSCALERS as HPAS
from kubesim.api.stored import Stored
from kubesim.api.wire import Response
from kubesim.controllers.horizontal_pod_autoscaler import HorizontalPodAutoscalerController
from tests.controllers.requests import create, define_scalable_kind, delete, patch
from tests.decided import deciding

CONTROLLERS = (HorizontalPodAutoscalerController,)
TARGET = {"apiVersion": "example.com/v7", "kind": "Herd", "name": "herd"}
METRIC = {"metric": {"name": "queue"}, "target": {"type": "AverageValue", "averageValue": "1"}}
SPEC = {
    "scaleTargetRef": TARGET,
    "minReplicas": 2,
    "maxReplicas": 20,
    "metrics": [{"type": "External", "external": METRIC}],
}


async def autoscale(cluster, size, queue, selector="app=web", **spec):
    """Creates a Herd and, at 1 s, its HPA."""
    herds = await add_herd(cluster, size, queue, selector)
    await create(cluster, HPAS, "web", spec=SPEC | spec)
    return herds


async def add_herd(cluster, size, queue, selector="app=web"):
    """Returns at 1 s. The metric recommends `cluster.queue` replicas."""
    handle = cluster.handle
    cluster.queue = queue

    async def with_metrics(request):
        if request.resource == external_metric("queue"):
            return Response(200, items=(Stored(1, {"metadata": {"name": ""}, "value": str(cluster.queue)}),))
        return await handle(request)

    cluster.handle = with_metrics
    herds = await define_scalable_kind(cluster)
    await create(cluster, herds, "herd", spec={"size": size}, status={"size": 1, "pods": selector})
    await cluster.at(1)
    return herds


async def status_of(cluster):
    status = (await cluster.get(HPAS, "web"))["status"]
    return status | {each["type"]: each["reason"] for each in status["conditions"]}


@pytest.mark.parametrize(
    ("size", "replicas", "reason"),
    [
        (3, 5, "external metric queue(nil) above target"),
        (1, 2, "Current number of replicas below Spec.MinReplicas"),
        (21, 20, "Current number of replicas above Spec.MaxReplicas"),
    ],
)
async def test_a_custom_resource_is_scaled(sim, plane, size, replicas, reason):
    async with plane(sim, CONTROLLERS) as cluster:
        herds = await autoscale(cluster, size, 5)
        await cluster.at(2)
        assert (await cluster.get(herds, "herd"))["spec"]["size"] == replicas
        assert await cluster.events() == [("web", "Normal", f"New size: {replicas}; reason: {reason}", 1)]
        assert (await status_of(cluster))["lastScaleTime"] == "2024-01-13T09:00:01Z"


async def test_a_conflict_is_retried_at_once_but_only_four_times(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        herds = await add_herd(cluster, 3, 5)
        cluster.refuse("update", herds, 5, ConflictError("conflict"))
        cluster.before(
            "update", herds, lambda: cluster.client.merge_patch(herds, "herd", {"spec": {"x": 1}}, "default")
        )
        await create(cluster, HPAS, "web", spec=SPEC)
        await cluster.at(2)
        status = await status_of(cluster)
        assert (status["AbleToScale"], status["currentReplicas"], status["desiredReplicas"]) == (
            "FailedUpdateScale",
            3,
            0,
        )
        assert status["currentMetrics"][0]["external"]["current"] == {"averageValue": "5"}
        assert len(await cluster.events("FailedRescale")) == 1
        deciding(sim, "HorizontalPodAutoscaler default/web", "hpa.scale-failed", verb="update")
        await cluster.at(17)
        assert cluster.sent("update", herds) == [1, 1.01, 1.02, 1.03, 1.04, 16.04, 16.05]
        assert (await cluster.get(herds, "herd"))["spec"]["size"] == 5


@pytest.mark.parametrize(
    ("size", "selector", "reason", "events"),
    [
        (3, "", "InvalidSelector", ["SelectorRequired", "FailedComputeMetricsReplicas"]),
        (3, "a b", "InvalidSelector", ["InvalidSelector", "FailedComputeMetricsReplicas"]),
        (0, "app=web", "ScalingDisabled", []),
    ],
)
async def test_a_target_without_a_selector_or_replicas_is_not_scaled(sim, plane, size, selector, reason, events):
    async with plane(sim, CONTROLLERS) as cluster:
        herds = await autoscale(cluster, size, 5, selector)
        await cluster.at(2)
        status = await status_of(cluster)
        assert (status["ScalingActive"], status.get("currentReplicas", 0)) == (reason, size)
        assert [len(await cluster.events(each)) for each in events] == [1] * len(events)
        assert cluster.sent("update", herds) == []


async def test_two_hpas_for_the_same_pods_stop_until_one_is_deleted(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.pod("a")
        await autoscale(cluster, 5, 5)
        await create(cluster, HPAS, "second", spec=SPEC)
        await cluster.at(17)
        message = "pods by selector app=web are controlled by more than one HPA (e.g. [default/second default/web])"
        assert (await cluster.events("AmbiguousSelector"))[0][2] == message
        await delete(cluster, HPAS, "second")
        await cluster.at(32)
        assert (await status_of(cluster))["ScalingActive"] == "ValidMetricFound"
        writes = cluster.sent("update", HPAS)
        await cluster.at(100)
        assert cluster.sent("update", HPAS) == writes


async def test_an_earlier_recommendation_scales_up_without_a_reason(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        herds = await autoscale(cluster, 2, 9)
        await cluster.at(2)
        cluster.queue = 4
        await cluster.at(17)
        assert (await cluster.events())[-1][2] == "New size: 8; reason: "
        await patch(cluster, HPAS, "web", {"spec": {"behavior": {"scaleDown": {"stabilizationWindowSeconds": 0}}}})
        await cluster.at(18)
        assert (await cluster.events())[-1][2] == "New size: 4; reason: All metrics below target"
        assert cluster.sent("update", herds) == [1, 16, 17]


@pytest.mark.parametrize(("recreated_at", "size"), [(5, 4), (25, 2)])
async def test_recommendations_are_forgotten_at_the_first_sync_without_the_hpa(sim, plane, recreated_at, size):
    async with plane(sim, CONTROLLERS) as cluster:
        herds = await autoscale(cluster, 4, 4)
        await cluster.at(2)
        await delete(cluster, HPAS, "web")
        await patch(cluster, herds, "herd", {"spec": {"size": 2}})
        cluster.queue = 2
        await cluster.at(recreated_at)
        await create(cluster, HPAS, "web", spec=SPEC)
        await cluster.at(60)
        assert (await cluster.get(herds, "herd"))["spec"]["size"] == size


async def test_a_conflict_is_retried_even_if_the_scale_cannot_be_read_again(sim, plane):
    async def conflict():
        cluster.refuse("get", herds)
        await cluster.client.merge_patch(herds, "herd", {"spec": {"x": 1}}, "default")

    async with plane(sim, CONTROLLERS) as cluster:
        herds = await add_herd(cluster, 3, 5)
        cluster.before("update", herds, conflict)
        await create(cluster, HPAS, "web", spec=SPEC)
        await cluster.at(2)
        assert cluster.sent("update", herds) == [1, 1.01, 1.02]
        assert (await cluster.get(herds, "herd"))["spec"]["size"] == 5


@pytest.mark.parametrize(("kind", "size"), [("herd", 5), ("HERD", 3)])
async def test_the_kind_of_the_target_can_be_in_lower_case(sim, plane, kind, size):
    async with plane(sim, CONTROLLERS) as cluster:
        herds = await autoscale(cluster, 3, 5, scaleTargetRef=TARGET | {"kind": kind})
        await cluster.at(2)
        assert (await cluster.get(herds, "herd"))["spec"]["size"] == size


@pytest.mark.parametrize("size", [0, 5])
async def test_an_unchanged_status_is_not_sent_again(sim, plane, size):
    async with plane(sim, CONTROLLERS) as cluster:
        await autoscale(cluster, size, 5)
        await cluster.at(50)
        assert cluster.sent("update", HPAS) == [1]


async def test_an_hpa_that_is_deleted_during_its_sync_does_not_block_another(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.pod("a")
        herds = await autoscale(cluster, 3, 3)
        cluster.before("get", herds, lambda: delete(cluster, HPAS, "web"))
        await cluster.at(20)
        cluster.queue = 5
        await create(cluster, HPAS, "second", spec=SPEC)
        await cluster.at(21)
        assert (await cluster.get(herds, "herd"))["spec"]["size"] == 5


async def test_a_change_to_the_spec_is_synced_at_once_and_a_change_to_the_labels_is_not(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        herds = await autoscale(cluster, 5, 5)
        await cluster.at(5)
        await patch(cluster, HPAS, "web", {"metadata": {"labels": {"a": "b"}}})
        await cluster.at(8)
        assert (await status_of(cluster))["observedGeneration"] == 1
        await patch(cluster, HPAS, "web", {"spec": {"maxReplicas": 9}})
        await cluster.at(32)
        assert (await status_of(cluster))["observedGeneration"] == 2
        assert cluster.sent("get", herds) == [1, 8, 16, 31]


async def test_an_hpa_is_not_synced_until_the_cache_has_its_last_status(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        herds = await autoscale(cluster, 3, 3)
        await cluster.at(10)
        await cluster.freeze_caches(30)
        cluster.queue = 5
        await cluster.at(32)
        deciding(sim, "HorizontalPodAutoscaler default/web", "hpa.stale-cache")
        await cluster.at(47)
        assert cluster.sent("get", herds) == [1, 16, 46]
        assert await cluster.events("FailedUpdateStatus") == []
