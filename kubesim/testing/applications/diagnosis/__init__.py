"""Finds risky settings, and the field to change."""
