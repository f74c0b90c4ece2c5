"""Pods of agnhost on a cluster of one node."""

import json
from typing import Any

import pytest

from kubesim.api.resources import PODS
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.runtime import HttpRequest

IMAGE = "registry.k8s.io/e2e-test-images/agnhost:2.63.0"


class Agnhost:
    """Runs agnhost Pods, sends requests to them, and reads their logs."""

    def __init__(self, cluster: SimCluster) -> None:
        self.cluster = cluster

    async def start(self, name: str, *words: str, container: Object | None = None, **spec: Any) -> None:
        """Creates a Pod and waits ten seconds."""
        fields = {"name": "c", "image": IMAGE, "args": list(words), **(container or {})}
        metadata = {"name": name, "labels": {"app": name}}
        spec = {"containers": [fields], "restartPolicy": "Never", **spec}
        await self.cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})
        await self.cluster.run_for(10)

    async def get(self, name: str, path: str, port: int = 8080, body: Any = None) -> tuple[int, str]:
        """The status code and body of a GET request; the code is 0 if there is no response."""
        stored = self.cluster.get(PODS, f"default/{name}")
        assert stored is not None
        runtime = self.cluster.runtimes[stored.object["spec"]["nodeName"]]
        request = HttpRequest("POST" if body else "GET", path, {"host": name}, "10.9.9.9", json.dumps(body).encode())
        answer = await runtime.answer_http(stored.uid, port, request)
        return (0, "") if answer is None else (answer.code, answer.body.decode())

    def address(self, name: str) -> str:
        """The Pod's IP address."""
        stored = self.cluster.get(PODS, f"default/{name}")
        assert stored is not None
        address: str = stored.object["status"]["podIP"]
        return address

    async def run(self, name: str, script: str) -> str:
        """Runs a script in the container, and returns its output."""
        ended = await self.cluster.client.execute(name, ["sh", "-c", script])
        return ended.stdout.strip()

    def status(self, name: str) -> Object:
        """The status of its container."""
        stored = self.cluster.get(PODS, f"default/{name}")
        assert stored is not None
        found: Object = stored.object["status"]["containerStatuses"][0]
        return found

    def terminated(self, name: str) -> Object:
        """The container's terminated state."""
        ended: Object = self.status(name)["state"].get("terminated") or {}
        return ended

    async def log(self, name: str) -> list[str]:
        """The lines of the container's log."""
        return (await self.cluster.client.logs(name)).splitlines()


@pytest.fixture
def agnhost(cluster: SimCluster) -> Agnhost:
    return Agnhost(cluster)
