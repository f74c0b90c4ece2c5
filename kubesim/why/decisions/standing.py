"""Selects the decisions that describe an object now, and puts the most relevant one first.

The log has the latest decision of each topic, but that is not always a current one. It may be about an earlier object
with the same name, or the object may have been deleted since. Such decisions are left out. A decision is *outdated* if
its component is down, its deadline has passed, or its component has not processed the latest change to the spec.
"""

from collections.abc import Callable
from itertools import takewhile
from typing import NamedTuple

from kubesim.api.conditions import is_ready
from kubesim.api.services import TERMINAL_PHASES
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import ADDED
from kubesim.history.decision_text import describe_briefly, describe_component, short_name
from kubesim.history.imported import Source
from kubesim.history.recording.moments import Write
from kubesim.sim import DecisionRecord, Effect
from kubesim.why.outages.components import last_fault, process_of
from kubesim.why.past.history import History
from kubesim.why.statement import BLOCKING, WORK_QUEUE, Statement, age, statement_of

# These decisions are a consequence of another one about the same object, or they state only the general mechanism.
SECONDARY_TOPICS = ("admission", "deletion", "preemption", "node.no-schedule", "node.pod")
# Rules that only end a wait, or that apply to every Pod. An entry matches the end of an identifier.
# `why` omits them from an object's current decisions, unless they wait or refuse.
UNINFORMATIVE = (
    "workqueue.recovered", ".superseded", "inactive", ".wait-ended", "post-start.ended", ".cleared",
    ".cancelled", ".not-waiting", ".not-blocking", "node.no-schedule.none", "kubelet.pod.start",
    "kubelet.container.started", "hpa.released", "job.finalizer.done", "node-ipam.allocate", "node-ttl.set",
    "node.no-execute.recovered", "replicaset.availability.available", "pvc-usage.used", "pvc-usage.unused",
)  # fmt: skip
# Any other action or settled decision about the same object explains more.
MINOR = ("daemonset.in-sync", "replicaset.in-sync", "kubelet.probe.liveness-failed", "kubelet.container.exited")
# They hold for every healthy workload, so a recent change explains more.
ROUTINE = (
    "deployment.complete", "replicaset.in-sync", "statefulset.in-sync", "daemonset.in-sync",
    "daemonset.nodes.all-eligible",
)  # fmt: skip
EXPLAINS_BACK_OFF = ("namespace.discovery-failed", "namespace.deletion-failed")
FAILED_SYNC = ("workqueue.back-off", "workqueue.dropped", ".request-failed", ".create-failed", ".delete-failed")
UNTIL_NODE_IS_READY = ("node.heartbeat.unreachable", "node.no-execute.")
NO_MATCH = ("pvc.class-not-found", "pvc.no-class", "pvc.no-provisioner")
SAME_SYNC_NS = 1_000_000_000
DEADLINE_SLACK_NS = 1_000_000_000


class Standing(NamedTuple):
    """The latest decisions about one object. In each list, the most relevant decision is first."""

    blocking: list[Statement]  # A component waits or refuses.
    others: list[Statement]  # A component has acted, or has nothing to do.
    outdated: list[Statement]

    @property
    def is_empty(self) -> bool:
        """Whether no component has recorded a decision about the object."""
        return not any(self)


def standing_of(past: History, name: str, stored: Stored | None) -> Standing:
    """Sorts the latest decisions about an object. `stored` is None if the object does not exist now."""
    standing = Standing([], [], [])
    latest = latest_decisions(past, name)
    for record in sorted(latest, key=_relevance):
        if record.rule.effect not in BLOCKING and record.rule.id.endswith(UNINFORMATIVE):
            continue
        if record.rule.effect is Effect.ACTS:
            standing.others.append(action_statement(past, record, latest))
        elif _is_obsolete(past, record, stored):
            continue
        elif outdated := _why_outdated(past, record, stored):
            standing.outdated.append(_outdated_statement(past, record, outdated))
        elif record.rule.effect in BLOCKING:
            standing.blocking.append(statement_of(past, record))
        else:
            standing.others.append(statement_of(past, record))
    return standing


def latest_decisions(past: History, name: str) -> list[DecisionRecord]:
    """Returns the latest decision of each topic about the latest object with this name."""
    latest = {record.slot: record for record in past.decisions(name)}
    if not latest:
        return []
    life = list(past.life(name))
    if not life:
        return list(latest.values())
    first = life[-1].change
    uid = life[0].change.new.uid
    created_ns = first.time_ns if first.verb == ADDED and not first.initial else 0
    return [each for each in latest.values() if (each.uid == uid if each.uid else each.time_ns >= created_ns)]


def _relevance(record: DecisionRecord) -> tuple[int, int]:
    """While a sync fails, no other decision is carried out. A named blocker explains more than a timer does."""
    if record.rule.effect not in BLOCKING:
        rank = 6 if record.rule.id in MINOR else 5
    elif is_rejected_dependent(record) or record.rule.id in EXPLAINS_BACK_OFF:
        rank = -1
    elif is_secondary(record):
        rank = 4
    elif record.rule.topic == WORK_QUEUE:
        rank = 0
    elif record.decision.waits_for:
        rank = 1
    elif record.rule.effect is Effect.REFUSES:
        rank = 2
    else:
        rank = 3
    return rank, -record.number


def is_secondary(record: DecisionRecord | None) -> bool:
    """Whether another decision about the same object, if there is one, explains more."""
    if record is None or is_rejected_dependent(record):
        return False
    return record.rule.topic in SECONDARY_TOPICS and record.rule.effect in BLOCKING


def is_rejected_dependent(record: DecisionRecord) -> bool:
    """Whether the API server has refused to create an object for this owner, which is why the owner's sync fails."""
    return record.rule.topic == "admission" and record.rule.effect in BLOCKING and bool(record.decision.part)


def action_statement(past: History, action: DecisionRecord, latest: list[DecisionRecord]) -> Statement:
    """Describes an action. Its rule's text assumes success, so it is not used if the sync then failed."""
    for each in latest:
        is_failure = each.rule.effect in BLOCKING and each.rule.id.endswith(FAILED_SYNC)
        follows = each.number > action.number and each.time_ns - action.time_ns < SAME_SYNC_NS
        if is_failure and follows and each.by == action.by and past.source is not Source.SNAPSHOT:
            text = (
                f"{age(action.time_ns, past.now_ns).capitalize()}, {describe_component(action.by)} decided about "
                f'{short_name(action.subject)}: "{describe_briefly(action)}". That sync ended with an error.'
            )
            return Statement(text, decision=action, time_ns=action.time_ns)
    return statement_of(past, action)


def _is_obsolete(past: History, record: DecisionRecord, stored: Stored | None) -> bool:
    """Whether a decision is transient, or belongs to an earlier phase of the object or run of a controller."""
    if stored is None:
        last = next(past.life(record.subject), None)
        is_about_creation = not record.uid and (last is None or record.time_ns >= last.time_ns)
        return record.rule.effect is not Effect.REFUSES or not is_about_creation
    if record.rule.topic == WORK_QUEUE:
        if (record.decision.wait_seconds or 1) < 1 and past.source is not Source.SNAPSHOT:
            return True  # A conflict or a stale cache: the next retry is a moment away, and usually succeeds.
        fault = last_fault(past, process_of(record))
        return fault is not None and fault.fields["verb"] == "restart" and fault.time_ns > record.time_ns
    if _is_deleted(stored.object):
        return _precedes(record, _first_write(past, record.subject, _is_deleted))
    if record.rule.effect is Effect.WAITS and _is_terminal(stored.object):
        return _precedes(record, _first_write(past, record.subject, _is_terminal))
    return False


def _is_deleted(obj: Object) -> bool:
    return "deletionTimestamp" in obj["metadata"]


def _is_terminal(obj: Object) -> bool:
    return obj["kind"] == "Pod" and (obj.get("status") or {}).get("phase") in TERMINAL_PHASES


def _first_write(past: History, name: str, has_state: Callable[[Object], bool]) -> Write:
    """Returns the write that put an object into the state that it has now."""
    return list(takewhile(lambda each: has_state(each.change.object), past.life(name)))[-1]


def _precedes(record: DecisionRecord, write: Write) -> bool:
    if write.change.initial or write.origin.decision == record:
        return False
    if record.time_ns != write.time_ns:
        return record.time_ns < write.time_ns
    return 0 < record.revision < write.change.revision


def _why_outdated(past: History, record: DecisionRecord, stored: Stored | None) -> str:
    if past.active_faults.halts(process_of(record)):
        return f"{describe_component(process_of(record))} is not running"
    if record.until_ns is not None and record.until_ns + DEADLINE_SLACK_NS < past.now_ns:
        return f"its wait ended {age(record.until_ns, past.now_ns)}"
    if stored is not None and record.rule.id.startswith(UNTIL_NODE_IS_READY) and is_ready(stored.object):
        return "the node has become Ready since the last check"
    if stored is not None and record.rule.topic != WORK_QUEUE and is_unobserved(stored.object):
        seen = past.get(stored.object["kind"], stored.key, record.revision) if record.revision else None
        if seen is not None and seen.object["metadata"].get("generation") != stored.object["metadata"]["generation"]:
            return "the spec has changed since"
    if stored is not None and record.rule.id in NO_MATCH and have_volumes_changed(past, record, stored):
        return "the PersistentVolumes have changed since"
    return ""


def have_volumes_changed(past: History, record: DecisionRecord, claim: Stored) -> bool:
    """Whether a PV that was written after a decision in NO_MATCH changes the reasons that it lists."""
    from kubesim.controllers.volume.binder_rules import describe_candidates  # Few answers are about a PVC.

    volumes = past.living("PersistentVolume")
    is_newer = past.source is not Source.SNAPSHOT and any(each.revision > record.after for each in volumes)
    return is_newer and describe_candidates(claim, volumes) != record.values["candidates"]


def is_unobserved(obj: Object) -> bool:
    """Whether the status says that the controller has not processed the latest spec."""
    status = obj.get("status")
    observed = status.get("observedGeneration") if isinstance(status, dict) else None
    return obj["kind"] != "Pod" and isinstance(observed, int) and observed < obj["metadata"].get("generation", 0)


def _outdated_statement(past: History, record: DecisionRecord, outdated: str) -> Statement:
    text = (
        f"The last decision of {describe_component(record.by)} about {short_name(record.subject)} is outdated, "
        f'because {outdated}. It was made {age(record.time_ns, past.now_ns)}: "{describe_briefly(record)}".'
    )
    return Statement(text, decision=record, outdated=outdated)
