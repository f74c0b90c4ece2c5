"""`kubesim start` and the unmodified kubectl, run as separate processes.

Every test has its own home directory, kubeconfig and profiles, uses any free port, and stops what it started.
"""

import json
import os
import pty
import re
import signal
import subprocess
import sys
import sysconfig
import urllib.request
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from tests.e2e.conftest import Served

pytestmark = pytest.mark.e2e

SECONDS_MAX = 60
THEIRS = """\
apiVersion: v1
kind: Config
current-context: work
clusters: [{name: work, cluster: {server: "https://work.example:6443"}}]
users: [{name: work, user: {username: "yes", password: "0123"}}]
contexts: [{name: work, context: {cluster: work, user: work}}]
"""


class Shell:
    """Runs programs in a home of their own."""

    def __init__(self, home: Path) -> None:
        self.kubeconfig = home / "kubeconfig"
        self.environment = Served(home).environment

    def run(self, *command: str, expect: int = 0) -> str:
        done = subprocess.run(command, env=self.environment, capture_output=True, text=True, timeout=SECONDS_MAX)
        assert done.returncode == expect, f"{command}: {done.returncode}\n{done.stdout}\n{done.stderr}"
        return done.stdout if expect == 0 else done.stderr

    def kubesim(self, *arguments: str, expect: int = 0) -> str:
        return self.run(sys.executable, "-m", "kubesim.cli.main", *arguments, expect=expect)

    def kubectl(self, *arguments: str, expect: int = 0) -> str:
        return self.run("kubectl", *arguments, expect=expect)

    def state(self, profile: str = "kubesim") -> dict[str, object]:
        state: dict[str, object] = json.loads(self.kubesim("status", "-p", profile, "-o", "json"))
        return state


@pytest.fixture
def shell(tmp_path: Path) -> Iterator[Shell]:
    shell = Shell(tmp_path)
    try:
        yield shell
    finally:
        shell.kubesim("delete", "--all")


def test_the_first_commands_of_a_kubernetes_course_work(shell: Shell) -> None:
    started = shell.kubesim("start", "--nodes", "3")
    assert '"kubesim" is up: Kubernetes v1.37.0, 3 nodes, https://127.0.0.1:' in started
    assert "Kubernetes control plane is running at https://127.0.0.1:" in shell.kubectl("cluster-info")
    nodes = shell.kubectl("get", "nodes", "--no-headers").splitlines()
    assert [line.split()[:2] for line in nodes] == [["node-1", "Ready"], ["node-2", "Ready"], ["node-3", "Ready"]]
    assert shell.kubectl("create", "deployment", "web", "--image=nginx", "--replicas=3") == (
        "deployment.apps/web created\n"
    )
    assert 'deployment "web" successfully rolled out' in shell.kubectl("rollout", "status", "deployment/web")
    pods = shell.kubectl("get", "pods", "-o", "wide", "--no-headers").splitlines()
    assert [line.split()[1:3] for line in pods] == [["1/1", "Running"]] * 3
    assert {line.split()[6] for line in pods} == {"node-1", "node-2", "node-3"}
    assert shell.kubectl("delete", "deployment", "web") == 'deployment.apps "web" deleted\n'
    assert shell.kubesim("stop") == '"kubesim" has stopped\n'
    assert (
        "status:  Stopped"
        in subprocess.run(
            [sys.executable, "-m", "kubesim.cli.main", "status"], env=shell.environment, capture_output=True, text=True
        ).stdout
    )
    assert shell.kubesim("delete") == '"kubesim" is deleted\n'
    assert "there is no profile" in shell.kubesim("status", expect=2)


def test_a_stopped_cluster_resumes_with_its_state(shell: Shell) -> None:
    shell.kubesim("start")
    shell.kubectl("create", "deployment", "web", "--image=nginx", "--replicas=2")
    shell.kubectl("rollout", "status", "deployment/web")
    shell.kubesim("node", "add", "gpu")
    uid = shell.kubectl("get", "deployment", "web", "-o", "jsonpath={.metadata.uid}")
    server = shell.state()["server"]
    shell.kubesim("stop")
    shell.kubesim("start")
    assert shell.state()["server"] == server
    assert shell.kubectl("get", "deployment", "web", "-o", "jsonpath={.metadata.uid}") == uid
    shell.kubectl("rollout", "status", "deployment/web")
    shell.kubectl("scale", "deployment", "web", "--replicas=4")
    shell.kubectl("rollout", "status", "deployment/web")
    shell.kubectl("wait", "--for=condition=Ready", "node/gpu", "--timeout=30s")


def test_modules_in_the_working_directory_are_not_imported(shell: Shell, monkeypatch: pytest.MonkeyPatch) -> None:
    """`python -m` puts the working directory before the standard library, and it may contain a random.py."""
    folder = shell.kubeconfig.parent / "exercises"
    folder.mkdir()
    for name in ("types", "random", "yaml"):
        (folder / f"{name}.py").write_text("raise SystemExit('this is an exercise')")
    monkeypatch.chdir(folder)
    program = str(Path(sysconfig.get_path("scripts")) / "kubesim")
    assert '"kubesim" is up' in shell.run(program, "start", "--nodes", "1")
    shell.run(program, "delete")


def test_two_profiles_run_side_by_side(shell: Shell) -> None:
    shell.kubesim("start", "-p", "one", "--nodes", "1")
    shell.kubesim("start", "-p", "two", "--nodes", "2")
    assert len(shell.kubectl("--context", "one", "get", "nodes", "--no-headers").splitlines()) == 1
    assert len(shell.kubectl("get", "nodes", "--no-headers").splitlines()) == 2
    shell.kubesim("delete", "-p", "two")
    listed = json.loads(shell.kubesim("list", "-o", "json"))
    assert [(profile["name"], profile["status"]) for profile in listed] == [("one", "Running")]
    assert len(shell.kubectl("--context", "one", "get", "nodes", "--no-headers").splitlines()) == 1


def test_a_paused_cluster_serves_requests_but_does_not_reconcile(shell: Shell) -> None:
    shell.kubesim("start")
    shell.kubesim("pause")
    before = json.loads(shell.kubesim("clock", "-o", "json"))
    shell.kubectl("create", "deployment", "web", "--image=nginx")
    shell.kubectl("get", "pods")
    assert shell.kubectl("get", "deployment", "web", "-o", "jsonpath={.status.readyReplicas}") == ""
    assert json.loads(shell.kubesim("clock", "-o", "json")) == before
    shell.kubesim("step", "30")
    after = json.loads(shell.kubesim("clock", "-o", "json"))
    assert after["mode"] == "paused"
    assert after["seconds"] == pytest.approx(before["seconds"] + 30, abs=0.002)
    assert shell.kubectl("get", "deployment", "web", "-o", "jsonpath={.status.readyReplicas}") == "1"
    shell.kubesim("resume")
    assert json.loads(shell.kubesim("clock", "-o", "json"))["mode"] == "running"
    shell.kubesim("pause")
    shell.kubesim("stop")  # A cluster whose time stands still can be ended, too.


def test_a_paused_cluster_is_stepped_write_by_write_from_a_deployment_to_a_bound_pod(shell: Shell) -> None:
    shell.kubesim("start")
    shell.kubesim("pause")
    shell.kubectl("create", "deployment", "web", "--image=nginx")
    shell.kubectl("create", "namespace", "shop")
    shell.kubectl("run", "till", "--image=nginx", "-n", "shop")
    assert shell.kubectl("get", "replicasets,pods", "-o", "name") == ""
    for what, words in {
        "replicaset": "deployment-controller: ReplicaSet web-",
        "pod": "replicaset-controller: Pod web-",
        "pod --field-selector=spec.nodeName!=": "scheduler: Pod web-",
    }.items():
        told = ""
        while not shell.kubectl("get", *what.split(), "-o", "name"):
            told = shell.kubesim("step", "--event")
        assert words in told
    shell.kubesim("step", "30")
    assert "hello" in shell.kubectl("exec", "-n", "shop", "till", "--", "echo", "hello")
    assert shell.kubectl("logs", "-n", "shop", "till")


@pytest.mark.full("real-time")
def test_ages_are_correct_when_the_cluster_clock_is_ahead(shell: Shell) -> None:
    """kubectl computes the ages of Events with its own clock, which is an hour behind the cluster's here."""
    shell.kubesim("start", "--nodes", "1")
    shell.kubesim("pause")
    shell.kubesim("step", "3600")
    shell.kubectl("run", "web", "--image=nginx")
    shell.kubesim("step", "300")
    assert shell.kubectl("get", "pod", "web", "--no-headers").split()[-1] == "5m"
    for command in (("describe", "pod", "web"), ("events",), ("describe", "node", "node-1")):
        told = shell.kubectl(*command)
        assert "<invalid>" not in told
        assert re.search(r"\b(4m5\ds|5m|5m\ds)\b", told), told


def test_a_service_is_opened_through_the_simulated_network(shell: Shell, tmp_path: Path) -> None:
    shell.kubesim("start", "--nodes", "1")
    shell.kubesim("kubectl", "--", "create", "deployment", "web", "--image=nginx")
    shell.kubesim("kubectl", "--", "expose", "deployment", "web", "--port=80")
    shell.kubesim("kubectl", "--", "rollout", "status", "deployment/web", "--timeout=60s")
    shell.kubesim("pause")
    shell.kubesim("step", "5")  # Until kube-proxy has the endpoint.
    shell.kubesim("resume")
    listed = [line.split()[:2] for line in shell.kubesim("service", "list").splitlines()[1:]]
    assert listed == [["default", "kubernetes"], ["default", "web"], ["kube-system", "kube-dns"]]
    command = [sys.executable, "-m", "kubesim.cli.main", "service", "web", "--url"]
    with urllib.request.urlopen(shell.kubesim("service", "web", "--url").strip(), timeout=30) as page:
        assert b"nginx" in page.read()
    printed = tmp_path / "url.txt"
    with (
        printed.open("w") as file,
        subprocess.Popen(command, env=shell.environment, stdout=file, stderr=subprocess.PIPE, text=True) as opened,
    ):
        assert opened.stderr is not None
        assert "stays in the foreground" in opened.stderr.readline()
        with urllib.request.urlopen(printed.read_text().strip(), timeout=30) as page:
            assert b"nginx" in page.read()
        opened.send_signal(signal.SIGINT)
        assert opened.wait(timeout=30) == 130
    assert "not found" in shell.kubesim("service", "nope", expect=2)


def test_ssh_runs_a_shell_on_a_node_and_passes_on_input_and_exit_code(shell: Shell) -> None:
    shell.kubesim("start", "--nodes", "1")
    shell.kubesim("pause")
    assert shell.kubesim("ssh", "node-1", "systemctl", "is-active", "kubelet") == "active\n"
    notice, error = shell.kubesim("ssh", "node-1", "cat nothing; exit 7", expect=7).splitlines()
    assert notice.startswith("The clock is paused")
    assert error.startswith("cat: nothing: No such file")
    assert "there is no node" in shell.kubesim("ssh", "node-2", expect=2)
    command = [sys.executable, "-m", "kubesim.cli.main", "ssh", "node-1"]
    piped = subprocess.run(command, env=shell.environment, input="hostname", capture_output=True, text=True, timeout=30)
    assert piped.stdout == "node-1\n"
    ours, theirs = pty.openpty()
    os.write(ours, b"exit 5\r")
    with subprocess.Popen(command, env=shell.environment, stdin=theirs, stdout=subprocess.PIPE, text=True) as typed:
        assert typed.communicate(timeout=30)[0].startswith("root@node-1:~# exit 5")
    assert typed.returncode == 5


def test_a_stopped_node_becomes_not_ready_and_recovers_when_started(shell: Shell) -> None:
    shell.kubesim("start", "--nodes", "2")
    shell.kubesim("node", "stop", "node-2")
    shell.kubesim("pause")
    shell.kubesim("step", "60")
    assert "node-2   NotReady" in shell.kubectl("get", "nodes", "--no-headers")
    shell.kubesim("node", "start", "node-2")
    shell.kubesim("step", "10")
    assert "NotReady" not in shell.kubectl("get", "nodes", "--no-headers")
    shell.kubesim("node", "delete", "node-2")
    assert shell.kubectl("get", "nodes", "--no-headers").split()[0] == "node-1"
    assert "there is no node" in shell.kubesim("node", "stop", "node-2", expect=2)


def test_unrelated_kubeconfig_entries_are_preserved(shell: Shell) -> None:
    shell.kubeconfig.write_text(THEIRS)
    shell.kubeconfig.chmod(0o640)
    before = yaml.load(THEIRS, Loader=yaml.BaseLoader)
    shell.kubesim("start", "--nodes", "0")
    assert shell.kubectl("config", "current-context") == "kubesim\n"
    contexts = shell.kubectl("config", "get-contexts", "-o", "name").split()
    assert sorted(contexts) == ["kubesim", "work"]
    assert shell.kubeconfig.stat().st_mode & 0o777 == 0o640
    shell.kubesim("delete")
    after = yaml.load(shell.kubeconfig.read_text(), Loader=yaml.BaseLoader)
    assert after == before | {"current-context": ""}


def test_start_succeeds_after_the_previous_process_was_killed(shell: Shell) -> None:
    shell.kubesim("start", "--nodes", "1")
    pid = shell.state()["pid"]
    assert isinstance(pid, int)
    assert f"is already running (process {pid})" in shell.kubesim("start")
    os.kill(pid, signal.SIGKILL)
    shell.kubesim("start")
    assert shell.state()["pid"] != pid


def test_ctrl_c_ends_the_foreground_with_130(shell: Shell) -> None:
    command = [sys.executable, "-m", "kubesim.cli.main", "start", "--nodes", "1", "--foreground"]
    with subprocess.Popen(
        command, env=shell.environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    ) as process:
        try:
            assert process.stdout is not None
            assert '"kubesim" is up' in process.stdout.readline()
            assert shell.kubectl("get", "nodes", "--no-headers").split()[:2] == ["node-1", "Ready"]
            process.send_signal(signal.SIGINT)
            assert process.wait(SECONDS_MAX) == 130
            assert "Traceback" not in process.communicate()[1]
        finally:
            process.kill()


def test_a_client_without_a_certificate_is_rejected(shell: Shell) -> None:
    import http.client
    import ssl

    shell.kubesim("start", "--nodes", "0")
    port = int(str(shell.state()["server"]).rpartition(":")[2])
    context = ssl.create_default_context(cafile=str(shell.kubeconfig.parent / "profiles" / "kubesim" / "ca.crt"))
    connection = http.client.HTTPSConnection("127.0.0.1", port, context=context, timeout=SECONDS_MAX)
    try:
        for method, path, code in (("POST", "/kubesim/v1/pause", 401), ("GET", "/api/v1/pods", 403)):
            connection.request(method, path)
            response = connection.getresponse()
            response.read()
            assert response.status == code
    finally:
        connection.close()
    assert json.loads(shell.kubesim("clock", "-o", "json"))["mode"] == "running"


@pytest.mark.full("real-time")
def test_kubectl_works_at_any_simulation_speed(shell: Shell) -> None:
    shell.kubesim("start", "--nodes", "1")
    for speed in ("0.1", "100", "10000"):
        shell.kubesim("speed", speed)
        shell.kubectl("create", "configmap", "x", f"--from-literal=speed={speed}")
        assert shell.kubectl("get", "configmap", "x", "-o", "jsonpath={.data.speed}") == speed
        assert shell.kubectl("get", "nodes", "-o", "name") == "node/node-1\n", speed
        shell.kubectl("delete", "configmap", "x")


@pytest.mark.full("real-time")
def test_a_new_cluster_has_coredns_and_keeps_its_volumes(unstarted: Served) -> None:
    unstarted.kubesim("start", "--speed", "20")
    assert unstarted.kubectl("-n", "kube-system", "get", "deployment/coredns", "-o=jsonpath={.status.readyReplicas}")
    unstarted.kubectl("run", "client", "--image=busybox", "--", "sleep", "1d")
    unstarted.kubectl("wait", "--for=condition=Ready", "pod/client")
    lookup = ("kubectl", "exec", "client", "--", "nslookup", "kubernetes.default.svc.cluster.local")
    assert "10.96.0.1\n" in unstarted.run(*lookup)
    unstarted.kubesim("ssh", "--", "echo kept > /tmp/hostpath-provisioner/a")
    unstarted.kubectl("-n", "kube-system", "scale", "deployment/coredns", "--replicas=0")
    unstarted.kubectl("-n", "kube-system", "wait", "--for=delete", "pod", "-l", "k8s-app=kube-dns")
    unstarted.kubesim("stop")
    unstarted.kubesim("start")
    assert "no servers could be reached" in unstarted.try_(*lookup).output
    assert unstarted.kubesim("ssh", "node-2", "cat", "/tmp/hostpath-provisioner/a") == "kept\n"
