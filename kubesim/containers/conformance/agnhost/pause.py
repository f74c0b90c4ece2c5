"""`pause`: does nothing until it is stopped. See `containers/sigterm.py` for how agnhost handles SIGTERM."""

from kubesim.containers.conformance.agnhost.flags import Flags
from kubesim.containers.program import OUT, Program, Sleep, Write
from kubesim.containers.shell.shell import Shell


def pause(_shell: Shell, _flags: Flags) -> Program:
    """Waits."""
    yield Write(OUT, b"Paused\nSignals registered\n")
    yield Sleep(None)
    return 0
