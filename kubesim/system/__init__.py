"""The differences between POSIX systems and Windows: the event loop, files, processes and the terminal (ADR 35).

Other packages call these modules instead of `fcntl`, `termios`, `os.kill` and similar. This package imports no other
part of kubesim, and only the standard library.
"""

import sys

IS_WINDOWS = sys.platform == "win32"


def needs_posix(feature: str, reason: str) -> str:
    """The error message for a feature that does not exist on Windows."""
    return f"{feature} cannot run on Windows, because {reason}; use WSL (`wsl --install`)"
