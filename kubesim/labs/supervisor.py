"""What the process that checks a lab provides to each run: a file for its output, and a debugger."""

from contextvars import ContextVar

from kubesim.labs.results import Failure


class Supervisor:
    """The default, which keeps no output and has no debugger."""

    def begin_run(self) -> None:
        """Called before each run."""

    def write_output(self, text: str) -> None:
        """Called with the text of the current run's `RunLog`."""

    def run_failed(self, failure: Failure) -> None:
        """Called after the last output of a run that has broken a rule."""

    def debugger_progress(self) -> object:
        """A value that keeps changing while the student uses the debugger."""
        return None


SUPERVISOR: ContextVar[Supervisor] = ContextVar("kubesim_lab_supervisor")
