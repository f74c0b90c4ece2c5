"""The doubts that a scenario's file and its expectations raise (ADR 82).

A file with such a doubt is valid, because a stored scenario must still run.
"""

import re
from collections.abc import Iterable, Iterator

from pydantic.alias_generators import to_camel

from kubesim.kubectl import parse_command
from kubesim.scenario.judging.expectations import TrackedExpectation, Verdict
from kubesim.scenario.loading.fault_checks import check_fault
from kubesim.scenario.loading.loaded import Loaded
from kubesim.scenario.spec.schema import Check, Fault, Spec
from kubesim.sim.doubts import Doubt
from kubesim.sim.fault_effects import NoEffectError

QUOTED_OR_ESCAPED = re.compile(r"""\\.|'[^']*'|"(\\.|[^"\\])*["]""", re.DOTALL)
WAITING_VERBS = ("rollout status", "wait")
UNSENT_TRAFFIC = Doubt(
    "nothing was checked, because this replay cannot check its traffic",
    "add an expectation about objects, or use `kubesim run`",
)


def doubts_of_run(loaded: Loaded, judged: Iterable[TrackedExpectation], *, has_counted: bool) -> Iterator[Doubt]:
    """The doubts about a run that has ended, apart from its cluster's. `has_counted`: it has checked its traffic."""
    spec = loaded.scenario.spec
    yield from doubts_in_file(loaded)
    if not loaded.variation.is_changed_lesson:  # The change may be why an object does not exist.
        for entry in judged:
            yield from _doubts_in_selection(entry, spec.expect[entry.index].check)
    if _expects_traffic(spec) and not (has_counted or spec.expect or spec.counterexample or loaded.experiment):
        yield UNSENT_TRAFFIC


def makes_claim(loaded: Loaded) -> bool:
    """Whether the scenario has an expectation, or a step that fails unless a state is reached.

    An experiment is judged by its measurements, after all its cases.
    """
    spec = loaded.scenario.spec
    if loaded.variation.may_differ or loaded.experiment is not None:
        return False
    if spec.expect or spec.counterexample or _expects_traffic(spec):
        return True
    lines = (line for step in spec.steps if not step.may_fail for line in step.kubectl)
    has_condition = any(step.when is not None and step.timeout is None for step in spec.steps)
    return has_condition or any(parse_command(line).verb.name in WAITING_VERBS for line in lines)


def doubts_in_file(loaded: Loaded) -> Iterator[Doubt]:
    """The steps and the traffic of a valid scenario that do not do what they say."""
    spec = loaded.scenario.spec
    for index, step in enumerate(spec.steps):
        for place, line in enumerate(step.kubectl):
            own = [place] if len(step.kubectl) > 1 else []
            yield from doubts_in_command(loaded, line, "steps", index, "kubectl", *own)
        if step.fault is not None:
            yield from _doubts_in_fault(loaded, index, step.fault)
    for index, traffic in enumerate(spec.traffic):
        if isinstance(traffic.rate, list) and traffic.rate != sorted(traffic.rate, key=lambda point: point.after):
            reason = f"{_field(loaded, 'traffic', index, 'rate')}: the points are not in time order"
            yield Doubt(reason, "each `after` counts from the start of the load")


def doubts_in_command(loaded: Loaded, line: str, *path: str | int) -> Iterator[Doubt]:
    """Finds several commands in the text at a path in the spec."""
    if re.search(r"\n[a-z]", QUOTED_OR_ESCAPED.sub("_", line.strip())):
        remedy = "write several commands as a list, and one command in one line"
        yield Doubt(f"{_field(loaded, *path)}: these lines are read as one command", remedy)


def warn_about(loaded: Loaded, doubts: Iterable[Doubt]) -> None:
    """Reports doubts as warnings, which a command that only loads the file shows too."""
    for doubt in doubts:
        loaded.consent.warn(f"{loaded.document.source}, {doubt}")


def _doubts_in_selection(entry: TrackedExpectation, check: Check) -> Iterator[Doubt]:
    """Finds an expectation that is met only because the objects that it names never existed."""
    has_namespace = check.namespace not in ("default", "*")
    is_narrowed = entry.check.name or check.selector or has_namespace
    is_vacuous = (check.where or check.count == 0) and is_narrowed and not entry.has_subject
    if entry.verdict is not Verdict.MET or not is_vacuous:
        return
    what = check.get if entry.check.name else entry.check.resource.kind
    if check.selector:
        what += f" with {check.selector}"
    if has_namespace:
        what += f" in the namespace {check.namespace}"
    yield Doubt(
        f'"{entry.text}" proves nothing: there was no {what} at any time during the run',
        "correct it, or write `never` without `where` and `count` to expect that there is none",
    )


def _doubts_in_fault(loaded: Loaded, index: int, fault: Fault) -> Iterator[Doubt]:
    try:
        check_fault(loaded.scenario, fault, loaded.applied_objects)
    except NoEffectError as error:
        where = _field(loaded, "steps", index, "fault", to_camel(fault.verbs[0]))
        yield Doubt(f"{where}: {error.reason}", error.remedy)
    if fault.slow and fault.seconds and not fault.latency:
        yield Doubt(f"{_field(loaded, 'steps', index, 'fault')}: slow ignores seconds", "write latency instead")


def _expects_traffic(spec: Spec) -> bool:
    """Whether the scenario has an expectation about the results of its requests."""
    return any(each.has_expectations for each in spec.traffic)


def _field(loaded: Loaded, *path: str | int) -> str:
    """It omits the file's path, because a report shows the doubt to others."""
    names = list(map(str, path))
    return f"line {loaded.document.line_at(['spec', *names])}: {'.'.join(names)}"
