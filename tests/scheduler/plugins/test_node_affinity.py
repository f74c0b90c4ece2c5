"""NodeAffinity, the node selector terms, and NodeName."""

from collections.abc import Callable
from typing import Any

import pytest

from kubesim.api.scheduling import compile_term, holds
from kubesim.api.stored import Stored
from kubesim.api.views import Node, NodeSelectorRequirement
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import PluginError
from kubesim.scheduler.framework.status import SUCCESS, Code

DISK_SSD = {"matchExpressions": [{"key": "disk", "operator": "In", "values": ["ssd"]}]}


def required(*terms: dict[str, Any]) -> dict[str, Any]:
    return {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": list(terms)}}}


def preferred(**weights: int) -> dict[str, Any]:
    terms = [
        {"weight": weight, "preference": {"matchExpressions": [{"key": key, "operator": "Exists"}]}}
        for key, weight in weights.items()
    ]
    return {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": terms}}


def named(*names: str, operator: str = "In") -> dict[str, Any]:
    return {"matchFields": [{"key": "metadata.name", "operator": operator, "values": list(names)}]}


@pytest.mark.parametrize(
    ("operator", "values", "label", "expected"),
    [
        ("In", ("a", "b"), "a", True), ("In", ("a",), None, False), ("NotIn", ("a",), "b", True),
        ("NotIn", ("a",), None, True), ("NotIn", ("a",), "a", False), ("Exists", (), "", True),
        ("Exists", (), None, False), ("DoesNotExist", (), None, True), ("Gt", ("4",), "5", True),
        ("Gt", ("5",), "5", False), ("Lt", ("5",), "4", True), ("Lt", ("5",), "x", False), ("Gt", (), "5", False),
        ("Gt", ("1",), "22_04", False), ("Lt", ("9" * 20,), "1", False),
        ("Gt", ("1",), None, False), ("Near", ("a",), "a", False),
    ],
)  # fmt: skip
def test_node_selector_operators_match_label_values(
    operator: str, values: tuple[str, ...], label: str | None, expected: bool
) -> None:
    assert holds(NodeSelectorRequirement(key="k", operator=operator, values=values), label) is expected


def test_a_term_without_conditions_selects_nothing(node: Callable[..., Stored]) -> None:
    assert not compile_term(None)(node("n").view(Node))


@pytest.mark.parametrize(
    ("fields", "fits"),
    [
        ({"nodeSelector": {"disk": "ssd"}}, ["a"]),
        ({"affinity": required(DISK_SSD)}, ["a"]),
        ({"affinity": required(DISK_SSD, {"matchExpressions": [{"key": "rank", "operator": "Gt", "values": ["1"]}]})},
         ["a", "b"]),
        ({"affinity": required(DISK_SSD), "nodeSelector": {"rank": "2"}}, []),
        ({"affinity": required(DISK_SSD | named("b"))}, []),
        ({"affinity": required(named("c", operator="NotIn"))}, ["a", "b"]),
        ({"affinity": required()}, []),
    ],
)  # fmt: skip
def test_a_node_must_match_the_node_selector_and_one_required_term(
    world: Any, node: Callable[..., Stored], pod: Callable[..., Stored], fields: dict[str, Any], fits: list[str]
) -> None:
    one = world([node("a", labels={"disk": "ssd"}), node("b", labels={"rank": "2"}), node("c")])
    verdicts = {name: one.verdict(pod(**fields), name) for name in "abc"}
    assert [name for name, status in verdicts.items() if status is SUCCESS] == fits
    for status in verdicts.values():
        if status is not SUCCESS:
            assert status.reasons == ("node(s) didn't match Pod's node affinity/selector",)
            assert status.code is Code.UNSCHEDULABLE_AND_UNRESOLVABLE


@pytest.mark.parametrize(
    ("terms", "names"),
    [([named("a"), named("b")], {"a", "b"}), ([named("a"), DISK_SSD], None), ([DISK_SSD | named("a")], {"a"})],
)
def test_nodes_are_excluded_by_name_only_if_every_term_names_nodes(
    world: Any, info: Callable[..., Any], terms: list[dict[str, Any]], names: set[str] | None
) -> None:
    one = world([])
    result, status = one.plugin("NodeAffinity").pre_filter(CycleState(), info(affinity=required(*terms)), one.snapshot)
    assert (result.node_names, status) == (names, SUCCESS)


def test_a_contradictory_term_is_rejected_in_pre_filter(
    world: Any, node: Callable[..., Stored], pod: Callable[..., Stored]
) -> None:
    both = {"matchFields": named("a")["matchFields"] + named("b")["matchFields"]}
    assert world([node("a"), node("b")]).message(pod(affinity=required(both))) == (
        "0/2 nodes are available: pod affinity terms conflict. not found"
    )


def test_preferences_add_up_and_are_scaled(world: Any, node: Callable[..., Stored], pod: Callable[..., Stored]) -> None:
    one = world([node("both", labels={"x": "", "y": ""}), node("y", labels={"y": ""}), node("none")])
    assert one.weighted(pod(affinity=preferred(x=20, y=60)), "NodeAffinity") == {"both": 200, "y": 150, "none": 0}
    assert one.weighted(pod(), "NodeAffinity") is None


def test_the_hint_requeues_only_if_the_node_newly_matches(world: Any, node: Callable[..., Stored], info: Any) -> None:
    hint = world([]).plugin("NodeAffinity").is_schedulable_after_node_change
    plain, labelled = node("n").view(Node), node("n", labels={"disk": "ssd"}).view(Node)
    waiting = info(nodeSelector={"disk": "ssd"})
    assert hint(waiting, plain, labelled)
    assert hint(waiting, None, labelled)
    assert not hint(waiting, labelled, labelled)
    assert not hint(waiting, labelled, plain)


def test_a_pod_that_names_its_node_fits_nowhere_else(
    world: Any, node: Callable[..., Stored], pod: Callable[..., Stored]
) -> None:
    one = world([node("a"), node("b")])
    one.algorithm.columns_min_nodes = 0
    assert one.verdict(pod(node="a"), "a") is SUCCESS
    assert one.verdict(pod(node="a"), "b").reasons == ("node(s) didn't match the requested node name",)
    assert one.schedule(pod(node="b")).node == "b"


def test_a_preferred_term_that_compares_with_a_non_integer_is_an_error(
    world: Any, node: Callable[..., Stored], pod: Callable[..., Stored]
) -> None:
    def above(value: str) -> Stored:
        preference = {"matchExpressions": [{"key": "memory", "operator": "Gt", "values": [value]}]}
        terms = [{"weight": 1, "preference": preference}]
        return pod(affinity={"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": terms}})

    two = world([node("a"), node("b", labels={"memory": "8"})])
    assert two.schedule(above("4")).node == "b"
    with pytest.raises(PluginError) as caught:
        two.schedule(above("4Gi"))
    assert str(caught.value) == (
        'running PreScore plugin "NodeAffinity": [0].matchExpressions[0].values[0]: Invalid value: "4Gi": '
        "for 'Gt', 'Lt' operators, the value must be an integer"
    )
    with pytest.raises(PluginError, match=r'values\[0\]\[memory\]: Invalid value: "-1": a valid label must be'):
        two.schedule(above("-1"))
