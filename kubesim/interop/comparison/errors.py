"""The error of a comparison that cannot be carried out."""


class ComparisonError(Exception):
    """The message is one sentence for the user."""
