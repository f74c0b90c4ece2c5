"""Turns narration events into English sentences. All of the narrator's wording is in this module.

A line has an actor, a sentence (subject, predicate and details) and a cause. The tables come first, followed by the
functions that combine their entries. `template.py` explains the markup.
"""

from collections import Counter
from collections.abc import Hashable, Iterable, Sequence
from functools import partial
from typing import Any

from kubesim.history.decision_text import describe_briefly
from kubesim.history.narration.events import (
    COUNTS,
    INCIDENTAL,
    TALLIED,
    Event,
    Fact,
    FactPattern,
    Reason,
    What,
    Why,
    values,
)
from kubesim.history.narration.template import fill_template
from kubesim.phrases import join_names
from kubesim.sim import DecisionRecord

IS = "[is|are|was|were]"
BECOMES = "[is|are|became]"
HAS = "[has|have|had]"
GOT = "[has|have|got]"
ITS = "[its|their]"

# What happened, by type of fact. The subject precedes it: "Pod web-1" + "is bound".
PREDICATES: dict[str, str] = {
    What.CREATED: IS + " created",
    What.DELETED: IS + " deleted",
    What.GONE: IS + " gone",
    What.FOUND: "already [exists|exist|existed]",
    What.PHASE_CHANGED: BECOMES + " {phase}< and ready{is_ready:?}>",
    What.CONDITION_CHANGED: "[is now|are now|became] {type}={status}< ({reason})>",
    What.REPORTED: "{reason}:",
    What.POD_BOUND: IS + " bound",
    What.POD_READY: BECOMES + " ready",
    What.POD_UNREADY: BECOMES + " not ready",
    What.POD_ENDED: "[has |have |]terminated: {phase}< ({reason})>< (exit code {code})>",
    What.POD_RESTARTED: (
        "[has |have |]restarted {count} time{count:s}< (container {container})>< and [is|are|became] ready{is_ready:?}>"
    ),
    What.POD_WAITS: IS + " waiting: {reason}< again{again:?}>",
    What.IMAGE_PULLED: "pulled the image {image}",
    What.IMAGE_PRESENT: "[uses|use|used] the cached image {image}",
    What.NODE_TAINTED: "[gets|get|got] the taint {key}:{effect}",
    What.NODE_UNTAINTED: "[loses|lose|lost] the taint {key}:{effect}",
    What.NODE_CORDONED: IS + " cordoned",
    What.NODE_UNCORDONED: IS + " uncordoned",
    What.SCALED: IS + " scaled from {old} to {new}",
    What.TEMPLATE_CHANGED: GOT + " a new Pod template",
    What.PODS_COUNTED: HAS,
    What.ENDPOINTS_COUNTED: "[now has|now have|had]",
    What.VOLUME_ASSIGNED: IS + " assigned a volume",
    What.VALUE_CHANGED: "{field} is now< {value}>",
    What.FIELD_CHANGED: GOT + " a new {field}",
    What.METADATA_CHANGED: HAS + " changed {field}",
    What.STATUS_CHANGED: GOT + " a new status",
    What.FAULT: "{verb} {target}< ↔ {peer}>< → {to}>< ({how})>",
    What.HEARTBEAT_MISSED: "has stopped sending heartbeats; the last one was at {time}",
    What.HEARTBEAT_RESUMED: "sends heartbeats again after {seconds:.1f} s",
    What.LOSS_DUE: "<in {seconds:.0f} s >{node} is marked Ready=Unknown if no heartbeat arrives",
    What.EVICTION_DUE: "in {seconds:.0f} s {pods} [is|are] evicted if the taint remains",
    What.ETCD_CAMPAIGNING: "{name} reaches its election timeout and requests votes for term {term}",
    What.ETCD_VOTED: "{name} votes for {candidate}",
    What.ETCD_ELECTED: "{name} is elected leader of term {term}, and has {followers}",
    What.ETCD_FOLLOWED: "{name} is the leader, and has {followers} ({running} of {members} members are up)",
    What.ETCD_WITHOUT_LEADER: (
        "has no leader: writes block until one is elected ({running} of {members} members are up)"
    ),
    What.ETCD_WITHOUT_MAJORITY: "has no quorum with {running} of {members} members: all writes fail",
    What.ETCD_FULL: "{name} raises the NOSPACE alarm: no new data can be stored",
    What.ETCD_DISARMED: "the NOSPACE alarm of {name} is disarmed",
    What.ETCD_SAVED: "a snapshot is saved at revision {revision}",
    What.ETCD_RESTORED: (
        "is restored from the snapshot: its revision <goes back{back:?}><jumps{forth:?}> from {before} to {revision}"
    ),
    What.CLIENT_MOVED: "gets no response from {old} and fails over to {new}",
    What.REQUEST_REFUSED: "was denied: {verb} {resource}",
}

# What follows the predicate: "to node-1". Facts with different details can share a line.
DETAILS: dict[str, str] = {
    What.CREATED: "with {replicas} replica{replicas:s}",
    What.FOUND: "with {replicas} replica{replicas:s}",
    What.DELETED: "with a grace period of {seconds} s",
    What.REPORTED: "{message}< ({count} times)>",
    What.POD_BOUND: "to {node}",
    What.POD_WAITS: "for {back_off:duration}",
    What.IMAGE_PULLED: "in {duration}",
    What.TEMPLATE_CHANGED: "with {images}",
    What.PODS_COUNTED: (
        "<{ready} of {wanted} Pod{wanted:s} ready><{made} of {wanted} Pod{wanted:s}><no Pods left{is_empty:?}>"
    ),
    What.ENDPOINTS_COUNTED: "{ready} ready endpoint{ready:s}",
}

# Causes that are not changes of objects.
REASONS: dict[str, str] = {
    Why.QUOTED: "{text}",
    Why.TIMER: "after the timer {timer} has expired",
    Why.TRIGGER: "trigger: {text}",
    Why.SCHEDULE: "the schedule of CronJob {name}<, due at {time}>",
    Why.SILENCE: "no heartbeat< for {seconds:.1f} s><; the grace period is {grace:g} s>",
    Why.CONTAINER_EXITED: ITS + " container {name} exited with code {code}",
    Why.CONTAINER_KILLED: ITS + " container {name} was killed: {reason}, exit code {code}",
    Why.PROBE_FAILED: ITS + " {probe} probe failed, so the kubelet killed container {name}",
    Why.BACK_OFF_OVER: ITS + " back-off of {back_off:duration} has expired",
    Why.PULL_FAILED: ITS + " image could not be pulled",
    Why.PULL_FAILED_AGAIN: ITS + " back-off expired and the image pull failed again",
    Why.PULL_SUCCEEDED: ITS + " image pull succeeded",
    Why.CONFIGURATION_READ: ITS + " configuration became available",
}

# Replace the general wording of `Why.TIMER` for these timers.
TIMERS = {
    "kubelet/readiness-probe": "after a readiness probe",
    "kubelet/liveness-probe": "after a liveness probe",
    "kubelet/startup-probe": "after a startup probe",
    "kubelet/pod": "when the kubelet syncs the Pod again",
    "kubelet/node-status": "when " + ITS + " kubelet reports the node status",
    "kubelet/eviction": "after the kubelet's check for memory and disk pressure",
    "node-lifecycle/monitor": "in a run of the node monitor< (every {period:g} s)>",
    "pod-garbage-collector/sweep": "in the Pod garbage collector's periodic run",
    "scheduler/back-off": "after " + ITS + " back-off in the scheduling queue has expired",
    "scheduler/unschedulable-flush": "in the scheduler's periodic retry of unschedulable Pods",
    "cluster-autoscaler/scan": "in a scan of the cluster-autoscaler (every 10 s)",
    "horizontal-pod-autoscaler": "in a run of the HPA controller< (every {period:g} s)>",
    "ttl-after-finished-controller": "after " + ITS + " ttlSecondsAfterFinished has expired",
}

# Fault verbs in the past tense.
FAULTS = {
    "stop": "was stopped", "crash": "crashed", "pause": "was paused", "partition": "was partitioned",
    "hold": "had its messages held back", "drop": "lost messages", "slow": "was slow",
}  # fmt: skip

# Page headlines. They replace a raw condition, taint or fault verb with a full sentence.
_condition = partial(FactPattern, "", What.CONDITION_CHANGED)
HEADLINES: dict[FactPattern, str] = {
    _condition(reason="NewReplicaSetAvailable"): "{who} [is|are] rolled out.",
    _condition(reason="ProgressDeadlineExceeded"): "The rollout of {who} is stuck.",
    _condition(reason="DeploymentPaused"): "The rollout of {who} is paused.",
    _condition(reason="DeploymentResumed"): "The rollout of {who} is resumed.",
    _condition(type="Ready", status="Unknown"): "The control plane marks {who} as unreachable.",
    _condition(type="Ready", status="False"): "{who} [is|are] NotReady and cannot run Pods.",
    _condition(type="Ready", status="True"): "{who} [is|are] Ready.",
    _condition(type="MemoryPressure", status="True"): "{who} [is|are] under memory pressure.",
    _condition(type="MemoryPressure", status="False"): "{who} [is|are] no longer under memory pressure.",
    _condition(type="DiskPressure", status="True"): "{who} [is|are] under disk pressure.",
    _condition(type="DiskPressure", status="False"): "{who} [is|are] no longer under disk pressure.",
    _condition(type="DisruptionTarget", status="True"): "{who} [is|are] about to be terminated.",
    _condition(type="SuccessCriteriaMet", status="True"): "{who} [has|have] met [its|their] success criteria.",
    _condition(type="Complete", status="True"): "{who} [is|are] complete.",
    _condition(type="FailureTarget", status="True"): "{who} [is|are] about to fail.",
    _condition(type="Failed", status="True"): "{who} [has|have] failed.",
    _condition(type="ScalingLimited", status="True"): "{who} [is|are] at a scaling limit.",
    _condition(type="ScalingActive", status="False"): "{who} cannot scale.",
    _condition(reason="ScaleDownStabilized"): "{who} [waits|wait] before scaling down.",
    FactPattern("", What.NODE_TAINTED, effect="NoSchedule"): "A NoSchedule taint keeps new Pods off {who}.",
    FactPattern(
        "", What.NODE_TAINTED, effect="NoExecute"
    ): "Pods may stay on {who} only while they tolerate [its|their] NoExecute taint.",
    FactPattern("", What.REPORTED, reason="FailedScheduling"): "{who} cannot be scheduled.",
    FactPattern("CronJob", What.REPORTED, reason="FailedCreate"): "{who} cannot create Jobs.",
    FactPattern("", What.REPORTED, reason="FailedCreate"): "{who} cannot create Pods.",
    FactPattern("", What.REPORTED, reason="FailedMount"): "A volume of {who} cannot be mounted.",
    FactPattern("", What.REPORTED, reason="Unhealthy"): "A probe of {who} fails.",
    FactPattern("", What.HEARTBEAT_MISSED): "{node} has stopped sending heartbeats.",
    FactPattern("", What.HEARTBEAT_RESUMED): "{node} sends heartbeats again.",
    FactPattern("", What.ETCD_WITHOUT_LEADER): "etcd has no leader.",
    FactPattern("", What.ETCD_WITHOUT_MAJORITY): "etcd has no quorum.",
    FactPattern("", What.ETCD_DISARMED): "The NOSPACE alarm of {name} is disarmed.",
    FactPattern("", What.ETCD_SAVED): "A snapshot of etcd is saved.",
    FactPattern("", What.ETCD_RESTORED): "etcd is restored from a snapshot.",
    FactPattern("", What.CLIENT_MOVED): "{client} fails over to {new}.",
    FactPattern("", What.FAULT, verb="crash"): "{target} crashes.",
    FactPattern("", What.FAULT, verb="stop"): "{target} is stopped.",
    FactPattern("", What.FAULT, verb="restart"): "{target} restarts.",
    FactPattern("", What.FAULT, verb="pause"): "{target} is paused.",
    FactPattern("", What.FAULT, verb="resume"): "{target} resumes.",
    FactPattern("", What.FAULT, verb="partition", peer="*"): "{target} is partitioned from the rest of the cluster.",
    FactPattern("", What.FAULT, verb="repair", peer="*"): "{target} is reconnected.",
    FactPattern("", What.FAULT, verb="partition"): "{target} is partitioned< from {peer}>.",
    FactPattern("", What.FAULT, verb="repair"): "{target} is reconnected< to {peer}>.",
    FactPattern("", What.FAULT, verb="lag"): "The delay with which {target} receives watch events changes.",
}

SEPARATE_CONTROL_PLANE = (
    "A real cluster would lose its control plane with this node. Here it runs separately, and keeps running. "
    "To stop a component: `kubesim component stop apiserver`."
)
NAMES_SHOWN_MAX = 3
SHARED_PREFIX_LENGTH_MIN = 8  # A shorter prefix is not abbreviated.


def describe_events(events: Sequence[Event]) -> tuple[str, str, str]:
    """Returns the actor, sentence and cause of the line for events of the same shape."""
    facts = [event.fact for event in events]
    return _describe_actors(events), _sentence(facts, _describe_details(facts)), _describe_cause(events)


def headline(*facts: Fact) -> str:
    """Describes equal facts in a plain-language sentence; "" if their line needs no headline."""
    first = facts[0]
    template = next((text for pattern, text in HEADLINES.items() if pattern.matches(first)), None)
    if template is None:
        return ""
    names = _object_names(facts)
    return fill_template(template, (*first.values, ("who", subject(first.kind, names))), is_many=len(names) > 1)


def text_of(fact: Fact) -> str:
    """Describes one fact without its subject: `is bound to node-1`."""
    return f"{fill_template(PREDICATES[fact.what], fact.values)} {_describe_details([fact])}".rstrip()


def format_line(what: What, /, *, is_many: bool = False, **given: Any) -> str:
    """Formats the text of a line that is not about an object."""
    return fill_template(PREDICATES[what], values(**given), is_many=is_many)


def describe_in_past_tense(facts: Sequence[Fact]) -> str:
    """Describes equal facts in the past tense, without a full stop: `Pods web-1 and web-2 were deleted`."""
    details = "" if facts[0].what in INCIDENTAL else _describe_details(facts)
    return _sentence(facts, details, is_past=True)


def describe_reasons(reasons: Iterable[Reason], *, is_many: bool = False) -> str:
    """Describes causes that are not changes of objects: `its container app exited with code 1`."""
    texts = []
    for reason in reasons:
        timer = dict(reason.values).get("timer", "")
        texts.append(fill_template(TIMERS.get(timer, REASONS[reason.why]), reason.values, is_many=is_many))
    return " and ".join(texts)


def describe_fault(verb: str) -> str:
    """Describes a fault in the past tense: `was stopped`."""
    return FAULTS.get(verb, f"had the fault {verb}")


def subject(kind: str, names: list[str]) -> str:
    """Names some objects: `Pod a`, `Pods web-7887448d46-a1b2c and …-d3e4f`, `8 Pods web-7887448d46-…`."""
    if len(names) == 1:
        return f"{kind} {names[0]}"
    kinds = plural_of(kind)
    prefix = names[0].rpartition("-")[0] + "-"
    shares_prefix = len(prefix) >= SHARED_PREFIX_LENGTH_MIN and all(name.startswith(prefix) for name in names)
    if len(names) <= NAMES_SHOWN_MAX:
        others = [f"…-{name.removeprefix(prefix)}" if shares_prefix else name for name in names[1:]]
        return f"{kinds} {join_names([names[0], *others], limit=None)}"
    if shares_prefix:
        return f"{len(names)} {kinds} {prefix}…"
    return f"{len(names)} {kinds}"


def _describe_actors(events: Sequence[Event]) -> str:
    """The only actor, such as `kubelet/node-1`, or a count, such as `3 kubelets`."""
    actors = _distinct(event.actor for event in events)
    if len(actors) == 1:
        return actors[0]
    component = actors[0].partition("/")[0]
    return f"{len(actors)} {component}s"


def _sentence(facts: Sequence[Fact], details: str, *, use_pronoun: bool = False, is_past: bool = False) -> str:
    first = facts[0]
    names = _object_names(facts)
    is_many = len(names) > 1
    pronoun = "they" if is_many else "it"
    who = pronoun if use_pronoun else subject(first.kind, names)
    predicate = fill_template(PREDICATES[first.what], first.values, is_many=is_many, is_past=is_past)
    return f"{who} {predicate} {details}".rstrip()


def _describe_details(facts: Sequence[Fact]) -> str:
    """Merges the details of facts that share a line. Details that differ are omitted unless their type has a rule."""
    what = facts[0].what
    are_equal = len({fact.details for fact in facts}) == 1
    if not are_equal and what in TALLIED:
        return _tally_details(facts)
    if (are_equal or what in COUNTS) and facts[-1].details:
        return fill_template(DETAILS[what], facts[-1].details)
    return ""


def _tally_details(facts: Sequence[Fact]) -> str:
    """Lists the values of the facts' only detail, with counts if one repeats: `to node-1 (2) and node-2 (1)`."""
    detail_name = facts[0].details[0][0]
    counts = Counter(fact.details[0][1] for fact in facts)
    if len(counts) < len(facts):
        entries = [f"{value} ({count})" for value, count in sorted(counts.items())]
    elif len(facts) > NAMES_SHOWN_MAX:
        entries = sorted(counts)
    else:
        entries = list(counts)  # In the order in which the sentence names the objects.
    return fill_template(DETAILS[facts[0].what], ((detail_name, join_names(entries, limit=None)),))


def _describe_cause(events: Sequence[Event]) -> str:
    """Describes the decision behind the events, or else the facts that triggered them, or else their reasons."""
    because = events[0].because
    if because.decision is not None:
        return _describe_decisions(because.decision, events)
    names = _object_names(event.fact for event in events)
    triggers = _distinct(fact for event in events for fact in event.because.facts)
    if not triggers:
        return describe_reasons(because.reasons, is_many=len(names) > 1)
    are_same_objects = triggers[0].kind == events[0].fact.kind and names == _object_names(triggers)
    sentence = _sentence(triggers, _describe_trigger_details(triggers), use_pronoun=are_same_objects, is_past=True)
    return f"{because.delay:.1f} s after {sentence}" if because.delay else f"after {sentence}"


def _describe_decisions(first: DecisionRecord, events: Sequence[Event]) -> str:
    """Describes the first decision, and marks it as an example if another event's decision has a different text."""
    brief = describe_briefly(first)
    by_number = {decision.number: decision for event in events if (decision := event.because.decision) is not None}
    applies_to_all = all(describe_briefly(decision) == brief for decision in by_number.values())
    return brief if applies_to_all else f"for example, {brief}"


def _describe_trigger_details(triggers: Sequence[Fact]) -> str:
    """The details of the facts in a cause. To keep the line short, it has no incidental details and no tallies."""
    what = triggers[0].what
    one_per_details = list({fact.details: fact for fact in triggers}.values())
    if what in INCIDENTAL or (what in TALLIED and len(one_per_details) > 1):
        return ""
    return _describe_details(one_per_details)


def _object_names(facts: Iterable[Fact]) -> list[str]:
    """The names of the objects, with their namespaces if two have the same name."""
    objects = _distinct((fact.namespace, fact.name) for fact in facts)
    names = _distinct(name for _, name in objects)
    return names if len(names) == len(objects) else [f"{namespace}/{name}" for namespace, name in objects]


def plural_of(kind: str) -> str:
    """`Pods`, `Endpoints`, `Ingresses`, `NetworkPolicies`."""
    if kind == "Endpoints":
        return kind
    if kind.endswith("y") and not kind.endswith(("ay", "ey", "oy")):
        return f"{kind[:-1]}ies"
    return f"{kind}es" if kind.endswith("s") else f"{kind}s"


def _distinct[Item: Hashable](items: Iterable[Item]) -> list[Item]:
    """Removes duplicates and keeps the order."""
    return list(dict.fromkeys(items))
