"""The backoff queue: Pods that wait after a failed attempt, for 1 s at first, doubling up to 10 s.

There are two heaps. Pods that plugins rejected may be popped early when the active queue is empty. Pods that failed
with an error may not, so that a failing API server is not flooded with retries. Backoff is rounded to whole seconds, so
that Pods that failed together are retried together, in order of priority.

Upstream: pkg/scheduler/backend/queue/backoff_queue.go (with SchedulerPopFromBackoffQ, enabled since v1.33).
"""

from collections.abc import Callable

from kubesim.scheduler.queue.queued_pod import Key, Place, PodHeap, QueuedPod
from kubesim.sim import NANOSECONDS_PER_SECOND

INITIAL_BACKOFF_NS = 1 * NANOSECONDS_PER_SECOND
MAX_BACKOFF_NS = 10 * NANOSECONDS_PER_SECOND
ORDERING_WINDOW_NS = 1 * NANOSECONDS_PER_SECOND


class BackoffQueue:
    """Holds Pods until their backoff ends. `now_ns` is Unix time, because windows are whole wall-clock seconds."""

    def __init__(
        self,
        now_ns: Callable[[], int],
        sort_key: Callable[[QueuedPod], Key],
        *,
        initial_ns: int = INITIAL_BACKOFF_NS,
        max_ns: int = MAX_BACKOFF_NS,
    ) -> None:
        self._now_ns = now_ns
        self._initial_ns = initial_ns
        self._max_ns = max_ns
        self._rejected = PodHeap(Place.BACKOFF, lambda queued: (self.ends_ns(queued), *sort_key(queued)))
        self._failed = PodHeap(Place.ERROR_BACKOFF, lambda queued: (self.ends_ns(queued),))

    def __len__(self) -> int:
        return len(self._rejected) + len(self._failed)

    def push(self, queued: QueuedPod) -> None:
        """Adds a Pod."""
        (self._rejected if queued.was_rejected else self._failed).push(queued)

    def remove(self, queued: QueuedPod) -> None:
        """Removes a Pod."""
        (self._rejected if queued.place is Place.BACKOFF else self._failed).remove(queued)

    def pop_early(self) -> QueuedPod | None:
        """Pops the first rejected Pod, even if its backoff has not ended."""
        return self._rejected.pop()

    def pop_completed(self) -> list[QueuedPod]:
        """Pops all Pods whose backoff has ended."""
        completed = []
        for heap in (self._rejected, self._failed):
            while (queued := heap.peek()) is not None and not self.is_backing_off(queued):
                heap.remove(queued)
                completed.append(queued)
        return completed

    def next_ns(self) -> int | None:
        """When the next Pod's backoff ends; None if no Pod is in backoff."""
        heads = [queued for heap in (self._rejected, self._failed) if (queued := heap.peek()) is not None]
        return min((self.ends_ns(queued) + ORDERING_WINDOW_NS for queued in heads), default=None)

    def is_backing_off(self, queued: QueuedPod) -> bool:
        """Whether the Pod must still wait. Backoff lasts through the whole second in which it expires."""
        return self.ends_ns(queued) >= _align_to_window(self._now_ns())

    def remaining_ns(self, queued: QueuedPod) -> int:
        """The time until `pop_completed` returns the Pod."""
        return max(0, self.ends_ns(queued) + ORDERING_WINDOW_NS - self._now_ns())

    def ends_ns(self, queued: QueuedPod) -> int:
        """The time at which the Pod's backoff expires, computed once per failure."""
        if not (queued.unschedulable_count or queued.consecutive_errors):
            return 0
        if not queued.backoff_until_ns:
            queued.backoff_until_ns = _align_to_window(
                queued.timestamp_ns + self._calculate_backoff_duration_ns(queued)
            )
        return queued.backoff_until_ns

    def _calculate_backoff_duration_ns(self, queued: QueuedPod) -> int:
        failures = queued.consecutive_errors or queued.unschedulable_count
        return min(self._initial_ns << (failures - 1), self._max_ns) if failures < 64 else self._max_ns


def _align_to_window(moment_ns: int) -> int:
    return moment_ns - moment_ns % ORDERING_WINDOW_NS
