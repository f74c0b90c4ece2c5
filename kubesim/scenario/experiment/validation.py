"""Checks that an experiment refers only to cases, traffic, times, moments and fields that exist."""

import math
import re
from collections.abc import Collection, Iterator, Mapping

from kubesim.history.where import CheckError
from kubesim.kubectl.command import unknown
from kubesim.presentation.stops.selection import Selector
from kubesim.scenario.experiment.measurements import window_of
from kubesim.scenario.experiment.readings import Window
from kubesim.scenario.experiment.schema import Experiment, FieldPath, Moments, ObjectCount, parts_of
from kubesim.scenario.experiment.settings import COMBINATIONS_MAX, settings_in
from kubesim.scenario.spec.parameters import CASE, PLACEHOLDER, Parameter
from kubesim.scenario.spec.schema import Check, Spec

ROOT = ("experiment",)
Problem = tuple[FieldPath, str]  # The path is below `spec`.
# The fields that the page and the table of a sweep show once for all runs.
SHARED_FIELD = re.compile(
    r"title|about|until"
    r"|experiment\.(from|hint|conclusion|cases\..+)"
    r"|experiment\.measurements(\.\d+(\.(title|case|hint|atMost|atLeast))?)?"
    r"|experiment\.charts(\.\d+(\.(title|max|capacity\.label|series\.\d+\.(label|color|line)))?)?"
)


def problems_in(experiment: Experiment, spec: Spec, parameters: Mapping[str, Parameter]) -> Iterator[Problem]:
    """Yields everything that is wrong, apart from the checks."""
    settings = settings_in(parameters).values()
    number = math.prod(len(each.values) for each in settings)
    if number == 1:
        yield ROOT, "an experiment needs a parameter with title, default and values"
    elif all(each.hidden for each in settings):
        yield ("parameters",), "an experiment needs a setting that is not hidden"
    if number > COMBINATIONS_MAX:
        yield ("parameters",), f"{number} combinations exceed the limit of {COMBINATIONS_MAX}; remove some values"
    if list(experiment.cases) != (parameters[CASE].values if CASE in parameters else []):
        yield (*ROOT, "cases"), "write the names of the cases here; a parameter or --set cannot change them"
    if experiment.from_ >= spec.until:
        yield (*ROOT, "from"), "this is not before the end of the run (until)"
    if spec.expect or any(each.answered or each.failed or each.answers for each in spec.traffic):
        yield ROOT, "an experiment has goals instead of expectations; remove those of expect and traffic"
    yield from _problems_in_measurements(experiment, spec)
    for index, mark in enumerate(experiment.marks):
        yield from _unknown((*ROOT, "marks", index, "case"), "case", mark.case or None, experiment.cases)
    for index, chart in enumerate(experiment.charts):
        for name in (chart.requests, chart.latency):
            yield from _unknown((*ROOT, "charts", index), "traffic", name, [each.name for each in spec.traffic])
    for path, moments in parts_of(experiment, Moments, ROOT):
        try:
            Selector(moments.see, moments.where).check_type()
        except CheckError as error:
            yield path, str(error)


def misplaced_settings(written: object, names: Collection[str], path: FieldPath = ()) -> Iterator[Problem]:
    """Yields each `${NAME}` in a field that all runs share. `written` is the spec before any substitution."""
    if isinstance(written, dict | list):
        for key, value in written.items() if isinstance(written, dict) else enumerate(written):
            yield from misplaced_settings(value, names, (*path, key))
    elif isinstance(written, str) and SHARED_FIELD.fullmatch(".".join(map(str, path))):
        for found in PLACEHOLDER.finditer(written):
            if found[1] in names:
                yield path, f"this must be the same in all runs of an experiment; replace {found[0]} with a fixed value"


def checks_in(experiment: Experiment) -> Iterator[tuple[FieldPath, Check]]:
    """Yields its checks, and for each count a check that names all of its fields."""
    yield from parts_of(experiment, Check, ROOT)
    for path, count in parts_of(experiment, ObjectCount, ROOT):
        per = experiment.charts[int(path[2])].per if path[1] == "charts" else ""
        fields = {field: {"exists": True} for field in (count.distinct, count.sum, per) if field}
        yield path, count.check.model_copy(update={"where": fields | count.where})


def _problems_in_measurements(experiment: Experiment, spec: Spec) -> Iterator[Problem]:
    for index, measurement in enumerate(experiment.measurements):
        path = (*ROOT, "measurements", index)
        if experiment.cases and not measurement.case:
            yield path, f"a measurement needs a case: {' or '.join(experiment.cases)}"
        yield from _unknown((*path, "case"), "case", measurement.case or None, experiment.cases)
        traffic = [each.name for each in spec.traffic if each.case in ("", measurement.case)]
        for name in (measurement.failed_requests, measurement.latency):
            yield from _unknown(path, "traffic", name, traffic)
        window = window_of(measurement, Window(experiment.from_, spec.until))
        if window.begin >= window.end:
            yield path, f"it starts at {window.begin:g} s, but ends at {window.end:g} s"


def _unknown(path: FieldPath, what: str, name: str | None, known: Collection[str]) -> Iterator[Problem]:
    if name is not None and name not in known:
        yield path, unknown(f"{what} {name!r}", name, list(known))
