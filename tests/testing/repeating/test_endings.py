"""pytest, `replay` and `compare` end in the same way. Their cluster is a served kubesim with the context minikube."""

import json
import os
import pty
import re
import select
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
from contextlib import contextmanager, suppress
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from kubesim.api import go_yaml
from tests.e2e.conftest import Served
from tests.testing.repeating.test_option import PROJECTS, PYTEST, SECONDS_MAX
from tests.tiers import full_cases

KUBESIM = (sys.executable, "-m", "kubesim.cli.main")
REPEAT = (*PYTEST, "--kubesim-context=minikube", "--kubesim-seeds=1", "--kubesim-runs=1")
COMMANDS = {
    "pytest": (*REPEAT, "node_changes.py", "--kubesim-allow-disruption"),
    "replay": (*KUBESIM, "replay", "node_changes.yaml", "--allow-disruption"),
    "compare": (*KUBESIM, "compare", "scenario", "node_changes.yaml", "--allow-disruption"),
}
INTERRUPTED = {"pytest": pytest.ExitCode.INTERRUPTED, "replay": 130, "compare": 130}
STOPPED = re.compile("stopped|crashed", re.IGNORECASE)
FIRST_LINE = 'warning: context "minikube" is a kubesim cluster, not a real one\n'
SUMMARY = "The cluster was a kubesim, so this result says nothing about real Kubernetes."


class Relay:
    """Forwards a loopback port to another one. While `state` is `stalled` or `lost`, it holds or drops the data."""

    def __init__(self, target):
        self.state = "up"
        self.listener = socket.create_server(("127.0.0.1", 0))
        self._target = target
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        with suppress(OSError):
            while True:
                threading.Thread(target=self._forward, args=self.listener.accept()[:1], daemon=True).start()

    def _forward(self, client):
        with suppress(OSError), client, socket.create_connection(("127.0.0.1", self._target)) as server:
            while self.state != "lost":
                if self.state == "stalled":
                    time.sleep(0.1)
                    continue
                for source in select.select([client, server], [], [], 0.1)[0]:
                    if not (data := source.recv(65536)):
                        return
                    (server if source is client else client).sendall(data)


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    served = Served(tmp_path_factory.mktemp("served"))
    served.kubesim("start", "-p", "real", "--nodes=2", "--speed=20")
    yield served
    served.kubesim("delete", "--all")


@pytest.fixture
def relay(served):
    made = Relay(urlsplit(kubeconfig_of(served)["clusters"][0]["cluster"]["server"]).port)
    yield made
    made.state = "lost"
    with suppress(OSError):
        made.listener.shutdown(socket.SHUT_RDWR)
    made.listener.close()


@pytest.fixture
def user(served, relay, tmp_path, monkeypatch):
    """The environment of a user who reaches the cluster through the relay."""
    shutil.copytree(PROJECTS, tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)
    config = kubeconfig_of(served)
    config["clusters"][0]["cluster"]["server"] = f"https://127.0.0.1:{relay.listener.getsockname()[1]}"
    config["contexts"][0]["name"] = config["current-context"] = "minikube"
    Path("kubeconfig").write_text(json.dumps(config))
    user = Served(tmp_path)
    user.environment |= {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    return user


def kubeconfig_of(served):
    return go_yaml.load((served.home / "kubeconfig").read_text())


def leftovers(served):
    """The namespaces of runs, and the nodes that are cordoned, tainted, labelled or stopped."""
    items = json.loads(served.kubesim("kubectl", "-p", "real", "--", "get", "namespaces,nodes", "-o", "json"))["items"]
    return [
        item["metadata"]["name"]
        for item in items
        if {"kubesim.dev/run", "left"} & item["metadata"]["labels"].keys()
        or item["spec"].get("unschedulable")
        or any(taint["key"] == "left" for taint in item["spec"].get("taints", ()))
    ] + [line for line in served.kubesim("node", "list", "-p", "real").splitlines() if STOPPED.search(line)]


@contextmanager
def changing_nodes(served, user, name, output=subprocess.PIPE):
    """Yields the process when it has made all of its changes."""
    command = ("env", "--default-signal", *COMMANDS[name])  # The test run itself may ignore some signals.
    streams = {"stdin": subprocess.DEVNULL, "stdout": output, "stderr": subprocess.STDOUT}
    with subprocess.Popen(command, env=user.environment, text=True, start_new_session=True, **streams) as process:
        try:
            while "SchedulingDisabled" not in served.kubesim("kubectl", "-p", "real", "--", "get", "node", "node-1"):
                assert process.poll() is None, process.stdout and process.stdout.read()
            yield process
        finally:
            process.kill()


def test_other_plugins_run_a_test_without_a_cluster_and_a_later_cluster_is_repeated(user):
    done = user.try_(*REPEAT, "late_clusters.py", "-p", "other_protocol", seconds=SECONDS_MAX)
    assert done.output.startswith(FIRST_LINE)
    summary = done.output.partition(" kubesim and minikube ")[2]
    assert SUMMARY in summary
    assert "FAILS ONLY ON THE REAL CLUSTER" in summary
    assert "Not repeated: 2 tests" in summary
    assert (done.code, done.output.splitlines()[-1].partition(" in ")[0]) == (1, "1 failed, 2 passed")


@pytest.mark.parametrize("name", full_cases("real-time", list(COMMANDS), in_ci=["pytest"]))
def test_a_failed_cleanup_is_reported_at_the_end_and_fails_the_command(user, name):
    Path("driver.yaml").write_text('node: {crash: "true", restart: "false {node}"}')
    Path("node_changes.yaml").write_text(Path("node_changes.yaml").read_text().replace("3000s", "5s"))
    user.environment["WAIT"] = "5"
    driver = f"--{'kubesim-' if name == 'pytest' else ''}driver=exec:driver.yaml"
    done = user.try_(*COMMANDS[name], driver, seconds=SECONDS_MAX)
    assert done.code == (1 if name == "pytest" else 2), done.output
    assert done.output.startswith(FIRST_LINE)
    before, _, report = done.output.partition("has failed: `false node-2` failed with exit code 1")
    assert SUMMARY in " ".join(before.split())
    assert "\n  false node-2\n  kubectl --context minikube patch node node-2 " in report


@pytest.mark.full("real-time")
@pytest.mark.parametrize("name", COMMANDS)
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM], ids=["ctrl-c", "term"])
def test_a_signal_cleans_up_although_the_pipe_is_closed(served, user, name, number):
    with changing_nodes(served, user, name) as process:
        assert len(leftovers(served)) >= 3
        process.stdout.close()
        os.killpg(process.pid, number)
        assert process.wait(SECONDS_MAX) == INTERRUPTED[name]
    assert not leftovers(served)


@pytest.mark.full("real-time")
@pytest.mark.parametrize("name", COMMANDS)
def test_a_closed_terminal_cleans_up(served, user, name):
    terminal, attached = pty.openpty()
    with changing_nodes(served, user, name, attached) as process:
        os.close(attached)
        os.close(terminal)
        os.killpg(process.pid, signal.SIGHUP)
        assert process.wait(SECONDS_MAX) == INTERRUPTED[name]
    assert not leftovers(served)


@pytest.mark.full("real-time")
def test_pytest_removes_the_leftovers_of_a_killed_run_before_its_first_test(served, user):
    with changing_nodes(served, user, "pytest"):
        pass
    assert leftovers(served)
    user.run(*REPEAT, "beliefs.py::test_without_a_cluster", seconds=SECONDS_MAX)
    assert not leftovers(served)


@pytest.mark.full("real-time")
@pytest.mark.parametrize("name", COMMANDS)
@pytest.mark.parametrize("state", ["stalled", "lost"])
def test_a_stalled_or_lost_connection_gives_no_verdict(served, user, relay, name, state):
    with changing_nodes(served, user, name) as process:
        relay.state = state
        time.sleep(14 if state == "stalled" else 3)
        relay.state = "up"
        output = process.communicate(timeout=SECONDS_MAX)[0]
    assert process.returncode == (1 if name == "pytest" else 2), output
    assert "so the run has no verdict" in output
    assert not leftovers(served)


@pytest.mark.full("real-time")
@pytest.mark.parametrize("arguments", ["lessons scale-up-and-down", "random 1 --seed 1"])
def test_each_comparison_says_that_the_cluster_is_a_kubesim(user, arguments):
    output = user.try_(*KUBESIM, "compare", *arguments.split(), seconds=SECONDS_MAX).output
    assert output.startswith(FIRST_LINE)
    assert output.endswith(f"{SUMMARY}\n")
