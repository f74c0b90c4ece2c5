"""Decides whether two sides of a lesson agree: from its expectations, their times, states and placements.

The differences between their events become notes. With several runs, a difference counts only if every pair shows it.
"""

from collections.abc import Iterator, Sequence

from msgspec.structs import replace
from pydantic import ValidationError

from kubesim.api.conditions import condition
from kubesim.compare.scenarios.chance import Pairs
from kubesim.compare.scenarios.described_behaviours import dependent_details, mark_dependent_rows
from kubesim.compare.scenarios.errors import ComparisonError
from kubesim.compare.scenarios.expectations import compare_counterexample, compare_expectation, compare_output
from kubesim.compare.scenarios.failed_pulls import check_registries, doubts_about_pulls
from kubesim.compare.scenarios.other_pods import other_pods_of
from kubesim.compare.scenarios.placement import PlacementResult, compare_placements
from kubesim.compare.scenarios.side import Side, share_shortest_silences
from kubesim.compare.scenarios.states import compare_states
from kubesim.compare.scenarios.traffic_rows import compare_lost_requests, traffic_rows
from kubesim.history.compare.expectation_rows import NOT_COMPARABLE, Observation, Row
from kubesim.history.compare.findings import Finding
from kubesim.history.compare.pair import Rules
from kubesim.history.compare.recorded_run import LESSON, WITHOUT_BEHAVIOURS, RecordedRun
from kubesim.history.compare.runs import Item, Report
from kubesim.scenario import library, load_scenario
from kubesim.scenario.judging.expectations import track_expectations
from kubesim.scenario.loading.outline import Outline

OTHER_PODS_MAY_DECIDE = (
    "The real nodes also ran other Pods, which change the scheduler's scores. Only `kubesim compare scenario` "
    "without --strict checks whether they decide the placement."
)


def judge_lesson(
    events: Report,
    rules: Rules,
    with_other_pods: Sequence[RecordedRun] = (),
    without_behaviours: Sequence[RecordedRun] = (),
) -> Report:
    """Turns the comparison of all events into that of a lesson. The runs must have their rows.

    `with_other_pods` are further simulated runs, which only show whether other Pods decide a placement.
    `without_behaviours` only show what depends on a described behavior.
    """
    outline = outline_of(events)
    sides = (events.a, events.b)
    names = side_names(events.a[0], events.b[0])
    ours = [Side(names[0], run, outline, rules.slack_seconds) for run in events.a]
    theirs = [Side(names[1], run, outline, rules.slack_seconds) for run in events.b]
    share_shortest_silences(ours)
    share_shortest_silences(theirs)
    pairs = Pairs(ours, theirs)
    rows = tuple(rows_of(outline, pairs, rules))
    states = [compare_states(outline, a, b, rules) for a, b in pairs.all]
    findings = [each.findings for each in states]
    details = pairs.common_findings(findings)
    dependent: list[Item] = []
    described = [side for side in (*ours, *theirs) if side.run.is_simulated]
    if described and without_behaviours:
        changed_rows, changed_details = effects_of_behaviours(outline, described, without_behaviours, rules)
        rows = mark_dependent_rows(rows, changed_rows, without_behaviours[0].meta[WITHOUT_BEHAVIOURS])
        dependent = dependent_details(details, changed_details)
    differences = [*items_of(rows, "differs", pairs), *(each for each in details if each not in dependent)]
    placements = compare_placements(*((*side, *with_other_pods) if side[0].is_simulated else side for side in sides))
    if outline.follows_placement:
        placements = PlacementResult([], {})
    differences += [Item(each, len(pairs.all)) for each in placements.findings]
    if differences:
        check_registries((*events.a, *events.b))
    doubts = list(doubts_about(events)) if differences else []
    if placements.findings and not with_other_pods and any(map(other_pods_of, (*events.a, *events.b))):
        doubts.append(OTHER_PODS_MAY_DECIDE)
    unfinished = [run for run in (*events.a, *events.b) if not any("end" in row for row in run.rows)]
    if unfinished and not differences:
        raise ComparisonError(f"{unfinished[0].label}: the run did not finish, so its expectations cannot be checked")
    lesson = replace(
        events,
        names=names,
        expectations=rows,
        allowance=" ".join([allowance_of(rules), *doubts]),
        widened=0,
        placements={workload: tuple(steps) for workload, steps in placements.steps.items()},
        compares_events=rules.strict,
        not_comparable=(*items_of(rows, NOT_COMPARABLE, pairs), *dependent),
        changes=tuple(outline.changes),
        by_chance=tuple(pairs.states_by_chance(findings)),
        depends_on_seed=pairs.depends_on_seed(),
        looping=tuple(sorted({name for each in states for name in each.looping})),
    )
    if rules.strict:
        return replace(lesson, differences=(*differences, *events.differences))
    return replace(lesson, differences=tuple(differences), notes=events.differences)


def effects_of_behaviours(
    outline: Outline, described: Sequence[Side], without_behaviours: Sequence[RecordedRun], rules: Rules
) -> tuple[list[Row], list[Item]]:
    """Compares kubesim's runs with and without the described behaviors. Returns the table and the other differences."""
    undescribed = [Side(run.cluster, run, outline, rules.slack_seconds) for run in without_behaviours]
    share_shortest_silences(undescribed)
    pairs = Pairs(undescribed, described)
    findings = [compare_states(outline, a, b, rules).findings for a, b in pairs.all]
    return list(rows_of(outline, pairs, rules)), pairs.common_findings(findings)


def items_of(rows: Sequence[Row], status: str, pairs: Pairs) -> list[Item]:
    """The rows with this status, in the form of all other differences."""
    return [Item(finding_of(row), len(pairs.all)) for row in rows if row.status == status]


def rows_of(outline: Outline, pairs: Pairs, rules: Rules) -> Iterator[Row]:
    """Yields the rows of the table, each merged from all pairs of runs."""
    for entry in track_expectations(outline.expect, outline.until):
        yield pairs.merge_rows(
            [compare_expectation(entry.index, entry.text, outline, *pair, rules) for pair in pairs.all]
        )
    found = outline.counterexample
    losing = found.losing_traffic() if found is not None else []
    lost = compare_lost_requests(found, pairs) if found is not None and losing else None
    for load in outline.traffic:
        # A real cluster that loses no request does not contradict a counterexample.
        if lost is None or lost.status == "agrees" or load.name not in losing:
            yield from traffic_rows(load, pairs, rules)
    if lost is not None:
        yield lost
    elif found is not None:
        yield pairs.merge_rows(
            [compare_counterexample(found, *pair, is_transient=outline.is_transient) for pair in pairs.all]
        )
    steps_run = min(len(side.outputs) for pair in pairs.all for side in pair)
    for step in outline.same_output:
        if 0 <= step < steps_run:
            yield pairs.merge_rows([compare_output(step, *pair) for pair in pairs.all])
    for text, reason in outline.unchecked:
        yield Row(text, Observation(None), Observation(None), "not recorded", f"not checked: {reason}")


def allowance_of(rules: Rules) -> str:
    """States the tolerance."""
    share = f" or {rules.tolerance.share:.0%}" if rules.tolerance.share else ""
    tolerance = f"Times may differ by {rules.tolerance.seconds:g} s{share}, unless an expectation allows more."
    if rules.has_fixed_slack:
        return f"{tolerance} Where no timer is measured, a real cluster may take {rules.slack_seconds:g} s longer."
    return (
        f"{tolerance} A real cluster also gets the extra time that its containers took as slack, "
        f"up to {rules.slack_seconds:g} s (--slack)."
    )


def doubts_about(events: Report) -> Iterator[str]:
    """Yields the reasons why a difference may be none, which more seeds cannot rule out."""
    yield from doubts_about_pulls((*events.a, *events.b))
    if events.widened and not any("recordedOn" in run.replay for run in (*events.a, *events.b)):
        yield "The real API server was slow; if that cluster is the later one, repeat this when its machine is idle."
    if all(map(has_failed_sync, (*events.a, *events.b))):
        yield (
            "A ReplicaSet could not create its Pods. The time of its next retry varies between real runs, but not "
            "between seeds, so a difference that depends on that retry may be chance."
        )


def has_failed_sync(run: RecordedRun) -> bool:
    """Whether a ReplicaSet has had the condition ReplicaFailure."""
    return any(row.get("kind") == "ReplicaSet" and condition(row["object"], "ReplicaFailure") for row in run.rows)


def outline_of(events: Report) -> Outline:
    """The expectations in the recordings, or else those of the built-in lesson. A simulated run has the newest."""
    for run in sorted((*events.a, *events.b), key=lambda run: not run.is_simulated):
        if LESSON in run.meta:
            try:
                return Outline.model_validate(run.meta[LESSON])
            except ValidationError:
                raise ComparisonError(f"{run.label}, line 1: `{LESSON}` does not contain valid expectations") from None
    path = library().get(events.name)
    return Outline() if path is None else Outline.of(load_scenario(path))


def side_names(a: RecordedRun, b: RecordedRun) -> tuple[str, str]:
    """`minikube` and `kubesim`; A and B if both ran on the same kind of cluster."""
    return (a.cluster, b.cluster) if a.cluster != b.cluster else ("A", "B")


def finding_of(row: Row) -> Finding:
    """A row that differs, in the form of all other differences."""
    cells = replace(row, is_counterexample=False).cells  # In JSON, a tick always means `met`.
    return Finding("different", "expectation", row.step, "Expectation", row.text, *cells)
