"""Compares the Pods before and after a change, and matches each replacement with the Pod that it replaces."""

from collections.abc import Iterator

import msgspec

from kubesim.api.conditions import condition, is_ready
from kubesim.api.meta import controller_of, field
from kubesim.api.resources import JOBS, PODS
from kubesim.api.services import MIRROR_POD, TERMINAL_PHASES
from kubesim.api.stored import Object, Stored
from kubesim.cluster import SimCluster
from kubesim.history.recording import Change
from kubesim.testing.what_if.answer import Move
from kubesim.testing.what_if.causes import Causes


class PodSnapshot(msgspec.Struct, frozen=True):
    """The state of a Pod at one moment."""

    key: str
    uid: str
    owner: str
    node: str
    object: Object

    @property
    def is_leaving(self) -> bool:
        """Whether it is being deleted."""
        return bool(self.object["metadata"].get("deletionTimestamp"))

    @property
    def is_mirror(self) -> bool:
        """Whether it is the mirror of a static Pod."""
        return MIRROR_POD in (self.object["metadata"].get("annotations") or {})


class Tracker:
    """Records the Pods that exist when it is created, and afterwards when each Pod becomes Ready."""

    def __init__(self, cluster: SimCluster) -> None:
        cluster.observer.flush()
        self._cluster = cluster
        self._began = cluster.sim.clock.now()
        self.before = {pod.uid: pod for pod in pods_of(cluster)}
        self.failed_jobs: dict[str, str] = {}  # The message by owner. A Job with a TTL may be deleted before the end.
        self._succeeded: dict[str, PodSnapshot] = {}  # By UID: the Pods that finished without being deleted.
        self._existing = {pod.uid for pod in cluster.all(PODS)}  # Only used for membership tests.
        self._ready: dict[str, float] = {}
        self._stop = cluster.observer.listen(self._on_change, needs_heartbeats=False)

    def moves(self) -> tuple[Move, ...]:
        """The Pods that were added, removed or replaced. A Pod that stayed on its node is not included."""
        self._cluster.observer.flush()
        self._stop()
        after = self._succeeded | {pod.uid: pod for pod in pods_of(self._cluster)}
        gone = [pod for uid, pod in self.before.items() if uid not in after or self._left(pod, after[uid])]
        came = [pod for uid, pod in after.items() if uid not in self._existing]
        return tuple(self._matched(gone, came, after))

    @property
    def seconds(self) -> float:
        """The seconds since the tracker was created."""
        return self._cluster.sim.clock.now() - self._began

    def _left(self, was: PodSnapshot, now: PodSnapshot) -> bool:
        return (now.is_leaving and not was.is_leaving) or now.node != was.node

    def _matched(
        self, gone: list[PodSnapshot], came: list[PodSnapshot], after: dict[str, PodSnapshot]
    ) -> Iterator[Move]:
        """Pairs each removed Pod with a new Pod of the same owner: by name, or outside a StatefulSet the first."""
        free = list(came)
        causes = Causes(self._cluster)
        for pod in gone:
            same = [each for each in free if each.owner == pod.owner]
            first = same[0] if same and "/StatefulSet/" not in pod.owner else None
            successor = next((each for each in same if each.key == pod.key), first)
            if successor is not None:
                free.remove(successor)
            yield self._move(pod, successor, after, causes)
        for pod in free:
            # Jobs and CronJobs also create Pods without the change, so only their unschedulable Pods count.
            if "/Job/" not in pod.owner or condition(pod.object, "PodScheduled").get("status") == "False":
                yield self._move(None, pod, after, causes)

    def _move(
        self, pod: PodSnapshot | None, successor: PodSnapshot | None, after: dict[str, PodSnapshot], causes: Causes
    ) -> Move:
        known = pod or successor
        assert known is not None, "only known Pods can move"
        begun = Move(known.owner, pod.key if pod else "", pod.node if pod else "")
        if successor is None:
            now = after.get(pod.uid) if pod else None
            if now is None:
                why = "" if "/Pod/" not in known.owner else "it has no owner, so it is not replaced"
                return msgspec.structs.replace(begun, state="gone", why=why)
            if now.is_leaving:
                why = (
                    "it stays Terminating, and is not replaced, until its kubelet confirms the deletion or it is "
                    "force-deleted"
                )
                return msgspec.structs.replace(begun, state="Terminating", why=why)
            successor = now  # It was pending and has been scheduled.
        ready = self._ready.get(successor.uid)
        state, why = causes.state_of(successor.object)
        return msgspec.structs.replace(
            begun, successor=successor.key, to_node=successor.node, state=state, why=why,
            seconds=None if ready is None else round(ready - self._began, 3),
        )  # fmt: skip

    def _on_change(self, change: Change) -> None:
        if change.resource is PODS and is_ready(change.object):
            self._ready.setdefault(change.object["metadata"]["uid"], change.time_ns / 1e9)
        if change.resource is PODS and field(change.object, "status.phase") == "Succeeded":
            pod = snapshot_of(change.new)
            if not pod.is_leaving:
                self._succeeded[pod.uid] = pod
        if change.resource is JOBS and (failure := condition(change.object, "Failed")).get("status") == "True":
            self.failed_jobs[f"{change.new.namespace}/Job/{change.new.name}"] = failure.get("message", "")


def pods_of(cluster: SimCluster) -> list[PodSnapshot]:
    """All Pods that have not ended, by age and name."""
    pods = cluster.all(PODS)
    found = [pod for pod in pods if (pod.object.get("status") or {}).get("phase") not in TERMINAL_PHASES]
    found.sort(key=lambda stored: (stored.object["metadata"]["creationTimestamp"], stored.key))
    return list(map(snapshot_of, found))


def snapshot_of(pod: Stored) -> PodSnapshot:
    """The present state of a Pod."""
    return PodSnapshot(pod.key, pod.uid, owner_of(pod.object), pod.object["spec"].get("nodeName", ""), pod.object)


def owner_of(pod: Object) -> str:
    """`namespace/Kind/name` of the controller that would replace the Pod, or of the Pod itself."""
    owner = controller_of(pod)
    kind, name = (owner["kind"], owner["name"]) if owner else ("Pod", pod["metadata"]["name"])
    return f"{pod['metadata'].get('namespace', 'default')}/{kind}/{name}"
