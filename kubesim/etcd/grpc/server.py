"""etcd's client port: gRPC and the JSON gateway on one socket.

An HTTP/2 connection starts with a fixed preface, so the first bytes select the protocol. HTTP/2 goes to gRPC, and
everything else to the gateway.

A stopped member keeps its port, but closes gRPC connections, so that clients use their other endpoints. They would not
retry a write after an error response.

Upstream: server/embed/serve.go, which multiplexes them in the same way.
"""

import asyncio
import ssl
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any

from kubesim.etcd.grpc.auth import Auth
from kubesim.etcd.grpc.concurrency import Election, Lock
from kubesim.etcd.grpc.errors import MEMBER_WITHOUT_LEADER
from kubesim.etcd.grpc.gateway import Gateway
from kubesim.etcd.grpc.grpc_protocol import CALLER, function_name, grpc_protocols
from kubesim.etcd.grpc.kv import KV
from kubesim.etcd.grpc.lease import Lease
from kubesim.etcd.grpc.maintenance import Maintenance
from kubesim.etcd.grpc.membership import Cluster
from kubesim.etcd.grpc.messages import METHODS, Method
from kubesim.etcd.grpc.metrics import Metrics
from kubesim.etcd.grpc.served_member import ServedMember
from kubesim.etcd.grpc.watch import Watch
from kubesim.sim.blocking_work import off_loop
from kubesim.sim.tasks import next_turn
from kubesim.system.peers import is_this_user

LOOPBACK = "127.0.0.1"
SERVICES: dict[str, type] = {
    "etcdserverpb.KV": KV,
    "etcdserverpb.Watch": Watch,
    "etcdserverpb.Lease": Lease,
    "etcdserverpb.Cluster": Cluster,
    "etcdserverpb.Maintenance": Maintenance,
    "etcdserverpb.Auth": Auth,
    "v3lockpb.Lock": Lock,
    "v3electionpb.Election": Election,
}
READS = ("Range", "Status", "MemberList", "LeaseTimeToLive", "LeaseLeases")  # The frequent ones; a spare sync is safe.

Sync = Callable[[], Awaitable[None]]


class EtcdServer:
    """Serves one member to clients; with `is_private`, only to this user's.

    `sync` is awaited before a write is acknowledged, for a member that does not sync every write itself.
    """

    def __init__(self, served: ServedMember, *, is_private: bool = False, sync: Sync | None = None) -> None:
        self._served = served
        self._switch = PrivateSwitch if is_private else ProtocolSwitch
        metrics = Metrics(served)
        services = {name: make(served) for name, make in SERVICES.items()}
        self._functions = {
            method.route: metrics.count_calls(method, with_leader_check(served, with_sync(method, function, sync)))
            for method in METHODS
            if (function := getattr(services.get(method.service), function_name(method.name), None)) is not None
        }
        self._grpc = grpc_protocols(self._functions)
        self._gateway = Gateway(served, self._functions, metrics).server()
        self._server: asyncio.Server | None = None
        self._connections: dict[asyncio.BaseTransport, None] = {}

    async def start(self, host: str = LOOPBACK, port: int = 0, context: ssl.SSLContext | None = None) -> int:
        """Starts listening and returns the port. Port 0 selects a free one. Raises OSError on failure."""
        loop = asyncio.get_running_loop()
        self._server = await loop.create_server(self._connect, host, port, ssl=context)
        bound: int = self._server.sockets[0].getsockname()[1]
        return bound

    async def stop(self) -> None:
        """Stops listening and closes all connections."""
        if self._server is not None:
            self._server.close()
        for transport in list(self._connections):
            transport.close()
        await next_turn()  # Let the connections see that they are closed and end their calls.

    def _connect(self) -> ProtocolSwitch:
        return self._switch(self._served, self._grpc, self._gateway, self._connections)


def with_leader_check(served: ServedMember, function: Callable[..., Awaitable[Any]]) -> Callable[..., Awaitable[Any]]:
    """Wraps a service method, so that a call that requires a leader fails immediately without one."""

    async def call(*arguments: Any) -> Any:
        if CALLER.get().requires_leader and not served.leader_id:
            raise MEMBER_WITHOUT_LEADER
        return await function(*arguments)

    return call


def with_sync(
    method: Method, function: Callable[..., Awaitable[Any]], sync: Sync | None
) -> Callable[..., Awaitable[Any]]:
    """Wraps a service method that may write, so that it responds only after `sync`."""
    if sync is None or method.server_streams or method.name in READS:
        return function

    async def call(*arguments: Any) -> Any:
        response = await function(*arguments)
        await sync()
        return response

    return call


PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
REFUSAL = b"HTTP/1.1 403 Forbidden\r\nConnection: close\r\n\r\nthis etcd belongs to another user's cluster\n"

MakeProtocol = Callable[[], asyncio.Protocol]


class ProtocolSwitch(asyncio.Protocol):
    """Detects a connection's protocol and then delegates to it. `connections` tracks the open connections."""

    def __init__(
        self,
        served: ServedMember,
        http2: MakeProtocol,
        http1: MakeProtocol,
        connections: dict[asyncio.BaseTransport, None],
    ) -> None:
        self._served = served
        self._http2 = http2
        self._http1 = http1
        self._connections = connections
        self._first_bytes = b""
        self._transport: asyncio.Transport | None = None
        self._protocol: asyncio.Protocol | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Registers the new connection."""
        assert isinstance(transport, asyncio.Transport), "a connection, not datagrams"
        self._transport = transport
        self._connections[transport] = None

    def data_received(self, data: bytes) -> None:
        """Buffers data until the protocol is known, then forwards it."""
        assert self._transport is not None, "there is a connection"
        if self._protocol is None:
            data = self._first_bytes + data
            self._first_bytes = data[: len(PREFACE)]
            if len(data) < len(PREFACE) and PREFACE.startswith(data):
                return
        is_grpc = self._first_bytes == PREFACE
        if is_grpc and not self._served.is_running:
            self._transport.close()
            return
        if self._protocol is None:
            self._protocol = self._http2() if is_grpc else self._http1()
            self._protocol.connection_made(self._transport)
        self._protocol.data_received(data)

    def eof_received(self) -> bool | None:
        """Forwards the end of the client's data."""
        return None if self._protocol is None else self._protocol.eof_received()

    def pause_writing(self) -> None:
        """Forwards backpressure from a slow client."""
        if self._protocol is not None:
            self._protocol.pause_writing()

    def resume_writing(self) -> None:
        """Forwards the end of backpressure."""
        if self._protocol is not None:
            self._protocol.resume_writing()

    def connection_lost(self, exc: Exception | None) -> None:
        """Unregisters the closed connection."""
        assert self._transport is not None, "there was a connection"
        self._connections.pop(self._transport, None)
        if self._protocol is not None:
            self._protocol.connection_lost(exc)


class PrivateSwitch(ProtocolSwitch):
    """Holds the first data of a connection back until it knows that the client is this user."""

    _is_admitted = False
    _check: asyncio.Task[None]  # The event loop alone does not keep a task alive.

    def data_received(self, data: bytes) -> None:
        """Starts the check, or forwards the data of an admitted client."""
        assert self._transport is not None, "there is a connection"
        if self._is_admitted:
            super().data_received(data)
            return
        self._transport.pause_reading()
        self._check = asyncio.create_task(self._admit_or_refuse(self._transport, data))

    async def _admit_or_refuse(self, transport: asyncio.Transport, data: bytes) -> None:
        ends = [transport.get_extra_info(name) for name in ("peername", "sockname")]
        self._is_admitted = await off_loop(partial(is_this_user, *ends))
        if transport.is_closing():
            return
        if self._is_admitted:
            transport.resume_reading()
            self.data_received(data)
        else:
            transport.write(REFUSAL)
            transport.close()
