"""A small shell with busybox-style tools, which runs scripts and `kubectl exec` commands in simulated containers."""

from typing import TYPE_CHECKING

from kubesim.by_need import by_need

if TYPE_CHECKING:
    from kubesim.containers.shell.programs import Interpreter, apps_of, find_program
else:
    __getattr__ = by_need(__name__, {"programs": "Interpreter apps_of find_program"})

__all__ = ["Interpreter", "apps_of", "find_program"]
