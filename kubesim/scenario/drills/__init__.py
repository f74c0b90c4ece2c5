"""The levels of built-in drills that are functions. Each sets up a cluster from a seed, runs it, and returns a turn.

A module has the levels of one drill, and lists them in `LEVELS`. See docs/adr/0075-a-level-can-be-a-function.md.
"""
