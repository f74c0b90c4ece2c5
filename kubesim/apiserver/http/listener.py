"""The listening socket: accepts connections, performs TLS handshakes, and disconnects clients that stop reading.

asyncio's server measures the handshake timeout in loop time, which here runs at any speed or is paused. This module
therefore accepts connections itself and times them in real seconds. Go's server has similar limits: about half a minute
for a handshake, and a limit on unread responses.
Upstream: k8s.io/apiserver/pkg/server/secure_serving.go.
"""

import asyncio
import errno
import socket
import ssl
from collections.abc import Callable, Iterable
from contextlib import suppress

import msgspec

from kubesim.sim import Tasks
from kubesim.sim.tasks import settle
from kubesim.sim.wall_timers import WallTimers

HANDSHAKE_SECONDS = 32.0
TURN_SECONDS = 0.05
# Effectively disables a timeout that is measured in virtual time.
NO_TIMEOUT_SECONDS = 1e9
BACKLOG = 1024
WRITE_BUFFER_BYTES_MAX = 64 * 1024
READ_BUFFER_BYTES = 16 * 1024
RESOURCE_ERRORS = (errno.EMFILE, errno.ENFILE, errno.ENOBUFS, errno.ENOMEM)
ACCEPT_RETRY_SECONDS = 1.0
CHECK_SECONDS = 5.0
STUCK_CHECKS_MAX = 12  # A minute.

MakeProtocol = Callable[[], asyncio.Protocol]


class Listener:
    """Accepts the connections of one socket."""

    def __init__(self, loop: asyncio.AbstractEventLoop, timers: WallTimers, make_protocol: MakeProtocol) -> None:
        self._loop = loop
        self._timers = timers
        self._make_protocol = make_protocol
        self._context: ssl.SSLContext | None = None
        self._socket: socket.socket | None = None
        self._tasks = Tasks("listener")

    def open(self, host: str, port: int, context: ssl.SSLContext | None) -> int:
        """Starts listening and returns the port. Raises OSError if the socket cannot be bound."""
        self._context = context
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        self._socket = socket.create_server((host, port), family=family, backlog=BACKLOG)
        self._socket.setblocking(False)
        self._tasks.spawn(self._accept(self._socket), "accept")
        bound: int = self._socket.getsockname()[1]
        return bound

    async def close(self) -> None:
        """Stops listening, and cancels handshakes in progress."""
        if self._socket is not None:
            self._loop.remove_reader(self._socket)  # Otherwise one more connection could be accepted and dropped.
        await self._tasks.stop()
        if self._socket is not None:
            self._socket.close()
            self._socket = None

    async def _accept(self, listening: socket.socket) -> None:
        while True:
            try:
                accepted, _ = await self._loop.sock_accept(listening)
            except ConnectionError:
                continue  # The client disconnected before it was accepted.
            except OSError as error:
                if error.errno not in RESOURCE_ERRORS:
                    raise
                await self._sleep_real_time(ACCEPT_RETRY_SECONDS)
                continue
            await self._wait_for_handshake(self._tasks.spawn(self._handshake(accepted), "greet"))

    async def _wait_for_handshake(self, handshake: asyncio.Task[None]) -> None:
        """Serializes handshakes, since each costs a millisecond. A slow client delays the others only briefly."""
        done = self._loop.create_future()
        timer = self._timers.call_later(TURN_SECONDS, settle, done)
        handshake.add_done_callback(lambda _: settle(done))
        try:
            await done
        finally:
            timer.cancel()

    async def _handshake(self, accepted: socket.socket) -> None:
        """Performs the handshake. Closes the connection if it fails or times out."""
        task = asyncio.current_task()
        assert task is not None, "this is a task"
        timeout = self._timers.call_later(HANDSHAKE_SECONDS, task.cancel)
        seconds = None if self._context is None else NO_TIMEOUT_SECONDS
        try:
            accepted.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            transport, _ = await self._loop.connect_accepted_socket(
                self._make_protocol,
                accepted,
                ssl=self._context,
                ssl_handshake_timeout=seconds,
                ssl_shutdown_timeout=seconds,
            )
            transport.set_write_buffer_limits(WRITE_BUFFER_BYTES_MAX)
            shrink_tls_buffer(transport)
        except OSError:  # Includes ssl.SSLError.
            accepted.close()
        except asyncio.CancelledError:
            accepted.close()
            raise
        finally:
            timeout.cancel()

    async def _sleep_real_time(self, seconds: float) -> None:
        done = self._loop.create_future()
        timer = self._timers.call_later(seconds, done.set_result, None)
        try:
            await done
        finally:
            timer.cancel()


def shrink_tls_buffer(transport: asyncio.Transport) -> None:
    """Shrinks asyncio's 256 KiB TLS read buffer, which adds up over a thousand idle watches.

    This uses private attributes. If CPython renames them, it has no effect.
    """
    protocol = getattr(transport, "_ssl_protocol", None)
    if protocol is not None and hasattr(protocol, "_ssl_buffer_view"):
        protocol.max_size = READ_BUFFER_BYTES
        protocol._ssl_buffer = bytearray(READ_BUFFER_BYTES)
        protocol._ssl_buffer_view = memoryview(protocol._ssl_buffer)


def below_tls(transport: asyncio.Transport) -> asyncio.Transport | None:
    """Returns the socket transport under a TLS transport, or None without TLS."""
    return getattr(getattr(transport, "_ssl_protocol", None), "_transport", None)


def unsent_bytes(transport: asyncio.Transport) -> int:
    """Returns the number of buffered bytes, including the encrypted ones in the transport under TLS."""
    if getattr(transport, "_ssl_protocol", transport) is None:  # asyncio detaches a TLS transport that is closed twice.
        return 0
    below = below_tls(transport)
    return transport.get_write_buffer_size() + (0 if below is None else below.get_write_buffer_size())


class WriteBacklog(msgspec.Struct, frozen=True):
    """A transport's unsent bytes at the last check, and for how many checks that number has not changed."""

    unsent_bytes: int
    checks: int


class SlowReaders:
    """Disconnects clients that have read nothing of a pending response for a minute.

    `transports` returns the open connections.
    """

    def __init__(self, timers: WallTimers, transports: Callable[[], Iterable[asyncio.Transport]]) -> None:
        self._timers = timers
        self._transports = transports
        self._seen: dict[asyncio.Transport, WriteBacklog] = {}

    def start(self) -> None:
        """Starts checking periodically, in real time, until the timers are stopped."""
        self._timers.call_later(CHECK_SECONDS, self._check_and_reschedule)

    def check(self) -> None:
        """Checks all connections once."""
        seen: dict[asyncio.Transport, WriteBacklog] = {}
        for transport in self._transports():
            unsent = unsent_bytes(transport)
            if not unsent:
                continue
            before = self._seen.get(transport)
            checks = before.checks + 1 if before is not None and before.unsent_bytes == unsent else 1
            if checks > STUCK_CHECKS_MAX:
                with suppress(OSError):
                    transport.abort()
            else:
                seen[transport] = WriteBacklog(unsent, checks)
        self._seen = seen

    def _check_and_reschedule(self) -> None:
        self.start()
        self.check()
