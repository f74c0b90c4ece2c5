"""The score of VolumeBinding: how much of the storage on a node the Pod's unbound PVCs would use.

The utilization is computed for each StorageClass, and `shape` maps it to a score. By default, lower utilization is
better, so the Pod gets the node with the largest matching volume or the most free space.

Upstream: `Score` and scorer.go in pkg/scheduler/framework/plugins/volumebinding.
"""

from collections import Counter
from collections.abc import Sequence

from kubesim.api.stored import Stored
from kubesim.api.volume_match import class_of, size, wanted_size
from kubesim.scheduler.plugins.resource_strategies import SHAPE_SCORE_MAX, Used, interpolate_score

Shape = Sequence[tuple[int, int]]  # Points of (utilization from 0 to 100, score from 0 to 10).
UTILIZATION_MAX = 100
PREFER_FREE_SPACE: Shape = ((0, SHAPE_SCORE_MAX), (UTILIZATION_MAX, 0))


def static_use(bindings: Sequence[tuple[Stored, Stored]]) -> list[Used]:
    """The requests and capacity of each StorageClass, for PVCs with their existing PersistentVolumes."""
    requested: Counter[str] = Counter()
    capacity: Counter[str] = Counter()
    for claim, volume in bindings:
        spec = volume.object["spec"]
        class_name = spec.get("storageClassName", "")
        requested[class_name] += wanted_size(claim.object)
        capacity[class_name] += size(spec.get("capacity") or {})
    return [(requested[name], capacity[name]) for name in requested]


def dynamic_use(provisions: Sequence[tuple[Stored, Stored]]) -> list[Used]:
    """The requests and capacity of each StorageClass, for PVCs with the CSIStorageCapacity that has room for them."""
    requested: Counter[str] = Counter()
    capacity: dict[str, int] = {}
    for claim, reported in provisions:
        class_name = class_of(claim.object)
        requested[class_name] += wanted_size(claim.object)
        # The PVCs of one class share the free space, so it is not added up.
        capacity[class_name] = size({"storage": reported.object.get("capacity", "0")})
    return [(requested[name], capacity[name]) for name in requested]


def capacity_score(uses: Sequence[Used], shape: Shape) -> int:
    """The mean of the StorageClasses' scores, rounded half up. It is 0 if no capacity is known."""
    if not uses:
        return 0
    total = sum(interpolate_score(shape, _utilization(requested, capacity)) for requested, capacity in uses)
    return (2 * total + len(uses)) // (2 * len(uses))


def _utilization(requested: int, capacity: int) -> int:
    if not capacity or requested > capacity:
        return UTILIZATION_MAX
    return requested * UTILIZATION_MAX // capacity
