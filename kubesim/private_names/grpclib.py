"""The private names of grpclib, for etcd's gRPC API.

grpclib's public server cannot share its port with the JSON gateway, and its deadlines and pings would use virtual time.
"""

import asyncio
from collections.abc import Callable, Mapping
from typing import Any

from kubesim.private_names import needed_to

STREAMS_MAX = 2**31 - 1  # The default of 100 concurrent calls is too low for watches and locks.


def protocol_factory(routes: Mapping[str, Any]) -> Callable[[], asyncio.Protocol]:
    """A function that creates the protocol of a new HTTP/2 connection. It has no deadlines, and sends no pings."""
    with needed_to("serve etcd's gRPC API", "grpclib"):
        from grpclib.config import Configuration
        from grpclib.encoding.proto import ProtoCodec
        from grpclib.events import _DispatchServerEvents
        from grpclib.protocol import H2Protocol
        from grpclib.server import Handler
        from h2.config import H2Configuration
        from h2.settings import SettingCodes

        class CallHandler(Handler):  # type: ignore[misc]  # grpclib may be missing during type checks.
            def accept(self, stream: Any, headers: Any, release_stream: Any) -> None:
                super().accept(stream, [pair for pair in headers if pair[0] != "grpc-timeout"], release_stream)

        class ServerProtocol(H2Protocol):  # type: ignore[misc]
            def connection_made(self, transport: asyncio.BaseTransport) -> None:
                super().connection_made(transport)
                with needed_to("serve etcd's gRPC API", "grpclib"):
                    self.connection._connection.update_settings({SettingCodes.MAX_CONCURRENT_STREAMS: STREAMS_MAX})
                    self.connection.flush()

        codec = ProtoCodec()
        no_pings = Configuration(_keepalive_time=None).__for_server__()
        server_side = H2Configuration(client_side=False, header_encoding="ascii")

    def create() -> asyncio.Protocol:
        return ServerProtocol(CallHandler(routes, codec, None, _DispatchServerEvents()), no_pings, server_side)

    return create
