"""Inspecting the etcd of a served cluster: over gRPC, with one port per member, and through the control endpoint."""

import asyncio
import json

import pytest

from kubesim.api.errors import BadRequestError
from kubesim.cluster import SimCluster
from kubesim.etcd import PutRequest, RangeRequest, RequestTimedOutError
from kubesim.etcd.grpc.client import GrpcClient
from kubesim.etcd.grpc.messages import pb
from kubesim.etcd.grpc.server import LOOPBACK
from kubesim.serve.control.etcd import stored_keys
from kubesim.serve.daemon.etcd_ports import EtcdPorts
from kubesim.serve.errors import ServiceError

NAMESPACE = "/registry/namespaces/default"


async def test_the_control_endpoint_shows_what_is_stored(cluster: SimCluster) -> None:
    found = stored_keys(cluster, {"key": NAMESPACE})
    assert json.loads(found["kvs"][0]["value"])["kind"] == "Namespace"
    names = stored_keys(cluster, {"key": "/registry/minions/", "prefix": True, "keys_only": True, "limit": 2})
    assert [kv["key"] for kv in names["kvs"]] == ["/registry/minions/node-1", "/registry/minions/node-2"]
    assert (names["count"], names["kvs"][0]["value"]) == (3, "")
    assert stored_keys(cluster, {"key": "", "prefix": True, "limit": 1})["kvs"]
    assert stored_keys(cluster, {"key": NAMESPACE, "revision": 1})["kvs"] == []
    with pytest.raises(BadRequestError, match="future revision"):
        stored_keys(cluster, {"key": NAMESPACE, "revision": 10**6})
    with pytest.raises(BadRequestError, match="not 'list'"):
        stored_keys(cluster, {"key": NAMESPACE, "limit": [1]})


@pytest.mark.cluster(nodes=1, etcd_members=3)
async def test_each_member_is_served_on_a_separate_port(cluster: SimCluster, unused_ports: int) -> None:
    cluster.sim.loop.pace(1.0)
    ports = EtcdPorts(cluster.etcd)
    await ports.start(unused_ports)
    clients = [GrpcClient(LOOPBACK, unused_ports + number) for number in range(3)]
    try:
        await clients[0].put(PutRequest(b"a", b"1"))
        assert (await clients[1].range(RangeRequest(b"a"))).kvs[0].value == b"1"
        statuses = [await client.call("Status", pb.StatusRequest()) for client in clients]
        assert len({status.header.member_id for status in statuses}) == 3
        assert {status.leader for status in statuses} < {status.header.member_id for status in statuses}
        cluster.faults.crash("etcd-2")
        for _ in range(2):  # The open connection is closed, and so is a new one.
            with pytest.raises(RequestTimedOutError):
                await clients[2].range(RangeRequest(b"a"))
        with pytest.raises(ServiceError, match=f"port {unused_ports} is in use"):
            await EtcdPorts(cluster.etcd).start(unused_ports)
    finally:
        for client in clients:
            client.close()
        await ports.stop()
        cluster.faults.restart("etcd-2")
        cluster.sim.loop.virtual()


@pytest.mark.cluster(nodes=1)
async def test_a_single_member_fails_independently_of_the_api_server(cluster: SimCluster, unused_ports: int) -> None:
    cluster.sim.loop.pace(1.0)
    ports = EtcdPorts(cluster.etcd)
    await ports.start(unused_ports)
    client = GrpcClient(LOOPBACK, unused_ports)
    try:
        cluster.faults.crash("apiserver")
        await client.put(PutRequest(b"a", b"1"))
        assert cluster.etcd.store.range(RangeRequest(b"a")).count == 1
        cluster.faults.switch_single_etcd(is_on=False)
        with pytest.raises(RequestTimedOutError):
            await client.snapshot()
    finally:
        client.close()
        await ports.stop()
        cluster.faults.switch_single_etcd(is_on=True)
        cluster.faults.restart("apiserver")
        cluster.sim.loop.virtual()


async def test_another_user_of_the_machine_is_refused(cluster: SimCluster, unused_ports: int, monkeypatch) -> None:
    monkeypatch.setattr("kubesim.etcd.grpc.server.is_this_user", lambda *_: False)
    cluster.sim.loop.pace(1.0)
    ports = EtcdPorts(cluster.etcd)
    await ports.start(unused_ports)
    reader, writer = await asyncio.open_connection(LOOPBACK, unused_ports)
    try:
        writer.write(b"GET /health HTTP/1.1\r\nHost: etcd\r\n\r\n")
        assert (await reader.read()).startswith(b"HTTP/1.1 403")
    finally:
        writer.close()
        await ports.stop()
