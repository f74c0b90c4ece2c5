"""Runs a kubesim command in Python's debugger, and stops at a function.

python -m tools.debug MODULE:FUNCTION ARGUMENT...
"""

import os
import pdb
import pkgutil
import sys

from kubesim.cli.main import main as run_kubesim


class Debugger(pdb.Pdb):
    """Quits by ending the process: pdb's exception would look like a crash of the simulated component."""

    def set_quit(self) -> None:
        """Called for `q` and at the end of input."""
        sys.stdout.flush()
        os._exit(0)


def main() -> None:
    """Sets the breakpoint and runs the command."""
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    name = sys.argv.pop(1)
    try:
        function = pkgutil.resolve_name(name)
    except (ImportError, AttributeError, ValueError) as error:
        sys.exit(f"cannot find the function {name}: {error}")
    debugger = Debugger()
    debugger.rcLines += ["break function", "continue"]
    debugger.run("run_kubesim()", {"run_kubesim": run_kubesim, "function": function})


if __name__ == "__main__":
    main()
