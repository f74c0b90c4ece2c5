"""A cluster with an API server, controllers and a scheduler, but without kubelets."""

from typing import Any

import pytest

from kubesim.api.resources import NODES
from kubesim.cluster import SimCluster

WEB = "create deployment web --image=nginx:1.26 --replicas=2"


class Hands:
    """Runs kubectl commands, and reads the resulting objects."""

    def __init__(self, cluster: SimCluster) -> None:
        self.cluster = cluster

    async def kubectl(self, line: str) -> str:
        """Runs one command and lets the controllers work for a second."""
        told = await self.cluster.kubectl.run(line)
        await self.cluster.run_for(1)
        return "\n".join(told)

    async def add_node(self, name: str) -> None:
        """Creates a Node that has no kubelet."""
        node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}}
        await self.cluster.client.create(NODES, node)

    def object(self, kind: str, name: str, namespace: str = "default") -> dict[str, Any]:
        """The latest state of an object in the observer's cache."""
        key = f"{namespace}/{name}" if namespace else name
        return self.cluster.observer.latest[kind][key].object

    def names(self, kind: str, namespace: str = "default") -> list[str]:
        """The names of the objects of a kind, except those that are being deleted."""
        found = self.cluster.observer.latest.get(kind, {}).values()
        live = [stored for stored in found if not stored.object["metadata"].get("deletionTimestamp")]
        return sorted(stored.name for stored in live if stored.namespace == namespace)


@pytest.fixture
def hands() -> type[Hands]:
    return Hands


@pytest.fixture
def web() -> str:
    """The command that creates the Deployment that most tests use."""
    return WEB
