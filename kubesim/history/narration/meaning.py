"""Extracts facts from one change to one object.

A Kubernetes Event is narrated only if it adds to what the change of its object shows. The kubelet reports a container's
termination only in the Pod status, so the cause of a Pod's failure is read from there.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from types import MappingProxyType
from typing import Any

import msgspec
from msgspec.structs import replace

from kubesim.api.conditions import condition, is_ready
from kubesim.api.meta import controller_of, field
from kubesim.api.selectors import without_go_selectors
from kubesim.api.services import CRON_JOB_SCHEDULED_TIMESTAMP, TERMINAL_PHASES, is_endpoint_ready
from kubesim.api.stored import Object
from kubesim.history.narration.events import Fact, Reason, Values, What, Why, name_of, quoted, reason, values
from kubesim.history.recording import Change, facts
from kubesim.sim import Cause

QUIET_KINDS = {"Lease", "ConfigMap", "ServiceAccount", "ControllerRevision"}
# Kinds whose conditions all carry information that no other line reports.
NARRATED_CONDITION_KINDS = {"Pod", "Job", "HorizontalPodAutoscaler"}
# A Deployment's intermediate progress and a healthy HPA's conditions. Other lines describe them better.
QUIET_REASONS = {
    "NewReplicaSetCreated", "ReplicaSetUpdated", "FoundNewReplicaSet",
    "ReadyForNewScale", "ValidMetricFound", "DesiredWithinRange", "SucceededRescale",
}  # fmt: skip
# The Pod facts that `_of_pod` reports. The reason why a Pod is unschedulable comes from its Event.
POD_FACTS = ("phase", "podready", "restarts", "condition:PodScheduled", "status.reason")


NARRATED_EVENTS = {"Pulled", "ProgressDeadlineExceeded", "SuccessfulRescale", "TriggeredScaleUp"}
# Warnings that only repeat what a Node's or a Pod's status says.
REPEATING_EVENTS = {"NodeNotReady", "BackOff"}
REPEATING_MESSAGES = {"Error: ErrImagePull", "Error: ImagePullBackOff"}
PULLED = re.compile(r'Successfully pulled image "(.+)" in (\S+) ')
PRESENT = re.compile(r'Container image "(.+)" already present')
GENERATED = re.compile(r'^\(combined from similar events\): |-[bcdfghjklmnpqrstvwxz2456789]{5}(?=")')
LONG_MESSAGE = 400
TEMPLATE_CONTAINERS = "spec.template.spec.containers"
UID = re.compile(r"\([0-9a-f]{8}-[0-9a-f-]{27}\)")
STARTING = ("ContainerCreating", "PodInitializing")
# Waiting reason -> what must have changed for the container to start.
STARTS_AFTER = {
    "CreateContainerConfigError": Why.CONFIGURATION_READ,
    "ErrImagePull": Why.PULL_SUCCEEDED,
    "ImagePullBackOff": Why.PULL_SUCCEEDED,
}
FAILED_PROBE = re.compile(r"Container (\S+) failed (liveness|startup) probe")
PROBED = re.compile(r"timer kubelet/(liveness|startup)-probe ")
BACK_OFF = re.compile(r"back-off (\S+) restarting")


class ProbeKill(msgspec.Struct, frozen=True):
    """The kubelet killed a container at `date` because a probe had failed."""

    probe: str
    date: str

    def explains(self, end: Object) -> bool:
        """Whether this kill caused the termination `end`. The container may also have exited by itself since."""
        return str(end.get("startedAt") or "") <= self.date <= str(end.get("finishedAt") or "")


ProbeKills = Mapping[str, ProbeKill]  # By container.
NO_KILLS: ProbeKills = MappingProxyType({})


def facts_of_change(change: Change, *, is_asked: bool = False, kills: ProbeKills = NO_KILLS) -> list[Fact]:
    """Extracts all facts from a change. Facts about system objects are quiet, unless a user command caused them.

    `kills` holds the Pod's containers that the kubelet has killed because of a probe.
    """
    kind = change.kind
    new = change.new
    quiet = kind in QUIET_KINDS or (new.namespace.startswith("kube-") and not is_asked)
    if kind == "Event":
        return [] if change.verb == "DELETED" else [_reported(change.object, quiet=quiet)]
    if change.verb == "DELETED":
        found = [Fact(What.GONE)]
    elif change.verb == "ADDED" or change.old is None:
        found = [_created(kind, change.object)]
    else:
        found = list(_differences(kind, change.old.object, change.object, kills))
    return [
        replace(fact, kind=kind, name=new.name, namespace=new.namespace, quiet=quiet or fact.quiet) for fact in found
    ]


def fallback_fact(change: Change) -> Fact:
    """Returns the fact that describes a change without narrated facts, for when it is the cause of another change."""
    about = Fact(What.STATUS_CHANGED, (), (), change.kind, change.new.name, change.new.namespace, quiet=True)
    if change.old is None:
        return about
    old = change.old.object
    new = change.object
    for part in ("spec", "data"):
        before = old.get(part) or {}
        after = new.get(part) or {}
        if not (isinstance(before, dict) and isinstance(after, dict)):  # In a custom resource.
            before = {part: before}
            after = {part: after}
        changed = [key for key in sorted({*before, *after}) if before.get(key) != after.get(key)]
        if changed[:1] == ["volumeName"]:
            return replace(about, what=What.VOLUME_ASSIGNED)
        if changed:
            return replace(about, what=What.FIELD_CHANGED, values=values(field=changed[0]))
    for part in ("labels", "annotations", "finalizers"):
        if old["metadata"].get(part) != new["metadata"].get(part):
            return replace(about, what=What.METADATA_CHANGED, values=values(field=part))
    if _phase(new) != _phase(old):
        return replace(about, what=What.PHASE_CHANGED, values=values(phase=_phase(new)))
    return about


def _created(kind: str, obj: Object) -> Fact:
    size = values(replicas=field(obj, "spec.replicas"))
    if kind == "Job" and (owner := controller_of(obj)) is not None and owner["kind"] == "CronJob":
        annotations = obj["metadata"].get("annotations") or {}
        if annotations.get("cronjob.kubernetes.io/instantiate") == "manual":  # `kubectl create job --from`.
            return Fact(What.CREATED)
        due = annotations.get(CRON_JOB_SCHEDULED_TIMESTAMP, "")
        return Fact(What.CREATED, why=reason(Why.SCHEDULE, name=owner["name"], time=due[11:16]))
    is_number = all(isinstance(value, int) for _, value in size)  # A custom resource can have any value there.
    return Fact(What.CREATED, details=size if is_number else (), quiet=kind == "EndpointSlice")


def _differences(kind: str, old: Object, new: Object, kills: ProbeKills) -> Iterator[Fact]:
    """Yields the facts of an update. The caller fills in the object's kind and name."""
    if kind == "Pod":
        yield from _of_pod(old, new, kills)
    elif field(new, TEMPLATE_CONTAINERS) and field(old, "spec.template") != new["spec"]["template"]:
        yield Fact(What.TEMPLATE_CHANGED, details=values(images=_images(old, new)))
    if kind == "PersistentVolumeClaim" and _phase(old) != _phase(new):
        yield Fact(What.PHASE_CHANGED, values(phase=_phase(new)))
    before = facts(kind, old)
    after = facts(kind, new)
    for fact in sorted({*before, *after}, key=lambda fact: (fact != "life", fact)):
        if before.get(fact) != after.get(fact):
            told = _fact(kind, fact, before.get(fact), after.get(fact), new)
            if told is not None:
                yield told
    if kind == "EndpointSlice" and (ready := _ready_endpoints(new)) != _ready_endpoints(old):
        yield Fact(What.ENDPOINTS_COUNTED, details=values(ready=ready))
    if kind in ("Deployment", "ReplicaSet") and (counts := _counts(new)) != _counts(old):
        yield Fact(What.PODS_COUNTED, details=counts, quiet=True)


def _fact(kind: str, fact: str, old: Any, new: Any, obj: Object) -> Fact | None:
    if fact == "life":
        seconds = obj["metadata"].get("deletionGracePeriodSeconds")
        return Fact(What.DELETED, details=values(seconds=seconds or None))
    if fact == "node":
        return Fact(What.POD_BOUND, details=values(node=new)) if new else None
    if kind == "Pod" and fact in POD_FACTS:
        return None
    if fact == "phase":
        return Fact(What.PHASE_CHANGED, values(phase=new))
    if fact == "spec.replicas":
        return Fact(What.SCALED, values(old=old, new=new)) if old is not None else None
    if fact.startswith("taint:"):
        key, effect = fact.removeprefix("taint:").rsplit(":", 1)
        return Fact(What.NODE_TAINTED if new else What.NODE_UNTAINTED, values(key=key, effect=effect))
    if fact == "unschedulable":
        return Fact(What.NODE_CORDONED if new else What.NODE_UNCORDONED)
    if fact.startswith("condition:"):
        return _condition(kind, fact.removeprefix("condition:"), old, new, obj)
    return Fact(What.VALUE_CHANGED, values(field=fact, value=str(new)), quiet=True)


def _condition(
    kind: str, type_: str, old: tuple[str, str] | None, new: tuple[str, str] | None, obj: Object
) -> Fact | None:
    """Returns the fact for a condition whose status or reason changed. A new message alone is ignored."""
    if new is None or (old is not None and old[0] == new[0]):
        return None
    status, _, cause = new[0].partition("/")
    if kind == "Node":  # When heartbeats stop, all conditions become Unknown; reporting Ready is enough.
        quiet = type_ != "Ready" and {status, (old or ("",))[0].partition("/")[0]} != {"True", "False"}
    else:
        quiet = type_ != "Progressing" and kind not in NARRATED_CONDITION_KINDS
    quiet |= cause == "NotScaledToZero" and old is None  # Every HPA gets this condition with its first scaling.
    why = condition(obj, type_).get("message", "") if kind in ("Node", "HorizontalPodAutoscaler") else ""
    return Fact(
        What.CONDITION_CHANGED,
        values(type=type_, status=status, reason=cause),
        quiet=quiet or cause in QUIET_REASONS,
        why=quoted(why.partition(". ")[0].strip("[].")),
    )


def _phase(obj: Object) -> str:
    return str(field(obj, "status.phase") or "")


def _counts(obj: Object) -> Values:
    """Summarizes a workload's replica counts."""
    wanted = (obj.get("spec") or {}).get("replicas", 0)
    status = obj.get("status") or {}
    made = status.get("replicas", 0)
    ready = status.get("readyReplicas", 0)
    if not wanted and not made:
        return values(is_empty=True)
    if made != wanted:
        return values(made=made, wanted=wanted)
    return values(ready=ready, wanted=wanted, are_made=True, are_ready=ready == wanted)


def _images(old: Object, new: Object) -> str:
    """The images that are new in the Pod template."""
    before = _template_images(old)
    return ", ".join(image for image in _template_images(new) if image not in before)


def _template_images(obj: Object) -> list[str]:
    containers = field(obj, TEMPLATE_CONTAINERS)  # A custom resource can have any value there.
    return [str(field(each, "image") or "") for each in containers] if isinstance(containers, list) else []


def _ready_endpoints(obj: Object) -> int:
    return sum(is_endpoint_ready(each) for each in obj.get("endpoints") or ())


def _reported(event: Object, *, quiet: bool) -> Fact:
    """Converts an Event to a fact. Only its first occurrence is narrated; repetitions are bookkeeping."""
    about = event.get("involvedObject") or {}
    given = str(event.get("reason"))
    message = str(event.get("message"))
    count = event.get("count") or (event.get("series") or {}).get("count") or 1
    warning = event.get("type") == "Warning"
    is_repeating = given in REPEATING_EVENTS or message in REPEATING_MESSAGES
    is_news = (warning or given in NARRATED_EVENTS) and not is_repeating and count == 1
    if found := PULLED.match(message):
        fact = Fact(What.IMAGE_PULLED, values(image=found[1]), values(duration=found[2]), once=f"image {found[1]}")
    elif found := PRESENT.match(message):
        fact = Fact(What.IMAGE_PRESENT, values(image=found[1]), once=f"image {found[1]}")
    else:
        details = values(message=without_go_selectors(UID.sub("", message)), count=count > 1 and count)
        # A controller generates a new name for each retry. Short messages are narrated each time, long ones once.
        gist = GENERATED.sub("", message) if len(message) > LONG_MESSAGE else message
        fact = Fact(What.REPORTED, values(reason=given), details, once=f"{given}: {gist}")
    kind = str(about.get("kind"))
    name = str(about.get("name"))
    namespace = str(about.get("namespace") or "")
    return replace(fact, kind=kind, name=name, namespace=namespace, quiet=quiet or not is_news, warning=warning)


def is_refused_probe(change: Change) -> bool:
    """Whether the change is an Event about a readiness probe whose connection was refused."""
    message = str(change.object.get("message")) if change.kind == "Event" else ""
    return message.startswith("Readiness probe failed: ") and message.endswith("connection refused")


def find_probe_kills(change: Change, causes: Iterable[Cause]) -> ProbeKills:
    """Finds the containers that were killed after a failed probe, from the causes or (on real nodes) the Event."""
    obj = change.object
    if change.kind == "Event":
        found = FAILED_PROBE.match(str(obj.get("message"))) if obj.get("reason") == "Killing" else None
        return {found[1]: ProbeKill(found[2], str(obj.get("lastTimestamp") or ""))} if found else NO_KILLS
    probe = next((found[1] for each in causes if isinstance(each, str) and (found := PROBED.match(each))), None)
    if probe is None or change.kind != "Pod" or change.old is None:
        return NO_KILLS
    known = [end for _, end in _ends(change.old.object)]
    return {name: ProbeKill(probe, str(end.get("finishedAt"))) for name, end in _ends(obj) if end not in known}


def has_terminated_container(change: Change) -> bool:
    """Whether the change is to a Pod with a terminated container, in its current or last state."""
    return change.kind == "Pod" and any(_ends(change.object))


def subject_of(change: Change) -> str:
    """The object that a change is about. For an Event, that is its involved object."""
    if change.kind != "Event" or change.verb == "DELETED":
        return name_of(change.kind, change.new.name, change.new.namespace)
    about = change.object.get("involvedObject") or {}
    return name_of(str(about.get("kind")), str(about.get("name")), str(about.get("namespace") or ""))


def _ends(obj: Object) -> Iterator[tuple[str, Object]]:
    for entry in _containers(obj):
        for state in (entry.get("lastState") or {}, entry.get("state") or {}):
            if end := state.get("terminated"):
                yield entry["name"], end


def _of_pod(old: Object, new: Object, kills: ProbeKills = NO_KILLS) -> Iterator[Fact]:
    """Yields the facts of a Pod update. The caller fills in the Pod's kind and name."""
    restarts = list(_restarts(old, new, kills))
    yield from _phase_and_readiness(old, new, kills, has_restarted=bool(restarts))
    yield from restarts
    yield from _waits(old, new, kills)


def _phase_and_readiness(old: Object, new: Object, kills: ProbeKills, *, has_restarted: bool) -> Iterator[Fact]:
    """Yields changes of phase and readiness, as one fact if they happen together."""
    was_ready = is_ready(old)
    is_now_ready = is_ready(new)
    phase = (new.get("status") or {}).get("phase", "")
    is_deleted = "deletionTimestamp" in new["metadata"]
    if phase != (old.get("status") or {}).get("phase", ""):
        if phase in TERMINAL_PHASES:
            codes = [(entry["state"].get("terminated") or {}).get("exitCode") for entry in _app_containers(new)]
            given = new["status"].get("reason")
            # The exit code is reported only if nothing else explains the termination.
            code = min(filter(None, codes), default=None) if is_deleted and not given else None
            why = () if is_deleted else _why_it_ended(old, new, kills)
            yield Fact(What.POD_ENDED, values(phase=phase, reason=given, code=code), why=why)
        else:
            waited = [STARTS_AFTER.get(_waiting(entry).get("reason", "")) for entry in _containers(old)]
            why = next((reason(each) for each in waited if each), ())
            yield Fact(What.PHASE_CHANGED, values(phase=phase, is_ready=is_now_ready and not was_ready), why=why)
    elif is_now_ready != was_ready and phase not in TERMINAL_PHASES and not (is_now_ready and has_restarted):
        why = () if is_now_ready else _exit_reasons(_newly_terminated(old, _containers(new)), kills)
        yield Fact(What.POD_READY if is_now_ready else What.POD_UNREADY, why=why)


def _why_it_ended(old: Object, new: Object, kills: ProbeKills) -> tuple[Reason, ...]:
    """Names the containers that failed, or else the last ones to exit. A sidecar's exit code never fails a Pod."""
    if new["status"].get("reason"):  # The kubelet has terminated or rejected the Pod.
        return quoted(str(new["status"].get("message", "")).partition(". ")[0].rstrip("."))
    failed: list[Object] = []
    if _phase(new) == "Failed":
        sidecars = [
            each["name"] for each in field(new, "spec.initContainers") or () if each.get("restartPolicy") == "Always"
        ]
        failed = [
            each
            for each in _containers(new)
            if field(each, "state.terminated.exitCode") and each["name"] not in sidecars
        ]
    return _exit_reasons(failed or _newly_terminated(old, _app_containers(new)), kills)


def _restarts(old: Object, new: Object, kills: ProbeKills) -> Iterator[Fact]:
    """Yields one fact for all containers that restarted together."""
    before = {entry["name"]: entry for entry in _containers(old)}
    became_ready = is_ready(new) and not is_ready(old)
    whys = list[Reason]()
    counts: dict[str, int] = {}
    for entry in _containers(new):
        was = before.get(entry["name"], {})
        if entry.get("restartCount", 0) <= was.get("restartCount", 0):
            continue
        counts[entry["name"]] = entry["restartCount"]
        back_off = BACK_OFF.search(_waiting(was).get("message", ""))
        end = (entry.get("lastState") or {}).get("terminated")
        had_completed = entry not in _app_containers(new) and field(was, "state.terminated.exitCode") == 0
        if back_off:
            whys += reason(Why.BACK_OFF_OVER, back_off=back_off[1])
        elif end and not had_completed:  # RestartAllContainers also reports a finished init container as killed.
            whys += termination_reasons(entry["name"], end, kills)
    if counts:
        name = max(counts, key=counts.__getitem__)
        is_ambiguous = any(entry.get("restartCount") for entry in _containers(new) if entry["name"] not in counts)
        given = values(count=counts[name], container=name if is_ambiguous else None, is_ready=became_ready)
        yield Fact(What.POD_RESTARTED, given, why=tuple(whys))


def _waits(old: Object, new: Object, kills: ProbeKills) -> Iterator[Fact]:
    """Yields new waiting reasons, such as CrashLoopBackOff, ErrImagePull and ImagePullBackOff."""
    before = {entry["name"]: entry for entry in _containers(old)}
    for entry in _containers(new):
        now = _waiting(entry).get("reason", "")
        was = _waiting(before.get(entry["name"], {})).get("reason", "")
        if (now, was) == ("ErrImagePull", "ImagePullBackOff"):
            yield Fact(What.POD_WAITS, values(reason=now, again=True), why=reason(Why.PULL_FAILED_AGAIN))
        elif now and now != was:
            back_off = BACK_OFF.search(_waiting(entry).get("message", ""))
            details = values(back_off=back_off and back_off[1])
            why = _why_it_waits(entry, kills)
            once = now if now == "ImagePullBackOff" else ""
            yield Fact(What.POD_WAITS, values(reason=now), details, quiet=now in STARTING, why=why, once=once)


def _why_it_waits(entry: Object, kills: ProbeKills) -> tuple[Reason, ...]:
    waiting = _waiting(entry)
    end = (entry.get("lastState") or {}).get("terminated")
    if waiting.get("reason") == "CrashLoopBackOff" and end:
        return termination_reasons(entry["name"], end, kills)
    if waiting.get("reason") in ("ErrImagePull", "ImagePullBackOff"):
        return reason(Why.PULL_FAILED)
    return quoted(str(waiting.get("message", "")))


def _newly_terminated(old: Object, entries: Iterable[Object]) -> list[Object]:
    before = [entry["name"] for entry in _containers(old) if field(entry, "state.terminated")]
    return [entry for entry in entries if field(entry, "state.terminated") and entry["name"] not in before]


def _exit_reasons(entries: Iterable[Object], kills: ProbeKills) -> tuple[Reason, ...]:
    return tuple(
        why for each in entries for why in termination_reasons(each["name"], each["state"]["terminated"], kills)
    )


def termination_reasons(name: str, end: Object, kills: ProbeKills) -> tuple[Reason, ...]:
    """Why a container terminated: it failed a probe, it was killed, or its process exited."""
    if name in kills and kills[name].explains(end):
        return reason(Why.PROBE_FAILED, name=name, probe=kills[name].probe)
    if end.get("reason") in ("OOMKilled", "RestartingAllContainers"):
        return reason(Why.CONTAINER_KILLED, name=name, reason=end["reason"], code=end.get("exitCode"))
    return reason(Why.CONTAINER_EXITED, name=name, code=end.get("exitCode"))


def _waiting(entry: Object) -> Object:
    found: Object = (entry.get("state") or {}).get("waiting") or {}
    return found


def _containers(obj: Object) -> list[Object]:
    """The statuses of all containers, including init containers and sidecars."""
    status = obj.get("status") or {}
    return [*(status.get("initContainerStatuses") or ()), *(status.get("containerStatuses") or ())]


def _app_containers(obj: Object) -> list[Object]:
    found: list[Object] = (obj.get("status") or {}).get("containerStatuses") or []
    return found
