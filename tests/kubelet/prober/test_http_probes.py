"""HTTP probes get the response of the simulated program."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from kubesim.containers.http_message import HttpAnswer
from kubesim.kubelet.prober.http_probe import do_http_probe
from kubesim.sim import Simulation

NewWorld = Callable[..., Any]


def probed(path: str, port: Any = 80, kind: str = "readinessProbe", **more: Any) -> list[dict[str, Any]]:
    probe = {"httpGet": {"path": path, "port": port}, "periodSeconds": 5, **more}
    ports = [{"name": "http", "containerPort": 80}]
    return [{"name": "c", "image": "nginx:1.27", "ports": ports, kind: probe}]


@pytest.mark.parametrize(
    ("path", "port", "words"),
    [
        ("/", 80, ""),
        ("/index.html", "http", ""),
        ("/healthz", 80, "HTTP probe failed with statuscode: 404"),
        ("/", 8080, 'Get "http://{ip}:8080/": dial tcp {ip}:8080: connect: connection refused'),
    ],
)
async def test_an_http_probe_passes_only_on_a_path_and_port_that_the_program_serves(
    sim: Simulation, new_world: NewWorld, path: str, port: Any, words: str
) -> None:
    world = new_world(sim)
    world.bind(containers=probed(path, port))
    await world.run_until(10)
    assert world.container()["ready"] is not bool(words)
    told = {message for _, _, reason, message in world.events("web") if reason == "Unhealthy"}
    expected = words.format(ip=world.status()["podIP"])
    assert told == ({f"Readiness probe failed: {expected}"} if words else set())


@pytest.mark.parametrize(("path", "port"), [("/healthz", 80), ("/", 81)])
async def test_a_server_with_a_volume_fails_its_first_probe_too(cluster, path, port):
    container = probed(path, port)[0] | {"volumeMounts": [{"name": "data", "mountPath": "/data"}]}
    spec = {"containers": [container], "volumes": [{"name": "data", "emptyDir": {}}]}
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": spec})
    await cluster.run_for(5)
    status = cluster.pods()[0].object["status"]["containerStatuses"][0]
    assert status["started"]
    assert not status["ready"]


async def test_a_500_from_the_behavior_annotation_fails_a_liveness_probe(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    answers = [{"path": "/alive", "code": 200, "untilSeconds": 12}, {"path": "/", "code": 500}]
    containers = probed("/alive", kind="livenessProbe", failureThreshold=1)
    world.bind(containers=containers, annotations={"kubesim.dev/behavior": json.dumps({"http": answers})})
    await world.run_until(12)
    assert world.container()["restartCount"] == 0
    await world.run_until(18)
    assert world.container()["restartCount"] == 1
    message = "Liveness probe failed: HTTP probe failed with statuscode: 500"
    assert message in {message for _, _, reason, message in world.events("web") if reason == "Unhealthy"}


@pytest.mark.parametrize(
    ("image", "command", "probe", "ready"),
    [
        ("redis:7", [], {"tcpSocket": {"port": 6379}}, True),
        ("redis:7", [], {"tcpSocket": {"port": 6380}}, False),
        ("redis:7", ["redis-server", "--port", "6380"], {"tcpSocket": {"port": 6380}}, True),
        ("busybox:1.36", ["sleep", "600"], {"tcpSocket": {"port": 80}}, False),
        ("busybox:1.36", ["sh", "-c", "sleep 600"], {"httpGet": {"port": 80}}, False),
        ("python:3.12", ["python", "-m", "http.server", "8000"], {"httpGet": {"port": 8000}}, True),
        ("python:3.12", ["python", "-m", "http.server", "8000"], {"httpGet": {"port": 80}}, False),
        ("nginx:1.27", [], {"grpc": {"port": 9000}}, False),
        ("example.com/app:1", [], {"grpc": {"port": 9000}}, True),
        ("example.com/app:1", ["./serve"], {"httpGet": {"path": "/healthz", "port": 8080}}, True),
    ],
)
async def test_a_port_is_open_only_if_a_program_listens_on_it(
    sim: Simulation, new_world: NewWorld, image: str, command: list[str], probe: dict[str, Any], ready: bool
) -> None:
    """Declaring a containerPort opens nothing. An unknown program is assumed to listen."""
    world = new_world(sim)
    ports = [{"containerPort": 80}]
    world.bind(containers=[{"name": "c", "image": image, "command": command, "ports": ports, "readinessProbe": probe}])
    await world.run_until(30)
    assert world.container()["ready"] is ready


@pytest.mark.parametrize(
    ("location", "failure", "warning"),
    [
        ("ok", "", ""),
        ("/broken", "HTTP probe failed with statuscode: 500", ""),
        ("http://10.0.0.1:81/ok", 'Get "http://10.0.0.1:81/ok": dial tcp 10.0.0.1:81: connect: connection refused', ""),
        ("/start", 'Get "/start": stopped after 10 redirects', ""),
        ("http://example.com/broken", "", "Probe terminated redirects, Response body: moved"),
        ("http://10.0.0.1:x/", "", "Probe terminated redirects, Response body: moved"),
    ],
)
def test_only_redirects_to_the_same_host_are_followed(location: str, failure: str, warning: str) -> None:
    def get(port: int, path: str, *, tls: bool) -> HttpAnswer:
        code = {"/start": 302, "/ok": 200, "/broken": 500}[path] if port == 80 and not tls else 0
        return HttpAnswer(code, {"Location": location}, b"moved")

    assert do_http_probe(get, "http://10.0.0.1:80/start") == (failure, warning)


async def test_a_redirect_to_another_host_passes_with_an_event(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    container = probed("/redirect?loc=http://example.com/", 8080, initialDelaySeconds=2)[0]
    world.bind(
        containers=[{**container, "image": "registry.k8s.io/e2e-test-images/agnhost:2.53", "args": ["liveness"]}]
    )
    await world.run_until(10)
    assert world.container()["ready"]
    warnings = {message.strip() for _, _, reason, message in world.events("web") if reason == "ProbeWarning"}
    body = '<a href="http://example.com/">Found</a>.'
    assert warnings == {f"Readiness probe warning: Probe terminated redirects, Response body: {body}"}
