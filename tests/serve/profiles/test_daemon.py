"""The process behind a profile."""

import os
import subprocess
import sys

import pytest

from kubesim.serve.profiles import daemon
from kubesim.serve.profiles.daemon import environment
from kubesim.serve.profiles.profile import Profile

ANSWERS = """
from pathlib import Path
del [bytes(12_000_000)][0]  # Whatever is smaller than this would be kept from now on.
answers = [(bytes([1]) * 9_000_000, bytes(100_000)) for _ in range(20)]
small = [kept for _, kept in answers]
del answers
status = Path("/proc/self/status")
print(status.read_text().partition("VmRSS:")[2].split()[0] if status.exists() else 0)
"""


def test_the_memory_of_large_responses_is_released() -> None:
    command = [sys.executable, "-c", ANSWERS]
    done = subprocess.run(command, env=environment(os.environ), capture_output=True, text=True, check=True)
    assert int(done.stdout) < 60_000
    assert environment({"MALLOC_MMAP_THRESHOLD_": "5"}) == {"MALLOC_MMAP_THRESHOLD_": "5"}


def test_a_reset_does_not_wait_for_a_process_that_has_exited(profile: Profile, monkeypatch: pytest.MonkeyPatch) -> None:
    lock = profile.lock()
    assert lock is not None
    profile.write_pid(os.getpid())
    monkeypatch.setattr(daemon, "send_signal", lambda *_: os.close(lock))
    monkeypatch.setattr(daemon, "Event", lambda: pytest.fail("it waits"))
    assert not daemon.reset_exercise_cluster(profile)
