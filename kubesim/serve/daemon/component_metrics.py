"""The scheduler and controller manager metrics on the /metrics endpoint of a served cluster.

Durations are in virtual time, in which computation takes no time.

Upstream: pkg/scheduler/metrics, k8s.io/component-base/metrics/prometheus/workqueue. Left out: metrics of plugins,
extension points, individual controllers and client requests. All attempts are counted under the default profile, and
gated Pods as unschedulable.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import accumulate

from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, HistogramMetricFamily, Metric
from prometheus_client.registry import Collector

from kubesim.client.workqueue import BOUNDS_SECONDS, Durations, WorkQueue
from kubesim.cluster import SimCluster
from kubesim.controllers import ControllerManager
from kubesim.scheduler import Scheduler
from kubesim.scheduler.attempt_recorder import EVENT
from kubesim.scheduler.queue.queued_pod import Place
from kubesim.sim import Record

PROFILE = "default-scheduler"
ATTEMPT_BOUNDS = tuple(0.001 * 2**exponent for exponent in range(15))
TRIES_BOUNDS = (1, 2, 4, 8, 16)
QUEUES = {"active": (Place.ACTIVE,), "backoff": (Place.BACKOFF, Place.ERROR_BACKOFF),
          "unschedulable": (Place.UNSCHEDULABLE,)}  # fmt: skip


class ComponentMetrics(Collector):
    """Collects the metrics of a cluster's components from the time of its creation."""

    def __init__(self, cluster: SimCluster) -> None:
        self._cluster = cluster
        self._attempts: Counter[str] = Counter()  # By result.
        self._tries: Counter[int] = Counter()  # Scheduled Pods, by the number of attempts that they took.
        cluster.sim.trace.subscribe(self._note)

    def collect(self) -> Iterator[Metric]:
        """The collector interface of prometheus_client."""
        installed = self._cluster.faults.targets()  # `--without` leaves a component out.
        manager, scheduler = (
            self._cluster.running(name) if name in installed else None for name in ("controller-manager", "scheduler")
        )
        if isinstance(manager, ControllerManager):
            yield from of_queues([controller.queue for controller in manager.controllers])
        if isinstance(scheduler, Scheduler):
            yield from self._of_scheduler(scheduler)

    def _note(self, record: Record) -> None:
        if record.event != EVENT:
            return
        fields = record.fields
        result = "error" if "error" in fields else "scheduled" if "chosen" in fields else "unschedulable"
        self._attempts[result] += 1
        if result == "scheduled":
            self._tries[fields["attempt"]] += 1

    def _of_scheduler(self, scheduler: Scheduler) -> Iterator[Metric]:
        attempts = CounterMetricFamily(
            "scheduler_schedule_attempts",
            "Number of attempts to schedule pods, by the result. 'unschedulable' means a pod could not be scheduled, "
            "while 'error' means an internal scheduler problem.", labels=("profile", "result"),
        )  # fmt: skip
        durations = HistogramMetricFamily(
            "scheduler_scheduling_attempt_duration_seconds",
            "Scheduling attempt latency in seconds (scheduling algorithm + binding)", labels=("profile", "result"),
        )  # fmt: skip
        for result, count in self._attempts.items():
            attempts.add_metric((PROFILE, result), count)
            durations.add_metric((PROFILE, result), buckets(ATTEMPT_BOUNDS, [count, *[0] * len(ATTEMPT_BOUNDS)]), 0)
        yield attempts
        yield durations
        tries = HistogramMetricFamily(
            "scheduler_pod_scheduling_attempts", "Number of attempts to successfully schedule a pod.", labels=()
        )
        counts = [sum(count for tried, count in self._tries.items() if low < tried <= high)
                  for low, high in zip((0, *TRIES_BOUNDS), (*TRIES_BOUNDS, float("inf")), strict=True)]  # fmt: skip
        tries.add_metric((), buckets(TRIES_BOUNDS, counts), sum(tried * count for tried, count in self._tries.items()))
        yield tries
        pending = GaugeMetricFamily(
            "scheduler_pending_pods", "Number of pending pods, by the queue type.", labels=("queue",)
        )
        for queue, places in QUEUES.items():
            pending.add_metric((queue,), sum(scheduler.queue.count(place) for place in places))
        yield pending


def of_queues(queues: Sequence[WorkQueue[str]]) -> Iterator[Metric]:
    """The metrics of work queues."""
    depth = GaugeMetricFamily("workqueue_depth", "Current depth of workqueue", labels=("name",))
    adds = CounterMetricFamily("workqueue_adds", "Total number of adds handled by workqueue", labels=("name",))
    retries = CounterMetricFamily("workqueue_retries", "Total number of retries handled by workqueue", labels=("name",))
    waits = HistogramMetricFamily(
        "workqueue_queue_duration_seconds", "How long in seconds an item stays in workqueue before being requested.",
        labels=("name",),
    )  # fmt: skip
    works = HistogramMetricFamily(
        "workqueue_work_duration_seconds", "How long in seconds processing an item from workqueue takes.",
        labels=("name",),
    )  # fmt: skip
    for queue in queues:
        name = (queue.name.removesuffix("-controller").replace("-", "_"),)
        depth.add_metric(name, len(queue))
        adds.add_metric(name, queue.adds)
        retries.add_metric(name, queue.retries)
        add_durations(waits, name, queue.waits)
        add_durations(works, name, queue.works)
    yield from (depth, adds, retries, waits, works)


def add_durations(family: HistogramMetricFamily, labels: Sequence[str], durations: Durations) -> None:
    """Adds one histogram."""
    family.add_metric(labels, buckets(BOUNDS_SECONDS, durations.counts), durations.total_seconds)


def buckets(bounds: Sequence[float], counts: Sequence[int]) -> list[tuple[str, float]]:
    """Converts per-bucket counts to Prometheus's cumulative buckets. The last bucket has no upper bound."""
    names = [*(f"{bound:g}" for bound in bounds), "+Inf"]
    return list(zip(names, accumulate(counts), strict=True))
