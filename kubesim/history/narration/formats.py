"""Formats virtual times for the narration and other output."""

from collections.abc import Callable
from datetime import timedelta
from typing import Any

from kubesim.history.narration.events import Line
from kubesim.sim.clock import DURATION_SECONDS_MAX, UNIX_EPOCH

CLOCK_WIDTH = 10


def clock(seconds: float) -> str:
    """A virtual time, aligned right: `6:02.150`, `-0:08.190` before the start, and `2h00m05s` from two hours on."""
    milliseconds = round(seconds * 1000)
    if seconds >= 2 * 3600:
        hours, rest = divmod(milliseconds // 1000, 3600)
        return f"{hours}h{rest // 60:02d}m{rest % 60:02d}s".rjust(CLOCK_WIDTH)
    sign = "-" if milliseconds < 0 else ""
    minutes, rest = divmod(abs(milliseconds), 60_000)
    return f"{sign}{minutes}:{rest // 1000:02d}.{rest % 1000:03d}".rjust(CLOCK_WIDTH)


def date(began_ns: int, seconds: float) -> str:
    """Virtual seconds as a date in UTC, with milliseconds. `began_ns` is the Unix time at virtual time 0."""
    seconds = min(seconds, DURATION_SECONDS_MAX)  # A deadline may be any int64.
    moment = UNIX_EPOCH + timedelta(microseconds=began_ns // 1000 + round(seconds * 1e6))
    return moment.isoformat(timespec="milliseconds").replace("+00:00", "Z")


def time_of_day(began_ns: int) -> Callable[[float], str]:
    """Returns a function that formats virtual seconds as `14:05:10`."""
    return lambda seconds: date(began_ns, seconds)[11:19]


def line_as_data(line: Line, began_ns: int) -> dict[str, Any]:
    """One line of a timeline, with its date."""
    return {"date": date(began_ns, line.seconds), **line._asdict()}
