"""An external etcd for the API server. These tests use our etcd over a real socket."""

import asyncio
import ssl
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

import msgspec
import pytest

from kubesim.api import resources
from kubesim.api.conditions import condition
from kubesim.cluster import SimCluster
from kubesim.etcd import Member, PutRequest, RangeRequest, WatchRequest, prefix_end
from kubesim.etcd.errors import RequestTimedOutError
from kubesim.etcd.grpc.client import GrpcClient
from kubesim.etcd.grpc.process import Tls
from kubesim.etcd.grpc.remote import RemoteMember
from kubesim.etcd.grpc.server import LOOPBACK
from kubesim.serve.daemon.remote_state import RemoteState
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.certificates import Files, ensure
from kubesim.serve.profiles.profile import Settings
from kubesim.sim import Simulation

PODS, NAMESPACE = b"/registry/pods/", b"/registry/namespaces/default"


@asynccontextmanager
async def remote(sim: Simulation, port: int) -> AsyncIterator[RemoteMember]:
    member = RemoteMember(sim, [GrpcClient(LOOPBACK, port)])
    await member.connect()
    try:
        yield member
    finally:
        await member.end()


async def test_a_watch_receives_the_changes_of_every_client(serve, sim) -> None:
    async with serve(sim) as client:
        await client.put(PutRequest(b"a", b"before"))
        async with remote(sim, client.port) as member:
            watch = member.watch(WatchRequest(b"a", prev_kv=True))
            await member.put(PutRequest(b"a", b"ours"))
            await client.put(PutRequest(b"a", b"theirs"))
            seen = []
            while len(seen) < 2:
                seen += [(event.prev_kv.value, event.kv.value) for event in (await watch.next()).events]
            assert seen == [(b"before", b"ours"), (b"ours", b"theirs")]
            assert member.store.range(RangeRequest(b"a", revision=3)).kvs[0].value == b"ours"
            await member.compact(4)
            assert member.store.compacted_revision == 4


async def test_a_progress_notification_covers_every_acknowledged_write(serve, sim) -> None:
    """Otherwise a cache that waits for a revision would get an older one and wait forever."""
    async with serve(sim) as client, remote(sim, client.port) as member:
        watch = member.watch(WatchRequest(b"quiet", start_revision=1))
        revision = (await member.put(PutRequest(b"a", b"1"))).revision
        watch.request_progress()
        assert (await watch.next()).revision == revision


async def test_the_client_fails_over_when_a_member_is_unreachable(serve, sim, unused_ports: int) -> None:
    """A read is retried. A write returns an error, because it may have been applied."""
    async with serve(sim) as client:
        gone = GrpcClient(LOOPBACK, unused_ports)
        member = RemoteMember(sim, [gone, GrpcClient(LOOPBACK, client.port)])
        with pytest.raises(RequestTimedOutError):
            await member.put(PutRequest(b"a", b"1"))
        await member.put(PutRequest(b"a", b"2"))
        member._fail_over(member._clients[0])
        assert (await member.range(RangeRequest(b"a"))).kvs[0].value == b"2"
        await member.end()


async def test_a_keep_alive_fails_over_when_a_member_is_unreachable(serve, sim, unused_ports: int) -> None:
    async with serve(sim) as client:
        member = RemoteMember(sim, [GrpcClient(LOOPBACK, unused_ports), GrpcClient(LOOPBACK, client.port)])
        assert await member.lease_keep_alive(await client.lease_grant(1000)) == 1000
        await member.end()


async def behind_a_slow_link(sim: Simulation) -> tuple[Member, RemoteMember]:
    """A simulated member in place of the gRPC client. Its reads take ten seconds."""
    external = Member(sim)
    await external.put(PutRequest(b"a", b"1"))
    external.range = lambda request: asyncio.sleep(10, external.store.range(request))
    member = RemoteMember(sim, [external])
    sim.loop.is_awaiting = lambda: False
    await member.connect()
    await asyncio.sleep(1)
    return external, member


async def test_a_watch_that_starts_while_the_mirror_reloads_misses_no_event_silently(sim) -> None:
    external, member = await behind_a_slow_link(sim)
    external.cancel_watches()
    for value in (b"2", b"3"):
        await external.put(PutRequest(b"a", value))
    await external.compact(4)
    await asyncio.sleep(5)
    assert (await member.watch(WatchRequest(b"a", start_revision=3)).next()).canceled
    assert member.store.revision == 4
    await member.end()


async def test_a_request_completes_if_the_mirror_stops_while_it_waits_for_that_request(sim) -> None:
    external, member = await behind_a_slow_link(sim)
    read = asyncio.create_task(member.range(RangeRequest(b"a")))
    await external.put(PutRequest(b"b", b"1"))
    await asyncio.sleep(1)
    await member.end()
    assert (await read).count == 1


async def test_startup_detects_existing_data_and_refuses_that_of_a_real_apiserver(serve, sim, tmp_path: Path) -> None:
    files = ensure(tmp_path)
    settings = Settings(
        etcd_cafile=str(files.authority), etcd_certfile=str(files.admin), etcd_keyfile=str(files.admin_key)
    )
    async with serve(sim, Tls(files.server, files.server_key, files.authority).context(), trusting(files)) as client:
        settings = msgspec.structs.replace(settings, etcd_servers=f"https://{LOOPBACK}:{client.port}")
        for value, is_new in ((b"", True), (b"{}", False)):
            if value:
                await client.put(PutRequest(NAMESPACE, value))
            state = RemoteState(settings)
            await state.reach()
            state.close()
            assert state.is_new is is_new
            sim.loop.pace(1.0)
        await client.put(PutRequest(NAMESPACE, b"k8s\0"))
        with pytest.raises(ServiceError, match="the data of a real API server"):
            await RemoteState(settings).reach()
    with pytest.raises(ServiceError, match=r"invalid certificates.*missing\.crt"):
        RemoteState(msgspec.structs.replace(settings, etcd_cafile="missing.crt"))


def trusting(files: Files) -> ssl.SSLContext:
    context = ssl.create_default_context(cafile=str(files.authority))
    context.load_cert_chain(files.admin, files.admin_key)
    return context


async def test_a_cluster_runs_on_an_external_etcd(serve, sim) -> None:
    async with serve(sim) as client:
        for command in ("run web --image=nginx", "label pod web is=old"):
            async with cluster_on(sim, client.port) as cluster:
                await cluster.kubectl.run(command)
                await cluster.settle()
                pod = cluster.get(resources.PODS, "default/web")
                assert pod is not None
                assert condition(pod.object, "Ready")["status"] == "True"
                found = await cluster.etcd.range(RangeRequest(PODS, prefix_end(PODS)))
                assert [kv.key for kv in found.kvs] == [b"/registry/pods/default/web"]


@asynccontextmanager
async def cluster_on(sim: Simulation, port: int) -> AsyncIterator[SimCluster]:
    cluster = SimCluster(1, etcd=lambda sim, source: RemoteMember(sim, [GrpcClient(LOOPBACK, port)], source))
    assert isinstance(cluster.etcd, RemoteMember)
    await cluster.etcd.connect()
    sim.loop.virtual()
    try:
        async with cluster:
            yield cluster
    finally:
        await cluster.etcd.end()
