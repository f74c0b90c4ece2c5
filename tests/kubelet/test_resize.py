"""In-place Pod resize: when it is applied and when it has to wait."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from kubesim.api.resources import PODS
from kubesim.runtime import Behaviour
from kubesim.sim import Simulation
from tests.decided import deciding

NewWorld = Callable[..., Any]
MI = 1 << 20


def asking(cpu: str, memory: str = "100Mi", **more: Any) -> list[dict[str, Any]]:
    amounts = {"cpu": cpu, "memory": memory}
    return [{"name": "c", "image": "nginx:1.27", "resources": {"requests": amounts, "limits": amounts}, **more}]


def resize(world: Any, name: str, containers: list[dict[str, Any]]) -> None:
    pod = world.pod(name)
    metadata = {**pod["metadata"], "generation": pod["metadata"]["generation"] + 1}
    world.api.put(PODS, {**pod, "metadata": metadata, "spec": {**pod["spec"], "containers": containers}})


def pending(world: Any, name: str) -> dict[str, Any] | None:
    return next((each for each in world.status(name)["conditions"] if each["type"] == "PodResizePending"), None)


def cpu(world: Any, name: str) -> str:
    found: str = world.container(name)["resources"]["requests"]["cpu"]
    return found


async def test_a_pod_is_resized_without_a_restart(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind("web", asking("500m"))
    await world.run_until(5)
    resize(world, "web", asking("1"))
    await world.run_until(6)
    assert (cpu(world, "web"), world.container("web")["restartCount"]) == ("1", 0)
    assert world.container("web")["allocatedResources"]["cpu"] == "1"
    assert pending(world, "web") is None
    told = {reason: message for _, _, reason, message in world.events("web")}
    amounts = {"limits": {"cpu": "1", "memory": "100Mi"}, "requests": {"cpu": "1", "memory": "100Mi"}}
    said = json.dumps({"containers": [{"name": "c", "resources": amounts}], "generation": 2}, separators=(",", ":"))
    assert told["ResizeStarted"] == f"Pod resize started: {said}"
    assert told["ResizeCompleted"] == f"Pod resize completed: {said}"


async def test_a_resize_beyond_the_node_capacity_is_deferred(sim: Simulation, new_world: NewWorld) -> None:
    """The kubelet reports every lack of room as Deferred. Rejecting infeasible sizes is up to the API server."""
    world = new_world(sim)
    world.bind("web", asking("500m"))
    await world.run_until(5)
    resize(world, "web", asking("4"))
    await world.run_until(6)
    condition = pending(world, "web")
    assert condition is not None
    assert (condition["status"], condition["reason"]) == ("True", "Deferred")
    lack = "Node didn't have enough resource: cpu, requested: 4000, used: 0, capacity: 2000"
    assert condition["message"] == lack
    assert cpu(world, "web") == "500m"
    _, _, reason, message = world.events("web")[-1]
    assert reason == "ResizeDeferred"
    assert message.startswith('Pod resize OutOfcpu: {"containers":[{"name":"c","resources":{"limits":{"cpu":"4",')
    assert message.endswith(f'"generation":2,"error":"{lack}"}}')
    resize(world, "web", asking("500m"))
    await world.run_until(7)
    assert pending(world, "web") is None


async def test_a_deferred_resize_is_applied_when_another_pod_is_removed(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind("web", asking("500m"))
    world.bind("other", asking("1"))
    await world.run_until(5)
    resize(world, "web", asking("1500m"))
    await world.run_until(6)
    condition = pending(world, "web")
    assert condition is not None
    assert condition["reason"] == "Deferred"
    message = "Node didn't have enough resource: cpu, requested: 1500, used: 1000, capacity: 2000"
    assert condition["message"] == message
    await world.delete("other")
    await world.run_until(8)
    assert (cpu(world, "web"), pending(world, "web")) == ("1500m", None)
    assert world.reasons("web")[-2:] == ["ResizeStarted", "ResizeCompleted"]


async def test_a_resize_policy_can_require_a_restart(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    policy = [{"resourceName": "memory", "restartPolicy": "RestartContainer"}]
    world.bind("web", asking("500m", resizePolicy=policy))
    await world.run_until(5)
    resize(world, "web", asking("600m", resizePolicy=policy))
    await world.run_until(6)
    assert (cpu(world, "web"), world.container("web")["restartCount"]) == ("600m", 0)
    resize(world, "web", asking("600m", "200Mi", resizePolicy=policy))
    await world.run_until(8)
    assert world.container("web")["restartCount"] == 1
    assert world.container("web")["resources"]["limits"]["memory"] == "200Mi"
    assert ("Killing", "Container c resize requires restart") in [each[2:] for each in world.events("web")]


async def test_raising_the_memory_limit_prevents_an_oom_kill(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    leak = json.dumps({"memoryBytes": 50 * MI, "leakBytesPerSecond": 5 * MI})
    world.bind("web", asking("500m"), annotations={"kubesim.dev/behavior": leak})
    await world.run_until(8)
    resize(world, "web", asking("500m", "200Mi"))
    await world.run_until(20)
    assert world.container("web")["restartCount"] == 0
    await world.run_until(35)
    assert world.container("web")["lastState"]["terminated"]["reason"] == "OOMKilled"


async def test_a_resize_to_a_limit_below_the_current_usage_waits(sim: Simulation, new_world: NewWorld) -> None:
    """Nothing is killed. The resize stays in PodResizeInProgress and is retried every ten seconds."""
    world = new_world(sim)
    falls = {"memoryBytes": 80 * MI, "usage": [{"afterSeconds": 9, "cpuMilli": 1, "memoryBytes": 20 * MI}]}
    world.bind("web", asking("500m"), annotations={"kubesim.dev/behavior": json.dumps(falls)})
    await world.run_until(5)
    resize(world, "web", asking("500m", "50Mi"))
    await world.run_until(6)
    condition = world.condition("PodResizeInProgress", "web")
    too_low = f"memory limit ({50 * MI}) below current usage ({80 * MI})"
    words = f'[attempting to set pod {too_low}, attempting to set container "c" {too_low}]'
    assert (condition["reason"], condition["message"]) == ("Error", f"cannot decrease memory limits: {words}")
    status = world.container("web")
    assert (status["resources"]["limits"]["memory"], status["allocatedResources"]["memory"]) == ("100Mi", "50Mi")
    await world.run_until(20)
    assert world.container("web")["resources"]["limits"]["memory"] == "50Mi"
    assert world.container("web")["restartCount"] == 0
    told = [(round(second, 1), reason) for second, _, reason, _ in world.events("web") if reason.startswith("Resize")]
    assert told == [(5.0, "ResizeStarted"), (5.1, "ResizeError"), (15.3, "ResizeCompleted")]
    assert "PodResizeInProgress" not in [each["type"] for each in world.status("web")["conditions"]]


async def test_a_container_still_exits_after_a_higher_limit_prevents_its_oom_kill(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    leaking = Behaviour(run_seconds=120, memory_bytes=20 * MI, leak_bytes_per_second=MI)
    world.runtime.images.add(world.runtime.registries.publish("nginx:1.27", leaking))
    limits = {"enough": "500Mi", "too-low": "110Mi"}
    for name in limits:
        world.bind(name, asking("100m"), restartPolicy="Never")
    await world.run_until(20)
    for name, limit in limits.items():
        resize(world, name, asking("100m", limit))
    await world.run_until(130)
    assert [world.container(name)["state"]["terminated"]["reason"] for name in limits] == ["Completed", "OOMKilled"]


async def test_the_deferred_resize_of_a_terminated_pod_reserves_nothing(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind("job", asking("500m", command=["sleep", "10"]), restartPolicy="Never")
    world.bind("other", asking("1"))
    await world.run_until(5)
    resize(world, "job", asking("1500m", command=["sleep", "10"]))
    await world.run_until(15)
    await world.delete("other")
    await world.run_until(20)
    world.bind("web", asking("2"))
    await world.run_until(25)
    assert world.status("web")["phase"] == "Running"


async def test_a_force_deletion_allows_a_deferred_resize_immediately(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind("web", asking("500m"))
    world.bind("other", asking("1", command=["sleep", "3600"]))
    await world.run_until(5)
    resize(world, "web", asking("1500m"))
    await world.run_until(6)
    await world.delete("other", grace=0)
    await world.run_until(7)
    assert cpu(world, "web") == "1500m"


@pytest.mark.parametrize(("priority", "winner"), [(0, "b"), (10, "c")])
async def test_deferred_resizes_are_retried_by_priority_and_then_by_age(
    sim: Simulation, new_world: NewWorld, priority: int, winner: str
) -> None:
    world = new_world(sim)
    world.bind("other", asking("1"))
    for name in "abc":
        world.bind(name, asking("100m"), priority=priority if name == "c" else 0)
    for second, name in enumerate("bac", start=2):
        await world.run_until(second)
        resize(world, name, asking("1500m"))
    await world.delete("other")
    await world.run_until(8)
    assert [name for name in "abc" if cpu(world, name) == "1500m"] == [winner]
    assert "used: 1600" in pending(world, "a")["message"]
    assert world.reasons("a").count("ResizeDeferred") == 1


async def test_a_resize_stays_deferred_after_a_kubelet_restart(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind("web", asking("500m"))
    world.bind("other", asking("1"))
    await world.run_until(2)
    resize(world, "web", asking("1500m"))
    await world.run_until(3)
    before = pending(world, "web")
    await world.crash_kubelet()
    world.start()
    await world.run_until(5)
    assert (world.container()["allocatedResources"]["cpu"], pending(world, "web")) == ("500m", before)
    await world.delete("other")
    await world.run_until(8)
    assert cpu(world, "web") == "1500m"


async def test_a_restarted_kubelet_applies_a_resize_that_it_missed(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind("web", asking("500m"))
    await world.run_until(2)
    await world.crash_kubelet()
    resize(world, "web", asking("1"))
    world.start()
    await world.run_until(4)
    assert cpu(world, "web") == "1"


async def test_a_memory_limit_of_zero_does_not_block_a_resize(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind("web", asking("500m", "0"))
    await world.run_until(2)
    resize(world, "web", asking("1", "0"))
    await world.run_until(3)
    assert cpu(world, "web") == "1"


async def test_a_higher_limit_can_lead_to_memory_pressure(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    grows = {"usage": [{"afterSeconds": 5, "cpuMilli": 1, "memoryBytes": 3600 * MI}]}
    world.bind("web", asking("1"), annotations={"kubesim.dev/behavior": json.dumps(grows)})
    await world.run_until(2)
    resize(world, "web", asking("1", "3900Mi"))
    await world.run_until(13)
    assert "Evicted" in world.reasons()


async def test_a_pod_level_limit_can_be_raised_during_a_crash_loop(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    behaviour = {"kubesim.dev/behavior": json.dumps({"memoryBytes": 200 * MI})}
    world.bind(resources={"limits": {"memory": "100Mi"}}, annotations=behaviour)
    await world.run_until(8)
    assert "waiting" in world.container()["state"]
    patch = {"metadata": {"generation": 2}, "spec": {"resources": {"limits": {"memory": "300Mi"}}}}
    await world.client.patch(PODS, "web", patch, namespace="default")
    await world.run_until(30)
    assert "running" in world.container()["state"]


async def test_a_resize_frees_resources_on_a_hollow_node(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, "hollow")
    world.bind("web", asking("1500m"))
    await world.run_until(5)
    resize(world, "web", asking("100m"))
    world.bind("next", asking("1"))
    await world.run_until(10)
    assert (cpu(world, "web"), world.status("next")["phase"]) == ("100m", "Running")


async def test_only_a_change_of_resources_repeats_the_deferred_event(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind("web", asking("500m"))
    await world.run_until(5)
    resize(world, "web", asking("3"))
    world.patch(spec={"activeDeadlineSeconds": 600})
    resize(world, "web", asking("4"))
    await world.run_until(6)
    assert world.reasons().count("ResizeDeferred") == 2


async def test_a_restarted_kubelet_does_not_resize_unchanged_pod_level_resources(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    world.bind("web", asking("1"), resources={"limits": {"memory": "200Mi"}, "requests": {"memory": "100Mi"}})
    await world.run_until(4)
    await world.crash_kubelet()
    world.patch(spec={"activeDeadlineSeconds": 900})
    world.start()
    await world.run_until(9)
    assert "ResizeStarted" not in world.reasons()


async def test_the_same_amount_in_another_unit_is_not_a_resize(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    policy = [{"resourceName": "memory", "restartPolicy": "RestartContainer"}]
    world.bind("web", asking("1", resizePolicy=policy))
    await world.run_until(4)
    resize(world, "web", asking("1", str(100 * MI), resizePolicy=policy))
    await world.run_until(9)
    assert not {"ResizeStarted", "Killing"} & set(world.reasons())


async def test_a_deferred_resize_is_explained_after_the_previous_one_completes(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    falls = {"memoryBytes": 80 * MI, "usage": [{"afterSeconds": 9, "cpuMilli": 1, "memoryBytes": 20 * MI}]}
    world.bind("web", asking("500m"), annotations={"kubesim.dev/behavior": json.dumps(falls)})
    for second, amount in ((4, "500m"), (6, "4")):
        await world.run_until(second)
        resize(world, "web", asking(amount, "50Mi"))
    await world.run_until(20)
    deciding(sim, "Pod default/web", "kubelet.resize.deferred")
