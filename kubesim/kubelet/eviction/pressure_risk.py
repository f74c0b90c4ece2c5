"""Determines whether a node could come under pressure at all, from the peak usage of its containers.

This is an optimization without an upstream equivalent: while all peaks fit, the eviction manager sets no timer. It is
evaluated when a container starts or grows, so a new image counts from the next start of a container.
"""

from collections.abc import Sequence

from kubesim.kubelet.eviction.thresholds import (
    Threshold,
)
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Container, Peak


class PressureRisk:
    """Sums the peak usage of a node's running containers, and compares it with the eviction thresholds."""

    def __init__(
        self,
        runtime: ContainerRuntime,
        memory: int,
        allocatable_memory: int,
        disk: int,
        processes: int,
        thresholds: Sequence[Threshold],
    ) -> None:
        self._runtime = runtime
        kept = _largest_threshold(thresholds, ("memory",), memory)
        self._memory = memory - kept
        self._allocatable_memory = allocatable_memory - kept
        self._disk = disk - _largest_threshold(thresholds, ("ephemeral-storage", "inodes"), disk) if disk else 0
        self._processes = processes - _largest_threshold(thresholds, ("pids",), processes)
        self._peaks: dict[str, Peak] = {}
        self._sums = [0, 0, 0]
        self._unbounded = [0, 0, 0]
        self._writers = 0
        self.memory_at_risk = False

    def add(self, container: Container) -> None:
        """Adds the peaks of a container that has started."""
        if container.id not in self._peaks:
            peak = self._peaks[container.id] = self._runtime.container_peak(container)
            self._count(peak, 1)

    def remove(self, container: Container) -> None:
        """Subtracts the peaks of a container that has ended."""
        peak = self._peaks.pop(container.id, None)
        if peak is not None:
            self._count(peak, -1)

    def is_any(self, system_memory: int, disk_used: int, system_processes: int) -> bool:
        """Whether any threshold could be reached if all containers were at their peaks at once."""
        self.memory_at_risk = bool(self._unbounded[0]) or (
            self._sums[0] > min(self._allocatable_memory, self._memory - system_memory)
        )
        return (
            self.memory_at_risk
            or self._writers > 0
            or bool(self._disk and self._sums[1] + disk_used > self._disk)
            or bool(self._unbounded[2])
            or self._sums[2] + system_processes > self._processes
        )

    def _count(self, peak: Peak, sign: int) -> None:
        for place, most in enumerate(peak):
            if most is None:
                self._unbounded[place] += sign
            else:
                self._sums[place] += sign * most
        if peak.disk != 0:
            self._writers += sign


def _largest_threshold(thresholds: Sequence[Threshold], resources: Sequence[str], capacity: int) -> int:
    """The largest amount that must stay available."""
    found = [each.quantity(capacity) for each in thresholds if each.resource in resources]
    return max(found, default=0)
