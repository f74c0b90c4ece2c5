"""The clock: virtual nanoseconds internally, and RFC 3339 timestamps in API objects.

Virtual runs start at 2024-01-13T09:00:00Z, so two runs with the same seed print the same timestamps. No code outside
`kubesim.sim` reads the system clock.
"""

import os
import time as wall
from datetime import UTC, datetime, timedelta
from functools import lru_cache
from typing import Protocol

from kubesim.sim.loop import NANOSECONDS_PER_SECOND, SimLoop

VIRTUAL_EPOCH = datetime(2024, 1, 13, 9, 0, 0, tzinfo=UTC)
DURATION_SECONDS_MAX = 2**63 // NANOSECONDS_PER_SECOND  # 292 years, the maximum of Go's time.Duration.
UNIX_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


class Calendar(Protocol):
    """Whatever can tell the date: a `Clock`, or the position in a recording."""

    def unix_seconds(self) -> float:
        """Seconds since 1970."""
        ...


class Clock:
    """The virtual time of one simulation, and the corresponding date.

    Kubernetes has two timestamp formats: `metav1.Time` in whole seconds (`timestamp`) and `metav1.MicroTime`
    (`micro_timestamp`). Both are truncated, not rounded, as in Go.
    """

    def __init__(self, loop: SimLoop, epoch: datetime = VIRTUAL_EPOCH) -> None:
        self._loop = loop
        self._epoch_ns = int((epoch - UNIX_EPOCH).total_seconds()) * NANOSECONDS_PER_SECOND
        self._skew_ns = 0
        self._cached: tuple[int, str] = (-1, "")  # The last time that was formatted, in whole seconds.
        self._cached_micro: tuple[int, str] = (-1, "")  # The same in microseconds.

    def now_ns(self) -> int:
        """Virtual nanoseconds since the run began."""
        return self._loop.now_ns

    def now(self) -> float:
        """Virtual seconds since the run began."""
        return self._loop.now_ns / NANOSECONDS_PER_SECOND

    def unix_ns(self) -> int:
        """The current virtual time in nanoseconds since 1970, including this clock's skew."""
        return self._epoch_ns + self._loop.now_ns + self._skew_ns

    def unix_seconds(self) -> float:
        """Seconds since 1970."""
        return self.unix_ns() / 1e9

    def of_a_machine(self) -> Clock:
        """Creates a clock for a host. It runs at the same rate, but can be skewed separately."""
        clock = Clock(self._loop)
        clock._epoch_ns = self._epoch_ns
        return clock

    @property
    def skew_seconds(self) -> float:
        """How far this clock is ahead of the true time."""
        return self._skew_ns / NANOSECONDS_PER_SECOND

    def set_skew(self, seconds: float) -> None:
        """Sets this clock `seconds` ahead of the true time, or behind it if negative."""
        self._skew_ns = round(seconds * 1e9)

    def timestamp(self) -> str:
        """Now as `metav1.Time`: 2024-01-13T09:00:05Z."""
        now_ns = self._epoch_ns + self._loop.now_ns + self._skew_ns
        if self._cached[0] != now_ns:
            self._cached = (now_ns, format_seconds(now_ns // NANOSECONDS_PER_SECOND))
        return self._cached[1]

    def micro_timestamp(self) -> str:
        """Now as `metav1.MicroTime`: 2024-01-13T09:00:05.123456Z."""
        now_ns = self._epoch_ns + self._loop.now_ns + self._skew_ns
        if self._cached_micro[0] != now_ns:
            second, rest = divmod(now_ns, NANOSECONDS_PER_SECOND)
            self._cached_micro = (now_ns, f"{format_seconds(second)[:-1]}.{rest // 1000:06d}Z")
        return self._cached_micro[1]

    def since(self, timestamp: str) -> float:
        """The seconds that have passed since an RFC 3339 timestamp."""
        return (self.unix_ns() - parse_timestamp_ns(timestamp)) / NANOSECONDS_PER_SECOND


def bounded_duration(seconds: float) -> timedelta:
    """A duration from an API object, which may be any int64, limited so that a date plus it is still a date."""
    return timedelta(seconds=min(seconds, DURATION_SECONDS_MAX))


@lru_cache(maxsize=4096)
def date_of(unix_ns: int) -> datetime:
    """The date of a moment, in whole seconds."""
    return datetime.fromtimestamp(unix_ns // NANOSECONDS_PER_SECOND, UTC)


@lru_cache(maxsize=256)  # Every host has its own clock, and all format the same second.
def format_seconds(unix_seconds: int) -> str:
    """A whole second since 1970 as RFC 3339 in UTC."""
    return (UNIX_EPOCH + timedelta(seconds=unix_seconds)).replace(tzinfo=None).isoformat() + "Z"


@lru_cache(maxsize=4096)
def parse_timestamp_ns(timestamp: str) -> int:
    """Parses an RFC 3339 timestamp into nanoseconds since 1970. Raises ValueError if it is invalid."""
    moment = datetime.fromisoformat(timestamp)
    if moment.tzinfo is None:
        raise ValueError(f"{timestamp!r} has no time zone: an RFC 3339 date ends in Z or an offset")
    whole = int((moment.replace(microsecond=0) - UNIX_EPOCH).total_seconds())
    return whole * NANOSECONDS_PER_SECOND + moment.microsecond * 1000


def parse_timestamp(timestamp: str) -> float:
    """Seconds since 1970 of an RFC 3339 date."""
    return parse_timestamp_ns(timestamp) / NANOSECONDS_PER_SECOND


def wall_now() -> datetime:
    """The real date and time, for a served cluster's certificates and start time."""
    return datetime.now(UTC)


def wall_seconds() -> float:
    """A monotonic reading of the machine's clock, to report how long a run took."""
    return wall.perf_counter()


def wall_sleep(seconds: float) -> None:
    """Blocks for real seconds, during which virtual time does not pass."""
    wall.sleep(seconds)


def computing_seconds() -> float:
    """The CPU time of this process and of its finished children, which does not depend on the system's load."""
    times = os.times()
    return wall.process_time() + times.children_user + times.children_system
