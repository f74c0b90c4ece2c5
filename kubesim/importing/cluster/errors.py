"""The error for a failed import."""


class ImportingError(Exception):
    """The input does not describe a cluster that can be imported."""
