"""Collects the readings of an experiment while one of its cases runs. It only observes."""

import itertools
import math
from collections.abc import Callable, Iterable, Sequence

from kubesim.api import json_codec
from kubesim.api.conditions import condition
from kubesim.api.resources import Resource
from kubesim.api.stored import Object, Stored
from kubesim.history.moment_order import MomentOrder, StepStart
from kubesim.history.narration.events import What
from kubesim.history.recording import ATTEMPT, Change, Observer
from kubesim.presentation.stops.occurrences import RECORD_TYPES, occurrences_of, record_events
from kubesim.presentation.stops.selection import Selector
from kubesim.scenario.experiment.readings import WHOLE, Readings, Sighting
from kubesim.scenario.experiment.schema import Experiment, Moments, ObjectCount, parts_of
from kubesim.scenario.judging.check import MISSING, parse_check, value_at
from kubesim.scenario.running.traffic import Load
from kubesim.scenario.spec.schema import Check
from kubesim.scenario.spec.stops import kinds_of_targets
from kubesim.sim.doubts import Doubt

BEFORE_THE_RUN = -1.0


class Meter:
    """Evaluates counts and checks at the end of each instant with a change, and selects moments as stops do."""

    def __init__(self, experiment: Experiment, observer: Observer, now: Callable[[], float]) -> None:
        self._readings = Readings()
        self._observer = observer
        self._now = now
        clock = observer.sim.clock
        counts = [(each, "") for _, each in parts_of(experiment.measurements, ObjectCount)]
        counts += [(each, chart.per) for chart in experiment.charts for _, each in parts_of(chart, ObjectCount)]
        self._counts = [
            (parse_check(each.check, clock), each, per, self._readings.count(each, per)) for each, per in counts
        ]
        self._checks = [
            (parse_check(each, clock), self._readings.check(each)) for _, each in parts_of(experiment, Check)
        ]
        parsed = [each[0] for each in self._counts] + [each[0] for each in self._checks]
        self._is_timed = any(each.is_timed for each in parsed)
        self._resources = {resource.kind.lower(): resource for each in parsed for resource in each.resources}
        self._is_due = False
        self.moments = MomentLog([each for _, each in parts_of(experiment, Moments)])

    @property
    def kinds(self) -> dict[str, Resource | None]:
        """The kinds that the run must follow, in lower case."""
        return self.moments.kinds | self._resources

    def start(self, loads: Sequence[Load], until_seconds: float) -> Callable[[], None]:
        """Begins to observe, and returns the function that ends it."""
        for load in loads:
            load.on_result = self._readings.requests.setdefault(load.traffic.name, []).append
        self._read()
        if self._is_timed:  # An age is reached without any change.
            for seconds in range(1, math.ceil(until_seconds)):
                self._observer.sim.loop.call_later(seconds, self._read)
        return self._observer.listen(self._changed, needs_heartbeats=False)

    def finish(self) -> Readings:
        """Returns the readings. Call it once, after the run."""
        self.moments.select_into(self._readings)
        self._readings.doubts_of_run = list(self._observer.sim.trace.doubts)
        return self._readings

    def _changed(self, change: Change) -> None:
        if not self._is_due and change.kind.lower() in self._resources:
            self._is_due = True
            loop = self._observer.sim.loop
            loop.call_at_ns(loop.now_ns, self._read)

    def _read(self) -> None:
        self._is_due = False
        world = self._observer.latest
        for check, count, per, numbers in self._counts:
            numbers.set(self._now(), count_rows(check.matching(world), count, per))
        for check, verdicts in self._checks:
            verdicts.set(self._now(), check.holds(world))


class MomentLog:
    """Keeps those rows of a run's recording in which the selectors can find a moment."""

    def __init__(self, selected: Sequence[Moments]) -> None:
        distinct = {repr(each): each for each in selected}.values()
        self._selectors = [(Selector(each.see, each.where), each) for each in distinct]
        self._types = {selector.type for selector, _ in self._selectors}
        self._selects_writes = not self._types.isdisjoint(What)
        self._order = MomentOrder()
        self.events = frozenset(event for event in record_events() if RECORD_TYPES.get(event, event) in self._types)
        self.kinds = kinds_of_targets(each.see.partition(" ")[2].strip() for each in selected)

    def add(self, row: Object) -> None:
        """Processes the next row, which has not been encoded."""
        event = ATTEMPT if "attempt" in row else row.get("record")
        if event is not None and event not in self.events:
            return
        if "decision" in row and row["decision"]["rule"] not in self._types:
            return
        if "verb" not in row:
            self._order.add(json_codec.loads(json_codec.dumps(row)))  # `where` must see the values of a recording.
        elif self._selects_writes:
            self._order.add(row)

    def select_into(self, readings: Readings) -> None:
        """Adds the selected moments to the readings."""
        has_begun = False  # A recording starts with the decisions that are still current from the boot.
        for order, moment in enumerate(self._order.take()):
            has_begun = has_begun or moment.seconds > 0 or isinstance(moment.source, StepStart)
            seconds = moment.seconds if has_begun else BEFORE_THE_RUN
            for occurrence, (selector, moments) in itertools.product(occurrences_of(moment), self._selectors):
                if selector.matches(occurrence):
                    readings.sightings(moments).append(Sighting(order, seconds, occurrence.name or occurrence.by))
        for selector, moments in self._selectors:
            if not readings.sightings(moments) and (problem := selector.unknown_value()):
                readings.doubts.append(Doubt(f'"{moments.see}" selects nothing', problem))


def count_rows(matching: Iterable[Stored], count: ObjectCount, per: str) -> dict[str, int]:
    """Counts objects for each value of the field `per`. An object without one of the named fields does not count."""
    rows: dict[str, dict[str, int]] = {}  # What each object or distinct value adds to its row.
    for stored in matching:
        obj = stored.object
        is_ready = condition(obj, "Ready").get("status") == "True"
        if count.ready not in (None, is_ready) or (stored.metadata.deletion_timestamp and not count.with_terminating):
            continue
        row = value_at(obj, per) if per else WHOLE
        counted = value_at(obj, count.distinct) if count.distinct else stored.key
        amount = value_at(obj, count.sum) if count.sum else 1
        if row is not MISSING and counted is not MISSING and isinstance(amount, int):
            rows.setdefault(str(row), {})[str(counted)] = amount
    return {row: sum(amounts.values()) for row, amounts in rows.items()}
