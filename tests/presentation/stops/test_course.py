"""The written stops of the built-in lessons."""

import re
from pathlib import Path

import pytest

from kubesim.presentation.figures.catalog import FIGURES
from kubesim.scenario import find_scenario, load_scenario
from kubesim.scenario.library import library
from tests.presentation.stops.lessons import COURSE, lesson_stops
from tests.tiers import full_cases

# Its faults are timed to the random election timers of seed 1. With other seeds, the election can come too early.
NEEDS_ITS_SEED = "etcd-partition"
# It only leads to the lesson about autoscaling, in the same chapter.
INTRODUCTION = "scale-up-and-down"
# These short lessons only apply what their chapter has explained.
NEW_CASES = ("node-failure-new-case", "autoscaler-new-case")
RUNS = [(name, seed) for name in library() for seed in ((1,) if name == NEEDS_ITS_SEED else (1, 2, 3))]


@pytest.mark.parametrize(("name", "seed"), full_cases("searches", RUNS, in_ci=[(name, 1) for name in library()]))
def test_every_stop_of_every_lesson_resolves(name, seed):
    written = [stop for step in load_scenario(find_scenario(name)).scenario.spec.steps for stop in step.stops]
    stops, warnings = lesson_stops(name, seed=seed)
    assert warnings == []
    is_main_lesson = name in COURSE and name not in (INTRODUCTION, *NEW_CASES)
    assert (8 if is_main_lesson else 5) <= len(written) == len(stops) <= (7 if name == INTRODUCTION else 15)
    for stop in stops.values():
        assert stop.highlighted, stop.words.title
        assert stop.description, stop.words.title
        assert len(re.findall(r"[.?!](?:\s|$)", stop.words.say)) <= 2, stop.words.say
    assert 2 <= sum(stop.words.ask is not None for stop in stops.values()) <= 3


def test_the_lessons_of_the_course_introduce_a_figure_each():
    """Only the chapter on scaling returns to the control loop."""
    names = [name for name in COURSE if name not in NEW_CASES]
    figures = [{stop.figure for stop in lesson_stops(name, seed=1)[0].values()} - {"cluster"} for name in names]
    assert all(figures)
    assert len(set().union(*figures)) == len(names) - 1 == 10


@pytest.mark.parametrize("name", library())
def test_a_lesson_has_no_second_text_that_describes_its_run(name):
    assert "What to look for" not in find_scenario(name).with_name("lesson.md").read_text(encoding="utf-8")


def test_the_manual_lists_every_figure_with_its_picture_and_marks():
    manual = (Path(__file__).parents[3] / "docs" / "reference" / "figures.md").read_text("utf-8")
    rows = re.findall(r"^## ([a-z-]+)\n\n!\[.+/figure-\1\.png\)\n\nMarks: (.+)$", manual, re.MULTILINE)
    listed = {name: tuple(re.findall("[a-z-]+", marks)) for name, marks in rows}
    assert listed == {name: figure.marks for name, figure in FIGURES.items()}


def test_no_lesson_or_practice_refers_to_where_it_is_shown():
    """A terminal and a page show the same sentences."""
    medium = re.compile(r"\b(?:(?:a|the) (?:browser|figure|drawing|terminal(?! phase))|draws|drawn)\b", re.IGNORECASE)
    paths = [*library().values(), *(Path(__file__).parents[3] / "courses" / "practice").iterdir()]
    assert [str(path) for path in paths if medium.search(" ".join(path.read_text("utf-8").split()))] == []
