"""The student's shell: the shell that containers have, with kubectl in it, and nothing of the machine that runs it."""

from kubesim.kubectl.shell.console import Console
from kubesim.kubectl.shell.student import StudentShell

__all__ = ["Console", "StudentShell"]
