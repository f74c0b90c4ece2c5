"""The ownership tree: each workload with its owner, its desired number of Pods, and the Pods that it really has."""

from collections import Counter, defaultdict
from collections.abc import Iterator

import msgspec

from kubesim.api.conditions import condition, is_active, is_ready
from kubesim.api.stored import Object
from kubesim.controllers.deployment.plan import resolve_limits
from kubesim.phrases import pluralize
from kubesim.presentation.picture.entries import owner_of
from kubesim.presentation.picture.revisions import revision_number

AUTOSCALER = "HorizontalPodAutoscaler"
KINDS = ("Deployment", "ReplicaSet", "ReplicationController", "StatefulSet", "DaemonSet", "Job", "CronJob", AUTOSCALER)


class Owner(msgspec.Struct, frozen=True, omit_defaults=True, tag=True):
    """A workload in the tree. The counts are of Pods, not from its status, which can lag behind."""

    parent: str = ""  # Its owner.
    target: str = ""  # The workload that an autoscaler scales.
    counts: str = ""  # `6 desired, 5 actual, 2 ready`
    note: str = ""  # Its image, limits or schedule.
    revision: int = 0
    missing: int = 0  # The Pods that it still has to create itself.


class OwnershipTree:
    """Follows workloads and Pods. Its methods return the keys of the workloads whose entries may have changed."""

    def __init__(self) -> None:
        self._workloads: dict[str, Object] = {}
        self._pods: dict[str, tuple[str, Counter[str]]] = {}  # Each Pod's owner, and what the Pod counts as.
        self._own: dict[str, Counter[str]] = defaultdict(Counter)  # The counts of each owner's Pods.
        self._children: dict[str, dict[str, None]] = defaultdict(dict)  # Ordered sets of workloads.

    def update_workload(self, key: str, obj: Object | None) -> list[str]:
        """Processes a change to a workload."""
        old = self._workloads.pop(key, None)
        parents = [owner_of(each) for each in (old, obj) if each is not None]
        if old is not None:
            self._children[parents[0]].pop(key)
            _drop_if_empty(self._children, parents[0])
        if obj is not None:
            self._workloads[key] = obj
            self._children[parents[-1]][key] = None
        return [key, *filter(None, parents)]

    def update_pod(self, key: str, pod: Object | None) -> Iterator[str]:
        """Processes a change to a Pod."""
        old = self._pods.pop(key, None)
        new = None if pod is None else (owner_of(pod), _counts_of(pod))
        if new is not None:
            self._pods[key] = new
        if new == old:
            return
        if new is not None:
            self._own[new[0]] += new[1]
        if old is not None:
            self._own[old[0]] -= old[1]
        for owner, _ in filter(None, (old, new)):
            _drop_if_empty(self._own, owner)
            if owner in self._workloads:
                yield from filter(None, (owner, owner_of(self._workloads[owner])))

    def entry(self, key: str) -> Owner | None:
        """Returns the entry of a workload; None if it does not exist."""
        obj = self._workloads.get(key)
        if obj is None:
            return None
        kind = key.partition(" ")[0]
        if kind == AUTOSCALER:
            return _autoscaler(obj)
        spec = obj.get("spec") or {}
        status = obj.get("status") or {}
        if kind == "CronJob":
            policy = "suspended" if spec.get("suspend") else f"concurrencyPolicy {spec.get('concurrencyPolicy')}"
            schedule = f"{spec.get('schedule')}, {policy}"
            return Owner(owner_of(obj), counts=f"{len(status.get('active') or ())} active", note=schedule)
        pods = sum((self._own.get(each, Counter()) for each in (key, *self._children.get(key, ()))), Counter[str]())
        if kind == "Job":
            return _job(obj, pods["active"])
        desired = status.get("desiredNumberScheduled", 0) if kind == "DaemonSet" else spec.get("replicas", 1)
        counts = f"{desired} desired, {pods['active']} actual, {pods['ready']} ready"
        if kind == "Deployment":
            return Owner(owner_of(obj), counts=counts, note=_strategy(spec))
        missing = max(0, desired - pods["active"])
        return Owner(owner_of(obj), counts=counts, note=_image(spec), revision=revision_number(obj), missing=missing)


def _drop_if_empty(table: dict[str, Counter[str]] | dict[str, dict[str, None]], key: str) -> None:
    if not table.get(key):
        table.pop(key, None)


def _counts_of(pod: Object) -> Counter[str]:
    if not is_active(pod):
        return Counter()
    return Counter(("active", "ready") if is_ready(pod) else ("active",))


def _image(spec: Object) -> str:
    containers = ((spec.get("template") or {}).get("spec") or {}).get("containers") or [{}]
    return str(containers[0].get("image", "")).rpartition("/")[2]


def _strategy(spec: Object) -> str:
    if spec.get("paused"):
        return "paused"
    rolling = (spec.get("strategy") or {}).get("rollingUpdate")
    if not rolling:
        return str((spec.get("strategy") or {}).get("type", ""))
    limits = resolve_limits(spec.get("replicas", 1), rolling.get("maxSurge"), rolling.get("maxUnavailable"))
    surge = f"maxSurge {limits.max_surge}: at most {pluralize(limits.total_max, 'Pod')}"
    return f"{surge}\nmaxUnavailable {limits.max_unavailable}: at least {limits.available_min} available"


def _job(job: Object, active: int) -> Owner:
    spec = job.get("spec") or {}
    status = job.get("status") or {}
    desired = f" of {spec['completions']}" if "completions" in spec else ""
    counts = f"{status.get('succeeded', 0)}{desired} succeeded, {active} active"
    if failed := status.get("failed"):
        counts += f", {failed} failed"
    outcomes = (name for name in ("Complete", "Failed", "Suspended") if condition(job, name).get("status") == "True")
    limits = f"parallelism {spec.get('parallelism', 1)}, backoffLimit {spec.get('backoffLimit', 6)}"
    return Owner(owner_of(job), counts=counts, note=next(outcomes, limits))


def _autoscaler(autoscaler: Object) -> Owner:
    spec = autoscaler.get("spec") or {}
    status = autoscaler.get("status") or {}
    reference = spec.get("scaleTargetRef") or {}
    target = f"{reference.get('kind')} {autoscaler['metadata'].get('namespace')}/{reference.get('name')}"
    counts = f"{status.get('desiredReplicas', 0)} desired, {status.get('currentReplicas', 0)} current"
    return Owner(target=target, counts=counts, note=f"min {spec.get('minReplicas', 1)}, max {spec.get('maxReplicas')}")
