"""Exercises: a student gets a broken cluster, and checks report which goals are reached."""

from typing import TYPE_CHECKING

from kubesim.by_need import by_need

if TYPE_CHECKING:
    from kubesim.lessons.exercise.formats import read_task
    from kubesim.lessons.exercise.library import exercises, find_exercise
    from kubesim.lessons.exercise.load import Exercise, load_exercise
    from kubesim.lessons.exercise.progress import Progress
    from kubesim.lessons.exercise.results import Result
    from kubesim.lessons.exercise.task import Task
else:
    __getattr__ = by_need(__name__, {
        "formats": "read_task",
        "library": "exercises find_exercise",
        "load": "Exercise load_exercise",
        "progress": "Progress",
        "results": "Result",
        "task": "Task",
    })  # fmt: skip

__all__ = ["Exercise", "Progress", "Result", "Task", "exercises", "find_exercise", "load_exercise", "read_task"]
