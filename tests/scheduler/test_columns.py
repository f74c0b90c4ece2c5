"""Compares the fast path of Filter and Score with the normal path."""

from collections.abc import Callable
from typing import Any

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubesim.api.stored import Stored
from kubesim.api.views import Node as NodeView
from kubesim.scheduler.evaluation import Evaluation
from kubesim.scheduler.framework.interface import Diagnosis, PluginError, PreScorePlugin, Scale, ScorePlugin
from kubesim.scheduler.framework.status import SUCCESS, Status
from kubesim.scheduler.plugins.inter_pod_affinity import InterPodAffinity
from kubesim.scheduler.plugins.registry import DEFAULT_PLUGINS, Registration
from kubesim.scheduler.shape_columns import ColumnEvaluation

NODES = 9
MEGABYTE = 1024 * 1024


def node_fields() -> st.SearchStrategy[dict[str, Any]]:
    taint = st.sampled_from([
        {"key": "spot", "value": "true", "effect": "PreferNoSchedule"}, {"key": "slow", "effect": "PreferNoSchedule"},
        {"key": "dedicated", "value": "db", "effect": "NoSchedule"},
    ])  # fmt: skip
    return st.fixed_dictionaries({
        "cpu": st.sampled_from(["500m", "1", "2", "4"]),
        "memory": st.sampled_from(["1Gi", "4000M", "8Gi"]),
        "pods": st.sampled_from(["2", "5", "110"]),
        "labels": st.dictionaries(st.sampled_from(["disk", "topology.kubernetes.io/zone"]), st.sampled_from("ab")),
        "taints": st.lists(taint, max_size=2, unique_by=lambda t: t["key"]),
        "unschedulable": st.sampled_from([False, False, False, True]),
        "images": st.dictionaries(st.sampled_from(["nginx:latest", "db:1"]), st.just(400 * MEGABYTE), max_size=2),
    })  # fmt: skip


def pod_fields() -> st.SearchStrategy[dict[str, Any]]:
    def prefer(weight: int) -> dict[str, Any]:
        expression = {"key": "disk", "operator": "In", "values": ["a"]}
        preferred = [{"weight": weight, "preference": {"matchExpressions": [expression]}}]
        return {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": preferred}}

    return st.fixed_dictionaries(
        {"requests": st.fixed_dictionaries({}, optional={
            "cpu": st.sampled_from(["100m", "300m", "3"]), "memory": st.sampled_from(["128Mi", "3Gi"])})},
        optional={
            "nodeSelector": st.just({"disk": "a"}),
            "affinity": st.integers(1, 100).map(prefer),
            "tolerations": st.just([{"key": "dedicated", "operator": "Exists"}]),
            "ports": st.just([{"hostPort": 80, "containerPort": 80}]),
        },
    )  # fmt: skip


def changes() -> st.SearchStrategy[list[tuple[int, dict[str, Any]]]]:
    """Nodes that change between two Pods."""
    return st.lists(st.tuples(st.integers(0, NODES - 1), node_fields()), max_size=2)


@settings(max_examples=60, deadline=None)
@given(
    nodes=st.lists(node_fields(), min_size=NODES, max_size=NODES),
    templates=st.lists(pod_fields(), min_size=1, max_size=3),
    rounds=st.lists(st.tuples(st.integers(0, 2), changes()), min_size=1, max_size=8),
    percentage=st.sampled_from([0, 40]),
    seed=st.integers(0, 3),
)
def test_both_paths_choose_the_same_node_with_the_same_seed(
    world: Any, node: Callable[..., Stored], pod: Callable[..., Stored], nodes: list[dict[str, Any]],
    templates: list[dict[str, Any]], rounds: list[tuple[int, list[tuple[int, dict[str, Any]]]]], percentage: int,
    seed: int,
) -> None:  # fmt: skip
    made = [node(f"n{number}", **fields) for number, fields in enumerate(nodes)]
    readable, quick = world(made, seed=seed), world(made, seed=seed)
    quick.algorithm.columns_min_nodes = 0
    for form in (readable, quick):
        form.algorithm.num_feasible_nodes_to_find = lambda count, _: (
            max(count * percentage // 100, 2) if percentage else count
        )
    for number, (template, changed) in enumerate(rounds):
        new = pod(f"p{number}", **templates[template % len(templates)])
        expected, seen = readable.schedule(new), quick.schedule(new)
        assert seen.node == expected.node
        assert list(seen.evaluation.feasible) == list(expected.evaluation.feasible)
        assert list(seen.evaluation.totals) == list(expected.evaluation.totals)
        assert seen.evaluation.evaluated == expected.evaluation.evaluated
        assert dict(seen.evaluation.rejections()) == dict(expected.evaluation.rejections())
        assert list(seen.evaluation.ranking(3)) == list(expected.evaluation.ranking(3))
        for index, total in expected.evaluation.ranking(3):
            scores = [each.evaluation.plugin_scores(index) for each in (seen, expected)]
            assert {**scores[0], **scores[1]} == {**scores[1], **scores[0]}  # A plugin that gives 0 can be missing.
            assert sum(scores[0].values()) == sum(scores[1].values()) == total
        if not expected.node:
            assert seen.diagnosis.node_to_status == expected.diagnosis.node_to_status
            assert set(seen.diagnosis.unschedulable_plugins) == set(expected.diagnosis.unschedulable_plugins)
        for form in (readable, quick):
            if expected.node:
                form.place(new, expected.node)
            for index, fields in changed:
                form.cache.set_node(node(f"n{index}", **fields).view(NodeView))


FEW_NODES = 3


def promises() -> st.SearchStrategy[list[tuple[int, int, int]]]:
    """(Pod, its priority, node): who is promised what from here on; node -1: nothing any more."""
    return st.lists(st.tuples(st.integers(0, 4), st.integers(0, 1), st.integers(-1, FEW_NODES - 1)), max_size=3)


def resized() -> st.SearchStrategy[list[tuple[int, str]]]:
    """Nodes that get another size between two Pods."""
    return st.lists(st.tuples(st.integers(0, FEW_NODES - 1), st.sampled_from(["2", "2100m", "4"])), max_size=2)


@settings(max_examples=80, deadline=None)
@given(
    rounds=st.lists(st.tuples(st.integers(0, 4), st.integers(0, 1), promises(), resized()), min_size=1, max_size=8),
)
def test_both_paths_account_for_nominated_pods(
    world: Any, node: Callable[..., Stored], pod: Callable[..., Stored],
    rounds: list[tuple[int, int, list[tuple[int, int, int]], list[tuple[int, str]]]],
) -> None:  # fmt: skip
    made = [node(f"n{number}", cpu="2") for number in range(FEW_NODES)]
    readable, quick = world(made), world(made)
    quick.algorithm.columns_min_nodes = 0
    forms = (readable, quick)
    for number, priority, promised, changed in rounds:
        for who, rank, where in promised:
            for form in forms:
                info = form.place_nowhere(pod(f"p{who}", requests={"cpu": "1500m"}, priority=rank))
                form.framework.nominator.nominate(info, f"n{where}" if where >= 0 else "")
        new = pod(f"p{number}", requests={"cpu": "1"}, priority=priority)
        expected, seen = readable.schedule(new), quick.schedule(new)
        assert seen.node == expected.node
        assert list(seen.evaluation.feasible) == list(expected.evaluation.feasible)
        assert dict(seen.evaluation.rejections()) == dict(expected.evaluation.rejections())
        if not expected.node:
            assert seen.diagnosis.node_to_status == expected.diagnosis.node_to_status
        for form in forms:
            for index, cpu in changed:
                form.cache.set_node(node(f"n{index}", cpu=cpu).view(NodeView))


def test_only_the_changed_node_is_evaluated_again_after_a_placement(
    world: Any, node: Callable[..., Stored], pod: Callable[..., Stored], monkeypatch: Any
) -> None:
    one = world([node(f"n{number}") for number in range(70)])
    asked: list[str] = []
    fit = one.plugin("NodeResourcesFit")
    original = fit.filter
    monkeypatch.setattr(fit, "filter", lambda state, pod, node: asked.append(node.name) or original(state, pod, node))
    for number in range(3):
        new = pod(f"p{number}", requests={"cpu": "100m"})
        chosen = one.schedule(new).node
        one.place(new, chosen)
        assert len(asked) == (70 if number == 0 else 1)
        asked.clear()


def test_a_plugin_that_is_not_node_local_forces_the_normal_path(
    world: Any, node: Callable[..., Stored], pod: Callable[..., Stored], monkeypatch: Any
) -> None:
    one = world([node("a"), node("b")])
    one.algorithm.columns_min_nodes = 0
    monkeypatch.setattr(type(one.plugin("NodeName")), "node_local", False)
    evaluation = one.schedule(pod()).evaluation
    assert isinstance(evaluation.feasible, list)


@settings(deadline=None)
@given(totals=st.lists(st.integers(0, 5), min_size=1, max_size=40), limit=st.integers(1, 10))
def test_the_ranking_of_an_array_is_a_stable_sort(totals: list[int], limit: int) -> None:
    feasible = range(100, 100 + len(totals))
    quick = ColumnEvaluation(np.array(feasible), np.array(totals), 0, Diagnosis, dict)
    readable = Evaluation(feasible, totals, 0, Diagnosis, dict)
    assert list(quick.ranking(limit)) == list(readable.ranking(limit))
    assert list(quick.best()) == list(readable.best())


def both_paths(world: Any, *arguments: Any, **options: Any) -> list[Any]:
    forms = [world(*arguments, **options) for _ in range(2)]
    forms[1].algorithm.columns_min_nodes = 0
    return forms


def assert_same_result(forms: list[Any], pod: Stored) -> None:
    results: list[object] = []
    for form in forms:
        try:
            evaluation = form.schedule(pod).evaluation
            results.append((list(evaluation.feasible), list(evaluation.totals)))
        except PluginError as error:
            results.append(str(error))
    assert results[0] == results[1]


def test_both_paths_start_at_the_same_node_after_the_cluster_shrinks(world: Any, node: Any, pod: Any) -> None:
    forms = both_paths(world, [node("a"), node("b"), node("c")])
    for form in forms:
        form.algorithm.next_start_index = 4
    assert_same_result(forms, pod())


def test_both_paths_count_a_pod_that_was_resized_during_its_binding(world: Any, node: Any, pod: Any, info: Any) -> None:
    forms = both_paths(world, [node("a"), node("b")])
    for form in forms:
        form.cache.assume_pod(info("db", requests={"cpu": "1"}), "a")
    assert_same_result(forms, pod())
    for form in forms:
        form.place(pod("db", requests={"cpu": "3"}), "a")
    assert_same_result(forms, pod())


def test_both_paths_score_an_empty_zone_label_like_a_missing_one(world: Any, node: Any, pod: Any) -> None:
    nodes = [node("a"), node("b", labels={"topology.kubernetes.io/zone": ""})]
    forms = both_paths(world, nodes, [pod("old", labels={"app": "web"}, node="a")])
    metadata = {"name": "web", "namespace": "default"}
    for form in forms:
        form.know({"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": {"selector": {"app": "web"}}})
    assert_same_result(forms, pod(labels={"app": "web"}))


class ByName(ScorePlugin):
    name = "Custom"
    node_local = True

    def score(self, state: Any, pod: Any, node: Any) -> int:
        return len(node.name)


class ByPriority(ByName):
    def score(self, state: Any, pod: Any, node: Any) -> int:
        return int(pod.priority)


class Failing(ByName):
    def score(self, state: Any, pod: Any, node: Any) -> int:
        return 1 // (len(node.name) - 1)


class Negative(ByName):
    scale = Scale.BY_MAXIMUM

    def score(self, state: Any, pod: Any, node: Any) -> int:
        return -len(node.name)


class Normalizing(ByName):
    def normalize(self, state: Any, pod: Any, scores: list[int]) -> list[int]:
        return [100 - score for score in scores]


class WithState(ByName, PreScorePlugin):
    def pre_score(self, state: Any, pod: Any, nodes: Any) -> Status:
        state.write(self.name, len(nodes))
        return SUCCESS

    def score(self, state: Any, pod: Any, node: Any) -> int:
        return int(state.read(self.name))


class Subclass(InterPodAffinity):
    name = "Custom"

    def pre_score(self, state: Any, pod: Any, nodes: Any) -> Status:
        return SUCCESS

    def score(self, state: Any, pod: Any, node: Any) -> int:
        return len(node.name)


@pytest.mark.parametrize("plugin", [ByName, ByPriority, Failing, Negative, Normalizing, WithState, Subclass])
def test_both_paths_give_the_same_result_with_a_custom_plugin(world: Any, node: Any, pod: Any, plugin: Any) -> None:
    forms = both_paths(world, [node("a"), node("bb")], plugins=[*DEFAULT_PLUGINS, Registration("Custom", plugin, 1)])
    for priority in (0, 0, 7):
        assert_same_result(forms, pod(priority=priority))
