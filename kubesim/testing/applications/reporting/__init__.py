"""Selects the findings to report, and presents them as text, JSON and JUnit XML."""
