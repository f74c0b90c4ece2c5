"""The WebSocket protocols for `kubectl exec`, `attach` and logs.

A message is one byte for the channel followed by data. v5.channel.k8s.io adds a message that closes a channel. Older
subprotocols are supported too: those before v4 report the result as plain text instead of a Status, and the base64
variants send text with a digit for the channel.
Upstream: k8s.io/apiserver/pkg/util/proxy/{streamtranslator,websocket}.go, k8s.io/cri-streaming, k8s.io/streaming.
"""

import base64
import binascii
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from aiohttp import WSMsgType, web

from kubesim.api import json_codec
from kubesim.api.session import CLOSE, ERROR, STDERR, STDIN, STDOUT, Frame, Session
from kubesim.sim import Tasks

V5 = "v5.channel.k8s.io"
V4 = "v4.channel.k8s.io"
V4_TEXT = "v4.base64.channel.k8s.io"
SESSIONS = (V5, V4, V4_TEXT, "channel.k8s.io", "base64.channel.k8s.io")
LOGS = ("binary.k8s.io", "base64.binary.k8s.io")
MESSAGE_BYTES_MAX = 4 << 20
EXIT_CODE = "NonZeroExitCode"


def wants_websocket(http: web.BaseRequest) -> bool:
    """Whether a request asks for an upgrade to WebSocket."""
    return http.method == "GET" and http.headers.get("Upgrade", "").lower() == "websocket"


def offered_protocols(http: web.BaseRequest) -> list[str]:
    """Returns the subprotocols that the client offers."""
    return [name.strip() for name in http.headers.get("Sec-WebSocket-Protocol", "").split(",") if name.strip()]


async def upgrade(http: web.BaseRequest, protocols: tuple[str, ...]) -> web.WebSocketResponse:
    """Upgrades the connection to a WebSocket with one of the subprotocols."""
    socket = web.WebSocketResponse(protocols=protocols, compress=False, max_msg_size=MESSAGE_BYTES_MAX)
    await socket.prepare(http)
    return socket


class Channels:
    """Multiplexes numbered channels over a WebSocket."""

    def __init__(self, socket: web.WebSocketResponse) -> None:
        self._socket = socket
        self.protocol = socket.ws_protocol or ""
        self._is_text = "base64" in self.protocol

    async def send(self, channel: int, data: bytes) -> None:
        """Sends one message."""
        if self._is_text:
            await self._socket.send_str(f"{channel}{base64.b64encode(data).decode()}")
        else:
            await self._socket.send_bytes(bytes((channel,)) + data)

    async def receive(self) -> Frame | None:
        """Returns the next non-empty message, or None once the client has disconnected."""
        async for message in self._socket:
            if message.type not in (WSMsgType.BINARY, WSMsgType.TEXT):
                break
            data = message.data if isinstance(message.data, bytes) else message.data.encode()
            if not data:
                continue
            if not self._is_text:
                return Frame(data[0], data[1:])
            with suppress(binascii.Error):
                return Frame(data[0] - ord("0"), base64.b64decode(data[1:]))
        return None

    async def close(self) -> None:
        """Closes the WebSocket."""
        if not self._socket.closed:
            await self._socket.close()


async def serve_session(channels: Channels, session: Session, options: dict[str, Any], tasks: Tasks) -> None:
    """Copies between a session and a WebSocket until the session ends or the client disconnects."""
    reading = tasks.spawn(_read(channels, session), "websocket")
    try:
        await channels.send(_first_output_channel(options), b"")  # An empty message signals that the session is open.
        while (frame := await session.receive()) is not None:
            data = final_status(frame.data, channels.protocol) if frame.channel == ERROR else frame.data
            if data or frame.channel != ERROR:
                await channels.send(frame.channel, data)
    except ConnectionError:
        pass  # The client has disconnected.
    finally:
        session.close()
        try:
            await channels.close()
        finally:
            reading.cancel()


def _first_output_channel(options: dict[str, Any]) -> int:
    if options.get("stdout"):
        return STDOUT
    return STDERR if options.get("stderr") else ERROR


async def _read(channels: Channels, session: Session) -> None:
    """Copies the client's messages to the session."""
    try:
        while (frame := await channels.receive()) is not None:
            if frame.channel == CLOSE:
                session.end_channel(frame.data[0] if frame.data else STDIN)
            else:
                session.send(frame.channel, frame.data)
    except ConnectionError:
        pass
    finally:
        session.close()


async def discard_messages(socket: web.WebSocketResponse, on_disconnect: Callable[[], None]) -> None:
    """Discards the client's messages until it disconnects. aiohttp answers pings only while the socket is read."""
    with suppress(ConnectionError):
        async for _ in socket:
            pass
    on_disconnect()


async def serve_log(socket: web.WebSocketResponse, session: Session, tasks: Tasks) -> None:
    """Streams a log. An initial empty message signals that the connection is open."""
    is_text = socket.ws_protocol == LOGS[1]
    reading = tasks.spawn(discard_messages(socket, session.close), "websocket")
    data = b""
    with suppress(ConnectionError):
        while True:
            await (socket.send_str(base64.b64encode(data).decode()) if is_text else socket.send_bytes(data))
            if (frame := await session.receive()) is None:
                break
            data = frame.data
        await socket.close()
    reading.cancel()


def final_status(data: bytes, protocol: str) -> bytes:
    """Converts the kubelet's final Status to the form that the client's subprotocol uses."""
    if protocol == V5:
        return translate_status(data)
    if protocol in (V4, V4_TEXT):
        return data
    status: dict[str, Any] = json_codec.loads(data)
    return b"" if status.get("status") == "Success" else str(status.get("message", "")).encode()


def translate_status(data: bytes) -> bytes:
    """Rewrites the kubelet's final Status as upstream's WebSocket-to-SPDY stream translator does."""
    status: dict[str, Any] = json_codec.loads(data)
    if status.get("status") == "Success":
        return json_codec.dumps({"metadata": {}, "status": "Success"})
    if status.get("reason") == EXIT_CODE:
        code = status["details"]["causes"][0]["message"]
        message = f"command terminated with non-zero exit code: command terminated with exit code {code}"
        return json_codec.dumps({**status, "message": message})
    if "apiVersion" in status:
        return data  # The API server created this Status itself.
    message = f"Internal error occurred: {status['message']}"
    return json_codec.dumps({**status, "message": message, "details": {"causes": [{"message": status["message"]}]}})
