"""Tracks preemptors whose victims are still being evicted. They are not retried until the last one is terminating.

Upstream: `IsPodRunningPreemption` in pkg/scheduler/framework/preemption/executor.go.
"""

from collections.abc import Callable

from kubesim.api.stored import Stored


class Preempting:
    """Preemptors by UID, each with the key of its last remaining victim, or "" while there are several."""

    def __init__(self, find_pod: Callable[[str], Stored | None]) -> None:
        self._find_pod = find_pod
        self._last_victim: dict[str, str] = {}

    def begin(self, uid: str) -> None:
        """Records that the eviction of the Pod's victims has started."""
        self._last_victim[uid] = ""

    def wait_for(self, uid: str, victim: str) -> None:
        """Records that only this victim remains to be deleted."""
        self._last_victim[uid] = victim

    def end(self, uid: str) -> None:
        """Records that all deletions were sent, or that the preemption failed."""
        self._last_victim.pop(uid, None)

    def end_all(self) -> list[str]:
        """Ends the preemptions that the loss of the leader Lease interrupted. Returns the preemptors' UIDs."""
        uids = list(self._last_victim)
        self._last_victim.clear()
        return uids

    def is_running(self, uid: str) -> bool:
        """Whether the Pod must wait. The last victim's watch event may arrive before the response to its deletion."""
        key = self._last_victim.get(uid)
        if not key:
            return key is not None
        victim = self._find_pod(key)
        return victim is not None and "deletionTimestamp" not in victim.object["metadata"]
