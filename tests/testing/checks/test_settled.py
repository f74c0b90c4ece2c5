"""The invariants of a settled cluster: each holds on a healthy cluster, and each violation is detected."""

import pytest
from msgspec.structs import replace

from kubesim.api.errors import TransportError
from kubesim.api.meta import with_fields
from kubesim.api.resources import DEPLOYMENTS, ENDPOINT_SLICES, PODS, REPLICA_SETS, Resource
from kubesim.api.stored import Object, Stored
from kubesim.client.informer import Informer, Selection
from kubesim.cluster import SimCluster
from kubesim.sim import Simulation
from kubesim.testing.checks import check_settled
from kubesim.testing.checks.settled import compare_with_store
from kubesim.testing.clusters import checked_cluster

WEB = "create deployment web --image=nginx --replicas=2"
SERVICE: Object = {
    "apiVersion": "v1",
    "kind": "Service",
    "metadata": {"name": "web", "namespace": "default"},
    "spec": {"selector": {"app": "web"}, "ports": [{"port": 80}]},
}
HOLLOW = pytest.mark.cluster(nodes=2, behavior="hollow")


async def settled(cluster: SimCluster) -> None:
    """A Deployment of two behind a Service, with everything said and done."""
    await cluster.kubectl.run(WEB)
    await cluster.apply(SERVICE)
    await cluster.settle()


async def findings(cluster: SimCluster) -> list[str]:
    return [f"{found.invariant}: {found.about}: {found.text}" for found in await check_settled(cluster)]


def doctor(cluster: SimCluster, resource: Resource, key: str, stored: Stored | None) -> None:
    """Changes what the observer believes, behind everybody's back."""
    if stored is None:
        del cluster.observer.latest[resource.kind][key]
    else:
        cluster.observer.latest[resource.kind][key] = stored


@HOLLOW
async def test_a_healthy_cluster_violates_no_invariant(cluster: SimCluster) -> None:
    await settled(cluster)
    assert await findings(cluster) == []
    assert len(cluster.live_informers()) > 20, "the caches of every component were compared"


@HOLLOW
async def test_a_cache_that_missed_a_change_is_found(cluster: SimCluster) -> None:
    await settled(cluster)
    owner, _, informer = next(
        found for found in cluster.live_informers() if found[0] == "scheduler" and found[1].resource is PODS
    )
    key = informer.keys()[0]
    stored = informer.get(key)
    assert stored is not None
    informer._items[key] = Stored(stored.revision - 1, stored.object)
    informer._listing = None
    assert await findings(cluster) == [
        f"an informer's cache matches the store in a settled cluster: {owner}: "
        f"pods {key}: cached at {stored.revision - 1}, stored at {stored.revision}"
    ]
    informer._items[key] = stored
    informer._listing = None


@HOLLOW
async def test_an_event_that_never_arrived_is_found(cluster: SimCluster) -> None:
    await settled(cluster)
    pod = cluster.all(PODS)[0]
    del cluster.observer.seen[pod.revision]
    await cluster.etcd.compact(pod.revision - 1)
    assert await findings(cluster) == [
        f"no event is lost or repeated between list and watch: /registry/pods/{pod.key}: "
        f"revision {pod.revision} (PUT) arrived 0 times instead of 1"
    ]
    cluster.observer.seen[pod.revision] = 1


@HOLLOW
async def test_an_event_that_arrived_twice_is_found(cluster: SimCluster) -> None:
    await settled(cluster)
    pod = cluster.all(PODS)[0]
    cluster.observer.seen[pod.revision] = 2
    assert await findings(cluster) == [
        f"no event is lost or repeated between list and watch: /registry/pods/{pod.key}: "
        f"revision {pod.revision} (PUT) arrived 2 times instead of 1"
    ]
    cluster.sim.trace.emit("etcd_restored", revision=1, before=pod.revision, bump=0)
    assert await findings(cluster) == []
    cluster.observer.seen[pod.revision] = 1


@HOLLOW
async def test_events_that_a_relist_covers_do_not_count_as_lost(cluster: SimCluster) -> None:
    await settled(cluster)
    informer = cluster.observer.informers.of(PODS)
    pod = cluster.all(PODS)[0]
    del cluster.observer.seen[pod.revision]
    informer.gaps.append((pod.revision - 1, pod.revision))
    assert await findings(cluster) == []
    informer.gaps[-1] = (pod.revision, pod.revision + 1)
    assert len(await findings(cluster)) == 1, "just outside of the gap"
    cluster.observer.seen[pod.revision] = 1


@HOLLOW
async def test_a_dependent_that_outlives_its_owner_is_found(cluster: SimCluster) -> None:
    await settled(cluster)
    replica_set = cluster.all(REPLICA_SETS)[0]
    doctor(cluster, REPLICA_SETS, replica_set.key, None)
    orphans = [text for text in await findings(cluster) if text.startswith("dependents")]
    assert orphans == [
        f"dependents are deleted with their owner: Pod {pod.key}: its owner ReplicaSet {replica_set.name} is gone"
        for pod in sorted(cluster.all(PODS), key=lambda pod: pod.revision)
    ]
    cluster.observer.shared_kinds.add("ReplicaSet")  # An object of another group may then hide the owner.
    assert await findings(cluster) == []
    doctor(cluster, REPLICA_SETS, replica_set.key, replica_set)


@HOLLOW
async def test_orphans_have_no_owner_any_more(cluster: SimCluster) -> None:
    await settled(cluster)
    await cluster.kubectl.run("delete deployment web --cascade=orphan")
    await cluster.settle()
    assert cluster.all(DEPLOYMENTS) == []
    assert [len(cluster.all(REPLICA_SETS)), len(cluster.all(PODS))] == [1, 2]
    assert await findings(cluster) == []


@HOLLOW
async def test_an_extra_pod_of_a_replica_set_is_found(cluster: SimCluster) -> None:
    await settled(cluster)
    replica_set = cluster.all(REPLICA_SETS)[0]
    doctor(cluster, REPLICA_SETS, replica_set.key, with_spec(replica_set, {"replicas": 1}))
    assert await findings(cluster) == [
        f"a settled ReplicaSet has no more Pods than spec.replicas: ReplicaSet {replica_set.key}: 2 instead of 1"
    ]
    cluster.without = ("replicaset-controller",)  # As in the test of a custom ReplicaSet controller.
    assert len(await findings(cluster)) == 1
    doctor(cluster, REPLICA_SETS, replica_set.key, replica_set)


@HOLLOW
async def test_an_endpoint_that_is_missing_is_found(cluster: SimCluster) -> None:
    await settled(cluster)
    slice_ = cluster.all(ENDPOINT_SLICES)[-1]
    assert slice_.name.startswith("web-")
    first, second = sorted(pod.name for pod in cluster.all(PODS))
    kept = [each for each in slice_.object["endpoints"] if each["targetRef"]["name"] == first]
    doctor(cluster, ENDPOINT_SLICES, slice_.key, Stored(slice_.revision, {**slice_.object, "endpoints": kept}))
    assert await findings(cluster) == [
        "the endpoints of a settled Service are its ready Pods: Service default/web: "
        f"ready Pods: {first}, {second}; ready endpoints: {first}"
    ]
    doctor(cluster, ENDPOINT_SLICES, slice_.key, slice_)


@HOLLOW
async def test_endpoints_are_not_checked_while_their_controller_is_down(cluster: SimCluster) -> None:
    await settled(cluster)
    cluster.faults.crash("controller-manager")
    await cluster.kubectl.run("delete pod -l app=web")
    await cluster.settle()
    assert cluster.all(PODS) == []
    assert await findings(cluster) == []


@HOLLOW
async def test_an_external_name_service_with_a_selector_needs_no_endpoints(cluster: SimCluster) -> None:
    await cluster.kubectl.run(WEB)
    await cluster.apply(with_fields(SERVICE, {"type": "ExternalName", "externalName": "example.com"}, "spec"))
    await cluster.settle()
    assert await findings(cluster) == []


async def test_a_cluster_without_any_writers_can_be_checked(sim: Simulation) -> None:
    cluster = SimCluster(0, without=("scheduler", "controller-manager"))
    async with cluster:
        assert await findings(cluster) == []
        removed = replace(PODS, group="example.com")  # As after the deletion of a CustomResourceDefinition.
        assert await compare_with_store(cluster, Selection(removed, "", "", ""), Informer(removed)) == []


@pytest.mark.cluster(nodes=1, behavior="hollow", without=["endpointslice-controller"])
async def test_the_work_of_a_controller_that_does_not_run_is_not_checked(cluster: SimCluster) -> None:
    await settled(cluster)
    assert await findings(cluster) == []
    cluster.faults.crash("controller-manager")
    await cluster.kubectl.run("delete deployment web")
    await cluster.kubectl.run("scale replicaset --all --replicas=1")


@HOLLOW
async def test_objects_that_the_controllers_leave_alone_violate_no_invariant(cluster: SimCluster) -> None:
    await settled(cluster)
    for kind, version in (("ConfigMap", "serving.knative.dev/v1"), ("Namespace", "v1")):
        owner = {"apiVersion": version, "kind": "Service", "name": "absent", "uid": "1"}
        await cluster.apply({"apiVersion": "v1", "kind": kind, "metadata": {"name": "a", "ownerReferences": [owner]}})
    metadata = {"name": "custom", "labels": {"kubernetes.io/service-name": "web"}}
    endpoints = [{"addresses": ["192.0.2.1"], "conditions": {"ready": True}}]
    await cluster.apply({**cluster.all(ENDPOINT_SLICES)[-1].object, "metadata": metadata, "endpoints": endpoints})
    await cluster.kubectl.run("""run unbound --image=nginx -l app=web --overrides='{"spec":{"schedulerName":"a"}}'""")
    await cluster.kubectl.run(
        """patch pod unbound --subresource=status -p '{"status":{"conditions":[{"type":"Ready","status":"True"}]}}'"""
    )
    await cluster.kubectl.run("expose deployment web --name=old --port=80")
    replica_set = f"replicaset/{cluster.all(REPLICA_SETS)[0].name}"
    for name, cascade in (("service/old", "foreground"), (replica_set, "background")):
        await cluster.kubectl.run(f"patch {name} -p 'metadata: {{finalizers: [example.com/keep]}}'")
        await cluster.kubectl.run(f"delete {name} --cascade={cascade}")
    await cluster.kubectl.run("scale deployment web --replicas=1")


async def test_a_test_that_ends_during_a_fault_gets_a_hint() -> None:
    with pytest.raises(TransportError, match=r'with cluster.faults.restart\("apiserver"\), or use .*settle=False'):
        async with checked_cluster(nodes=1, without=("scheduler", "controller-manager")) as cluster:
            cluster.faults.crash("apiserver")


@pytest.mark.parametrize("target", ["controller-manager", "control-plane"])
async def test_a_test_can_end_while_watch_events_are_delayed(cluster: SimCluster, target: str) -> None:
    cluster.faults.late_events(target, 5)


async def test_a_delay_does_not_excuse_the_stale_cache_of_another_component() -> None:
    async def end_during_faults() -> None:
        async with checked_cluster(nodes=1, without=("leader-election",)) as cluster:
            cluster.faults.late_events("controller-manager", 5)
            cluster.faults.pause("scheduler")
            await cluster.kubectl("run web --image=nginx")

    with pytest.raises(AssertionError, match="in a settled cluster: scheduler") as failure:
        await end_during_faults()
    assert "settled cluster: controller-manager" not in str(failure.value)
    assert 'late_events("controller-manager", 0)' in failure.value.__notes__[0]


def with_spec(stored: Stored, fields: Object) -> Stored:
    """The same object, and nobody knows of it."""
    return Stored(stored.revision, with_fields(stored.object, fields, "spec"))
