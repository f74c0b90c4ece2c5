"""The results of a sweep: a file with one JSON line per run, and their summary."""

from collections.abc import Iterable, Sequence
from pathlib import Path
from statistics import median
from typing import NamedTuple

import msgspec

from kubesim.testing.sweeps.runs import Outcome

LINE_START = b'{"seed":'


def read_results(path: Path) -> list[Outcome]:
    """Reads a results file, ignoring a truncated last line. Raises ValueError if the file is invalid."""
    outcomes = []
    lines = path.read_bytes().splitlines(keepends=True)
    for number, line in enumerate(lines, 1):
        try:
            outcomes.append(msgspec.json.decode(line, type=Outcome))
        except msgspec.DecodeError as error:
            is_result = number > 1 or LINE_START.startswith(line[: len(LINE_START)])
            if is_result and number == len(lines) and not line.endswith(b"\n"):
                break
            raise ValueError(f"{path}: line {number} is not a sweep result ({error})") from None
    return outcomes


def write_results(path: Path, outcomes: Iterable[Outcome]) -> None:
    """Rewrites the whole file."""
    path.write_bytes(b"".join(as_line(outcome) for outcome in outcomes))


def as_line(outcome: Outcome) -> bytes:
    """One line of the file."""
    return msgspec.json.encode(outcome) + b"\n"


class Cause(NamedTuple):
    """Failures that differ only in numbers and generated names. `simplest` is the shortest, with the lowest seed."""

    times: int
    simplest: Outcome


def causes_of(outcomes: Iterable[Outcome]) -> list[Cause]:
    """Groups the failures by cause, the most frequent first."""
    by_cause: dict[str, list[Outcome]] = {}
    for outcome in outcomes:
        if outcome.failure:
            by_cause.setdefault(outcome.cause, []).append(outcome)
    causes = [Cause(len(alike), min(alike, key=size_of)) for alike in by_cause.values()]
    return sorted(causes, key=lambda cause: (-cause.times, cause.simplest.seed))


def size_of(outcome: Outcome) -> tuple[int, int, list[tuple[int, str]], int]:
    """The sort key for simplicity: short failure messages first, then small settings and low seeds."""
    settings = [(len(value), value) for _, value in sorted(outcome.settings.items())]
    return len(outcome.failure.splitlines()), len(outcome.settings), settings, outcome.seed


class Summary(NamedTuple):
    """A figure over all runs that have it."""

    name: str
    least: float
    median: float
    most: float


def summaries_of(outcomes: Sequence[Outcome]) -> list[Summary]:
    """Every figure, in order of appearance."""
    values: dict[str, list[float]] = {}
    for outcome in outcomes:
        for name, value in outcome.figures.items():
            values.setdefault(name, []).append(value)
    return [Summary(name, min(found), median(found), max(found)) for name, found in values.items()]


def by_settings(outcomes: Iterable[Outcome]) -> list[list[Outcome]]:
    """Groups the runs that differ only in their seed, in order of appearance."""
    groups: dict[object, list[Outcome]] = {}
    for outcome in outcomes:
        groups.setdefault(outcome.key[1], []).append(outcome)
    return list(groups.values())
