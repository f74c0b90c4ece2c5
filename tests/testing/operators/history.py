"""Bugs of the Kubernetes control plane as small controllers; docs/known-controller-bugs.md describes each fix.

`test_history.py` finds the bugs with `simulate`. A Site represents the object that the real controller reconciles, and
its Pods and ConfigMaps represent what that controller creates.
"""

import asyncio
from contextlib import suppress

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.resources import CONFIG_MAPS, LEASES, PODS
from kubesim.api.stored import Object, Stored
from kubesim.client.client import Client
from kubesim.client.informer import MISSED
from kubesim.sim import CAUSES, Simulation, parse_timestamp
from tests.testing.operators.sites import SITES, SiteController

CHECK_SECONDS, SILENT_SECONDS = 5, 60


class Historical(SiteController):
    """What the controllers below have in common: they keep ConfigMaps that belong to nobody."""

    async def set_finalizers(self, site: Stored, finalizers: list[str]) -> None:
        """None of them has a finalizer."""

    async def reconcile(self, key: str) -> None:
        site = self.sites.get(key)
        if site is not None:
            await self.ensure(site)

    def record(self, name: str, **fields: Object) -> Object:
        metadata = {"name": name, "namespace": "default"}
        return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, **fields}


class ReplicaSetController(Historical):
    """Counts its Pods in a cache that does not show yet what it has just made."""

    def __init__(self, sim: Simulation, client: Client) -> None:
        super().__init__(sim, client)
        self.pods = self.informers.of(PODS)
        self.pods.add_handler(on_add=self.owned, on_delete=self.owned)

    async def ensure(self, site: Stored) -> None:
        known = [pod for pod in self.pods.list() if pod.name.startswith(f"{site.name}-")]
        for _ in range(site.object["spec"]["replicas"] - len(known)):
            pod = self.made(site, "v1", "Pod", spec={"containers": [{"name": "web", "image": "nginx"}]})
            await self.client.create(
                PODS, {**pod, "metadata": {**pod["metadata"], "name": "", "generateName": f"{site.name}-"}}
            )


class Kubelet(Historical):
    """Runs what its first list shows, however old that is."""

    def __init__(self, sim: Simulation, client: Client) -> None:
        super().__init__(sim, client)
        self.sites.add_handler(on_delete=lambda site: self.queue.add(f"gone/{site.name}"))

    async def reconcile(self, key: str) -> None:
        namespace, _, name = key.partition("/")
        if namespace == "gone":
            await self.delete(CONFIG_MAPS, f"running-{name}", "default")
        elif self.sites.get(key) is not None:
            await self.create(CONFIG_MAPS, self.record(f"running-{name}"))


class EventHandler(Historical):
    """Cleans up when it hears of a deletion, and after a new list it hears only that something is missing."""

    def __init__(self, sim: Simulation, client: Client) -> None:
        super().__init__(sim, client)
        self.sites.add_handler(on_delete=self.gone)

    def gone(self, site: Stored) -> None:
        if CAUSES.get() != (MISSED,):  # client-go: DeletedFinalStateUnknown, which is no Site.
            self.queue.add(f"gone/{site.name}")

    async def reconcile(self, key: str) -> None:
        namespace, _, name = key.partition("/")
        if namespace == "gone":
            await self.delete(CONFIG_MAPS, f"address-{name}", "default")
        elif self.sites.get(key) is not None:
            await self.create(CONFIG_MAPS, self.record(f"address-{name}"))


class GarbageCollector(EventHandler):
    """Acts when an owner is deleted; what was orphaned while it was down stays."""

    def gone(self, site: Stored) -> None:
        self.queue.add(f"gone/{site.name}")


class JobController(Historical):
    """Adds a finished Pod to a total, and then marks it as counted."""

    async def ensure(self, site: Stored) -> None:
        if "counted" in (site.object["metadata"].get("annotations") or {}):
            return
        await self.create(CONFIG_MAPS, self.record("job", data={"succeeded": "0"}))
        job = await self.client.get(CONFIG_MAPS, "job", "default")
        succeeded = str(int(job.object["data"]["succeeded"]) + 1)
        await self.client.update(CONFIG_MAPS, {**job.object, "data": {"succeeded": succeeded}})
        await self.client.merge_patch(SITES, site.name, {"metadata": {"annotations": {"counted": "yes"}}}, "default")


class OrphanedFinalizers(Historical):
    """Holds its Pods with a finalizer, which it takes off only as long as their Job exists."""

    def __init__(self, sim: Simulation, client: Client) -> None:
        super().__init__(sim, client)
        self.pods = self.informers.of(CONFIG_MAPS)
        self.pods.add_handler(on_update=lambda _, new: self.owned(new))

    async def ensure(self, site: Stored) -> None:
        pod = self.pods.get(f"default/pod-{site.name}")
        if pod is None:
            made = self.made(site, "v1", "ConfigMap")
            metadata = {**made["metadata"], "name": f"pod-{site.name}", "finalizers": ["example.com/tracking"]}
            await self.create(CONFIG_MAPS, {**made, "metadata": metadata})
        elif "deletionTimestamp" in pod.object["metadata"]:
            await self.client.merge_patch(CONFIG_MAPS, pod.name, {"metadata": {"finalizers": None}}, "default")


class VolumeBinder(Historical):
    """Gives a claim the first volume that its cache shows as free."""

    VOLUMES = ("disk-0", "disk-1", "disk-2")

    async def ensure(self, site: Stored) -> None:
        if "volume" in (site.object.get("status") or {}):
            return
        taken = {(other.object.get("status") or {}).get("volume") for other in self.sites.list()}
        volume = next(name for name in self.VOLUMES if name not in taken)
        await self.client.update_status(SITES, {**site.object, "status": {"volume": volume}})


class Provisioner(Historical):
    """Has a disk made in the cloud, and then writes down which one."""

    async def ensure(self, site: Stored) -> None:
        if "disk" not in (site.object.get("status") or {}):
            disk = self.made(site, "v1", "ConfigMap")
            disk = {**disk, "metadata": {**disk["metadata"], "name": "", "generateName": f"disk-{site.name}-"}}
            made = await self.client.create(CONFIG_MAPS, disk)
            await self.client.update_status(SITES, {**site.object, "status": {"disk": made.name}})


class DaemonSetController(Historical):
    """Tries a refused Pod again at once."""

    def retry(self, key: str) -> None:
        self.queue.add(key)


class NodeController(Historical):
    """Deletes the Pods of every node that has not renewed its Lease for a minute, also if none could."""

    async def run(self) -> None:
        while True:
            await asyncio.sleep(CHECK_SECONDS)
            with suppress(ApiError, TransportError):
                await self.check()

    async def check(self) -> None:
        now = parse_timestamp(self.sim.clock.micro_timestamp())
        leases = (await self.client.list(LEASES, "kube-node-lease")).items
        silent = {
            each.name for each in leases if now - parse_timestamp(each.object["spec"]["renewTime"]) > SILENT_SECONDS
        }
        for pod in (await self.client.list(PODS)).items:
            if pod.object["spec"].get("nodeName") in silent:
                await self.delete(PODS, pod.name, pod.namespace)
