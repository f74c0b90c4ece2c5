"""The student shell: the simulated container shell with kubectl added, isolated from the host."""

from kubesim.kubectl.shell.console import Console
from kubesim.kubectl.shell.student import StudentShell

__all__ = ["Console", "StudentShell"]
