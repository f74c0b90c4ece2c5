"""Turns a file into a `Loaded` scenario: reads it, applies `--set`, expands its shorthand and validates it."""
