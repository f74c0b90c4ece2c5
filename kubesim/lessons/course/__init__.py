"""Courses: the built-in ones (courses/NN-name/course.yaml), and a teacher's directory with a course.yaml.

A step is named KIND/NAME. A student watches a lesson and solves an exercise; a practice is an exercise whose text shows
the commands. In an experiment, the student changes settings until all goals are met. In a drill, the student
makes a component's decisions. Each step starts on a new cluster,
so a student can join at any step. This package is stateless: the command line stores a student's progress in files, and
the browser version in local storage.
"""

from typing import TYPE_CHECKING

from kubesim.by_need import by_need
from kubesim.lessons.course.catalog import LIBRARY, Catalog, find_course, is_scenario

if TYPE_CHECKING:
    from kubesim.lessons.course.headers import matches_search, read_header, title_in
    from kubesim.lessons.course.outline import LEVELS, Topic, overview, topics
    from kubesim.lessons.course.progress import CourseProgress
    from kubesim.lessons.course.schema import Chapter, Course
else:
    __getattr__ = by_need(__name__, {
        "headers": "matches_search read_header title_in",
        "outline": "LEVELS Topic overview topics",
        "progress": "CourseProgress",
        "schema": "Chapter Course",
    })  # fmt: skip

# Shorthands for the built-in library.
courses = LIBRARY.courses
file_of = LIBRARY.file_of
files = LIBRARY.files
read_course = LIBRARY.read_course
step_in = LIBRARY.step_in

__all__ = [
    "LEVELS", "LIBRARY", "Catalog", "Chapter", "Course", "CourseProgress", "Topic", "courses", "file_of", "files",
    "find_course", "is_scenario", "matches_search", "overview", "read_course", "read_header", "step_in", "title_in",
    "topics",
]  # fmt: skip
