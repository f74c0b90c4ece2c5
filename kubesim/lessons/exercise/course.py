"""The structure of the library: topics and levels (courses/topics.yaml), and courses (courses/NN-name/course.yaml).

A step is named KIND/NAME. A student watches a lesson and solves an exercise; a practice is an exercise whose text shows
the commands. In an experiment, the student changes settings until all goals are met. Each step starts on a new cluster,
so a student can join at any step. This module is stateless: the command line stores a student's progress in files, and
the browser version in local storage.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import msgspec

from kubesim.api import go_yaml
from kubesim.kubectl.command import unknown
from kubesim.lessons.exercise.library import exercises, practices
from kubesim.lessons.glossary import read_glossary
from kubesim.lessons.scenario import ScenarioError
from kubesim.lessons.scenario.library import experiments, files_in, library
from kubesim.lessons.scenario.location import library_folder

LEVELS = {1: "easy", 2: "medium", 3: "hard"}
PLURAL = re.compile(r"(?<=\w{3})(ies|s)$")
HEADER_LINE = re.compile(r"^  (?:title|tags): .*$", re.MULTILINE)
# Steps that an earlier release had near the start of their course, with the step that preceded them there.
FORMER_PREDECESSORS = {"practice/compose": "practice/image"}


class Topic(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A topic in the library's lists. `levels` maps each of its steps to a difficulty of 1, 2 or 3."""

    name: str
    title: str
    levels: dict[str, int] = {}


OTHERS = Topic("others", "Others")  # For steps that topics.yaml does not list yet.


class Chapter(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A group of related steps. A break is a chapter without steps."""

    title: str
    minutes: int
    about: str = ""
    steps: tuple[str, ...] = ()
    subtitle: str = ""  # For its card on the home page.


class Course(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A course file. Its first page lists what it `assumes`, and its last page the `outcomes`."""

    title: str
    about: str
    chapters: tuple[Chapter, ...]
    assumes: tuple[str, ...] = ()
    outcomes: tuple[str, ...] = ()

    @property
    def steps(self) -> list[str]:
        """The steps of all chapters, in order."""
        return [step for chapter in self.chapters for step in chapter.steps]


class CourseProgress(msgspec.Struct, frozen=True):
    """A student's progress: the completed steps, the current course and the current step."""

    done: tuple[str, ...] = ()
    course: str = ""
    at: str = ""

    def after(self, step: str) -> CourseProgress:
        """Returns the progress with this step marked as done."""
        return self if step in self.done else msgspec.structs.replace(self, done=(*self.done, step))

    def going(self, course: str = "", step: str = "") -> CourseProgress:
        """Returns the progress moved to a step: an id, a name, a chapter number, or "" for the first unfinished one.

        Without `course`, the current course is kept and the step may be any in the library. Raises ScenarioError if the
        course or step does not exist.
        """
        if not course and step in files():
            return CourseProgress(self.done, self.course, step)
        name = course or self.course
        found = read_course(name)
        known = {each.partition("/")[2]: each for each in found.steps}
        numbers = {str(number): each.steps[0] for number, each in enumerate(found.chapters, 1) if each.steps}
        first_open = next((each for each in found.steps if each not in self.done), found.steps[0])
        at = {"": first_open, **known, **numbers}.get(step, step)
        if at not in found.steps:
            raise ScenarioError(f'{name} has no step "{step}"; `kubesim course {name}` lists them')
        return CourseProgress(self.done, name, at)

    def next_step(self) -> str:
        """The course's next step, or its first unfinished one if the current step is not in it; "" at the end."""
        steps = read_course(self.course).steps if self.course in courses() else []
        if self.at in steps and not self._is_at_former_position(steps):
            later = steps[steps.index(self.at) + 1 :]
        else:
            later = [step for step in steps if step not in self.done and step != self.at]
        return later[0] if later else ""

    def _is_at_former_position(self, steps: list[str]) -> bool:
        """Whether the student reached a step before it was moved, and so has not seen the steps that now precede it."""
        done_before = [step for step in steps[: steps.index(self.at)] if step in self.done]
        return done_before == [FORMER_PREDECESSORS.get(self.at)]


def courses() -> dict[str, Path]:
    """Name → course.yaml, in the order of their numbers."""
    return files_in(library_folder("courses"), "course.yaml")


def read_course(name: str) -> Course:
    """The course with that name. Raises ScenarioError with the available names if it does not exist."""
    known = courses()
    if name not in known:
        raise ScenarioError(unknown(f'course "{name}"', name, list(known)))
    return msgspec.yaml.decode(known[name].read_bytes(), type=Course)


def topics() -> list[Topic]:
    """All topics, in the order in which they are best learned."""
    return msgspec.yaml.decode((library_folder("courses") / "topics.yaml").read_bytes(), type=list[Topic])


def files() -> dict[str, Path]:
    """Step → its file, for the whole library."""
    kinds = {"practice": practices(), "lesson": library(), "experiment": experiments(), "exercise": exercises()}
    return {f"{kind}/{name}": path for kind, known in kinds.items() for name, path in known.items()}


def is_scenario(step: str) -> bool:
    """Whether a step is a lesson or an experiment. These need no served cluster, and are not graded."""
    return step.startswith(("lesson/", "experiment/"))


def file_of(step: str) -> Path:
    """The file of a step; ScenarioError if there is none."""
    known = files()
    if step not in known:
        raise ScenarioError(f'there is no step "{step}"')
    return known[step]


def step_in(file: Path) -> str:
    """The step that a file defines; "" if the file is not in the library."""
    resolved = file.resolve()
    return next((step for step, path in files().items() if path == resolved), "")


def read_header(path: Path) -> dict[str, Any]:
    """The title and tags of a step. Only these two lines are parsed, because a list has more than a hundred steps."""
    lines = HEADER_LINE.findall(path.read_text(encoding="utf-8"))
    return {"title": "", "tags": []} | (go_yaml.load("\n".join(lines), go_yaml.StrictLoader) or {})


def title_in(path: Path) -> str:
    """The title of a step."""
    return str(read_header(path)["title"])


def matches_search(item: Mapping[str, Any], search: str) -> bool:
    """Whether every word of `search` is the item's kind or occurs in its name, title or tags, in any letter case.

    A plural finds the singular, and `readinessProbe` finds the tag "readiness probe".
    """
    tags = [tag.replace(" ", "") for tag in item["tags"]]
    text = " ".join([item["name"], item["title"], *tags]).casefold()
    words = [PLURAL.sub("", word) for word in search.casefold().split()]
    return all(word in text or word == item["kind"] for word in words)


def overview(learned: CourseProgress) -> dict[str, Any]:
    """All courses and topics with their completion, the current step, and the next step."""
    all_topics = [*topics(), OTHERS]
    items = dict[str, dict[str, Any]]()
    for step, path in files().items():
        topic = next((each for each in all_topics if step in each.levels), OTHERS)
        kind, _, name = step.partition("/")
        items[step] = {
            "id": step, "kind": kind, "name": name, **read_header(path), "topic": topic.name,
            "level": topic.levels.get(step, 1), "done": step in learned.done,
        }  # fmt: skip
    by_level = sorted(items.values(), key=lambda item: item["level"])
    grouped = [
        {"name": topic.name, "title": topic.title, "items": [item for item in by_level if item["topic"] == topic.name]}
        for topic in all_topics
    ]
    return {
        "courses": [outline(name, items) for name in courses()],
        "topics": [topic for topic in grouped if topic["items"]],
        "glossary": read_glossary(),
        "course": learned.course,
        "at": items.get(learned.at),
        "next": items.get(learned.next_step()),
    }


def outline(name: str, items: dict[str, dict[str, Any]]) -> dict[str, Any]:
    """A course with the title and completion of each step."""
    course = read_course(name)
    return {
        "name": name,
        "title": course.title,
        "about": course.about,
        "assumes": course.assumes,
        "outcomes": course.outcomes,
        "minutes": sum(chapter.minutes for chapter in course.chapters),
        "steps": len(course.steps),
        "done": sum(items[step]["done"] for step in course.steps),
        "chapters": [
            {**msgspec.structs.asdict(chapter), "steps": [items[step] for step in chapter.steps]}
            for chapter in course.chapters
        ],
    }
