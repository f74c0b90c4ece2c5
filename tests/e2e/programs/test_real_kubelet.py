"""A kubelet outside of the simulation joins a served cluster.

Two processes act as that kubelet: `kubesim component kubelet` with the node's credentials, and a server for its port.
"""

import re
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.e2e.conftest import Served

pytestmark = [pytest.mark.e2e, pytest.mark.full("programs")]

PORT = (sys.executable, "-u", str(Path(__file__).parents[1] / "support" / "scripts" / "kubelet_port.py"))


@contextmanager
def running(served: Served, *command: str, tells: bool = True) -> Iterator[str]:
    """A program beside the test, and its first line."""
    with subprocess.Popen(command, env=served.environment, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout is not None
            yield process.stdout.readline() if tells else ""
        finally:
            process.kill()


def test_an_external_node_joins_runs_pods_fails_and_recovers(unstarted: Served, unused_ports: int) -> None:
    served, nodes = unstarted, unstarted.home / "profiles" / "kubesim" / "nodes"
    assert "sudo kubelet --kubeconfig kubelet.conf" in served.kubesim("start", "--without", "kubelet,proxy")
    key = (nodes / "laptop" / "serving.key").read_bytes()
    for name in ("laptop", "other"):
        served.kubesim("node", "join", name, "--port", str(unused_ports))
    assert (nodes / "laptop" / "serving.key").read_bytes() == key, "a kubelet that runs keeps its key"
    kubelet = (sys.executable, "-m", "kubesim.cli.main", "component", "kubelet", "--node-name=laptop")
    kubelet_command = (*kubelet, f"--kubeconfig={nodes}/laptop/kubelet.conf")
    served.kubectl("run", "web", "--image=nginx")
    with running(served, *kubelet_command, tells=False):
        served.kubectl("wait", "--for=condition=Ready", "pod/web", "--timeout=55s")
        assert "connection refused" in served.try_("kubectl", "logs", "web").output
        with running(served, *PORT, f"{nodes}/other/kubelet.yaml"):
            assert "failed to verify certificate" in served.try_("kubectl", "logs", "web").output
    served.kubesim("pause")
    with running(served, *PORT, f"{nodes}/laptop/kubelet.yaml"):
        assert served.kubectl("logs", "web", "--tail=3") == "/containerLogs/default/web/web tail 3\n"
        assert "previous terminated container not found" in served.try_("kubectl", "logs", "-p", "web").output
        said = served.kubectl("exec", "-i", "web", "--", "sh", "a b", stdin="typed\n")
        assert said == "/exec/default/web/web ['sh', 'a b']\nTYPED\n"
        assert "container not found" in served.try_("kubectl", "exec", "-i", "web", "--", "refused").output
        assert "/attach/default/web/web []" in served.kubectl("attach", "web")
        with (
            running(served, "kubectl", "port-forward", "web", ":80") as line,
            socket.create_connection(("127.0.0.1", int(re.findall(r":(\d+)", line)[0]))) as connection,
        ):
            connection.sendall(b"ping")
            assert connection.recv(4) == b"PING"
    served.kubesim("step", "70")
    assert "NotReady" in served.kubectl("get", "node", "laptop")
    served.kubesim("resume")
    with running(served, *kubelet_command, tells=False):
        served.kubectl("wait", "--for=condition=Ready", "node/laptop", "--timeout=55s")
        assert "node/laptop drained" in served.kubectl("drain", "laptop", "--force")
