"""The functions of the Windows API that the standard library does not expose."""

from __future__ import annotations

import ctypes
from ctypes import wintypes
from functools import cache
from pathlib import Path
from typing import Any

GENERIC_READ = 0x80000000
GENERIC_WRITE = 0x40000000
FILE_SHARE_READ = 1
OPEN_ALWAYS = 4
SYNCHRONIZE = 0x00100000
EVENT_MODIFY_STATE = 2
WAIT_TIMEOUT = 258
INFINITE = 0xFFFFFFFF
ERROR_SHARING_VIOLATION = 32
STANDARD_HANDLES = (-10, -11, -12)  # By file descriptor.
CONSOLE_CHARACTERS_MAX = 4096

HANDLE = wintypes.HANDLE
DWORD = wintypes.DWORD
BOOL = wintypes.BOOL
# The result type, followed by the parameter types.
SIGNATURES: dict[str, tuple[Any, ...]] = {
    "CloseHandle": (BOOL, HANDLE),
    "CreateEventW": (HANDLE, wintypes.LPVOID, BOOL, BOOL, wintypes.LPCWSTR),
    "CreateFileW": (HANDLE, wintypes.LPCWSTR, DWORD, DWORD, wintypes.LPVOID, DWORD, DWORD, HANDLE),
    "GetConsoleMode": (BOOL, HANDLE, wintypes.LPDWORD),
    "GetStdHandle": (HANDLE, DWORD),
    "OpenEventW": (HANDLE, DWORD, BOOL, wintypes.LPCWSTR),
    "OpenProcess": (HANDLE, DWORD, BOOL, DWORD),
    "ReadConsoleW": (BOOL, HANDLE, wintypes.LPVOID, DWORD, wintypes.LPDWORD, wintypes.LPVOID),
    "SetConsoleMode": (BOOL, HANDLE, DWORD),
    "SetEvent": (BOOL, HANDLE),
    "WaitForSingleObject": (DWORD, HANDLE, DWORD),
}


WINDOWS_CTYPES: Any = ctypes  # Type checkers know WinDLL and WinError only when they check for Windows.


@cache
def kernel32() -> Any:
    """The library, with the signatures of the functions that are used here."""
    library = WINDOWS_CTYPES.WinDLL("kernel32", use_last_error=True)
    for name, (result, *parameters) in SIGNATURES.items():
        function = getattr(library, name)
        function.restype = result
        function.argtypes = parameters
    return library


def checked(handle: int | None) -> int:
    """Returns a valid handle. Otherwise raises the OSError of the last call."""
    if handle is None or handle == HANDLE(-1).value:
        raise WINDOWS_CTYPES.WinError(WINDOWS_CTYPES.get_last_error())
    return handle


def open_without_other_writers(path: Path, *, for_writing: bool) -> int | None:
    """Opens or creates a file, and keeps other handles from writing to it. Returns None if such a handle conflicts."""
    access = GENERIC_WRITE if for_writing else GENERIC_READ
    try:
        return checked(kernel32().CreateFileW(str(path), access, FILE_SHARE_READ, None, OPEN_ALWAYS, 0, None))
    except PermissionError as error:
        if getattr(error, "winerror", None) == ERROR_SHARING_VIOLATION:
            return None
        raise


def is_running(pid: int) -> bool:
    """Whether a process exists and has not exited."""
    try:
        process = checked(kernel32().OpenProcess(SYNCHRONIZE, False, pid))
    except OSError as error:
        return isinstance(error, PermissionError)
    try:
        return bool(kernel32().WaitForSingleObject(process, 0) == WAIT_TIMEOUT)
    finally:
        kernel32().CloseHandle(process)


def signal_event_name(pid: int, number: int) -> str:
    """The name of the event that stands for a signal to a process. It is visible from all login sessions."""
    return f"Global\\kubesim-signal-{pid}-{number}"


def create_event(name: str) -> int:
    """Creates a named event that resets itself after each wait."""
    return checked(kernel32().CreateEventW(None, False, False, name))


def wait_for_event(event: int) -> None:
    """Blocks until the event is set."""
    kernel32().WaitForSingleObject(event, INFINITE)


def set_event(name: str) -> bool:
    """Sets a named event, and returns whether it exists."""
    try:
        event = checked(kernel32().OpenEventW(EVENT_MODIFY_STATE, False, name))
    except FileNotFoundError:
        return False
    kernel32().SetEvent(event)
    kernel32().CloseHandle(event)
    return True


def standard_handle(descriptor: int) -> int | None:
    """The handle of standard input (0), output (1) or error (2)."""
    handle: int | None = kernel32().GetStdHandle(STANDARD_HANDLES[descriptor])
    return handle


def console_mode(descriptor: int) -> int | None:
    """The mode of a standard stream, or None if it is not a console."""
    mode = DWORD()
    return mode.value if kernel32().GetConsoleMode(standard_handle(descriptor), ctypes.byref(mode)) else None


def set_console_mode(descriptor: int, mode: int) -> None:
    """Sets the mode of a standard stream. A console that lacks the mode keeps its old one."""
    kernel32().SetConsoleMode(standard_handle(descriptor), mode)


def read_console() -> str:
    """Blocks until the console has input, and returns it."""
    text = ctypes.create_unicode_buffer(CONSOLE_CHARACTERS_MAX)
    length = DWORD()
    kernel32().ReadConsoleW(standard_handle(0), text, CONSOLE_CHARACTERS_MAX, ctypes.byref(length), None)
    return ctypes.wstring_at(text, length.value)
