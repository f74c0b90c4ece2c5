"""The two port-forward protocols: WebSocket channels and SPDY streams.

The Python and JavaScript clients use WebSocket channels (`forward_ports`), with one connection per port. kubectl uses
SPDY (`Tunnel`), directly or tunneled through a WebSocket, with any number of connections.

Upstream: k8s.io/cri-streaming/pkg/streaming/portforward, k8s.io/apiserver/pkg/util/proxy/streamtunnel.go.
"""

from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from typing import Any

from kubesim.api import json_codec
from kubesim.api.errors import ApiError, BadRequestError
from kubesim.api.session import ERROR, STDIN, STDOUT, Session
from kubesim.apiserver.http.spdy import DATA, PING, RST_STREAM, SYN_STREAM, Framer, SpdyError, SpdyFrame
from kubesim.apiserver.http.spdy_transport import (
    SpdyTransport,
)
from kubesim.apiserver.http.websocket import (
    V4,
    V4_TEXT,
    Channels,
)
from kubesim.sim import Tasks

WEBSOCKET_PROTOCOLS = (V4, V4_TEXT)
PORT_MAX = 65535


def parse_ports(values: Sequence[str]) -> list[int]:
    """Parses the `ports` query parameter. Raises BadRequestError if it is missing or invalid."""
    if not values:
        raise BadRequestError('query parameter "port" is required')
    ports = []
    for word in ",".join(values).split(","):
        if not word.isdecimal() or not 0 < int(word) <= PORT_MAX:
            raise BadRequestError(f'unable to parse "{word}" as a port')
        ports.append(int(word))
    return ports


async def forward_ports(channels: Channels, ports: Sequence[int], connect: Connect) -> None:
    """Forwards ports over WebSocket channels until all are closed or the client disconnects.

    Channel 2n carries the data of the nth port and channel 2n+1 its errors. Each starts with the port number.
    """
    sessions: dict[int, Session] = {}
    try:
        for number, port in enumerate(ports):
            for channel in (2 * number, 2 * number + 1):
                await channels.send(channel, port.to_bytes(2, "little"))
        async with Tasks("port-forward") as tasks:
            for number, port in enumerate(ports):
                try:
                    sessions[number] = await connect(port)
                except ApiError as error:
                    await channels.send(2 * number + 1, error.message.encode())
            copies = [tasks.spawn(copy_to_client(channels, *each), "bring") for each in sessions.items()]
            tasks.spawn(copy_to_pod(channels, sessions), "take")
            for each in copies:
                await each
    except ConnectionError:
        return  # The client has disconnected.
    finally:
        for session in sessions.values():
            session.close()
        await channels.close()


async def copy_to_client(channels: Channels, number: int, session: Session) -> None:
    """Copies a forwarded port's output to the WebSocket until either side closes."""
    with suppress(ConnectionError):
        while (frame := await session.receive()) is not None:
            if frame.channel == STDOUT:
                await channels.send(2 * number, frame.data)
            elif frame.channel == ERROR:
                await channels.send(2 * number + 1, error_text(frame.data))


async def copy_to_pod(channels: Channels, sessions: dict[int, Session]) -> None:
    """Copies the client's data to the forwarded ports, and closes them when the client disconnects."""
    with suppress(ConnectionError):
        while (frame := await channels.receive()) is not None:
            session = sessions.get(frame.channel // 2)
            if session is not None and not frame.channel % 2:
                session.send(STDIN, frame.data)
    for session in sessions.values():
        session.close()


Connect = Callable[[int], Awaitable[Session]]


class ForwardedConnection:
    """One connection to a port: its data and error streams, and its session with the Pod."""

    def __init__(self) -> None:
        self.streams: dict[str, int] = {}
        self.port = 0
        self.session: Session | None = None
        self.waiting: list[SpdyFrame] = []  # Data that arrived before the session was open.


class Tunnel:
    """The server side of a port-forward over SPDY.

    For each connection, the client opens an error stream and a data stream with the headers `streamType`, `port` and
    `requestID`. Once both are open, the server connects to the port.
    """

    def __init__(self, transport: SpdyTransport, connect: Connect, tasks: Tasks) -> None:
        self._transport = transport
        self._connect = connect
        self._tasks = tasks
        self._framer = Framer()
        self._connections: dict[str, ForwardedConnection] = {}  # By requestID.
        self._by_stream: dict[int, ForwardedConnection] = {}

    async def serve(self) -> None:
        """Serves the tunnel until the client disconnects."""
        try:
            while data := await self._transport.receive():
                for frame in self._framer.feed(data):
                    await self._handle_frame(frame)
        except SpdyError:
            pass
        finally:
            for connection in self._connections.values():
                if connection.session is not None:
                    connection.session.close()
            await self._transport.close()

    async def _handle_frame(self, frame: SpdyFrame) -> None:
        if frame.kind == SYN_STREAM:
            await self._open(frame)
        elif frame.kind == PING:
            await self._send(self._framer.ping(frame.stream))
        elif frame.kind == RST_STREAM:
            self._end(self._by_stream.pop(frame.stream, None))
        elif frame.kind == DATA:
            connection = self._by_stream.get(frame.stream)
            if connection is not None and frame.stream == connection.streams.get("data"):
                self._copy_to_pod(connection, frame)

    async def _open(self, frame: SpdyFrame) -> None:
        headers = frame.headers
        connection = self._connections.setdefault(headers.get("requestid", ""), ForwardedConnection())
        connection.streams[headers.get("streamtype", "data")] = frame.stream
        connection.port = int(headers["port"]) if headers.get("port", "").isdigit() else 0
        self._by_stream[frame.stream] = connection
        await self._send(self._framer.reply(frame.stream))
        if len(connection.streams) == 2:
            self._tasks.spawn(self._copy_to_client(headers.get("requestid", ""), connection), "port-forward")

    def _copy_to_pod(self, connection: ForwardedConnection, frame: SpdyFrame) -> None:
        if connection.session is None:
            connection.waiting.append(frame)
            return
        if frame.data:
            connection.session.send(STDIN, frame.data)
        if frame.is_last:
            connection.session.end_channel(STDIN)

    async def _copy_to_client(self, name: str, connection: ForwardedConnection) -> None:
        """Connects to the port, and copies its output to the client."""
        data_stream = connection.streams["data"]
        error_stream = connection.streams["error"]
        try:
            try:
                session = connection.session = await self._connect(connection.port)
            except ApiError as error:
                await self._send(self._framer.data(error_stream, error.message.encode()))
                return
            for early in connection.waiting:
                self._copy_to_pod(connection, early)
            while (frame := await session.receive()) is not None:
                if frame.channel == STDOUT:
                    await self._send(self._framer.data(data_stream, frame.data))
                elif frame.channel == ERROR:
                    await self._send(self._framer.data(error_stream, error_text(frame.data)))
        finally:
            self._end(connection)
            self._connections.pop(name, None)
            for stream in (error_stream, data_stream):
                self._by_stream.pop(stream, None)
                await self._send(self._framer.data(stream, b"", is_last=True))

    def _end(self, connection: ForwardedConnection | None) -> None:
        if connection is not None and connection.session is not None:
            connection.session.close()

    async def _send(self, data: bytes) -> None:
        await self._transport.send(data)


def error_text(data: bytes) -> bytes:
    """Returns the message of a Status, since the error stream carries plain text."""
    if not data.startswith(b"{"):
        return data
    status: dict[str, Any] = json_codec.loads(data)
    return str(status.get("message", "")).encode()
