"""The errors of commands on a real cluster, in one sentence for the user."""

from kubesim.api.errors import ForbiddenError

# How errors and warnings refer to what is replayed. A test that is repeated on a real cluster replaces these words.
THIS_SCENARIO = "this scenario"  # As the subject of a sentence that says why it cannot run.
THE_SCENARIO = "the scenario"


class RealClusterError(Exception):
    """The cluster is unreachable, not allowed, or rejects a request. The message says what to do."""


class UnsuitableClusterError(RealClusterError):
    """The cluster works, but cannot run this scenario or is not allowed to. `summary` fits into a table."""

    def __init__(self, message: str, summary: str) -> None:
        super().__init__(message)
        self.summary = summary


class UnavailableRegistryError(RealClusterError):
    """A registry has refused a pull or could not be reached, so a run would have no verdict."""


class LostConnectionError(RealClusterError):
    """The connection was lost or stalled during a run, so its result must not be used."""


class RefusedWriteError(ForbiddenError):
    """A write was not sent, because a replay may not make it."""
