"""Exercises and courses on a served cluster: setup, goals, hints and the student's position."""
