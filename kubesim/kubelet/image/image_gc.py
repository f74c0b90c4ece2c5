"""Image garbage collection: removes unused images when the node's disk fills up.

The kubelet checks the disk every five minutes. Above the high threshold (85%) it removes unused images, least recently
used first, until usage is at the low threshold (80%). It keeps the pause image and images pulled in the last two
minutes. If that frees too little, it records the event FreeDiskSpaceFailed, and also ImageGCFailed if the previous run
failed too.

Upstream: pkg/kubelet/images/image_gc_manager.go. Left out: imageMaximumGCAge. The last use of an image is the creation
of a container here; upstream, it is the last run that found a container with that image.
"""

import asyncio
from collections.abc import Callable, Iterable

from kubesim.kubelet.container.container_starter import image_volumes
from kubesim.kubelet.node_config import NodeConfig
from kubesim.kubelet.pod_state import PodState
from kubesim.runtime import ContainerRuntime
from kubesim.sim import NANOSECONDS_PER_SECOND, Simulation

PERIOD_NS = 300 * NANOSECONDS_PER_SECOND
AGE_MIN_NS = 120 * NANOSECONDS_PER_SECOND


class ImageGarbageCollector:
    """Removes one node's unused images. `warn(reason, message)` records a Warning event for the node."""

    def __init__(
        self,
        sim: Simulation,
        runtime: ContainerRuntime,
        node: NodeConfig,
        pods: Callable[[], Iterable[PodState]],
        warn: Callable[[str, str], None],
    ) -> None:
        self._sim = sim
        self._runtime = runtime
        self._node = node
        self._pods = pods
        self._warn = warn
        self._started_ns = sim.clock.now_ns()
        self._failed = False  # Whether the previous run freed too little.
        self._timer: asyncio.TimerHandle | None = None

    def start(self) -> None:
        """Schedules the first run, five minutes from now. A high threshold of 100% disables the runs."""
        if self._node.image_gc_high_percent < 100:
            self._schedule_next_run()

    def stop(self) -> None:
        """Cancels the timer."""
        if self._timer is not None:
            self._timer.cancel()

    def _schedule_next_run(self) -> None:
        now_ns = self._sim.clock.now_ns()
        when_ns = now_ns + PERIOD_NS - (now_ns - self._started_ns) % PERIOD_NS
        self._timer = self._sim.loop.call_periodic(when_ns, PERIOD_NS, self._run_periodically, is_idle=self._is_idle)

    def _is_idle(self) -> bool:
        return self._has_space() and not self._failed

    def _has_space(self) -> bool:
        return self.used_percent() < self._node.image_gc_high_percent

    def _run_periodically(self) -> None:
        self._schedule_next_run()
        if self._runtime.is_up:
            self.garbage_collect()

    def used_percent(self) -> int:
        """The disk usage in percent, rounded as upstream rounds it."""
        disk = self._runtime.disk
        return 100 - disk.available_bytes() * 100 // disk.capacity_bytes if disk.capacity_bytes else 0

    def garbage_collect(self) -> None:
        """Checks the disk once, and removes images if it is too full."""
        if self._has_space():
            self._failed = False
            return
        used = self.used_percent()
        disk = self._runtime.disk
        wanted = disk.capacity_bytes * (100 - self._node.image_gc_low_percent) // 100 - disk.available_bytes()
        freed = self.free_space(wanted)
        if freed >= wanted:
            self._failed = False
            return
        capacity = format_size(disk.capacity_bytes)
        message = (
            f"Insufficient free disk space on the node's image filesystem ({used}% of {capacity} "
            f"used). Failed to free sufficient space by deleting unused images (freed {freed} bytes). Investigate disk "
            "usage, as it could be used by active images, logs, volumes, or other data."
        )
        self._warn("FreeDiskSpaceFailed", message)
        if self._failed:
            self._warn("ImageGCFailed", message)
        self._failed = True

    def free_space(self, wanted: int) -> int:
        """Removes unused images until `wanted` bytes are freed, and returns the number of bytes freed."""
        now_ns = self._sim.clock.now_ns()
        kept = dict.fromkeys(self._images_in_use())
        arrivals = self._runtime.image_arrivals()
        unused = [name for name in arrivals if name not in kept and now_ns - arrivals[name] >= AGE_MIN_NS]
        freed = 0
        used = self._runtime.image_uses()
        for name in sorted(unused, key=lambda each: (used.get(each, 0), arrivals[each])):
            if freed >= wanted:
                break
            before = self._runtime.image_fs_info()
            self._runtime.remove_image(name)
            freed += self._runtime.disk.unpacked(before - self._runtime.image_fs_info())
        return freed

    def _images_in_use(self) -> list[str]:
        """The full names of the sandbox image, and the images and image volumes of all containers, even exited ones."""
        found = [self._runtime.pause_image]
        for uid in self._runtime.pods():
            containers = self._runtime.pod_status(uid).containers
            found += [self._runtime.full_name(each.spec.image) for each in containers if each.spec is not None]
        for pod in self._pods():
            for container in self._runtime.pod_status(pod.uid).containers:
                if container.spec is not None:
                    found += [self._runtime.full_name(each.image) for each in image_volumes(pod, container.spec)]
        return found


def format_size(amount: int) -> str:
    """Formats bytes for the event message, such as `58.4 GiB`."""
    units = ("B", "KiB", "MiB", "GiB", "TiB")
    power = min(max(amount.bit_length() - 1, 0) // 10, len(units) - 1)
    return f"{amount / (1 << 10 * power):.1f} {units[power]}" if power else f"{amount} B"
