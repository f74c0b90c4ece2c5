"""The process behind a profile."""

from __future__ import annotations

import os
import subprocess
import sys

from kubesim.serve.profiles.daemon import environment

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
