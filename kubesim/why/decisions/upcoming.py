"""Deadlines: when a component decides again if nothing else changes."""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from kubesim.api.conditions import is_ready
from kubesim.api.meta import field
from kubesim.api.stored import Stored
from kubesim.history.decision_text import describe_component, short_name
from kubesim.history.imported import Source
from kubesim.history.narration.events import What
from kubesim.history.narration.narrator import grace_period_end_ns
from kubesim.history.narration.words import format_line
from kubesim.phrases import format_duration, pluralize
from kubesim.sim import DecisionRecord, subject_name
from kubesim.why.decisions.standing import standing_of
from kubesim.why.outages.components import CONTROLLER_MANAGER, api_outage, outage
from kubesim.why.past.history import History
from kubesim.why.past.related import pods_on
from kubesim.why.statement import Statement


class Deadline(NamedTuple):
    """An upcoming event, the virtual second at which it is due, and the object that it affects."""

    seconds: float
    text: str
    object: str = ""  # `Pod default/web-1`, `Node node-1`.
    revision: int = 0  # The revision that the deadline was computed from.
    rule: str = ""  # The rule of the decision that set the deadline.


def deadlines_of(past: History, stored: Stored | None, statements: Iterable[Statement]) -> list[Deadline]:
    """Returns the deadlines of an answer's decisions, and that of the object's node, earliest first."""
    found = list(_decision_deadlines(past, statements))
    if stored is not None and stored.object["kind"] in ("Node", "Pod"):
        name = stored.name if stored.object["kind"] == "Node" else stored.object["spec"].get("nodeName", "")
        for predicted in _heartbeat_deadline(past, past.get("Node", name)):
            decided = (each.seconds for each in found if each.object == predicted.object)
            found.append(predicted._replace(seconds=next(decided, predicted.seconds)))
    return _without_repeats(found)


def _without_repeats(found: list[Deadline]) -> list[Deadline]:
    """Sorts deadlines. Of those for one object at one time, the last is kept."""
    return sorted({(each.object, round(each.seconds)): each for each in found}.values())


def _decision_deadlines(past: History, statements: Iterable[Statement]) -> Iterator[Deadline]:
    for statement in statements:
        record = statement.decision
        if record is not None and record.until_ns is not None and record.until_ns > past.now_ns:
            text = f"{describe_component(record.by)} decides again about {short_name(record.subject)}"
            yield Deadline(record.until_ns / 1e9, text, record.subject, record.revision, record.rule.id)


def _heartbeat_deadline(past: History, node: Stored | None) -> Iterator[Deadline]:
    """The narrator's prediction of when a node without heartbeats is marked Ready=Unknown."""
    if node is None or not is_ready(node.object) or outage(past, CONTROLLER_MANAGER) or api_outage(past):
        return
    renewed_ns = past.last_heartbeat_ns(node.name, past.now_ns)
    if renewed_ns is None or (past.now_ns - renewed_ns) / 1e9 < past.flags.kubelet.overdue_seconds:
        return
    if (due_ns := grace_period_end_ns(renewed_ns, past.looked_ns, past.flags)) > past.now_ns:
        yield Deadline(due_ns / 1e9, format_line(What.LOSS_DUE, node=node.name), f"Node {node.name}", node.revision)


def describe_evictions(past: History, stored: Stored | None) -> str:
    """When the NoExecute taint of a node evicts its Pods; "" for another object, or if no toleration is expiring."""
    if stored is None or stored.object["kind"] != "Node" or past.source is Source.SNAPSHOT:
        return ""
    if not any(taint["effect"] == "NoExecute" for taint in field(stored.object, "spec.taints") or ()):
        return ""
    waits = (each for pod in pods_on(past, stored.name) for each in standing_of(past, subject_name(pod), pod).blocking)
    records = [each.decision for each in waits if each.decision and each.rule == "taint-eviction.countdown"]
    seconds = sorted(max(0, each.until_ns - past.now_ns) / 1e9 for each in records if each.until_ns is not None)
    if not seconds:
        return ""
    count = sum(each - seconds[0] < 1 for each in seconds)
    later = f", and {len(seconds) - count} more later" if count < len(seconds) else ""
    return f"Its NoExecute taint evicts {pluralize(count, 'Pod')} in {format_duration(seconds[0])}{later}."


def deadlines(past: History, latest: Iterable[DecisionRecord]) -> list[Deadline]:
    """Returns all deadlines in a cluster, earliest first. `latest` has the decisions that no other has replaced."""
    found: list[Deadline] = []
    waiting = (each for each in latest if (each.until_ns or 0) > past.now_ns)
    for name in dict.fromkeys(each.subject for each in waiting):
        kind, _, key = name.partition(" ")
        standing = standing_of(past, name, past.get(kind, key))
        found += _decision_deadlines(past, standing.blocking + standing.others)
    found += [each for node in past.living("Node") for each in _heartbeat_deadline(past, node)]
    return _without_repeats(found)
