"""The verdict on a few real runs."""

import pytest

from kubesim.testing.repeating.verdict import (
    TOO_SHORT,
    Ending,
    Failure,
    Run,
    Tally,
    Verdict,
    default_runs,
    judge,
    reproduces,
    why_undecidable,
)

FAILURE = Failure(("AssertionError", "test_a.py:3"), "3 Pods")
PASS = Run()
FAIL = Run(FAILURE)
OTHER = Run(Failure(("AssertionError", "test_a.py:2"), "no Pods"))
CHANGING = Run(FAILURE, Ending(is_changing=True))
EARLY = Run(FAILURE, Ending(is_early=True, is_changing=True))
STARTING = Run(FAILURE, Ending(busy_pods=1))
REFUSED = Run(FAILURE, EARLY.ending._replace(is_refused=True))
DELAY = "scheduler saw changes to Pods 1 s late"


def late(run, *, is_slow=False):
    return run._replace(ending=run.ending._replace(delay=DELAY, is_race=not is_slow, is_slow=is_slow))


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
        (PASS, REFUSED, "within 2 s of a write"),
        (late(FAIL), STARTING, "still starting or stopping 1 Pod"),
        (late(CHANGING, is_slow=True), CHANGING, "a wait may be too short"),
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
        (REFUSED, REFUSED, False),
        (late(EARLY), EARLY, True),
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
        (REFUSED, seeds(20, REFUSED), False),
        (late(EARLY), seeds(20, late(EARLY)), False),
        (None, seeds(20, Run(FAILURE._replace(is_at_change=True), EARLY.ending)), False),
    ],
)
def test_it_is_known_before_a_real_run_whether_kubesim_fails_too_early(found, simulated, is_too_early):
    assert ("within 2 s of a write" in why_undecidable(found, simulated)) == is_too_early


def test_it_is_known_before_a_real_run_whether_kubesim_is_merely_slow():
    slow = late(CHANGING, is_slow=True)
    assert why_undecidable(slow, seeds(20, slow)) == TOO_SHORT


@pytest.mark.parametrize(
    ("real", "verdict", "words"),
    [([PASS] * 3, Verdict.UNDECIDED, "no contradiction"), ([PASS, FAIL], Verdict.CONFIRMED, "in the same way")],
)
def test_a_race_can_be_confirmed_but_not_contradicted(real, verdict, words):
    judgement = judge(late(FAIL), seeds(20, late(FAIL)), real)
    assert judgement.verdict is verdict
    assert words in judgement.sentence
    assert judgement.sentence.endswith(f"In kubesim, {DELAY}.")


@pytest.mark.parametrize(
    ("simulated", "real", "is_reproduced"),
    [
        (late(FAIL), FAIL, True),
        (late(EARLY), EARLY, True),
        (late(REFUSED, is_slow=True), REFUSED, True),
        (late(PASS), FAIL, False),
        (late(OTHER), FAIL, False),
        (late(FAIL), STARTING, False),
        (late(EARLY, is_slow=True), EARLY, False),
        (late(CHANGING, is_slow=True), FAIL, False),
    ],
)
def test_a_run_with_latencies_reproduces_a_real_failure_unless_either_is_merely_slow(simulated, real, is_reproduced):
    assert reproduces(simulated, real) == is_reproduced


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
