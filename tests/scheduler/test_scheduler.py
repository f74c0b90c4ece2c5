"""The scheduler against kubesim's API server: what it writes, and when."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from typing import Any

import msgspec
import pytest

from kubesim.api.errors import ConflictError, InternalError, ServiceUnavailableError, TransportError
from kubesim.api.resources import (
    EVENTS,
    LEASES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PODS,
    SERVICE_ACCOUNTS,
    STORAGE_CLASSES,
)
from kubesim.api.stored import Stored
from kubesim.api.views import Event, Lease, Pod, PodCondition
from kubesim.api.wire import MERGE_PATCH, ClientCertificate, Request, Response, WatchStream
from kubesim.apiserver.server import ApiServer
from kubesim.client.client import Client
from kubesim.client.in_process import InProcessTransport
from kubesim.cluster import SimCluster
from kubesim.etcd.member import Member
from kubesim.scheduler import Profile, Scheduler, SchedulerConfiguration
from kubesim.scheduler.extenders.config import ExtenderConfig
from kubesim.scheduler.framework.interface import FilterPlugin, PermitPlugin, ReservePlugin
from kubesim.scheduler.framework.status import SUCCESS, WAIT, Status, unschedulable
from kubesim.scheduler.plugins.registry import DEFAULT_PLUGINS, Registration
from kubesim.scheduler.queue.queued_pod import Place
from kubesim.sim import Simulation, Tasks, run

MakeObject = Callable[..., Stored]
ALONE = SchedulerConfiguration(leader_elect=False)
HALF_A_CPU = {"cpu": "500m"}


class Refusing:
    """A transport that refuses the first requests for a subresource."""

    def __init__(self, inner: InProcessTransport) -> None:
        self._inner = inner
        self.refusals: list[Exception] = []
        self.subresource = "binding"

    async def request(self, request: Request) -> Response:
        if request.subresource == self.subresource and self.refusals:
            raise self.refusals.pop(0)
        return await self._inner.request(request)

    async def watch(self, request: Request) -> WatchStream:
        return await self._inner.watch(request)


class Bench:
    """An apiserver, an admin and a scheduler."""

    def __init__(self, sim: Simulation) -> None:
        self.sim = sim
        self.server = ApiServer(sim, Member(sim))
        self.admin = self.client("admin")
        self.transport = Refusing(InProcessTransport(sim, self.server, source="scheduler"))
        self.scheduler = self.make_scheduler(ALONE)

    def client(self, name: str, transport: Any = None) -> Client:
        transport = transport or InProcessTransport(self.sim, self.server, source=name)
        return Client(transport, name, ClientCertificate(name, ("system:masters",)))

    def make_scheduler(self, config: SchedulerConfiguration) -> Scheduler:
        return Scheduler(self.sim, self.client("kube-scheduler", self.transport), config=config)

    async def add_node(self, node: Stored) -> None:
        """A node as its kubelet and the node controller leave it: ready and without the taint of the new."""
        await self.admin.create(NODES, node.object)
        await self.admin.patch(NODES, node.name, {"spec": {"taints": None}}, patch_type=MERGE_PATCH)

    async def add_pod(self, pod: Stored) -> None:
        metadata = {key: pod.object["metadata"][key] for key in ("name", "namespace", "labels")}
        spec = {key: part for key, part in pod.object["spec"].items() if key != "priority"}
        await self.admin.create(PODS, {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})

    async def pod(self, name: str) -> Pod:
        return (await self.admin.get(PODS, name, "default")).view(Pod)

    async def nodes_of(self, *names: str) -> list[str]:
        return [(await self.pod(name)).spec.node_name for name in names]

    async def condition(self, name: str) -> PodCondition:
        """PodScheduled."""
        return next(c for c in (await self.pod(name)).status.conditions if c.type == "PodScheduled")

    async def events(self) -> list[Event]:
        return [stored.view(Event) for stored in (await self.admin.list(EVENTS)).items]

    def attempts(self, name: str) -> list[tuple[float, str]]:
        """(virtual second, chosen node or "") of every attempt for a Pod."""
        return [
            (record.time_ns / 1e9, record.fields.get("chosen", ""))
            for record in self.sim.trace.records
            if record.event == "scheduling_attempt" and record.fields["pod"] == f"default/{name}"
        ]


@asynccontextmanager
async def bench(sim: Simulation, *, run_scheduler: bool = True, **config: Any) -> AsyncIterator[Bench]:
    made = Bench(sim)
    if config:
        made.scheduler = made.make_scheduler(msgspec.structs.replace(ALONE, **config))
    await made.server.start()
    account = {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "default", "namespace": "default"}}
    await made.admin.create(SERVICE_ACCOUNTS, account)
    async with Tasks("bench") as tasks:
        if run_scheduler:
            tasks.spawn(made.scheduler.run(), "scheduler")
        yield made
    await made.server.stop()


async def test_scheduling_a_pod_results_in_a_binding_a_condition_and_an_event(
    sim: Simulation, node: MakeObject, pod: MakeObject
) -> None:
    async with bench(sim) as cluster:
        await cluster.add_node(node("n1"))
        await cluster.add_pod(pod("web", requests=HALF_A_CPU))
        await asyncio.sleep(1)
        assert await cluster.nodes_of("web") == ["n1"]
        assert (await cluster.condition("web")).status == "True"
        (event,) = await cluster.events()
        assert (event.type, event.reason, event.action) == ("Normal", "Scheduled", "Binding")
        assert event.message == "Successfully assigned default/web to n1"
        assert event.reporting_component == "default-scheduler"
        assert cluster.attempts("web") == [(0.0, "n1")]  # Deciding takes no virtual time.


async def test_an_unschedulable_pod_reports_why_and_is_scheduled_when_a_node_is_added(
    sim: Simulation, node: MakeObject, pod: MakeObject
) -> None:
    message = (
        "0/1 nodes are available: 1 Insufficient cpu. preemption: 0/1 nodes are "
        "available: 1 Preemption is not helpful for scheduling."
    )
    async with bench(sim) as cluster:
        await cluster.add_node(node("small", cpu="250m"))
        await cluster.add_pod(pod("web", requests=HALF_A_CPU))
        await asyncio.sleep(20)
        condition = await cluster.condition("web")
        assert (condition.status, condition.reason, condition.message) == ("False", "Unschedulable", message)
        assert condition.last_transition_time == "2024-01-13T09:00:00Z"
        (event,) = await cluster.events()
        assert (event.type, event.reason, event.action, event.message) == (
            "Warning", "FailedScheduling", "Scheduling", message,
        )  # fmt: skip
        await cluster.add_node(node("big"))
        await asyncio.sleep(20)
        # The new node is tainted for an instant: that attempt fails, and an idle scheduler tries again at once.
        assert cluster.attempts("web")[-1] == (20.0, "big")
        assert await cluster.nodes_of("web") == ["big"]


async def test_it_explains_a_pod_on_request(sim: Simulation, node: MakeObject, pod: MakeObject) -> None:
    async with bench(sim) as cluster:
        await cluster.add_node(node("small", cpu="1"))
        await cluster.add_node(node("big"))
        await cluster.add_pod(pod("web", requests={"cpu": "2"}))
        await cluster.add_pod(pod("theirs", schedulerName="mine"))
        await asyncio.sleep(1)
        table = cluster.scheduler.explain("default/web")
        assert table is not None
        assert [(row.node, row.rejected_by) for row in table.rows] == [("small", "NodeResourcesFit"), ("big", "")]
        assert table.best == ("big",)
        assert cluster.scheduler.explain("default/theirs") is None
        assert cluster.scheduler.explain("default/nobody") is None


async def test_scheduling_without_nodes_is_retried_with_backoff(
    sim: Simulation, node: MakeObject, pod: MakeObject
) -> None:
    """No plugin rejected the Pod, so the attempt counts as an error, with a backoff of 1, 2, 4, ... s."""
    async with bench(sim) as cluster:
        await asyncio.sleep(0.5)
        await cluster.add_pod(pod("web"))
        await asyncio.sleep(10)
        assert [moment for moment, _ in cluster.attempts("web")] == [0.5, 2.0, 5.0, 10.0]
        assert (await cluster.condition("web")).message == "no nodes available to schedule pods"


async def test_a_terminal_pod_frees_its_resources(sim: Simulation, node: MakeObject, pod: MakeObject) -> None:
    async with bench(sim) as cluster:
        await cluster.add_node(node("n1", cpu="1"))
        await cluster.add_pod(pod("old", requests={"cpu": "1"}))
        await cluster.add_pod(pod("new", requests={"cpu": "1"}))
        await asyncio.sleep(5)
        assert await cluster.nodes_of("old", "new") == ["n1", ""]
        ended = {"status": {"phase": "Succeeded"}}
        await cluster.admin.patch(PODS, "old", ended, "default", subresource="status")
        await asyncio.sleep(0)
        await asyncio.sleep(0.001)
        assert cluster.attempts("new")[-1] == (5.0, "n1")


async def test_a_rejected_binding_releases_the_resources_and_is_retried(
    sim: Simulation, node: MakeObject, pod: MakeObject
) -> None:
    async with bench(sim) as cluster:
        cluster.transport.refusals = [
            TransportError("connection reset", definite=False), ConflictError("Operation cannot be fulfilled"),
        ]  # fmt: skip
        await cluster.add_node(node("n1", cpu="1"))
        await cluster.add_pod(pod("web", requests={"cpu": "1"}))
        await asyncio.sleep(0.1)
        assert cluster.scheduler.cache.nodes["n1"].requested == {}
        condition = await cluster.condition("web")
        assert (condition.reason, condition.message) == (
            "SchedulerError", 'running Bind plugin "DefaultBinder": connection reset',
        )  # fmt: skip
        await asyncio.sleep(10)
        assert [node for _, node in cluster.attempts("web") if node] == ["n1", "n1", "n1"]
        assert [moment for moment, node in cluster.attempts("web") if node] == [0.0, 2.0, 5.0]
        assert await cluster.nodes_of("web") == ["n1"]
        assert (await cluster.condition("web")).status == "True"


async def test_a_binding_is_repeated_within_its_attempt_while_the_api_server_is_unavailable(
    sim: Simulation, node: MakeObject, pod: MakeObject
) -> None:
    async with bench(sim) as cluster:
        cluster.transport.refusals = [
            TransportError("connection refused", definite=True), ServiceUnavailableError("starting"),
        ]  # fmt: skip
        await cluster.add_node(node("n1"))
        await cluster.add_pod(pod("web"))
        await asyncio.sleep(0.059)
        assert await cluster.nodes_of("web") != ["n1"]
        await asyncio.sleep(0.002)
        assert await cluster.nodes_of("web") == ["n1"]
        assert cluster.attempts("web") == [(0.0, "n1")]


async def test_a_burst_of_pods_does_not_overcommit_nodes(sim: Simulation, node: MakeObject, pod: MakeObject) -> None:
    async with bench(sim) as cluster:
        for number in range(4):
            await cluster.add_node(node(f"n{number}", cpu="4"))
        for number in range(40):
            await cluster.add_pod(pod(f"p{number}", requests=HALF_A_CPU))
        await asyncio.sleep(1)
        placed = await cluster.nodes_of(*(f"p{number}" for number in range(40)))
        assert [placed.count(f"n{number}") for number in range(4)] == [8, 8, 8, 8]
        assert placed.count("") == 8


async def test_pods_of_other_schedulers_are_not_scheduled_but_use_resources(
    sim: Simulation, node: MakeObject, pod: MakeObject
) -> None:
    async with bench(sim) as cluster:
        await cluster.add_node(node("n1", cpu="1"))
        await cluster.add_pod(pod("theirs", requests={"cpu": "1"}, schedulerName="mine"))
        await asyncio.sleep(1)
        theirs = await cluster.pod("theirs")
        assert theirs.spec.node_name == ""
        await cluster.admin.bind("default", "theirs", theirs.metadata.uid, "n1")
        await cluster.add_pod(pod("ours", requests=HALF_A_CPU))
        await asyncio.sleep(1)
        assert await cluster.nodes_of("ours") == [""]
        assert cluster.attempts("theirs") == []


async def test_a_deleted_pod_is_not_scheduled(sim: Simulation, node: MakeObject, pod: MakeObject) -> None:
    async with bench(sim) as cluster:
        await cluster.add_node(node("n1", cpu="250m"))
        await cluster.add_pod(pod("web", requests=HALF_A_CPU))
        await asyncio.sleep(1)
        assert cluster.scheduler.queue.count(Place.UNSCHEDULABLE) == 1
        await cluster.admin.delete(PODS, "web", "default")
        await asyncio.sleep(1)
        assert len(cluster.scheduler.queue) == 0


async def test_a_plugin_that_breaks_does_not_break_the_scheduler(
    sim: Simulation, node: MakeObject, pod: MakeObject
) -> None:
    async with bench(sim) as cluster:
        (framework,) = cluster.scheduler.frameworks.values()
        fit = next(plugin for plugin in framework.filters if plugin.name == "NodeResourcesFit")
        original = fit.filter

        def broken(state: Any, pod: Any, node: Any) -> Any:
            return 1 // 0 if pod.name == "bad" else original(state, pod, node)

        fit.filter = broken
        await cluster.add_node(node("n1"))
        await cluster.add_pod(pod("bad"))
        await cluster.add_pod(pod("good"))
        await asyncio.sleep(1)
        assert await cluster.nodes_of("bad", "good") == ["", "n1"]
        (event,) = [event for event in await cluster.events() if event.reason == "FailedScheduling"]
        assert event.message.startswith('running "NodeResourcesFit" filter plugin: ZeroDivisionError')
        fit.filter = original
        await asyncio.sleep(3)
        assert await cluster.nodes_of("bad") == ["n1"]


async def test_only_the_leader_schedules_and_another_takes_over(
    sim: Simulation, node: MakeObject, pod: MakeObject
) -> None:
    async with bench(sim, run_scheduler=False) as cluster:
        first, second = (
            cluster.make_scheduler(msgspec.structs.replace(ALONE, leader_elect=True, host=host)) for host in "ab"
        )
        async with Tasks("second") as others:
            async with Tasks("first") as tasks:
                tasks.spawn(first.run(), "scheduler")
                await asyncio.sleep(1)
                others.spawn(second.run(), "scheduler")
                await cluster.add_node(node("n1"))
                await cluster.add_pod(pod("early"))
                await asyncio.sleep(4)
                lease = (await cluster.admin.get(LEASES, "kube-scheduler", "kube-system")).view(Lease)
                assert lease.spec.holder_identity.startswith("a_")
            await cluster.add_pod(pod("late"))
            await asyncio.sleep(5)
            assert await cluster.nodes_of("early", "late") == ["n1", ""]
            await asyncio.sleep(20)
            assert await cluster.nodes_of("late") == ["n1"]


async def test_a_scheduler_that_regains_its_lease_counts_each_pod_once(
    sim: Simulation, node: MakeObject, pod: MakeObject
) -> None:
    async with bench(sim, run_scheduler=False) as cluster:
        cluster.scheduler = cluster.make_scheduler(msgspec.structs.replace(ALONE, leader_elect=True, host="a"))
        async with Tasks("scheduler") as tasks:
            tasks.spawn(cluster.scheduler.run(), "run")
            await cluster.add_node(node("n1", cpu="1"))
            await asyncio.sleep(1)
            lease = {"spec": {"holderIdentity": "thief", "leaseDurationSeconds": 5}}
            await cluster.admin.patch(LEASES, "kube-scheduler", lease, "kube-system", patch_type=MERGE_PATCH)
            await asyncio.sleep(14)
            await cluster.add_pod(pod("web", requests={"cpu": "1"}))
            await asyncio.sleep(40)
            assert await cluster.nodes_of("web") == ["n1"]
            assert cluster.scheduler.cache.nodes["n1"].requested["cpu"] == 1000


@pytest.mark.cluster(nodes=1, without=["leader-election"])
async def test_a_new_scheduler_binds_a_pod_whose_binding_was_interrupted_by_a_crash(cluster: SimCluster) -> None:
    """A binding waits until the Unschedulable condition is written. The crash happens during that wait."""
    cluster.faults.slow("scheduler", "apiserver", 1)
    spec = {"containers": [{"name": "c", "image": "nginx"}], "nodeSelector": {"disk": "ssd"}}
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"}, "spec": spec})
    await cluster.run_for(0.5)
    await cluster.kubectl.run("label node node-1 disk=ssd")
    await cluster.run_for(1.5)
    cluster.faults.crash("scheduler")
    await cluster.run_for(1)
    assert cluster.count(PODS, phase="Pending") == 1
    cluster.faults.restart("scheduler")
    await cluster.run_for(30)
    assert cluster.count(PODS, phase="Running") == 1


def test_the_same_seed_gives_the_same_placements(node: MakeObject, pod: MakeObject) -> None:
    def placements(seed: int) -> list[str]:
        async def main() -> list[str]:
            async with bench(Simulation(seed=seed)) as cluster:
                for name in "abc":
                    await cluster.add_node(node(name))
                for number in range(9):
                    await cluster.add_pod(pod(f"p{number}"))
                await asyncio.sleep(1)
                return await cluster.nodes_of(*(f"p{number}" for number in range(9)))

        return run(main)

    assert placements(1) == placements(1)
    assert len({tuple(placements(seed)) for seed in range(4)}) > 1


async def add_pod_without_provisioner(cluster: Bench, pod: MakeObject) -> None:
    """Creates the Pod db, which waits in PreBind for a volume."""
    class_ = {"provisioner": "example.com/disk", "volumeBindingMode": "WaitForFirstConsumer"}
    await cluster.admin.create(STORAGE_CLASSES, {"metadata": {"name": "disk"}, **class_})
    spec = {"storageClassName": "disk", "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    await cluster.admin.create(
        PERSISTENT_VOLUME_CLAIMS, {"metadata": {"name": "data", "namespace": "default"}, "spec": spec}
    )
    await asyncio.sleep(1)
    await cluster.add_pod(pod("db", volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]))
    await asyncio.sleep(1)


async def test_a_pod_that_waits_for_a_volume_shows_its_nominated_node(
    sim: Simulation, node: MakeObject, pod: MakeObject
) -> None:
    async with bench(sim) as cluster:
        await cluster.add_node(node("n1"))
        await add_pod_without_provisioner(cluster, pod)
        assert (await cluster.pod("db")).status.nominated_node_name == "n1"
        await cluster.admin.delete(NODES, "n1")
        await asyncio.sleep(601)
        assert (await cluster.pod("db")).status.nominated_node_name == ""


async def test_pods_that_wait_for_volumes_do_not_block_other_bindings(
    sim: Simulation, node: MakeObject, pod: MakeObject
) -> None:
    async with bench(sim, parallel_writes=1) as cluster:
        await cluster.add_node(node("n1"))
        await add_pod_without_provisioner(cluster, pod)
        await cluster.add_pod(pod("web"))
        await asyncio.sleep(1)
        assert await cluster.nodes_of("db", "web") == ["", "n1"]


async def test_a_pod_that_is_deleted_during_its_binding_gets_an_event(
    sim: Simulation, node: MakeObject, pod: MakeObject
) -> None:
    async with bench(sim) as cluster:
        await cluster.add_node(node("n1"))
        await add_pod_without_provisioner(cluster, pod)
        await cluster.admin.delete(PODS, "db", "default")
        await asyncio.sleep(2)
        (event,) = await cluster.events()
        assert event.message.endswith('pod does not exist any more: pod "db" not found')


@pytest.mark.parametrize(("failures", "conditions"), [(3, 1), (4, 0)])
async def test_a_status_patch_is_tried_four_times(
    sim: Simulation, node: MakeObject, pod: MakeObject, failures: int, conditions: int
) -> None:
    async with bench(sim) as cluster:
        cluster.transport.subresource = "status"
        cluster.transport.refusals = [InternalError("etcdserver: leader changed")] * failures
        await cluster.add_node(node("n1"))
        await cluster.add_pod(pod("web", requests={"cpu": "9"}))
        await asyncio.sleep(5)
        assert len((await cluster.pod("web")).status.conditions) == conditions


def profile_with(plugin: Any) -> tuple[Profile]:
    return (Profile(plugins=(*DEFAULT_PLUGINS, Registration(plugin.name, plugin))),)


class Delay(ReservePlugin, PermitPlugin):
    name = "Delay"
    reservations = 0

    def reserve(self, state: Any, pod: Any, node: str) -> Status:
        self.reservations += 1
        return SUCCESS

    def unreserve(self, state: Any, pod: Any, node: str) -> None:
        self.reservations -= 1

    def permit(self, state: Any, pod: Any, node: str) -> tuple[Status, float]:
        return WAIT, 600


@pytest.mark.parametrize("finalizers", [[], ["example.com/keep"]])
async def test_deleting_a_pod_that_waits_for_a_permit_releases_its_reservation(
    sim: Simulation, node: MakeObject, pod: MakeObject, finalizers: list[str]
) -> None:
    async with bench(sim, profiles=profile_with(Delay)) as cluster:
        plugin: Any = cluster.scheduler.frameworks["default-scheduler"].plugins[-1]
        await cluster.add_node(node("n1"))
        await cluster.add_pod(pod("web"))
        await cluster.admin.merge_patch(PODS, "web", {"metadata": {"finalizers": finalizers}}, "default")
        await asyncio.sleep(1)
        assert plugin.reservations == 1
        await cluster.admin.delete(PODS, "web", "default")
        await asyncio.sleep(1)
        assert plugin.reservations == 0
        assert not cluster.scheduler.cache.nodes["n1"].pods


async def test_losing_the_lease_releases_reservations(sim: Simulation, node: MakeObject, pod: MakeObject) -> None:
    async with bench(sim, profiles=profile_with(Delay), leader_elect=True) as cluster:
        plugin: Any = cluster.scheduler.frameworks["default-scheduler"].plugins[-1]
        await cluster.add_node(node("n1"))
        await cluster.add_pod(pod("web"))
        await asyncio.sleep(1)
        await cluster.admin.merge_patch(LEASES, "kube-scheduler", {"spec": {"holderIdentity": "other"}}, "kube-system")
        await asyncio.sleep(40)
        assert len(cluster.attempts("web")) == 2
        assert plugin.reservations == 1


class Approved(FilterPlugin):
    name = "Approved"
    node_local = True

    def filter(self, state: Any, pod: Any, node: Any) -> Status:
        is_approved = node.known.metadata.annotations or node.known.status.conditions
        return SUCCESS if is_approved else unschedulable("node(s) were not approved")


@pytest.mark.parametrize(
    "patch",
    [
        {"metadata": {"annotations": {"approved": "yes"}}},
        {"status": {"conditions": [{"type": "Approved", "status": "True"}]}},
    ],
)
async def test_a_custom_filter_is_retried_when_a_node_annotation_or_condition_changes(
    sim: Simulation, node: MakeObject, pod: MakeObject, patch: dict[str, Any]
) -> None:
    async with bench(sim, profiles=profile_with(Approved)) as cluster:
        cluster.scheduler.algorithm.columns_min_nodes = 0
        await cluster.add_node(node("n1"))
        await cluster.add_pod(pod("web"))
        await asyncio.sleep(20)
        assert await cluster.nodes_of("web") == [""]
        await cluster.admin.patch(NODES, "n1", patch, subresource="status")
        await asyncio.sleep(1)
        assert await cluster.nodes_of("web") == ["n1"]


async def test_a_profile_without_post_filter_plugins_clears_the_nominated_node(
    sim: Simulation, node: MakeObject, pod: MakeObject
) -> None:
    plugins = tuple(each for each in DEFAULT_PLUGINS if each.name not in ("DefaultPreemption", "DynamicResources"))
    async with bench(sim, profiles=(Profile(plugins=plugins),)) as cluster:
        await cluster.add_pod(pod("web", requests={"cpu": "9"}))
        await asyncio.sleep(0.5)
        await cluster.admin.patch(PODS, "web", {"status": {"nominatedNodeName": "n1"}}, "default", subresource="status")
        await cluster.add_node(node("n1"))
        await asyncio.sleep(5)
        assert (await cluster.pod("web")).status.nominated_node_name == ""


async def test_a_pod_may_be_bound_by_another_client_during_an_extender_call(
    sim: Simulation, node: MakeObject, pod: MakeObject
) -> None:
    async def call(verb: str, arguments: dict[str, Any]) -> Any:
        await asyncio.sleep(2)
        return {"Nodes": arguments["Nodes"]}

    async with bench(sim, extenders=(ExtenderConfig("slow", call=call, filter_verb="filter"),)) as cluster:
        await cluster.add_node(node("n1"))
        await cluster.add_pod(pod("web"))
        await asyncio.sleep(1)
        await cluster.admin.bind("default", "web", "", "n1")
        await cluster.add_pod(pod("next"))
        await asyncio.sleep(5)
        assert await cluster.nodes_of("web", "next") == ["n1", "n1"]


async def test_a_node_may_be_deleted_during_an_extender_call(
    sim: Simulation, node: MakeObject, pod: MakeObject
) -> None:
    async def call(verb: str, arguments: dict[str, Any]) -> Any:
        await asyncio.sleep(2)
        return {"Nodes": arguments["Nodes"]}

    async with bench(sim, extenders=(ExtenderConfig("slow", call=call, filter_verb="filter"),)) as cluster:
        await cluster.add_node(node("n1", cpu="1"))
        await cluster.add_node(node("n2"))
        await cluster.add_pod(pod("web", requests=HALF_A_CPU))
        await asyncio.sleep(1)
        await cluster.admin.delete(NODES, "n1")
        await asyncio.sleep(9)
        assert [event.message for event in await cluster.events()] == ["Successfully assigned default/web to n2"]
