"""Starts, finds, signals and kills processes."""

import os
import shlex
import shutil
import signal
import sys
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from enum import IntEnum
from pathlib import Path
from typing import Any

from kubesim.system import IS_WINDOWS

PR_SET_PDEATHSIG = 1


class Signal(IntEnum):
    """The signals that kubesim sends and handles, with their POSIX numbers. Python on Windows lacks two of them."""

    SIGHUP = 1
    SIGINT = 2
    SIGKILL = 9
    SIGTERM = 15


def send_signal(pid: int, number: Signal) -> None:
    """Sends a signal, which ends the process unless it has a handler. Raises ProcessLookupError if it has exited."""
    if sys.platform == "win32":
        from kubesim.system import win32

        if not win32.is_running(pid):
            raise ProcessLookupError(pid)
        if not win32.set_event(win32.signal_event_name(pid, number)):
            os.kill(pid, signal.SIGTERM)  # Calls TerminateProcess.
        return
    os.kill(pid, number)


def is_running(pid: int) -> bool:
    """Whether there is such a process on this machine."""
    if sys.platform == "win32":
        from kubesim.system import win32

        return win32.is_running(pid)
    try:
        os.kill(pid, 0)
    except ProcessLookupError, OverflowError:
        return False
    except PermissionError:
        return True
    return True


def usable_cpus() -> int:
    """How many CPUs this process can keep busy, given its affinity and the CPU limit of its container."""
    cpus = os.process_cpu_count() or 1
    with suppress(OSError, ValueError):  # Only cgroup v2 has this file, and its quota may be "max".
        quota, period = Path("/sys/fs/cgroup/cpu.max").read_text(encoding="ascii").split()
        cpus = min(cpus, int(quota) // int(period))
    return max(cpus, 1)


def detached(*descriptors: int) -> dict[str, Any]:
    """The options of `Popen` for a new process group that the terminal's Ctrl-C does not reach.

    The process inherits `descriptors`; see `inherited_number`.
    """
    if sys.platform == "win32":
        import subprocess

        handles = [inherited_number(descriptor) for descriptor in descriptors]
        for handle in handles:
            os.set_handle_inheritable(handle, True)
        return {
            "creationflags": subprocess.CREATE_NEW_PROCESS_GROUP | subprocess.CREATE_NO_WINDOW,
            "startupinfo": subprocess.STARTUPINFO(lpAttributeList={"handle_list": handles}),
        }
    return {"start_new_session": True, "pass_fds": descriptors}


def with_own_group() -> dict[str, Any]:
    """Like `detached`, for a process that reads and writes the terminal through its inherited standard streams."""
    if sys.platform == "win32":
        import subprocess

        return {"creationflags": subprocess.CREATE_NEW_PROCESS_GROUP}
    return {"start_new_session": True}


def tied_to_parent(before_exec: Callable[[], None] | None = None) -> dict[str, Any]:
    """The options of `Popen` for a process that Linux kills when this one ends, even by SIGKILL.

    On Linux, `before_exec` also runs in the child.
    """
    if sys.platform != "linux":
        return {}
    import ctypes

    prctl = ctypes.CDLL(None).prctl

    def prepare() -> None:
        prctl(PR_SET_PDEATHSIG, int(Signal.SIGKILL), 0, 0, 0)
        if before_exec is not None:
            before_exec()

    return {"preexec_fn": prepare}


def inherited_number(descriptor: int) -> int:
    """The number that a child process passes to `open_inherited` to get this file descriptor."""
    if sys.platform == "win32":
        import msvcrt

        return msvcrt.get_osfhandle(descriptor)
    return descriptor


def open_inherited(number: int) -> int:
    """The file descriptor for a number from the parent's `inherited_number`."""
    if sys.platform == "win32":
        import msvcrt

        return msvcrt.open_osfhandle(number, os.O_NOINHERIT)
    return number


def kill_group(pid: int) -> None:
    """Kills a process that was started as `detached`, and the processes that it has started."""
    if sys.platform == "win32":
        import subprocess

        if is_running(pid):
            taskkill = os.path.join(os.environ["SYSTEMROOT"], "System32", "taskkill.exe")
            subprocess.run([taskkill, "/F", "/T", "/PID", str(pid)], capture_output=True, check=False)
        with suppress(OSError):
            send_signal(pid, Signal.SIGKILL)
        return
    with suppress(ProcessLookupError, PermissionError):
        os.killpg(pid, Signal.SIGKILL)


def replace_process(command: Sequence[str], environment: Mapping[str, str]) -> int:
    """Runs a program instead of this one. Windows cannot, so there it runs as a child and its exit code is returned."""
    if sys.platform == "win32":
        import subprocess

        signal.signal(signal.SIGINT, lambda *_: None)  # The child also receives Ctrl-C, and decides whether to exit.
        return subprocess.call([find_program(command[0]), *command[1:]], env=environment)
    return os.execvpe(command[0], list(command), environment)


def find_program(name: str) -> str:
    """The program's path, or the name if it is not found. `Popen` on Windows finds only the suffix .exe by itself."""
    return shutil.which(name) or name


def split_command(line: str) -> list[str]:
    """Splits a command for this machine into words, like `shlex.split`. On Windows a backslash is part of a path."""
    lexer = shlex.shlex(line, posix=True)
    lexer.whitespace_split = True
    lexer.commenters = ""
    if IS_WINDOWS:
        lexer.escape = ""
    return list(lexer)


def quote_path(path: Path | str) -> str:
    """A path as one argument of a command that the user copies into a shell."""
    text = f".{os.sep}{path}" if str(path).startswith("-") else str(path)
    if not IS_WINDOWS:
        return shlex.quote(text)
    is_plain = all(character.isalnum() or character in "\\/:._-" for character in text)
    return text if is_plain else f'"{text}"'  # cmd.exe has no single quotes.
