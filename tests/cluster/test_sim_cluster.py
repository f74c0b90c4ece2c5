"""The public API of SimCluster: commands, time, and reading the current state and the history."""

import asyncio
from types import SimpleNamespace

import pytest

from kubesim.api.custom_resources import storage_row
from kubesim.api.errors import ExpiredError
from kubesim.api.resources import (
    CONFIG_MAPS,
    CUSTOM_RESOURCE_DEFINITIONS,
    DAEMON_SETS,
    DEPLOYMENTS,
    JOBS,
    LEASES,
    NODES,
    PODS,
    ROLES,
    SECRETS,
    SERVICE_ACCOUNTS,
)
from kubesim.api.stored import Object
from kubesim.client.informer import Informers
from kubesim.cluster import NotReachedError, SimCluster
from kubesim.cluster.readiness import is_ready
from kubesim.kubelet import NodeConfig
from kubesim.scheduler import SchedulerConfiguration
from kubesim.sim import Simulation, StalledError, Tasks, UnknownTargetError, run

WEB = "create deployment web --image=nginx --replicas=3"
POD: Object = {
    "apiVersion": "v1",
    "kind": "Pod",
    "metadata": {"name": "hello"},
    "spec": {"containers": [{"name": "c", "image": "nginx"}]},
}


def running(cluster: SimCluster) -> int:
    return sum(pod.object["status"]["phase"] == "Running" for pod in cluster.all(PODS))


async def test_a_new_cluster_is_ready_at_exactly_ten_seconds(cluster: SimCluster) -> None:
    assert cluster.sim.clock.now() == 10.0
    assert [node.name for node in cluster.all(NODES)] == ["node-1", "node-2", "node-3"]
    assert {node.object["status"]["conditions"][-1]["status"] for node in cluster.all(NODES)} == {"True"}


async def test_run_for_is_exact(cluster: SimCluster) -> None:
    await cluster.run_for(123.456)
    assert cluster.sim.clock.now() == 133.456


async def test_apply_reports_created_configured_and_unchanged(cluster: SimCluster) -> None:
    assert await cluster.apply(POD) == "pod/hello created"
    assert await cluster.apply(POD) == "pod/hello unchanged"
    labelled = {**POD, "metadata": {"name": "hello", "labels": {"tier": "web"}}}
    assert await cluster.apply(labelled) == "pod/hello configured"
    await cluster.run_for(1)
    stored = cluster.get(PODS, "default/hello")
    assert stored is not None
    assert stored.object["metadata"]["labels"] == {"tier": "web"}


async def test_run_until_returns_as_soon_as_the_condition_holds(cluster: SimCluster) -> None:
    await cluster.kubectl.run(WEB)
    await cluster.run_until(lambda: running(cluster) == 3)
    last = max(cluster.all(PODS), key=lambda pod: pod.revision)
    assert cluster.sim.trace.origins[last.revision].time_ns == cluster.sim.clock.now_ns()


async def test_a_run_until_timeout_names_the_condition(cluster: SimCluster) -> None:
    with pytest.raises(NotReachedError, match=r"^timed out after 20 virtual seconds waiting for a fourth node\n"):
        await cluster.run_until(lambda: len(cluster.all(NODES)) == 4, timeout_seconds=20, what="a fourth node")
    assert cluster.sim.clock.now() == 30.0


async def test_run_until_raises_stalled_error_after_30_minutes_of_only_heartbeats(cluster: SimCluster) -> None:
    with pytest.raises(StalledError) as caught:
        await cluster.run_until(lambda: False, timeout_seconds=7200, what="a miracle")
    assert str(caught.value) == (
        "stalled: a miracle is still waiting, and for 30 virtual minutes only heartbeats have been written"
    )
    assert cluster.sim.clock.now() == 10.0 + 30 * 60


async def test_settle_counts_from_the_last_change(cluster: SimCluster) -> None:
    """Heartbeats do not count as changes."""
    await cluster.run_for(100)
    await cluster.kubectl.run(WEB)
    await cluster.settle(40)
    last = max(stored.revision for pods in (cluster.all(PODS), cluster.all(DEPLOYMENTS)) for stored in pods)
    ended = cluster.sim.clock.now_ns() - cluster.sim.trace.origins[last].time_ns
    assert running(cluster) == 3
    assert 40_000_000_000 <= ended < 41_000_000_000


async def test_a_cluster_that_never_settles_is_an_error(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment broken --image=nginx -- sh -c 'exit 1'")
    with pytest.raises(NotReachedError, match="the cluster was never quiet for 600 seconds"):
        await cluster.settle(600, timeout_seconds=100)
    assert cluster.sim.clock.now() == 110.0


async def test_an_old_revision_can_be_read(cluster: SimCluster) -> None:
    await cluster.kubectl.run(WEB)
    await cluster.settle()
    before = max(pod.revision for pod in cluster.all(PODS))
    await cluster.kubectl.run("delete deployment web")
    await cluster.settle()
    assert (await cluster.at(before, PODS)).items != []
    assert (await cluster.client.list(PODS)).items == []
    past = await cluster.at(before, PODS)
    assert past.revision == before
    assert [pod.object["status"]["phase"] for pod in past.items] == ["Running"] * 3


async def test_reading_a_compacted_revision_fails_with_410_gone(cluster: SimCluster) -> None:
    await cluster.kubectl.run(WEB)
    await cluster.settle()
    revision = cluster.all(PODS)[0].revision
    await cluster.etcd.compact(revision + 1)
    with pytest.raises(ExpiredError):
        await cluster.at(revision, PODS)


async def test_an_unknown_fault_target_lists_the_valid_targets(cluster: SimCluster) -> None:
    with pytest.raises(UnknownTargetError, match='unknown fault target "node-9"; valid targets: apiserver, '):
        cluster.faults.crash("node-9")


@pytest.mark.cluster(without=("scheduler",))
async def test_without_a_scheduler_pods_stay_pending(cluster: SimCluster) -> None:
    await cluster.kubectl.run(WEB)
    await cluster.run_for(600)
    assert [pod.object["spec"].get("nodeName", "") for pod in cluster.all(PODS)] == ["", "", ""]
    assert {pod.object["status"]["phase"] for pod in cluster.all(PODS)} == {"Pending"}


@pytest.mark.cluster(without=("controller-manager",))
async def test_without_controllers_a_deployment_creates_no_pods(cluster: SimCluster) -> None:
    await cluster.kubectl.run(WEB)
    await cluster.run_for(60)
    assert cluster.all(PODS) == []
    deployment = cluster.get(DEPLOYMENTS, "default/web")
    assert deployment is not None
    assert "observedGeneration" not in deployment.object.get("status", {})


async def test_nodes_can_be_configured_individually(sim: Simulation) -> None:
    big = NodeConfig("big", capacity={"cpu": "8", "memory": "16Gi", "pods": "10"}, zone="a")
    async with SimCluster([big, NodeConfig("small", labels={"disk": "ssd"})]) as cluster:
        stored = {node.name: node.object for node in cluster.all(NODES)}
        assert stored["big"]["status"]["allocatable"]["cpu"] == "8"
        assert stored["big"]["metadata"]["labels"]["topology.kubernetes.io/zone"] == "a"
        assert stored["small"]["metadata"]["labels"]["disk"] == "ssd"


async def test_consecutive_clusters_share_no_state(sim: Simulation) -> None:
    for name in ("first", "second"):
        async with SimCluster(2, seed=5, behavior="hollow") as cluster:
            await cluster.kubectl.run(f"create deployment {name} --image=nginx")
            await cluster.settle()
            assert [each.name for each in cluster.all(DEPLOYMENTS)] == [name]
            assert [pod.name.partition("-")[0] for pod in cluster.all(PODS)] == [name]


def test_a_second_run_with_the_same_seed_in_one_process_is_identical() -> None:
    async def story(seed: int) -> list[tuple[int, int, str]]:
        async with SimCluster(2, seed=seed) as cluster:
            seen: list[tuple[int, int, str]] = []
            cluster.observer.listen(lambda change: seen.append((change.time_ns, change.revision, change.new.key)))
            await cluster.kubectl.run(WEB)
            await cluster.run_for(60)
            cluster.faults.crash("node-1")
            await cluster.run_for(60)
            return seen

    first = run(lambda: story(3))
    assert run(lambda: story(3)) == first
    assert run(lambda: story(4)) != first


async def test_a_stopped_cluster_leaves_no_running_tasks(sim: Simulation) -> None:
    cluster = SimCluster(2)
    await cluster.start()
    await cluster.stop()
    revision = cluster.etcd.store.revision
    await cluster.run_for(600)
    assert cluster.etcd.store.revision == revision


async def test_components_create_their_own_objects_again() -> None:
    objects_and_seconds = {
        "lease node-1 -n kube-node-lease": 11,
        "lease kube-scheduler kube-controller-manager -n kube-system": 3,
        "endpointslice/kubernetes endpoints/kubernetes service/kubernetes": 11,
        "configmap/kube-root-ca.crt serviceaccount/default": 1,
        "configmap extension-apiserver-authentication -n kube-system": 2,
        "flowschema/catch-all prioritylevelconfiguration/system": 61,
    }
    async with SimCluster(1, writes_policy=True) as cluster:
        for objects, seconds in objects_and_seconds.items():
            await cluster.kubectl.run(f"delete {objects}")
            await cluster.run_for(seconds)
            assert await cluster.kubectl.run(f"get {objects}")


def idle_component(cluster: SimCluster):
    return lambda client: SimpleNamespace(informers=Informers(cluster.sim, client), run=asyncio.Event().wait)


async def test_the_network_faults_of_a_removed_node_or_component_end(cluster: SimCluster) -> None:
    cluster.add("agent", idle_component(cluster))
    cluster.faults.pause("agent")
    cluster.faults.partition("node-3", "control-plane")
    cluster.faults.late_events("kubelet/node-3", 1)
    cluster.faults.slow("node-1", "node-2", 1, one_way=True)
    await cluster.remove("agent")
    await cluster.remove_node("node-3")
    assert list(cluster.sim.network.links()) == [("node-1", "node-2")]


async def test_a_component_is_removed_with_its_node() -> None:
    async with SimCluster(1) as cluster:
        cluster.add("agent", idle_component(cluster), host="node-1")
        await cluster.remove_node("node-1")


async def test_two_removals_of_a_node_can_overlap() -> None:
    async with SimCluster(1) as cluster:
        await asyncio.gather(cluster.remove_node("node-1"), cluster.remove_node("node-1"))
        assert not cluster.nodes


async def test_a_component_with_the_name_of_a_running_one_starts_with_a_warning(cluster: SimCluster) -> None:
    cluster.add("agent", idle_component(cluster), host="node-1")
    with pytest.warns(UserWarning, match='"agent" is already running'):
        cluster.add("agent", idle_component(cluster), host="node-2")
    assert cluster.faults.hosts["node-2"].processes["agent"].is_running


@pytest.mark.parametrize("name", ["a", "control-plane"])
async def test_a_node_cannot_take_the_name_of_another_host(name: str) -> None:
    with pytest.raises(ValueError, match=f'already has a host named "{name}"'):
        SimCluster([NodeConfig(name="a"), NodeConfig(name=name)])


async def test_a_crashed_api_server_is_not_listed_as_running() -> None:
    async with SimCluster(0) as cluster:
        cluster.faults.crash("apiserver")
        await cluster.run_for(1)
        assert cluster.apiservers == []


async def test_leader_election_can_be_disabled_for_a_configured_scheduler() -> None:
    configuration = SchedulerConfiguration(leader_elect=True)
    async with SimCluster(0, without=["leader-election"], scheduler=configuration) as cluster:
        await cluster.run_for(1)
        assert cluster.get(LEASES, "kube-system/kube-scheduler") is None


async def test_workloads_are_not_ready_before_their_pods_are_scheduled() -> None:
    cluster = SimCluster(1)
    await cluster.start(off=["scheduler"])
    labels = {"app": "a"}
    spec = {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": POD["spec"]}}
    await cluster.apply({"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "a"}, "spec": spec})
    await cluster.kubectl.run("create job a --image=busybox -- true")
    await cluster.run_for(1)
    assert [each.kind for each in (PODS, JOBS, DAEMON_SETS) if cluster.all_ready(each)] == []
    cluster.faults.restart("scheduler")
    await cluster.run_until(lambda: cluster.all_ready(JOBS) and cluster.all_ready(DAEMON_SETS))
    await cluster.stop()


def test_a_custom_resource_can_be_ready_without_a_condition() -> None:
    for status, expected in (
        ({"phase": "Ready"}, True),
        ({"observedGeneration": 2}, True),
        ({"observedGeneration": 1}, False),
        ({"phase": "Pending"}, False),
        ({"phase": "Failed"}, False),
        ({"readyReplicas": 0}, False),
        (None, False),
    ):
        obj = {"kind": "Database", "metadata": {"generation": 2}, "status": status}
        assert is_ready(obj, is_custom=True) is expected, status


async def test_an_object_without_a_status_is_ready_only_if_its_kind_never_has_one() -> None:
    plain = {"type": "object"}
    rows = [
        ("Note", plain, {}, True),
        ("Job", plain, {}, True),
        ("Site", plain, {"status": {}}, False),
        ("Service", plain | {"properties": {"status": plain}}, {}, False),
        ("Anything", plain | {"x-kubernetes-preserve-unknown-fields": True}, {}, False),
    ]
    expected = dict.fromkeys((CONFIG_MAPS, SERVICE_ACCOUNTS, SECRETS, ROLES), True)
    async with SimCluster(0) as cluster:
        await cluster.kubectl.run("create secret generic a")
        await cluster.kubectl.run("create role a --verb=get --resource=pods")
        for kind, schema, subresources, is_ready_at_once in rows:
            plural = f"{kind.lower()}s"
            version = {"name": "v1", "served": True, "storage": True, "subresources": subresources}
            spec = {"group": "example.com", "scope": "Cluster", "names": {"kind": kind, "plural": plural}}
            spec["versions"] = [version | {"schema": {"openAPIV3Schema": schema}}]
            definition = {"metadata": {"name": f"{plural}.example.com"}, "spec": spec}
            await cluster.client.create(CUSTOM_RESOURCE_DEFINITIONS, definition)
            await cluster.run_for(1)
            resource = storage_row(definition)
            assert not cluster.all_ready(resource), "there is none"
            await cluster.apply({"apiVersion": "example.com/v1", "kind": kind, "metadata": {"name": "a"}})
            expected[resource] = is_ready_at_once
        await cluster.run_for(1)
        assert {resource: cluster.all_ready(resource) for resource in expected} == expected
        cluster.faults.crash("apiserver")
        await cluster.run_for(1)
        assert {resource: cluster.all_ready(resource) for resource in expected} == expected


async def test_owners_can_be_cluster_scoped_and_form_a_cycle() -> None:
    def owned_by(owner) -> Object:
        reference = {"apiVersion": "v1", "kind": "Node", "name": owner.name, "uid": owner.uid}
        return {"metadata": {"ownerReferences": [reference]}}

    async with SimCluster(2) as cluster:
        first, second = cluster.all(NODES)
        await cluster.apply(POD)
        await cluster.client.patch(PODS, "hello", owned_by(first), "default")
        await cluster.client.patch(NODES, first.name, owned_by(second))
        await cluster.client.patch(NODES, second.name, owned_by(first))
        await cluster.run_for(1)
        assert [len(cluster.pods(owner)) for owner in ("node-2", "web")] == [1, 0]


async def test_settle_counts_writes_of_every_kind(cluster: SimCluster) -> None:
    await cluster.settle(10)
    for command in ("create configmap a", "create secret generic a", "label node node-1 a=b"):
        began_ns = cluster.sim.clock.now_ns()
        await cluster.kubectl.run(command)
        await cluster.settle(5)
        assert cluster.sim.clock.now_ns() - began_ns == 5 * 10**9, command


async def test_a_cluster_settles_while_a_secret_is_rotated(cluster: SimCluster) -> None:
    async def rotate() -> None:
        for number in range(100):
            await cluster.kubectl.run(f"create secret generic token-{number}")
            await asyncio.sleep(4)

    async with Tasks("test") as tasks:
        tasks.spawn(rotate(), "rotate")
        await cluster.settle(5, timeout_seconds=30)


async def test_a_wait_can_have_an_infinite_timeout(cluster: SimCluster) -> None:
    await cluster.apply(POD)
    await cluster.run_until(lambda: running(cluster) == 1, timeout_seconds=float("inf"))
    await cluster.settle(1, timeout_seconds=float("inf"))


async def test_run_until_raises_the_error_of_its_condition(cluster: SimCluster) -> None:
    await cluster.apply(POD)
    with pytest.raises(KeyError):
        await cluster.run_until(lambda: any(pod.object["missing"] for pod in cluster.all(PODS)))


async def test_an_owner_can_be_a_custom_kind_with_the_name_of_a_built_in_one(cluster: SimCluster) -> None:
    def metadata(name: str, owner: Object) -> Object:
        reference = {field: owner[field] for field in ("apiVersion", "kind")}
        reference |= {field: owner["metadata"][field] for field in ("name", "uid")}
        return {"name": name, "ownerReferences": [reference]}

    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}
    spec = {"group": "a.io", "scope": "Namespaced", "names": {"kind": "Job", "plural": "jobs"}, "versions": [version]}
    definition = {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "spec": spec}
    await cluster.apply({**definition, "metadata": {"name": "jobs.a.io"}})
    await cluster.run_for(1)
    node = cluster.all(NODES)[0]
    await cluster.apply({"apiVersion": "a.io/v1", "kind": "Job", "metadata": metadata("job", node.object)})
    await cluster.run_for(1)
    job = cluster.observer.latest["Job.a.io"]["default/job"]
    await cluster.apply({**POD, "metadata": metadata("hello", job.object)})
    await cluster.run_for(1)
    assert [len(cluster.pods(owner)) for owner in ("job", node.name)] == [1, 1]
