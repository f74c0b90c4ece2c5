"""The real-cluster adapter against a cluster in a separate process: the protocol is real, the nodes are simulated."""

import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from kubesim.history.recording import ordered_outcome, read_recording
from tests.compare.real_cluster.conftest import install_stand_ins
from tests.e2e.conftest import Served

pytestmark = pytest.mark.e2e

KUBESIM = (sys.executable, "-m", "kubesim.cli.main")
SHORT = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: short}
spec:
  title: A node goes and comes back
  until: 30s
  replayable: true
  steps:
    - {at: 1s, kubectl: create deployment web --image=nginx --replicas=3}
    - {at: 10s, fault: {crash: node-2}}
"""


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[Served]:
    served = Served(tmp_path)
    try:
        yield served
    finally:
        for profile in json.loads(served.kubesim("list", "-o", "json")):
            served.kubesim("delete", "-p", profile["name"])


@pytest.mark.parametrize(
    ("driver", "commands"),
    [
        ("minikube", ["minikube node stop node-2 -p demo", "minikube node start node-2 -p demo"]),
        pytest.param("kind", ["docker stop -t 0 node-2", "docker start node-2"], marks=pytest.mark.full("programs")),
    ],
)
def test_minikube_and_kind_are_driven_by_their_own_commands(
    driver: str, commands: list[str], cluster: Served, tmp_path: Path
) -> None:
    """Fake minikube and kind programs accept only the documented arguments and stop and start simulated nodes."""
    log = install_stand_ins(tmp_path / "bin")
    cluster.environment |= {"PATH": f"{tmp_path / 'bin'}:{os.environ['PATH']}", "STAND_IN_LOG": str(log)}
    cluster.environment["STAND_IN_PROFILE"] = "demo"
    (tmp_path / "short.yaml").write_text(SHORT)
    cluster.kubesim("start", "-p", "demo")
    arguments = ("replay", str(tmp_path / "short.yaml"), "--driver", driver, "--allow-disruption")
    planned = cluster.kubesim(*arguments, "--dry-run")
    assert f"crash node-2: {commands[0]}" in planned
    assert not log.exists(), "a dry run does nothing"
    cluster.kubesim("speed", "5", "-p", "demo")
    done = cluster.try_(*KUBESIM, *arguments)
    assert done.code == 0, done.output
    assert log.read_text().splitlines() == commands
    assert f"clean up: {commands[1]}" in done.output


def begin(cluster: Served, command: tuple[str, ...]) -> subprocess.Popen[str]:
    """A program that goes on beside the test."""
    pipe = subprocess.PIPE
    return subprocess.Popen(command, env=cluster.environment, stdout=pipe, stderr=pipe, text=True)


def wait_for_namespace(cluster: Served) -> str:
    """The namespace of the run that has just begun."""
    for _ in range(200):
        names = cluster.kubectl("get", "namespaces", "-l", "kubesim.dev/run", "-o", "name").split()
        if names:
            return names[0]
        time.sleep(0.1)
    raise AssertionError("no run began")


@pytest.mark.full("real-time")
def test_ctrl_c_cleans_up_and_leftovers_of_a_killed_run_are_removed_later(cluster: Served) -> None:
    cluster.kubesim("start", "-p", "demo")
    command = (*KUBESIM, "replay", "scale-up-and-down")
    for number, code in ((signal.SIGINT, 130), (signal.SIGKILL, -signal.SIGKILL)):
        with subprocess.Popen(
            command, env=cluster.environment, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True
        ) as run:
            name = wait_for_namespace(cluster)
            run.send_signal(number)
            _, said = run.communicate(timeout=60)
        assert run.returncode == code, said
        left = cluster.kubectl("get", "namespaces", "-o", "name")
        assert (name in left) == (number == signal.SIGKILL)
    cleaned = cluster.try_(*KUBESIM, "replay", "--clean-up")
    assert cleaned.code == 0
    assert f"an earlier run has left the {name.replace('/', ' ')} behind" in cleaned.output
    assert name not in cluster.kubectl("get", "namespaces", "-o", "name")


@pytest.mark.full("real-time")
def test_a_namespace_is_recorded_until_ctrl_c_and_its_draft_runs(cluster: Served) -> None:
    cluster.kubesim("start", "-p", "demo")
    cluster.kubectl("create", "namespace", "shop")
    command = (*KUBESIM, "record", "--attach", "-n", "shop", "--draft", str(cluster.home / "shop"))
    command = (*command, "-o", str(cluster.home / "shop.jsonl"))
    with subprocess.Popen(
        command, env=cluster.environment, stderr=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    ) as run:
        assert run.stderr is not None
        assert run.stderr.readline().startswith('recording namespace "shop" of context "demo"')
        cluster.kubectl("-n", "shop", "create", "deployment", "web", "--image=nginx", "--replicas=2")
        cluster.kubectl("-n", "shop", "rollout", "status", "deployment/web")
        time.sleep(3)  # What is typed within two seconds is one step.
        cluster.kubectl("-n", "shop", "scale", "deployment/web", "--replicas=3")
        cluster.kubectl("-n", "shop", "rollout", "status", "deployment/web")
        run.send_signal(signal.SIGINT)
        out, said = run.communicate(timeout=60)
    assert run.returncode == 0, said
    assert "a draft with 2 steps" in out
    cluster.kubesim("run", str(cluster.home / "shop"))
    assert ordered_outcome(read_recording(cluster.home / "shop.jsonl")).entries


SURGE = """\
from hypothesis import given, strategies as st
from kubesim.testing import always

@given(st.just(1))
async def test_surge(cluster, replicas):
    always(lambda c: len(c.pods()) <= replicas)
    await cluster.kubectl.run("create deployment web --image=nginx")
    await cluster.run_for(2)
    await cluster.kubectl.run("rollout restart deployment/web")
    await cluster.run_for(10)
"""


@pytest.mark.full("real-time")
def test_a_replay_that_misses_the_state_of_a_broken_always_has_no_verdict(cluster: Served, tmp_path: Path) -> None:
    """Without a scheduler, the cluster cannot reach the state with a ready Pod, whatever the timing is."""
    (tmp_path / "test_surge.py").write_text(SURGE)
    command = (sys.executable, "-m", "pytest", "test_surge.py")
    tested = subprocess.run(command, cwd=tmp_path, env=cluster.environment, capture_output=True, text=True, check=False)
    assert "saved as a scenario" in tested.stdout
    cluster.kubesim("start", "-p", "demo")
    cluster.kubesim("component", "stop", "scheduler", "-p", "demo")
    done = cluster.try_(*KUBESIM, "replay", str(tmp_path / ".kubesim/test_surge/surge"))
    assert (done.code, "transient" in done.output) == (2, True), done.output
