"""Starts a real etcd, kube-apiserver, kube-controller-manager and kube-scheduler on loopback, without nodes."""

import json
import socket
import ssl
import subprocess
import tempfile
import time
import urllib.error
import urllib.request
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

from kubesim.serve.profiles import certificates
from tools.kubernetes_programs import find_program

COMPONENTS = ("kube-controller-manager", "kube-scheduler")
OWN_FLAGS = {
    "kube-controller-manager": (
        "--root-ca-file=ca.crt", "--service-account-private-key-file=ca.key",
        "--cluster-signing-cert-file=ca.crt", "--cluster-signing-key-file=ca.key",
    ),
}  # fmt: skip
CONTEXT = "real"
START_SECONDS_MAX = 180


class ControlPlane(NamedTuple):
    """A running control plane, and the credentials of its administrator."""

    url: str
    kubeconfig: Path
    ssl_context: ssl.SSLContext
    pids: list[int]
    log: Path  # Of all programs.


@contextmanager
def real_control_plane(
    *component_flags: str, components: Sequence[str] = COMPONENTS, api_flags: Sequence[str] = ()
) -> Iterator[ControlPlane]:
    """Runs etcd, the API server and the `components`, which get `component_flags`."""
    with tempfile.TemporaryDirectory() as name, ExitStack() as running:
        directory = Path(name)
        files = certificates.ensure(directory)
        port = free_port()
        context = ssl.create_default_context(cafile=directory / "ca.crt")
        context.load_cert_chain(files.admin, files.admin_key)
        plane = ControlPlane(f"https://127.0.0.1:{port}", directory / "config", context, [], directory / "log")
        plane.kubeconfig.write_text(json.dumps(kubeconfig(plane.url, directory)))
        log = running.enter_context(plane.log.open("w"))
        processes = []

        def start(command: str, *flags: str) -> None:
            program, *words = command.split()
            process = subprocess.Popen([find_program(program), *words, *flags], cwd=directory, stderr=log)
            running.enter_context(process)
            running.callback(process.kill)
            processes.append(process)
            plane.pids.append(process.pid)

        etcd = f"http://127.0.0.1:{free_port()}"
        start(f"etcd --listen-client-urls={etcd} --advertise-client-urls={etcd}",
              f"--listen-peer-urls=http://127.0.0.1:{free_port()}")  # fmt: skip
        start(
            f"kube-apiserver --etcd-servers={etcd} --bind-address=127.0.0.1 --secure-port={port}"
            " --tls-cert-file=apiserver.crt --tls-private-key-file=apiserver.key --authorization-mode=Node,RBAC"
            " --service-account-issuer=https://kubernetes.default.svc --service-account-key-file=ca.crt"
            " --service-account-signing-key-file=ca.key --service-cluster-ip-range=10.96.0.0/12"
            " --client-ca-file=ca.crt --advertise-address=127.0.0.1 --endpoint-reconciler-type=none",
            "--allow-privileged",
            *api_flags,
        )
        wait_for(plane, "/readyz", processes)
        for component in components:
            common = f"{component} --kubeconfig=config --secure-port=0 --leader-elect=false"
            start(common, *OWN_FLAGS.get(component, ()), *component_flags)
        if "kube-controller-manager" in components:
            wait_for(plane, "/api/v1/namespaces/default/serviceaccounts/default", processes)
        yield plane


def wait_for_nodes(plane: ControlPlane, names: Sequence[str]) -> None:
    """Waits until these nodes are registered and have lost their not-ready taint."""
    template = "jsonpath={range .items[*]}{.metadata.name}{.spec.taints} {end}"
    command = [find_program("kubectl"), f"--kubeconfig={plane.kubeconfig}", "get", "nodes", "-o", template]
    deadline = time.monotonic() + START_SECONDS_MAX
    while subprocess.check_output(command, text=True).split() != sorted(names):
        if time.monotonic() > deadline:
            raise SystemExit("the nodes have not become Ready")
        time.sleep(1)


def wait_for(plane: ControlPlane, path: str, processes: list[subprocess.Popen[bytes]]) -> None:
    """Waits until a GET of this path succeeds. Exits with the end of the log if a program has exited."""
    opener = urllib.request.build_opener(
        urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=plane.ssl_context)
    )
    deadline = time.monotonic() + START_SECONDS_MAX
    while time.monotonic() < deadline and all(process.poll() is None for process in processes):
        with suppress(OSError):
            try:
                opener.open(plane.url + path, timeout=10).close()
                return
            except urllib.error.HTTPError as response:
                response.close()
        time.sleep(0.5)
    log = plane.log.read_text()
    raise SystemExit(f"the control plane has not started:\n{log[-1000:]}")


def kubeconfig(url: str, directory: Path) -> dict[str, object]:
    """The administrator's kubeconfig. `directory` has the certificates."""
    user = {"client-certificate": str(directory / "admin.crt"), "client-key": str(directory / "admin.key")}
    return {
        "clusters": [{"name": CONTEXT, "cluster": {"server": url, "certificate-authority": str(directory / "ca.crt")}}],
        "users": [{"name": "admin", "user": user}],
        "contexts": [{"name": CONTEXT, "context": {"cluster": CONTEXT, "user": "admin"}}],
        "current-context": CONTEXT,
    }


def free_port() -> int:
    """A loopback port that is not in use."""
    with socket.create_server(("127.0.0.1", 0)) as listening:
        return int(listening.getsockname()[1])
