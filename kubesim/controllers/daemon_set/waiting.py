"""Pure functions that say why a DaemonSet has no Pod on a node, and what it is waiting for."""

from collections.abc import Mapping

from kubesim.api.stored import Stored
from kubesim.controllers.blockers import BLOCKERS_MAX, blocker_names
from kubesim.controllers.daemon_set import rules
from kubesim.controllers.daemon_set.nodes import NodeEligibility
from kubesim.controllers.daemon_set.plan import Daemon, NodePlan, Omitted, PodsOfNodes, UpdateLimit
from kubesim.phrases import join_names
from kubesim.sim import Decision


def decide_eligibility(nodes: Mapping[str, NodeEligibility]) -> Decision:
    """Returns which nodes are excluded, grouped by the reason."""
    by_reason: dict[str, list[str]] = {}
    for node, eligibility in nodes.items():
        if not eligibility.should_run:
            by_reason.setdefault(eligibility.reason, []).append(node)
    if not by_reason:
        return rules.ALL_ELIGIBLE(nodes=len(nodes))
    excluded = [
        f"{join_names(sorted(names), limit=BLOCKERS_MAX)} ({reason})" for reason, names in sorted(by_reason.items())
    ]
    eligible = len(nodes) - sum(map(len, by_reason.values()))
    rule = rules.SOME_EXCLUDED if eligible else rules.NONE_ELIGIBLE
    change = ", or ".join(sorted({each.change for each in nodes.values() if not each.should_run}))
    return rule(nodes=len(nodes), eligible=eligible, excluded=excluded, change=change)


def decide_without_step(
    daemon: Daemon,
    nodes: Mapping[str, NodeEligibility],
    pods: PodsOfNodes,
    omitted: Omitted,
    step: NodePlan,
    limit: UpdateLimit | None,
    *,
    retry_seconds: float | None,
) -> Decision:
    """Returns why a sync created and deleted nothing. `limit` is None if the update strategy is OnDelete."""

    def is_unavailable(pod: Stored) -> bool:
        return bool(pod.metadata.deletion_timestamp) or not daemon.is_available(pod)

    if step.backing_off:
        return rules.FAILED_POD_BACK_OFF(
            failed=len(step.backing_off), waits_for=blocker_names(step.backing_off), wait_seconds=retry_seconds
        )
    all_pods = [pod for node_pods in pods.values() for pod in node_pods]
    outdated = [pod for pod in all_pods if not daemon.is_new(pod) and not pod.metadata.deletion_timestamp]
    outdated_count = len(outdated) + omitted.outdated
    if outdated and limit is None:
        return rules.ON_DELETE(outdated=outdated_count, waits_for=blocker_names(outdated))
    if outdated and limit is not None and limit.used >= limit.limit:
        waits_for = blocker_names(pod for pod in all_pods if is_unavailable(pod))
        return rules.ROLLING_UPDATE_WAITS(outdated=outdated_count, waits_for=waits_for, **limit._asdict())
    eligible = [node for node, eligibility in nodes.items() if eligibility.should_run]
    eligible_count = len(eligible) + omitted.nodes
    if unavailable := [pod for node in eligible for pod in pods.get(node, ()) if is_unavailable(pod)]:
        waits_for = blocker_names(unavailable)
        return rules.UNAVAILABLE(eligible=eligible_count, unavailable=len(unavailable), waits_for=waits_for)
    return rules.IN_SYNC(eligible=eligible_count)
