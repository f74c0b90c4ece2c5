"""Short labels for the requests that figures draw, such as `create Pod D`."""

from kubesim.api.conditions import condition
from kubesim.history.narration.events import Fact, What
from kubesim.history.narration.meaning import facts_of_change
from kubesim.history.recording.moments import Write
from kubesim.presentation.figures.cluster_state import ClusterState, key_of

EVICTED = "EvictionByEvictionAPI"
LABELS = {
    What.CREATED: "create {kind_and_letter}",
    What.DELETED: "delete {kind_and_letter}",
    What.GONE: "remove {kind_and_letter}",
    What.POD_BOUND: "bind {letter} to {node}",
    What.POD_READY: "{letter} is ready",
    What.POD_UNREADY: "{letter} is not ready",
    What.POD_ENDED: "{letter} has terminated",
    What.POD_RESTARTED: "{letter} has restarted",
    What.NODE_CORDONED: "cordon {name}",
    What.NODE_UNCORDONED: "uncordon {name}",
    What.TEMPLATE_CHANGED: "update {kind}",
}


def label_of(write: Write, cluster: ClusterState) -> str:
    """Returns the label of a write; "" if it is only bookkeeping, or concerns an Event or a system object."""
    if write.change.initial or write.change.kind == "Event":
        return ""
    letter = cluster.letter_of(key_of(write))
    labels = (_label(fact, letter, write) for fact in facts_of_change(write.change) if not fact.quiet)
    return next(filter(None, labels), "")


def _label(fact: Fact, letter: str, write: Write) -> str:
    what = What.POD_READY if fact.get("is_ready") else fact.what
    if what is What.SCALED:
        return f"scale to {write.change.object['spec'].get('replicas', 0)}"
    if what is What.DELETED and condition(write.change.object, "DisruptionTarget").get("reason") == EVICTED:
        return f"evict Pod {letter}".strip()
    if what in (What.NODE_TAINTED, What.NODE_UNTAINTED):
        return f"{'add' if what is What.NODE_TAINTED else 'remove'} {fact.get('effect')} taint"
    if what is What.CONDITION_CHANGED and fact.kind == "Node":
        return f"set {fact.get('type')}={fact.get('status')}"
    return LABELS.get(what, "").format(
        kind=fact.kind,
        name=fact.name,
        letter=letter,
        kind_and_letter=f"{fact.kind} {letter}".strip(),
        node=fact.get("node"),
    )
