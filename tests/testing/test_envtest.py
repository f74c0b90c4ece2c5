"""The replacements for envtest's binaries, started as controller-runtime starts them."""

import json
import os
import signal
import ssl
import subprocess
import time
import urllib.error
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from kubesim.serve.profiles import certificates
from kubesim.sim.clock import wall_now
from kubesim.testing.envtest import flags_of, install

SECONDS_MAX = 60


class Started:
    """Both programs, and a client with a certificate of an authority that signs only clients'."""

    def __init__(self, folder: Path, ports: int, environment: dict[str, str]) -> None:
        assets, certs = folder / "assets", folder / "certs"
        install(assets)
        certs.mkdir()
        now = wall_now()
        clients, servers = certificates.make_authority(now), certificates.make_authority(now)
        certificates.store(clients, certs / "client-cert-auth-ca.crt", certs / "unused.key")
        certificates.store(servers, certs / "ca.crt", certs / "ca.key")
        certificates.store(certificates.make_server(servers, now), certs / "apiserver.crt", certs / "apiserver.key")
        certificates.store(certificates.make_admin(clients, now), folder / "me.crt", folder / "me.key")
        self.context = ssl.create_default_context(cafile=str(certs / "ca.crt"))
        self.context.load_cert_chain(folder / "me.crt", folder / "me.key")
        self.url = f"https://127.0.0.1:{ports + 1}"
        etcd = f"http://127.0.0.1:{ports}"
        commands = (
            ["etcd", f"--listen-client-urls={etcd}", f"--advertise-client-urls={etcd}", f"--data-dir={folder}"],
            [
                "kube-apiserver", f"--cert-dir={certs}", f"--client-ca-file={certs}/client-cert-auth-ca.crt",
                f"--secure-port={ports + 1}", "--bind-address=127.0.0.1", "--disable-admission-plugins=ServiceAccount",
                "--authorization-mode=RBAC", "--service-cluster-ip-range=10.0.0.0/24", f"--etcd-servers={etcd}",
            ],
        )  # fmt: skip
        self.running = [
            subprocess.Popen([assets / program, *flags], env={**os.environ, **environment})
            for program, *flags in commands
        ]
        for address in (f"{etcd}/health", f"{self.url}/healthz"):
            self.wait(address)

    def wait(self, address: str) -> None:
        """Until it is healthy; envtest gives each 20 seconds."""
        ends_at = time.monotonic() + SECONDS_MAX
        while True:
            try:
                with urllib.request.urlopen(address, context=self.context) as answer:
                    assert answer.status == 200
                    return
            except OSError as error:
                if isinstance(error, urllib.error.HTTPError):
                    error.close()
                assert time.monotonic() < ends_at, address
                time.sleep(0.1)

    def ask(self, path: str, body: Any = None) -> Any:
        """A request of the administrator's."""
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"{self.url}{path}", data, {"Content-Type": "application/json"})
        with urllib.request.urlopen(request, context=self.context) as answer:
            return json.load(answer)

    def stop(self) -> list[int]:
        """How each has ended."""
        for program in self.running:
            program.send_signal(signal.SIGTERM)
        return [program.wait(SECONDS_MAX) for program in self.running]


@pytest.fixture
def started(tmp_path: Path, unused_ports: int, request: pytest.FixtureRequest) -> Iterator[Started]:
    programs = Started(tmp_path, unused_ports, getattr(request, "param", {}))
    yield programs
    assert programs.stop() == [0, 0]


POD = {"metadata": {"name": "web"}, "spec": {"containers": [{"name": "web", "image": "nginx"}]}}


def test_a_suite_finds_an_apiserver_without_nodes_and_controllers(started: Started) -> None:
    started.ask("/api/v1/namespaces", {"metadata": {"name": "mine"}})
    assert "nodeName" not in started.ask("/api/v1/namespaces/mine/pods", POD)["spec"]
    assert started.ask("/api/v1/nodes")["items"] == []


@pytest.mark.parametrize("started", [{"KUBESIM_NODES": "1"}], indirect=True)
def test_nodes_and_controllers_can_be_enabled(started: Started) -> None:
    started.ask("/api/v1/namespaces/default/pods", POD)
    ends_at = time.monotonic() + SECONDS_MAX
    while started.ask("/api/v1/namespaces/default/pods/web")["status"]["phase"] != "Running":
        assert time.monotonic() < ends_at
        time.sleep(0.1)


def test_the_help_does_not_mention_insecure_port(tmp_path: Path) -> None:
    """envtest reads the help to decide whether to pass --insecure-port."""
    install(tmp_path)
    printed = subprocess.run([tmp_path / "kube-apiserver", "--help"], capture_output=True, text=True, check=True).stdout
    assert "--secure-port" in printed
    assert "--insecure-port" not in printed


def test_kubectl_is_installed_unless_a_real_one_exists(tmp_path: Path) -> None:
    """envtest looks for it next to the other binaries."""
    install(tmp_path)
    command = [tmp_path / "kubectl", "create", "namespace", "a", "--dry-run=client"]
    assert subprocess.check_output(command, env={}) == b"namespace/a created (dry run)\n"
    (tmp_path / "kubectl").write_text("real")
    install(tmp_path)
    assert (tmp_path / "kubectl").read_text() == "real"


def test_repeated_lists_of_admission_plugins_are_joined():
    flags = flags_of(["--disable-admission-plugins=ServiceAccount", "--disable-admission-plugins=Priority"])
    assert flags == {"disable-admission-plugins": "ServiceAccount,Priority"}


def test_real_binaries_are_not_overwritten(tmp_path):
    install(tmp_path)
    install(tmp_path)
    (tmp_path / "kube-apiserver").write_bytes(b"\x7fELF")
    with pytest.raises(FileExistsError, match="kube-apiserver"):
        install(tmp_path)
