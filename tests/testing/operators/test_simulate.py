"""`simulate` finds the bugs of an operator, reports them in a few lines, and passes a correct operator."""

import asyncio
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from kubesim.api.errors import ApiError, ConflictError, NotFoundError, TransportError
from kubesim.api.resources import CONFIG_MAPS, PODS, SERVICES, Resource
from kubesim.api.stored import Object, Stored
from kubesim.client.client import Client
from kubesim.client.informer import MISSED
from kubesim.cluster import SimCluster
from kubesim.sim import CAUSES, Simulation, Tasks
from kubesim.testing import always, crd, eventually, faults, simulate
from kubesim.testing.faults import Exploration
from kubesim.testing.operators.injection import injection_points
from kubesim.testing.operators.injection.injection_points import Fault, Faults, InjectionPoints
from tests.testing.operators.mistakes import StepsDown
from tests.testing.operators.sites import DEFINITION, FINALIZER, SITES, SiteController, site

SITE = crd(DEFINITION)
SITES_MAX_3 = SITE.strategy(min_size=2, max_size=3)


class CountsItsCache(SiteController):
    """Makes the Pods that its cache lacks, and forgets those that it has just made."""

    def __init__(self, sim: Simulation, client: Client) -> None:
        super().__init__(sim, client)
        self.pods = self.informers.of(PODS)

    async def ensure(self, site: Stored) -> None:
        known = [pod for pod in self.pods.list() if pod.name.startswith(f"{site.name}-")]
        for _ in range(site.object["spec"]["replicas"] - len(known)):
            pod = self.made(site, "v1", "Pod", spec={"containers": [{"name": "web", "image": "nginx"}]})
            metadata = {**pod["metadata"], "name": "", "generateName": f"{site.name}-"}
            await self.client.create(PODS, {**pod, "metadata": metadata})
            self.queue.add(site.key)  # It looks again, as many do.


class DrawsNames(SiteController):
    """Makes something with a drawn name and then writes down which: a crash in between makes two."""

    async def ensure(self, site: Stored) -> None:
        if "disk" not in (site.object.get("status") or {}):
            disk = self.made(site, "v1", "ConfigMap")
            metadata = {**disk["metadata"], "name": "", "generateName": f"disk-{site.name}-"}
            made = await self.client.create(CONFIG_MAPS, {**disk, "metadata": metadata})
            await self.client.update_status(SITES, {**site.object, "status": {"disk": made.name}})

    async def tell_status(self, site: Stored) -> None:
        return


class LetsGoFirst(SiteController):
    """Takes its finalizer away, and only then deletes what has no owner."""

    async def ensure(self, site: Stored) -> None:
        record = {
            "apiVersion": "v1",
            "kind": "ConfigMap",
            "metadata": {"name": f"dns-{site.name}", "namespace": "default"},
        }
        await self.create(CONFIG_MAPS, record)

    async def set_finalizers(self, site: Stored, finalizers: list[str]) -> None:
        await super().set_finalizers(site, finalizers)
        if FINALIZER not in finalizers:
            await self.delete(CONFIG_MAPS, f"dns-{site.name}", "default")


class ForgetsConflicts(SiteController):
    """Two workers share a list, and who is refused gives up."""

    async def work(self) -> None:
        async with Tasks("workers") as tasks:
            tasks.spawn(self.one(), "one")
            tasks.spawn(self.one(), "two")
            await asyncio.get_running_loop().create_future()

    async def one(self) -> None:
        while True:
            key = await self.queue.get()
            try:
                await self.note(key)
            except ConflictError:
                pass
            except ApiError, TransportError:
                self.queue.add_rate_limited(key)
            finally:
                self.queue.done(key)

    async def note(self, key: str) -> None:
        if self.sites.get(key) is None:
            return
        try:
            index = (await self.client.get(CONFIG_MAPS, "index", "default")).object
        except NotFoundError:
            index = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "index", "namespace": "default"}}
            index = (await self.client.create(CONFIG_MAPS, index)).object
        name = key.rpartition("/")[2]
        if name not in index.get("data", {}):
            await self.client.update(CONFIG_MAPS, {**index, "data": {**index.get("data", {}), name: "x"}})


class HasNoOwner(SiteController):
    """Its Services belong to nobody."""

    async def create(self, resource: Resource, obj: Object) -> None:
        if resource is SERVICES:
            obj = {**obj, "metadata": {**obj["metadata"], "ownerReferences": []}}
        await super().create(resource, obj)


class CountsItself(SiteController):
    """Each look at a Site changes it, which is a reason to look."""

    async def tell_status(self, site: Stored) -> None:
        looks = (site.object.get("status") or {}).get("looks", 0)
        await self.client.update_status(SITES, {**site.object, "status": {"looks": looks + 1}})


class GivesUp(SiteController):
    """Logs an error and goes on with the next."""

    async def reconcile(self, key: str) -> None:
        try:
            await super().reconcile(key)
        except ApiError, TransportError:
            return


async def nothing(cluster: SimCluster) -> None:
    """The usual life of two Sites."""


def found(operator: Any, **options: Any) -> str:
    """What `simulate` says of an operator without a line beyond it."""
    with pytest.raises(AssertionError) as caught:
        simulate(operator=operator, **{"explore": "all", "runs": 90, "kinds": [SITE], "findings": 1, **options})(
            nothing
        )()
    return str(caught.value)


@pytest.fixture(autouse=True)
def _elsewhere(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)  # Failures are written below the working directory.


MISTAKES = {
    CountsItsCache: r"Pod default/blog-…: there are \d+ instead of \d\nwith late events \(2 s\)",
    DrawsNames: r"run without faults:\n  ConfigMap default/disk-blog-…: there are 2 instead of 1\nwith .*write \d",
    LetsGoFirst: r"lets-go-first leaves behind ConfigMap default/dns-(blog|shop), created for Site (blog|shop)",
    ForgetsConflicts: r"ConfigMap default/index: data\.(blog|shop) is",
    HasNoOwner: r"leaves behind Service default/blog, created for Site blog.*\nwith no faults, found in run \d+\n",
    CountsItself: r"wrote Site default/blog 40 times .* \(status.looks is 40 instead of 39\)",
    GivesUp: (r"Service default/blog: there are 0 instead of 1\n(.*\n)*with server errors for all writes for 10 s"),
}


@pytest.mark.parametrize("operator", MISTAKES, ids=lambda operator: operator.__name__)
def test_a_bug_is_found_without_any_test_code(operator: Any) -> None:
    said = found(operator)
    assert re.search(MISTAKES[operator], said), said
    assert "\nto replay: kubesim test replay .kubesim/" in said


def test_a_correct_operator_passes() -> None:
    simulate(operator=SiteController, explore="all", runs=40, kinds=[SITE])(nothing)()


@simulate(
    operator=SiteController,
    explore=faults.crash_after_each_write() | faults.late_events(2) | faults.any_order(),
    runs=20,
)
async def test_a_test_can_use_generated_objects_and_conditions(
    cluster: SimCluster,
    sites: list[Object] = SITES_MAX_3,  # noqa: PT028
) -> None:
    always(lambda c: len(c.pods(owner="blog")) <= 4)
    await cluster.apply(*sites)
    await eventually(lambda c: c.all_ready(SITE), within=300)


def test_a_failure_is_shrunk_and_can_be_replayed(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    @simulate(operator=CountsItsCache, explore=faults.late_events(2), runs=20)
    async def test(cluster: SimCluster, sites: list[Object] = SITES_MAX_3) -> None:
        await cluster.apply(*sites)
        await cluster.run_for(30)

    with pytest.raises(AssertionError) as caught:
        test()
    said = str(caught.value)
    assert said.count("'kind': 'Site'") == 1
    (file,) = Path(".kubesim").iterdir()
    monkeypatch.setenv("KUBESIM_REPLAY", str(file))
    capsys.readouterr()
    with pytest.raises(AssertionError) as again:
        test()
    assert str(again.value).partition("\nwith ")[0] == said.partition("\nwith ")[0]
    assert " is created with " in capsys.readouterr().out, "and all of it is told"


def test_a_request_that_the_operators_cluster_role_forbids_is_found() -> None:
    everything = {"apiGroups": ["example.com", "apps"], "resources": ["*"], "verbs": ["*"]}
    said = found(SiteController, rules=[everything], explore=None)
    assert "site-controller is not allowed to list services: services is forbidden" in said
    services = {"apiGroups": [""], "resources": ["services"], "verbs": ["list", "watch", "create"]}
    simulate(operator=SiteController, rules=[everything, services], kinds=[SITE])(nothing)()


def test_an_error_of_the_operator_keeps_its_traceback() -> None:
    class Raises(SiteController):
        async def reconcile(self, key: str) -> None:
            raise KeyError("spec")

    with pytest.raises(AssertionError, match="KeyError: 'spec'") as caught:
        simulate(operator=Raises, kinds=[SITE])(nothing)()
    assert isinstance(caught.value.__cause__, KeyError)


class WaitsForTheEvent(SiteController):
    """Does its work when it hears of a deletion; a list that lacks the Site tells kubesim's informers, and not this."""

    def __init__(self, sim: Simulation, client: Client) -> None:
        super().__init__(sim, client)
        self.sites.add_handler(on_delete=self.gone)

    def gone(self, site: Stored) -> None:
        if CAUSES.get() != (MISSED,):
            self.queue.add(f"gone/{site.name}")

    async def reconcile(self, key: str) -> None:
        namespace, _, name = key.partition("/")
        if namespace == "gone":
            await self.delete(CONFIG_MAPS, f"dns-{name}", "default")
        elif self.sites.get(key) is not None:
            metadata = {"name": f"dns-{name}", "namespace": "default"}
            await self.create(CONFIG_MAPS, {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata})


def test_an_operator_that_depends_on_a_lost_watch_event_is_found() -> None:
    """A relist shows only that an object is gone, not the events that led to it."""
    said = found(WaitsForTheEvent, explore=faults.missed_events())
    assert re.search(r"leaves behind ConfigMap default/dns-.*\nwith missed watch events at test step \d", said), said


def test_a_correct_operator_survives_node_failures() -> None:
    simulate(operator=SiteController, explore=faults.node_failures(), runs=4, kinds=[SITE])(nothing)()


class StartsSlowly(SiteController):
    """Needs five seconds to start."""

    async def run(self) -> None:
        await asyncio.sleep(5)
        await super().run()


def test_an_operator_gets_time_to_restart_after_a_crash() -> None:
    simulate(operator=StartsSlowly, explore=faults.crash_after_each_write(), runs=30, kinds=[SITE])(nothing)()


def test_an_exceeded_quota_is_not_reported_as_missing_permissions() -> None:
    """Admission also returns 403, whatever the operator's ClusterRole allows."""

    async def no_room(cluster: SimCluster) -> None:
        metadata = {"name": "full", "namespace": "default"}
        spec = {"hard": {"services": "0"}}
        await cluster.apply({"apiVersion": "v1", "kind": "ResourceQuota", "metadata": metadata, "spec": spec})
        await cluster.run_for(10)
        await cluster.apply(site("blog"))
        await cluster.run_for(30)
        assert cluster.get(SERVICES, "default/blog") is None

    simulate(operator=SiteController, kinds=[SITE])(no_room)()


class LooksOnlyAtSites(SiteController):
    """Sees what is missing the next time that it looks at a Site."""

    def owned(self, stored: Stored) -> None:
        return

    async def tell_status(self, site: Stored) -> None:
        return


def test_each_remaining_object_is_reconciled_after_a_deletion_fault() -> None:
    """An operator need not watch what it creates, even if the test itself has deleted another object."""

    async def one_goes(cluster: SimCluster) -> None:
        await cluster.apply(site("blog"), site("shop"))
        await cluster.run_for(30)
        await cluster.client.delete(SITES, "blog", "default")
        await cluster.run_for(30)

    simulate(operator=LooksOnlyAtSites, explore=faults.deleted_objects(), runs=8, kinds=[SITE])(one_goes)()


class OneAfterTheOther(Exploration):
    """The second replica takes over, and crashes itself."""

    def faults_of(self, seen: InjectionPoints) -> Iterator[Faults]:
        yield Fault(injection_points.REPLICA, 6, 60), Fault(injection_points.GONE, 10)


def test_the_replica_that_writes_is_the_one_that_crashes() -> None:
    simulate(operator=StepsDown, explore=OneAfterTheOther(), runs=4, kinds=[SITE])(nothing)()
