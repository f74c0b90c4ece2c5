"""What can be wrong with a Compose file."""

from __future__ import annotations


class ComposeError(Exception):
    """A Compose file cannot be used; each line of the message names a file, a line and what is wrong there."""
