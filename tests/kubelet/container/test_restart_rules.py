"""What decides whether a container restarts: its restart rules, its restart policy, or that of the Pod."""

from collections.abc import Callable
from typing import Any

import pytest

from kubesim.sim import Simulation

NewWorld = Callable[..., Any]
PROBE = {"httpGet": {"port": 80}, "periodSeconds": 5, "failureThreshold": 1}
DYING = {"kubesim.dev/behavior": '{"sick": {"liveForSeconds": 3, "readyAfterSeconds": 100}}'}
RESTART_ALL = [{"action": "RestartAllContainers", "exitCodes": {"operator": "In", "values": [42]}}]


def sick(probe: str = "livenessProbe", **fields: Any) -> dict[str, Any]:
    return {"name": "sick", "image": "nginx:1.27", probe: PROBE, **fields}


def killings(world: Any) -> list[tuple[float, str]]:
    return [(round(second, 3), message) for second, _, reason, message in world.events("web") if reason == "Killing"]


@pytest.mark.parametrize("probe", ["livenessProbe", "startupProbe"])
async def test_restart_policy_never_also_applies_after_a_failed_probe(
    sim: Simulation, new_world: NewWorld, probe: str
) -> None:
    """The Pod is Succeeded because nginx exits with code 0 when it is stopped."""
    world = new_world(sim)
    world.bind(containers=[sick(probe)], annotations=DYING, restartPolicy="Never")
    await world.run_until(60)
    assert killings(world) == [(5.0, "Stopping container sick")]
    assert world.status()["phase"] == "Succeeded"
    assert world.container()["restartCount"] == 0
    assert world.container()["state"]["terminated"]["finishedAt"] == "2024-01-13T09:00:05Z"


async def test_with_restart_policy_never_only_the_failed_container_stops(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    healthy = {"name": "healthy", "image": "nginx:1.27"}
    world.bind(containers=[sick(), healthy], annotations=DYING, restartPolicy="Never")
    await world.run_until(60)
    assert killings(world) == [(5.0, "Container sick failed liveness probe")]
    assert world.status()["phase"] == "Running"
    assert [each["restartCount"] for each in world.status()["containerStatuses"]] == [0, 0]
    assert world.condition("ContainersReady")["message"] == "containers with unready status: [sick]"


@pytest.mark.parametrize(("own", "of_pod", "restarts"), [("Always", "Never", 1), ("Never", "Always", 0)])
async def test_the_restart_policy_of_a_container_overrides_that_of_the_pod(
    sim: Simulation, new_world: NewWorld, own: str, of_pod: str, restarts: int
) -> None:
    world = new_world(sim)
    healthy = {"name": "healthy", "image": "nginx:1.27"}
    world.bind(containers=[sick(restartPolicy=own), healthy], annotations=DYING, restartPolicy=of_pod)
    await world.run_until(9)
    assert world.container(number=1)["restartCount"] == restarts
    suffix = ", will be restarted" if restarts else ""
    assert killings(world) == [(5.0, f"Container sick failed liveness probe{suffix}")]


async def test_a_sidecar_that_fails_its_probe_is_always_restarted(sim: Simulation, new_world: NewWorld) -> None:
    """The event calls the sidecar an init container."""
    world = new_world(sim)
    world.bind(initContainers=[sick(restartPolicy="Always")], annotations=DYING, restartPolicy="Never")
    await world.run_until(9)
    assert killings(world) == [(5.0, "Init container sick failed liveness probe")]
    assert world.status()["initContainerStatuses"][0]["restartCount"] == 1


async def test_a_rule_can_restart_all_containers(sim: Simulation, new_world: NewWorld) -> None:
    """RestartAllContainers removes all containers, and runs the init containers again in the same sandbox."""
    world = new_world(sim)
    worker = {"name": "worker", "image": "busybox:1.36", "command": ["sh", "-c", "sleep 9; exit 42"]}
    world.bind(
        containers=[{"name": "web", "image": "nginx:1.27"}, {**worker, "restartPolicy": "Never",
                                                             "restartPolicyRules": RESTART_ALL}],
        initContainers=[{"name": "prepare", "image": "busybox:1.36", "command": ["true"]}],
        restartPolicy="Never",
    )  # fmt: skip
    await world.run_until(5)
    assert "reason" not in world.condition("AllContainersRestarting")
    address = world.status()["podIP"]
    await world.run_until(15)
    # sandbox 0.5 s, and each container 0.3 s: `worker` runs from 1.4 s to 10.4 s. nginx ends in 0.1 s, and what is
    # left is removed 0.1 s later.
    assert killings(world) == [(10.4, "killing")]
    started = [round(second, 3) for second, _, reason, _ in world.events("web") if reason == "Started"]
    assert started == [0.8, 1.1, 1.4, 10.9, 11.2, 11.5]
    told = [
        (round(second, 3), each["status"], each.get("reason"))
        for second, _, pod in world.history()
        for each in pod["status"]["conditions"]
        if each["type"] == "AllContainersRestarting"
    ]
    assert [each for each in told if each[1] == "True"] == [(10.4, "True", "RestartAllContainersStarted")]
    assert told[-1] == (11.5, "False", None)
    statuses = [*world.status()["initContainerStatuses"], *world.status()["containerStatuses"]]
    assert [each["restartCount"] for each in statuses] == [1, 1, 1]
    assert {each["lastState"]["terminated"]["reason"] for each in statuses} == {"RestartingAllContainers"}
    assert (world.status()["phase"], world.status()["podIP"]) == ("Running", address)
    assert "SandboxChanged" not in world.reasons()


async def test_restart_all_containers_has_no_back_off(sim: Simulation, new_world: NewWorld) -> None:
    """Removing a container also removes the exit time from which a back-off would count."""
    world = new_world(sim)
    worker = {"name": "worker", "image": "busybox:1.36", "command": ["sh", "-c", "sleep 2; exit 42"]}
    world.bind(containers=[{**worker, "restartPolicy": "Never", "restartPolicyRules": RESTART_ALL}])
    await world.run_until(10)
    started = [round(second, 3) for second, _, reason, _ in world.events("web") if reason == "Started"]
    assert started == [0.8, 3.2, 5.6, 8.0]
    assert world.container()["restartCount"] == 3
