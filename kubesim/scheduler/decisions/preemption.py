"""The rules of preemption: what the preemptor waits for, why each victim was chosen, or why there are no victims."""

from collections.abc import Sequence
from typing import Any

from kubesim.scheduler.framework.interface import Preemption
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.preemption.candidates import NO_VICTIMS, Candidate, DryRun
from kubesim.scheduler.preemption.selection import elimination_rounds
from kubesim.sim import Decision, Effect, Rule

BLOCKERS_MAX = 5


def preemptor_decision(pod: PodInfo, node: str, victims: Sequence[PodInfo], reasons: str) -> Decision:
    """The wait of a preemptor for its victims. `reasons` are those of the filters."""
    return PREEMPTING(
        node=node,
        priority=pod.priority,
        victims=len(victims),
        victim_priority=max(victim.priority for victim in victims),
        reasons=reasons,
        waits_for=[f"Pod {victim.key}" for victim in victims[:BLOCKERS_MAX]],
    )


PREEMPTING = Rule(
    "scheduler.preempting",
    Effect.WAITS,
    brief="waiting for {victims:#victim Pod} on {node} to terminate",
    text="Pod {name} (priority {priority}) fit on no node ({reasons}), so the scheduler nominated {node} and "
    "selected {victims:#Pod} there with priority {victims:?|up to }{victim_priority} for preemption. The Pod stays "
    "Pending until {waits_for} {victims:?has|have} terminated.",
    remedy="Wait for the termination grace period of the victims. The nomination is no guarantee: a Pod of higher "
    "priority can take the space, and this Pod can be bound to another node that becomes free.",
    controlled_by="spec.priorityClassName, spec.terminationGracePeriodSeconds of the victims",
)


def no_preemption_decision(pod: PodInfo, dry_run: DryRun) -> Decision:
    """Why the dry run found no candidate node."""
    if not dry_run.statuses:
        return NOT_HELPFUL(priority=pod.priority)
    remaining = [status for status in dry_run.statuses.values() if status is not NO_VICTIMS]
    if not remaining:
        return NO_LOWER_PRIORITY(priority=pod.priority, nodes=len(dry_run.statuses))
    reasons = sorted({reason for status in remaining for reason in status.reasons})
    return NOT_ENOUGH(priority=pod.priority, nodes=len(remaining), reasons=reasons)


NEVER = Rule(
    "preemption.never",
    Effect.WAITS,
    brief="no preemption: preemptionPolicy is Never",
    text="The scheduler does not preempt other Pods for Pod {name}, because its preemptionPolicy is Never. Its "
    "priority, {priority}, only moves it ahead in the scheduling queue.",
    remedy="To allow preemption, create the Pod with a PriorityClass whose preemptionPolicy is PreemptLowerPriority.",
    controlled_by="spec.preemptionPolicy",
)
NOT_HELPFUL = Rule(
    "preemption.not-helpful",
    Effect.WAITS,
    brief="no preemption: evicting Pods would not help",
    text="Preemption is not helpful for Pod {name}: each node was rejected for a reason that evictions cannot fix.",
    remedy="A higher priority would not help. Fix the reason for which the nodes were rejected.",
)
NO_LOWER_PRIORITY = Rule(
    "preemption.no-victims",
    Effect.WAITS,
    brief="no preemption: no Pod with priority below {priority}",
    text="The scheduler found no preemption victims for Pod {name}: the {nodes:#node} where an eviction could help had "
    "no Pod with a priority lower than {priority}.",
    remedy="A Pod can preempt only Pods whose PriorityClass has a lower value than its own.",
    controlled_by="spec.priorityClassName",
)
NOT_ENOUGH = Rule(
    "preemption.not-enough",
    Effect.WAITS,
    brief="no preemption: evicting all lower-priority Pods is not enough",
    text="The scheduler preempts nothing for Pod {name}: on the {nodes:#node} with Pods of a priority lower than "
    "{priority}, the Pod would not fit even without all of those Pods ({reasons:list}).",
    remedy="Victims must all be on one node and have a lower priority. Raise the Pod's priority or lower its requests.",
    controlled_by="spec.priorityClassName",
)
SUPERSEDED = Rule(
    "preemption.superseded",
    Effect.SETTLED,
    brief="the earlier preemption result no longer applies",
    text="The scheduler's earlier search for preemption victims for Pod {name} no longer applies.",
)


def victim_decisions(pod: PodInfo, preemption: Preemption, dry_run: DryRun | None) -> dict[str, Decision]:
    """Why each victim was chosen, by UID. A custom PostFilter plugin has no dry run."""
    common: dict[str, Any] = {"preemptor": pod.name, "preemptor_priority": pod.priority, "node": preemption.node}
    candidates = [each for each in preemption.candidates if isinstance(each, Candidate)]
    chosen = next((each for each in candidates if each.node == preemption.node), None)
    if dry_run is None or chosen is None or chosen not in dry_run.candidates:
        return {victim.uid: VICTIM_OF_PLUGIN(priority=victim.priority, **common) for victim in preemption.victims}
    common |= {"spared": len(chosen.spared), "criterion": _node_criterion(candidates, preemption)}
    decisions = {}
    for victim in preemption.victims:
        if victim in chosen.protected:
            budgets = [budget.name for budget in dry_run.budgets if budget.covers(victim)]
            decisions[victim.uid] = VICTIM_DESPITE_PDB(priority=victim.priority, budgets=budgets, **common)
        else:
            decisions[victim.uid] = VICTIM(priority=victim.priority, **common)
    return decisions


def _node_criterion(candidates: Sequence[Candidate], preemption: Preemption) -> str:
    if len(candidates) == 1:
        return "was the only candidate node"
    if len(preemption.as_good) > 1:
        return f"tied for the least disruption among {len(candidates)} candidate nodes"
    *_, (criterion, _, _) = elimination_rounds(candidates)
    return f"was chosen from {len(candidates)} candidate nodes for the {criterion}"


PREEMPTED = (
    "The scheduler preempted Pod {name} (priority {priority}) to make room on {node} for Pod {preemptor} (priority "
    "{preemptor_priority})"
)
VICTIM = Rule(
    "preemption.victim.lower-priority",
    Effect.ACTS,
    brief="preempted by {preemptor}, whose priority {preemptor_priority} is higher than {priority}",
    text=PREEMPTED + ". {node} {criterion}. The scheduler spared {spared:#lower-priority Pod} there, preferring those "
    "that a PodDisruptionBudget protects, then higher priority, then an earlier start. Sparing this Pod too would not "
    "have left enough room.",
    remedy="Give the Pod a priority of at least {preemptor_priority}, set preemptionPolicy: Never in the preemptor's "
    "PriorityClass, or add capacity.",
    controlled_by="spec.priorityClassName",
)
VICTIM_DESPITE_PDB = Rule(
    "preemption.victim.despite-pdb",
    Effect.ACTS,
    brief="preempted by {preemptor} despite PDB {budgets:list}",
    text=PREEMPTED + ", although PodDisruptionBudget {budgets:list} covers it. Preemption respects a PDB only as a "
    "best effort: sparing this Pod would not have left enough room, and {node} {criterion}.",
    remedy="A PDB cannot prevent this. Give the Pod a priority of at least {preemptor_priority}, or add capacity.",
    controlled_by="spec.priorityClassName",
)
VICTIM_REQUEUED = Rule(
    "preemption.victim.requeued",
    Effect.ACTS,
    brief="preempted by {preemptor} before its binding, and requeued",
    text="The scheduler cancelled the binding of Pod {name} (priority {priority}) to make room on {node} for Pod "
    "{preemptor} (priority {preemptor_priority}). Preemption requeues a victim that is not bound yet.",
    controlled_by="spec.priorityClassName",
)
VICTIM_OF_PLUGIN = Rule(
    "preemption.victim.custom",
    Effect.ACTS,
    brief="preempted by {preemptor} (priority {preemptor_priority})",
    text=PREEMPTED + ". A custom PostFilter plugin or an extender chose the victims.",
)
