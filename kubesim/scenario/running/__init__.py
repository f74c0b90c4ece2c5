"""Runs a loaded scenario: executes its steps on time, sends its traffic, and returns the result."""
