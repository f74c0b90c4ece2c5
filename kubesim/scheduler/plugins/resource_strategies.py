"""The scoring strategies of NodeResourcesFit.

LeastAllocated spreads Pods, and MostAllocated bin-packs them. RequestedToCapacityRatio uses a piecewise linear function
that the user defines by points of (utilization from 0 to 100, score from 0 to 10). A node's score is the weighted mean
over the strategy's resources that the node has. An extended resource counts only if the Pod requests it.

Upstream: resource_allocation.go, least_allocated.go, most_allocated.go and requested_to_capacity_ratio.go in
pkg/scheduler/framework/plugins/noderesources. Left out: extended resources backed by DRA devices.
"""

from collections.abc import Callable, Iterator, Sequence

import msgspec

from kubesim.scheduler.framework.interface import NODE_SCORE_MAX
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.pod_info import CPU, MEMORY, NATIVE, PodShape

LEAST_ALLOCATED = "LeastAllocated"
MOST_ALLOCATED = "MostAllocated"
REQUESTED_TO_CAPACITY_RATIO = "RequestedToCapacityRatio"
STRATEGIES = (LEAST_ALLOCATED, MOST_ALLOCATED, REQUESTED_TO_CAPACITY_RATIO)
SHAPE_SCORE_MAX = 10
CPU_AND_MEMORY = ((CPU, 1), (MEMORY, 1))


class ScoringStrategy(msgspec.Struct, frozen=True):
    """The `scoringStrategy` argument: its type, weighted resources, and the points for RequestedToCapacityRatio."""

    type: str = LEAST_ALLOCATED
    resources: tuple[tuple[str, int], ...] = CPU_AND_MEMORY
    shape: tuple[tuple[int, int], ...] = ()


DEFAULT_STRATEGY = ScoringStrategy()
Used = tuple[int, int]  # (requested, allocatable); (0, 0) for a resource that does not count here.


def strategy_scorer(strategy: ScoringStrategy) -> Callable[[PodShape, NodeInfo], int]:
    """Returns a function that scores a node for a Pod shape, from 0 to 100."""
    names = tuple(name for name, _ in strategy.resources)
    weights = tuple(weight for _, weight in strategy.resources)

    def score_by_ratio(shape: PodShape, node: NodeInfo) -> int:
        return ratio_score(list(non_zero_use(shape, node, names)), weights, strategy.shape)

    def score_by_share(shape: PodShape, node: NodeInfo) -> int:
        total = weight_sum = 0
        for (requested, capacity), weight in zip(non_zero_use(shape, node, names), weights, strict=True):
            if capacity:
                total += weight * score_resource(requested, capacity)
                weight_sum += weight
        return total // weight_sum if weight_sum else 0

    score_resource = most_requested if strategy.type == MOST_ALLOCATED else least_requested
    return score_by_ratio if strategy.type == REQUESTED_TO_CAPACITY_RATIO else score_by_share


def non_zero_use(shape: PodShape, node: NodeInfo, names: Sequence[str]) -> Iterator[Used]:
    """The node's requests including the Pod. Missing CPU and memory requests count with upstream's defaults."""
    for name in names:
        if name == CPU:
            yield node.non_zero_cpu + shape.non_zero_cpu, node.allocatable.get(CPU, 0)
        elif name == MEMORY:
            yield node.non_zero_memory + shape.non_zero_memory, node.allocatable.get(MEMORY, 0)
        else:
            yield use_with(node, name, shape.requests.get(name, 0))


def use_with(node: NodeInfo, name: str, request: int) -> Used:
    """The node's requests of one resource including `request`, without defaults."""
    capacity = node.allocatable.get(name, 0)
    if not capacity or (not request and name not in NATIVE):
        return 0, 0
    return node.requested.get(name, 0) + request, capacity


def least_requested(requested: int, capacity: int) -> int:
    """The unrequested percentage, rounded down."""
    return 0 if requested > capacity else (capacity - requested) * NODE_SCORE_MAX // capacity


def most_requested(requested: int, capacity: int) -> int:
    """The requested percentage, rounded down. It is capped, because default requests can exceed the capacity."""
    return min(requested, capacity) * NODE_SCORE_MAX // capacity


def ratio_score(uses: Sequence[Used], weights: Sequence[int], shape: Sequence[tuple[int, int]]) -> int:
    """The weighted mean of the function's values. Resources that score 0 are left out, as upstream."""
    total = weight_sum = 0
    for (requested, capacity), weight in zip(uses, weights, strict=True):
        if capacity:
            utilization = 100 if requested > capacity else requested * 100 // capacity
            score = interpolate_score(shape, utilization)
            if score > 0:
                total += score * weight
                weight_sum += weight
    # Rounds half up in integer arithmetic, which works because both values are positive.
    return (2 * total + weight_sum) // (2 * weight_sum) if weight_sum else 0


def interpolate_score(shape: Sequence[tuple[int, int]], utilization: int) -> int:
    """Evaluates the piecewise linear function, scaled to 0 to 100. It is constant outside the given points."""
    percent = NODE_SCORE_MAX // SHAPE_SCORE_MAX
    before: tuple[int, int] | None = None
    for at, score in shape:
        if utilization <= at:
            if before is None:
                return score * percent
            rise = (score - before[1]) * percent
            run = at - before[0]
            step = abs(rise) * (utilization - before[0]) // run  # Go rounds towards zero.
            return before[1] * percent + (step if rise >= 0 else -step)
        before = (at, score)
    return before[1] * percent if before is not None else 0
