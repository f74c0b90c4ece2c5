"""An HPA with minReplicas 0 scales its target to zero, and wakes only a target that it has scaled to zero itself."""

import pytest

from kubesim.api.resources import HORIZONTAL_POD_AUTOSCALERS as HPAS
from tests.controllers.horizontal_pod_autoscaler.test_scale import CONTROLLERS, autoscale, status_of
from tests.controllers.requests import patch
from tests.decided import deciding

HPA = "HorizontalPodAutoscaler default/web"
AT_ONCE = {"scaleDown": {"stabilizationWindowSeconds": 0}}


def queue_metric(**target):
    return [{"type": "External", "external": {"metric": {"name": "queue"}, "target": target}}]


async def scale_to_zero(cluster, **spec):
    """Returns at 2 s, when the target's last Pod is gone."""
    await cluster.pod("a", ready="True")
    herds = await autoscale(cluster, 1, 0, **({"minReplicas": 0, "behavior": AT_ONCE} | spec))
    await cluster.at(2)
    await patch(cluster, herds, "herd", {"status": {"size": 0}})
    return herds


async def size_of(cluster, herds):
    return (await cluster.get(herds, "herd"))["spec"].get("size", 0)


async def test_an_idle_target_is_scaled_to_zero_after_the_stabilization_window(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        herds = await autoscale(cluster, 1, 0, minReplicas=0)
        await cluster.at(320)
        assert cluster.sent("update", herds) == [301]
        assert await cluster.events() == [("web", "Normal", "New size: 0; reason: All metrics below target", 1)]
        status = await status_of(cluster)
        assert (status["ScaledToZero"], status["ScalingActive"]) == ("ScaledToZero", "ValidMetricFound")
        deciding(sim, HPA, "hpa.at-zero", usage="0")


@pytest.mark.parametrize(
    ("target", "queue", "replicas"),
    [
        ({"type": "AverageValue", "averageValue": "10"}, 25, 3),
        ({"type": "Value", "value": "10"}, 25, 3),
        ({"type": "Value", "value": "10"}, 10, 1),  # The tolerance does not keep the target at zero.
        ({"type": "AverageValue", "averageValue": "10"}, 10, 1),
    ],
)
async def test_a_metric_above_zero_wakes_the_target(sim, plane, target, queue, replicas):
    async with plane(sim, CONTROLLERS) as cluster:
        herds = await scale_to_zero(cluster, metrics=queue_metric(**target))
        assert await size_of(cluster, herds) == 0
        cluster.queue = queue
        await cluster.at(17)
        assert await size_of(cluster, herds) == replicas
        assert (await status_of(cluster))["ScaledToZero"] == "NotScaledToZero"
        deciding(sim, HPA, "hpa.scale", is_zero=True, pods=1, exact=queue / 10)


async def test_a_target_that_a_user_has_scaled_to_zero_stays_there(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        herds = await autoscale(cluster, 1, 3, minReplicas=0)
        await cluster.at(2)
        await patch(cluster, herds, "herd", {"spec": {"size": 0}})
        await cluster.at(50)
        assert await size_of(cluster, herds) == 0
        assert (await status_of(cluster))["ScalingActive"] == "ScalingDisabled"
        deciding(sim, HPA, "hpa.disabled")


async def test_a_higher_min_replicas_wakes_the_target_despite_the_scaling_policies(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        herds = await scale_to_zero(cluster)
        await patch(cluster, HPAS, "web", {"spec": {"minReplicas": 6}})
        await cluster.at(3)
        assert await size_of(cluster, herds) == 6
        assert (await cluster.events())[-1][
            2
        ] == "New size: 6; reason: Current number of replicas below Spec.MinReplicas"
        deciding(sim, HPA, "hpa.scale-limited", limit="minReplicas")


async def test_a_percent_policy_alone_never_wakes_the_target(sim, plane):
    scale_up = {"policies": [{"type": "Percent", "value": 100, "periodSeconds": 15}]}
    async with plane(sim, CONTROLLERS) as cluster:
        herds = await scale_to_zero(cluster, behavior=AT_ONCE | {"scaleUp": scale_up})
        cluster.queue = 3
        await cluster.at(100)
        assert await size_of(cluster, herds) == 0
        assert deciding(sim, HPA, "hpa.rate-limited", is_zero=True).decision.wait_seconds is None


async def test_min_replicas_can_be_lowered_to_zero_with_an_external_metric(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await autoscale(cluster, 1, 0, minReplicas=1)
        await cluster.at(2)
        deciding(sim, HPA, "hpa.min-replicas", lowest=0, can_lower=True)
