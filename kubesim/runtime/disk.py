"""The disk of a node, shared by images, the files that containers write, and the operating system.

A real node may have two file systems (nodefs and imagefs); a simulated node has one. Other components add usage such
as injected faults to `other_bytes`.
"""

from collections.abc import Callable

SYSTEM_BYTES = 2 << 30
SYSTEM_SHARE = 0.2  # The operating system's share of a small disk.
UNPACKED = 2.7  # The ratio of an image's size on disk to its compressed size.


class Disk:
    """Capacity and usage; `images` returns the compressed size of all layers."""

    def __init__(self, capacity_bytes: int, images: Callable[[], int]) -> None:
        self.capacity_bytes = capacity_bytes
        self.other_bytes = min(SYSTEM_BYTES, round(capacity_bytes * SYSTEM_SHARE))
        self.container_bytes = 0  # The bytes written by containers, as last measured by the kubelet.
        self._images = images

    def image_bytes(self) -> int:
        """The disk space used by images."""
        return self.unpacked(self._images())

    def unpacked(self, image_bytes: int) -> int:
        """Converts a compressed size to the size on disk."""
        return round(image_bytes * UNPACKED)

    def used_bytes(self) -> int:
        """The total usage, at most the capacity."""
        return min(self.capacity_bytes, self.other_bytes + self.container_bytes + self.image_bytes())

    def available_bytes(self) -> int:
        """The free disk space."""
        return self.capacity_bytes - self.used_bytes()
