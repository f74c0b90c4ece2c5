"""Formats ages as in the server's tables and kubectl's descriptions (`45s`, `5m3s`, `2d4h`), and parses durations.

Upstream: k8s.io/apimachinery/pkg/util/duration, Go's time.ParseDuration.
"""

import re

from kubesim.sim.clock import parse_timestamp_ns

SECOND = 1_000_000_000
MINUTE = 60
HOUR = 3600
DAY = 24 * 3600
YEAR = 365 * DAY
DURATION = re.compile("".join(rf"(?:(\d+(?:\.\d+)?){unit})?" for unit in ("d", "h", "m(?!s)", "s", "ms")))
GO_PART = re.compile(r"(?!\Z)([0-9]*\.?[0-9]*)([^0-9.]*)")  # A number and its unit, either of which may be invalid.
GO_UNITS_NS = {
    "ns": 1, "us": 1000, "µs": 1000, "μs": 1000, "ms": 1_000_000,
    "s": SECOND, "m": MINUTE * SECOND, "h": HOUR * SECOND,
}  # fmt: skip


def since(timestamp: str | None, now_ns: int) -> str:
    """The time from a date until now."""
    if not timestamp:
        return "<unknown>"
    return duration(now_ns - parse_timestamp_ns(timestamp))


def duration(nanoseconds: int) -> str:
    """An approximate duration, with a second unit if the count of the first is small."""
    if nanoseconds <= -2 * SECOND:
        return "<invalid>"
    seconds = int(nanoseconds / SECOND)
    if seconds < 2 * MINUTE:
        return f"{max(seconds, 0)}s"
    if seconds < 10 * MINUTE:
        return _two(seconds, MINUTE, "m", 1, "s")
    if seconds < 3 * HOUR:
        return f"{seconds // MINUTE}m"
    if seconds < 8 * HOUR:
        return _two(seconds, HOUR, "h", MINUTE, "m")
    if seconds < 2 * DAY:
        return f"{seconds // HOUR}h"
    if seconds < 8 * DAY:
        return _two(seconds, DAY, "d", HOUR, "h")
    if seconds < 2 * YEAR:
        return f"{seconds // DAY}d"
    if seconds < 8 * YEAR:
        return _two(seconds, YEAR, "y", DAY, "d")
    return f"{seconds // YEAR}y"


def _two(seconds: int, large: int, large_unit: str, small: int, small_unit: str) -> str:
    rest = seconds % large // small
    return f"{seconds // large}{large_unit}" + (f"{rest}{small_unit}" if rest else "")


def go_duration(seconds: float) -> str:
    """A duration as Go prints it: 10s, 1m20s, 5m0s, 1.234s, 312ms, 0s."""
    if seconds < 0:
        return f"-{go_duration(-seconds)}"
    nanoseconds = round(seconds * SECOND)
    if 0 < nanoseconds < SECOND:
        return _in_unit(nanoseconds, next(unit for unit in ("ms", "µs", "ns") if nanoseconds >= GO_UNITS_NS[unit]))
    minutes, rest = divmod(nanoseconds, MINUTE * SECOND)
    text = _in_unit(rest, "s")
    hours, minutes = divmod(minutes, 60)
    if hours:
        return f"{hours}h{minutes}m{text}"
    return f"{minutes}m{text}" if minutes else text


def _in_unit(nanoseconds: int, unit: str) -> str:
    return f"{nanoseconds / GO_UNITS_NS[unit]:.9f}".rstrip("0").rstrip(".") + unit


def parse_go_duration(text: str) -> float:
    """Parses a Go duration such as `1h30m` into seconds. Raises ValueError with the message of time.ParseDuration."""
    rest = text[1:] if text[:1] in ("-", "+") else text
    if rest == "0":
        return 0.0
    if not rest:
        raise _duration_error("invalid", text)
    nanoseconds = 0
    for number, unit in GO_PART.findall(rest):
        if not number.strip("."):
            raise _duration_error("invalid", text)
        if not unit:
            raise _duration_error("missing unit in", text)
        if unit not in GO_UNITS_NS:
            raise _duration_error(f"unknown unit {_quote(unit)} in", text)
        whole, _, decimals = number.partition(".")
        nanoseconds += int(whole + decimals) * GO_UNITS_NS[unit] // 10 ** len(decimals)
    if text.startswith("-"):
        nanoseconds = -nanoseconds
    if not -(2**63) <= nanoseconds < 2**63:  # About 292 years.
        raise _duration_error("invalid", text)
    return nanoseconds / SECOND


def _duration_error(problem: str, text: str) -> ValueError:
    return ValueError(f"time: {problem} duration {_quote(text)}")


def _quote(text: str) -> str:
    """Quotes a string as Go's time package does, which escapes each byte outside ASCII."""
    encoded = text.replace("\\", "\\\\").replace('"', '\\"').encode(errors="replace")
    return '"' + "".join(chr(byte) if 0x20 <= byte < 0x80 else f"\\x{byte:02x}" for byte in encoded) + '"'


def parse_duration(value: object) -> float:
    """Parses kubesim's own syntax (`90`, `1m30s`, `7d`, `250ms`) into seconds. Raises ValueError for anything else."""
    if (isinstance(value, int | float) and not isinstance(value, bool)) or (
        isinstance(value, str) and re.fullmatch(r"[0-9]+(\.[0-9]+)?", value)
    ):
        seconds = float(value)
    else:
        match = DURATION.fullmatch(str(value)) if value != "" else None
        if match is None or not any(match.groups()):
            raise ValueError("expected a duration such as 90s, 1m30s or 250ms")
        days, hours, minutes, whole, milli = (float(part or 0) for part in match.groups())
        seconds = days * DAY + hours * HOUR + minutes * MINUTE + whole + milli / 1000
    if seconds < 0:
        raise ValueError("a duration cannot be negative")
    return seconds
