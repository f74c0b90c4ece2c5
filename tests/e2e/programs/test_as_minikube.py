"""kubesim behind a link called minikube, for tools that start one."""

import json
import os
import signal
import socket
import subprocess
import sys
import time
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import IO

import pytest

from tests.e2e.conftest import Served

pytestmark = pytest.mark.e2e

THEIR_TEST = """
def test_a_deployment_comes_up(k8s):
    k8s.create()
    k8s.load_image("shop:1")
    k8s.kubectl(["create", "deployment", "web", "--image=nginx"])
    k8s.wait("deployments/web", "condition=Available=True")
    (pod,) = k8s.kubectl(["get", "pods"])["items"]
    assert "nginx" in k8s.logs(pod["metadata"]["name"])
    assert k8s.version() == (1, 37)
"""


@pytest.fixture
def machine(tmp_path: Path) -> Iterator[Served]:
    (tmp_path / "minikube").symlink_to(Path(sys.executable).with_name("kubesim"))
    found = Served(tmp_path)
    found.environment["PATH"] = f"{tmp_path}{os.pathsep}{os.environ['PATH']}"
    yield found
    found.kubesim("delete", "--all")


@pytest.mark.full("programs")
def test_pytest_kubernetes_works_with_kubesim_as_minikube(machine: Served) -> None:
    test = machine.home / "test_theirs.py"
    test.write_text(THEIR_TEST)
    done = machine.try_(sys.executable, "-m", "pytest", str(test), "--k8s-provider=minikube", seconds=240)
    assert "1 passed" in done.output, done.output
    assert json.loads(machine.kubesim("list", "-o", "json")) == []


def test_the_lines_of_a_lab_sheet_work(machine: Served) -> None:
    machine.run("minikube", "-p", "lab", "start", "-n", "1", "--addons", "dashboard")
    machine.run("sh", "-ec", "eval $(minikube -p lab docker-env); minikube -p lab image build -t team/shop:1 .")
    machine.kubectl("run", "shop", "--image=team/shop:1", "--image-pull-policy=Never", "--port=8080")
    machine.kubectl("wait", "--for=condition=Ready", "pod/shop", "--timeout=60s")
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    with opened(machine, "tunnel") as lines:
        machine.kubectl("expose", "pod", "shop", "--type=LoadBalancer", f"--port={port}", "--target-port=8080")
        assert lines.readline() == f"default/shop:{port}: http://127.0.0.1:{port}\n"
        machine.kubectl("wait", "--for=jsonpath={.status.loadBalancer.ingress}", "service/shop", "--timeout=60s")
        assert status_of(f"http://127.0.0.1:{port}") == 200
        with opened(machine, "tunnel") as others:  # Now the port is taken.
            assert status_of(others.readline().split()[-1]) == 200
    notice, url = machine.run("sh", "-ec", "exec 2>&1; echo $(minikube -p lab service --all --url)").splitlines()
    assert status_of(url) == 200
    assert "team/shop:1 is not simulated" in notice


@contextmanager
def opened(machine: Served, *command: str) -> Iterator[IO[str]]:
    """Yields the output of a command that runs until Ctrl-C."""
    arguments = ["minikube", "-p", "lab", *command]
    with subprocess.Popen(arguments, env=machine.environment, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process.stdout
        finally:
            process.send_signal(signal.SIGINT)
    assert process.returncode == 130


def status_of(url: str) -> int:
    """Retries like a browser, because kube-proxy needs a moment to write the rules for a new Service."""
    for _ in range(60):
        with suppress(ConnectionError), urllib.request.urlopen(url, timeout=30) as response:
            return response.status
        time.sleep(0.5)
    with urllib.request.urlopen(url, timeout=30) as response:
        return response.status


def test_a_script_for_minikube_runs(machine: Served) -> None:
    """Flags that do not apply are accepted with a notice. The exit code of `status` encodes what is stopped."""
    said = machine.run("minikube", "start", "-n", "2", "--force", "--wait=all", "--install-addons=false")
    assert said.count("has no effect") == 3
    assert machine.run("minikube", "status", "-f", "{{.APIServer}} ") == "Running "
    assert machine.run("minikube", "ssh", "hostname") == "minikube\n"
    assert machine.kubesim("ssh", "-n", "m02", "--", "sudo", "hostname") == "minikube-m02\n"
    assert machine.run("minikube", "node", "add") == "node minikube-m03 is added\n"
    machine.run("minikube", "node", "delete", "m03")
    machine.kubesim("registry", "private", "example.com", "--username=team", "--password=wombat")
    assert machine.kubesim("registry", "list") == "NAME          STATE     DETAILS\nexample.com   private   for team\n"
    machine.run("minikube", "pause")
    assert machine.try_("minikube", "status").code == 2
    machine.run("minikube", "node", "stop", "minikube-m02")
    assert machine.try_("minikube", "status").code == 7
