"""Loopback ports of the cluster's process, whose connections are relayed to sessions."""

import asyncio
import socket
import struct
from collections.abc import Callable, Coroutine
from contextlib import closing, suppress
from functools import partial
from typing import NamedTuple

from kubesim.api.session import ERROR, STDERR, STDIN, STDOUT, Session, session_pair
from kubesim.apiserver.http.listener import Listener
from kubesim.apiserver.http.server import LOOPBACK
from kubesim.sim import Tasks
from kubesim.sim.wall_timers import WallTimers

READ_BYTES = 64 << 10
NO_LINGER = struct.pack("ii", 1, 0)  # With this option, closing a socket sends a reset.

# Serves one connection. The channel stderr has the reason of a failure; the channel error also resets the connection.
Serve = Callable[[Session], Coroutine[None, None, None]]


class LocalPort(NamedTuple):
    """A listening socket and its number."""

    listener: Listener
    number: int

    @property
    def url(self) -> str:
        """`http://127.0.0.1:30080`."""
        return f"http://{LOOPBACK}:{self.number}"


class PortRelay:
    """Opens ports and relays their connections. `log` gets the reasons of failed connections."""

    def __init__(self, loop: asyncio.AbstractEventLoop, log: Callable[..., None]) -> None:
        self.timers = WallTimers(loop)
        self._loop = loop
        self._log = log
        self._connections = Tasks("local-ports")

    def open(self, number: int, service: str, serve: Serve) -> LocalPort:
        """Opens a port for a Service, or any free port for 0. Raises OSError if that fails."""
        listener = Listener(self._loop, self.timers, partial(self._protocol, service, serve))
        return LocalPort(listener, listener.open(LOOPBACK, number, None))

    async def stop(self) -> None:
        """Closes all connections. The caller closes the ports first."""
        await self._connections.stop()
        self.timers.stop()

    def _protocol(self, service: str, serve: Serve) -> asyncio.Protocol:
        def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            self._connections.spawn(self._relay(service, serve, reader, writer), "relay")

        return asyncio.StreamReaderProtocol(asyncio.StreamReader(), accept)

    async def _relay(
        self, service: str, serve: Serve, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        """Copies the bytes of one connection in both directions."""
        client, server = session_pair()
        with closing(writer):
            async with Tasks(f"local-port/{service}") as tasks:
                tasks.spawn(_send_request(reader, client), "request")
                tasks.spawn(serve(server), "connection")
                while (frame := await client.receive()) is not None:
                    if frame.channel == STDOUT:
                        writer.write(frame.data)
                    elif frame.channel in (STDERR, ERROR):
                        self._log("service_connection_failed", service=service, reason=frame.data.decode())
                    if frame.channel == ERROR:
                        _reset(writer)
                        return


async def _send_request(reader: asyncio.StreamReader, session: Session) -> None:
    with suppress(OSError):
        while data := await reader.read(READ_BYTES):
            session.send(STDIN, data)
            await session.outgoing.drain()
    session.finish()


def _reset(writer: asyncio.StreamWriter) -> None:
    with suppress(OSError):  # The client may have disconnected.
        writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, NO_LINGER)
    writer.transport.abort()
