"""Lifecycle hooks, and the grace period that they share with SIGTERM."""

from collections.abc import Callable
from typing import Any

import pytest

from kubesim.api.traffic import ANSWERED, NO_TLS, Reply, kernel_of
from kubesim.sim import Simulation

NewWorld = Callable[..., Any]


def nginx(**lifecycle: Any) -> list[dict[str, Any]]:
    return [
        {"name": "c", "image": "nginx:1.27", "ports": [{"containerPort": 80, "name": "http"}], "lifecycle": lifecycle}
    ]


def sleeper(**lifecycle: Any) -> list[dict[str, Any]]:
    return [{"name": "c", "image": "busybox:1.36", "command": ["sleep", "3600"], "lifecycle": lifecycle}]


def shell(script: str) -> dict[str, Any]:
    return {"exec": {"command": ["sh", "-c", script]}}


def removed(world: Any) -> float:
    gone: float = next(second for second, kind, _ in world.history() if kind == "DELETED")
    return gone


def ended(world: Any) -> tuple[int, float]:
    """Exit code, and the second in which it was told."""
    for second, _, pod in world.history():
        state = (pod["status"].get("containerStatuses") or [{}])[0].get("state") or {}
        if "terminated" in state:
            return state["terminated"]["exitCode"], second
    raise AssertionError("it never ended")


async def test_a_pre_stop_sleep_delays_sigterm(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(containers=nginx(preStop={"sleep": {"seconds": 7}}))
    await world.run_until(10)
    await world.delete()
    await world.run_until(16.9)
    assert "running" in world.container()["state"]
    await world.run_until(60)
    assert ended(world) == (0, 17.1)


async def test_a_pre_stop_hook_counts_against_the_grace_period(sim: Simulation, new_world: NewWorld) -> None:
    """The container still gets at least two seconds after SIGTERM."""
    world = new_world(sim)
    world.bind(containers=sleeper(preStop=shell("sleep 20")), terminationGracePeriodSeconds=30)
    await world.run_until(10)
    await world.delete()
    await world.run_until(60)
    assert ended(world) == (137, 40.0)  # 20 s of the hook, 10 s of a process that ignores SIGTERM.
    world = new_world(sim)
    world.bind(containers=sleeper(preStop=shell("sleep 100")), terminationGracePeriodSeconds=15)
    await world.run_until(70)
    await world.delete()
    await world.run_until(120)
    assert ended(world) == (137, 87.0)


async def test_a_failed_pre_stop_hook_is_reported_and_termination_continues(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    world.bind(containers=nginx(preStop=shell("echo no; exit 3")))
    await world.run_until(10)
    await world.delete()
    await world.run_until(20)
    assert ended(world) == (0, 10.1)
    assert (10.0, "Warning", "FailedPreStopHook", "PreStopHook failed") in world.events("web")


async def test_a_pre_stop_hook_can_stop_the_main_process(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(containers=nginx(preStop={"exec": {"command": ["nginx", "-s", "quit"]}}))
    await world.run_until(10)
    await world.delete()
    await world.run_until(20)
    assert ended(world)[0] == 0
    assert "FailedPreStopHook" not in world.reasons()


async def test_an_http_hook_fails_if_its_port_is_closed(sim: Simulation, new_world: NewWorld) -> None:
    """Any HTTP response counts as a success."""
    world = new_world(sim)
    world.bind("good", nginx(preStop={"httpGet": {"port": "http", "path": "/nothing"}}))
    world.bind("bad", nginx(preStop={"httpGet": {"port": 8081}}))
    await world.run_until(10)
    await world.delete("good")
    await world.delete("bad")
    await world.run_until(20)
    assert "FailedPreStopHook" not in world.reasons("good")
    assert "FailedPreStopHook" in world.reasons("bad")


async def test_a_one_second_grace_period_cuts_a_pre_stop_hook_short(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(containers=nginx(preStop={"sleep": {"seconds": 20}}))
    await world.run_until(10)
    await world.delete(grace=1)
    await world.run_until(20)
    assert ended(world) == (0, 11.1)


async def test_a_container_is_not_reported_as_running_until_its_post_start_hook_ends(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    world.bind(containers=nginx(postStart={"sleep": {"seconds": 5}}))
    await world.run_until(5)
    assert world.container()["state"] == {"waiting": {"reason": "ContainerCreating"}}
    await world.run_until(6)
    assert "running" in world.container()["state"]


async def test_a_container_whose_post_start_hook_fails_is_killed_and_restarted(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    world.bind(containers=nginx(postStart=shell("cat /missing")))
    await world.run_until(1.5)
    waiting = world.container()["state"]["waiting"]
    assert waiting["reason"] in ("PostStartHookError", "CrashLoopBackOff", "ContainerCreating")
    seen = [
        (pod["status"].get("containerStatuses") or [{}])[0].get("state", {}).get("waiting", {})
        for _, _, pod in world.history()
    ]
    await world.run_until(8)
    seen += [(pod["status"].get("containerStatuses") or [{}])[0].get("state", {}).get("waiting", {})
             for _, _, pod in world.history()]  # fmt: skip
    words = next(each["message"] for each in seen if each.get("reason") == "PostStartHookError")
    begin = 'Exec lifecycle hook ([sh -c cat /missing]) for Container "c" in Pod "web_default('
    assert words.startswith(begin)
    assert "command 'sh -c cat /missing' exited with 1: cat: " in words
    assert world.container()["state"]["waiting"]["reason"] == "CrashLoopBackOff"
    assert ("Warning", "FailedPostStartHook", "PostStartHook failed") in [each[1:] for each in world.events("web")]
    assert ("Normal", "Killing", "FailedPostStartHook") in [each[1:] for each in world.events("web")]


async def test_stop_signal_replaces_sigterm(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(containers=sleeper(stopSignal="SIGKILL"))
    await world.run_until(10)
    assert world.container()["stopSignal"] == "SIGKILL"
    await world.delete()
    await world.run_until(20)
    assert ended(world) == (137, 10.0)


async def test_rounding_does_not_extend_the_grace_period(sim: Simulation, new_world: NewWorld) -> None:
    """As floats, 32.3 - 12.3 is less than 20."""
    world = new_world(sim)
    world.bind(containers=sleeper(preStop={"sleep": {"seconds": 20}}))
    await world.run_until(12.3)
    await world.delete()
    await world.run_until(50)
    assert ended(world) == (137, 42.3)


async def test_probes_wait_for_the_post_start_hook(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    probes = {"readinessProbe": {"tcpSocket": {"port": 80}}, "livenessProbe": {"tcpSocket": {"port": 81}}}
    world.bind(containers=[nginx(postStart={"sleep": {"seconds": 35}})[0] | probes])
    await world.run_until(35)
    assert world.container()["state"] == {"waiting": {"reason": "ContainerCreating"}}
    await world.run_until(41)
    assert world.container()["ready"]
    assert [second for second, _, reason, _ in world.events() if reason == "Unhealthy"] == [40]


async def test_a_sidecar_probe_does_not_make_a_pod_ready_during_a_post_start_hook(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    probe = {"tcpSocket": {"port": 80}, "initialDelaySeconds": 5}
    sidecar = {"name": "s", "image": "nginx:1.27", "restartPolicy": "Always", "readinessProbe": probe}
    world.bind(containers=sleeper(postStart={"sleep": {"seconds": 20}}), initContainers=[sidecar])
    await world.run_until(20)
    assert world.status()["initContainerStatuses"][0]["ready"]
    assert world.condition("Ready")["status"] == "False"
    await world.run_until(22)
    assert world.condition("Ready")["status"] == "True"


async def test_an_exec_hook_is_killed_when_its_container_exits(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(containers=[sleeper(postStart=shell("sleep 100"))[0] | {"command": ["sleep", "5"]}])
    await world.run_until(7)
    assert (5.8, "Warning", "FailedPostStartHook", "PostStartHook failed") in world.events()


async def test_a_pre_stop_hook_gets_one_second_without_a_grace_period(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(containers=nginx(preStop=shell("exit 1")))
    await world.run_until(10)
    await world.delete(grace=0)
    await world.run_until(15)
    assert "FailedPreStopHook" in world.reasons()


async def test_a_second_delete_does_not_extend_the_grace_period(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(containers=sleeper(preStop={"sleep": {"seconds": 18}}))
    await world.run_until(10)
    await world.delete()
    await world.run_until(25)
    await world.delete(grace=20)
    await world.run_until(60)
    assert ended(world) == (137, 40.0)


@pytest.mark.parametrize(
    ("handler", "message"),
    [
        ({"httpGet": {"port": "wbe"}}, 'strconv.Atoi: parsing "wbe": invalid syntax'),
        ({"httpGet": {"port": 81, "scheme": "HTTPS"}}, 'Get "https://{ip}:81/": dial tcp {ip}:81'),
        ({"tcpSocket": {"port": 80}}, "Cannot run handler: invalid handler"),
    ],
)
async def test_the_status_shows_the_error_of_a_hook(
    sim: Simulation, new_world: NewWorld, handler: Any, message: str
) -> None:
    world = new_world(sim)
    world.bind(containers=nginx(postStart=handler), hostNetwork=True)
    await world.run_until(3)
    assert message.format(ip=world.node.internal_ip()) in str(world.history())


async def test_an_https_hook_falls_back_to_http(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)

    async def plain_server(connection: Any) -> Reply:
        return Reply(NO_TLS if connection.data.tls else ANSWERED)

    sim.network.attach(kernel_of("node-1"), "node-1", plain_server)
    world.bind(containers=nginx(postStart={"httpGet": {"host": "10.244.1.9", "port": 80, "scheme": "HTTPS"}}))
    await world.run_until(3)
    assert world.container()["ready"]
