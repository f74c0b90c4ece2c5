"""Helpers that create and inspect Pods on a cluster, as a student would."""

from typing import Any

import pytest

from kubesim.api.resources import PODS
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster


class Pods:
    """Runs Pods of one container, and programs in them."""

    def __init__(self, cluster: SimCluster) -> None:
        self.cluster = cluster

    async def run(
        self, name: str, image: str, *args: str, pod: Object | None = None, seconds: float = 20, **container: Any
    ) -> None:
        """Runs `kubectl run NAME --image=IMAGE --restart=Never -- ARGS`, then advances time. `env` is a dict."""
        container["env"] = [{"name": key, "value": text} for key, text in container.get("env", {}).items()]
        fields = {"name": "main", "image": image, "args": list(args), **container}
        spec = {"restartPolicy": "Never", **(pod or {}), "containers": [fields, *(pod or {}).get("containers", ())]}
        await self.make("Pod", name, spec=spec)
        await self.cluster.run_for(seconds)

    async def make(self, kind: str, name: str, version: str = "v1", **fields: Any) -> None:
        """Creates any object."""
        metadata = {"name": name, "labels": {"run": name}}
        await self.cluster.apply({"apiVersion": version, "kind": kind, "metadata": metadata, **fields})

    async def expose(self, name: str, port: int, target: int | None = None) -> None:
        """Creates a Service with the Pod's name."""
        ports = [{"port": port, "targetPort": target or port}]
        await self.make("Service", name, spec={"selector": {"run": name}, "ports": ports})
        await self.cluster.run_for(2)

    async def sh(self, name: str, script: str) -> str:
        """Runs a script in the Pod, and returns its standard output followed by its standard error."""
        ended = await self.cluster.client.execute(name, ["sh", "-c", script], container="main")
        return ended.stdout + ended.stderr

    async def log(self, name: str) -> str:
        """The output of `kubectl logs`."""
        return await self.cluster.client.logs(name, container="main")

    def status(self, name: str) -> Object:
        """The Pod's status."""
        stored = self.cluster.get(PODS, f"default/{name}")
        assert stored is not None
        status: Object = stored.object["status"]
        return status

    def state(self, name: str) -> Object:
        """The details of the container's state. A running container has the reason Running."""
        (main,) = (each for each in self.status(name)["containerStatuses"] if each["name"] == "main")
        return {"reason": "Running", **next(iter(main["state"].values()))}

    def cpu_milli(self, name: str) -> int:
        """The container's CPU usage in millicores."""
        stored = self.cluster.get(PODS, f"default/{name}")
        assert stored is not None
        runtime = self.cluster.runtimes[stored.object["spec"]["nodeName"]]
        return runtime.container_stats(runtime.pod_status(stored.uid).running()[0]).cpu_milli


@pytest.fixture
def pods(cluster: SimCluster) -> Pods:
    return Pods(cluster)
