"""`kubesim top` in a real terminal, beside a real service."""

import os
import pty
import subprocess
import sys

import pytest

from tests.e2e.conftest import SECONDS_MAX, Served

pytestmark = pytest.mark.e2e


def test_the_cluster_is_shown_in_a_terminal(served: Served) -> None:
    ours, theirs = pty.openpty()
    command = [sys.executable, "-m", "kubesim.cli.main", "top"]
    environment = served.environment | {"TERM": "xterm-256color", "COLUMNS": "120", "LINES": "40"}
    with subprocess.Popen(command, env=environment, stdin=theirs, stdout=theirs, stderr=theirs) as top:
        os.close(theirs)
        try:
            read_until(ours, b"The cluster has no workloads")
            os.write(ours, b" ")
            read_until(ours, b"paused")
            os.write(ours, b"q")
            read_until(ours, b"\x1b[?1049l")  # Back to the screen that was there before.
            assert top.wait(SECONDS_MAX) == 0
        finally:
            top.kill()
            os.close(ours)
    assert "paused" in served.kubesim("clock")


def read_until(terminal: int, words: bytes) -> None:
    """What the program writes up to some words; the test's timeout ends a vain wait."""
    written = b""
    while words not in written:
        written += os.read(terminal, 65536)
