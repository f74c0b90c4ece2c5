"""Serves the services over gRPC, with one task per call and grpclib for the framing.

A unary method is `async def put(self, request) -> response`. A streaming method is `async def watch(self, requests,
send)`. Both raise `EtcdError` to fail. The JSON gateway calls the same methods.

The server enforces no deadlines and sends no pings, because both would use the loop's virtual time and not the
client's. A client resets the stream itself when its deadline expires.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Awaitable, Callable, Mapping
from contextvars import ContextVar
from typing import Any, NamedTuple

from grpclib.config import Configuration
from grpclib.const import Cardinality, Status
from grpclib.const import Handler as Route
from grpclib.encoding.proto import ProtoCodec
from grpclib.events import _DispatchServerEvents
from grpclib.exceptions import GRPCError
from grpclib.protocol import H2Protocol
from grpclib.server import Handler
from h2.config import H2Configuration
from h2.settings import SettingCodes

from kubesim.etcd.errors import EtcdError
from kubesim.etcd.grpc.errors import UNIMPLEMENTED, error_class
from kubesim.etcd.grpc.messages import METHODS, Method

NO_PINGS = Configuration(_keepalive_time=None).__for_server__()
SERVER_SIDE = H2Configuration(client_side=False, header_encoding="ascii")
STREAMS_MAX = 2**31 - 1
CARDINALITIES = {kind.value: kind for kind in Cardinality}

Functions = Mapping[str, Callable[..., Any]]  # By the route of their method.


class CallHandler(Handler):  # type: ignore[misc]  # grpclib may be missing during type checks.
    """The calls of one connection."""

    def accept(self, stream: Any, headers: Any, release_stream: Any) -> None:
        """Starts a call, without its deadline."""
        super().accept(stream, [pair for pair in headers if pair[0] != "grpc-timeout"], release_stream)


class ServerProtocol(H2Protocol):  # type: ignore[misc]  # grpclib may be missing during type checks.
    """An HTTP/2 connection with any number of concurrent calls. The default of 100 is too low for watches and locks."""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Sends the server's settings."""
        super().connection_made(transport)
        self.connection._connection.update_settings({SettingCodes.MAX_CONCURRENT_STREAMS: STREAMS_MAX})
        self.connection.flush()


class GrpcProtocols:
    """The protocol factory for HTTP/2 connections."""

    def __init__(self, functions: Functions) -> None:
        self._routes = {
            method.route: route(method, functions.get(method.route) or unimplemented(method)) for method in METHODS
        }
        self._codec = ProtoCodec()

    def __call__(self) -> H2Protocol:
        """Creates the protocol for a new connection."""
        calls = CallHandler(self._routes, self._codec, None, _DispatchServerEvents())
        return ServerProtocol(calls, NO_PINGS, SERVER_SIDE)


def unimplemented(method: Method) -> Callable[..., Any]:
    """Returns a handler that fails with Unimplemented."""

    async def refuse(*_: Any) -> None:
        raise error_class(UNIMPLEMENTED, f"kubesim does not implement {method.name}", prefix="")

    return refuse


def route(method: Method, function: Callable[..., Any]) -> Route:
    """Wraps a service method as a grpclib handler."""

    async def call(stream: Any) -> None:
        CALLER.set(caller_of(stream))
        try:
            if method.client_streams or method.server_streams:
                await function(stream, stream.send_message)
            else:
                request = await stream.recv_message()
                await stream.send_message(await function(request))
        except EtcdError as error:
            raise GRPCError(Status(error.code), error.message) from None

    cardinality = CARDINALITIES[(method.client_streams, method.server_streams)]
    return Route(call, cardinality, method.request, method.response)


def caller_of(stream: Any) -> Caller:
    """The caller of a stream: its token and certificate name."""
    metadata = stream.metadata or {}
    token = metadata.get("token") or metadata.get("authorization", "")
    certificate = stream.peer.cert() or {}
    names = [value for part in certificate.get("subject", ()) for key, value in part if key == "commonName"]
    return Caller(str(token), names[0] if names else "", metadata.get("hasleader") == "true")


Send = Callable[[Any], Awaitable[None]]

WORD = re.compile(r"(?<=[a-z])(?=[A-Z])")


class Caller(NamedTuple):
    """The caller's credentials: the token from `Authenticate`, and the common name of its client certificate."""

    token: str = ""
    common_name: str = ""
    requires_leader: bool = False  # The call is to fail if the member has no leader, instead of waiting for one.


ANONYMOUS = Caller()
CALLER: ContextVar[Caller] = ContextVar("caller", default=ANONYMOUS)


def code_name(error: EtcdError) -> str:
    """The gRPC code of an error in Go's spelling: InvalidArgument."""
    name: str = Status(error.code).name
    return name.title().replace("_", "")


def function_name(method: str) -> str:
    """Converts a method name to snake case: LeaseGrant becomes `lease_grant`."""
    return WORD.sub("_", method).lower()
