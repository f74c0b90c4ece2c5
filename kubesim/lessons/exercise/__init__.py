"""Exercises: a student gets a broken cluster, and checks report which goals are reached."""

from kubesim.lessons.exercise.formats import read_task
from kubesim.lessons.exercise.library import exercises, find_exercise
from kubesim.lessons.exercise.load import Exercise, load_exercise
from kubesim.lessons.exercise.progress import Progress, Result
from kubesim.lessons.exercise.task import Task

__all__ = ["Exercise", "Progress", "Result", "Task", "exercises", "find_exercise", "load_exercise", "read_task"]
