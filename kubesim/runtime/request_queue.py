"""The capacity of a container whose behaviour gives the CPU time of a request (`requestCpu`).

The container handles one request at a time, at the speed of its CPU limit, or of the node's CPUs if it has none. Other
requests wait in a bounded queue, so under load the latency rises first, and then requests are refused. A request stays
in the queue when its client times out, because the server does not notice that.

Upstream: the kernel's CFS quota and the server's backlog. Left out: containers do not compete for the node's CPUs.
"""

import asyncio
from collections import deque
from collections.abc import Callable
from enum import Enum, auto

from kubesim.runtime.cri import Container
from kubesim.sim import NANOSECONDS_PER_SECOND, Decision, Effect, Rule, Simulation

WAIT_MAX_NS = NANOSECONDS_PER_SECOND  # A queue of this length is full.
OVERLOAD_WAIT_NS = WAIT_MAX_NS // 2  # A queue of this length is reported as an overload.
BURST_NS = 3 * NANOSECONDS_PER_SECOND  # A shorter busy period is not, unless it fills the queue.
CHECK_SECONDS = 1.0
DEMAND_WINDOW_NS = 10 * NANOSECONDS_PER_SECOND  # The demand is an average over at most this time.
RECOVERY_NS = 5 * NANOSECONDS_PER_SECOND  # An overload is over when the queue has been short for this long.

OVERLOADED = Rule(
    "runtime.load.overloaded",
    Effect.WAITS,
    brief="container {part} is overloaded: requests need {demand}m CPU, and it can use {capacity}m",
    text=(
        "Container {part} of Pod {name} is overloaded: its requests need about {demand}m CPU ({rate:g} per second, "
        "{cost:g} ms each), and {is_limited:?its CPU limit is|its node has} {capacity}m. "
        "{is_full:?Its queue is full, so it refuses requests|Requests wait in its queue, so responses are slow}."
    ),
    remedy="Add replicas, {is_limited:?raise the CPU limit|use a node with more CPUs}, or send fewer requests.",
    controlled_by="spec.containers[].resources.limits.cpu",
)
RECOVERED = Rule(
    "runtime.load.recovered",
    Effect.SETTLED,
    brief="container {part} is no longer overloaded",
    text="Container {part} of Pod {name} is no longer overloaded.",
)
EXITED = Rule(
    "runtime.load.cleared",
    Effect.SETTLED,
    brief="container {part} has exited, so its request queue is gone",
    text="Container {part} of Pod {name} has exited, so its request queue is gone.",
)


class Handling(Enum):
    """What became of a request."""

    DONE = auto()
    REFUSED = auto()  # The queue was full.
    ABORTED = auto()  # The container exited first.


class RequestQueue:
    """The requests of one container instance. `count_cpu` gets the milliseconds of CPU time that they use."""

    def __init__(
        self, sim: Simulation, container: Container, node_cpu_milli: int, count_cpu: Callable[[float], None],
        report: Callable[[Decision], object],
    ) -> None:  # fmt: skip
        self._sim = sim
        self._container = container
        self._node_cpu_milli = node_cpu_milli
        self._count_cpu = count_cpu
        self._report = report
        self.capacity_milli = self._allowed_cpu_milli()
        self._requests: deque[asyncio.Future[Handling]] = deque()  # The first one is being handled.
        self._finish_ns = 0  # When the first request is done.
        self._finish_timer: asyncio.TimerHandle | None = None
        self._counted_ns = 0  # The time up to which the CPU usage has been counted.
        self._busy_since_ns = 0
        self._arrivals_ns: deque[int] = deque()  # Since then, including the refused requests.
        self._check_timer: asyncio.TimerHandle | None = None
        self._has_refused = False  # Since the last check.
        self._overload: Decision | None = None
        self._reported_ns = 0
        self._overloaded_ns = 0  # The last check that found an overload.

    async def handle(self) -> Handling:
        """Adds a request, and waits until it has had its CPU time."""
        now_ns = self._sim.clock.now_ns()
        if not self._requests:
            self._become_busy(now_ns)
        self._arrivals_ns.append(now_ns)
        if self._has_backlog(WAIT_MAX_NS):
            self._has_refused = True
            return Handling.REFUSED
        request: asyncio.Future[Handling] = self._sim.loop.create_future()
        self._requests.append(request)
        return await request

    def limit_changed(self) -> None:
        """Continues at the speed of the new CPU limit."""
        self._count_work()
        old_milli = self.capacity_milli
        self.capacity_milli = self._allowed_cpu_milli()
        if self._requests:
            left_ns = self._finish_ns - self._sim.clock.now_ns()
            self._finish_after(left_ns * old_milli // self.capacity_milli)

    def close(self) -> None:
        """Aborts all requests, because the container has exited."""
        for timer in (self._finish_timer, self._check_timer):
            if timer is not None:
                timer.cancel()
        while self._requests:
            self._remove_first(Handling.ABORTED)
        if self._overload is not None:
            self._report(EXITED(part=self._container.name))

    # -- handling requests ----------------------------------------------------------------------------

    def _allowed_cpu_milli(self) -> int:
        limit = self._container.limit("cpu") or self._node_cpu_milli
        return max(1, min(limit, self._node_cpu_milli))

    def _service_ns(self) -> int:
        """How long one request takes."""
        seconds = self._container.behaviour.request_cpu_milliseconds / self.capacity_milli
        return round(seconds * NANOSECONDS_PER_SECOND)

    def _has_backlog(self, wait_ns: int) -> bool:
        """Whether a request is waiting for its turn, and a new one would wait at least this long."""
        waiting = len(self._requests) - 1
        left_ns = self._finish_ns - self._sim.clock.now_ns()
        return waiting > 0 and left_ns + waiting * self._service_ns() >= wait_ns

    def _become_busy(self, now_ns: int) -> None:
        self._busy_since_ns = now_ns
        self._counted_ns = now_ns
        self._arrivals_ns.clear()
        self._finish_after(self._service_ns())
        if self._check_timer is None:
            self._check_timer = self._sim.loop.call_later(CHECK_SECONDS, self._check)

    def _finish_after(self, delay_ns: int) -> None:
        if self._finish_timer is not None:
            self._finish_timer.cancel()
        self._finish_ns = self._sim.clock.now_ns() + delay_ns
        self._finish_timer = self._sim.loop.call_at_ns(self._finish_ns, self._finish)

    def _finish(self) -> None:
        self._finish_timer = None
        self._count_work()
        self._remove_first(Handling.DONE)
        if self._requests:
            self._finish_after(self._service_ns())

    def _remove_first(self, handling: Handling) -> None:
        request = self._requests.popleft()
        if not request.cancelled():
            request.set_result(handling)

    def _count_work(self) -> None:
        now_ns = self._sim.clock.now_ns()
        if self._requests:
            self._count_cpu(self.capacity_milli * (now_ns - self._counted_ns) / NANOSECONDS_PER_SECOND)
        self._counted_ns = now_ns

    # -- reporting an overload ------------------------------------------------------------------------

    def _check(self) -> None:
        """Reports the start and the end of an overload. It does not run while the container is idle."""
        now_ns = self._sim.clock.now_ns()
        self._count_work()
        while self._arrivals_ns and self._arrivals_ns[0] < now_ns - DEMAND_WINDOW_NS:
            self._arrivals_ns.popleft()
        is_long = self._has_backlog(OVERLOAD_WAIT_NS)
        busy_ns = now_ns - self._busy_since_ns
        if (is_long and busy_ns >= BURST_NS) or (self._has_refused and busy_ns > 0):
            self._report_overload(now_ns)
        elif self._overload is not None and now_ns - self._overloaded_ns >= max(RECOVERY_NS, self._service_ns()):
            self._overload = None
            self._report(RECOVERED(part=self._container.name))
        self._has_refused = False
        self._check_timer = None
        if self._requests or self._overload is not None:
            self._check_timer = self._sim.loop.call_later(CHECK_SECONDS, self._check)

    def _report_overload(self, now_ns: int) -> None:
        """Updates the demand once in its window, and earlier if the queue has filled up or the limit has changed."""
        self._overloaded_ns = now_ns
        if self._overload is not None and now_ns - self._reported_ns < DEMAND_WINDOW_NS:
            has_filled_up = self._has_refused and not self._overload.values["is_full"]
            if not has_filled_up and self._overload.values["capacity"] == self.capacity_milli:
                return
        cost = self._container.behaviour.request_cpu_milliseconds
        seconds = min(now_ns - self._busy_since_ns, DEMAND_WINDOW_NS) / NANOSECONDS_PER_SECOND
        arrivals = sum(time_ns < now_ns for time_ns in self._arrivals_ns)
        rate = max(arrivals / seconds, self.capacity_milli / cost)  # The container was busy all the time.
        self._overload = OVERLOADED(
            part=self._container.name,
            demand=round(rate * cost),
            capacity=self.capacity_milli,
            rate=float(f"{rate:.3g}"),
            cost=cost,
            is_limited=self.capacity_milli == self._container.limit("cpu"),
            is_full=self._has_refused,
        )
        self._reported_ns = now_ns
        self._report(self._overload)
