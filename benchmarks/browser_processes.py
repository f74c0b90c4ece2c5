"""The CPU time and memory of the processes in which Chromium and Firefox run pages. Needs Linux."""

import os
import re
import subprocess
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

IDLE_SECONDS = 5
IDLE_CPU_SECONDS_MAX = 0.1
RENDERER = re.compile("--type=renderer|-isForBrowser")


def processor_seconds_when_idle(pid: int) -> float:
    """Waits until the browser's pages use almost no CPU time, and returns what they have used so far."""
    used = processor_seconds(pid)
    while True:
        time.sleep(IDLE_SECONDS)
        before = used
        used = processor_seconds(pid)
        if used - before < IDLE_CPU_SECONDS_MAX:
            return used


def family(pid: int) -> list[int]:
    """A process and all that it has started."""
    listed = subprocess.run(["ps", "-eo", "pid=,ppid="], capture_output=True, text=True, check=True).stdout
    pairs, found = [[int(word) for word in line.split()] for line in listed.splitlines()], [pid]
    for known in found:
        found.extend(child for child, parent in pairs if parent == known)
    return found


def of_renderers(pid: int, name: str) -> Iterator[str]:
    for each in family(pid):
        with suppress(OSError):
            if RENDERER.search(Path(f"/proc/{each}/cmdline").read_text()):
                yield Path(f"/proc/{each}/{name}").read_text()


def megabytes(pid: int) -> float:
    return max(int(re.findall(r"Pss: +(\d+)", text)[0]) for text in of_renderers(pid, "smaps_rollup")) * 1024 / 1e6


def processor_seconds(pid: int) -> float:
    ticks = [int(field) for text in of_renderers(pid, "stat") for field in text.rpartition(")")[2].split()[11:13]]
    return sum(ticks) / os.sysconf("SC_CLK_TCK")
