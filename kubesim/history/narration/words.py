"""Turns narration events into English sentences. All of the narrator's wording is in this module.

In a template, `{node}` is a value and `{count:s}` is the "s" of its plural. `<…>` is omitted unless all its values are
present; `{flag:?}` only tests for presence. `[is|are|was|were]` lists the singular and plural forms in the present and
past tense; with three forms, the past tense has only one.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Sequence
from datetime import timedelta
from functools import cache, partial
from typing import Any, TypeVar

from kubesim.history.decision_text import describe_decision
from kubesim.history.narration.events import (
    COUNTS,
    INCIDENTAL,
    TALLIED,
    Because,
    Event,
    Fact,
    FactPattern,
    Reason,
    Values,
    What,
    Why,
    values,
)
from kubesim.sim.clock import DURATION_SECONDS_MAX, UNIX_EPOCH

Item = TypeVar("Item", bound=Hashable)

IS = "[is|are|was|were]"
BECOMES = "[is|are|became]"
HAS = "[has|have|had]"
GOT = "[has|have|got]"
ITS = "[its|their]"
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
    What.POD_RESTARTED: "[has |have |]restarted {count} time{count:s}< and is ready{is_ready:?}>",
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
    What.ETCD_ELECTED: "{name} is elected leader, and {following} of {members} members follow it",
    What.ETCD_FOLLOWED: "{following} of {members} members follow the leader {name}",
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
DETAILS: dict[str, str] = {
    What.CREATED: "with {replicas} replica{replicas:s}",
    What.FOUND: "with {replicas} replica{replicas:s}",
    What.DELETED: "with a grace period of {seconds} s",
    What.REPORTED: "{message}< ({count} times)>",
    What.POD_BOUND: "to {node}",
    What.POD_WAITS: "for {back_off:duration}",
    What.IMAGE_PULLED: "in {duration}",
    What.TEMPLATE_CHANGED: "with {images}",
    What.PODS_COUNTED: "<{ready} of {wanted} Pods ready><{made} of {wanted} Pods><no Pods left{is_empty:?}>",
    What.ENDPOINTS_COUNTED: "{ready} ready endpoint{ready:s}",
}
REASONS: dict[str, str] = {
    Why.QUOTED: "{text}",
    Why.TIMER: "after the timer {timer} has expired",
    Why.TRIGGER: "trigger: {text}",
    Why.SCHEDULE: "the schedule of CronJob {name}<, due at {time}>",
    Why.SILENCE: "no heartbeat for {seconds:.1f} s; the grace period is 50 s",
    Why.CONTAINER_EXITED: ITS + " container {name} exited with code {code}",
    Why.CONTAINER_KILLED: ITS + " container {name} was killed: {reason}, exit code {code}",
    Why.PROBE_FAILED: ITS + " {probe} probe failed, so the kubelet killed container {name}",
    Why.BACK_OFF_OVER: ITS + " back-off of {back_off:duration} has expired",
    Why.PULL_FAILED: ITS + " image could not be pulled",
    Why.PULL_FAILED_AGAIN: ITS + " back-off expired and the image pull failed again",
    Why.PULL_SUCCEEDED: ITS + " image pull succeeded",
    Why.CONFIGURATION_READ: ITS + " configuration became available",
}
TIMERS = {
    "kubelet/readiness-probe": "after a readiness probe",
    "kubelet/liveness-probe": "after a liveness probe",
    "kubelet/startup-probe": "after a startup probe",
    "kubelet/pod": "when " + ITS + " kubelet retries",
    "kubelet/node-status": "when " + ITS + " kubelet reports the node status",
    "kubelet/eviction": "after the kubelet's check for memory and disk pressure",
    "node-lifecycle/monitor": "in a run of the node monitor (every 5 s)",
    "pod-garbage-collector/sweep": "in the Pod garbage collector's periodic run",
    "scheduler/back-off": "after " + ITS + " back-off in the scheduling queue has expired",
    "scheduler/unschedulable-flush": "in the scheduler's periodic retry of unschedulable Pods",
    "cluster-autoscaler/scan": "in a scan of the cluster-autoscaler (every 10 s)",
    "horizontal-pod-autoscaler": "in a run of the HPA controller (every 15 s)",
    "ttl-after-finished-controller": "after " + ITS + " ttlSecondsAfterFinished has expired",
}
FAULTS = {
    "stop": "was stopped", "crash": "crashed", "pause": "was paused", "partition": "was partitioned",
    "hold": "had its messages held back", "drop": "lost messages", "slow": "was slow",
}  # fmt: skip
# Page headlines. They replace a raw condition, taint or fault verb with a full sentence.
_turn = partial(FactPattern, "", What.CONDITION_CHANGED)
HEADLINES: dict[FactPattern, str] = {
    _turn(reason="NewReplicaSetAvailable"): "{who} [is|are] rolled out.",
    _turn(reason="ProgressDeadlineExceeded"): "The rollout of {who} is stuck.",
    _turn(reason="DeploymentPaused"): "The rollout of {who} is paused.",
    _turn(reason="DeploymentResumed"): "The rollout of {who} is resumed.",
    _turn(type="Ready", status="Unknown"): "The control plane marks {who} as unreachable.",
    _turn(type="Ready", status="False"): "{who} [is|are] NotReady and cannot run Pods.",
    _turn(type="Ready", status="True"): "{who} [is|are] Ready.",
    _turn(type="MemoryPressure", status="True"): "{who} [is|are] under memory pressure.",
    _turn(type="MemoryPressure", status="False"): "{who} [is|are] no longer under memory pressure.",
    _turn(type="DiskPressure", status="True"): "{who} [is|are] under disk pressure.",
    _turn(type="DiskPressure", status="False"): "{who} [is|are] no longer under disk pressure.",
    _turn(type="DisruptionTarget", status="True"): "{who} [is|are] about to be terminated.",
    _turn(type="SuccessCriteriaMet", status="True"): "{who} [has|have] met [its|their] success criteria.",
    _turn(type="Complete", status="True"): "{who} [is|are] complete.",
    _turn(type="FailureTarget", status="True"): "{who} [is|are] about to fail.",
    _turn(type="Failed", status="True"): "{who} [has|have] failed.",
    _turn(type="ScalingLimited", status="True"): "{who} [is|are] at a scaling limit.",
    _turn(type="ScalingActive", status="False"): "{who} cannot scale.",
    _turn(reason="ScaleDownStabilized"): "{who} [waits|wait] before scaling down.",
    FactPattern("", What.NODE_TAINTED, effect="NoSchedule"): "A NoSchedule taint keeps new Pods off {who}.",
    FactPattern("", What.NODE_TAINTED, effect="NoExecute"): "A NoExecute taint evicts Pods from {who}.",
    FactPattern("", What.REPORTED, reason="FailedScheduling"): "{who} cannot be scheduled.",
    FactPattern("", What.REPORTED, reason="FailedCreate"): "{who} cannot create Pods.",
    FactPattern("", What.REPORTED, reason="FailedMount"): "A volume of {who} cannot be mounted.",
    FactPattern("", What.REPORTED, reason="Unhealthy"): "A probe of {who} fails.",
    FactPattern("", What.HEARTBEAT_MISSED): "{node} has stopped sending heartbeats.",
    FactPattern("", What.HEARTBEAT_RESUMED): "{node} sends heartbeats again.",
    FactPattern("", What.FAULT, verb="crash"): "{target} crashes.",
    FactPattern("", What.FAULT, verb="stop"): "{target} is stopped.",
    FactPattern("", What.FAULT, verb="restart"): "{target} restarts.",
    FactPattern("", What.FAULT, verb="pause"): "{target} is paused.",
    FactPattern("", What.FAULT, verb="resume"): "{target} resumes.",
    FactPattern("", What.FAULT, verb="partition"): "{target} is partitioned< from {peer}>.",
    FactPattern("", What.FAULT, verb="repair"): "{target} is reconnected< to {peer}>.",
}

NAMES_SHOWN_MAX = 3
AFFIX_LENGTH_MIN = 8
FORMS = re.compile(r"\[(.*?)\]")
OPTIONAL = re.compile(r"<(.*?)>")
VALUE = re.compile(r"\{(\w+):?(.*?)\}")


def describe_events(events: Sequence[Event]) -> tuple[str, str, str]:
    """Returns the actor, text and cause of the line for events of the same shape."""
    facts = [event.fact for event in events]
    actors = distinct(event.actor for event in events)
    actor = actors[0] if len(actors) == 1 else f"{len(actors)} {actors[0].partition('/')[0]}s"
    return actor, _sentence(facts, _merged_details(facts)), _cause(events)


def headline(*facts: Fact) -> str:
    """Describes equal facts in a plain-language sentence; "" if their line needs no headline."""
    template = next((text for like, text in HEADLINES.items() if like.matches(facts[0])), "")
    names = distinct(fact.name for fact in facts)
    return template and fill_template(
        template, (*facts[0].values, ("who", subject(facts[0].kind, names))), is_many=len(names) > 1
    )


def text_of(fact: Fact) -> str:
    """`is bound to node-1`: one fact without its subject."""
    return f"{fill_template(PREDICATES[fact.what], fact.values)} {_merged_details([fact])}".rstrip()


def format_line(what: What, /, *, is_many: bool = False, **given: Any) -> str:
    """Formats the text of a line that is not about an object."""
    return fill_template(PREDICATES[what], values(**given), is_many=is_many)


def describe_in_past_tense(facts: Sequence[Fact]) -> str:
    """`Pods web-1 and web-2 were deleted`: equal facts in the past tense, without a full stop."""
    return _sentence(facts, "" if facts[0].what in INCIDENTAL else _merged_details(facts), is_past=True)


def describe_reasons(reasons: Iterable[Reason], *, is_many: bool = False) -> str:
    """`its container app exited with code 1`."""
    return " and ".join(
        fill_template(TIMERS.get(dict(each.values).get("timer", ""), REASONS[each.why]), each.values, is_many=is_many)
        for each in reasons
    )


def describe_fault(verb: str) -> str:
    """`was stopped`."""
    return FAULTS.get(verb, f"had the fault {verb}")


def _sentence(facts: Sequence[Fact], details: str, *, as_it: bool = False, is_past: bool = False) -> str:
    first = facts[0]
    names = distinct(fact.name for fact in facts)
    who = ("it" if len(names) == 1 else "they") if as_it else subject(first.kind, names)
    predicate = fill_template(PREDICATES[first.what], first.values, is_many=len(names) > 1, is_past=is_past)
    return f"{who} {predicate} {details}".rstrip()


def _merged_details(facts: Sequence[Fact]) -> str:
    what = facts[0].what
    counts = Counter(fact.details for fact in facts)
    details = facts[-1].details if len(counts) == 1 or what in COUNTS else ()
    if len(counts) > 1 and what in TALLIED:
        tally = [f"{each[0][1]}{f' ({count})' * (len(counts) < len(facts))}" for each, count in sorted(counts.items())]
        details = ((facts[0].details[0][0], join_with_and(tally)),)
    return fill_template(DETAILS[what], details) if details else ""


def _cause(events: Sequence[Event]) -> str:
    """Describes the decision behind the events, or else what preceded them, with a pronoun for the same objects."""
    first = events[0]
    if first.because.decision is not None:
        brief = describe_decision(first.because.decision).brief
        others = {each.number: each for event in events if (each := event.because.decision) is not None}
        is_shared = all(describe_decision(each).brief == brief for each in others.values())
        return brief if is_shared else f"for example, {brief}"
    names = distinct(event.fact.name for event in events)
    facts = distinct(fact for event in events for fact in event.because.facts)
    if not facts:
        return describe_reasons(first.because.reasons, is_many=len(names) > 1)
    is_its_own = facts[0].kind == first.fact.kind and names == distinct(fact.name for fact in facts)
    unlike = list({fact.details: fact for fact in facts}.values())
    is_short = facts[0].what in INCIDENTAL or (facts[0].what in TALLIED and len(unlike) > 1)
    return _after(first.because) + _sentence(facts, "" if is_short else _merged_details(unlike), as_it=is_its_own)


def _after(because: Because) -> str:
    return f"{because.delay:.1f} s after " if because.delay else "after "


def fill_template(template: str, given: Values, *, is_many: bool = False, is_past: bool = False) -> str:
    """Fills in a template. Values are inserted last, so that a user's text is never interpreted as markup."""
    known = dict(given)
    chosen = _chosen(template, tuple(known), 2 * is_past + is_many)
    return VALUE.sub(lambda found: _written(known.get(found[1], ""), found[2]), chosen)


@cache
def _chosen(template: str, names: tuple[str, ...], form: int) -> str:
    def one_form(found: re.Match[str]) -> str:
        forms = found[1].split("|")
        return forms[form % 2 if len(forms) == 2 else min(form, len(forms) - 1)]

    kept = OPTIONAL.sub(lambda found: found[1] * all(name in names for name, _ in VALUE.findall(found[1])), template)
    return FORMS.sub(one_form, kept)


def _written(value: Any, how: str) -> str:
    if how == "duration":  # `2m40s` becomes `2 m 40 s`.
        return re.sub(r"(\d)([a-z]+)", r"\1 \2 ", value).removesuffix(" 0 s ").strip()
    return "" if how == "?" else "s" * (value != 1) if how == "s" else format(value, how)


def subject(kind: str, names: list[str]) -> str:
    """`Pod a`, `Pods web-7887448d46-a1b2c and …-d3e4f`, `8 Pods web-7887448d46-…`."""
    if len(names) == 1:
        return f"{kind} {names[0]}"
    kinds = plural_of(kind)
    prefix = names[0].rpartition("-")[0] + "-"
    is_common = len(prefix) >= AFFIX_LENGTH_MIN and all(name.startswith(prefix) for name in names)
    if len(names) <= NAMES_SHOWN_MAX:
        others = [f"…-{name.removeprefix(prefix)}" if is_common else name for name in names[1:]]
        return f"{kinds} {join_with_and([names[0], *others])}"
    if is_common:
        return f"{len(names)} {kinds} {prefix}…"
    return f"{len(names)} {kinds}"


def plural_of(kind: str) -> str:
    """`Pods`, `Endpoints`, `Ingresses`, `NetworkPolicies`."""
    if kind == "Endpoints":
        return kind
    return f"{kind[:-1]}ies" if kind.endswith("y") else f"{kind}es" if kind.endswith("s") else f"{kind}s"


def join_with_and(words: list[str]) -> str:
    """`a`, `a and b`, `a, b and c`."""
    return words[0] if len(words) == 1 else f"{', '.join(words[:-1])} and {words[-1]}"


def distinct(items: Iterable[Item]) -> list[Item]:
    """Removes duplicates and keeps the order."""
    return list(dict.fromkeys(items))


def number(count: int, noun: str) -> str:
    """`1 Pod`, `3 Pods`."""
    return f"{count} {noun}{'' if count == 1 else 's'}"


def format_duration(seconds: float) -> str:
    """`45.0 s`, `5 min 20 s`, `3 h 5 min`: how long something takes."""
    if seconds < 600:
        return f"{seconds:.1f} s"
    minutes, rest = divmod(round(seconds), 60)
    return f"{minutes} min {rest} s" if minutes < 60 else f"{minutes // 60} h {minutes % 60} min"


def span(seconds: float) -> str:
    """`4 min 12 s`."""
    minutes, rest_ = divmod(round(seconds), 60)
    return " ".join(filter(None, (f"{minutes} min" * bool(minutes), f"{rest_} s" * bool(rest_ or not minutes))))


def clock(seconds: float) -> str:
    """`  6:02.150`: minutes, seconds and milliseconds; ` -0:08.190` is before the start.

    After two hours it is `2h00m05s`.
    """
    milliseconds = round(seconds * 1000)
    if seconds >= 2 * 3600:
        hours, rest = divmod(milliseconds // 1000, 3600)
        return f"{hours}h{rest // 60:02d}m{rest % 60:02d}s".rjust(10)
    minutes, rest = divmod(abs(milliseconds), 60_000)
    return f"{'-' if milliseconds < 0 else ''}{minutes}:{rest // 1000:02d}.{rest % 1000:03d}".rjust(10)


def date(began_ns: int, seconds: float) -> str:
    """Virtual seconds as a date in UTC, with milliseconds."""
    seconds = min(seconds, DURATION_SECONDS_MAX)  # A deadline may be any int64.
    moment = UNIX_EPOCH + timedelta(microseconds=began_ns // 1000 + round(seconds * 1e6))
    return moment.isoformat(timespec="milliseconds").replace("+00:00", "Z")


def time_of_day(began_ns: int) -> Callable[[float], str]:
    """Returns a function that formats virtual seconds as `14:05:10`."""
    return lambda seconds: date(began_ns, seconds)[11:19]
