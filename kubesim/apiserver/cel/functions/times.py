"""Parsing, formatting and accessors of timestamps and durations. Upstream: cel-go common/types.

Values are truncated to microseconds, the precision of Python's datetime.
"""

import re
from datetime import UTC, datetime, timedelta
from typing import Any
from zoneinfo import ZoneInfo

from kubesim.api.durations import parse_go_duration
from kubesim.apiserver.cel.errors import ConversionError, EvaluationError
from kubesim.apiserver.cel.functions.overload import Implementation
from kubesim.apiserver.cel.types import DURATION, TIMESTAMP

DURATION_MAX = timedelta(microseconds=2**63 // 1000)  # About 292 years.
_RFC3339 = re.compile(r"\d{4}-\d\d-\d\dT([01]\d|2[0-3]):\d\d:\d\d([.,]\d+)?(Z|[+-]\d\d:\d\d)")
_OFFSET = re.compile(r"([+-]?)(\d\d?):(\d\d?)")


def parse_timestamp(text: str) -> datetime:
    """Parses RFC 3339. The timestamp keeps its offset from UTC."""
    if not _RFC3339.fullmatch(text):
        raise ConversionError(TIMESTAMP.runtime_name)
    try:
        moment = datetime.fromisoformat(text)
    except ValueError:
        raise ConversionError(TIMESTAMP.runtime_name) from None
    _local_time(moment, "UTC")  # Checks the range.
    return moment


def timestamp_text(moment: datetime) -> str:
    """RFC 3339, with a fraction only where there is one."""
    text = moment.isoformat(timespec="microseconds")
    offset = text[-len("+00:00") :]
    return text.removesuffix(offset).rstrip("0").rstrip(".") + offset.replace("+00:00", "Z")


def parse_duration(text: str) -> timedelta:
    """Parses a duration in Go's format, such as `1h30m`."""
    try:
        seconds = parse_go_duration(text)
    except ValueError:
        raise ConversionError(DURATION.runtime_name) from None
    if abs(seconds) > DURATION_MAX.total_seconds():
        raise ConversionError(DURATION.runtime_name)
    return timedelta(seconds=seconds)


def duration_text(duration: timedelta) -> str:
    """Seconds with `s`, as string() gives them."""
    return f"{duration.total_seconds():.6f}".rstrip("0").rstrip(".") + "s"


def _local_time(moment: datetime, zone: str) -> datetime:
    """The date and time in a zone, which is a name or an offset such as `-02:30`."""
    try:
        if offset := _OFFSET.fullmatch(zone):
            delta = timedelta(hours=int(offset[2]), minutes=int(offset[3]))
            return moment.astimezone(UTC) + (-delta if offset[1] == "-" else delta)
        return moment.astimezone(UTC if zone in ("", "UTC", "Local") else ZoneInfo(zone))
    except OverflowError:
        raise EvaluationError("timestamp overflow") from None
    except KeyError, ValueError, OSError:
        raise EvaluationError(f"unknown time zone {zone}") from None


_PARTS = {
    "getFullYear": lambda moment: moment.year,
    "getMonth": lambda moment: moment.month - 1,
    "getDayOfMonth": lambda moment: moment.day - 1,
    "getDate": lambda moment: moment.day,
    "getDayOfWeek": lambda moment: moment.isoweekday() % 7,
    "getDayOfYear": lambda moment: moment.timetuple().tm_yday - 1,
    "getHours": lambda moment: moment.hour,
    "getMinutes": lambda moment: moment.minute,
    "getSeconds": lambda moment: moment.second,
    "getMilliseconds": lambda moment: moment.microsecond // 1000,
}
_DURATION_PARTS = {"getHours": 3600.0, "getMinutes": 60.0, "getSeconds": 1.0}


def _of_timestamp(part: Any) -> Implementation:
    return lambda moment, zone="UTC": part(_local_time(moment, zone))


def _of_duration(unit: float) -> Implementation:
    return lambda duration: int(duration / timedelta(seconds=unit))


FUNCTIONS: tuple[tuple[str, Implementation], ...] = (
    *((f"timestamp::{name}(): int", _of_timestamp(part)) for name, part in _PARTS.items()),
    *((f"timestamp::{name}(string): int", _of_timestamp(part)) for name, part in _PARTS.items()),
    *((f"duration::{name}(): int", _of_duration(unit)) for name, unit in _DURATION_PARTS.items()),
    ("duration::getMilliseconds(): int", lambda duration: int(duration / timedelta(milliseconds=1))),
)
