"""The errors of a comparison that cannot be carried out."""


class ComparisonError(Exception):
    """The message is one sentence for the user."""


class NoRegistryError(ComparisonError):
    """A registry is unavailable, so no lesson has a verdict."""
