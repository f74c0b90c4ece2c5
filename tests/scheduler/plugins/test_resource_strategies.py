"""The scoring strategies of NodeResourcesFit, and ignored resources."""

from collections.abc import Callable
from functools import partial
from typing import Any

from kubesim.api.stored import Stored
from kubesim.scheduler.framework.status import SUCCESS, Code
from kubesim.scheduler.plugins.node_resources_balanced_allocation import NodeResourcesBalancedAllocation, balance_of
from kubesim.scheduler.plugins.node_resources_fit import NodeResourcesFit
from kubesim.scheduler.plugins.registry import DEFAULT_PLUGINS, Registration
from kubesim.scheduler.plugins.resource_strategies import ScoringStrategy, interpolate_score

Make = Callable[..., Stored]


def with_plugin(name: str, make: Any, weight: int = 1) -> list[Registration]:
    return [Registration(name, make, weight) if row.name == name else row for row in DEFAULT_PLUGINS]


def fit(**arguments: Any) -> list[Registration]:
    return with_plugin("NodeResourcesFit", partial(NodeResourcesFit, **arguments))


def test_most_allocated_packs_pods(world: Any, node: Make, pod: Make) -> None:
    packing = fit(scoring_strategy=ScoringStrategy("MostAllocated"))
    one = world([node("full"), node("empty")], [pod("there", requests={"cpu": "2"}, node="full")], plugins=packing)
    asks = pod(requests={"cpu": "1", "memory": "2Gi"})
    # cpu 3 of 4 and (the silent Pod counts with 200Mi) memory 2248Mi of 8192Mi; then 1 of 4 and 2048 of 8192.
    assert one.weighted(asks, "NodeResourcesFit") == {"full": (75 + 27) // 2, "empty": (25 + 25) // 2}
    assert one.schedule(asks).node == "full"


def test_resources_are_weighted_and_extended_resources_count_only_if_requested(
    world: Any, node: Make, pod: Make
) -> None:
    resources = (("cpu", 1), ("example.com/gpu", 5))
    most = fit(scoring_strategy=ScoringStrategy("MostAllocated", resources))
    one = world([node("with", **{"example.com/gpu": "4"}), node("without")], plugins=most)
    asks = pod(requests={"cpu": "2", "example.com/gpu": "1"})
    assert one.weighted(asks, "NodeResourcesFit") == {"with": (50 + 5 * 25) // 6, "without": 50}
    assert one.weighted(pod(requests={"cpu": "2"}), "NodeResourcesFit") == {"with": 50, "without": 50}
    least = fit(scoring_strategy=ScoringStrategy("LeastAllocated", (("example.com/gpu", 1),)))
    assert world([node("n")], plugins=least).weighted(pod(), "NodeResourcesFit") == {"n": 0}


def test_requested_to_capacity_ratio_uses_a_custom_shape(world: Any, node: Make, pod: Make) -> None:
    """A resource that scores 0 is left out. The mean is rounded, not truncated."""
    line = ((0, 0), (50, 10), (100, 3))
    strategy = ScoringStrategy("RequestedToCapacityRatio", (("cpu", 2), ("memory", 1)), line)
    one = world([node("n", memory="400Mi")], plugins=fit(scoring_strategy=strategy))
    # cpu 25 % → 50, memory 50 % → 100: (2 * 50 + 100) / 3 = 66.67.
    assert one.weighted(pod(requests={"cpu": "1"}), "NodeResourcesFit") == {"n": 67}
    # cpu 2.5 % → 4; memory is more than there is: 100 % → 30.
    assert one.weighted(pod(requests={"memory": "500Mi"}), "NodeResourcesFit") == {"n": round((2 * 4 + 30) / 3)}


def test_the_shape_is_interpolated_between_its_points_and_flat_outside() -> None:
    """Go's integer division rounds towards the score of the left point, on rising and falling segments."""
    shape = ((10, 2), (40, 10), (60, 3))
    found = [interpolate_score(shape, utilization) for utilization in (0, 10, 15, 20, 40, 47, 60, 99)]
    assert found == [20, 20, 20 + 80 * 5 // 30, 20 + 80 * 10 // 30, 100, 100 - 70 * 7 // 20, 30, 30]


def test_only_extended_resources_can_be_ignored(world: Any, node: Make, pod: Make) -> None:
    ignoring = fit(ignored_resources=("example.com/gpu", "cpu"), ignored_resource_groups=("vendor.io",))
    one = world([node("n")], plugins=ignoring)
    assert one.verdict(pod(requests={"example.com/gpu": "1", "vendor.io/fpga": "2"}), "n") is SUCCESS
    refused = one.verdict(pod(requests={"cpu": "5", "example.com/other": "1"}), "n")
    assert refused.reasons == ("Insufficient cpu", "Insufficient example.com/other")
    assert refused.code is Code.UNSCHEDULABLE_AND_UNRESOLVABLE


def test_balance_of_more_than_two_resources_uses_the_standard_deviation(world: Any, node: Make, pod: Make) -> None:
    assert balance_of([0.5]) == 100
    assert balance_of([0.2, 0.6]) == 80
    assert balance_of([0.0, 0.5, 1.0]) == int((1 - (0.5 / 3) ** 0.5) * 100)
    three = partial(NodeResourcesBalancedAllocation, resources=("cpu", "memory", "example.com/gpu"))
    plugins = with_plugin("NodeResourcesBalancedAllocation", three)
    one = world([node("n", **{"example.com/gpu": "2"})], plugins=plugins)
    asks = pod(requests={"cpu": "2", "memory": "4Gi", "example.com/gpu": "1"})
    assert one.weighted(asks, "NodeResourcesBalancedAllocation") == {"n": 75}
    lopsided = pod(requests={"example.com/gpu": "1"})
    assert one.weighted(lopsided, "NodeResourcesBalancedAllocation") == {"n": (150 + 76 - 100) // 2}
    assert one.weighted(pod(), "NodeResourcesBalancedAllocation") is None
