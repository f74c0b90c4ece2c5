"""The rules for a Pod that gets a node: why that node was selected, and what the binding waits for."""

from collections.abc import Mapping
from itertools import islice
from typing import Any

from kubesim.scheduler.evaluation import Evaluation
from kubesim.scheduler.snapshot import Snapshot
from kubesim.sim import Decision, Effect, Rule

EXPLAIN_SCHEDULE = "`kubesim explain-schedule {name} -n {namespace}` shows each plugin's result for each node."
NOT_MOVED = f"The scheduler never moves a bound Pod. {EXPLAIN_SCHEDULE}"
PREFERENCES = {
    "PodTopologySpread": "domains with fewer Pods of the same workload",
    "NodeResourcesFit": "nodes by their free resources",
    "NodeResourcesBalancedAllocation": "nodes whose CPU and memory are requested evenly",
    "ImageLocality": "nodes that have the image",
    "VolumeBinding": "nodes by the storage capacity for the Pod's PVCs",
    "NodeAffinity": "nodes that match the preferred node affinity",
    "InterPodAffinity": "nodes by the Pod affinity and anti-affinity of their Pods",
    "TaintToleration": "nodes without untolerated PreferNoSchedule taints",
}


def with_deciding_plugin(
    attempt: Mapping[str, Any], evaluation: Evaluation | None, snapshot: Snapshot
) -> Mapping[str, Any]:
    """Adds the plugin that contributed most to the best node's lead over the second, with its score for both."""
    ranking = list(islice(attempt.get("scores", {}).items(), 2))
    if evaluation is None or len(ranking) < 2 or ranking[0][1] == ranking[1][1]:
        return attempt
    best, second = (evaluation.plugin_scores(snapshot.index[name]) for name, _ in ranking)
    plugin = max(best, key=lambda name: (best[name] - second[name], name))
    return {**attempt, "deciding": (plugin, best[plugin], second[plugin])}


def placement_decision(attempt: Mapping[str, Any], nominated: str) -> Decision:
    """Why a node was selected. `attempt` has the fields of the attempt's trace record, so nothing is computed twice."""
    node = attempt["chosen"]
    if node == nominated and attempt["evaluated"] == 1:
        return NOMINATED_NODE(node=node)
    values = {"node": node, "evaluated": attempt["evaluated"], "filtered": _filtered(attempt.get("rejected"))}
    if "firstFeasible" in attempt:
        return FIRST_FEASIBLE(**values)
    scores = attempt.get("scores")
    if not scores:
        return ONLY_NODE(nodes=attempt["nodes"], **values)
    values["feasible"] = attempt["feasible"]
    (_, highest), *others = scores.items()
    if scores.get(node, min(scores.values())) < highest:
        return RECORDED_NODE(**values)
    if not others:  # An extender's call outlasted the other feasible nodes.
        return ONLY_NODE(nodes=attempt["nodes"], **values)
    runner_up, second = others[0]
    if second == highest:
        return TIE(score=highest, **values)
    plugin, values["plugin_score"], values["runner_up_plugin_score"] = attempt["deciding"]
    values["plugin"] = plugin
    values["prefers"] = f", which prefers {PREFERENCES[plugin]}" if plugin in PREFERENCES else ""
    return HIGHEST_SCORE(score=highest, runner_up=runner_up, runner_up_score=second, **values)


def _filtered(rejected: Mapping[str, int] | None) -> str:
    if not rejected:
        return ""
    return f" Filtered out: {', '.join(f'{count} {reason}' for reason, count in rejected.items())}."


ONLY_NODE = Rule(
    "scheduler.only-node",
    Effect.ACTS,
    brief="the Pod fits only on {node}",
    text="The scheduler selected {node} for Pod {name}, because no other node passed its filters ({evaluated} of "
    "{nodes:#node} evaluated).{filtered}",
    remedy=NOT_MOVED,
)
FIRST_FEASIBLE = Rule(
    "scheduler.first-feasible",
    Effect.ACTS,
    brief="{node} is the first node that fits",
    text="The scheduler selected {node} for Pod {name}, because its profile has no Score plugins, and that node was "
    "the first to pass the filters.{filtered}",
    remedy=NOT_MOVED,
)
HIGHEST_SCORE = Rule(
    "scheduler.highest-score",
    Effect.ACTS,
    brief="{node} has the best score of the nodes that fit",
    text="The scheduler selected {node} for Pod {name}, because that node had the highest score of {feasible} feasible "
    "nodes: {score}, against {runner_up_score} for {runner_up}. The largest advantage came from {plugin} "
    "({plugin_score} against {runner_up_plugin_score}){prefers}.{filtered}",
    remedy=NOT_MOVED,
    controlled_by="spec.affinity, spec.topologySpreadConstraints, resources.requests",
)
TIE = Rule(
    "scheduler.tie",
    Effect.ACTS,
    brief="{node} was picked at random among the nodes with the best score",
    text="The scheduler selected {node} for Pod {name} at random from the nodes that tied for the highest score, "
    "{score}, among {feasible} feasible nodes.{filtered}",
    remedy=NOT_MOVED,
    controlled_by="spec.affinity, spec.topologySpreadConstraints, resources.requests",
)
NOMINATED_NODE = Rule(
    "scheduler.nominated-node",
    Effect.ACTS,
    brief="the Pod now fits on {node}, its nominated node",
    text="The scheduler selected {node} for Pod {name} without evaluating other nodes, because that node was "
    "nominated and the Pod fit there. A nomination usually comes from preemption.",
    controlled_by="status.nominatedNodeName",
)
RECORDED_NODE = Rule(
    "scheduler.recorded-node",
    Effect.ACTS,
    brief="the replayed recording has the Pod on {node}",
    text="The scheduler selected {node} for Pod {name}, because the recording that is being replayed has the Pod on "
    "that node. Another of the {feasible} feasible nodes had a higher score.{filtered}",
)
PERMIT = Rule(
    "scheduler.permit",
    Effect.WAITS,
    brief="{node} is reserved: waiting for {plugins:list}",
    text="The scheduler has reserved {node} for Pod {name}, but does not bind the Pod until the Permit "
    "{plugins:?plugin|plugins} {plugins:list} {plugins:?allows|allow} it.",
    remedy="The plugin must allow the Pod. If it rejects the Pod or times out, the Pod returns to the queue.",
)
VOLUME_BINDING = Rule(
    "scheduler.volume-binding",
    Effect.WAITS,
    brief="{node} is reserved: waiting for {waits_for}",
    text="The scheduler has reserved {node} for Pod {name}, but does not bind the Pod until {waits_for} "
    "{claims:?is|are} bound. With WaitForFirstConsumer, a PVC gets its volume only after a node is selected.",
    remedy="Check that the provisioner of the StorageClass is running. After the bind timeout (10 minutes by "
    "default), the Pod returns to the queue.",
    controlled_by="volumeBindingMode of the StorageClass",
)
