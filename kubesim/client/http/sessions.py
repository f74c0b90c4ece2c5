"""Streaming sessions over HTTP: logs, exec, attach and port-forward.

A log is a byte stream. Exec and attach are WebSockets in which the first byte of a message is the channel. Port-forward
uses one WebSocket per connection.

Upstream: k8s.io/client-go/tools/remotecommand/websocket.go. Left out: the proxy subresource, WebSocket pings.
"""

from typing import Protocol

import aiohttp
from multidict import CIMultiDict
from yarl import URL

from kubesim.api.errors import MethodNotSupportedError, TransportError
from kubesim.api.http_answers import error_of
from kubesim.api.http_requests import HttpRequest, path_of, session_query
from kubesim.api.session import CLOSE, ERROR, STDOUT, Frame, Session, session_pair
from kubesim.api.wire import Request
from kubesim.client.http.streams import close_stream
from kubesim.sim import Tasks

PROTOCOLS = ("v5.channel.k8s.io", "v4.channel.k8s.io")
MESSAGE_BYTES_MAX = 4 << 20


class SessionTransport(Protocol):
    """The part of the HTTP transport that a session needs."""

    proxy: str | None
    server_hostname: str | None

    async def headers(self, given: dict[str, str]) -> CIMultiDict[str]:
        """A request's headers."""
        ...

    def url(self, path: str, query: list[tuple[str, str]]) -> URL:
        """The URL of a path."""
        ...

    async def stream(self, http: HttpRequest) -> aiohttp.ClientResponse:
        """Sends a request and returns a streaming response."""
        ...


async def connect(transport: SessionTransport, pool: aiohttp.ClientSession, tasks: Tasks, request: Request) -> Session:
    """Connects to a process in a container, or to its log. The data is copied by tasks in `tasks`."""
    agent = {"User-Agent": request.user_agent}
    forwards = request.subresource == "portforward"
    query = [("ports", str(request.body["port"]))] if forwards else session_query(request.body)
    ours, theirs = session_pair()
    if request.subresource == "log":
        response = await transport.stream(HttpRequest("GET", path_of(request), query, agent, None))
        tasks.spawn(copy_log(response, theirs), "log")
        return ours
    if request.subresource not in ("exec", "attach", "portforward"):
        raise MethodNotSupportedError(f"{request.subresource} is not supported on an external cluster")
    headers = await transport.headers(agent)
    try:
        socket = await pool.ws_connect(
            transport.url(path_of(request), query),
            protocols=PROTOCOLS,
            headers=headers,
            max_msg_size=MESSAGE_BYTES_MAX,
            proxy=transport.proxy,
            server_hostname=transport.server_hostname,
        )
    except aiohttp.WSServerHandshakeError as error:
        # aiohttp discards the body of a failed handshake. Repeat it without the upgrade to get the error.
        await transport.stream(HttpRequest("GET", path_of(request), query, agent, None))
        raise error_of(error.status, b"") from None
    except (aiohttp.ClientError, TimeoutError, OSError) as error:
        raise TransportError(f"cannot open a session to {request.name}: {error}", definite=False) from None
    tasks.spawn((receive_port_data if forwards else receive_output)(socket, theirs), "session")
    tasks.spawn(send_input(socket, theirs), "session")
    return ours


async def copy_log(response: aiohttp.ClientResponse, session: Session) -> None:
    """Copies a log to the session until the log ends or the session is closed."""

    def stop_when_closed(frame: Frame | None) -> None:
        if frame is None:
            close_stream(response)

    session.incoming.listen(stop_when_closed)
    try:
        while data := await response.content.readany():
            session.send(STDOUT, data)
            await session.outgoing.drain()
    except aiohttp.ClientError, TimeoutError, OSError:
        return  # A broken connection ends the log.
    finally:
        session.finish()
        close_stream(response)


async def receive_output(socket: aiohttp.ClientWebSocketResponse, session: Session) -> None:
    """Receives the output of the process."""
    try:
        async for message in socket:
            if message.type is aiohttp.WSMsgType.BINARY and message.data:
                session.send(message.data[0], message.data[1:])
    except aiohttp.ClientError, OSError:
        return
    finally:
        session.close()


async def receive_port_data(socket: aiohttp.ClientWebSocketResponse, session: Session) -> None:
    """Receives port-forward data (channel 0) and errors (channel 1). Each channel starts with the port number."""
    begun: set[int] = set()
    try:
        async for message in socket:
            if message.type is aiohttp.WSMsgType.BINARY and message.data:
                channel = message.data[0]
                if data := message.data[1 if channel in begun else 3 :]:
                    session.send(ERROR if channel else STDOUT, data)
                begun.add(channel)
    except aiohttp.ClientError, OSError:
        return
    finally:
        session.close()


async def send_input(socket: aiohttp.ClientWebSocketResponse, session: Session) -> None:
    """Sends input to the process, until the session is closed or the process has ended."""
    while (frame := await session.receive()) is not None:
        if frame.channel == CLOSE and socket.protocol != PROTOCOLS[0]:
            continue  # v4 cannot close a single channel.
        try:
            await socket.send_bytes(bytes((frame.channel,)) + frame.data)
        except aiohttp.ClientError, OSError:
            return
    await socket.close()
