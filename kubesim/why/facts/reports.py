"""Quotes the problems that an object's status and Events state.

They are the only source for real clusters and older recordings, which have no decisions. For an imported cluster they
come first, because a dry run lacks its webhooks, registries and volumes.
"""

import re
from collections.abc import Iterator
from itertools import takewhile

from kubesim.api.conditions import condition, is_ready
from kubesim.api.meta import field
from kubesim.api.stored import Object, Stored
from kubesim.history.decision_text import short_name
from kubesim.history.narration.meaning import STARTING, termination_reasons
from kubesim.history.narration.words import describe_reasons
from kubesim.sim import subject_name
from kubesim.why.decisions.standing import is_unobserved
from kubesim.why.past.history import History
from kubesim.why.root_cause import NAME, RootCause
from kubesim.why.statement import Statement, age

# These conditions report a problem if they are True. The last three are usual in custom resources.
PROBLEM_CONDITIONS = (
    "Failed", "ReplicaFailure", "ScalingLimited", "DisruptionTarget", "Suspended", "Degraded", "Stalled", "Error",
)  # fmt: skip
NEUTRAL_CONDITIONS = ("ScaledToZero", "Unused")  # Neither status is a problem.
# These conditions only say that Pods or containers are not ready.
RESTATING_CONDITIONS = {"Deployment": ("Available", "Progressing"), "Pod": ("Ready", "Initialized", "ContainersReady")}
RESTATING_EVENTS = ("Back-off ", "Error: ErrImagePull", "Error: ImagePullBackOff")  # The start of their messages.
SETUP_EVENTS = ("FailedMount", "FailedAttachVolume", "FailedMapVolume", "FailedCreatePodSandBox", "NetworkNotReady")
PULL_FAILURES = ("ErrImagePull", "ImagePullBackOff")
MISSING_SOURCE = re.compile(r'((?:secret|configmap) ".*") not found')


class Report(Statement, frozen=True):
    """A quotation that names a cause."""


def reports(past: History, stored: Stored) -> list[Statement]:
    """Quotes the problems that an object's status and its latest Warning Event state, the most specific first."""
    obj = stored.object
    if obj["kind"] == "Pod" and (is_ready(obj) or field(obj, "status.phase") == "Succeeded"):
        return []
    found = list(_container_reports(past, stored) if obj["kind"] == "Pod" else ()) or list(_condition_reports(stored))
    is_pending = isinstance(obj.get("status"), dict) and obj["status"].get("phase") == "Pending"
    if found or is_pending or obj["kind"] == "Pod" or lacks_pods(obj) or _lacks_address(obj):
        found += _event_report(past, stored, [each.text for each in found])
    if is_unobserved(obj):
        name = short_name(subject_name(stored))
        found.append(Statement(f"The controller of {name} has not processed its latest spec yet."))
    return sorted(found, key=lambda each: not isinstance(each, Report))


def reports_first(reasons: list[Statement]) -> list[Statement]:
    """Moves the first reported cause, and the facts that follow it, before the decisions that lead to it."""
    first = next((place for place, each in enumerate(reasons) if isinstance(each, Report)), len(reasons))
    moved = list(takewhile(lambda each: each.decision is None, reasons[first:]))
    return [*moved, *reasons[:first], *reasons[first + len(moved) :]]


def lacks_pods(obj: Object) -> bool:
    """Whether a workload has fewer ready or up-to-date Pods than it needs."""
    spec = obj.get("spec") or {}
    status = obj.get("status") or {}
    if obj["kind"] == "DaemonSet":
        return bool(status.get("numberReady", 0) < status.get("desiredNumberScheduled", 0))
    if obj["kind"] == "Job":
        succeeded = status.get("succeeded", 0) + len(field(status, "uncountedTerminatedPods.succeeded") or ())
        is_done = succeeded >= (spec.get("completions") or 1) or status.get("completionTime")
        return not (spec.get("suspend") or status.get("active") or is_done)
    if obj["kind"] not in ("Deployment", "StatefulSet", "ReplicaSet", "ReplicationController"):
        return False
    desired = spec.get("replicas", 1)
    is_rolling = obj["kind"] == "Deployment" and not spec.get("paused") and status.get("updatedReplicas", 0) < desired
    return bool(status.get("readyReplicas", 0) < desired or is_rolling)


def _lacks_address(obj: Object) -> bool:
    needs_one = obj["kind"] == "Ingress" or (obj["kind"] == "Service" and field(obj, "spec.type") == "LoadBalancer")
    return needs_one and not field(obj, "status.loadBalancer.ingress")


def _condition_reports(stored: Stored) -> Iterator[Statement]:
    kind = stored.object["kind"]
    status = stored.object.get("status")
    entries = status.get("conditions") if isinstance(status, dict) else None
    for entry in entries if isinstance(entries, list) else ():
        if isinstance(entry, dict) and entry.get("message") and _is_problem(kind, entry):
            state = f"{entry.get('type')}={entry.get('status')} ({entry.get('reason', 'no reason')})"
            text = f"{kind} {stored.name} has the condition {state}: {str(entry['message']).rstrip('.')}."
            is_vague = entry.get("type") in RESTATING_CONDITIONS.get(kind, ()) and "Error" not in state
            yield Statement(text) if is_vague else Report(text)


def _is_problem(kind: str, entry: Object) -> bool:
    type_ = entry.get("type")
    if type_ in NEUTRAL_CONDITIONS:
        return False
    if kind == "Pod" and type_ == "ContainersReady":
        return False  # Ready has the same message.
    is_true = entry.get("status") == "True"
    is_node_problem = kind == "Node" and not str(type_).endswith(("Ready", "EtcdIsVoter"))  # As on EKS and k3s.
    is_negative = type_ in PROBLEM_CONDITIONS or kind == "Namespace" or is_node_problem
    return is_true == is_negative


def container_statuses(pod: Object) -> list[Object]:
    """The statuses of a Pod's init containers and containers."""
    return [*(field(pod, "status.initContainerStatuses") or ()), *(field(pod, "status.containerStatuses") or ())]


def _container_reports(past: History, pod: Stored) -> Iterator[Statement]:
    if message := field(pod.object, "status.message"):
        yield Report(f"The status of Pod {pod.name} says: {message.strip().rstrip('.')}.")
    for entry in container_statuses(pod.object):
        waiting = field(entry, "state.waiting") or {}
        reason = waiting.get("reason", STARTING[0])
        if reason not in STARTING:
            message = f": {waiting['message'].rstrip('.')}" if waiting.get("message") else ""
            text = f"Container {entry['name']} of Pod {pod.name} is waiting with the reason {reason}{message}."
            is_vague = reason.endswith("BackOff") and "ErrImagePull" not in message
            root = _waiting_root(entry, reason, waiting.get("message", ""))
            yield Statement(text, root=root) if is_vague else Report(text, root=root)
        end = field(entry, "state.terminated") or (waiting and field(entry, "lastState.terminated"))
        if end and (end.get("exitCode") or reason == "CrashLoopBackOff"):
            reasons = termination_reasons(entry["name"], end, past.kills(subject_name(pod), 0))
            text = f"In Pod {pod.name}, {describe_reasons(reasons).removeprefix('its ')}."
            yield Statement(text) if reason in PULL_FAILURES else Report(text)


def _waiting_root(container: Object, reason: str, message: str) -> RootCause | None:
    """The cause of a waiting container that other workloads can share."""
    if reason in PULL_FAILURES:
        return RootCause(f"Image {container.get('image')}", "pull")
    if reason == "CreateContainerConfigError" and (missing := MISSING_SOURCE.fullmatch(message)):
        return RootCause(missing[1], NAME)
    return None


def _event_report(past: History, stored: Stored, known: list[str]) -> Iterator[Statement]:
    """Quotes the latest Event that still applies, unless the status has the same message."""
    name = subject_name(stored)
    for write in past.events(name):
        event = write.change.object
        message = str(event.get("message", "")).strip().rstrip(".")
        if (field(event, "involvedObject.uid") or stored.uid) != stored.uid:
            continue
        if stored.object["kind"] == "Pod" and not _applies_to_pod(event, message, stored.object):
            continue
        # A pending PVC has only Normal Events. For other kinds, one means that the last failure is over.
        is_relevant = event.get("type") == "Warning" or stored.object["kind"] == "PersistentVolumeClaim"
        if is_relevant and not any(message in text for text in known):
            when = "" if write.change.initial else f", {age(write.time_ns, past.now_ns)},"
            subject = f"The latest {event.get('type')} Event of {short_name(name)}{when}"
            yield Report(f"{subject} is {event.get('reason')}: {message}.")
        return


def _applies_to_pod(event: Object, message: str, pod: Object) -> bool:
    """Whether a Warning names a cause, in a step of the Pod's start that has not succeeded since."""
    statuses = container_statuses(pod)
    waiting = [field(each, "state.waiting.reason") for each in statuses]
    if event.get("type") != "Warning" or message.startswith(RESTATING_EVENTS):
        return False
    if event.get("reason") == "FailedScheduling":
        return not field(pod, "spec.nodeName") and not condition(pod, "PodScheduled").get("message")
    if event.get("reason") in SETUP_EVENTS:
        return all(reason in STARTING for reason in waiting)
    return not message.startswith("Failed to pull") or any(reason in PULL_FAILURES for reason in waiting)
