"""The check whether a child's clock can be controlled. tests/e2e runs real Go programs."""

import math
import platform
import sys
import time
from pathlib import Path

import pytest

from kubesim.system import child_clock
from kubesim.system.child_clock import GO_MAGIC, ChildClock, why_unavailable

on_linux = pytest.mark.skipif((sys.platform, platform.machine()) != ("linux", "x86_64"), reason="needs Linux on x86-64")


def binary(directory: Path, machine: bytes = b"\x3e\x00", rest: bytes = GO_MAGIC) -> Path:
    path = directory / "manager"
    path.write_bytes(b"\x7fELF".ljust(18, b"\0") + machine + rest)
    return path


@on_linux
def test_a_child_reads_the_time_that_its_parent_sets(tmp_path: Path) -> None:
    assert child_clock.probe() == child_clock.PROBE_NS
    assert why_unavailable(binary(tmp_path)) == ""


@on_linux
@pytest.mark.parametrize(
    ("number", "timeout", "seconds"),
    [(281, "900_250", 900.251), (441, "(ctypes.c_long * 2)(900, 250_400_000)", 900.251), (441, "None", math.inf)],
)
def test_the_next_timer_is_read_from_epoll_pwait_and_epoll_pwait2(number: int, timeout: str, seconds: float) -> None:
    code = (
        "import ctypes, select; poll = select.epoll(); events = ctypes.create_string_buffer(12); "
        f"ctypes.CDLL(None).syscall({number}, poll.fileno(), events, 1, {timeout}, None, ctypes.c_long(8))"
    )
    clock = ChildClock([sys.executable, "-ISc", code], 0)
    with clock.process as process:
        try:
            while not clock.is_idle():
                if process.poll() == 0:
                    pytest.skip("the kernel does not have this system call")
                assert process.returncode is None
                time.sleep(0.01)
            assert clock.timer_seconds == seconds
        finally:
            process.kill()
            clock.close()


@on_linux
@pytest.mark.parametrize("wait", ["threading.Event().wait()", "select.epoll().poll()"])
def test_a_woken_thread_that_still_shows_its_system_call_is_not_idle(wait, monkeypatch):
    read = child_clock.read
    clock = ChildClock([sys.executable, "-ISc", f"import select, threading; {wait}"], 0)
    with clock.process as process:
        try:
            while not clock.is_idle():
                assert process.poll() is None
                time.sleep(0.01)
            monkeypatch.setattr(child_clock, "read", lambda path: read(path).replace(b") S ", b") R "))
            assert not clock.is_idle()
        finally:
            process.kill()
            clock.close()


@on_linux
def test_only_go_binaries_for_this_cpu_qualify(tmp_path: Path) -> None:
    reason = "it is not a Go binary for x86-64"
    assert why_unavailable(binary(tmp_path, rest=b"written in C")) == reason
    assert why_unavailable(binary(tmp_path, machine=b"\xb7\x00")) == reason
    (tmp_path / "empty").touch()
    assert why_unavailable(tmp_path / "empty") == reason


@on_linux
def test_a_kernel_that_forbids_ptrace_is_reported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(child_clock, "PTRACE_TRACEME", -1)
    assert why_unavailable(binary(tmp_path)).endswith("(ptrace is not permitted)")


def test_an_unsupported_cpu_is_reported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(platform, "machine", lambda: "aarch64")
    assert why_unavailable(binary(tmp_path)) == "virtual time needs Linux on x86-64"
