"""The decisions of the HorizontalPodAutoscaler controller."""

import pytest

from kubesim.api.resources import DEPLOYMENTS, HORIZONTAL_POD_AUTOSCALERS, PODS
from tests.controllers.horizontal_pod_autoscaler.test_controller import (
    CONTROLLERS,
    autoscaler,
    with_metrics,
    world_with_pods,
)
from tests.controllers.workload_world import World, deployment
from tests.decided import deciding

HPA = "HorizontalPodAutoscaler default/web"
TARGET = "Deployment default/web"
NO_SCALE_UP = {"scaleUp": {"selectPolicy": "Disabled"}}
AVERAGE = [{"type": "Resource", "resource": {"name": "cpu", "target": {"type": "AverageValue", "averageValue": "14m"}}}]


@pytest.mark.parametrize(
    ("cpu", "spec", "rule", "values"),
    [
        ("80m", {}, "hpa.scale", {"pods": 2, "usage": "80%", "target_value": "50%", "exact": 3.2, "replicas": 4}),
        ("10m", {"metrics": AVERAGE}, "hpa.steady", {"usage": "10m", "target_value": "14m", "exact": 1.43}),
        ("54m", {}, "hpa.tolerance", {"ratio": 1.08, "tolerance": 0.1}),
        ("200m", {}, "hpa.scale-limited", {"recommended": 8, "replicas": 4, "limit": "the scaling rate limit"}),
        ("80m", {"maxReplicas": 2}, "hpa.max-replicas", {"recommended": 4, "current": 2}),
        ("10m", {"minReplicas": 2}, "hpa.min-replicas", {"recommended": 1, "current": 2, "lowest": 1}),
        ("80m", {"behavior": NO_SCALE_UP}, "hpa.rate-limited", {"direction": "scaleUp"}),
        ("10m", {"minReplicas": 3}, "hpa.out-of-range", {"current": 2, "replicas": 3}),
    ],
)
async def test_the_hpa_and_its_target_get_the_rule_and_its_numbers(sim, cpu, spec, rule, values):
    async with World(sim, CONTROLLERS) as world:
        with_metrics(world, cpu)
        await world_with_pods(world, deployment)
        await world.client.create(HORIZONTAL_POD_AUTOSCALERS, autoscaler(**spec))
        await world.run_for(1)
        deciding(sim, HPA, rule, target="Deployment web", **values)
        deciding(sim, TARGET, rule, hpa="web", **values)


@pytest.mark.parametrize(
    ("spec", "window"), [({}, 300), ({"behavior": {"scaleDown": {"stabilizationWindowSeconds": 60}}}, 60)]
)
async def test_the_scale_down_comes_when_the_stabilization_window_has_ended(sim, spec, window):
    async with World(sim, CONTROLLERS) as world:
        with_metrics(world, "10m")
        await world_with_pods(world, deployment)
        await world.client.create(HORIZONTAL_POD_AUTOSCALERS, autoscaler(**spec))
        await world.run_for(16)
        record = deciding(sim, HPA, "hpa.stabilized", recommended=1, window_seconds=window)
        await world.run_for(record.until_ns / 1e9 - sim.clock.now() - 1)
        assert deciding(sim, HPA, "hpa.stabilized") is record
        await world.run_for(2)
        deciding(sim, HPA, "hpa.scale", replicas=1)


async def test_the_next_step_comes_when_the_period_of_the_policy_has_ended(sim):
    behavior = {"scaleUp": {"policies": [{"type": "Pods", "value": 1, "periodSeconds": 100}]}}
    async with World(sim, CONTROLLERS) as world:
        with_metrics(world, "200m")
        await world_with_pods(world, deployment)
        await world.client.create(HORIZONTAL_POD_AUTOSCALERS, autoscaler(behavior=behavior))
        await world.run_for(61)
        record = deciding(sim, HPA, "hpa.rate-limited", current=3)
        await world.run_for(record.until_ns / 1e9 - sim.clock.now() - 1)
        deciding(sim, HPA, "hpa.rate-limited", current=3)
        await world.run_for(2)
        deciding(sim, HPA, "hpa.scale-limited", replicas=4)


async def test_an_unready_pod_makes_a_scale_up_uncertain(sim):
    async with World(sim, CONTROLLERS) as world:
        with_metrics(world, "80m")
        await world_with_pods(world, deployment)
        await world.run_for(1)
        await world.nodes.write(world.all(PODS)[0], {"phase": "Pending"})
        await world.client.create(HORIZONTAL_POD_AUTOSCALERS, autoscaler())
        await world.run_for(16)
        deciding(sim, HPA, "hpa.uncertain", assumed=1, usage="80%")


async def test_the_hpa_says_why_it_cannot_scale(sim):
    async with World(sim, CONTROLLERS) as world:
        with_metrics(world, "80m")
        await world.client.create(HORIZONTAL_POD_AUTOSCALERS, autoscaler())
        await world.run_for(16)
        deciding(sim, HPA, "hpa.scale-failed", verb="read")
        await world.client.create(DEPLOYMENTS, deployment(0))
        await world.run_for(15)
        deciding(sim, HPA, "hpa.disabled")
        await world.change(replicas=1)
        await world.run_for(15)
        deciding(sim, HPA, "hpa.metrics-failed")  # Requests are checked only when a Pod has usable metrics.
        (pod,) = world.all(PODS)
        await world.nodes.write(pod, {"startTime": "2024-01-13T08:00:00Z"})
        await world.run_for(15)
        deciding(sim, HPA, "hpa.missing-request", resource="cpu")
        await world.client.create(HORIZONTAL_POD_AUTOSCALERS, autoscaler("second"))
        await world.run_for(31)
        deciding(sim, HPA, "hpa.invalid-selector")
        await world.client.delete(HORIZONTAL_POD_AUTOSCALERS, "web", "default")
        await world.run_for(1)
        deciding(sim, TARGET, "hpa.released", hpa="web")
