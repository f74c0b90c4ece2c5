"""Grades labs for a class.

`submissions` finds and copies each student's files, `process` checks them in a separate process (`launcher`,
`worker`, `protocol`, `limits`), and `grades` turns the result into points. `jobs` does that for all students.
`kubesim lab check` uses the same process.
"""
