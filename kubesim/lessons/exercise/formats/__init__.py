"""Reads exercises in other tools' formats: `task.yaml`, an exam's `assessment.json`, Killercoda's `index.json`."""

from pathlib import Path

from kubesim.lessons.exercise.formats import assessment_json, index_json, task_yaml
from kubesim.lessons.exercise.task import Task

READERS = {
    task_yaml.FILE: task_yaml.read,
    assessment_json.FILE: assessment_json.read,
    index_json.FILE: index_json.read,
}


def read_task(path: Path) -> Task | None:
    """Loads a task if the file has a supported name, else returns None. Raises ScenarioError if it is invalid."""
    return READERS[path.name](path) if path.name in READERS else None
