"""Computes a measurement from the readings of a run, and compares it with its goal. Pure."""

from itertools import pairwise

import msgspec

from kubesim.scenario.experiment.readings import Readings, Window, failures_in, latency_of
from kubesim.scenario.experiment.schema import Measurement
from kubesim.sim.doubts import Doubt


class Result(msgspec.Struct, frozen=True, rename="camel"):
    """The value of a measurement. It is rounded as in its text, so that the verdict agrees with what is shown."""

    value: float | None  # None if the awaited state was not reached, or no request was answered.
    text: str
    is_met: bool


def result_of(measurement: Measurement, readings: Readings, whole: Window) -> Result:
    """Evaluates a measurement. `whole` is the window of the experiment."""
    window = window_of(measurement, whole)
    value = value_of(measurement, readings, window)
    if value is None and measurement.latency:
        return Result(None, "no answers", False)
    if value is None:
        waited = window.end - window.begin
        is_met = measurement.at_least is not None and waited >= measurement.limit
        return Result(None, f"over {amount_text(measurement, waited)}", is_met)
    value = rounded(value)
    is_met = value <= measurement.limit if measurement.at_least is None else value >= measurement.limit
    return Result(value, amount_text(measurement, value), is_met)


def doubts_about(measurement: Measurement, readings: Readings, whole: Window) -> list[Doubt]:
    """Reports a measurement of requests that covers none. It would meet its goal with any settings."""
    traffic = measurement.failed_requests
    if traffic and not readings.sent(traffic, window_of(measurement, whole)):
        return [
            Doubt(
                f'"{measurement.title}" covers no request', f'compare its from and until with the traffic "{traffic}"'
            )
        ]
    return []


def window_of(measurement: Measurement, whole: Window) -> Window:
    """The period that a measurement covers."""
    begin = whole.begin if measurement.from_ is None else measurement.from_
    end = whole.end if measurement.until is None else min(measurement.until, whole.end)
    return Window(begin, end)


def value_of(measurement: Measurement, readings: Readings, window: Window) -> float | None:
    """The exact value of a measurement."""
    if measurement.failed_requests:
        return failures_in(readings.sent(measurement.failed_requests, window))
    if measurement.latency:
        return latency_of(readings.sent(measurement.latency, window))
    if measurement.time_until:
        since = readings.holds_since(measurement.time_until, window)
        return None if since is None else since - window.begin
    if measurement.time_until_first:
        times = readings.times(measurement.time_until_first, window)
        return times[0] - window.begin if times else None
    if measurement.times:
        return len(readings.times(measurement.times, window))
    if measurement.peak:
        return max(number for _, number in readings.totals(measurement.peak, window))
    if measurement.lowest:
        return min(number for _, number in readings.totals(measurement.lowest, window))
    assert measurement.integral is not None, "the schema requires one quantity"
    steps = [*readings.totals(measurement.integral, window), (window.end, 0)]
    return sum(number * (end - begin) for (begin, number), (end, _) in pairwise(steps)) / 60


def rounded(value: float) -> float:
    """Rounds to whole numbers from 10, to tenths from 1, and otherwise to thousandths."""
    if value >= 10:
        return round(value)
    return round(value, 1 if value >= 1 else 3)


def amount_text(measurement: Measurement, value: float) -> str:
    """`46`, `61 s`, `250 ms`."""
    if not measurement.is_duration:
        return f"{value:.10g}"
    return f"{value * 1000:g} ms" if 0 < value < 1 else f"{value:.10g} s"


def goal_text(measurement: Measurement) -> str:
    """`at most 150 s`."""
    amount = amount_text(measurement, measurement.limit)
    if measurement.at_least is not None:
        return f"at least {amount}"
    return f"at most {amount}" if measurement.limit else amount
