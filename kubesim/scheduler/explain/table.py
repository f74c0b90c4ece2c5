"""Computes the table behind a scheduling decision: the result of every plugin on every node.

It runs the plugins again on a snapshot, one node at a time, without side effects.
"""

from collections.abc import Mapping, Sequence

import msgspec

from kubesim.scheduler.explain.rejections import Rejection, explain_with_nominated_pods
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.runtime import Framework, PreFilterOutcome, Scores
from kubesim.scheduler.framework.status import SUCCESS, Status, unresolvable
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.snapshot import Snapshot

EXTENDER = "extender"
OMITTED_BY_EXTENDER = unresolvable("the extender's response omits the node")
RULED_OUT = unresolvable("ruled out by name")


class NodeRow(msgspec.Struct, frozen=True):
    """The result for one node: the rejecting plugin with reasons and an explanation, or the scores by plugin."""

    node: str
    rejected_by: str = ""
    reasons: tuple[str, ...] = ()
    words: str = ""
    raw: dict[str, int] = {}
    weighted: dict[str, int] = {}
    total: int = 0

    @property
    def is_out(self) -> bool:
        """Whether the node was rejected."""
        return bool(self.rejected_by or self.reasons)


class PluginCalls(msgspec.Struct, frozen=True):
    """The plugins called at each extension point: plugin → "success", "" if it skipped the Pod, or its reasons."""

    pre_filter: dict[str, str] = {}
    pre_filter_nodes: dict[str, tuple[str, ...]] = {}
    filters: tuple[str, ...] = ()
    pre_score: dict[str, str] = {}


class Explanation(msgspec.Struct, frozen=True):
    """The evaluated nodes in search order, and the names of those with the highest score (none if none is feasible)."""

    pod: str
    rows: tuple[NodeRow, ...]
    best: tuple[str, ...]
    weights: dict[str, int] = {}  # By score plugin.
    asked: PluginCalls = PluginCalls()


def explain(
    framework: Framework,
    snapshot: Snapshot,
    pod: PodInfo,
    looked_at: Sequence[int] | None = None,
    *,
    outside: Mapping[str, Status] | None = None,
    totals: Mapping[str, int] | None = None,
) -> Explanation:
    """Explains the decision for `pod` on a snapshot. If the Pod is already on a node, the filters do not count it.

    `looked_at` has the indices of the evaluated nodes, or is None for all. With extenders, `outside` has their
    rejections, and `totals` has the final score of each node that they accepted.
    """
    state = CycleState()
    narrowed = framework.run_pre_filter_plugins(state, pod, snapshot)
    if narrowed.status is not SUCCESS or narrowed.node_names is not None:
        looked_at = None  # PreFilter rejects nodes without evaluating them, so list all nodes.
    if narrowed.status is SUCCESS:
        for node in snapshot.nodes:
            if pod.uid in node.pods:
                framework.run_pre_filter_extension_remove_pod(state, pod, node.pods[pod.uid], _without_pod(pod, node))
    chosen = snapshot.nodes if looked_at is None else [snapshot.nodes[index] for index in looked_at]
    nodes = [_without_pod(pod, node) for node in chosen]
    verdicts = [_filter_status(framework, state, pod, node, narrowed) for node in nodes]
    for place, node in enumerate(nodes):
        if totals is not None and verdicts[place] is SUCCESS and node.name not in totals:
            verdicts[place] = (outside or {}).get(node.name, OMITTED_BY_EXTENDER).by(EXTENDER)
    feasible = [node for node, status in zip(nodes, verdicts, strict=True) if status is SUCCESS]
    scores = Scores({}, {}, [0] * len(feasible))
    if len(feasible) > 1:
        framework.run_pre_score_plugins(state, pod, feasible)
        scores = framework.run_score_plugins(state, pod, feasible)
        if totals is not None:
            scores = _with_extender_column(scores, [totals[node.name] for node in feasible])
    places = {node.name: place for place, node in enumerate(feasible)}
    rows = [
        _scored_row(node.name, scores, places[node.name])
        if node.name in places
        else _rejected_row(framework, snapshot, state, pod, node, status, narrowed)
        for node, status in zip(nodes, verdicts, strict=True)
    ]
    highest = max(scores.totals, default=0)
    best = tuple(node.name for node, total in zip(feasible, scores.totals, strict=True) if total == highest)
    weights = {scored.plugin.name: scored.weight for scored in framework.scores if scored.plugin.name in scores.raw}
    if EXTENDER in scores.raw:
        weights[EXTENDER] = 1
    return Explanation(
        pod.key, tuple(rows), best, weights, _plugin_calls(framework, state, narrowed, scored=len(feasible) > 1)
    )


def _with_extender_column(scores: Scores, totals: list[int]) -> Scores:
    """Adds the points that the final `totals` have beyond the plugins' scores."""
    added = [total - of_plugins for total, of_plugins in zip(totals, scores.totals, strict=True)]
    if not any(added):
        return scores
    return Scores(scores.raw | {EXTENDER: added}, scores.weighted | {EXTENDER: added}, totals)


def _without_pod(pod: PodInfo, node: NodeInfo) -> NodeInfo:
    """The node without this Pod."""
    if pod.uid not in node.pods:
        return node
    node_copy = node.clone()
    node_copy.remove_pod(pod.uid)
    return node_copy


def _filter_status(
    framework: Framework, state: CycleState, pod: PodInfo, node: NodeInfo, narrowed: PreFilterOutcome
) -> Status:
    if narrowed.status is not SUCCESS:
        return narrowed.status
    if narrowed.node_names is not None and node.name not in narrowed.node_names:
        return RULED_OUT.by(" ".join(narrowed.narrowed_by))
    return framework.run_filter_plugins_with_nominated_pods(state, pod, node)


def _scored_row(node: str, scores: Scores, place: int) -> NodeRow:
    raw = {plugin: column[place] for plugin, column in scores.raw.items()}
    weighted = {plugin: column[place] for plugin, column in scores.weighted.items()}
    return NodeRow(node, raw=raw, weighted=weighted, total=scores.totals[place])


def _rejected_row(
    framework: Framework,
    snapshot: Snapshot,
    state: CycleState,
    pod: PodInfo,
    node: NodeInfo,
    status: Status,
    narrowed: PreFilterOutcome,
) -> NodeRow:
    plugin = next((one for one in framework.filters if one.name == status.plugin), None)
    if narrowed.status is not SUCCESS or status.plugin == EXTENDER:
        return NodeRow(node.name, status.plugin, status.reasons, status.message)
    if plugin is None or (narrowed.node_names is not None and node.name not in narrowed.node_names):
        return NodeRow(
            node.name, status.plugin, status.reasons, f"the Pod requires other nodes by name ({status.plugin})"
        )
    words = explain_with_nominated_pods(framework, Rejection(plugin, state, pod, node, status, snapshot))
    return NodeRow(node.name, status.plugin, status.reasons, words)


def _plugin_calls(framework: Framework, state: CycleState, narrowed: PreFilterOutcome, *, scored: bool) -> PluginCalls:
    pre_filter: dict[str, str] = {}
    for plugin in framework.pre_filters:
        refused = narrowed.status is not SUCCESS and narrowed.status.plugin == plugin.name
        if refused:
            pre_filter[plugin.name] = narrowed.status.message
            break
        pre_filter[plugin.name] = "" if plugin.name in state.skip_filter else "success"
    names = tuple(sorted(narrowed.node_names or ()))
    filters = [plugin.name for plugin in framework.filters if plugin.name not in state.skip_filter]
    pre_score = {plugin.name: "" if plugin.name in state.skip_score else "success" for plugin in framework.pre_scores}
    return PluginCalls(
        pre_filter,
        dict.fromkeys(narrowed.narrowed_by, names),
        tuple(filters) if narrowed.status is SUCCESS else (),
        pre_score if scored else {},
    )
