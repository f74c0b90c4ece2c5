"""Serves the services over gRPC, with one task per call and grpclib for the framing.

A unary method is `async def put(self, request) -> response`. A streaming method is `async def watch(self, requests,
send)`. Both raise `EtcdError` to fail. The JSON gateway calls the same methods.

The server enforces no deadlines and sends no pings, because both would use the loop's virtual time and not the
client's. A client resets the stream itself when its deadline expires.
"""

import asyncio
import re
from collections.abc import Awaitable, Callable, Mapping
from contextvars import ContextVar
from typing import Any, NamedTuple

from grpclib.const import Cardinality, Status
from grpclib.const import Handler as Route
from grpclib.exceptions import GRPCError

from kubesim.etcd.errors import EtcdError
from kubesim.etcd.grpc.errors import UNIMPLEMENTED, error_class
from kubesim.etcd.grpc.messages import METHODS, Method
from kubesim.private_names.grpclib import protocol_factory

CARDINALITIES = {kind.value: kind for kind in Cardinality}

Functions = Mapping[str, Callable[..., Any]]  # By the route of their method.


def grpc_protocols(functions: Functions) -> Callable[[], asyncio.Protocol]:
    """The protocol factory for HTTP/2 connections."""
    return protocol_factory(
        {method.route: route(method, functions.get(method.route) or unimplemented(method)) for method in METHODS}
    )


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
