"""The framework runtime, with plugins that the tests define."""

from collections.abc import Callable
from typing import Any

import pytest

from kubesim.api.stored import Stored
from kubesim.scheduler.framework.cluster_event import ClusterEvent, EventWithHint, build_queueing_hint_map
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import (
    ALL_NODES,
    BindPlugin,
    Diagnosis,
    FilterPlugin,
    Handle,
    PluginError,
    PostFilterPlugin,
    PreBindPlugin,
    PreFilterPlugin,
    PreFilterResult,
    PreScorePlugin,
    ReservePlugin,
    Scale,
    ScorePlugin,
    normalize_by_maximum,
)
from kubesim.scheduler.framework.runtime import Framework
from kubesim.scheduler.framework.status import SKIP, SUCCESS, Code, Status, failed, unresolvable, unschedulable
from kubesim.scheduler.framework.waiting_pods import WaitingPod
from kubesim.scheduler.plugins.priority_sort import PrioritySort
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.snapshot import Snapshot

HANDLE = Handle(Snapshot(), client=None)  # type: ignore[arg-type]
STATE = CycleState()


def framework(*plugins: Any) -> Framework:
    return Framework("test", [(PrioritySort(HANDLE), 1), *((plugin, 3) for plugin in plugins)])


def plugin(kind: type, name: str, **methods: Any) -> Any:
    """A plugin of `kind` that answers what it is told to."""
    body = {method: always(answer) for method, answer in methods.items()}
    return type(name, (kind,), {"name": name} | body)(HANDLE)


def always(answer: Any) -> Callable[..., Any]:
    return lambda self, *_: answer


def coroutine(answer: Status) -> Callable[..., Any]:
    async def method(self: Any, *_: Any) -> Status:
        return answer

    return method


def asynchronous(kind: type, name: str, method: str, answer: Status) -> Any:
    return type(name, (kind,), {"name": name, method: coroutine(answer)})(HANDLE)


def test_pre_filter_results_are_intersected(info: Callable[..., PodInfo]) -> None:
    one = plugin(PreFilterPlugin, "One", pre_filter=(PreFilterResult(frozenset("abc")), SUCCESS))
    two = plugin(PreFilterPlugin, "Two", pre_filter=(PreFilterResult(frozenset("cd")), SUCCESS))
    bored = plugin(PreFilterPlugin, "Bored", pre_filter=(ALL_NODES, SKIP))
    state = CycleState()
    result = framework(one, bored, two).run_pre_filter_plugins(state, info(), HANDLE.snapshot)
    assert (result.status, result.node_names, result.narrowed_by) == (SUCCESS, frozenset("c"), ("One", "Two"))
    assert state.skip_filter == {"Bored"}


@pytest.mark.parametrize(
    ("names", "message"),
    [(("", ), "node(s) didn't satisfy plugin P0"),
     (("a", "b"), "node(s) didn't satisfy plugin(s) [P0 P1] simultaneously")],
)  # fmt: skip
def test_an_empty_pre_filter_result_is_unresolvable_and_names_the_plugins(
    info: Callable[..., PodInfo], names: tuple[str, ...], message: str
) -> None:
    plugins = [
        plugin(PreFilterPlugin, f"P{number}", pre_filter=(PreFilterResult(frozenset(name)), SUCCESS))
        for number, name in enumerate(names)
    ]
    result = framework(*reversed(plugins)).run_pre_filter_plugins(CycleState(), info(), HANDLE.snapshot)
    assert (result.status.code, result.status.message) == (Code.UNSCHEDULABLE_AND_UNRESOLVABLE, message)


def test_filtering_stops_at_the_first_plugin_that_rejects_the_node(
    world: Any, node: Callable[..., Stored], info: Any
) -> None:
    yes = plugin(FilterPlugin, "Yes", filter=SUCCESS)
    no = plugin(FilterPlugin, "No", filter=unschedulable("not today"))
    never = plugin(FilterPlugin, "Never", filter=unresolvable("never"))
    some_node = world([node("a")]).node("a")
    assert framework(yes, no, never).run_filter_plugins(STATE, info(), some_node).plugin == "No"
    state = CycleState()
    state.skip_filter.add("No")
    assert framework(no, yes).run_filter_plugins(state, info(), some_node) is SUCCESS


def broken(*_: Any) -> Any:
    raise RuntimeError("boom")


@pytest.mark.parametrize(
    ("kind", "method", "told", "run"),
    [
        (PreFilterPlugin, "pre_filter", 'running PreFilter plugin "Bad"',
         lambda f, pod: f.run_pre_filter_plugins(STATE, pod, HANDLE.snapshot)),
        (FilterPlugin, "filter", 'running "Bad" filter plugin', lambda f, pod: f.run_filter_plugins(STATE, pod, None)),
        (PreScorePlugin, "pre_score", 'running PreScore plugin "Bad"',
         lambda f, pod: f.run_pre_score_plugins(STATE, pod, ())),
        (ScorePlugin, "score", 'running Score plugins: plugin "Bad" failed with',
         lambda f, pod: f.run_score_plugins(CycleState(), pod, (None,))),
    ],
)  # fmt: skip
def test_an_exception_names_the_plugin_and_the_extension_point(
    info: Callable[..., PodInfo], kind: type, method: str, told: str, run: Any
) -> None:
    bad = type("Bad", (kind,), {"name": "Bad", method: broken})(HANDLE)
    with pytest.raises(PluginError) as raised:
        run(framework(bad), info())
    assert str(raised.value) == f'{told}: RuntimeError("boom")'


def test_scores_must_be_whole_numbers_from_0_to_100(info: Callable[..., PodInfo]) -> None:
    for score in (101, -1, 0.5, None):
        with pytest.raises(PluginError) as raised:
            framework(plugin(ScorePlugin, "Loud", score=score)).run_score_plugins(CycleState(), info(), (None,))  # type: ignore[arg-type]
        assert str(raised.value) == (
            f'applying score defaultWeights on Score plugins: plugin "Loud" returns an invalid score {score}, '
            "it should in the range of [0, 100] after normalizing"
        )


def test_none_is_success_and_any_other_non_status_is_an_error(info: Callable[..., PodInfo]) -> None:
    """In Go, a nil status means success."""
    silent, odd = plugin(FilterPlugin, "Silent", filter=None), plugin(FilterPlugin, "Odd", filter="no")
    assert framework(silent).run_filter_plugins(CycleState(), info(), None) is SUCCESS  # type: ignore[arg-type]
    with pytest.raises(PluginError, match="running \"Odd\" filter plugin: 'no' is not a Status"):
        framework(odd).run_filter_plugins(CycleState(), info(), None)  # type: ignore[arg-type]


def test_a_post_filter_error_appears_in_the_message(info: Callable[..., PodInfo]) -> None:
    bad = type("Bad", (PostFilterPlugin,), {"name": "Bad", "post_filter": broken})(HANDLE)
    nominated, status = framework(bad).run_post_filter_plugins(STATE, info(), HANDLE.snapshot, Diagnosis())
    assert (nominated, status.message) == (None, 'running PostFilter plugin "Bad": RuntimeError("boom")')


def test_post_filter_messages_are_joined_until_a_plugin_nominates_a_node(info: Callable[..., PodInfo]) -> None:
    one = plugin(PostFilterPlugin, "One", post_filter=("", unschedulable("no claims")))
    two = plugin(PostFilterPlugin, "Two", post_filter=("", unschedulable("no victims")))
    room = plugin(PostFilterPlugin, "Room", post_filter=("n1", SUCCESS))
    final = plugin(PostFilterPlugin, "Final", post_filter=("", unresolvable("hopeless")))
    run = lambda *plugins: framework(*plugins).run_post_filter_plugins(STATE, info(), HANDLE.snapshot, Diagnosis())  # noqa: E731
    assert run(one, two)[1].message == "no claims, no victims"
    assert run(one, room, two) == ("n1", SUCCESS)
    assert run(one, final, room)[1].message == "hopeless"


def test_scores_are_normalized_then_weighted(world: Any, node: Callable[..., Stored], info: Any) -> None:
    nodes = world([node(name) for name in "ab"]).snapshot.nodes
    longest = type("Longest", (ScorePlugin,), {
        "name": "Longest", "scale": Scale.BY_MAXIMUM,
        "score": lambda self, state, pod, node: {"a": 5, "b": 20}[node.name],
    })(HANDLE)  # fmt: skip
    scores = framework(longest).run_score_plugins(CycleState(), info(), nodes)
    assert (scores.raw, scores.weighted, scores.totals) == (
        {"Longest": [5, 20]}, {"Longest": [75, 300]}, [75, 300],
    )  # fmt: skip


@pytest.mark.parametrize(
    ("scores", "reverse", "normalized"),
    [([1, 2, 4], False, [25, 50, 100]), ([1, 2, 4], True, [75, 50, 0]), ([0, 0], False, [0, 0]),
     ([0, 0], True, [100, 100]), ([1, 3], False, [33, 100]), ([1, 3], True, [67, 0]), ([], True, []),
     ([-1, -1], False, [-1, -1]), ([-1, -3], True, [100, 100])],
)  # fmt: skip
def test_normalising_rounds_down_before_it_reverses(scores: list[int], reverse: bool, normalized: list[int]) -> None:
    """A reversed third is 100 - 33 = 67, not 66."""
    assert normalize_by_maximum(scores, reverse=reverse) == normalized


def test_unreserve_runs_in_reverse_order(info: Callable[..., PodInfo]) -> None:
    told: list[str] = []

    def make(name: str, answer: Status) -> Any:
        return type(name, (ReservePlugin,), {
            "name": name, "reserve": lambda self, *_: told.append(f"+{name}") or answer,
            "unreserve": lambda self, *_: told.append(f"-{name}"),
        })(HANDLE)  # fmt: skip

    both = framework(make("A", SUCCESS), make("B", unschedulable("taken")))
    assert both.run_reserve_plugins_reserve(STATE, info(), "n1") == Status(Code.UNSCHEDULABLE, ("taken",), "B")
    both.run_reserve_plugins_unreserve(STATE, info(), "n1")
    assert told == ["+A", "+B", "-B", "-A"]


async def test_binding_runs_pre_bind_and_then_tries_the_bind_plugins_in_order(info: Callable[..., PodInfo]) -> None:
    ready = asynchronous(PreBindPlugin, "Ready", "pre_bind", SUCCESS)
    broken = asynchronous(PreBindPlugin, "Broken", "pre_bind", failed("no volume"))
    shy = asynchronous(BindPlugin, "Shy", "bind", SKIP)
    refusing = asynchronous(BindPlugin, "Refusing", "bind", failed("conflict"))
    eager = asynchronous(BindPlugin, "Eager", "bind", SUCCESS)
    assert await framework(ready, shy, eager).run_bind(STATE, info(), "n1") is SUCCESS
    assert (await framework(broken, eager).run_bind(STATE, info(), "n1")).plugin == "Broken"
    assert (await framework(refusing, eager).run_bind(STATE, info(), "n1")).plugin == "Refusing"
    assert (await framework(shy).run_bind(STATE, info(), "n1")).code is Code.ERROR


def test_cycle_state_returns_what_a_plugin_wrote() -> None:
    state = CycleState()
    state.write("Plugin", [1])
    assert (state.read("Plugin"), state.read("Other")) == ([1], None)


def test_a_pre_filter_result_of_none_means_all_nodes(info: Any) -> None:
    one = framework(plugin(PreFilterPlugin, "One", pre_filter=(None, None)))
    assert one.run_pre_filter_plugins(STATE, info(), HANDLE.snapshot).node_names is None
    with pytest.raises(PluginError, match='running PreFilter plugin "Bad"'):
        framework(plugin(PreFilterPlugin, "Bad", pre_filter=({"a"}, SUCCESS))).run_pre_filter_plugins(
            STATE, info(), HANDLE.snapshot
        )


@pytest.mark.parametrize("result", [None, []])
def test_normalize_must_return_a_score_for_each_node(info: Any, result: Any) -> None:
    bad: Any = framework(plugin(ScorePlugin, "Bad", score=1, normalize=result))
    with pytest.raises(PluginError, match="running Normalize on Score plugins"):
        bad.run_score_plugins(STATE, info(), [None])


@pytest.mark.parametrize("skip", [SKIP, SKIP.by("Bad")])
def test_skip_is_an_error_at_an_extension_point_that_does_not_support_it(info: Any, skip: Any) -> None:
    bad: Any = framework(plugin(FilterPlugin, "Bad", filter=skip))
    with pytest.raises(PluginError, match="Filter must not return Skip"):
        bad.run_filter_plugins(STATE, info(), None)


def test_remove_pod_is_called_for_a_plugin_without_add_pod(info: Any) -> None:
    methods = {"name": "Bad", "pre_filter": broken, "remove_pod": broken}
    bad: Any = framework(type("Bad", (PreFilterPlugin,), methods)(HANDLE))
    with pytest.raises(PluginError, match="running RemovePod"):
        bad.run_pre_filter_extension_remove_pod(STATE, info(), info(), None)


async def test_a_permit_timeout_is_reported_as_a_go_duration(info: Any) -> None:
    status = await WaitingPod(info(), {"Gang": 60}).verdict()
    assert status.message == "rejected due to timeout after waiting 1m0s at plugin Gang"


def test_a_hint_for_pod_updates_also_receives_label_changes() -> None:
    one = plugin(FilterPlugin, "One", filter=SUCCESS, events=[EventWithHint(ClusterEvent.POD_UPDATE)])
    assert "One" in build_queueing_hint_map(framework(one).hints())[ClusterEvent.POD_LABEL]
