"""Reads a user's application: `cluster` copies a real cluster, and `compose` converts Compose files."""
