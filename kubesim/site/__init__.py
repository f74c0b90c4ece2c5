"""The pages of a course.

`browser` runs a cluster in a web page, `builder` makes the static site, and `course_server` serves its pages locally.
`manual` and `search` are also used in the terminal.
"""
