"""Computes the charts and the marks of one case from its readings. Pure; the page only draws them."""

import math
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Literal

import msgspec

from kubesim.scenario.experiment.readings import (
    WHOLE,
    Readings,
    StepFunction,
    Window,
    failures_in,
    latency_of,
)
from kubesim.scenario.experiment.schema import Chart, Color, Experiment, Mark, Measurement, ObjectCount, Series
from kubesim.scenario.running.traffic import RequestResult
from kubesim.scenario.spec.schema import Spec

BARS_MAX = 90
BAR_SECONDS = (1, 2, 5, 10, 15, 30, 60)
COLORS: tuple[Color, ...] = ("green", "purple", "blue", "amber", "grey", "lightGreen")

Steps = list[tuple[float, float]]  # Each value holds from its time until the next one.
Rows = dict[str, list[Steps]]  # The steps of each layer, by the name of the row.
Shape = Literal["bars", "area", "line", "state"]


class Layer(msgspec.Struct, frozen=True):
    """How one series is drawn. Bars and areas are stacked, and a state is either 0 or 1."""

    label: str
    color: Color
    shape: Shape


class ChartLayout(msgspec.Struct, frozen=True):
    """The parts of a chart that are the same for all settings. The first layer is compared with the previous run."""

    title: str
    layers: list[Layer]
    max: float | None


class MarkedTimes(msgspec.Struct, frozen=True, omit_defaults=True):
    """A mark that occurs in a run. With `until`, it is an interval."""

    label: str
    times: list[float]
    until: float | None = None


class CaseCharts(msgspec.Struct, frozen=True):
    """What the page draws for one case."""

    marks: list[MarkedTimes]
    charts: list[Rows]


def default_charts(traffic: Sequence[str], measurements: Sequence[Measurement]) -> list[Chart]:
    """The requests of the first load, if there is one, and the Pods: those that are measured first, or else all."""
    counts = [count for each in measurements if (count := each.peak or each.lowest or each.integral)]
    measured = next((count for count in counts if count.get in ("pods", "pod", "po")), ObjectCount(get="pods"))
    pods = partial(ObjectCount, get="pods", namespace=measured.namespace, selector=measured.selector)
    unfinished = {"status.phase": {"oneOf": ["Pending", "Running"]}}
    deleted = {"metadata.deletionTimestamp": {"exists": True}}
    series = [
        Series(label="ready", count=pods(ready=True)),
        Series(label="not ready", color="lightGreen", count=pods(ready=False, where=unfinished)),
        Series(label="terminating", color="amber", count=pods(with_terminating=True, where=deleted)),
    ]
    return [*(Chart(requests=name) for name in traffic[:1]), Chart(title="Pods, as the API shows them", series=series)]


def layout_of(chart: Chart) -> ChartLayout:
    """Describes a chart for the page."""
    if chart.requests:
        layers = [Layer("failed", "red", "bars"), Layer("answered", "grey", "bars")]
        if chart.capacity:
            layers.append(Layer(chart.capacity.label, "green", "line"))
        return ChartLayout(chart.title or "Requests sent per second", layers, chart.max)
    if chart.latency:
        return ChartLayout(chart.title or "Latency in seconds", [Layer("95th percentile", "amber", "bars")], chart.max)
    layers = [
        Layer(each.label, each.color or color, _shape_of(each))
        for each, color in zip(chart.series or (), COLORS, strict=False)
    ]
    return ChartLayout(chart.title, layers, chart.max)


def _shape_of(series: Series) -> Shape:
    if series.since:
        return "state"
    return "line" if series.line else "area"


def chart_window(experiment: Experiment, spec: Spec) -> Window:
    """The time axis. Clients stop one timeout before the end of the run, which would look like an outage."""
    lasting = [each for each in spec.traffic if each.until is None or each.until >= spec.until]
    timeout = max((each.timeout for each in lasting), default=0)
    end = spec.until - timeout
    return Window(experiment.from_, end if end > experiment.from_ else spec.until)


def bar_seconds(window: Window) -> int:
    """The width of a bar."""
    least = (window.end - window.begin) / BARS_MAX
    return next((each for each in BAR_SECONDS if each >= least), 60 * math.ceil(least / 60))


def case_charts(experiment: Experiment, case: str, readings: Readings, window: Window) -> CaseCharts:
    """The marks of a case in the order of their times, and the rows of each chart."""
    marks = [
        MarkedTimes(mark.label, list(dict.fromkeys(round(each, 1) for each in times)), mark.until)
        for mark in experiment.marks
        if mark.case in ("", case) and (times := _times_of(mark, readings, window))
    ]
    marks.sort(key=lambda mark: mark.times[0])
    return CaseCharts(marks, [_rows_of(chart, readings, window) for chart in experiment.charts])


def _times_of(mark: Mark, readings: Readings, window: Window) -> list[float]:
    if mark.first:
        return readings.times(mark.first, window)[:1]
    if mark.each:
        return readings.times(mark.each, window)
    if mark.holds:
        since = readings.holds_since(mark.holds, window)
        return [since] if since and since > window.begin else []
    return [mark.at] if mark.at is not None and window.includes(mark.at) else []


def _rows_of(chart: Chart, readings: Readings, window: Window) -> Rows:
    if chart.requests:
        rows = {WHOLE: _request_rates(chart.requests, readings, window)}
        if capacity := chart.capacity:
            pods = readings.totals(capacity.count, window)
            rows[WHOLE].append([(seconds, number * capacity.each) for seconds, number in pods])
    elif chart.latency:
        bars = list(_bars(readings.sent(chart.latency, window), window))
        rows = {WHOLE: [[(begin, latency_of(sent) or 0) for begin, sent in bars]]}
    elif chart.series and chart.series[0].since:
        rows = _state_rows(chart.series, readings, window)
    else:
        rows = _count_rows(chart, readings, window)
    return {name: [_compact(steps, window) for steps in rows[name]] for name in sorted(rows)}


def _request_rates(traffic: str, readings: Readings, window: Window) -> list[Steps]:
    """The failed and the answered requests per second."""
    failed: Steps = []
    answered: Steps = []
    for begin, sent in _bars(readings.sent(traffic, window), window):
        seconds = max(1, min(bar_seconds(window), window.end - begin))
        failed.append((begin, failures_in(sent) / seconds))
        answered.append((begin, (len(sent) - failures_in(sent)) / seconds))
    return [failed, answered]


def _bars(requests: Sequence[RequestResult], window: Window) -> Iterator[tuple[float, list[RequestResult]]]:
    """Groups requests by the bar in which they were sent."""
    width = bar_seconds(window)
    bars: list[list[RequestResult]] = [[] for _ in range(math.ceil((window.end - window.begin) / width))]
    for each in requests:
        bars[int((each.sent_seconds - window.begin) // width)].append(each)
    return ((window.begin + index * width, sent) for index, sent in enumerate(bars))


def _count_rows(chart: Chart, readings: Readings, window: Window) -> Rows:
    layers = [readings.count(each.count, chart.per).within(window) for each in chart.series or () if each.count]
    names = {name for steps in layers for _, rows in steps for name in rows} if chart.per else {WHOLE}
    names.update(chart.rows)
    return {name: [[(seconds, rows.get(name, 0)) for seconds, rows in steps] for steps in layers] for name in names}


def _state_rows(series: Sequence[Series], readings: Readings, window: Window) -> Rows:
    changes = [(each, index) for index, one in enumerate(series) if one.since for each in readings.sightings(one.since)]
    states: dict[str, StepFunction[int | None]] = {}
    for sighting, index in sorted(changes):
        states.setdefault(sighting.name, StepFunction(None)).set(sighting.seconds, index)
    return {
        name: [
            [(seconds, int(state == index)) for seconds, state in row.within(window)] for index in range(len(series))
        ]
        for name, row in states.items()
    }


def _compact(steps: Steps, window: Window) -> Steps:
    """Rounds steps to what a chart can show, and drops those that change nothing."""
    function = StepFunction(0.0)
    for seconds, value in steps:
        function.set(round(seconds, 1), round(value, 3))
    return function.within(window)
