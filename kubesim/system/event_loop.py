"""The event loop class that has signal handlers, subprocesses and `add_reader` on every system."""

import sys

__all__ = ["EventLoop"]

if sys.platform == "win32":
    from kubesim.system.windows_loop import WindowsEventLoop as EventLoop
else:
    from asyncio import SelectorEventLoop as EventLoop
