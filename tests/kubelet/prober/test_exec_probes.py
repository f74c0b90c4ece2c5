"""Exec probes run their program in the container, on the files that are there."""

from collections.abc import Callable
from typing import Any

from kubesim.api.resources import CONFIG_MAPS
from kubesim.sim import Simulation

NewWorld = Callable[..., Any]
SCRIPT = "touch /tmp/healthy; sleep 30; rm -f /tmp/healthy; sleep 600"


def container(script: str, kind: str, command: list[str], **probe: Any) -> list[dict[str, Any]]:
    asked = {"exec": {"command": command}, "periodSeconds": 5, **probe}
    return [{"name": "c", "image": "busybox:1.36", "args": ["/bin/sh", "-c", script], kind: asked}]


async def test_the_liveness_example_from_the_documentation_is_restarted(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    probe = container(SCRIPT, "livenessProbe", ["cat", "/tmp/healthy"], initialDelaySeconds=5)
    world.bind(containers=probe, terminationGracePeriodSeconds=10)
    await world.run_until(34)
    assert world.reasons().count("Unhealthy") == 0
    await world.run_until(70)
    message = "Liveness probe failed: cat: can't open '/tmp/healthy': No such file or directory\n"
    unhealthy = [(round(second), each) for second, _, reason, each in world.events("web") if reason == "Unhealthy"]
    assert unhealthy[:3] == [(35, message), (40, message), (45, message)]
    assert world.container()["restartCount"] == 1
    assert ("Killing", "Container c failed liveness probe, will be restarted") in [
        (reason, each) for *_, reason, each in world.events("web")
    ]


async def test_a_readiness_probe_sees_what_process_1_writes(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(containers=container("sleep 12; touch /tmp/ready; sleep 600", "readinessProbe", ["ls", "/tmp/ready"]))
    await world.run_until(12)
    assert world.container()["ready"] is False
    await world.run_until(20)
    assert world.container()["ready"] is True


async def test_an_exec_probe_that_times_out_fails(sim: Simulation, new_world: NewWorld) -> None:
    """timeoutSeconds defaults to 1."""
    world = new_world(sim)
    world.bind(containers=container("sleep 600", "readinessProbe", ["sh", "-c", "sleep 3"]))
    await world.run_until(8)
    assert world.container()["ready"] is False
    said = [message for *_, reason, message in world.events("web") if reason == "Unhealthy"]
    assert said[0] == 'Readiness probe failed: command timed out: "sh -c sleep 3" timed out after 1s'


async def test_an_exec_probe_that_waits_in_an_endless_loop_times_out(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(containers=container("sleep 600", "readinessProbe", ["sh", "-c", "until false; do sleep 1; done"]))
    await world.run_until(8)
    assert world.container()["ready"] is False
    assert any("timed out after 1s" in message for *_, message in world.events("web"))


async def test_a_probe_whose_program_is_missing_errors_and_leaves_the_container_unready(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    world.bind(containers=container("sleep 600", "readinessProbe", ["nosuch"]))
    await world.run_until(20)
    assert world.container()["ready"] is False
    said = next(message for *_, reason, message in world.events("web") if reason == "Unhealthy")
    assert said.startswith("Readiness probe errored and resulted in unknown state: rpc error: code = Unknown")
    assert 'exec: "nosuch": executable file not found in $PATH' in said


async def test_an_exec_probe_runs_its_program_in_a_server_container(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    wanted = {"ok": ["curl", "-f", "localhost"], "wrong": ["curl", "-f", "localhost:8080"], "no": ["false"]}
    for name, command in wanted.items():
        probe = {"exec": {"command": command}, "periodSeconds": 5}
        world.bind(name, [{"name": "c", "image": "nginx:1.27", "readinessProbe": probe}])
    await world.run_until(20)
    assert [world.container(name)["ready"] for name in wanted] == [True, False, False]


async def test_a_probe_for_a_file_in_an_unknown_image_succeeds(sim: Simulation, new_world: NewWorld) -> None:
    """kubesim cannot know which files an unknown program writes, so it assumes that they exist."""
    world = new_world(sim)
    for name, command in {"file": ["cat", "/tmp/ready"], "false": ["false"]}.items():
        probe = {"exec": {"command": command}, "periodSeconds": 5}
        world.bind(name, [{"name": "c", "image": "example.com/app:1", "readinessProbe": probe}])
    await world.run_until(20)
    assert [world.container(name)["ready"] for name in ("file", "false")] == [True, False]


async def test_a_probe_sees_the_volumes_of_its_container(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.api.put(CONFIG_MAPS, {"metadata": {"name": "settings", "namespace": "default"}, "data": {"mode": "on"}})
    mounts = [{"name": "shared", "mountPath": "/shared"}, {"name": "settings", "mountPath": "/etc/app"}]
    volumes = [{"name": "shared", "emptyDir": {}}, {"name": "settings", "configMap": {"name": "settings"}}]
    sidecar = {"name": "s", "image": "busybox:1.36", "command": ["sh", "-c", "sleep 30; touch /shared/up; sleep 600"]}
    wanted = {"file": "test -e /shared/up", "map": "grep on /etc/app/mode", "no": "exit 1"}
    for name, script in wanted.items():
        probe = {"exec": {"command": ["sh", "-c", script]}, "periodSeconds": 5}
        server = {"name": "c", "image": "nginx:1.27", "readinessProbe": probe, "volumeMounts": mounts}
        world.bind(name, [server, {**sidecar, "volumeMounts": mounts}], volumes=volumes)
    await world.run_until(20)
    assert [world.container(name)["ready"] for name in wanted] == [False, True, False]
    await world.run_until(40)
    assert [world.container(name)["ready"] for name in wanted] == [True, True, False]


async def test_programs_of_an_unknown_image_also_succeed_in_a_shell_probe(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    images = {"own": "example.com/app:1", "official": "nginx:1.27"}
    for name, image in images.items():
        probe = {"exec": {"command": ["sh", "-c", "app-ready 2181 && echo ok"]}, "periodSeconds": 5}
        world.bind(name, [{"name": "c", "image": image, "readinessProbe": probe}])
    await world.run_until(20)
    assert [world.container(name)["ready"] for name in images] == [True, False]


async def test_an_exec_probe_expands_only_literal_variables(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    (probed,) = container("sleep 600", "readinessProbe", ["test", "$(LITERAL)-$(POD)", "=", "a-"])
    from_field = {"name": "POD", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}
    world.bind(containers=[{**probed, "env": [{"name": "LITERAL", "value": "a"}, from_field]}])
    await world.run_until(10)
    assert world.container()["ready"] is True


async def test_a_readiness_probe_waits_for_its_delay_and_the_startup_probe(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    passes_once = ["mkdir", "/tmp/probed"]
    world.bind("delayed", container("sleep 600", "readinessProbe", passes_once, initialDelaySeconds=10))
    (probed,) = container("sleep 600", "readinessProbe", passes_once)
    startup = {"exec": {"command": ["true"]}, "initialDelaySeconds": 10, "periodSeconds": 1}
    world.bind("starting", [{**probed, "startupProbe": startup}])
    await world.run_until(15)
    assert [world.container(name)["ready"] for name in ("delayed", "starting")] == [True, True]
