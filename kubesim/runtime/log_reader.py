"""Streams the requested part of a container's log, and with `follow` also new output.

Upstream: k8s.io/cri-client/pkg/logs.
"""

import asyncio
from collections.abc import Callable, Iterable
from itertools import chain, count, islice
from typing import Any

from kubesim.api.session import Session
from kubesim.containers.log import ContainerLog
from kubesim.containers.log_file import Entry
from kubesim.runtime.cri import Container, ContainerState
from kubesim.runtime.runtime_service import RuntimeService
from kubesim.sim import NANOSECONDS_PER_SECOND, Clock, next_turn
from kubesim.sim.clock import format_seconds, parse_timestamp_ns

LINES_PER_TURN = 256

Options = dict[str, Any]


class LogReader:
    """Streams one log to one client."""

    def __init__(
        self, clock: Clock, runtime: RuntimeService, container: Container, read: Callable[[], ContainerLog],
        options: Options,
    ) -> None:  # fmt: skip
        self._clock = clock
        self._runtime = runtime
        self._container = container
        self._read = read
        self._timestamps = bool(options.get("timestamps"))
        self._since_ns = since_ns(options, clock.unix_ns())
        self._tail: int | None = options.get("tailLines")
        self._left: int | None = options.get("limitBytes")
        self._seen = 0  # How many lines were sent or skipped, rotated ones included.
        self._seen_bytes = 0  # How much of the last of these lines. An incomplete line can still grow.
        self._is_new_line = True
        self._wake: asyncio.Future[None] | None = None

    async def send(self, session: Session, *, follow: bool) -> None:
        """Sends the requested lines. With `follow`, continues until the container exits or the client disconnects."""
        session.incoming.listen(lambda frame: self._woken() if frame is None else None)
        log = self._read()
        unsubscribe = self._runtime.subscribe(
            lambda _uid, changed: self._woken() if changed is self._container else None
        )
        log.listeners[self._woken] = None
        try:
            for round_number in count():
                self._wake = asyncio.get_running_loop().create_future()
                ended = self._container.state is ContainerState.EXITED
                await self._runtime.catch_up.wait(self._read(), is_abandoned=lambda: session.outgoing.is_closed)
                if round_number == 0:
                    self._begin(log)
                await self._send_new(log, session)
                if not follow or ended or self._left == 0 or session.incoming.is_closed:
                    return
                await self._sleep(log.next_unix_ns())
        finally:
            unsubscribe()
            log.listeners.pop(self._woken, None)

    def _begin(self, log: ContainerLog) -> None:
        """Skips the lines before the requested tail."""
        self._seen = log.dropped
        if self._tail is None:
            return
        entries = log.entries
        start = max(0, len(entries) - self._tail)
        self._seen += start
        self._seen_bytes = len(entries.at(start - 1).data) if start else 0

    async def _send_new(self, log: ContainerLog, session: Session) -> None:
        entries = log.entries
        first = max(0, self._seen - log.dropped)
        new = entries.since(first)
        if first and (rest := entries.at(first - 1).data[self._seen_bytes :]):
            new = chain([entries.at(first - 1)._replace(data=rest)], new)
        self._seen = log.dropped + len(entries)
        self._seen_bytes = len(entries.at(len(entries) - 1).data) if entries else 0
        for turn in count():
            batch = list(islice(new, LINES_PER_TURN))
            if not batch or self._left == 0 or session.outgoing.is_closed:
                return
            if turn:
                await next_turn()
            for data, stream in self._lines(batch):
                session.send(stream, data)
            await session.outgoing.drain()

    def _lines(self, entries: Iterable[Entry]) -> Iterable[tuple[bytes, int]]:
        for entry in entries:
            if entry.time_ns < self._since_ns or self._left == 0:
                continue
            data = entry.data
            if self._timestamps and self._is_new_line:
                seconds, rest = divmod(entry.time_ns, NANOSECONDS_PER_SECOND)
                data = f"{format_seconds(seconds)[:-1]}.{rest:09d}Z ".encode() + data
            self._is_new_line = data.endswith(b"\n")
            if self._left is not None:
                data = data[: self._left]
                self._left -= len(data)
            yield data, entry.stream

    async def _sleep(self, until_unix_ns: int | None) -> None:
        assert self._wake is not None, "made before every look"
        timer = None
        if until_unix_ns is not None:
            seconds = (until_unix_ns - self._clock.unix_ns()) / NANOSECONDS_PER_SECOND
            timer = asyncio.get_running_loop().call_later(max(0.0, seconds), self._woken)
        try:
            await self._wake
        finally:
            if timer is not None:
                timer.cancel()

    def _woken(self) -> None:
        if self._wake is not None and not self._wake.done():
            self._wake.set_result(None)


def since_ns(options: Options, now_ns: int) -> int:
    """The time of the earliest requested line."""
    if (seconds := options.get("sinceSeconds")) is not None:
        return now_ns - int(seconds) * NANOSECONDS_PER_SECOND
    if moment := options.get("sinceTime"):
        return parse_timestamp_ns(moment)
    return 0
