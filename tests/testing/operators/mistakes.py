"""Operators with bugs that real operators have had, each with a fixed version.

They add to those in test_simulate.py: state that is kept in memory, logic that reacts to events instead of state, and
actions that are not idempotent.
"""

import asyncio

from kubesim.api.resources import CONFIG_MAPS, NAMESPACES, SERVICES
from kubesim.api.stored import Object, Stored
from kubesim.client.client import Client
from kubesim.client.leader_election import LeaderElector
from kubesim.sim import Simulation, Tasks
from tests.testing.operators.sites import SITES, SiteController


class NumbersFromMemory(SiteController):
    """Gives every Site a port, from a counter that begins anew when the operator does."""

    last = 8000

    async def ensure(self, site: Stored) -> None:
        if "port" not in (site.object.get("status") or {}):
            port = await self.next_port()
            await self.client.update_status(SITES, {**site.object, "status": {"port": port}})

    async def next_port(self) -> int:
        self.last += 1
        return self.last

    async def tell_status(self, site: Stored) -> None:
        return


class NumbersFromState(NumbersFromMemory):
    """Asks the apiserver which ports are taken."""

    async def next_port(self) -> int:
        sites = (await self.client.list(SITES)).items
        taken = {(site.object.get("status") or {}).get("port") for site in sites}
        return next(port for port in range(8001, 9000) if port not in taken)


class RemembersNames(SiteController):
    """Keeps a list of the Sites that are done. One that is made again under the same name is on it, too."""

    def __init__(self, sim: Simulation, client: Client) -> None:
        super().__init__(sim, client)
        self.done: set[tuple[str, int]] = set()

    def mark(self, site: Stored) -> tuple[str, int]:
        return site.key, site.object["spec"]["replicas"]

    async def ensure(self, site: Stored) -> None:
        if self.mark(site) not in self.done:
            await super().ensure(site)
            self.done.add(self.mark(site))


class RemembersNothing(SiteController):
    """Looks at what there is."""


class IgnoresLosses(SiteController):
    """Makes its Service once and writes that down; who deletes it stays without."""

    async def ensure(self, site: Stored) -> None:
        await super().ensure(site)
        if not (site.object["metadata"].get("annotations") or {}).get("made"):
            await self.create(SERVICES, self.service(site))
            patch = {"metadata": {"annotations": {"made": "yes"}}}
            await self.client.merge_patch(SITES, site.name, patch, site.namespace)

    def service(self, site: Stored) -> Object:
        spec = {"selector": {"site": site.name}, "ports": [{"port": 8080}]}
        service = self.made(site, "v1", "Service", spec=spec)
        return {**service, "metadata": {**service["metadata"], "name": f"{site.name}-admin"}}


class RepairsLosses(IgnoresLosses):
    """Makes its Service whenever there is none."""

    async def ensure(self, site: Stored) -> None:
        await SiteController.ensure(self, site)
        if self.services.get(f"{site.key}-admin") is None:
            await self.create(SERVICES, self.service(site))


class RetriesAtOnce(SiteController):
    """Puts what failed back into the queue, without a pause."""

    def retry(self, key: str) -> None:
        self.queue.add(key)


class RetriesLater(SiteController):
    """Waits longer after every failure."""


class WritesWhatItRead(SiteController):
    """Labels the Site's namespace by replacing all of it, even if another client has changed it meanwhile."""

    async def ensure(self, site: Stored) -> None:
        namespace = (await self.client.get(NAMESPACES, site.namespace)).object
        labels = namespace["metadata"]["labels"]
        if "sites" not in labels:
            metadata = {**namespace["metadata"], "labels": {**labels, "sites": "yes"}}
            await self.client.update(NAMESPACES, {**namespace, "metadata": self.to_send(metadata)})

    def to_send(self, metadata: Object) -> Object:
        return {name: value for name, value in metadata.items() if name != "resourceVersion"}


class NamesWhatItRead(WritesWhatItRead):
    """Sends the resourceVersion that it has read, so the API server rejects an update that would undo a later one."""

    def to_send(self, metadata: Object) -> Object:
        return metadata


class NeverStepsDown(SiteController):
    """Works from its first election on, also when another replica has been elected."""

    async def work(self) -> None:
        elected = asyncio.Event()

        async def lead() -> None:
            elected.set()
            await asyncio.get_running_loop().create_future()

        async with Tasks("election") as tasks:
            tasks.spawn(self.elector().run(lead), "elector")
            await elected.wait()
            await super().work()

    def elector(self) -> LeaderElector:
        return LeaderElector(self.sim, self.client, name="site", identity=self.client.name, namespace="default")


class StepsDown(NeverStepsDown):
    """Works only as long as it leads."""

    async def work(self) -> None:
        await self.elector().run(lambda: SiteController.work(self))


class CountsEvents(SiteController):
    """Adds one to a total for every Site that it is told of, and takes one away for every deletion."""

    def __init__(self, sim: Simulation, client: Client) -> None:
        super().__init__(sim, client)
        self.total = 0
        self.sites.add_handler(on_add=lambda _: self.count(1), on_delete=lambda _: self.count(-1))

    def count(self, difference: int) -> None:
        self.total += difference
        self.queue.add("total")

    async def reconcile(self, key: str) -> None:
        if key != "total":
            return
        known = await self.client.list(CONFIG_MAPS, "default")
        total = next((each for each in known.items if each.name == "total"), None)
        if total is None:
            obj = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "total", "namespace": "default"}}
            total = await self.client.create(CONFIG_MAPS, {**obj, "data": {"sites": "0"}})
        await self.write(total)

    async def write(self, total: Stored) -> None:
        sites = int(total.object["data"]["sites"]) + self.total
        self.total = 0
        await self.client.update(CONFIG_MAPS, {**total.object, "data": {"sites": str(sites)}})


class CountsObjects(CountsEvents):
    """Counts the Sites that there are."""

    async def write(self, total: Stored) -> None:
        sites = str(len(self.sites.list()))
        if total.object["data"]["sites"] != sites:
            await self.client.update(CONFIG_MAPS, {**total.object, "data": {"sites": sites}})


class DeletesOnlyOnce(SiteController):
    """Lets go of a Site only if it has deleted the record itself: not if that was gone already."""

    async def ensure(self, site: Stored) -> None:
        metadata = {"name": f"dns-{site.name}", "namespace": site.namespace}
        await self.create(CONFIG_MAPS, {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata})

    async def clean_up(self, site: Stored) -> None:
        await self.client.delete(CONFIG_MAPS, f"dns-{site.name}", site.namespace)


class DeletesIfThere(DeletesOnlyOnce):
    """What is gone need not be deleted."""

    async def clean_up(self, site: Stored) -> None:
        await self.delete(CONFIG_MAPS, f"dns-{site.name}", site.namespace)


TWINS = {
    NumbersFromMemory: NumbersFromState,
    RemembersNames: RemembersNothing,
    IgnoresLosses: RepairsLosses,
    RetriesAtOnce: RetriesLater,
    WritesWhatItRead: NamesWhatItRead,
    NeverStepsDown: StepsDown,
    CountsEvents: CountsObjects,
    DeletesOnlyOnce: DeletesIfThere,
}
