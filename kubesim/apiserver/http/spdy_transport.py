"""The transports under SPDY: WebSocket messages, or the raw connection after an HTTP upgrade.

Upstream: k8s.io/streaming/pkg/httpstream/spdy/upgrade.go, k8s.io/apiserver/pkg/util/proxy/streamtunnel.go.
"""

import asyncio
from contextlib import suppress
from typing import Protocol

from aiohttp import WSMsgType, web

READ_BYTES = 64 << 10
PROTOCOL_HEADER = "X-Stream-Protocol-Version"


class SpdyTransport(Protocol):
    """A byte stream to a client. Data sent after the client has disconnected is discarded."""

    async def receive(self) -> bytes:
        """Returns the next bytes from the client, or b"" once it has disconnected."""
        ...

    async def send(self, data: bytes) -> None:
        """Sends bytes to the client."""
        ...

    async def close(self) -> None:
        """Closes the connection."""
        ...


class WebSocketTransport:
    """Tunnels the bytes in binary WebSocket messages."""

    def __init__(self, socket: web.WebSocketResponse) -> None:
        self._socket = socket

    async def receive(self) -> bytes:
        """Returns the next non-empty message."""
        with suppress(ConnectionError):
            while (message := await self._socket.receive()).type is WSMsgType.BINARY:
                if message.data:
                    return bytes(message.data)
        return b""

    async def send(self, data: bytes) -> None:
        """Sends one message."""
        if not self._socket.closed:
            with suppress(ConnectionError):
                await self._socket.send_bytes(data)

    async def close(self) -> None:
        """Closes the WebSocket."""
        if not self._socket.closed:
            await self._socket.close()


class RawTransport(asyncio.StreamReaderProtocol):
    """Takes over a TCP connection from aiohttp, and returns it to aiohttp on close."""

    def __init__(self, transport: asyncio.Transport) -> None:
        loop = asyncio.get_running_loop()
        self._reader = asyncio.StreamReader(READ_BYTES, loop)
        super().__init__(self._reader, loop=loop)
        self._http = transport.get_protocol()
        self._is_gone = False  # The client has disconnected.
        self._is_closed = False
        transport.set_protocol(self)
        self.connection_made(transport)
        self._raw = transport
        self._writer = asyncio.StreamWriter(transport, self, self._reader, loop)

    def connection_lost(self, exc: Exception | None) -> None:
        """Records that the client has disconnected."""
        self._is_gone = True
        super().connection_lost(exc)

    async def receive(self) -> bytes:
        """Returns the next bytes from the connection."""
        try:
            return await self._reader.read(READ_BYTES)
        except OSError:
            return b""

    async def send(self, data: bytes) -> None:
        """Sends bytes, and waits while the write buffer is full."""
        if self._is_gone or self._is_closed:
            return
        self._writer.write(data)
        with suppress(OSError):
            await self._writer.drain()

    async def close(self) -> None:
        """Closes the connection and notifies aiohttp."""
        if self._is_closed:
            return
        self._is_closed = True
        if self._is_gone:
            self._http.connection_lost(None)
        else:
            self._raw.set_protocol(self._http)
            self._raw.close()


def wants_spdy(http: web.BaseRequest) -> bool:
    """Whether a request asks for an upgrade to SPDY."""
    return http.headers.get("Upgrade", "").lower() == "spdy/3.1"


async def upgrade_to_spdy(http: web.BaseRequest, protocol: str) -> tuple[web.StreamResponse, RawTransport]:
    """Sends 101 Switching Protocols, and takes over the connection."""
    headers = {"Connection": "Upgrade", "Upgrade": "SPDY/3.1", PROTOCOL_HEADER: protocol}
    response = web.StreamResponse(status=101, headers=headers)
    await response.prepare(http)
    transport = http.transport
    if transport is None:
        raise ConnectionResetError("the client has disconnected")
    return response, RawTransport(transport)
