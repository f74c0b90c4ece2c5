"""The error of an invalid scenario, exercise or course."""


class ScenarioError(Exception):
    """The scenario is invalid. The message gives the file, line and field, and what was expected."""
