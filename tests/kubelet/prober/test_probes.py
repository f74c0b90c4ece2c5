"""Startup, readiness and liveness probes at exact times. A container runs 0.8 s after its Pod was bound."""

from collections.abc import Callable
from typing import Any

import msgspec
import pytest

from kubesim.api.node_records import CONTAINER_PROBED, REPEATED_PROBES
from kubesim.api.views import ContainerPort, Probe
from kubesim.kubelet.prober.messages import failure_message
from kubesim.kubelet.sync_rules import POD_WAIT_ENDED
from kubesim.sim import Simulation
from kubesim.sim.trace import Record

ADDRESS = "10.0.0.9"

NewWorld = Callable[..., Any]
HTTP = {"httpGet": {"path": "/", "port": 80}, "periodSeconds": 10, "timeoutSeconds": 1}


def behaviour(text: str) -> dict[str, str]:
    return {"kubesim.dev/behavior": text}


def containers(**probes: Any) -> list[dict[str, Any]]:
    return [{"name": "c", "image": "nginx:1.27", **{name: {**HTTP, **probe} for name, probe in probes.items()}}]


def readiness(world: Any) -> list[tuple[float, str]]:
    """When the Pod's Ready condition changed."""
    told: list[tuple[float, str]] = []
    for second, _, pod in world.history():
        for each in pod["status"]["conditions"]:
            if each["type"] == "Ready" and (not told or told[-1][1] != each["status"]):
                told.append((round(second, 3), each["status"]))
    return told


async def test_the_first_readiness_probe_runs_as_soon_as_the_container_starts(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    world.bind(containers=containers(readinessProbe={}))
    await world.run_until(60)
    assert readiness(world) == [(0.0, "False"), (0.8, "True")]
    assert len(world.history()) == 4  # Created, creating, sandbox, running and ready: one write.


async def test_a_slow_container_is_ready_at_the_next_probe(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(containers=containers(readinessProbe={}), annotations=behaviour('{"readyAfterSeconds": 12}'))
    await world.run_until(60)
    started = 0.5 + 0.1 + 0.2
    assert readiness(world) == [(0.0, "False"), (round(started + 20, 3), "True")]
    unhealthy = [
        (round(second, 3), message) for second, _, reason, message in world.events("web") if reason == "Unhealthy"
    ]
    refused = 'Readiness probe failed: Get "http://10.244.1.2:80/": dial tcp 10.244.1.2:80: connect: connection refused'
    assert unhealthy == [(0.8, refused), (10.8, refused)]


async def test_probes_wait_for_the_initial_delay(sim: Simulation, new_world: NewWorld) -> None:
    """initialDelaySeconds counts from the container's start, and does not shift the probe's period."""
    world = new_world(sim)
    world.bind(containers=containers(readinessProbe={"initialDelaySeconds": 5, "periodSeconds": 2}))
    await world.run_until(60)
    assert readiness(world)[-1] == (6.8, "True")


async def test_thresholds_require_consecutive_results(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    probe = {"periodSeconds": 5, "failureThreshold": 3, "successThreshold": 2}
    world.bind(containers=containers(readinessProbe=probe), annotations=behaviour('{"readyForSeconds": 21}'))
    await world.run_until(60)
    assert readiness(world) == [(0.0, "False"), (5.8, "True"), (35.8, "False")]
    words = {message for *_, reason, message in world.events("web") if reason == "Unhealthy"}
    assert words == {"Readiness probe failed: HTTP probe failed with statuscode: 503"}
    assert world.container()["restartCount"] == 0


async def test_a_failed_liveness_probe_restarts_the_container(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(containers=containers(livenessProbe={}), annotations=behaviour('{"liveForSeconds": 15}'))
    await world.run_until(45)
    # Ticks since the Pod was admitted: 10, 20, 30, 40. Unhealthy from 15.8 on.
    failures = [second for second, _, reason, _ in world.events("web") if reason == "Unhealthy"]
    assert failures == [20, 30, 40]
    killing = next(event for event in world.events("web") if event[2] == "Killing")
    assert killing == (40.0, "Normal", "Killing", "Container c failed liveness probe, will be restarted")
    assert world.container()["restartCount"] == 1
    assert (world.container()["ready"], world.container()["started"]) == (True, True)


async def test_a_liveness_crash_loop_backs_off_too(sim: Simulation, new_world: NewWorld) -> None:
    """The back-off counts from the previous exit, the last one that the kubelet knew when it decided to kill."""
    world = new_world(sim)
    probe = {"periodSeconds": 1, "failureThreshold": 1}
    world.bind(containers=containers(livenessProbe=probe), annotations=behaviour('{"liveForSeconds": 1.5}'))
    await world.run_until(20)
    starts = [round(second, 2) for second, _, reason, _ in world.events("web") if reason == "Started"]
    # Killed at the tick after 1.5 s, ended 0.1 s later; twice at once, then 10 s after the exit at 7.1 s.
    assert starts == [0.8, 3.4, 5.4, 17.4]


async def test_a_startup_probe_delays_liveness_and_readiness_probes(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    probes = {
        "startupProbe": {"periodSeconds": 5, "failureThreshold": 10},
        "readinessProbe": {"periodSeconds": 60},
        "livenessProbe": {"periodSeconds": 1, "failureThreshold": 1},
    }
    world.bind(containers=containers(**probes), annotations=behaviour('{"readyAfterSeconds": 12}'))
    await world.run_until(14)
    assert world.container()["started"] is False
    await world.run_until(60)
    assert readiness(world)[-1] == (15.0, "True")
    assert world.container()["restartCount"] == 0
    assert {message.split(":")[0] for *_, reason, message in world.events("web") if reason == "Unhealthy"} == {
        "Startup probe failed"
    }


async def test_a_container_whose_startup_probe_never_passes_is_killed(sim: Simulation, new_world: NewWorld) -> None:
    """Startup may take failureThreshold times periodSeconds."""
    world = new_world(sim)
    probe = {"periodSeconds": 2, "failureThreshold": 3}
    world.bind(containers=containers(startupProbe=probe), annotations=behaviour('{"readyAfterSeconds": 1000}'))
    await world.run_until(6.5)
    assert (6.0, "Normal", "Killing", "Container c failed startup probe, will be restarted") in world.events("web")


async def test_a_probe_that_times_out_fails(sim: Simulation, new_world: NewWorld) -> None:
    """timeoutSeconds defaults to 1."""
    world = new_world(sim)
    world.bind(containers=containers(readinessProbe={}), annotations=behaviour('{"answerSeconds": 1.5}'))
    await world.run_until(5)
    assert world.condition("Ready")["status"] == "False"
    assert world.events("web")[-1][3] == (
        'Readiness probe failed: Get "http://10.244.1.2:80/": '
        "context deadline exceeded (Client.Timeout exceeded while awaiting headers)"
    )


async def test_a_probe_that_changes_nothing_writes_nothing(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(containers=containers(readinessProbe={"periodSeconds": 1}, livenessProbe={"periodSeconds": 1}))
    await world.run_until(10)
    writes = len(world.history())
    await world.run_until(600)
    assert len(world.history()) == writes


async def test_a_terminating_pod_is_not_restarted_by_its_probes(sim: Simulation, new_world: NewWorld) -> None:
    """Liveness probes stop at deletion. Readiness probes continue while the container stops."""
    world = new_world(sim)
    probes = {"readinessProbe": {"periodSeconds": 1, "failureThreshold": 1}, "livenessProbe": {"periodSeconds": 1}}
    slow = '{"readyForSeconds": 12, "liveForSeconds": 12, "stopSeconds": 20}'
    world.bind(containers=containers(**probes), annotations=behaviour(slow))
    await world.run_until(10)
    await world.delete()
    await world.run_until(25)
    assert world.condition("Ready")["status"] == "False"
    assert [message for *_, reason, message in world.events("web") if reason == "Killing"] == ["Stopping container c"]


@pytest.mark.parametrize(("threshold", "reasons"), [(1, ["ContainersNotReady", "PodCompleted"]), (3, ["PodCompleted"])])
async def test_readiness_fails_while_the_sandbox_is_torn_down(
    sim: Simulation, new_world: NewWorld, threshold: int, reasons: list[str]
) -> None:
    world = new_world(sim)
    probe = {"tcpSocket": {"port": 80}, "periodSeconds": 1, "failureThreshold": threshold}
    world.bind(containers=containers(readinessProbe=probe))
    await world.run_until(10)
    await world.delete()
    await world.run_until(20)
    assert world.reasons()[-2:] == ["Killing", "Unhealthy"]
    assert world.events("web")[-1][-1].endswith(":80: connect: connection refused")
    statuses = [pod["status"] for second, _, pod in world.history() if second > 10]
    ready = [each for status in statuses for each in status["conditions"] if each["type"] == "Ready"]
    assert list(dict.fromkeys(each["reason"] for each in ready if "reason" in each)) == reasons


@pytest.mark.parametrize(
    ("handler", "is_up", "timed_out", "words"),
    [
        ({"tcpSocket": {"port": 6379}}, False, False, "dial tcp 10.0.0.9:6379: connect: connection refused"),
        ({"tcpSocket": {"port": 6379}}, True, True, "dial tcp 10.0.0.9:6379: i/o timeout"),
        ({"grpc": {"port": 5000}}, True, False, 'service unhealthy (responded with "NOT_SERVING")'),
        (
            {"grpc": {"port": 5000}}, False, False,
            'timeout: failed to connect service "10.0.0.9:5000" within 1s: context deadline exceeded',
        ),
        ({"grpc": {"port": 5000}}, True, True, "timeout: health rpc did not complete within 1s"),
        (
            {"exec": {"command": ["cat", "/tmp/ok"]}}, True, False,
            "cat: can't open '/tmp/ok': No such file or directory\n",
        ),
        ({"exec": {"command": ["check"]}}, True, True, 'command timed out: "check" timed out after 1s'),
        ({"exec": {"command": ["check"]}}, True, False, ""),
        ({"httpGet": {"port": 80, "scheme": "HTTPS"}}, True, False, "HTTP probe failed with statuscode: 503"),
        (
            {"httpGet": {"port": 80, "scheme": "HTTPS"}}, False, False,
            'Get "https://10.0.0.9:80/": dial tcp 10.0.0.9:80: connect: connection refused',
        ),
    ],
)  # fmt: skip
def test_each_kind_of_probe_failure_has_a_specific_message(
    handler: Any, is_up: bool, timed_out: bool, words: str
) -> None:
    probe = msgspec.convert(handler, Probe)
    assert failure_message(probe, "readiness", (), ADDRESS, is_up=is_up, timed_out=timed_out) == words


def test_a_named_port_is_reported_by_its_number() -> None:
    probe = msgspec.convert({"tcpSocket": {"port": "db"}}, Probe)
    ports = (msgspec.convert({"name": "db", "containerPort": 5432}, ContainerPort),)
    words = failure_message(probe, "readiness", ports, ADDRESS, is_up=False, timed_out=False)
    assert words == "dial tcp 10.0.0.9:5432: connect: connection refused"


@pytest.mark.parametrize(
    ("delay", "timeout", "failures"),
    [("2s", 3, []), ("2s", 1, [11, 21, 31]), ("1h", 3, [13, 23, 33]), ("1h", 12, [22, 34, 46])],
)
async def test_a_delayed_response_fails_a_probe_at_its_timeout(
    sim: Simulation, new_world: NewWorld, delay: str, timeout: int, failures: list[int]
) -> None:
    """If the period has ended by then, the next probe starts at once."""
    world = new_world(sim)
    slow = behaviour(f'{{"http": [{{"delay": "{delay}"}}]}}')
    world.bind(containers=containers(livenessProbe={"timeoutSeconds": timeout}), annotations=slow)
    await world.run_until(50)
    assert [event[0] for event in world.events("web") if event[2] == "Unhealthy"][:3] == failures


@pytest.mark.parametrize("annotations", [None, behaviour('{"readyAfter": "60s"}')])
async def test_a_probe_of_a_host_network_pod_names_the_node_ip(
    sim: Simulation, new_world: NewWorld, annotations: Any
) -> None:
    world = new_world(sim)
    probed = containers(readinessProbe={"httpGet": {"port": 81, "path": "healthz"}})
    world.bind(containers=probed, annotations=annotations, hostNetwork=True)
    await world.run_until(3)
    assert f'Get "http://{world.node.internal_ip()}:81/healthz"' in world.events("web")[-1][3]


async def test_a_probe_timeout_quotes_the_expanded_command(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    probe = {"exec": {"command": ["sh", "-c", 'sleep "$(N)"']}, "timeoutSeconds": 60}
    world.bind(containers=[containers()[0] | {"env": [{"name": "N", "value": "99"}], "readinessProbe": probe}])
    await world.run_until(65)
    assert world.events("web")[-1][3].endswith(r'"sh -c sleep \"99\"" timed out after 1m0s')


async def test_a_probe_does_not_report_an_evicted_pod_as_failed_without_its_disruption_target(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    world.bind(containers=containers(readinessProbe={"periodSeconds": 1, "failureThreshold": 1}))
    await world.run_until(5)
    (pod,) = world.kubelet.pods.values()
    world.kubelet._workers.kill(pod, ("Evicted", "low"), 1, "low", POD_WAIT_ENDED())
    await world.run_until(10)
    failed = next(pod["status"] for _, _, pod in world.history() if pod["status"]["phase"] == "Failed")
    assert "DisruptionTarget" in [each["type"] for each in failed["conditions"]]


@pytest.mark.parametrize(("path", "is_ready"), [("http://localhost:81/index.html", True), ("http://web/nope", False)])
async def test_the_scheme_and_host_in_the_path_of_a_probe_are_ignored(
    sim: Simulation, new_world: NewWorld, path: str, is_ready: bool
) -> None:
    world = new_world(sim)
    probe = {"httpGet": {"port": 80, "path": path}}
    world.bind(containers=[{"name": "c", "image": "nginx:1.27", "readinessProbe": probe}])
    await world.run_until(12)
    assert world.container()["ready"] == is_ready


@pytest.mark.parametrize(("details", "count"), [([CONTAINER_PROBED], 1), ([CONTAINER_PROBED, REPEATED_PROBES], 6)])
async def test_a_readiness_probe_that_keeps_passing_is_published_only_on_request(
    sim: Simulation, new_world: NewWorld, details: list[str], count: int
) -> None:
    records: list[Record] = []
    sim.trace.enable_details(details)
    sim.trace.subscribe(records.append)
    world = new_world(sim)
    world.bind(containers=containers(readinessProbe={}))
    await world.run_until(60)
    assert [each.fields["passed"] for each in records if each.event == CONTAINER_PROBED] == [True] * count
