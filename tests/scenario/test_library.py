"""The scenario library: its narration, and that its expectations hold for other seeds and another order of tasks.

The narration of each lesson is pinned in the narration.txt next to it. After changing the behavior or the messages of
a component, run this file with `-k narration --write-narrations`. The change must explain every difference.
"""

import re
from typing import Any

import pytest

from kubesim.history.recording import ordered_outcome
from kubesim.scenario import library, load_scenario
from kubesim.scenario.spec.questions import Question
from tests.scenario.playing import check_lesson

NAMES = list(library())


def test_the_library_is_read_in_the_order_of_its_numbers() -> None:
    assert NAMES[0] == "node-failure"
    assert len(NAMES) >= 5
    assert list(library().values()) == sorted(library().values())


def test_every_scenario_has_a_lesson() -> None:
    for name, path in library().items():
        lesson = (path.parent / "lesson.md").read_text()
        assert f"kubesim run {name}" in lesson


def test_every_question_has_an_answer() -> None:
    numbered = re.compile(r"^(\d+)\. ", re.MULTILINE)
    for name, path in library().items():
        questions = (path.parent / "lesson.md").read_text().partition("\n## Questions\n")[2].partition("\n## ")[0]
        answers = (path.parent / "answers.md").read_text()
        assert numbered.findall(questions) == numbered.findall(answers) != [], name


@pytest.mark.full("searches")
@pytest.mark.parametrize("name", NAMES)
def test_other_seeds_and_another_order_of_tasks_give_the_same_outcome(played: Any, name: str) -> None:
    """The third run shuffles the tasks that are ready at the same instant, which finds races between them."""
    runs = [played(name, 1), played(name, 2), played(name, 3, permute_seed=1)]
    for each in runs:
        assert each.result.ok, each.failures
        assert not each.violations
    assert len({each.trace for each in runs}) == len(runs)
    stories = [story(each.recording) for each in runs]
    assert stories[0]
    assert stories[1] == stories[0]
    assert stories[2] == stories[0]


@pytest.mark.parametrize("name", NAMES)
def test_a_lesson_stops_for_two_or_three_questions(played: Any, name: str) -> None:
    asked = [Question.model_validate(line.ask) for line in played(name).story if line.ask]
    steps = load_scenario(library()[name]).scenario.spec.steps
    assert not any(step.say or step.questions for step in steps), "a lesson has one text, in its stops"
    assert len(asked) == sum(bool(stop.ask) for step in steps for stop in step.stops) >= 2
    for question in asked:
        assert any(question.reply(given).right for given in (*question.lettered, *question.accept))
        assert question.reply("").text


def story(recording: list[dict[str, Any]]) -> set[tuple[int, str, str, str]]:
    """What must happen in every run: transitions of workloads and nodes, and warnings, names normalised."""
    entries = ordered_outcome(recording).entries
    kinds = ("Deployment", "Node", "Namespace", "Service", "Job", "CronJob", "DaemonSet")
    return {entry.key for entry in entries if entry.kind in kinds and not entry.racy}


@pytest.mark.parametrize("name", NAMES)
def test_a_lesson_meets_its_expectations_with_the_pinned_narration(name: str, pytestconfig: pytest.Config) -> None:
    check_lesson(name, pytestconfig)
