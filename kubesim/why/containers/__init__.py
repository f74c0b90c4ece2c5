"""Explains what has gone wrong inside a container: a crash, a failed probe, overload or lost data."""
