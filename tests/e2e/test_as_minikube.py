"""kubesim behind a link called minikube, for tools that start one."""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.e2e.conftest import Served

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(300)]

THEIR_TEST = """
def test_a_deployment_comes_up(k8s):
    k8s.create()
    k8s.load_image("shop:1")
    k8s.kubectl(["create", "deployment", "web", "--image=nginx"])
    k8s.wait("deployments/web", "condition=Available=True")
    (pod,) = k8s.kubectl(["get", "pods"])["items"]
    assert "nginx" in k8s.logs(pod["metadata"]["name"])
    assert k8s.version() == (1, 36)
"""


@pytest.fixture
def machine(tmp_path: Path) -> Iterator[Served]:
    (tmp_path / "minikube").symlink_to(Path(sys.executable).with_name("kubesim"))
    found = Served(tmp_path)
    found.environment["PATH"] = f"{tmp_path}{os.pathsep}{os.environ['PATH']}"
    yield found
    found.kubesim("delete", "--all")


def test_pytest_kubernetes_takes_it_for_its_minikube(machine: Served) -> None:
    """Teaches: a suite that starts a minikube needs no change."""
    test = machine.home / "test_theirs.py"
    test.write_text(THEIR_TEST)
    done = machine.try_(sys.executable, "-m", "pytest", str(test), "--k8s-provider=minikube", seconds=240)
    assert "1 passed" in done.output, done.output
    assert json.loads(machine.kubesim("list", "-o", "json")) == []


def test_a_script_for_minikube_runs(machine: Served) -> None:
    """Teaches: what means nothing here is taken with a sentence; the exit code of `status` says what is the matter."""
    said = machine.run("minikube", "start", "-n", "2", "--force", "--wait=all", "--install-addons=false")
    assert said.count("has no effect") == 3
    assert machine.run("minikube", "status", "-f", "{{.APIServer}} ") == "Running Irrelevant "
    assert machine.run("minikube", "ssh", "hostname") == "node-1\n"
    assert machine.kubesim("ssh", "-n", "node-2", "--", "sudo", "hostname") == "node-2\n"
    machine.kubesim("registry", "private", "example.com", "--username=team", "--password=wombat")
    assert machine.kubesim("registry", "list") == "NAME          STATE     DETAILS\nexample.com   private   for team\n"
    machine.run("minikube", "pause")
    assert machine.try_("minikube", "status").code == 2
    machine.run("minikube", "node", "stop", "node-2")
    assert machine.try_("minikube", "status").code == 7
