"""The encoding of the standard streams."""

import os
import sys
from io import TextIOWrapper

ENABLE_VIRTUAL_TERMINAL_PROCESSING = 4


def prepare_streams() -> None:
    """Makes the standard streams accept any text. On Windows they also get UTF-8, LF and ANSI escape sequences."""
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, TextIOWrapper):
            stream.reconfigure(errors="replace")  # A terminal that cannot encode arrows gets question marks.
    if sys.platform == "win32":
        from kubesim.system import win32

        for descriptor, stream in enumerate((sys.stdin, sys.stdout, sys.stderr)):
            mode = win32.console_mode(descriptor)
            if mode is None and isinstance(stream, TextIOWrapper):
                encoding = stream.encoding if os.environ.get("PYTHONIOENCODING") else "utf-8"
                stream.reconfigure(encoding=encoding, errors="replace", newline="\n" if descriptor else None)
            elif mode is not None and descriptor:
                win32.set_console_mode(descriptor, mode | ENABLE_VIRTUAL_TERMINAL_PROCESSING)
