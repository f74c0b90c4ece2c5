"""The verdict on a few real runs."""

import pytest

from kubesim.testing.repeating.verdict import (
    Ending,
    Failure,
    Run,
    Tally,
    Verdict,
    default_runs,
    fails_too_early,
    judge,
    reproduces,
)

FAILURE = Failure(("AssertionError", "test_a.py:3"), "3 Pods")
PASS = Run()
FAIL = Run(FAILURE)
OTHER = Run(Failure(("AssertionError", "test_a.py:2"), "no Pods"))
CHANGING = Run(FAILURE, Ending(is_changing=True))
EARLY = Run(FAILURE, Ending(is_early=True, is_changing=True))
STARTING = Run(FAILURE, Ending(busy_pods=1))


def seeds(failing, run=FAIL):
    return [run] * failing + [PASS] * (20 - failing)


@pytest.mark.parametrize(
    ("found", "simulated", "real", "verdict", "words"),
    [
        (FAIL, seeds(0), [PASS, FAIL], Verdict.CONFIRMED, "in the same way."),
        (None, seeds(1), [FAIL], Verdict.CONFIRMED, "in the same way."),
        (FAIL, seeds(20), [PASS], Verdict.UNDECIDED, "--kubesim-runs 2 would decide."),
        (FAIL, seeds(20), [PASS] * 2, Verdict.DIFFERS, "a chance of 0.43%."),
        (FAIL, seeds(18), [PASS] * 3, Verdict.DIFFERS, "a chance of 0.56%."),
        (FAIL, seeds(17), [PASS] * 3, Verdict.UNDECIDED, "--kubesim-runs 4 would decide."),
        (FAIL, seeds(0), [PASS] * 3, Verdict.UNDECIDED, "too rare for real runs to decide."),
        (FAIL, seeds(20), [OTHER, Run(problem="skipped")], Verdict.UNDECIDED, "no real run counts."),
        (None, seeds(0), [PASS, FAIL], Verdict.ONLY_REAL, "depends on timing."),
        (None, seeds(0), [PASS] * 3, Verdict.NO_FAILURE, "63% of all runs."),
    ],
)
def test_one_failure_confirms_and_passes_need_a_small_chance(found, simulated, real, verdict, words):
    judgement = judge(found, simulated, real)
    assert judgement.verdict is verdict
    assert judgement.sentence.endswith(words)


@pytest.mark.parametrize(
    ("simulated", "real", "reason"),
    [
        (EARLY, EARLY, "within 2 s of a write"),
        (FAIL, STARTING, "still starting or stopping 1 Pod"),
        (FAIL, CHANGING, "still changing"),
        (CHANGING, Run(FAILURE._replace(message="0 Pods"), STARTING.ending), "more than in kubesim"),
        (PASS, STARTING, "still starting or stopping 1 Pod"),
    ],
)
def test_a_failure_that_can_be_due_to_speed_is_not_counted(simulated, real, reason):
    judgement = judge(None, [simulated] * 20, [real])
    assert judgement.verdict is Verdict.UNDECIDED
    assert reason in judgement.exclusions[0]


@pytest.mark.parametrize(
    ("simulated", "real", "has_caveat"),
    [
        (STARTING, STARTING, False),
        (FAIL, Run(FAILURE, Ending(is_early=True)), False),
        (FAIL, Run(FAILURE._replace(is_at_change=True), EARLY.ending), False),
        (CHANGING, CHANGING, True),
        (CHANGING, STARTING, True),
    ],
)
def test_a_confirmation_mentions_speed_only_if_it_can_be_the_cause(simulated, real, has_caveat):
    judgement = judge(simulated, [simulated] * 20, [real])
    assert judgement.verdict is Verdict.CONFIRMED
    assert ("slower containers" in judgement.sentence) == has_caveat


def test_a_failure_that_needs_the_speed_of_kubesim_is_no_difference():
    assert judge(EARLY, seeds(20, EARLY), [PASS] * 3).verdict is Verdict.UNDECIDED


def test_a_rarer_failure_gets_more_runs():
    assert [default_runs(Tally(failed, 20)) for failed in (0, 20, 15, 9)] == [3, 3, 5, 10]


@pytest.mark.parametrize(
    ("found", "simulated", "is_too_early"),
    [
        (EARLY, seeds(9, EARLY), True),
        (None, seeds(1, EARLY), True),
        (None, seeds(0), False),
        (EARLY, seeds(20), False),
        (None, seeds(20, Run(FAILURE._replace(is_at_change=True), EARLY.ending)), False),
    ],
)
def test_it_is_known_before_a_real_run_whether_kubesim_fails_too_early(found, simulated, is_too_early):
    assert fails_too_early(found, simulated) == is_too_early


def test_a_failure_that_the_test_causes_with_late_events_is_no_difference_but_can_be_confirmed():
    late = FAIL._replace(has_late_events=True)
    assert judge(late, seeds(20, late), [PASS] * 3).verdict is Verdict.UNDECIDED
    assert judge(late, seeds(20, late), [FAIL]).verdict is Verdict.CONFIRMED


def test_a_delayed_run_that_is_merely_slow_shows_no_race():
    delayed = (FAIL, PASS, OTHER, CHANGING, STARTING)
    assert [reproduces(run, FAILURE, seeds(0)) for run in delayed] == [True, False, False, False, False]


@pytest.mark.parametrize(
    ("found", "real", "problem"),
    [
        (None, [PASS], ""),
        (None, [FAIL], "It fails on the cluster c."),
        (None, [EARLY], "It has no verdict on the cluster c."),
        (FAIL, [FAIL], ""),
        (FAIL, [Run(problem="skipped")], "It has no verdict on the cluster c."),
    ],
)
def test_a_test_fails_unless_a_real_run_counts(found, real, problem):
    judgement = judge(found, seeds(20 if found else 0), real)
    assert judgement.problem("c", is_expected_to_pass=found is None) == problem
