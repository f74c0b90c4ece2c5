"""Init containers and sidecars at exact times."""

from collections.abc import Callable
from typing import Any

from kubesim.sim import Simulation

NewWorld = Callable[..., Any]


def shell(name: str, script: str, **more: Any) -> dict[str, Any]:
    return {"name": name, "image": "busybox:1.36", "command": ["sh", "-c", script], **more}


def started(world: Any) -> list[tuple[float, str]]:
    """(second, container) of every start."""
    told = []
    for second, _, plural, stored in world.api.log:
        if plural == "events" and stored.object["reason"] == "Started":
            told.append((round(second, 3), stored.object["involvedObject"]["fieldPath"]))
    return told


async def test_init_containers_run_one_after_another(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(initContainers=[shell("i", "sleep 2"), shell("j", "sleep 3")])
    await world.run_until(30)
    assert started(world) == [
        (0.8, "spec.initContainers{i}"),
        (3.1, "spec.initContainers{j}"),
        (6.4, "spec.containers{c}"),
    ]
    status = world.status()
    assert [each["state"]["terminated"]["reason"] for each in status["initContainerStatuses"]] == ["Completed"] * 2
    assert world.condition("Initialized")["status"] == "True"
    waiting = {
        each["state"]["waiting"]["reason"]
        for _, _, pod in world.history()
        for each in pod["status"].get("containerStatuses", ())
        if "waiting" in each["state"]
    }
    assert waiting == {"PodInitializing"}


async def test_a_failing_init_container_backs_off(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(initContainers=[shell("i", "exit 1")])
    await world.run_until(30)
    init = world.status()["initContainerStatuses"][0]
    assert (init["state"]["waiting"]["reason"], init["restartCount"]) == ("CrashLoopBackOff", 2)
    assert world.status()["phase"] == "Pending"
    assert [name for _, name in started(world)] == ["spec.initContainers{i}"] * 3


async def test_a_failed_init_container_fails_a_pod_that_never_restarts(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(initContainers=[shell("i", "exit 1")], restartPolicy="Never")
    await world.run_until(30)
    assert world.status()["phase"] == "Failed"


async def test_a_sidecar_starts_first_and_stops_last(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(
        initContainers=[{"name": "s", "image": "nginx:1.27", "restartPolicy": "Always"}],
        containers=[shell("c", "sleep 3600")],
        terminationGracePeriodSeconds=10,
    )
    await world.run_until(10)
    assert started(world) == [(0.8, "spec.initContainers{s}"), (1.1, "spec.containers{c}")]
    assert world.status()["phase"] == "Running"
    await world.delete()
    await world.run_until(40)
    killed = [(round(second, 1), message) for second, _, reason, message in world.events("web") if reason == "Killing"]
    assert killed == [(10.0, "Stopping container c"), (10.0, "Stopping container s")]  # s has its turn at 20.


async def test_a_sidecar_does_not_keep_a_job_alive(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(
        initContainers=[{"name": "s", "image": "nginx:1.27", "restartPolicy": "Always"}],
        containers=[shell("c", "sleep 5")],
        restartPolicy="Never",
    )
    await world.run_until(30)
    assert world.status()["phase"] == "Succeeded"
    assert "terminated" in world.status()["initContainerStatuses"][0]["state"]


async def test_other_containers_wait_for_the_startup_probe_of_a_sidecar(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    sidecar = {"name": "s", "image": "nginx:1.27", "restartPolicy": "Always"}
    sidecar["startupProbe"] = {"tcpSocket": {"port": 80}, "periodSeconds": 2}
    behaviour = '{"s": {"readyAfterSeconds": 5}}'
    world.bind(initContainers=[sidecar], annotations={"kubesim.dev/behavior": behaviour})
    await world.run_until(30)
    assert started(world) == [(0.8, "spec.initContainers{s}"), (6.3, "spec.containers{c}")]


async def test_the_phase_is_not_terminal_while_a_sidecar_runs(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    sidecar = shell("s", "sleep 3600", restartPolicy="Always")
    world.bind(initContainers=[sidecar], containers=[shell("c", "sleep 5")], restartPolicy="Never")
    await world.run_until(10)
    await world.delete(grace=10)
    await world.run_until(19)
    assert "terminated" in world.container()["state"]
    assert world.status()["phase"] == "Running"
    await world.run_until(30)
    assert next(second for second, _, pod in world.history() if pod["status"]["phase"] == "Succeeded") == 20


async def test_a_crashing_sidecar_does_not_block_later_init_containers(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    sidecar = shell("s", "sleep 1; exit 1", restartPolicy="Always")
    world.bind(initContainers=[sidecar, shell("i", "sleep 5")])
    await world.run_until(8)
    assert started(world)[-1] == (6.4, "spec.containers{c}")


async def test_a_sidecar_that_exits_with_0_shows_as_completed_during_its_backoff(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    world.bind(initContainers=[shell("s", "sleep 1", restartPolicy="Always")])
    await world.run_until(8)
    assert world.status()["initContainerStatuses"][0]["state"]["terminated"]["reason"] == "Completed"


async def test_an_exit_is_reported_while_the_sidecar_is_stopping(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    sidecar = shell("s", "sleep 3600", restartPolicy="Always")
    world.bind(containers=[shell("c", "sleep 2")], initContainers=[sidecar], restartPolicy="Never")
    await world.run_until(10)
    assert "terminated" in world.container()["state"]
    assert (world.status()["phase"], world.condition("Ready")["reason"]) == ("Running", "ContainersNotReady")
    await world.run_until(34)
    assert world.status()["phase"] == "Succeeded"


async def test_an_ephemeral_container_starts_while_an_init_container_is_in_backoff(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    world.bind(initContainers=[shell("i", "exit 1")])
    await world.run_until(5)
    world.patch(spec={"ephemeralContainers": [shell("debug", "sleep 60")]})
    await world.run_until(6)
    assert started(world)[-1] == (5.3, "spec.ephemeralContainers{debug}")


async def test_an_ephemeral_container_waits_for_its_target(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    debug = shell("debug", "sleep 60", targetContainerName="c")
    world.bind(initContainers=[shell("i", "sleep 5")], ephemeralContainers=[debug])
    await world.run_until(4)
    waiting = {"reason": "CreateContainerConfigError", "message": "unable to find target container c"}
    assert world.status()["ephemeralContainerStatuses"][0]["state"] == {"waiting": waiting}
    await world.run_until(20)
    assert "running" in world.status()["ephemeralContainerStatuses"][0]["state"]


async def test_a_sidecar_stops_without_waiting_for_ephemeral_containers(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    sidecar = {"name": "s", "image": "nginx:1.27", "restartPolicy": "Always", "command": ["sleep", "3600"]}
    world.bind(initContainers=[sidecar], ephemeralContainers=[shell("debug", "sleep 3600")])
    await world.run_until(10)
    await world.delete()
    await world.run_until(41.5)
    assert world.pod() is None


async def test_a_delete_does_not_extend_the_grace_period_of_a_stopping_sidecar(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    sidecar = shell("s", "sleep 3600", restartPolicy="Always")
    world.bind(containers=[shell("c", "sleep 2")], initContainers=[sidecar], restartPolicy="Never")
    await world.run_until(25)
    await world.delete()
    await world.run_until(35)
    assert world.pod() is None
    assert world.reasons().count("Killing") == 1


async def test_an_ephemeral_container_keeps_running_in_the_pod_of_a_job(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(ephemeralContainers=[{"name": "debug", "image": "example.com/tools:1"}])
    world.patch(metadata={"ownerReferences": [{"apiVersion": "batch/v1", "kind": "Job", "name": "j", "uid": "j"}]})
    await world.run_until(60)
    assert "running" in world.status()["ephemeralContainerStatuses"][0]["state"]
