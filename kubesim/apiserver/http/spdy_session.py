"""exec and attach over SPDY, as used by kubectl before 1.31.

The client opens one stream each for stdin, stdout, stderr, error and resize. The session starts once all required
streams are open. The error stream reports the result as a Status.

Left out: protocols before v4.channel.k8s.io.
Upstream: k8s.io/cri-streaming/pkg/streaming/remotecommand/httpstream.go.
"""

from typing import Any

from kubesim.api.session import ERROR, RESIZE, STDERR, STDIN, STDOUT, Session
from kubesim.apiserver.http.spdy import DATA, PING, SYN_STREAM, Framer, SpdyError, SpdyFrame
from kubesim.apiserver.http.spdy_transport import (
    SpdyTransport,
)
from kubesim.sim import Tasks

CHANNELS = {"stdin": STDIN, "stdout": STDOUT, "stderr": STDERR, "error": ERROR, "resize": RESIZE}


class SpdySession:
    """The server side of one exec or attach session."""

    def __init__(self, transport: SpdyTransport, session: Session, options: dict[str, Any], tasks: Tasks) -> None:
        self._transport = transport
        self._session = session
        self._tasks = tasks
        self._framer = Framer()
        self._streams: dict[int, int] = {}  # Channel → SPDY stream ID.
        is_terminal = bool(options.get("tty"))
        wanted = {
            STDIN: options.get("stdin"),
            STDOUT: options.get("stdout"),
            RESIZE: is_terminal,
            ERROR: True,
            STDERR: options.get("stderr") and not is_terminal,
        }
        self._missing = {channel for channel, is_wanted in wanted.items() if is_wanted}

    async def serve(self) -> None:
        """Serves the session until the process exits or the client disconnects."""
        try:
            while self._missing:
                if not await self._read_frames():
                    return
            reading = self._tasks.spawn(self._read(), "spdy")
            try:
                while (frame := await self._session.receive()) is not None:
                    if (stream := self._streams.get(frame.channel)) is not None:
                        await self._transport.send(self._framer.data(stream, frame.data))
                for stream in self._streams.values():
                    await self._transport.send(self._framer.data(stream, b"", is_last=True))
            finally:
                reading.cancel()
        finally:
            self._session.close()
            await self._transport.close()

    async def _read(self) -> None:
        while await self._read_frames():
            pass
        self._session.close()

    async def _read_frames(self) -> bool:
        """Reads and handles the next frames. Returns whether the client is still connected."""
        data = await self._transport.receive()
        try:
            for frame in self._framer.feed(data):
                await self._handle_frame(frame)
        except SpdyError:
            return False
        return bool(data)

    async def _handle_frame(self, frame: SpdyFrame) -> None:
        if frame.kind == PING:
            await self._transport.send(self._framer.ping(frame.stream))
        elif frame.kind == SYN_STREAM:
            channel = CHANNELS.get(frame.headers.get("streamtype", ""))
            if channel is not None:
                self._streams[channel] = frame.stream
                self._missing.discard(channel)
            await self._transport.send(self._framer.reply(frame.stream))
        elif frame.kind == DATA:
            channel = next((each for each, stream in self._streams.items() if stream == frame.stream), None)
            if channel not in (STDIN, RESIZE):
                return
            if frame.data:
                self._session.send(channel, frame.data)
            if frame.is_last and channel == STDIN:
                self._session.end_channel(STDIN)
