"""The closing part of a FailedScheduling message."""

from collections.abc import Callable
from typing import Any

from kubesim.api.stored import Stored


def test_the_message_distinguishes_no_victims_from_preemption_is_not_helpful(
    world: Any, node: Callable[..., Stored], pod: Callable[..., Stored]
) -> None:
    one = world([node("full", cpu="1"), node("shut", unschedulable=True), node("tiny", cpu="100m")],
                [pod("old", node="full", requests={"cpu": "1"})])  # fmt: skip
    assert one.message(pod(requests={"cpu": "500m"})) == (
        "0/3 nodes are available: 1 node(s) were unschedulable, 2 Insufficient cpu. "
        "preemption: 0/3 nodes are available: 1 No preemption victims found for incoming pod, "
        "2 Preemption is not helpful for scheduling."
    )


def test_preemption_policy_never_appears_in_the_message(
    world: Any, node: Callable[..., Stored], pod: Callable[..., Stored]
) -> None:
    one = world([node("n", cpu="1")])
    assert one.message(pod(requests={"cpu": "2"}, preemptionPolicy="Never")) == (
        "0/1 nodes are available: 1 Insufficient cpu. preemption: not eligible due to preemptionPolicy=Never."
    )
