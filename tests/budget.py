"""The time budget of each tier. It is checked against recorded durations, so a busy machine cannot fail it (ADR 62)."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from statistics import median
from typing import NamedTuple

# Summed over two workers, so 120 seconds are about one minute of a run. Do not raise them: make room instead.
BUDGET_SECONDS = {
    "core": 350,
    "ci": 1950,
    "browser": 2300,
    "library": 1700,  # This part also runs `make pythons`, for five minutes.
    "searches": 2180,  # This part also runs `make fresh-properties`, for one minute.
    "programs": 2300,
    "real-time": 2300,
}
LONGEST_FILES = 5
CALIBRATION_FILES_MIN = 8
CALIBRATION_SECONDS_MIN = 1.0  # The time of a shorter file is mostly noise.


class Group(NamedTuple):
    """The tests of one file that belong to one tier."""

    tier: str
    file: str


class Duration(NamedTuple):
    """The time of a group's cases, with their fixtures."""

    seconds: float
    cases: int

    def scaled_to(self, cases: int) -> float:
        return self.seconds * cases / self.cases


Durations = Mapping[Group, Duration]


def seconds_by_file(tier: str, cases: Mapping[Group, int], recorded: Durations) -> Counter[str]:
    """The recorded time of each file of a tier, for today's number of cases."""
    groups = [group for group in cases if group.tier == tier and group in recorded]
    return Counter({group.file: recorded[group].scaled_to(cases[group]) for group in groups})


def budget_problems(cases: Mapping[Group, int], recorded: Durations) -> Iterator[str]:
    """A message for each tier that has files without a record, or is over its budget."""
    for tier, budget in BUDGET_SECONDS.items():
        if missing := [group.file for group in cases if group.tier == tier and group not in recorded]:
            yield (
                f"The tier {tier} has files without a recorded duration. Run this, and commit tests/durations.txt:\n"
                f"  .venv/bin/pytest --record-durations --tier {tier} {' '.join(missing)}"
            )
        seconds = seconds_by_file(tier, cases, recorded)
        if seconds.total() > budget:
            longest = "".join(f"\n{each:6.0f} s  {file}" for file, each in seconds.most_common(LONGEST_FILES))
            yield (
                f"The tier {tier} takes {seconds.total():.0f} s, and its budget is {budget} s. "
                f"Shorten tests or move them to another tier (CONTRIBUTING.md, Tiers). The longest files:{longest}"
            )


def machine_slowdown(measured: Durations, recorded: Durations) -> float:
    """How many times slower this run was than the recorded ones; 1 if too few files can be compared."""
    ratios = [
        duration.seconds / recorded[group].scaled_to(duration.cases)
        for group, duration in measured.items()
        if group in recorded and recorded[group].seconds >= CALIBRATION_SECONDS_MIN
    ]
    return median(ratios) if len(ratios) >= CALIBRATION_FILES_MIN else 1.0
