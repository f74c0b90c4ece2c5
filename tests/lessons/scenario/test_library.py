"""The scenario library: every expectation holds for any seed and any order of simultaneous tasks."""

from __future__ import annotations

import re
from typing import Any

import pytest

from kubesim.history.recording import ordered_outcome
from kubesim.lessons.scenario import library, load_library
from kubesim.lessons.scenario.questions import Question

NAMES = list(library())
SEEDS = (1, 2, 3)


def test_the_library_is_read_in_the_order_of_its_numbers() -> None:
    assert NAMES[0] == "node-failure"
    assert len(NAMES) >= 5
    assert [name for name, _ in load_library()] == NAMES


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


@pytest.mark.slow
@pytest.mark.parametrize("name", NAMES)
def test_different_seeds_give_different_traces_with_the_same_outcome(played: Any, name: str) -> None:
    runs = [played(name, seed) for seed in SEEDS]
    for run in runs:
        assert run.result.ok, run.failures
        assert not run.violations
    assert len({run.trace for run in runs}) == len(SEEDS)
    stories = [story(run.recording) for run in runs]
    assert stories[0]
    assert stories[1] == stories[0]
    assert stories[2] == stories[0]


@pytest.mark.slow
@pytest.mark.parametrize("name", NAMES)
def test_a_lesson_stops_for_two_or_three_questions(played: Any, name: str) -> None:
    asked = [Question.model_validate(line.ask) for line in played(name, None, 1).lines if line.ask]
    assert len(asked) == library()[name].read_text().count("question:") >= 2
    for question in asked:
        assert any(question.reply(given).right for given in (*question.lettered, *question.accept))
        assert question.reply("").text


@pytest.mark.slow
@pytest.mark.parametrize("name", NAMES)
def test_the_order_of_simultaneous_tasks_does_not_matter(played: Any, name: str) -> None:
    """This finds races between tasks that are ready at the same instant."""
    run = played(name, None, 1)
    assert run.result.ok, run.failures
    assert not run.violations


def story(recording: list[dict[str, Any]]) -> set[tuple[int, str, str, str]]:
    """What must happen in every run: transitions of workloads and nodes, and warnings, names normalised."""
    entries = ordered_outcome(recording).entries
    kinds = ("Deployment", "Node", "Namespace", "Service", "Job", "CronJob", "DaemonSet")
    return {entry.key for entry in entries if entry.kind in kinds and not entry.racy}
