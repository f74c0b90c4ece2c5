"""NodeResourcesBalancedAllocation: prefers nodes on which CPU and memory would be used in equal proportion.

A node's balance is 100 minus the standard deviation of its requested fractions, in percent. Since v1.36 the score
measures how the Pod changes the balance: it is 75 for no change, and higher for an improvement.

Upstream: pkg/scheduler/framework/plugins/noderesources/balanced_allocation.go.
"""

import math
from collections.abc import Iterable, Sequence

from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import NODE_SCORE_MAX, Handle, PreScorePlugin, ScorePlugin
from kubesim.scheduler.framework.status import SKIP, SUCCESS, Status
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.plugins.resource_strategies import use_with
from kubesim.scheduler.pod_info import CPU, MEMORY, PodInfo

CPU_AND_MEMORY = (CPU, MEMORY)


class NodeResourcesBalancedAllocation(PreScorePlugin, ScorePlugin):
    """Compares the balance of a node with and without the Pod."""

    name = "NodeResourcesBalancedAllocation"
    node_local = True

    def __init__(self, handle: Handle, *, resources: Sequence[str] = CPU_AND_MEMORY) -> None:
        super().__init__(handle)
        self.resources = tuple(resources)
        self._is_default = self.resources == CPU_AND_MEMORY

    def pre_score(self, state: CycleState, pod: PodInfo, nodes: Sequence[NodeInfo]) -> Status:
        """Returns SKIP if the Pod requests none of the resources, because it cannot change the balance."""
        requests = pod.shape.requests
        return SUCCESS if any(requests.get(name) for name in self.resources) else SKIP

    def score(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> int:
        """Returns 75 plus half the change in balance."""
        used = node.requested
        request = pod.shape.requests
        if self._is_default:
            cpu = used.get(CPU, 0)
            memory = used.get(MEMORY, 0)
            before = balance(node, cpu, memory)
            after = balance(node, cpu + request.get(CPU, 0), memory + request.get(MEMORY, 0))
        else:
            uses = [(name, use_with(node, name, request.get(name, 0))) for name in self.resources]
            counted = [(used_, capacity, request.get(name, 0)) for name, (used_, capacity) in uses if capacity]
            after = balance_of([used_ / capacity for used_, capacity, _ in counted])
            before = balance_of([(used_ - more) / capacity for used_, capacity, more in counted])
        return (3 * NODE_SCORE_MAX // 2 + after - before) // 2


def balance(node: NodeInfo, cpu: int, memory: int) -> int:
    """100 if the same fractions of CPU and memory are requested, and 50 if one is full and the other unused."""
    cpu_capacity = node.allocatable.get(CPU, 0)
    memory_capacity = node.allocatable.get(MEMORY, 0)
    if not cpu_capacity or not memory_capacity:
        return NODE_SCORE_MAX
    difference = min(cpu / cpu_capacity, 1.0) - min(memory / memory_capacity, 1.0)
    return int((1 - abs(difference / 2)) * NODE_SCORE_MAX)


def balance_of(used: Sequence[float]) -> int:
    """The balance of any number of resources, from their requested fractions."""
    fractions = [min(each, 1.0) for each in used]
    deviation = 0.0
    if len(fractions) == 2:
        deviation = abs((fractions[0] - fractions[1]) / 2)
    elif len(fractions) > 2:
        mean = total(fractions) / len(fractions)
        deviation = math.sqrt(total((each - mean) * (each - mean) for each in fractions) / len(fractions))
    return int((1 - deviation) * NODE_SCORE_MAX)


def total(numbers: Iterable[float]) -> float:
    """Sums from left to right, as Go does. Python's `sum` compensates for rounding errors since 3.12."""
    result = 0.0
    for number in numbers:
        result += number
    return result
