"""Formats counts, lists and durations, for the messages of all packages."""

from collections.abc import Iterable

NAMES_MAX = 3


def pluralize(count: int, noun: str) -> str:
    """`1 Pod`, `3 Pods`. The noun's plural must be formed with an `s`."""
    return f"{count} {noun}{'' if count == 1 else 's'}"


def join_names(names: Iterable[object], *, word: str = "and", limit: int | None = NAMES_MAX) -> str:
    """`a`, `a and b`, `a, b, c and 4 more`. Without a limit, it lists all names."""
    listed = [str(name) for name in names]
    if limit is not None and len(listed) > limit + 1:  # "1 more" would be no shorter than the name.
        listed[limit:] = [f"{len(listed) - limit} more"]
    if len(listed) < 2:
        return "".join(listed)
    return f"{', '.join(listed[:-1])} {word} {listed[-1]}"


def format_duration(seconds: float) -> str:
    """`5 ms`, `45 s`, `3 min 32 s`, `2 h 5 min`, `3 d 4 h`."""
    if 0 < seconds < 1:
        return f"{max(1, round(seconds * 1000))} ms"
    minutes, whole_seconds = divmod(round(seconds), 60)
    hours, minutes = divmod(minutes, 60)
    days, hours = divmod(hours, 24)
    units = [(days, "d"), (hours, "h"), (minutes, "min"), (whole_seconds, "s")]
    first = next((place for place, (amount, _) in enumerate(units) if amount), None)
    if first is None:
        return "0 s"
    return " ".join(f"{amount} {unit}" for amount, unit in units[first : first + 2] if amount)
