"""Every built-in exercise correctly grades its solution, alternative fixes, wrong fixes and no fix."""

import re
from functools import partial

import pytest

from kubesim.lessons.course import file_of, files, read_course
from kubesim.lessons.exercise import Result, exercises, find_exercise, load_exercise
from kubesim.lessons.exercise.results import points_of
from kubesim.lessons.exercise.trial import trial, try_repair
from kubesim.sim import run as run_on_virtual_time

# Those that need helm are played with it in tests/e2e/programs/test_course.py.
BY_THEMSELVES = [name for name, path in exercises().items() if "\n  needs:" not in path.read_text()]


@pytest.mark.parametrize("name", exercises())
def test_the_initial_state_fails_and_the_solution_passes(name: str) -> None:
    exercise, untouched = load_exercise(find_exercise(name)), list[Result]()
    doubts = []
    assert (run_on_virtual_time(lambda: trial(exercise, untouched=untouched, doubts=doubts)), doubts) == ([], [])
    assert (len(untouched), points_of(untouched)) == (len(exercise.spec.expect), 0)
    assert len(exercise.spec.other_solutions) >= 2
    assert len([mistake for mistake in exercise.spec.mistakes if mistake.misses]) >= 2


@pytest.mark.parametrize("name", BY_THEMSELVES)
def test_alternative_solutions_pass_and_known_mistakes_fail(name: str) -> None:
    exercise = load_exercise(find_exercise(name))
    for repair in (*exercise.spec.other_solutions, *exercise.spec.mistakes):
        doubts = []
        problems = run_on_virtual_time(partial(try_repair, exercise, repair, doubts=doubts))
        assert (problems, doubts) == ([], []), repair.say


@pytest.mark.parametrize(
    "step", [step for name in ("ckad", "cka") for step in read_course(name).steps if "practice/" in step]
)
def test_the_commands_of_a_practice_exercise_reach_its_goals(step: str) -> None:
    """The exercises of the first class need a served cluster, so tests/e2e covers them."""
    doubts = []
    assert (run_on_virtual_time(partial(trial, load_exercise(file_of(step)), doubts=doubts)), doubts) == ([], [])


def test_a_hint_names_the_pod_replica_set_or_claim_to_describe() -> None:
    """`kubectl describe` prints no Events if it selects several objects."""
    unnamed = re.compile(r"describe (?:pod|replicaset|rs|pvc|persistentvolumeclaim)s?(?:`| -l)")
    texts = {step: " ".join(path.read_text("utf-8").split()) for step, path in files().items()}
    assert [step for step, text in texts.items() if unnamed.search(text)] == []
