"""The error of this package."""


class DraftError(Exception):
    """No scenario can be written for the application. The message says what it lacks."""
