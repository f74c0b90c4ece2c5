"""The errors of labs, and the names of the rules that apply in every lab."""

# Each has a file in hints/.
CRASH = "crash"
UNHANDLED_ERROR = "unhandled-error"
THREAD_CRASH = "thread-crash"
NO_REQUESTS = "no-requests"
ENDLESS_LOOP = "endless-loop"
BUSY_LOOP = "busy-loop"
POLLING = "polling"
INVARIANT = "invariant"


class LabError(Exception):
    """A lab or a student's directory cannot be used. This is no verdict on the student's program."""


class RuleViolationError(Exception):
    """The student's program broke a rule. Raise it from a rule or a stage.

    Args:
        rule: The name of the rule. Its hints are in `hints/RULE.md`.
        message: What the program did and why that is wrong, in complete sentences.
        location: The line in the student's code, as `file.py:12`. For a write, it is filled in automatically.
    """

    def __init__(self, rule: str, message: str, location: str = "") -> None:
        super().__init__(message)
        self.rule = rule
        self.message = message
        self.location = location
