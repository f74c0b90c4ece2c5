"""Explains why a workload has not reached its desired state: not scaled, not rolled out, or not complete."""

from __future__ import annotations

from collections.abc import Iterator

from kubesim.api.meta import controller_of
from kubesim.api.stored import Object, Stored
from kubesim.history.narration.words import (
    number,
)
from kubesim.history.recording import condition
from kubesim.history.why.past import History
from kubesim.history.why.pod import last_warning, pod_troubles, process_trouble

PODS_TOLD_MAX = 3


def workload_now(obj: Object) -> str:
    """`has 3 of 4 Pods ready`."""
    status = obj.get("status") or {}
    if obj["kind"] == "DaemonSet":
        return f"has {status.get('numberReady', 0)} of {status.get('desiredNumberScheduled', 0)} Pods ready"
    wanted = (obj.get("spec") or {}).get("replicas", 1)
    updated = status.get("updatedReplicas", 0)
    has_old = obj["kind"] == "Deployment" and status.get("replicas", 0) > updated < wanted
    old = f"; {updated} of {wanted} {'is' if updated == 1 else 'are'} up to date" if has_old else ""
    return f"has {status.get('readyReplicas', 0)} of {number(wanted, 'Pod')} ready{old}"


def workload_troubles(past: History, obj: Object) -> Iterator[str]:
    """What keeps a Deployment, ReplicaSet, StatefulSet or DaemonSet from its desired state."""
    spec = obj.get("spec") or {}
    status = obj.get("status") or {}
    metadata = obj["metadata"]
    is_unseen = status.get("observedGeneration", 0) < metadata.get("generation", 0)
    pods = pods_of(past, obj)
    is_short = isinstance(spec.get("replicas"), int) and len(pods) != spec["replicas"]
    if (is_unseen or is_short) and (trouble := process_trouble(past, "controller-manager", "the controller-manager")):
        yield f"It is not being reconciled because {trouble}."
    elif is_unseen:
        yield "Its controller has not observed its latest change yet; is the controller-manager running?"
    if spec.get("paused"):
        yield "Template changes are not rolled out while spec.paused is true; run `kubectl rollout resume`."
    progress = condition(obj, "Progressing")
    if progress.get("status") == "False":
        yield f"Its rollout is stuck ({progress.get('reason')}): {str(progress.get('message', '')).rstrip('.')}."
    if obj["kind"] == "DaemonSet" and not status.get("desiredNumberScheduled"):
        yield "No node is eligible: its node selector, affinity or missing tolerations exclude all of them."
    yield from creation_failures(past, obj)
    yield from autoscalers_of(past, obj)
    yield from unready_pods(past, pods)
    waiting = [pod.name for pod in pods if condition(pod.object, "Ready").get("status") != "True"]
    is_in_order = obj["kind"] == "StatefulSet" and spec.get("podManagementPolicy") != "Parallel"
    if is_in_order and waiting and len(pods) < spec["replicas"]:
        yield f"Its next Pod is created only when {waiting[0]} is ready (podManagementPolicy OrderedReady)."


def creation_failures(past: History, obj: Object) -> Iterator[str]:
    """Explains why Pods cannot be created: a ResourceQuota, an admission plugin or a missing ServiceAccount."""
    for each in [obj, *(owned.object for owned in owned_by(past, "ReplicaSet", obj))]:
        made = len(owned_by(past, "Pod", each))
        wanted = (each.get("spec") or {}).get("replicas")
        failure = condition(each, "ReplicaFailure")
        if failure.get("status") == "True":
            yield f"{each['kind']} {each['metadata']['name']} cannot create Pods: {failure.get('message')}."
            return
        if isinstance(wanted, int) and made < wanted and "FailedCreate" in (told := last_warning(past, each)):
            yield f"{each['kind']} {each['metadata']['name']} cannot create Pods: {told}."
            return


def unready_pods(past: History, pods: list[Stored]) -> Iterator[str]:
    """Reports the Pods that are not ready, grouped by reason."""
    reasons: dict[str, list[str]] = {}
    for pod in pods:
        for sentence in pod_troubles(past, pod.object):
            reasons.setdefault(sentence, []).append(pod.name)
    for sentence, names in list(reasons.items())[:PODS_TOLD_MAX]:
        others = f" (and {number(len(names) - 1, 'other')})" if len(names) > 1 else ""
        yield f"Pod {names[0]}{others}: {sentence[0].lower()}{sentence[1:]}"


def job_now(obj: Object) -> str:
    """Describes a Job's state, such as `is Complete`, or its progress."""
    status = obj.get("status") or {}
    spec = obj.get("spec") or {}
    for type_ in ("Complete", "Failed", "Suspended"):
        if condition(obj, type_).get("status") == "True":
            return f"is {type_}"
    wanted = spec.get("completions") or spec.get("parallelism", 1)
    active = number(status.get("active", 0), "Pod")
    failed = f", {status['failed']} failed" if status.get("failed") else ""
    return f"has {status.get('succeeded', 0)} of {number(wanted, 'completion')}; {active} active{failed}"


def job_troubles(past: History, obj: Object) -> Iterator[str]:
    """Explains why a Job has not completed."""
    spec = obj.get("spec") or {}
    failed = condition(obj, "Failed")
    if failed.get("status") == "True":
        yield f"It has failed ({failed.get('reason')}): {str(failed.get('message', '')).rstrip('.')}."
        return
    if condition(obj, "Complete").get("status") == "True":
        return
    if spec.get("suspend"):
        yield "It creates no Pods while spec.suspend is true."
        return
    if spec.get("parallelism") == 0:
        yield "It creates no Pods because its parallelism is 0."
    pods = pods_of(past, obj)
    yield from unready_pods(past, pods)
    if running := [pod.name for pod in pods if (pod.object.get("status") or {}).get("phase") == "Running"]:
        yield f"It finishes when its Pods have terminated, and {running[0]} is still running."
    elif failures := (obj.get("status") or {}).get("failed", 0):
        yield from last_pod_failure(pods)
        yield (
            f"{number(failures, 'Pod')} failed; the Job fails after {spec.get('backoffLimit', 6)} retries "
            "(backoffLimit)."
        )
    if warning := last_warning(past, obj):
        yield f"Its latest warning: {warning}."


def last_pod_failure(pods: list[Stored]) -> Iterator[str]:
    """How the last Pod failed."""
    for pod in reversed(pods):
        for entry in (pod.object.get("status") or {}).get("containerStatuses") or ():
            if code := ((entry.get("state") or {}).get("terminated") or {}).get("exitCode"):
                yield f"Pod {pod.name} failed: its container {entry['name']} exited with code {code}."
                return


def pods_of(past: History, obj: Object) -> list[Stored]:
    """The Pods of a workload, also those of its ReplicaSets."""
    sets = [each.object for each in owned_by(past, "ReplicaSet", obj)]
    return [pod for each in [obj, *sets] for pod in owned_by(past, "Pod", each)]


def owned_by(past: History, kind: str, owner: Object) -> list[Stored]:
    """The existing objects of a kind that `owner` controls."""
    uid = owner["metadata"].get("uid")
    return [
        each for each in past.living(kind, naming=uid or "") if (controller_of(each.object) or {}).get("uid") == uid
    ]


TOLERANCE = 0.1
HEALTHY_CONDITIONS = {("AbleToScale", "True"), ("ScalingActive", "True"), ("ScalingLimited", "False")}


def autoscaler_now(autoscaler: Object) -> str:
    """`keeps Deployment web at 2 replicas (1 to 5 are allowed)`."""
    spec = autoscaler.get("spec") or {}
    status = autoscaler.get("status") or {}
    target = spec["scaleTargetRef"]
    now = status.get("desiredReplicas") or status.get("currentReplicas", 0)
    allowed = f"{spec.get('minReplicas', 1)} to {spec['maxReplicas']} are allowed"
    return f"keeps {target['kind']} {target['name']} at {now} replica{'s' * (now != 1)} ({allowed})"


def autoscaler_troubles(_: History, autoscaler: Object) -> Iterator[str]:
    """Explains why an HPA does not scale: an unhealthy condition, or its utilization relative to the target."""
    status = autoscaler.get("status") or {}
    bad = [each for each in status.get("conditions") or () if (each["type"], each["status"]) not in HEALTHY_CONDITIONS]
    for each in bad:
        yield f"It does not scale: {each.get('message', each.get('reason', '')).rstrip('.')}."
    if not bad:
        yield from describe_utilization(autoscaler)


def describe_utilization(autoscaler: Object) -> Iterator[str]:
    """Compares the current utilization with its target."""
    wanted = {
        each["resource"]["name"]: each["resource"]["target"].get("averageUtilization")
        for each in autoscaler["spec"].get("metrics") or ()
        if each.get("type") == "Resource"
    }
    for each in (autoscaler.get("status") or {}).get("currentMetrics") or ():
        found = each.get("resource") or {}
        now = (found.get("current") or {}).get("averageUtilization")
        target = wanted.get(found.get("name", ""))
        if now is not None and target:
            is_near = abs(now / target - 1) <= TOLERANCE
            reason = ", which is within the 10 % tolerance" if is_near else ""
            yield f"Its Pods use {now} % of their {found['name']} requests; the target is {target} %{reason}."


def autoscalers_of(past: History, obj: Object) -> Iterator[str]:
    """Explains why the HPAs that target a workload do not scale it."""
    metadata = obj["metadata"]
    for each in past.living("HorizontalPodAutoscaler"):
        target = each.object["spec"]["scaleTargetRef"]
        if each.namespace == metadata.get("namespace") and (target["kind"], target["name"]) == (
            obj["kind"], metadata["name"],
        ):  # fmt: skip
            for sentence in autoscaler_troubles(past, each.object):
                yield f"HorizontalPodAutoscaler {each.name}: {sentence[0].lower()}{sentence[1:]}"
