"""The error for a failed import."""

from __future__ import annotations


class ImportingError(Exception):
    """The input does not describe a cluster that can be imported."""
