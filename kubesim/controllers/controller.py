"""The base of all controllers: informers enqueue keys, workers reconcile them.

A key that fails is tried again after a delay that doubles, from 5 ms to 1000 s by default, as in client-go.
A controller reads the state in its caches, never the event that caused the sync.

A real sync of thousands of objects takes some time, and all changes meanwhile make one more sync. A simulated one takes
none, so each change would make its own: Pods times Pods. A `reconcile` of many objects therefore calls `take_time`.
Upstream: the run/worker/processNextWorkItem trio in every package of pkg/controller.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import ClassVar

import msgspec

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.stored import Object, Stored
from kubesim.api.tokens import Trust
from kubesim.client.client import Client
from kubesim.client.events import EventRecorder
from kubesim.client.informer import Informers
from kubesim.client.rate_limit import (
    BASE_DELAY_SECONDS,
    MAX_DELAY_SECONDS,
    RateLimiter,
    default_controller_rate_limiter,
)
from kubesim.client.workqueue import WorkQueue
from kubesim.sim import Simulation, Tasks

CheckPolicy = Callable[[Object], list[Object]]
BIG_SYNC_OBJECTS = 100
# In real time the sync itself takes about as long as its pause, and would have half of the processor.
REAL_SECONDS_PER_OBJECT = 1e-4
REAL_SECONDS_MAX = 0.25


class RetryLaterError(Exception):
    """A key cannot be reconciled yet, as the message says. The worker tries again after the back-off."""


class ControllerContext(msgspec.Struct, frozen=True):
    """What the controller manager passes to each controller: shared caches, and its own client and recorder."""

    sim: Simulation
    client: Client
    informers: Informers
    recorder: EventRecorder
    trust: Trust  # Signs tokens and certificates.
    check_policy: CheckPolicy | None = None  # Returns warnings about the expressions of an admission policy.


class Controller:
    """Reconciles one key after another.

    A subclass sets `name`, adds handlers to informers in `__init__`, and implements `reconcile`. Override
    `background` to add periodic loops.
    """

    name: ClassVar[str]  # As in `kube-controller-manager --controllers`.
    service_account: ClassVar[str] = ""  # In kube-system; "" means `name`.
    event_source: ClassVar[str] = ""  # The component that its events name; "" means `name`.
    workers: ClassVar[int] = 1
    retries_max: ClassVar[int | None] = None  # After so many failures in a row a key is dropped until the next event.
    retry_seconds: ClassVar[tuple[float, float]] = (
        BASE_DELAY_SECONDS,
        MAX_DELAY_SECONDS,
    )  # The first delay, the longest.
    seconds_per_object: ClassVar[float] = 2e-5  # How long a sync looks at one; see `take_time`.

    def __init__(self, context: ControllerContext) -> None:
        self.sim = context.sim
        self.client = context.client
        self.informers = context.informers
        self.recorder = context.recorder
        self.trust = context.trust
        self.queue: WorkQueue[str] = WorkQueue(context.sim, self.name, rate_limiter=self.make_rate_limiter())

    def make_rate_limiter(self) -> RateLimiter:
        """Decides when a failed key is tried again."""
        return default_controller_rate_limiter(self.sim.clock, *self.retry_seconds)

    async def reconcile(self, key: str) -> None:
        """Brings the object with this key ("namespace/name", or "name") closer to its spec."""
        raise NotImplementedError

    async def run(self) -> None:
        """Works until cancelled, once the caches are filled."""
        await self.informers.wait_synced()
        async with Tasks(f"controller/{self.name}") as tasks:
            self.background(tasks)
            for number in range(self.workers - 1):
                tasks.spawn(self._work(), f"worker-{number + 1}")
            await self._work()

    def background(self, tasks: Tasks) -> None:
        """Starts loops beside the workers; none by default."""

    def enqueue(self, stored: Stored) -> None:
        """Adds an object's key to the queue; an informer handler."""
        self.queue.add(stored.key)

    async def take_time(self, objects: int, *, hurries: bool = False) -> None:
        """Sleeps for as long as a sync of so many objects takes; in real time longer, unless it `hurries`."""
        if objects > BIG_SYNC_OBJECTS:
            is_patient = self.sim.loop.is_real_time and not hurries
            await asyncio.sleep(pause_seconds(objects, self.seconds_per_object, is_patient=is_patient))

    async def _work(self) -> None:
        while True:
            key = await self.queue.get()
            await asyncio.sleep(0)  # Other tasks get their turn, even if no reconcile ever waits.
            try:
                await self.reconcile(key)
            except (ApiError, TransportError, RetryLaterError) as error:
                self._failed(key, error)
            else:
                self.queue.forget(key)
            finally:
                self.queue.done(key)

    def _failed(self, key: str, error: Exception) -> None:
        self.sim.trace.emit("reconcile_failed", controller=self.name, key=key, error=str(error))
        if self.retries_max is not None and self.queue.requeues(key) >= self.retries_max:
            self.queue.forget(key)
        else:
            self.queue.add_rate_limited(key)


def pause_seconds(objects: int, seconds_per_object: float, *, is_patient: bool) -> float:
    """The pause after a big sync."""
    least = min(objects * REAL_SECONDS_PER_OBJECT, REAL_SECONDS_MAX) if is_patient else 0.0
    return max(objects * seconds_per_object, least)
