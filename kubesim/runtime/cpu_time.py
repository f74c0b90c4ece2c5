"""The CPU time that a container has recently spent on requests and programs, and its average over a window.

Upstream: the CPU usage counter in the file cpu.stat of a cgroup. Its reader computes the average from two samples.
"""

from kubesim.flags.configuration import RESOLUTION_SECONDS_MAX
from kubesim.runtime.cri import Container
from kubesim.sim import NANOSECONDS_PER_SECOND

WINDOW_SECONDS_MIN = 10.0  # metrics-server computes no average over a shorter time.


def add_cpu_time(container: Container, now_ns: int, milliseconds: float) -> None:
    """Adds CPU time to the current second."""
    second = now_ns // NANOSECONDS_PER_SECOND
    spent = container.cpu_milliseconds
    spent[second] = spent.get(second, 0.0) + milliseconds
    if len(spent) > RESOLUTION_SECONDS_MAX + 1:
        del spent[next(iter(spent))]


def window_of(age_seconds: float, window_seconds: float) -> float:
    """The time over which a container's usage is averaged. For a new container, it is the time since its start."""
    return max(WINDOW_SECONDS_MIN, min(window_seconds, age_seconds))


def average_cpu_milli(container: Container, now_ns: int, window_seconds: float) -> float:
    """The average usage in the window that ends now, in millicores."""
    age_seconds = (now_ns - container.started_ns) / NANOSECONDS_PER_SECOND
    window = window_of(age_seconds, window_seconds)
    if age_seconds <= window:
        return sum(container.cpu_milliseconds.values()) / window
    start = now_ns / NANOSECONDS_PER_SECOND - window
    total = 0.0
    for second, milliseconds in reversed(container.cpu_milliseconds.items()):
        share = min(1.0, second + 1 - start)  # The window can begin within a second.
        if share <= 0:
            break
        total += share * milliseconds
    return total / window
