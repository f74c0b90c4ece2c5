"""How long a Pod waits after a failed attempt."""

from collections.abc import Callable

import pytest

from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.queue.backoff_queue import BackoffQueue
from kubesim.scheduler.queue.queued_pod import Place, QueuedPod
from kubesim.sim import NANOSECONDS_PER_SECOND


class Waiting:
    """A back-off queue on a hand-moved clock."""

    def __init__(self) -> None:
        self.now_ns = 0
        self.queue = BackoffQueue(lambda: self.now_ns, lambda queued: (-queued.info.priority, queued.timestamp_ns))

    def fail(self, info: PodInfo, *, at: float, rejections: int = 0, errors: int = 0) -> QueuedPod:
        queued = QueuedPod(info, round(at * NANOSECONDS_PER_SECOND))
        queued.unschedulable_count, queued.consecutive_errors = rejections, errors
        if rejections and not errors:
            queued.unschedulable_plugins["NodeResourcesFit"] = None
        self.queue.push(queued)
        return queued

    def ends(self, queued: QueuedPod) -> float:
        return self.queue.ends_ns(queued) / NANOSECONDS_PER_SECOND


@pytest.fixture
def waiting() -> Waiting:
    return Waiting()


@pytest.mark.parametrize(("failures", "seconds"), [(1, 1), (2, 2), (3, 4), (4, 8), (5, 10), (6, 10), (200, 10)])
def test_backoff_doubles_up_to_ten_seconds(
    waiting: Waiting, info: Callable[..., PodInfo], failures: int, seconds: int
) -> None:
    assert waiting.ends(waiting.fail(info(), at=100, rejections=failures)) == 100 + seconds


def test_consecutive_errors_determine_the_backoff_instead_of_rejections(
    waiting: Waiting, info: Callable[..., PodInfo]
) -> None:
    assert waiting.ends(waiting.fail(info(), at=0, rejections=4, errors=1)) == 1


def test_backoff_ends_on_whole_seconds(waiting: Waiting, info: Callable[..., PodInfo]) -> None:
    low = waiting.fail(info("low"), at=5.1, rejections=1)
    high = waiting.fail(info("high", priority=7), at=5.9, rejections=1)
    waiting.now_ns = round(6.999 * NANOSECONDS_PER_SECOND)
    assert waiting.queue.pop_completed() == []
    assert waiting.queue.next_ns() == 7 * NANOSECONDS_PER_SECOND
    waiting.now_ns = 7 * NANOSECONDS_PER_SECOND
    assert waiting.queue.pop_completed() == [high, low]
    assert waiting.queue.next_ns() is None


def test_only_rejected_pods_can_be_popped_before_their_backoff_ends(
    waiting: Waiting, info: Callable[..., PodInfo]
) -> None:
    rejected = waiting.fail(info("rejected"), at=0, rejections=3)
    failed = waiting.fail(info("failed"), at=0, errors=1)
    assert (rejected.place, failed.place) == (Place.BACKOFF, Place.ERROR_BACKOFF)
    assert waiting.queue.pop_early() is rejected
    assert waiting.queue.pop_early() is None
    assert len(waiting.queue) == 1


def test_a_pod_can_be_removed_from_the_backoff_queue(waiting: Waiting, info: Callable[..., PodInfo]) -> None:
    for queued in (waiting.fail(info("a"), at=0, rejections=1), waiting.fail(info("b"), at=0, errors=1)):
        waiting.queue.remove(queued)
    waiting.now_ns = 100 * NANOSECONDS_PER_SECOND
    assert waiting.queue.pop_completed() == []
