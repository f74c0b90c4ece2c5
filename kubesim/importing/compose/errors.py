"""The error for an invalid Compose file."""

from __future__ import annotations


class ComposeError(Exception):
    """A Compose file is invalid. Each line of the message names a file, a line and the problem."""
