"""The program of the real cluster's Pods, as processes on this machine."""

import http.client
import json
import signal
import socket
import subprocess
import sys
import time
from contextlib import ExitStack, closing

import pytest

from kubesim.compare.real_cluster.in_pod.client import client_settings
from kubesim.compare.real_cluster.in_pod.container import COMMAND, settings_variable
from kubesim.compare.real_cluster.in_pod.stand_ins import StandIns
from kubesim.scenario.spec.schema import Traffic

LOOPBACK = "127.0.0.1"


def free_port():
    with socket.socket() as probe:
        probe.bind((LOOPBACK, 0))
        return probe.getsockname()[1]


def get(port, path="/", **headers):
    """Waits until the port is open."""
    while True:
        with closing(http.client.HTTPConnection(LOOPBACK, port)) as connection:
            try:
                connection.request("GET", path, headers=headers)
            except ConnectionRefusedError:
                time.sleep(0.05)
                continue
            response = connection.getresponse()
            return response.status, response.read().decode()


@pytest.fixture
def start():
    with ExitStack() as stack:

        def start(settings):
            variable = settings_variable(settings)
            command = [sys.executable, *COMMAND[1:]]
            process = stack.enter_context(subprocess.Popen(command, env={variable["name"]: variable["value"]}))
            stack.callback(process.kill)
            return process

        yield start


@pytest.fixture
def stand_in(start, tmp_path):
    def stand_in(port, image="example.com/app:1", **behavior):
        container = {"name": "app", "image": image, "ports": [{"containerPort": port}]}
        annotations = {"kubesim.dev/behavior": json.dumps(behavior)}
        template = {"metadata": {"annotations": annotations}, "spec": {"containers": [container]}}
        settings = StandIns().settings_for(container, template, ends=False)
        return start(settings | {"readyFile": str(tmp_path / str(port)), "ports": [port]})

    return stand_in


def test_a_stand_in_responds_as_described(stand_in):
    port = free_port()
    answers = [{"body": "costs $(5)"}, {"code": 500, "every": 3}, {"path": "/old", "code": 410, "body": "gone"}]
    stand_in(port, http=answers)
    assert [get(port)[0] for _ in range(6)] == [200, 200, 500, 200, 200, 500]
    assert (get(port), get(port, "/old/page")) == ((200, "costs $(5)"), (410, "gone"))


def test_a_stand_in_for_nginx_has_only_the_welcome_page(stand_in):
    port = free_port()
    stand_in(port, "nginx:1.27", readyAfter="1ms")
    assert [get(port, path)[0] for path in ("/", "/index.html?a=1", "/healthz")] == [200, 200, 404]
    assert "Welcome to nginx!" in get(port)[1]


def test_a_failed_call_gives_502_but_a_probe_makes_no_calls(stand_in):
    front, back = free_port(), free_port()
    stand_in(front, calls=[f"{LOOPBACK}:{back}"])
    assert get(front)[0] == 502
    assert get(front, **{"User-Agent": "kube-probe/1.37"})[0] == 200
    stand_in(back, http=[{"code": 404}])
    get(back)
    assert get(front) == (200, f"{socket.gethostname()}\n")


def test_a_cycle_of_calls_ends(stand_in):
    port = free_port()
    stand_in(port, calls=[f"{LOOPBACK}:{port}"])
    assert get(port)[0] == 508


@pytest.mark.parametrize("greeting", [b"", b"H\0\0\0\n8.4.0"])  # That of MySQL begins with its length.
def test_a_call_to_a_program_without_http_succeeds(stand_in, greeting):
    port = free_port()
    with socket.create_server((LOOPBACK, 0)) as database:
        stand_in(port, calls=[f"{LOOPBACK}:{database.getsockname()[1]}"])
        get(port, **{"User-Agent": "kube-probe/1.37"})
        with closing(http.client.HTTPConnection(LOOPBACK, port)) as connection:
            connection.request("GET", "/")
            with database.accept()[0] as accepted:
                accepted.recv(1000)
                accepted.sendall(greeting)
            assert connection.getresponse().status == 200


def test_a_stand_in_exits_as_described(stand_in):
    assert stand_in(free_port(), runsFor="10ms", exitCode=42).wait() == 42
    port = free_port()
    process = stand_in(port, stopExitCode=143)
    get(port)
    process.send_signal(signal.SIGTERM)
    assert process.wait() == 143


@pytest.mark.skipif(sys.platform != "linux", reason="it reads /proc")
def test_the_age_of_a_stand_in_includes_its_start():
    script = "import time; time.sleep(0.5); __name__ = 'test'; exec(input_text); print(seconds_since_start())"
    began = time.monotonic()
    age = float(subprocess.check_output([sys.executable, "-c", script.replace("input_text", repr(COMMAND[-1]))]))
    assert 0.5 <= age <= time.monotonic() - began + 0.1


def test_a_load_curve_has_the_mean_rate_of_each_second():
    curve = [{"after": 0, "rate": 0}, {"after": 2, "rate": 20}]
    traffic = Traffic.model_validate({"name": "users", "to": "web", "rate": curve})
    assert client_settings(traffic, "web")["rates"] == [5, 15, 20]


@pytest.mark.parametrize(
    ("behavior", "expected"),
    [
        ({"http": [{"body": "version 2", "code": 500}]}, ("", 500, ["version 2"])),
        ({"http": [{"delay": "1h"}]}, ("timed out", 0, [])),
        (None, ("refused", 0, [])),
    ],
)
def test_the_client_reports_each_request(start, stand_in, behavior, expected):
    port, control = free_port(), free_port()
    if behavior is not None:
        stand_in(port, **behavior)
        socket_is_open = False
        while not socket_is_open:
            with socket.socket() as probe:
                socket_is_open = probe.connect_ex((LOOPBACK, port)) == 0
    timeout = 0.1 if expected[0] == "timed out" else 100
    answers = [{"contains": "version 2"}]
    traffic = Traffic.model_validate(
        {"name": "users", "to": f"web:{port}", "rate": 20, "timeout": timeout, "answers": answers}
    )
    start(client_settings(traffic, LOOPBACK) | {"port": control})
    assert get(control, "/results") == (200, "[]")
    get(control, "/start")
    while len(json.loads(get(control, "/results")[1])) < 3:
        time.sleep(0.05)
    get(control, "/stop")
    while json.loads(get(control, "/state")[1])["pending"]:
        time.sleep(0.05)
    results = sorted(json.loads(get(control, "/results")[1]), key=lambda each: each["sent"])
    assert all((each["failure"], each["status"], each["texts"]) == expected for each in results)
    assert [round(each["sent"] - each["late"], 2) for each in results[:3]] == [0, 0.05, 0.1]
