"""Reads what a class has submitted, as students save it and learning platforms export it, and grades it.

`entries` reads directories and zip archives alike, `students` finds the students in them, `exercises` assigns each
student's files to exercises, `solutions` decides what to run, and `grading` runs it. Every file is either used or
reported as ignored, with the reason.
"""
