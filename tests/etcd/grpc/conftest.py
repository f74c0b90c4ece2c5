"""An etcd server on a local port and its client, on one event loop in real time."""

import ssl
from collections.abc import AsyncIterator, Callable
from contextlib import AbstractAsyncContextManager, asynccontextmanager

import pytest

from kubesim.etcd import Member
from kubesim.etcd.grpc.client import GrpcClient
from kubesim.etcd.grpc.served_member import MemberGroup, ServedMember
from kubesim.etcd.grpc.server import LOOPBACK, EtcdServer
from kubesim.sim import Simulation

Serve = Callable[..., AbstractAsyncContextManager[GrpcClient]]


@asynccontextmanager
async def serving(
    sim: Simulation, ours: ssl.SSLContext | None = None, theirs: ssl.SSLContext | None = None
) -> AsyncIterator[GrpcClient]:
    sim.loop.pace(1.0)  # On virtual time nothing would wait for a socket.
    member = Member(sim)
    server = EtcdServer(ServedMember(MemberGroup(lambda _: member)))
    port = await server.start(context=ours)
    client = GrpcClient(LOOPBACK, port, theirs)
    client.port = port
    try:
        yield client
    finally:
        client.close()
        await server.stop()
        member.close()


@pytest.fixture
def serve() -> Serve:
    return serving


@pytest.fixture
def served(sim: Simulation) -> ServedMember:
    """A member without a port, for tests that call a service in virtual time."""
    member = Member(sim)
    return ServedMember(MemberGroup(lambda _: member))
