"""API server failures: clients fail over to another server or wait for a restart, and nothing is lost or duplicated."""

from typing import Any

import pytest

from kubesim.api.errors import InvalidError, TransportError
from kubesim.api.resources import CONFIG_MAPS, DEPLOYMENTS, SERVICES
from kubesim.api.wire import ClientCertificate
from kubesim.cluster import SimCluster

ADMIN = ClientCertificate("kubernetes-admin", ("system:masters",))
TWO = pytest.mark.cluster(apiservers=2)
MEMBERS = ("etcd-0", "etcd-1", "etcd-2")
FIRST, SECOND = "apiserver/apiserver-0", "apiserver/apiserver-1"


def moves(cluster: SimCluster) -> list[tuple[float, str, str]]:
    """When who went on with which apiserver."""
    found = [record for record in cluster.sim.trace.records if record.event == "connection_moved"]
    return [(record.time_ns / 1e9, record.fields["client"], record.fields["new"]) for record in found]


def service(name: str, address: str = "") -> dict[str, Any]:
    spec = {"type": "NodePort", "ports": [{"port": 80}], **({"clusterIP": address} if address else {})}
    return {"metadata": {"name": name, "namespace": "default"}, "spec": spec}


async def scale(cluster: SimCluster, replicas: int) -> None:
    await cluster.kubectl.run(f"scale deployment/web --replicas={replicas}")


def ready(cluster: SimCluster) -> int:
    return sum(each.object["status"].get("readyReplicas", 0) for each in cluster.all(DEPLOYMENTS))


@TWO
async def test_failover_is_fast_after_a_process_crash_and_needs_a_timeout_after_a_host_crash(
    cluster: SimCluster,
) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=3")
    await cluster.settle()
    crashed = cluster.sim.clock.now()
    cluster.faults.crash(FIRST)
    await scale(cluster, 4)
    await cluster.run_until(lambda: ready(cluster) == 4)
    assert {name for _, name, _ in moves(cluster)} == {"controller-manager", "kubelet/node-2"}
    assert all(time - crashed <= 2 and new == SECOND for time, _, new in moves(cluster))
    cluster.faults.restart(FIRST)
    await cluster.run_for(60)
    told, crashed = len(moves(cluster)), cluster.sim.clock.now()
    cluster.faults.crash("apiserver-1")
    await scale(cluster, 6)
    await cluster.run_for(45)
    assert ready(cluster) == 6
    assert len(moves(cluster)) == told + 5
    assert all(new == FIRST for _, _, new in moves(cluster)[told:])
    cluster.faults.restart("apiserver-1")
    await cluster.settle()


@TWO
async def test_without_any_apiserver_connections_are_refused(cluster: SimCluster) -> None:
    for name in (FIRST, SECOND):
        cluster.faults.crash(name)
    await cluster.run_for(1)
    with pytest.raises(TransportError):
        await cluster.client.get(SERVICES, "kubernetes", "default")
    cluster.faults.restart(SECOND)
    await cluster.run_for(1)
    assert (await cluster.client.get(SERVICES, "kubernetes", "default")).name == "kubernetes"
    cluster.faults.restart(FIRST)
    await cluster.settle()


@TWO
async def test_two_apiservers_never_allocate_the_same_cluster_ip(cluster: SimCluster) -> None:
    one, other = cluster.client_for("a", ADMIN), cluster.client_for("b", ADMIN)
    made = await one.create(SERVICES, service("web"))
    address = made.object["spec"]["clusterIP"]
    with pytest.raises(InvalidError, match="provided IP is already allocated"):
        await other.create(SERVICES, service("shop", address))
    await other.delete(SERVICES, "web", "default")
    assert (await one.create(SERVICES, service("shop", address))).object["spec"]["clusterIP"] == address


@TWO
async def test_a_write_without_a_response_is_not_retried(cluster: SimCluster) -> None:
    """The write may have succeeded, so the caller decides. Its next request goes to the other server."""
    client = cluster.client_for("b", ADMIN)
    before = cluster.sim.clock.now()
    cluster.faults.pause("apiserver-0")
    made = {"metadata": {"name": "a", "namespace": "default"}}
    with pytest.raises(TransportError) as caught:
        await client.create(CONFIG_MAPS, made)
    assert (cluster.sim.clock.now() - before, caught.value.definite) == (30, False)
    await client.create(CONFIG_MAPS, {"metadata": {"name": "b", "namespace": "default"}})
    assert cluster.sim.clock.now() - before == 30
    cluster.faults.resume("apiserver-0")


async def test_clients_leave_a_server_that_cannot_reach_etcd() -> None:
    async with SimCluster(1, apiservers=2, etcd_members=3) as cluster:
        for member in MEMBERS:
            cluster.faults.partition("apiserver-0", member)
        await cluster.run_for(7)
        assert moves(cluster) == [(cluster.sim.clock.now() - 1, "controller-manager", SECOND)]
        await cluster.kubectl.run("create deployment web --image=nginx")
        await cluster.run_until(lambda: ready(cluster) == 1, timeout_seconds=30)
        for member in MEMBERS:
            cluster.faults.partition("apiserver-1", member)
        with pytest.raises(TransportError, match="no answer"):
            await cluster.client.create(SERVICES, service("web"))


async def test_a_restarted_server_refuses_connections_until_it_has_reached_etcd() -> None:
    async with SimCluster(1, etcd_members=3) as cluster:
        for host in (*MEMBERS, "control-plane"):
            cluster.faults.crash(host)
        cluster.faults.restart("control-plane")
        await cluster.run_for(5)
        with pytest.raises(TransportError, match="connection refused"):
            await cluster.client.watch(SERVICES)


async def test_a_server_that_loses_etcd_during_its_start_is_restarted() -> None:
    async with SimCluster(1, etcd_members=3) as cluster:
        cluster.faults.slow("apiserver", "etcd-0", 0.1)
        cluster.faults.crash("apiserver")
        cluster.faults.restart("apiserver")
        await cluster.run_for(1)
        for member in MEMBERS:
            cluster.faults.crash(member)
        cluster.faults.repair("apiserver", "etcd-0")
        await cluster.run_for(25)
        for member in MEMBERS:
            cluster.faults.restart(member)
        await cluster.run_for(15)
        assert (await cluster.client.get(SERVICES, "kubernetes", "default")).name == "kubernetes"


@pytest.mark.cluster(nodes=0, apiservers=2)
async def test_the_observer_outlives_the_server_that_ended_an_outage(cluster: SimCluster) -> None:
    for fault in (cluster.faults.crash, cluster.faults.restart):
        for server in (FIRST, SECOND):
            fault(server)
            await cluster.run_for(1)
    cluster.faults.crash(FIRST)
    await cluster.run_for(1)
    await cluster.kubectl.run("create configmap later")
    await cluster.run_for(5)
    assert cluster.get(CONFIG_MAPS, "default/later") is not None


@TWO
async def test_kubectl_is_delayed_if_every_running_server_is_slow(cluster: SimCluster) -> None:
    async def seconds_of_request() -> float:
        began = cluster.sim.clock.now()
        await cluster.client.list(CONFIG_MAPS, "default")
        return round(cluster.sim.clock.now() - began, 3)

    cluster.faults.slow("apiserver-0", "*", 0.5)
    assert await seconds_of_request() == 0
    cluster.faults.slow("apiserver-1", "*", 0.2)
    assert await seconds_of_request() == 0.4
    cluster.faults.crash("apiserver-1")
    await cluster.run_for(1)
    assert await seconds_of_request() == 1
    cluster.faults.slow("apiserver-0", "*", 40)
    with pytest.raises(TransportError, match="within 30 s"):
        await seconds_of_request()
    cluster.faults.restart("apiserver-1")
    for name in ("apiserver-0", "apiserver-1"):
        cluster.faults.repair(name, "*")
    await cluster.run_for(120)
