"""Exec and attach over SPDY, for a kubelet whose WebSocket cannot signal the end of standard input.

Only v5 of the WebSocket protocol can, and container runtimes use v4. Without that, `kubectl exec -i -- cat` and
`kubectl cp` never end. In SPDY each channel is a stream that is closed on its own. Upstream:
k8s.io/apiserver/pkg/util/proxy/streamtranslator.go, k8s.io/client-go/tools/remotecommand/v4.go.
"""

import asyncio
import re
from collections.abc import Mapping
from contextlib import suppress

from kubesim.api.session import CLOSE, ERROR, RESIZE, STDERR, STDIN, STDOUT, Session
from kubesim.api.wire import KubeletError
from kubesim.apiserver.http.spdy import DATA, PING, SYN_REPLY, Framer, SpdyError
from kubesim.apiserver.http.spdy_transport import PROTOCOL_HEADER, READ_BYTES

REFUSAL_BYTES_MAX = 4096
STREAM_TYPES = {ERROR: "error", STDIN: "stdin", STDOUT: "stdout", STDERR: "stderr", RESIZE: "resize"}


class SpdyStreams:
    """One connection to a kubelet, with a stream for each channel of a session."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, session: Session) -> None:
        self._reader = reader
        self._writer = writer
        self._session = session
        self._framer = Framer()
        self._streams: dict[int, int] = {}  # By channel.
        self._unanswered: set[int] = set()

    async def open(self, host: str, target: str, options: Mapping[str, object]) -> None:
        """Upgrades from HTTP and opens the streams in `options`. Raises KubeletError if the kubelet refuses."""
        self._writer.write(
            f"POST {target} HTTP/1.1\r\nHost: {host}\r\nConnection: Upgrade\r\nUpgrade: SPDY/3.1\r\n"
            f"{PROTOCOL_HEADER}: v4.channel.k8s.io\r\nContent-Length: 0\r\n\r\n".encode()
        )
        await self._expect_upgrade()
        wanted = {**options, "error": True, "resize": options.get("tty")}
        if options.get("tty"):
            wanted["stderr"] = False  # A TTY merges stdout and stderr.
        for channel, name in STREAM_TYPES.items():
            if wanted.get(name):
                self._streams[channel] = stream = 2 * len(self._streams) + 1  # Client stream IDs are odd.
                self._unanswered.add(stream)
                self._writer.write(self._framer.open(stream, {"streamtype": name}))
        while self._unanswered:  # The server drops data on a stream that it has not accepted yet.
            if not await self._read_frames():
                raise ConnectionResetError("the kubelet closed the connection")

    async def _expect_upgrade(self) -> None:
        try:
            head = await self._reader.readuntil(b"\r\n\r\n")
            status = re.match(rb"HTTP/1\.\d (\d{3})", head)
            if status is not None and status[1] == b"101":
                return
            length = re.search(rb"(?i)\ncontent-length: *(\d{1,9})", head)
            words = await self._reader.readexactly(min(int(length[1]), REFUSAL_BYTES_MAX) if length else 0)
        except asyncio.IncompleteReadError, asyncio.LimitOverrunError:
            raise ConnectionResetError("the kubelet closed the connection") from None
        code = int(status[1]) if status is not None else 500
        raise KubeletError(code, words.decode(errors="replace").strip() or f"the kubelet returned {code}")

    async def ingest(self) -> None:
        """Receives the output of the process, until it has ended."""
        with suppress(OSError):
            while await self._read_frames():
                await self._session.outgoing.drain()
        self._session.close()

    async def _read_frames(self) -> bool:
        """Handles the next bytes. Returns False at the end of the connection, or if they are not valid SPDY."""
        data = await self._reader.read(READ_BYTES)
        channels = {stream: at for at, stream in self._streams.items()}
        try:
            for frame in self._framer.feed(data):
                if frame.kind == SYN_REPLY:
                    self._unanswered.discard(frame.stream)
                elif frame.kind == PING:
                    self._writer.write(self._framer.ping(frame.stream))
                elif frame.kind == DATA and frame.data and frame.stream in channels:
                    self._session.send(channels[frame.stream], frame.data)
        except SpdyError:
            return False
        return bool(data)

    async def say(self) -> None:
        """Sends input to the process, until the session is closed."""
        with suppress(OSError):
            while (frame := await self._session.receive()) is not None:
                is_last = frame.channel == CLOSE
                stream = self._streams.get(frame.data[0] if is_last else frame.channel)
                if stream is not None:
                    self._writer.write(self._framer.data(stream, b"" if is_last else frame.data, is_last=is_last))
                    await self._writer.drain()
        self._writer.close()
