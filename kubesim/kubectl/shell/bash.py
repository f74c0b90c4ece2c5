"""The interpreter of the student's shell. In a terminal, an error in kubesim fails only the command that caused it."""

from kubesim.api.regexp.searcher import TooComplexError
from kubesim.containers.program import ERR, Interrupted, Program, Write
from kubesim.containers.shell import Interpreter
from kubesim.containers.shell.errors import ScriptError
from kubesim.containers.shell.parse import Command
from kubesim.containers.shell.processes import BrokenPipe, ControlFlowExit, WriteError

HANDLED_BY_THE_SHELL = (
    BrokenPipe, ControlFlowExit, Interrupted, RecursionError, ScriptError, TooComplexError, WriteError,
)  # fmt: skip


class Bash(Interpreter):
    """The shell of a Linux workstation: it has no image, and its tools use GNU messages and exit codes."""

    @property
    def base(self) -> str:
        """The base system whose tools the shell provides."""
        return "debian"

    def _command(self, command: Command) -> Program:
        try:
            return (yield from super()._command(command))
        except HANDLED_BY_THE_SHELL:
            raise
        except Exception as error:
            if not self.is_terminal:  # A grader must not take it for the student's mistake.
                raise
            problem = describe_error(error)
        yield Write(ERR, f"kubesim: {problem}\n".encode())
        return 1


def describe_error(error: BaseException | None) -> str:
    """The message for an unhandled exception."""
    if isinstance(error, ModuleNotFoundError):
        return f"this needs the package {error.name}, which the browser version does not have; install kubesim"
    return f"this is a bug in kubesim: {type(error).__name__}: {error}"
