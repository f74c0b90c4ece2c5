"""A stream with numbered channels, used by `exec`, `attach`, `port-forward` and logs.

One end belongs to the client, the other to a process in a container. Each end sends frames (a channel and bytes), and
can close its direction to signal the end of its data. The channels are those of the WebSocket subprotocol: 0 stdin, 1
stdout, 2 stderr, 3 error, 4 resize. Channel 3 carries the final Status.

Upstream: k8s.io/apimachinery/pkg/util/remotecommand/constants.go.
"""

import asyncio
from collections import deque
from collections.abc import Callable
from typing import Any, NamedTuple

STDIN, STDOUT, STDERR, ERROR, RESIZE = range(5)
CLOSE = 255  # Protocol v5: the data is the number of the channel to close.
BUFFERED_BYTES_MAX = 1 << 20  # A sender waits while more than this is unread.

Status = dict[str, Any]
SUCCESS: Status = {"metadata": {}, "status": "Success"}


class Frame(NamedTuple):
    """A chunk of data on one channel. A frame on the CLOSE channel closes a channel."""

    channel: int
    data: bytes


class Pipe:
    """One direction of a session."""

    def __init__(self) -> None:
        self._frames: deque[Frame] = deque()
        self._size = 0
        self._closed = False
        self._reader: asyncio.Future[None] | None = None
        self._writer: asyncio.Future[None] | None = None
        self._receive: Callable[[Frame | None], None] | None = None

    @property
    def is_closed(self) -> bool:
        """Whether the pipe is closed for writing."""
        return self._closed

    def put(self, frame: Frame) -> None:
        """Sends a frame; a closed pipe drops it."""
        if self._closed:
            return
        if self._receive is not None:
            self._receive(frame)
            return
        self._frames.append(frame)
        self._size += len(frame.data)
        _wake(self._reader)

    def close(self) -> None:
        """Closes the pipe for writing."""
        if self._closed:
            return
        self._closed = True
        if self._receive is not None:
            self._receive(None)
        _wake(self._reader)
        _wake(self._writer)

    def listen(self, receive: Callable[[Frame | None], None]) -> None:
        """Calls `receive` with the buffered frames, then with each new frame, and with None when the pipe is closed."""
        self._receive = receive
        while self._frames:
            receive(self._frames.popleft())
        self._size = 0
        if self._closed:
            receive(None)

    async def get(self) -> Frame | None:
        """The next frame; None at the end of the stream."""
        while not self._frames:
            if self._closed:
                return None
            self._reader = asyncio.get_running_loop().create_future()
            await self._reader
        frame = self._frames.popleft()
        self._size -= len(frame.data)
        if self._size <= BUFFERED_BYTES_MAX:
            _wake(self._writer)
        return frame

    async def drain(self) -> None:
        """Waits until the reader has made room in the buffer, or has disconnected."""
        while self._size > BUFFERED_BYTES_MAX and not self._closed:
            self._writer = asyncio.get_running_loop().create_future()
            await self._writer


class Session:
    """One end of a stream. `head` is what the peer sent before the data, such as the head of a proxied response."""

    def __init__(self, incoming: Pipe, outgoing: Pipe, head: dict[str, Any] | None = None) -> None:
        self.incoming = incoming
        self.outgoing = outgoing
        self.head = head or {}

    def send(self, channel: int, data: bytes) -> None:
        """Sends bytes on a channel."""
        self.outgoing.put(Frame(channel, data))

    def end_channel(self, channel: int) -> None:
        """Closes one channel, for example at the end of standard input."""
        self.outgoing.put(Frame(CLOSE, bytes((channel,))))

    async def receive(self) -> Frame | None:
        """The next frame; None once the other end has closed the session."""
        return await self.incoming.get()

    def close(self) -> None:
        """Closes both directions; what the other end still sends is dropped."""
        self.outgoing.close()
        self.incoming.close()

    def finish(self) -> None:
        """Ends sending; the other end can still read what was sent."""
        self.outgoing.close()


WrapSession = Callable[[Session], Session]


def session_pair(head: dict[str, Any] | None = None) -> tuple[Session, Session]:
    """The two ends of a new session."""
    there = Pipe()
    back = Pipe()
    return Session(back, there, head), Session(there, back)


def _wake(waiter: asyncio.Future[None] | None) -> None:
    if waiter is not None and not waiter.done():
        waiter.set_result(None)
