"""Limits the duration of HTTP requests, in real seconds, and the number of requests in flight.

The real server times out every request except a watch after a minute. Here the clock can also be paused, and a request
that needs virtual time would then never finish, so it fails after ten seconds with an explanation.
Left out: a shorter limit that a client asks for; the `timeout` parameter is only validated.
Upstream: k8s.io/apiserver/pkg/server/filters/timeout.go, maxinflight.go.
"""

import asyncio
from types import TracebackType
from typing import Self

from kubesim.api.durations import parse_go_duration
from kubesim.api.errors import ApiError, BadRequestError, ServerTimeoutError, TooManyRequestsError
from kubesim.sim import SimLoop
from kubesim.sim.loop import Mode
from kubesim.sim.wall_timers import WallTimer, WallTimers, wall_time

REQUEST_SECONDS = 60.0
PAUSED_SECONDS = 10.0
CHECK_SECONDS = 1.0
IN_FLIGHT_MAX = 600  # Upstream allows 400 reads and 200 writes.
TIMEOUT = "Timeout: request did not complete within the allotted timeout"
PAUSED = "the clock is paused, and this request needs time to pass; run `kubesim resume` or `kubesim step`"
TOO_MANY = "Too many requests, please try again later."


def check_timeout(text: str) -> None:
    """Raises BadRequestError if the `timeout` parameter of a request is not a Go duration."""
    try:
        if text:
            parse_go_duration(text)
    except ValueError as error:
        raise BadRequestError(f"invalid timeout specified in the request URL - {error}") from None


class RequestTimeouts:
    """Times out HTTP requests, in real seconds."""

    def __init__(self, loop: SimLoop, timers: WallTimers) -> None:
        self._loop = loop
        self._timers = timers
        self._deadlines: dict[Deadline, None] = {}
        self._next: WallTimer | None = None

    def start(self) -> None:
        """Starts checking for timeouts periodically."""
        self._next = self._timers.call_later(CHECK_SECONDS, self._check_and_reschedule)

    def reading(self) -> Deadline:
        """A context manager for the time in which a request body is read."""
        return Deadline(self._deadlines, needs_time=False)

    def handling(self) -> Deadline:
        """A context manager for the time in which the server handles a request, which may need virtual time."""
        return Deadline(self._deadlines, needs_time=True)

    def check(self) -> None:
        """Cancels the requests that have timed out."""
        now = wall_time()
        is_paused = self._loop.mode is Mode.PAUSED
        for deadline in list(self._deadlines):
            deadline.check(now, is_paused=is_paused)

    def _check_and_reschedule(self) -> None:
        self.check()
        self.start()


class Deadline:
    """The timeout of one phase of a request, as a context manager."""

    __slots__ = ("_deadlines", "_error", "_needs_time", "_paused_since", "_started", "_task")

    def __init__(self, deadlines: dict[Deadline, None], *, needs_time: bool) -> None:
        self._deadlines = deadlines
        self._needs_time = needs_time
        self._started = wall_time()
        self._paused_since: float | None = None
        self._error: ApiError | None = None
        self._task: asyncio.Task[object] | None = None

    def __enter__(self) -> Self:
        if len(self._deadlines) >= IN_FLIGHT_MAX:
            raise TooManyRequestsError(TOO_MANY, {"retryAfterSeconds": 1})
        self._task = asyncio.current_task()
        self._deadlines[self] = None
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        """Converts a cancellation by `check` into the timeout error."""
        self._deadlines.pop(self, None)
        task = self._task
        self._task = None
        if self._error is not None and isinstance(error, asyncio.CancelledError):
            assert task is not None, "it was entered"
            task.uncancel()
            raise self._error from None

    def check(self, now: float, *, is_paused: bool) -> None:
        """Cancels the request's task if it has timed out."""
        if not is_paused:
            self._paused_since = None
        elif self._paused_since is None:
            self._paused_since = now
        if self._needs_time and self._paused_since is not None and now - self._paused_since >= PAUSED_SECONDS:
            self._expire(ServerTimeoutError(PAUSED))
        elif now - self._started >= REQUEST_SECONDS:
            self._expire(ServerTimeoutError(TIMEOUT))

    def _expire(self, error: ApiError) -> None:
        if self._error is None and self._task is not None:
            self._error = error
            self._task.cancel()
