"""The errors that kubesim raises in a test. Their messages are complete, so failures show no traceback."""

from __future__ import annotations


class BrokenInvariantError(AssertionError):
    """An invariant of the cluster or the operator was violated."""


class MistakeError(AssertionError):
    """The test itself is set up incorrectly. This says nothing about the operator."""

    def __str__(self) -> str:
        return f"test setup error: {self.args[0]}"


class ThreadCrashError(BrokenInvariantError):
    """A thread of the operator ended with an uncaught exception, which is this error's `__cause__`."""


class ExitError(RuntimeError):
    """The operator exited with a status other than 0."""

    def __init__(self, status: object) -> None:
        super().__init__(f"the operator exits with {status}")
        self.status = status


class PanicError(ExitError):
    """A Go program has exited with a panic."""

    def __init__(self, status: int, message: str, location: str) -> None:
        super().__init__(status)
        self.message = message
        self.location = location
