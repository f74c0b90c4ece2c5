"""Looks up what has happened: in a running cluster, or in a recording."""
