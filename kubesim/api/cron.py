"""Parses CronJob schedules and computes their next run: five fields, `@hourly` and similar, or `@every 90s`.

A field is `*`, `5`, `1-5`, `*/10`, `5/15` (starting at 5), `mon-fri`, or a list of these. If both the day of the month
and the day of the week are restricted, either may match. An hour that daylight saving time skips does not run, and one
that it repeats runs twice. Seconds, `L`, `W` and `#` are not supported.

Time zones come from the package `tzdata`, so that they are the same on every machine.

Upstream: github.com/robfig/cron/v3 (ParseStandard, SpecSchedule.Next), Go's time.LoadLocation.
"""

import re
from collections.abc import Sequence
from contextlib import suppress
from datetime import UTC, datetime, timedelta, tzinfo
from functools import lru_cache
from importlib import resources
from typing import NamedTuple, Protocol
from zoneinfo import ZoneInfo

from kubesim.api.durations import parse_go_duration
from kubesim.api.go_text import go_quote, parse_int64

DESCRIPTORS = {
    "@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *", "@monthly": "0 0 1 * *", "@weekly": "0 0 * * 0",
    "@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@hourly": "0 * * * *",
}  # fmt: skip
EVERY = "@every "
ZONE_PREFIXES = ("TZ=", "CRON_TZ=")
YEARS_AHEAD = 5  # The search for the next scheduled time stops after five years.
SECOND = timedelta(seconds=1)
MINUTE = timedelta(minutes=1)
HOUR = timedelta(hours=1)
PART = re.compile(r"[A-Za-z._0-9+-]+")
PACKAGE = "tzdata"
FOLDER = "zoneinfo"
COMPILED_ZONE = b"TZif"


class CronError(ValueError):
    """A schedule that does not parse; the message is upstream's."""


class Bounds(NamedTuple):
    """The range of a field, and the names that its values can have."""

    low: int
    high: int
    names: tuple[str, ...] = ()


FIELDS = (
    Bounds(0, 59),
    Bounds(0, 23),
    Bounds(1, 31),
    Bounds(1, 12, ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")),
    Bounds(0, 6, ("sun", "mon", "tue", "wed", "thu", "fri", "sat")),
)


class Schedule(Protocol):
    """A parsed schedule."""

    def next(self, after: datetime) -> datetime | None:
        """The first scheduled time after `after` (timezone-aware), in UTC; None if there is none within five years."""
        ...


class Field(NamedTuple):
    """The values that one field allows. `is_star` means that the field does not restrict the day."""

    allowed: frozenset[int]
    is_star: bool


class SpecSchedule(NamedTuple):
    """A five-field cron schedule in a time zone."""

    minute: Field
    hour: Field
    day: Field
    month: Field
    weekday: Field
    zone: tzinfo

    def next(self, after: datetime) -> datetime | None:
        """The next time: the coarsest unit that does not match is advanced first, in local time, as upstream does."""
        moment = (after.astimezone(UTC) + SECOND).replace(microsecond=0)
        moment = moment if moment.second == 0 else moment.replace(second=0) + MINUTE
        last = moment.astimezone(self.zone).year + YEARS_AHEAD
        while True:
            local = moment.astimezone(self.zone)
            if local.year > last:
                return None
            if local.month not in self.month.allowed:
                moment = self._midnight(local.year + local.month // 12, local.month % 12 + 1, 1, moment)
            elif not self._fits_day(local):
                tomorrow = local.date() + timedelta(days=1)
                moment = self._midnight(tomorrow.year, tomorrow.month, tomorrow.day, moment)
            elif local.hour not in self.hour.allowed:
                moment += HOUR - timedelta(minutes=local.minute)
            elif local.minute not in self.minute.allowed:
                moment += MINUTE
            else:
                return moment

    def _fits_day(self, local: datetime) -> bool:
        by_month = local.day in self.day.allowed
        by_week = local.isoweekday() % 7 in self.weekday.allowed
        if self.day.is_star or self.weekday.is_star:
            return by_month and by_week
        return by_month or by_week

    def _midnight(self, year: int, month: int, day: int, moment: datetime) -> datetime:
        """The start of a local day, or its first valid time if a daylight saving change skips midnight."""
        begin = datetime(year, month, day, tzinfo=self.zone).astimezone(UTC)
        while begin <= moment or begin.astimezone(self.zone).day != day:
            begin += HOUR
        return begin


class EverySchedule(NamedTuple):
    """A constant delay, in whole seconds."""

    seconds: int

    def next(self, after: datetime) -> datetime | None:
        """The time after the delay, at a whole second."""
        return after.astimezone(UTC).replace(microsecond=0) + timedelta(seconds=self.seconds)


def parse_schedule(text: str, zone: str = "") -> Schedule:
    """Parses a schedule in the time zone `zone` (UTC by default). Raises CronError if it is invalid."""
    if not text:
        raise CronError("empty spec string")
    location: tzinfo = time_zone(zone) if zone else UTC
    if text.startswith(ZONE_PREFIXES):
        prefix, space, text = text.partition(" ")
        if not space:  # Upstream's parser panics, and the API server reports that.
            raise CronError("invalid schedule format: runtime error: slice bounds out of range [:-1]")
        name = prefix.partition("=")[2]
        text = text.strip()
        try:
            location = time_zone(name)
        except ValueError as error:
            raise CronError(f"provided bad location {name}: {error}") from None
    if text.startswith("@"):
        if text.startswith(EVERY):
            return EverySchedule(_every(text.removeprefix(EVERY)))
        if text not in DESCRIPTORS:
            raise CronError(f"unrecognized descriptor: {text}")
        text = DESCRIPTORS[text]
    parts = text.split()
    if len(parts) != len(FIELDS):
        raise CronError(f"expected exactly {len(FIELDS)} fields, found {len(parts)}: [{' '.join(parts)}]")
    minute, hour, day, month, weekday = (_field(part, bounds) for part, bounds in zip(parts, FIELDS, strict=True))
    return SpecSchedule(minute, hour, day, month, weekday, location)


def _every(text: str) -> int:
    try:
        seconds = parse_go_duration(text)
    except ValueError as error:
        raise CronError(f"failed to parse duration {EVERY}{text}: {error}") from None
    return max(1, int(seconds))


def _field(text: str, bounds: Bounds) -> Field:
    allowed: set[int] = set()
    is_star = False
    for part in filter(None, text.split(",")):
        numbers, star = _range(part, bounds)
        allowed.update(numbers)
        is_star = is_star or star
    return Field(frozenset(allowed), is_star)


def _range(part: str, bounds: Bounds) -> tuple[Sequence[int], bool]:
    """Parses one element of a field: `*`, `5`, `1-5`, `*/10`, `mon`."""
    span, *steps = part.split("/")
    ends = span.split("-")
    is_star = ends[0] in ("*", "?")
    if is_star:
        low = bounds.low
        high = bounds.high
    else:
        low = high = _number(ends[0], bounds)
        if len(ends) > 2:
            raise CronError(f"too many hyphens: {part}")
        if len(ends) == 2:
            high = _number(ends[1], bounds)
    if len(steps) > 1:
        raise CronError(f"too many slashes: {part}")
    step = 1
    if steps:
        step = _integer(steps[0])
        high = bounds.high if len(ends) == 1 else high
    if low < bounds.low:
        raise CronError(f"beginning of range ({low}) below minimum ({bounds.low}): {part}")
    if high > bounds.high:
        raise CronError(f"end of range ({high}) above maximum ({bounds.high}): {part}")
    if low > high:
        raise CronError(f"beginning of range ({low}) beyond end of range ({high}): {part}")
    if step == 0:
        raise CronError(f"step of range should be a positive number: {part}")
    return range(low, high + 1, step), is_star and step == 1


def _number(text: str, bounds: Bounds) -> int:
    name = text.lower()
    return bounds.names.index(name) + bounds.low if name in bounds.names else _integer(text)


def _integer(text: str) -> int:
    try:
        number = parse_int64(text)
    except ValueError as error:
        raise CronError(f"failed to parse int from {text}: strconv.Atoi: parsing {go_quote(text)}: {error}") from None
    if number < 0:
        raise CronError(f"negative number ({number}) not allowed: {text}")
    return number


@lru_cache(maxsize=256)
def time_zone(name: str) -> tzinfo:
    """The time zone called `name`. Raises ValueError with Go's message if it is unknown."""
    if name in ("", "UTC"):
        return UTC
    parts = name.split("/")
    if all(is_plain(part) for part in parts):
        file = resources.files(PACKAGE).joinpath(FOLDER, *parts)
        with suppress(OSError), file.open("rb") as opened:  # It is missing, a directory, or its name is too long.
            if opened.read(len(COMPILED_ZONE)) == COMPILED_ZONE:
                opened.seek(0)
                return ZoneInfo.from_file(opened, key=name)
    raise ValueError(f"unknown time zone {name}")


def is_plain(part: str) -> bool:
    """Whether a part of a zone's name is safe as a file name."""
    return part not in (".", "..") and not part.startswith("-") and PART.fullmatch(part) is not None
