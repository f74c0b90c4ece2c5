"""The verdict on a lesson, for recordings in which only the times and one counter vary."""

import asyncio

import pytest
from msgspec.structs import replace

from kubesim.compare.real_cluster.settling import settle
from kubesim.compare.scenarios.errors import ComparisonError
from kubesim.compare.scenarios.verdict import judge_lesson
from kubesim.history.compare.pair import Rules
from kubesim.history.compare.recorded_run import run_of
from kubesim.history.compare.runs import compare_runs
from kubesim.history.compare.settled_state import settled_state

READY = {"get": "deployment/web", "where": {"status.readyReplicas": 2}}
TIMER = {"since": {"get": "deployment/web"}, "event": "its creation"}
KNOWN = {**TIMER, "later": "10s", "because": "it polls"}


def recording(ready_at, *, real, expect, start=10.0, created_after=1.0, replicas=2, changes=()):
    """A step that is planned at 10 s creates a Deployment. `ready_at` counts from its creation."""

    def change(time, verb, **status):
        obj = {"metadata": {"name": "web", "namespace": "default"}, "status": status}
        return {"t": time, "verb": verb, "kind": "Deployment", "namespace": "default", "name": "web", "object": obj}

    lesson = {"expect": [expect], "stepTimes": [10], "until": 200, "changes": list(changes)}
    meta = {"seed": -1, "replay": {"cluster": "minikube"}} if real else {"seed": 1}
    rows = [
        {"t": 0, "meta": {**meta, "lesson": lesson}},
        {"t": start, "step": {"kubectl": ["apply"]}, "n": 0},
        change(start + created_after, "ADDED"),
        change(start + created_after + ready_at, "MODIFIED", readyReplicas=2, replicas=replicas),
        {"t": start + 190, "end": True},
    ]
    return replace(run_of(rows, "run"), rows=tuple(rows))


def judged(real, simulated):
    return judge_lesson(compare_runs(real, simulated, Rules()), Rules())


@pytest.mark.parametrize(
    ("timing", "real", "status"),
    [
        (None, 42, "agrees"), (None, 43, "differs"), (None, 38, "agrees"), (None, 37, "differs"),
        (TIMER, 42, "agrees"), (TIMER, 43, "differs"), (TIMER, 37, "differs"),
        ({**TIMER, "tolerance": "5s"}, 35, "agrees"),
        (KNOWN, 52, "explained"), (KNOWN, 53, "differs"), (KNOWN, 37, "differs"),
    ],
)  # fmt: skip
def test_every_allowance_has_a_size_and_a_direction(timing, real, status) -> None:
    expect = {"eventually": READY, "timing": timing}
    sides = [recording(real, real=True, expect=expect)], [recording(40, real=False, expect=expect)]
    assert judged(*sides).status == status
    assert judged(*reversed(sides)).status == status


@pytest.mark.parametrize(("real", "status"), [(52, "agrees"), (53, "differs"), (37, "differs")])
def test_an_explicit_slack_applies_whatever_the_containers_took(real, status) -> None:
    rules = Rules(slack_seconds=10, has_fixed_slack=True)
    sides = ([recording(at, real=is_real, expect={"eventually": READY})] for at, is_real in ((real, True), (40, False)))
    assert judge_lesson(compare_runs(*sides, rules), rules).status == status


def test_a_timer_is_measured_from_its_cause() -> None:
    expect = {"eventually": READY, "timing": TIMER}
    real = recording(40, real=True, expect=expect, created_after=25)
    (row,) = judged([real], [recording(40, real=False, expect=expect)]).expectations
    assert (row.status, *row.cells) == ("agrees", "✔ 1:15", "✔ 0:51")
    assert row.remark == "40 s on minikube and 40 s on kubesim after its creation"


def test_a_cause_that_neither_side_has_is_blamed_on_the_scenario() -> None:
    expect = {"eventually": READY, "timing": {"since": "heartbeat"}}
    (row,) = judged(*([recording(5, real=real, expect=expect)] for real in (True, False))).expectations
    assert (row.status, row.marks) == ("differs", ["≠", "≠"])
    assert row.remark.endswith("check timing.since in the scenario")


def test_a_window_moves_with_a_step_that_started_late() -> None:
    expect = {"eventually": READY, "by": "20s"}
    sides = ([recording(5, real=real, expect=expect, start=70)] for real in (True, False))
    assert judged(*sides).status == "agrees"


@pytest.mark.parametrize(
    ("real", "simulated", "status"), [(5, 60, "differs"), (60, 5, "differs"), (5, 5, "agrees"), (28, 29.5, "agrees")]
)
def test_if_one_side_violates_an_expectation_the_other_must_at_the_same_time(real, simulated, status) -> None:
    expect = {"never": READY, "by": "40s"}
    report = judged([recording(real, real=True, expect=expect)], [recording(simulated, real=False, expect=expect)])
    (row,) = report.expectations
    assert (report.status, row.a.is_met, row.b.is_met) == (status, real > 29, simulated > 29)


@pytest.mark.parametrize(("real", "status"), [(7, "agrees"), (8, "differs"), (150, "differs")])
def test_changed_runs_agree_if_both_violate_an_expectation_at_about_the_same_time(real, status) -> None:
    given = {"expect": {"never": READY, "by": "100s"}, "changes": ["grace=20s"]}
    assert judged([recording(real, real=True, **given)], [recording(5, real=False, **given)]).status == status


@pytest.mark.parametrize("kind", ["eventually", "stays", "inTheEnd"])
def test_a_state_that_neither_changed_run_reaches_is_not_checked(kind) -> None:
    given = {"expect": {kind: {**READY, "where": {"status.readyReplicas": 6}}}, "changes": ["replicas=2"]}
    report = judged([recording(150, real=True, **given)], [recording(5, real=False, **given)])
    assert report.headline.endswith("1 expectation could not be checked.")


def test_a_different_state_is_a_difference_although_all_expectations_are_met() -> None:
    expect = {"eventually": READY}
    report = judged([recording(5, real=True, expect=expect, replicas=3)], [recording(5, real=False, expect=expect)])
    (item,) = report.differences
    assert (item.finding.what, item.finding.expected, item.finding.found) == (
        "replicas at the end of the step",
        "3",
        "2",
    )


def test_a_difference_in_one_of_two_real_runs_is_shown_and_does_not_count() -> None:
    expect = {"eventually": READY, "timing": TIMER}
    real = [recording(seconds, real=True, expect=expect) for seconds in (60, 40)]
    report = judged(real, [recording(40, real=False, expect=expect)])
    assert (report.status, report.expectations[0].status) == ("agrees", "varies")
    assert report.expectations[0].remark.startswith(
        "it depends on chance: as shown in 1 of 2 runs on minikube and in 1 of 1 on kubesim; in another run: 60 s"
    )


def test_invalid_expectations_in_a_recording_are_an_error() -> None:
    with pytest.raises(ComparisonError, match="does not contain valid expectations"):
        judged(*([recording(5, real=real, expect={"soon": READY})] for real in (True, False)))


async def test_a_step_waits_for_the_predicted_state_or_until_nothing_changes(cluster) -> None:
    async def seconds_to_settle(predicted):
        began = cluster.sim.clock.now()
        await settle(cluster.observer, [predicted], 0)
        return cluster.sim.clock.now() - began

    await cluster.run_for(30)
    empty = settled_state(cluster.observer.latest)
    assert await seconds_to_settle(empty) == 0
    await cluster.kubectl("run web --image=nginx")
    assert 0 < await seconds_to_settle({**empty, ("Pod/web", "Pods that are Running, ready"): "1"}) < 15
    await asyncio.sleep(1)
    assert await seconds_to_settle(empty) == 15


def test_a_cause_may_occur_at_the_same_instant_as_its_effect() -> None:
    expect = {"eventually": READY, "timing": TIMER}
    sides = ([recording(0, real=real, expect=expect, created_after=1.0004)] for real in (True, False))
    assert judged(*sides).status == "agrees"


def test_an_interrupted_replay_gets_no_verdict() -> None:
    expect = {"never": {"get": "pod/broken"}}
    real = recording(5, real=True, expect=expect)
    with pytest.raises(ComparisonError, match="did not finish"):
        judged([replace(real, rows=real.rows[:-1])], [recording(5, real=False, expect=expect)])
