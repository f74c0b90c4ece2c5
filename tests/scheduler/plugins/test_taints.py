"""TaintToleration, NodeUnschedulable, and how tolerations match taints."""

from collections.abc import Callable
from typing import Any

import pytest

from kubesim.api.scheduling import tolerates
from kubesim.api.stored import Stored
from kubesim.api.views import Node, Taint, Toleration
from kubesim.scheduler.framework.status import SUCCESS, Code

DB = {"key": "dedicated", "value": "db", "effect": "NoSchedule"}
CORDON = {"key": "node.kubernetes.io/unschedulable", "operator": "Exists", "effect": "NoSchedule"}


@pytest.mark.parametrize(
    ("toleration", "bears"),
    [
        (Toleration(operator="Exists"), True),
        (Toleration(key="dedicated", operator="Exists"), True),
        (Toleration(key="dedicated", operator="Exists", effect="NoExecute"), False),
        (Toleration(key="dedicated", value="db"), True),
        (Toleration(key="dedicated", operator="Equal", value="db", effect="NoSchedule"), True),
        (Toleration(key="dedicated", operator="Equal", value="web"), False),
        (Toleration(key="other", operator="Exists"), False),
        (Toleration(key="dedicated", operator="Surely", value="db"), False),
    ],
)
def test_a_toleration_matches_a_taint(toleration: Toleration, bears: bool) -> None:
    assert tolerates(toleration, Taint(key="dedicated", value="db", effect="NoSchedule")) is bears


@pytest.mark.parametrize("effect", ["NoSchedule", "NoExecute"])
def test_a_taint_rejects_pods_that_do_not_tolerate_it(
    world: Any, node: Callable[..., Stored], pod: Callable[..., Stored], effect: str
) -> None:
    one = world([node("n", taints=[DB | {"effect": effect}])])
    status = one.verdict(pod(), "n")
    assert (status.code, status.plugin) == (Code.UNSCHEDULABLE_AND_UNRESOLVABLE, "TaintToleration")
    assert status.reasons == ("node(s) had untolerated taint(s)",)
    assert one.verdict(pod(tolerations=[{"key": "dedicated", "operator": "Exists"}]), "n") is SUCCESS


def test_prefer_no_schedule_taints_lower_the_score(
    world: Any, node: Callable[..., Stored], pod: Callable[..., Stored]
) -> None:
    spot, slow = ({"key": key, "effect": "PreferNoSchedule"} for key in ("spot", "slow"))
    one = world([node("none"), node("one", taints=[spot]), node("two", taints=[spot, slow])])
    assert one.weighted(pod(), "TaintToleration") == {"none": 300, "one": 150, "two": 0}
    bearing = pod(tolerations=[{"key": "spot", "operator": "Exists", "effect": "NoSchedule"}])
    assert one.weighted(bearing, "TaintToleration") == {"none": 300, "one": 150, "two": 0}  # The wrong effect.
    bearing = pod(tolerations=[{"key": "spot", "operator": "Exists"}])
    assert one.weighted(bearing, "TaintToleration") == {"none": 300, "one": 300, "two": 0}


def test_a_cordoned_node_rejects_new_pods(world: Any, node: Callable[..., Stored], pod: Callable[..., Stored]) -> None:
    """spec.unschedulable applies before the taint is added. A Pod that tolerates the taint is accepted."""
    one = world([node("n", unschedulable=True)])
    status = one.verdict(pod(), "n")
    assert (status.plugin, status.reasons) == ("NodeUnschedulable", ("node(s) were unschedulable",))
    assert one.verdict(pod(tolerations=[CORDON]), "n") is SUCCESS


@pytest.mark.parametrize("name", ["TaintToleration", "NodeUnschedulable"])
def test_hints_requeue_only_if_the_node_became_schedulable(
    world: Any, node: Callable[..., Stored], info: Callable[..., Any], name: str
) -> None:
    plugin = world([]).plugin(name)
    shut = node("n", taints=[DB]) if name == "TaintToleration" else node("n", unschedulable=True)
    shut, still_shut, open_ = (made.view(Node) for made in (shut, shut, node("n")))
    hint = plugin.is_schedulable_after_node_change
    assert hint(info(), shut, open_)
    assert hint(info(), None, open_)
    assert not hint(info(), open_, open_)
    assert not hint(info(), shut, still_shut)


def test_a_new_toleration_requeues_only_the_updated_pod(world: Any, info: Callable[..., Any]) -> None:
    one = world([])
    taint, cordon = (
        one.plugin(name).is_schedulable_after_toleration for name in ("TaintToleration", "NodeUnschedulable")
    )
    bearing, other = info(tolerations=[CORDON]), info("other", tolerations=[CORDON])
    assert taint(info(), info(), bearing)
    assert cordon(info(), info(), bearing)
    assert not taint(info(), info(), other)
    assert not cordon(info(), info(), other)
    assert not cordon(info(), info(), info(tolerations=[{"key": "x", "operator": "Exists"}]))
