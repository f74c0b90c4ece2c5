"""The functions of the Windows API that the standard library does not expose."""

import ctypes
import struct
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
CURRENT_PROCESS = -1
JOB_OBJECT_EXTENDED_LIMIT_INFORMATION = 9
JOB_OBJECT_LIMIT_PROCESS_TIME = 0x2
JOB_OBJECT_LIMIT_PROCESS_MEMORY = 0x100
# JOBOBJECT_EXTENDED_LIMIT_INFORMATION: PerProcessUserTimeLimit, LimitFlags, and the four sizes at its end.
JOB_LIMITS = struct.Struct(f"q8xI{92 if ctypes.sizeof(ctypes.c_size_t) == 8 else 76}xNNNN")
TICKS_PER_SECOND = 10**7

HANDLE = wintypes.HANDLE
DWORD = wintypes.DWORD
BOOL = wintypes.BOOL
# The result type, followed by the parameter types.
SIGNATURES: dict[str, tuple[Any, ...]] = {
    "AssignProcessToJobObject": (BOOL, HANDLE, HANDLE),
    "CloseHandle": (BOOL, HANDLE),
    "CreateEventW": (HANDLE, wintypes.LPVOID, BOOL, BOOL, wintypes.LPCWSTR),
    "CreateFileW": (HANDLE, wintypes.LPCWSTR, DWORD, DWORD, wintypes.LPVOID, DWORD, DWORD, HANDLE),
    "CreateJobObjectW": (HANDLE, wintypes.LPVOID, wintypes.LPCWSTR),
    "GetConsoleMode": (BOOL, HANDLE, wintypes.LPDWORD),
    "GetStdHandle": (HANDLE, DWORD),
    "OpenEventW": (HANDLE, DWORD, BOOL, wintypes.LPCWSTR),
    "OpenProcess": (HANDLE, DWORD, BOOL, DWORD),
    "ReadConsoleW": (BOOL, HANDLE, wintypes.LPVOID, DWORD, wintypes.LPDWORD, wintypes.LPVOID),
    "SetConsoleMode": (BOOL, HANDLE, DWORD),
    "SetEvent": (BOOL, HANDLE),
    "SetInformationJobObject": (BOOL, HANDLE, ctypes.c_int, wintypes.LPVOID, DWORD),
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


def join_new_job() -> int:
    """Creates a job object for this process and those that it starts."""
    job = checked(kernel32().CreateJobObjectW(None, None))
    checked(kernel32().AssignProcessToJobObject(job, CURRENT_PROCESS) or None)
    return job


def limit_job(job: int, memory_bytes: int, user_seconds: float = 0) -> None:
    """Limits the committed memory of each process in a job, and its total CPU time in user mode unless that is 0."""
    flags = JOB_OBJECT_LIMIT_PROCESS_MEMORY | (JOB_OBJECT_LIMIT_PROCESS_TIME if user_seconds else 0)
    limits = JOB_LIMITS.pack(int(user_seconds * TICKS_PER_SECOND), flags, memory_bytes, 0, 0, 0)
    checked(kernel32().SetInformationJobObject(job, JOB_OBJECT_EXTENDED_LIMIT_INFORMATION, limits, len(limits)) or None)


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
