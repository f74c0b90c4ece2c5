"""Controls the clock of a child process that kubesim starts, and detects when a Go program is idle (ADR 39).

A program on Linux reads the time by calling `clock_gettime` in the vDSO, a small library that the kernel maps into
every process. The child is started like a program under a debugger, so it stops before its first instruction. Its own
copy of that function is then replaced with one that returns a number which the parent writes. No file changes, and no
other process is affected.

An idle Go program has one thread, the network poller, that waits in epoll until the next timer is due. /proc
shows the timeout of that call. A signal interrupts the call, and Go then reads the clock and runs the due timers.

This works only on Linux on x86-64. `why_unavailable` checks it.
"""

import ctypes
import math
import mmap
import os
import platform
import signal
import struct
import subprocess
import sys
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from kubesim.system.processes import tied_to_parent

# The replacement for clock_gettime(clock, &timespec). Every clock has the same value, so one write sets them all.
CLOCK_GETTIME = bytes.fromhex(
    "488b0519000000"  # mov rax, [rip + 25]   ; the nanoseconds, at TIME_OFFSET
    "31d2"  # xor edx, edx
    "b900ca9a3b"  # mov ecx, 1000000000
    "48f7f1"  # div rcx
    "488906"  # mov [rsi], rax                ; timespec.tv_sec
    "48895608"  # mov [rsi + 8], rdx          ; timespec.tv_nsec
    "31c0"  # xor eax, eax
    "c3"  # ret
)
TIME_OFFSET = 32
PATCH_BYTES = 64  # At the end of the vDSO, which has only padding and section headers that no program reads.
JUMP = struct.Struct("<Bi")
JUMP_OPCODE = 0xE9

PTRACE_TRACEME = 0
PTRACE_DETACH = 17
SYS_TGKILL = 234
CPUCLOCK_SCHED = 2
# System calls, as /proc/PID/task/TID/syscall numbers them.
NANOSLEEP = b"35"
FUTEX = b"202"
EPOLL_PWAIT2 = b"441"  # Its timeout is a pointer to a timespec; that of the others is in milliseconds.
EPOLL_WAITS = (b"232", b"281", EPOLL_PWAIT2)
TIMESPEC = struct.Struct("<qq")
MONITOR_THREAD = 1  # Go's sysmon, which runs no goroutines.

ELF_MAGIC = b"\x7fELF"
ELF_MACHINE = slice(18, 20)
X86_64 = b"\x3e\x00"
GO_MAGIC = b"\xff Go buildinf:"
PROBE_NS = 1_234_567_890_123_456_789


class ChildClock:
    """Starts a process whose clock shows `unix_ns` until `set` changes it. `options` are those of `Popen`."""

    def __init__(self, command: Sequence[str], unix_ns: int, **options: Any) -> None:
        self._libc = ctypes.CDLL(None)
        self.unix_ns = unix_ns
        self.timer_seconds = math.inf  # Until the next timer, as of the last time that `is_idle` was true.
        self._poller: int | None = None
        self._is_poller_outdated = False  # Whether its timeout may be relative to an earlier time.
        self._memory: int | None = None
        self.process = subprocess.Popen(command, **options, **tied_to_parent(self._stop_at_exec))
        try:
            self._replace_clock_gettime()
        except BaseException:
            with self.process:  # Closes its pipes, and waits for it.
                self.process.kill()
            self.close()
            raise

    def _stop_at_exec(self) -> None:
        """Runs in the child, between fork and exec."""
        if self._libc.ptrace(PTRACE_TRACEME, 0, None, None) != 0:
            os._exit(1)

    def _replace_clock_gettime(self) -> None:
        pid = self.process.pid
        if not os.WIFSTOPPED(os.waitpid(pid, 0)[1]):
            raise PermissionError("ptrace is not permitted")
        # All processes get the same vDSO at different addresses, so the function has the same offset as in this one.
        own_entry = ctypes.cast(ctypes.CDLL("linux-vdso.so.1")["__vdso_clock_gettime"], ctypes.c_void_p).value or 0
        vdso = vdso_of(pid)
        entry = vdso.start + own_entry - vdso_of(os.getpid()).start
        self._patch = vdso.stop - PATCH_BYTES
        self._memory = os.open(f"/proc/{pid}/mem", os.O_RDWR)
        os.pwrite(self._memory, CLOCK_GETTIME.ljust(TIME_OFFSET) + struct.pack("<q", self.unix_ns), self._patch)
        os.pwrite(self._memory, JUMP.pack(JUMP_OPCODE, self._patch - entry - JUMP.size), entry)
        self._libc.ptrace(PTRACE_DETACH, pid, None, None)

    def set(self, unix_ns: int) -> None:
        """Sets the clock. The next call of `is_idle` wakes the program, so that it runs its due timers."""
        assert self._memory is not None, "it is not closed"
        os.pwrite(self._memory, struct.pack("<q", unix_ns), self._patch + TIME_OFFSET)
        self.unix_ns = unix_ns
        self._is_poller_outdated = True

    def cpu_ns(self) -> int:
        """The CPU time of all threads. If it is the same at two moments, the program has not run in between."""
        return time.clock_gettime_ns(~self.process.pid << 3 | CPUCLOCK_SCHED)  # As clock_getcpuclockid(3) computes it.

    def is_idle(self) -> bool:
        """Whether every thread waits for a timer or for input. The threads are read one by one: see `cpu_ns`."""
        try:
            if not self._read_threads():
                return False
        except FileNotFoundError, ProcessLookupError:  # A thread or the process is exiting.
            return False
        is_outdated = self._is_poller_outdated
        self._is_poller_outdated = False
        if is_outdated and self._poller is not None:
            self._libc.syscall(SYS_TGKILL, self.process.pid, self._poller, signal.SIGURG)  # Go ignores this signal.
            return False
        return True

    def _read_threads(self) -> bool:
        """Finds the poller and its timeout. Returns whether all threads are waiting."""
        self._poller = None
        self.timer_seconds = math.inf
        is_napping = False
        is_in_other_call = False
        tasks = f"/proc/{self.process.pid}/task"
        threads = os.listdir(tasks)  # In the order of their creation.
        for number, thread in enumerate(threads):
            call, *arguments = read(f"{tasks}/{thread}/syscall").split()
            if call in EPOLL_WAITS:
                self._poller = int(thread)
                milliseconds = self._timeout_milliseconds(call, int(arguments[3], 16))
                # Go rounds the timeout down to milliseconds.
                self.timer_seconds = math.inf if milliseconds < 0 else (milliseconds + 1) / 1000
            elif call == NANOSLEEP:
                if number != MONITOR_THREAD:
                    return False  # A short pause in real time, such as during a panic.
                is_napping = True
            elif call != FUTEX:
                if not call.isdigit():
                    return False  # It is running.
                is_in_other_call = True
        # Go's monitor thread naps until it has moved the goroutines of a blocked thread to another one.
        if is_napping and is_in_other_call:
            return False
        # A thread also shows a system call while it waits for the disk, and after a wake-up until a CPU has queued it.
        return all(read(f"{tasks}/{thread}/stat").rpartition(b") ")[2][:1] == b"S" for thread in threads)

    def _timeout_milliseconds(self, call: bytes, argument: int) -> int:
        """The timeout of an epoll call, rounded down; negative if it has none."""
        if call != EPOLL_PWAIT2:
            return ctypes.c_int32(argument).value
        if not argument:
            return -1
        assert self._memory is not None, "it is not closed"
        timespec = os.pread(self._memory, TIMESPEC.size, argument)
        if len(timespec) < TIMESPEC.size:
            raise ProcessLookupError
        seconds, nanoseconds = TIMESPEC.unpack(timespec)
        return int(seconds * 1000 + nanoseconds // 10**6)

    def close(self) -> None:
        """Releases the access to the process."""
        if self._memory is not None:
            os.close(self._memory)
            self._memory = None


def why_unavailable(program: Path) -> str:
    """Why `ChildClock` cannot control this program here, or "" if it can."""
    if sys.platform != "linux" or platform.machine() != "x86_64":
        return "virtual time needs Linux on x86-64"
    if not is_go_program(program):
        return "it is not a Go binary for x86-64"
    try:
        return "" if probe() == PROBE_NS else "this system does not read the time from the vDSO"
    except (OSError, AttributeError, ValueError) as error:
        return f"this system does not let kubesim control the clock of a child process ({error})"


def probe() -> int:
    """Uses every part of the mechanism on a small Python process, and returns the time that the process saw."""
    command = [sys.executable, "-ISc", "import time; input(); print(time.time_ns())"]
    clock = ChildClock(command, 0, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    with clock.process as process:
        try:
            clock.set(PROBE_NS)
            clock.cpu_ns()
            read(f"/proc/{process.pid}/task/{process.pid}/syscall")
            return int(process.communicate(b"\n")[0])
        finally:
            clock.close()


def is_go_program(path: Path) -> bool:
    """Whether a file is a Go executable for x86-64. Stripped ones have the build information too."""
    try:
        with path.open("rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as data:
            return data[:4] == ELF_MAGIC and data[ELF_MACHINE] == X86_64 and data.rfind(GO_MAGIC) >= 0
    except OSError, ValueError:  # It is unreadable or empty.
        return False


def vdso_of(pid: int) -> range:
    """The addresses of a process's vDSO."""
    for line in Path(f"/proc/{pid}/maps").read_bytes().splitlines():
        if line.endswith(b"[vdso]"):
            start, stop = line.split()[0].split(b"-")
            return range(int(start, 16), int(stop, 16))
    raise FileNotFoundError("there is no vDSO")


def read(path: str) -> bytes:
    """A small file of /proc. This is called for every thread at every step, and is faster than `open`."""
    descriptor = os.open(path, os.O_RDONLY)
    try:
        return os.read(descriptor, 1024)
    finally:
        os.close(descriptor)
