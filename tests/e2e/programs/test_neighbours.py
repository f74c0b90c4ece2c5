"""Compares kubesim's etcd and Compose support with the real programs."""

import json
import os
import re
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from tests.importing.compose.test_as_compose import CASES, written

pytestmark = [pytest.mark.e2e, pytest.mark.full("programs")]
TWO_CRASH = """
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: two-crash}
spec:
  title: Two members crash
  cluster: {nodes: 1, etcdMembers: 3}
  until: 1h
  steps:
    - {when: {get: configmap/go}, fault: {crash: etcd-1}}
    - {after: 1s, fault: {crash: etcd-2}}
"""


@pytest.mark.parametrize(("files", "environment", "hostname"), CASES)
def test_the_real_compose_agrees_with_our_cases(
    tmp_path: Path, files: dict[str, str], environment: dict[str, str], hostname: str
) -> None:
    """`compose config` only reads the project, so it does not need Docker."""
    own = {"PATH": os.environ["PATH"], "HOME": str(tmp_path), "DOCKER_HOST": f"unix://{tmp_path}/none"}
    command = ["docker-compose", "config", "--format=json"]
    printed = subprocess.check_output(command, cwd=written(tmp_path, files), env=own | environment)
    assert json.loads(printed)["services"]["web"]["hostname"] == hostname


def said(*command: str, stdin: str = "") -> str:
    return subprocess.run(command, input=stdin, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True).stdout


def page(port: int, path: str) -> str:
    return said("curl", "-s", "--noproxy", "*", "-w", " %{http_code}", f"http://127.0.0.1:{port}{path}")


def leadership(port: int) -> list[str]:
    return re.findall(r"^etcd_server_(?:has|is)_leader (\d)", page(port, "/metrics"), re.MULTILINE)


def check_loss_of_quorum(port: int, lose: Callable[[], object]) -> None:
    """What holds for ours and for the real one: the member at `port` is left alone."""
    ctl = ("etcdctl", f"--endpoints=127.0.0.1:{port}", "--command-timeout=60s")
    assert said(*ctl, "put", "a", "1") == "OK\n"
    assert (leadership(port)[0], page(port, "/health")[-3:]) == ("1", "200")
    assert "request is too large" in said(*ctl, "txn", stdin=f"\nput b {'x' * 900_000}\nput c {'x' * 900_000}\n\n\n")
    with subprocess.Popen(
        [*ctl, "watch", "--rev=1", "a"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    ) as watch:
        try:
            assert watch.stdout is not None
            assert watch.stdout.readline() == "PUT\n"
            lose()
            assert "watch was canceled (etcdserver: no leader)" in watch.stdout.read()
        finally:
            watch.kill()
    assert leadership(port) == ["0", "0"]
    assert re.fullmatch(r'\{"health":"false".*503', page(port, "/health"), re.DOTALL)
    assert "etcdserver: no leader" in said(*ctl, "endpoint", "status")


def test_a_real_etcd_without_quorum_reports_that_it_has_no_leader(tmp_path: Path, real_etcd: Any) -> None:
    """Adding a second member that never starts removes the quorum."""
    peer = f"--peer-urls=unix://{tmp_path.name}:1"
    check_loss_of_quorum(real_etcd.port, lambda: real_etcd.ctl("member", "add", "absent", peer))


def test_our_etcd_without_quorum_reports_that_it_has_no_leader(unstarted: Any, unused_ports: int) -> None:
    (unstarted.home / "scenario.yaml").write_text(TWO_CRASH)
    unstarted.kubesim("start", f"--scenario={unstarted.home}/scenario.yaml", f"--etcd-port={unused_ports}")
    assert sorted(leadership(unused_ports + number) for number in range(3)) == [["1", "0"], ["1", "0"], ["1", "1"]]
    check_loss_of_quorum(unused_ports, lambda: unstarted.kubesim("kubectl", "--builtin", "create", "configmap", "go"))
    assert "RAFT NO LEADER" in page(unused_ports, "/health")
    assert [page(unused_ports, path)[-3:] for path in ("/health?serializable=true", "/livez", "/readyz")] == [
        "200",
        "200",
        "503",
    ]
    assert page(unused_ports + 1, "/livez").endswith("503"), "a member that has crashed"
