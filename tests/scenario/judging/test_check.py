"""Checks select objects, test their fields, and count them."""

import asyncio
from typing import Any

import pytest

from kubesim.api.resources import PODS
from kubesim.api.schema import Schema
from kubesim.api.stored import Stored
from kubesim.history.where import MISSING, CheckError, Where, value_at
from kubesim.scenario.judging.check import parse_check
from kubesim.scenario.loading.paths import problem_with
from kubesim.scenario.spec.schema import Check, Count
from kubesim.sim import Simulation
from tests.rows import assert_for_each

NODE = {
    "metadata": {"name": "node-1", "labels": {"zone": "a"}, "annotations": {"kubesim.dev/x": "y"}},
    "spec": {"taints": [{"key": "node.kubernetes.io/unreachable", "effect": "NoExecute"}]},
    "status": {"conditions": [{"type": "Ready", "status": "True"}], "replicas": 3},
}


def world(*objects: dict[str, Any], kind: str = "Node") -> dict[str, dict[str, Stored]]:
    found = [Stored(number + 1, obj) for number, obj in enumerate(objects)]
    return {kind: {stored.key: stored for stored in found}}


@pytest.mark.parametrize(
    ("path", "value"),
    [
        ("status.conditions[Ready].status", "True"),
        ("spec.taints[node.kubernetes.io/unreachable].effect", "NoExecute"),
        ("spec.taints[0].effect", "NoExecute"),
        ("metadata.annotations[kubesim.dev/x]", "y"),
        ("status.conditions[Unknown].status", MISSING),
        ("spec.taints[7].effect", MISSING),
        ("status.nothing.at.all", MISSING),
    ],
)
def test_a_path_picks_list_elements_by_type_name_key_or_number(path: str, value: Any) -> None:
    assert value_at(NODE, path) == value


@pytest.mark.parametrize(
    ("where", "holds"),
    [
        ({"status.replicas": 3}, True),
        ({"status.replicas": {"atLeast": 3}}, True),
        ({"status.replicas": {"atMost": 2}}, False),
        ({"status.readyReplicas": {"atMost": 2}}, True),
        ({"status.readyReplicas": {"exists": False}}, True),
        ({"status.conditions[Ready].status": {"not": "False"}}, True),
        ({"metadata.name": {"matches": "^node-[0-9]$"}}, True),
        ({"metadata.name": {"matches": "pod"}}, False),
    ],
)
def test_where_matches_by_equality_or_with_an_operator(where: dict[str, Any], holds: bool) -> None:
    """A missing number counts as 0."""
    assert parse_check(Check(get="node/node-1", where=where)).holds(world(NODE)) is holds


def test_without_a_count_one_object_is_enough() -> None:
    assert parse_check(Check(get="node/node-1")).holds(world(NODE))
    assert not parse_check(Check(get="node/node-2")).holds(world(NODE))
    assert not parse_check(Check(get="nodes")).holds({})


def test_a_count_is_exact_or_a_range() -> None:
    other = {**NODE, "metadata": {"name": "node-2"}}
    both = world(NODE, other)
    assert parse_check(Check(get="nodes", count=2)).holds(both)
    assert parse_check(Check(get="nodes", selector="zone=a", count=1)).holds(both)
    assert parse_check(Check(get="nodes", where={"status.replicas": 4}, count=0)).holds(both)
    assert not parse_check(Check(get="nodes", count=Count(min=3))).holds(both)
    assert parse_check(Check(get="nodes", count=Count(max=2))).holds(both)


def test_a_check_searches_one_namespace_by_default() -> None:
    """The default is the namespace `default`, and `*` means all namespaces."""
    pod = {"metadata": {"name": "a", "namespace": "team"}}
    pods = world(pod, kind="Pod")
    assert not parse_check(Check(get="pods")).holds(pods)
    assert parse_check(Check(get="pod/a", namespace="team")).holds(pods)
    assert parse_check(Check(get="pods", namespace="*")).holds(pods)
    assert parse_check(Check(get="pod/a", namespace="*")).holds(pods)
    assert parse_check(Check(get="pod/a")).seen(pods) == "there is no Pod a in the namespace default"
    assert parse_check(Check(get="pods", selector="a=b")).seen(pods) == "there is no Pod with these labels"


def test_a_failed_check_reports_the_actual_values() -> None:
    check = parse_check(Check(get="node/node-1", where={"status.replicas": 4, "status.absent": 1}))
    assert check.seen(world(NODE)) == "0 of 1 match; node-1 has status.replicas=3, status.absent=nothing"
    assert parse_check(Check(get="node/x")).seen({}) == "there is no Node x"


@pytest.mark.parametrize(
    ("check", "words"),
    [
        (Check(get="nod"), "did you mean"),
        (Check(get="pod,node"), "one kind"),
        (Check(get="pods", selector="a in b"), "selector"),
        (Check(get="pods", where={"a": {"matches": "("}}), "regular expression"),
        (Check(get="pods", where={"a": {}}), "one of"),
        (Check(get="pods", where={"a": {"atLeast": "x"}}), "expected a number, or a quantity"),
        (Check(get="pods", where={"a": {"atleast": 1}}), "unknown test 'atleast'; did you mean"),
        (Check(get="pods", where={"a": {"olderThan": "long"}}), "expected a duration"),
        (Check(get="pods", where={"a": {"get": "pods", "field": "b"}}), "name one object"),
        (Check(get="pods", where={"a": {"get": "pod/a"}}), "takes only field, get and namespace"),
        (Check(get="pods", where={"a": {"some": 1}}), "expected paths"),
        (Check(get="pods", where={"anyOf": {"a": 1}}), "expected a list"),
    ],
)
def test_an_invalid_check_is_rejected(check: Check, words: str) -> None:
    with pytest.raises(CheckError, match=words):
        parse_check(check)


@pytest.mark.parametrize(
    ("value", "wanted", "holds"),
    [
        ("67108864", "64Mi", True),
        ("64M", "64Mi", False),
        ("500m", 0.5, True),
        ("1.10", "1.1", False),
        ("M", "G", False),
        ("a", {"exists": "false"}, False),
        ("128Mi", {"atLeast": "64Mi"}, True),
        ("214748364800m", {"atLeast": "150Mi", "below": "300Mi"}, True),
        ("300Mi", {"atLeast": "150Mi", "below": "300Mi"}, False),
        ("0", {"above": 0}, False),
        (None, {"atMost": "300Mi"}, False),
        (None, {"atMost": 1}, True),
        ("Forbid", {"oneOf": ["Forbid", "Replace"]}, True),
        (["ALL"], {"contains": "ALL"}, True),
        (["sh", "cat /tmp/ready"], {"contains": {"matches": "ready$"}}, True),
        ("nginx:1.27", {"not": {"contains": "latest"}}, True),
        ({"app": "web"}, {"not": {"app": "web"}}, False),
        ([{"key": "a"}, {"key": "b"}], {"some": {"key": "b"}}, True),
        ([{"key": "a"}, {"key": "b"}], {"every": {"key": "b"}}, False),
        ([{"key": "a"}, {"key": "b"}], {"every": {"anyOf": [{"key": "a"}, {"key": "b"}]}}, True),
        (3, {"field": "other"}, True),
        (2, {"atLeast": {"field": "other"}}, False),
        ("node-1", {"get": "node/node-1", "field": "metadata.name"}, True),
        (MISSING, {"get": "node/gone", "field": "metadata.name"}, False),
        ("2024-01-13T08:00:00Z", {"olderThan": {"field": "born"}}, True),
    ],
)
def test_values_are_compared_semantically(value: Any, wanted: Any, *, holds: bool) -> None:
    """64Mi can be written in many ways, and a missing limit does not count as a small one."""
    obj = {"value": value, "other": 3, "born": "2024-01-13T09:00:00Z"}
    assert Where({"value": wanted}).holds(obj, world(NODE)) is holds


async def test_older_than_becomes_true_without_a_write(sim: Simulation) -> None:
    where, obj = Where({"born": {"olderThan": "1m"}}, clock=sim.clock), {"born": sim.clock.timestamp()}
    await asyncio.sleep(60)
    assert not where.holds(obj, {})
    await asyncio.sleep(1)
    assert where.holds(obj, {})


@pytest.mark.parametrize(
    ("path", "wanted"),
    [
        ("anyOf", [{"spec.nodeNam": "a"}]),
        ("spec.containers", {"not": {"some": {"imag": "a"}}}),
        ("spec.nodeName", {"get": "node/a", "field": "metadata.nam"}),
    ],
)
def test_paths_inside_operators_are_validated_against_the_schema(path: str, wanted: Any) -> None:
    """A misspelled field would never match."""
    assert "did you mean" in problem_with(path, wanted, PODS, Schema.load())


def test_a_number_beyond_the_end_of_a_list_selects_a_port() -> None:
    assert value_at({"ports": [{"port": 443}, {"port": 80}]}, "ports[80]") == {"port": 80}


def test_an_omitted_field_is_zero_or_false_only_where_kubernetes_means_that() -> None:
    rows = [
        ("status.readyReplicas", 0, True),
        ("status.readyReplicas", {"field": "status.replicas"}, False),
        ("status.failed", {"not": 0}, False),
        ("status.readyReplicas", {"field": "spec.replicas"}, True),
        ("spec.replicas", {"atLeast": {"field": "status.readyReplicas"}}, True),
        ("status.readyReplicas", {"get": "deployment/gone", "field": "status.replicas"}, False),
        ("status.readyReplicas", {"not": {"exists": True}}, True),
        ("spec.unschedulable", False, True),
        ("spec.nodeName", None, True),
        ("spec.securityContext.runAsUser", 0, False),
        ("spec.automountServiceAccountToken", False, False),
        ("status.containerStatuses[0].state.terminated.exitCode", 0, False),
        ("spec.containers[0].resources.limits.cpu", {"atMost": 1}, False),
    ]

    def check(row: tuple[str, Any, bool]) -> None:
        path, wanted, holds = row
        assert Where({path: wanted}).holds({"spec": {"replicas": 0}, "status": {}}, {}) is holds

    assert_for_each(rows, check)


def test_a_quoted_false_is_described_as_absent() -> None:
    assert parse_check(Check(get="pods", where={"spec.nodeName": {"exists": "false"}})).text.endswith("is absent")


def test_a_failed_check_of_many_objects_shows_the_one_that_fails_it() -> None:
    nodes = world(*({"metadata": {"name": name}, "spec": {"unschedulable": name == "d"}} for name in "abcd"))
    for is_cordoned, count in ((True, 0), (False, 4)):
        check = parse_check(Check(get="nodes", where={"spec.unschedulable": is_cordoned}, count=count))
        assert "match; d has spec.unschedulable=True; a has" in check.seen(nodes)
