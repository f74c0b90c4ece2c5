"""The status manager: writes Pod statuses to the API server one at a time, and deletes terminated Pods.

Each status is sent as a strategic merge patch with only the changed fields. When a Pod that is being deleted has been
cleaned up, the kubelet deletes its object, with a grace period of 0 and its UID as a precondition.

Failed requests are retried every 10 s. The same timer restores a status that another component has overwritten: the
node lifecycle controller marks Pods as not ready when their node stops sending heartbeats.

Upstream: pkg/kubelet/status/status_manager.go.
"""

import asyncio
from functools import cache
from typing import Any

from kubesim.api.errors import ApiError, ConflictError, InvalidError, NotFoundError, TransportError
from kubesim.api.resources import PODS
from kubesim.api.types import struct
from kubesim.client.client import Client
from kubesim.kubelet.pod_state import PodState, Stage
from kubesim.kubelet.status.pod_status import (
    DISRUPTION_TARGET,
    OWNED_CONDITIONS,
    TERMINAL,
    TERMINATION_BY_KUBELET,
    with_phase_of,
)
from kubesim.sim import CAUSES, Cause, Simulation, Tasks

SYNC_PERIOD_SECONDS = 10.0


class StatusManager:
    """Sends the statuses of one kubelet's Pods, in the order in which they changed."""

    def __init__(self, sim: Simulation, client: Client, tasks: Tasks) -> None:
        self._sim = sim
        self._client = client
        self._tasks = tasks
        self._waiting: dict[PodState, tuple[Cause, ...]] = {}
        self._failed: dict[PodState, tuple[Cause, ...]] = {}  # To be retried by the timer.
        self._sent: dict[PodState, dict[str, Any]] = {}  # The last status known to be in the API.
        self._unconfirmed: set[PodState] = set()  # Their last patch has no response, but may have taken effect.
        self._task: asyncio.Task[None] | None = None
        self._retry: asyncio.TimerHandle | None = None

    def track(self, pod: PodState) -> None:
        """Records the status in the API of a Pod that is new on this node."""
        self._sent[pod] = pod.status

    def track_mirror(self, pod: PodState) -> None:
        """Sends a static Pod's status to its new mirror Pod."""
        assert pod.mirror is not None, "the caller has set the mirror Pod"
        self._sent[pod] = pod.mirror.object.get("status") or {}
        self.push(pod)

    def set_pod_status(self, pod: PodState, status: dict[str, Any]) -> None:
        """Sets the Pod's status and queues it for sending."""
        pod.status = status
        self.push(pod)

    def push(self, pod: PodState) -> None:
        """Queues the Pod: its status is sent if necessary, and its object deleted once it has terminated."""
        self._failed.pop(pod, None)
        self._waiting[pod] = CAUSES.get()
        self._start()

    def reconcile(self, pod: PodState) -> None:
        """Schedules the status to be sent again if another component has overwritten the Ready condition."""
        if pod.stage is not Stage.SYNC or pod in self._waiting:
            return
        api_pod = pod.mirror or pod.stored
        if readiness(api_pod.object.get("status") or {}) != readiness(pod.status):
            self._failed.setdefault(pod, (api_pod.revision,))
            self._retry_later()

    async def flush(self) -> None:
        """Waits until all queued statuses were sent or have failed."""
        while self._task is not None:
            task = self._task
            await asyncio.shield(task)

    def forget(self, pod: PodState) -> None:
        """Drops a Pod whose object was deleted."""
        self._waiting.pop(pod, None)
        self._failed.pop(pod, None)
        self._sent.pop(pod, None)
        self._unconfirmed.discard(pod)

    def stop(self) -> None:
        """Cancels the retries."""
        if self._retry is not None:
            self._retry.cancel()

    async def _sync_batch(self) -> None:
        try:
            while self._waiting:
                pod = next(iter(self._waiting))
                causes = self._waiting.pop(pod)
                CAUSES.set(causes)
                if not await self._sync_pod(pod):
                    self._failed.setdefault(pod, causes)
        finally:
            self._task = None
        self._retry_later()

    def _retry_later(self) -> None:
        if self._failed and self._retry is None:
            self._retry = self._sim.loop.call_later(SYNC_PERIOD_SECONDS, self._try_again)

    def _start(self) -> None:
        if self._task is None and self._waiting:
            self._task = self._tasks.spawn(self._sync_batch(), "status")

    def _try_again(self) -> None:
        self._retry = None
        for pod in self._failed:
            stored = (pod.mirror or pod.stored).object.get("status") or {}
            if readiness(stored) != readiness(pod.status):
                self._sent[pod] = stored
        self._waiting = self._failed | self._waiting
        self._failed = {}
        self._start()

    async def _sync_pod(self, pod: PodState) -> bool:
        """Sends one Pod's status, and deletes the Pod if it has terminated. Returns False if a retry is needed."""
        sent = self._sent.get(pod)
        if sent is None or pod.gone or (pod.is_static and pod.mirror is None):
            return True
        status = pod.status
        is_final = pod.stage is Stage.FINISHED  # The Pod may finish while an earlier status is on its way.
        try:
            if status is not sent or pod in self._unconfirmed:
                await self._patch(pod, sent, status)
                if pod in self._sent:
                    self._sent[pod] = status
            if is_final and pod.deleting and not pod.gone:
                await self._client.delete(
                    PODS, pod.stored.name, pod.stored.namespace, grace_period_seconds=0, uid=pod.uid
                )
        except NotFoundError, ConflictError:
            return True  # The Pod was deleted, or replaced by another with the same name.
        except (ApiError, TransportError) as error:
            if is_uid_mismatch(error):
                return True
            self._sim.trace.emit("pod_status_failed", pod=pod.stored.key, error=str(error))
            return False
        return True

    async def _patch(self, pod: PodState, old: dict[str, Any], new: dict[str, Any]) -> None:
        is_read = pod in self._unconfirmed
        if is_read:  # Upstream reads the Pod before every patch.
            current = await self._client.get(PODS, pod.stored.name, pod.stored.namespace)
            old = current.object.get("status") or {}
            if old.get("phase") in TERMINAL and old["phase"] != new["phase"] and not pod.is_static:
                new = with_phase_of(new, old)  # Another component has ended the Pod. Upstream checks only its cache.
        else:
            self._unconfirmed.add(pod)
        changes = status_patch(old, new)
        if changes:
            api_pod = pod.mirror or pod.stored
            patch = {"metadata": {"uid": api_pod.uid}, "status": changes}
            await self._client.patch(PODS, pod.stored.name, patch, pod.stored.namespace, subresource="status")
        elif not is_read:  # No watch event will follow that could show an overwritten condition.
            self.reconcile(pod)
        self._unconfirmed.discard(pod)


def is_uid_mismatch(error: Exception) -> bool:
    """Whether a patch was rejected because its Pod has been replaced by another with the same name."""
    causes = (error.details or {}).get("causes", ()) if isinstance(error, InvalidError) else ()
    return any(cause.get("field") == "metadata.uid" for cause in causes)


def readiness(status: dict[str, Any]) -> str:
    """The status of the Ready condition, or ""."""
    for condition in status.get("conditions") or ():
        if condition["type"] == "Ready":
            return str(condition["status"])
    return ""


@cache
def merge_keys() -> dict[str, str]:
    """The merge key of each list in a Pod's status that is merged. Other lists are replaced."""
    return {field.json: field.options["merge"] for field in struct("core.v1.PodStatus") if "merge" in field.options}


def status_patch(old: dict[str, Any], new: dict[str, Any]) -> dict[str, Any]:
    """The strategic merge patch from one status to another, or {} if they are equal."""
    changes: dict[str, Any] = {name: None for name in old if name not in new}
    for name, value in new.items():
        before = old.get(name)
        if value == before and name in old:
            continue
        key = merge_keys().get(name)
        if key is None:
            changes[name] = value
            continue
        known = {item[key]: item for item in before or ()}
        items = _merge_items(value, known, key)
        if name == "conditions":  # Never write conditions that other components own.
            items = [item for item in items if is_kubelet_owned(item)]
        if items:
            changes[name] = items
            if len(value) > 1:  # A single item needs no order.
                changes[f"$setElementOrder/{name}"] = [{key: item[key]} for item in value]
    return changes


def is_kubelet_owned(condition: dict[str, Any]) -> bool:
    """Whether the kubelet owns a condition. It owns DisruptionTarget only with the reason TerminationByKubelet."""
    kind = condition["type"]
    return kind in OWNED_CONDITIONS or (kind == DISRUPTION_TARGET and condition.get("reason") == TERMINATION_BY_KUBELET)


def _merge_items(value: list[dict[str, Any]], known: dict[str, dict[str, Any]], key: str) -> list[dict[str, Any]]:
    """The new and changed items, with null for removed fields, and delete directives for removed items."""
    items: list[dict[str, Any]] = []
    for item in value:
        old = known.pop(item[key], None)
        if old is None:
            items.append(item)
        elif old != item:
            changed = {name: part for name, part in item.items() if old.get(name) != part}
            items.append({name: None for name in old if name not in item} | changed | {key: item[key]})
    return items + [{"$patch": "delete", key: gone} for gone in known]
