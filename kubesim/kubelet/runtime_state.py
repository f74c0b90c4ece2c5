"""Tracks the health of the container runtime.

A real kubelet requests the runtime's status every 5 s, and its Pod lifecycle event generator (PLEG) lists the
containers every second. After 30 s without a response, it reports "container runtime is down", marks the node not ready
and stops syncing Pods. After three minutes it also reports that PLEG is not healthy.

Here the runtime calls back when its daemon stops, and the times of those polls are computed from the kubelet's start. A
healthy runtime therefore needs no timers.

Upstream: pkg/kubelet/runtime.go, `updateRuntimeUp` and `syncLoop` in pkg/kubelet/kubelet.go, and pkg/kubelet/pleg.
"""

import asyncio
from collections.abc import Callable

from kubesim.api.durations import go_duration
from kubesim.runtime import ContainerRuntime
from kubesim.sim import NANOSECONDS_PER_SECOND, Simulation

STATUS_NS = 5 * NANOSECONDS_PER_SECOND  # The interval of status requests.
RELIST_NS = NANOSECONDS_PER_SECOND
DOWN_NS = 30 * NANOSECONDS_PER_SECOND  # maxWaitForContainerRuntime
PLEG_NS = 180 * NANOSECONDS_PER_SECOND  # relistThreshold
VERSION_NS = 60 * NANOSECONDS_PER_SECOND  # How long the runtime's version is cached.
GC_SECONDS = 60.0  # The interval of container garbage collection.


class RuntimeState:
    """The health of one kubelet's runtime. `on_usable` is called when Pods can be synced again."""

    def __init__(
        self,
        sim: Simulation,
        runtime: ContainerRuntime,
        *,
        on_usable: Callable[[], None],
        on_collection_failed: Callable[[str], None],
    ) -> None:
        self._sim = sim
        self._runtime = runtime
        self._on_usable = on_usable
        self._on_collection_failed = on_collection_failed
        self._began_ns = sim.clock.now_ns()
        self._died_ns: int | None = None  # None while the runtime is up.
        self._was_ever_up = True  # Whether the runtime has responded since this kubelet started.
        self._paused = False
        self._waiters: list[asyncio.Future[None]] = []
        self._timers: list[asyncio.TimerHandle] = []
        self._unsubscribe: Callable[[], None] = lambda: None

    def start(self) -> None:
        """Subscribes to the runtime's health."""
        self._unsubscribe = self._runtime.listen_to_health(self._health_changed)
        if not self._runtime.is_up:
            self._was_ever_up = False
            self._health_changed(False)

    def stop(self) -> None:
        """Unsubscribes, and cancels the timers."""
        self._unsubscribe()
        self._cancel_timers()

    @property
    def is_usable(self) -> bool:
        """Whether Pods are synced. This stays true for 30 s after the runtime fails, although the syncs fail."""
        return not self._paused

    async def wait_usable(self) -> None:
        """Waits until Pods can be synced."""
        if self._paused:
            waiter = self._sim.loop.create_future()
            self._waiters.append(waiter)
            await waiter

    def errors(self) -> str:
        """The message for the node's Ready condition, or "" if the runtime is healthy."""
        if self._died_ns is None:
            return ""
        now_ns = self._sim.clock.now_ns()
        found = []
        if not self._was_ever_up or now_ns - self._last_success_ns(STATUS_NS) > DOWN_NS:
            found.append("container runtime is down")
        since_relist_ns = now_ns - self._last_success_ns(RELIST_NS)
        if not self._was_ever_up:
            found.append("PLEG is not healthy: pleg has yet to be successful")
        elif since_relist_ns > PLEG_NS:
            ago = go_duration(since_relist_ns // 1_000_000 / 1000)
            found.append(f"PLEG is not healthy: pleg was last seen active {ago} ago; threshold is 3m0s")
        if len(found) > 1:
            return f"[{', '.join(found)}]"
        return found[0] if found else ""

    def version(self) -> str:
        """The runtime's version, or Unknown once the cached value has expired."""
        if self._died_ns is not None and (
            not self._was_ever_up or self._sim.clock.now_ns() - self._died_ns > VERSION_NS
        ):
            return f"{self._runtime.name}://Unknown"
        return self._runtime.version

    def _last_success_ns(self, period_ns: int) -> int:
        """The time of the last successful poll of a loop with this period."""
        assert self._died_ns is not None, "the runtime is down"
        return self._died_ns - (self._died_ns - self._began_ns) % period_ns

    def _health_changed(self, is_up: bool) -> None:
        self._cancel_timers()
        now_ns = self._sim.clock.now_ns()
        call_at = self._sim.loop.call_at_ns
        if not is_up:
            self._died_ns = now_ns
            pause_ns = self._last_success_ns(STATUS_NS) + DOWN_NS if self._was_ever_up else now_ns
            self._timers = [
                call_at(pause_ns, self._pause),
                self._sim.loop.call_later(GC_SECONDS, self._fail_container_gc),
            ]
        elif self._died_ns is not None:
            period_ns = STATUS_NS if self._paused else RELIST_NS
            seen_ns = now_ns + (self._began_ns - now_ns) % period_ns
            self._timers = [call_at(seen_ns, self._recovered)]

    def _pause(self) -> None:
        self._paused = True

    def _recovered(self) -> None:
        self._died_ns = None
        self._was_ever_up = True
        self._paused = False
        waiters = self._waiters
        self._waiters = []
        for waiter in waiters:
            if not waiter.done():
                waiter.set_result(None)
        self._on_usable()

    def _fail_container_gc(self) -> None:
        """Reports that container garbage collection failed because the runtime is down."""
        self._timers.append(self._sim.loop.call_later(GC_SECONDS, self._fail_container_gc))
        self._on_collection_failed(str(self._runtime.unavailable()))

    def _cancel_timers(self) -> None:
        for timer in self._timers:
            timer.cancel()
        self._timers = []
