"""Explains preemption: the candidate nodes, their victims and reprieved Pods, and why one node was selected."""

from collections.abc import Sequence

from kubesim.api.stored import Object
from kubesim.phrases import join_names, pluralize
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.preemption.candidates import Candidate, DryRun
from kubesim.scheduler.preemption.selection import best_candidates, elimination_rounds


def preemption_as_data(search: DryRun, chosen: str) -> Object:
    """The dry run as JSON data: the `candidates`, and under `hopeless` why the other nodes were rejected."""
    rejected: dict[str, list[str]] = {}
    for node, status in search.statuses.items():
        rejected.setdefault(status.message, []).append(node)
    found: Object = {"considered": len(search.candidates) + len(search.statuses), "helpable": search.potential_nodes}
    if search.candidates:
        found["candidates"] = [_candidate(candidate) for candidate in search.candidates]
    if rejected:
        found["hopeless"] = [{"nodes": nodes, "reason": reason} for reason, nodes in rejected.items()]
    if chosen:
        found |= {"node": chosen, "because": why_chosen(search.candidates, chosen)}
    return found


def _candidate(candidate: Candidate) -> Object:
    protected = {pod.uid for pod in candidate.protected}
    victims = [
        _pod(victim) | ({"budget": "overdrawn"} if victim.uid in protected else {}) for victim in candidate.victims
    ]
    found: Object = {"node": candidate.node, "victims": victims}
    if candidate.spared:
        found["spared"] = [_pod(pod) | {"because": _why_spared(pod.uid in protected)} for pod in candidate.spared]
    return found


def _pod(pod: PodInfo) -> Object:
    return {"pod": pod.key, "priority": pod.priority}


def _why_spared(is_protected: bool) -> str:
    if is_protected:
        return "a PodDisruptionBudget covers it, and there is room for both"
    return "there is room for both"


def why_chosen(candidates: Sequence[Candidate], chosen: str) -> str:
    """Describes the criteria that eliminated candidates, in order."""
    tied = [candidate.node for candidate in best_candidates(candidates)]
    if chosen not in tied:
        return "an extender or a custom PostFilter plugin selected it"
    if len(candidates) == 1:
        return "it is the only candidate"
    decided = []
    for criterion, left, eliminated in elimination_rounds(candidates):
        names = join_names(candidate.node for candidate in left)
        decided.append(f"{criterion}: {names} before {join_names(candidate.node for candidate in eliminated)}")
    if len(tied) > 1:
        decided.append(f"{join_names(tied)} are tied, and {chosen} was found first")
    return "; ".join(decided)


def format_preemption(found: Object) -> list[str]:
    """Formats the result of `preemption_as_data` as lines of text."""
    considered = found["considered"]
    lines = [f"Preemption: evaluated {pluralize(considered, 'node')} where evicting lower-priority Pods might help."]
    if not found.get("helpable"):
        lines = ["Preemption: evicting Pods would not help on any node."]
    for candidate in found.get("candidates", ()):
        victims = join_names(
            f"{one['pod']} (priority {one['priority']}{_budget_note(one)})" for one in candidate["victims"]
        )
        lines.append(f"  {candidate['node']}: {victims} would be evicted")
        lines += [
            f"    {one['pod']} (priority {one['priority']}) is spared: {one['because']}"
            for one in candidate.get("spared", ())
        ]
    for group in found.get("hopeless", ()):
        lines.append(f"  {join_names(group['nodes'])}: {group['reason']}")
    if found.get("node"):
        lines.append(f"  {found['node']} is chosen: {found['because']}.")
    return lines


def _budget_note(victim: Object) -> str:
    return ", although a PodDisruptionBudget covers it" if victim.get("budget") else ""
