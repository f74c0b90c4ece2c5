"""The error of commands on a real cluster, in one sentence for the user."""

from __future__ import annotations


class RealClusterError(Exception):
    """The cluster is unreachable, not allowed, or rejects a request. The message says what to do."""
