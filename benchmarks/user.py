"""A user of the command line, with a home of their own: for what is measured on whole processes."""

import http.client
import json
import os
import resource
import ssl
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

import kubesim
from benchmarks.measure import cpu_seconds_of

ROOT = Path(kubesim.__file__).parent.parent  # The checkout that is measured.
KUBESIM = (sys.executable, "-m", "kubesim.cli.main")
CONFIG_MAPS, PODS = (f"/api/v1/namespaces/default/{plural}" for plural in ("configmaps", "pods"))
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"


class User:
    """Runs the kubesim of a checkout, and speaks to its cluster."""

    def __init__(self, home: Path, checkout: Path) -> None:
        self.home, self.folder = home, home / "kubesim"
        own = {"KUBESIM_HOME": str(home), "KUBECONFIG": str(home / "config"), "PYTHONPATH": str(checkout)}
        self.environment = os.environ | own | {"XDG_CACHE_HOME": str(home / "cache")}

    def run(self, *words: object) -> str:
        """All that a command prints."""
        command = [*KUBESIM, *map(str, words)]
        done = subprocess.run(command, env=self.environment, cwd=self.home, capture_output=True, text=True)
        assert done.returncode == 0, f"{words}: {done.stdout[-500:]}{done.stderr}"
        return done.stdout + done.stderr

    def seconds(self, *words: object) -> float:
        """The CPU time of a command, with that of the service meanwhile."""
        before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) + self.service_seconds()
        self.run(*words)
        return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) + self.service_seconds() - before

    @property
    def pid(self) -> int:
        return int((self.folder / "pid").read_text().split()[0])

    def service_seconds(self) -> float:
        """The CPU time of the service so far; 0 if none runs."""
        try:
            return cpu_seconds_of(self.pid)
        except OSError:
            return 0.0

    def peak_megabytes(self) -> float:
        """The most that the service has occupied."""
        return int(Path(f"/proc/{self.pid}/status").read_text().partition("VmHWM:")[2].split()[0]) * 1024 / 1e6

    def disk_megabytes(self) -> float:
        counted = subprocess.run(["du", "-sk", self.folder], capture_output=True)  # Files come and go meanwhile.
        return int(counted.stdout.split()[0]) * 1024 / 1e6

    def connect(self) -> http.client.HTTPSConnection:
        url, context = credentials(self.home)
        return http.client.HTTPSConnection(url.removeprefix("https://"), context=context, timeout=600)

    def ask(self, method: str, path: str, body: object = None) -> Any:
        """One request; a path without a leading "/" is of the control endpoint."""
        media = "application/merge-patch+json" if method == "PATCH" else "application/json"
        with closing(self.connect()) as connection:
            address = path if path.startswith("/") else f"/kubesim/v1/{path}"
            connection.request(method, address, None if body is None else json.dumps(body), {"Content-Type": media})
            response = connection.getresponse()
            answer = json.loads(response.read())
        assert response.status < 300, answer
        return answer


@contextmanager
def new_user(checkout: Path = ROOT) -> Iterator[User]:
    """One who leaves no cluster behind."""
    with tempfile.TemporaryDirectory() as home:
        user = User(Path(home), checkout)
        try:
            yield user
        finally:
            if user.folder.exists():
                user.run("delete")


def credentials(home: Path) -> tuple[str, ssl.SSLContext]:
    """The URL of a user's cluster, and the administrator's certificate."""
    folder = home / "kubesim"
    port = json.loads((folder / "profile.json").read_text())["port"]
    context = ssl.create_default_context(cafile=str(folder / "ca.crt"))
    context.load_cert_chain(str(folder / "admin.crt"), str(folder / "admin.key"))
    return f"https://127.0.0.1:{port}", context


def deployment(name: str, replicas: int, image: str = "nginx:1.25") -> dict[str, Any]:
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [{"name": "c", "image": image}]}}
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": spec}
