"""The unschedulable Pods, indexed so that a cluster event does not visit the Pods that it cannot affect.

Pods are grouped by the plugins that rejected them, because these decide which events matter. They are also indexed by
their PVCs, because the built-in queueing hints ignore the PVCs of other Pods.

Upstream: pkg/scheduler/backend/queue/unschedulable_pods.go, which has no index.
"""

from collections.abc import Callable, Hashable
from itertools import count
from typing import NamedTuple

from kubesim.scheduler.plugins.pod_volumes import claims_of
from kubesim.scheduler.pod_info import profile_of
from kubesim.scheduler.queue.queued_pod import QueuedPod


class Rejection(NamedTuple):
    """A Pod's scheduler profile and the plugins that rejected it."""

    profile: str
    plugins: tuple[str, ...]


class Entry(NamedTuple):
    """A Pod, its position in the order of arrival, and the values under which it is indexed."""

    arrival: int
    queued: QueuedPod
    rejection: Rejection
    claims: tuple[str, ...]


class UnschedulablePods:
    """The Pods that wait for a cluster event. Every result is in the order of arrival."""

    def __init__(self) -> None:
        self._arrivals = count()
        self._entries: dict[str, Entry] = {}  # By UID, as are the groups below. No group is empty.
        self._by_rejection: dict[Rejection, dict[str, Entry]] = {}
        self._by_claim: dict[str, dict[str, Entry]] = {}

    def __len__(self) -> int:
        return len(self._entries)

    def put(self, queued: QueuedPod) -> None:
        """Adds a Pod. Call it again when another plugin has rejected the Pod, which keeps its position."""
        info = queued.info
        known = self._entries.get(queued.uid)
        if known is not None:
            self._remove_from_groups(known)
        entry = self._entries[queued.uid] = Entry(
            next(self._arrivals) if known is None else known.arrival,
            queued,
            Rejection(profile_of(info.pod), (*queued.unschedulable_plugins, *queued.pending_plugins)),
            tuple(dict.fromkeys(f"{info.namespace}/{claim.name}" for claim in claims_of(info))),
        )
        self._by_rejection.setdefault(entry.rejection, {})[queued.uid] = entry
        for claim in entry.claims:
            self._by_claim.setdefault(claim, {})[queued.uid] = entry

    def remove(self, queued: QueuedPod) -> None:
        """Removes a Pod."""
        self._remove_from_groups(self._entries.pop(queued.uid))

    def all(self) -> list[QueuedPod]:
        """Returns every Pod."""
        return [entry.queued for entry in self._entries.values()]

    def select(self, is_affected: Callable[[Rejection], bool], claim_key: str = "") -> list[QueuedPod]:
        """Returns the Pods whose rejection passes the test, and those that use this PVC."""
        selected = dict(self._by_claim.get(claim_key, {}))
        for rejection, group in self._by_rejection.items():
            if is_affected(rejection):
                selected |= group
        return [entry.queued for entry in sorted(selected.values())]

    def _remove_from_groups(self, entry: Entry) -> None:
        _remove_from_group(self._by_rejection, entry.rejection, entry.queued.uid)
        for claim in entry.claims:
            _remove_from_group(self._by_claim, claim, entry.queued.uid)


def _remove_from_group[GroupKey: Hashable](groups: dict[GroupKey, dict[str, Entry]], key: GroupKey, uid: str) -> None:
    del groups[key][uid]
    if not groups[key]:
        del groups[key]
