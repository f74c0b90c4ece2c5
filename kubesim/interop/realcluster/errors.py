"""The error of commands on a real cluster, in one sentence for the user."""

from __future__ import annotations


class RealClusterError(Exception):
    """The cluster cannot be reached, may not be used, or refuses; the message says which, and what to do."""
