"""ImageLocality: prefers nodes that already have the images of the Pod's containers and image volumes.

Each image counts with its size, scaled by the fraction of nodes that have it, so that the only node with a rare image
does not attract all its Pods. The sum is clamped between 23 MB and 1000 MB per image.

Upstream: pkg/scheduler/framework/plugins/imagelocality.
"""

from collections.abc import Hashable

from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import NODE_SCORE_MAX, ScorePlugin
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.pod_info import PodInfo, PodShape
from kubesim.scheduler.snapshot import Snapshot

MEGABYTE = 1024 * 1024
SMALLEST = 23 * MEGABYTE
LARGEST_PER_IMAGE = 1000 * MEGABYTE


class ImageLocality(ScorePlugin):
    """Scores a node by the size of the images that it does not need to pull."""

    name = "ImageLocality"
    node_local = True

    def depends_on(self, snapshot: Snapshot) -> Hashable:
        """The score also depends on how many other nodes have each image."""
        return snapshot.images_version

    def score(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> int:
        """Returns a score from 0 (at most 23 MB) to 100 (1000 MB per image)."""
        if not node.images:
            return 0
        images = self._images(pod.shape)
        snapshot = self.handle.snapshot
        spread = snapshot.image_nodes
        nodes = len(snapshot)
        total = 0
        for image in images:
            size = node.images.get(image)
            if size is not None:
                total += int(size * (spread[image] / nodes))
        largest = LARGEST_PER_IMAGE * len(images)
        clamped = min(max(total, SMALLEST), largest)
        return NODE_SCORE_MAX * (clamped - SMALLEST) // (largest - SMALLEST)

    def _images(self, shape: PodShape) -> list[str]:
        images = shape.memo.get(self.name)
        if images is None:
            containers = (*shape.spec.init_containers, *shape.spec.containers)
            names = [container.image for container in containers]
            names += [volume.image.get("reference", "") for volume in shape.spec.volumes if volume.image]
            images = shape.memo[self.name] = [with_tag(name) for name in names]
        assert isinstance(images, list)
        return images


def with_tag(image: str) -> str:
    """Adds the default tag, as in a node's status: `nginx` → `nginx:latest`."""
    return image if image.rfind(":") > image.rfind("/") else f"{image}:latest"
