"""The courses and the topics (courses/topics.yaml) with a student's progress, as lists and pages show them."""

from collections.abc import Collection, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

import msgspec

from kubesim.lessons.course.headers import read_header
from kubesim.lessons.course.progress import CourseProgress
from kubesim.lessons.glossary import read_glossary
from kubesim.scenario.location import library_folder

if TYPE_CHECKING:
    from kubesim.lessons.course.schema import Course

LEVELS = {1: "easy", 2: "medium", 3: "hard"}
NO_LEVEL = 0
DRILLS = {  # In the order of a Pod's life: the component, and what it decides.
    "drill/api-server": ("API server and etcd", "Store a write, and send watch events"),
    "drill/deployment-controller": ("Deployment controller", "Scale the ReplicaSets of a rollout"),
    "drill/replicaset-controller": ("ReplicaSet controller", "Create or delete a Pod"),
    "drill/scheduler": ("Scheduler", "Select its node"),
    "drill/kubelet": ("kubelet", "Report it as ready, or restart its container"),
    "drill/kube-proxy": ("kube-proxy", "Forward connections to it"),
    "drill/node-controller": ("Node controller", "Evict it from a failed node"),
}


class Topic(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A topic in the library's lists. `levels` maps each of its steps to a difficulty of 1, 2 or 3."""

    name: str
    title: str
    levels: dict[str, int] = {}


OTHERS = Topic("others", "Others")  # For steps that topics.yaml does not list, such as a teacher's.


def topics() -> list[Topic]:
    """All topics, in the order in which they are best learned."""
    return msgspec.yaml.decode((library_folder("courses") / "topics.yaml").read_bytes(), type=list[Topic])


def overview(learned: CourseProgress) -> dict[str, Any]:
    """All courses and topics with their completion, the current step, and the next step."""
    catalog = learned.catalog
    all_topics = topics()
    items = list_items(catalog.listed(), all_topics, learned.done)
    return {
        "courses": [outline(name, catalog.read_course(name), items) for name in catalog.courses()],
        "topics": group_by_topic(items, all_topics),
        "drills": [
            {"id": step, "component": component, "decision": decision}
            for step, (component, decision) in DRILLS.items()
            if step in items
        ],
        "glossary": read_glossary(),
        "course": learned.course,
        "at": items.get(learned.at),
        "next": items.get(learned.next_step()),
    }


def list_items(steps: Mapping[str, Path], all_topics: list[Topic], done: Collection[str]) -> dict[str, dict[str, Any]]:
    """The title, tags, topic, level and completion of each step."""
    items = {}
    for step, path in steps.items():
        topic = next((each for each in all_topics if step in each.levels), OTHERS)
        kind, _, name = step.partition("/")
        items[step] = {
            "id": step, "kind": kind, "name": name, **read_header(path), "topic": topic.name,
            "level": topic.levels.get(step, NO_LEVEL), "done": step in done,
        }  # fmt: skip
    return items


def group_by_topic(items: dict[str, dict[str, Any]], all_topics: list[Topic]) -> list[dict[str, Any]]:
    """The topics that have any of the items, each with its items by level."""
    by_level = sorted(items.values(), key=lambda item: item["level"])
    grouped = [
        {"name": topic.name, "title": topic.title, "items": [item for item in by_level if item["topic"] == topic.name]}
        for topic in (*all_topics, OTHERS)
    ]
    return [topic for topic in grouped if topic["items"]]


def outline(name: str, course: Course, items: dict[str, dict[str, Any]]) -> dict[str, Any]:
    """A course with the title and completion of each step."""
    return {
        "name": name,
        "title": course.title,
        "about": course.about,
        "assumes": course.assumes,
        "outcomes": course.all_outcomes,
        "minutes": sum(chapter.minutes for chapter in course.chapters),
        "steps": len(course.steps),
        "done": sum(items[step]["done"] for step in course.steps),
        "chapters": [
            {**chapter.model_dump(), "steps": [items[step] for step in chapter.steps]} for chapter in course.chapters
        ],
    }
