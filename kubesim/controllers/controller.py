"""The control loop that all controllers share: informers enqueue keys, and workers reconcile them.

Controllers are level-triggered. The queue holds only the key of an object, so `reconcile` reads the current state from
the informer caches and never sees the event that caused the sync. Missed, repeated or merged events therefore do no
harm. A key whose sync fails is retried with exponential backoff, from 5 ms to 1000 s by default, as in client-go.
Upstream: Run, worker and processNextWorkItem in every package of pkg/controller.
"""

import asyncio
from collections.abc import Callable
from typing import ClassVar

import msgspec

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.stored import Object, Stored
from kubesim.api.tokens import Trust
from kubesim.client.client import Client
from kubesim.client.events import EventRecorder
from kubesim.client.informer import Informer, Informers
from kubesim.client.rate_limit import (
    BASE_DELAY_SECONDS,
    MAX_DELAY_SECONDS,
    RateLimiter,
    default_controller_rate_limiter,
)
from kubesim.client.workqueue import WorkQueue
from kubesim.controllers.rate_limit_waits import RateLimitWaits
from kubesim.controllers.reconcile_tracing import CURRENT_RECONCILE, RECONCILE, trace_next_decision
from kubesim.flags.configuration import ControllerManagerConfiguration
from kubesim.sim import Decision, DecisionScope, Effect, Rule, Simulation, Tasks

CheckPolicy = Callable[[Object], list[Object]]
BIG_SYNC_OBJECTS = 100
# In real time, a sync costs about as much CPU time as its virtual duration. A longer pause limits its CPU share.
REAL_SECONDS_PER_OBJECT = 1e-4
REAL_SECONDS_MAX = 0.25
CACHE_LAG_SECONDS = 1.0  # A shorter backoff for a stale cache is routine, so it is not recorded as a decision.

SYNC_BACK_OFF = Rule(
    "workqueue.back-off",
    Effect.WAITS,
    brief="sync failed {failures:#time}: next retry in {wait}",
    text="The {part} is backing off and retries {kind} {name} in {wait}, because its sync failed {failures:#time} in a "
    "row. The last attempt returned: {error}",
    remedy="Fix that error if it still applies. The delay doubles with each failure, but a change to the {kind} "
    "itself, such as a new annotation, triggers a sync at once.",
)
SYNC_DROPPED = Rule(
    "workqueue.dropped",
    Effect.REFUSES,
    brief="sync failed {failures:#time}: no more retries",
    text="The {part} stopped retrying {kind} {name} after {failures:#failed sync}. The last attempt returned: {error}",
    remedy="Fix that error, and then change the {kind}, for example with a new annotation, to trigger a sync.",
)
SYNC_RECOVERED = Rule(
    "workqueue.recovered",
    Effect.SETTLED,
    brief="the sync succeeded after earlier failures",
    text="The {part} has synced {kind} {name} successfully after earlier failures.",
)


class RetryLaterError(Exception):
    """A key cannot be reconciled yet. The worker requeues it with backoff."""


class StaleCacheError(RetryLaterError):
    """An informer cache is behind the controller's own writes. It normally catches up within milliseconds."""


class ControllerContext(msgspec.Struct, frozen=True):
    """The dependencies of a controller: the shared informers, and its own client and event recorder."""

    sim: Simulation
    client: Client
    informers: Informers
    recorder: EventRecorder
    trust: Trust  # Signs tokens and certificates.
    check_policy: CheckPolicy | None = None  # Returns warnings about the expressions of an admission policy.
    queues: list[WorkQueue[str]] = []  # The work queues of all controllers in the process, for tracing.
    config: ControllerManagerConfiguration = ControllerManagerConfiguration()


class Controller:
    """A control loop with a work queue and a pool of workers.

    A subclass sets `name`, registers informer event handlers in `__init__`, and implements `reconcile`. It can override
    `background` to start periodic loops.
    """

    name: ClassVar[str]  # As in `kube-controller-manager --controllers`.
    service_account: ClassVar[str] = ""  # In kube-system; "" means `name`.
    event_source: ClassVar[str] = ""  # The source component of its Events; "" means `name`.
    kind: ClassVar[str] = ""  # The kind of the objects whose keys are in the queue; "" if there are several.
    workers: ClassVar[int] = 1
    retries_max: ClassVar[int | None] = None  # After this many retries, a key is dropped until its next event.
    # The initial and the maximum backoff.
    retry_seconds: ClassVar[tuple[float, float]] = (BASE_DELAY_SECONDS, MAX_DELAY_SECONDS)
    seconds_per_object: ClassVar[float] = 2e-5  # See `simulate_sync_duration`.

    def __init__(self, context: ControllerContext) -> None:
        self.sim = context.sim
        self.client = context.client
        self.informers = context.informers
        self.recorder = context.recorder
        self.trust = context.trust
        self.queue: WorkQueue[str] = WorkQueue(context.sim, self.name, rate_limiter=self.make_rate_limiter())
        context.queues.append(self.queue)
        self._all_queues = context.queues
        self._reconciles = 0
        self._failing: set[str] = set()  # The keys with a recorded failure. Only used for membership tests.

    def make_rate_limiter(self) -> RateLimiter:
        """Returns the rate limiter that decides when a failed key is retried."""
        return default_controller_rate_limiter(self.sim.clock, *self.retry_seconds)

    async def reconcile(self, key: str) -> None:
        """Moves the actual state of one object towards its desired state. `key` is "namespace/name" or "name"."""
        raise NotImplementedError

    async def run(self) -> None:
        """Waits for the informer caches to sync, then runs the workers until cancelled."""
        await self.wait_for_cache_sync()
        async with Tasks(f"controller/{self.name}") as tasks:
            self.background(tasks)
            for number in range(self.workers - 1):
                tasks.spawn(self._worker(), f"worker-{number + 1}")
            await self._worker()

    async def wait_for_cache_sync(self) -> None:
        """Waits until the informers have listed their objects."""
        await self.informers.wait_synced()

    def background(self, tasks: Tasks) -> None:
        """Starts the tasks that run beside the workers. There are none by default."""

    def enqueue(self, stored: Stored) -> None:
        """Adds an object's key to the work queue. Can be used directly as an informer event handler."""
        self.queue.add(stored.key)

    def decide(self, subject: Stored | str, decision: Decision) -> DecisionScope:
        """Records why the controller acts or waits. Writes inside a `with` block are attributed to the decision."""
        if RECONCILE in self.sim.trace.details and self.sim.decisions.is_new(subject, decision):
            informers = (each for each in vars(self).values() if isinstance(each, Informer))
            trace_next_decision(self.sim.trace, informers, self._all_queues)
        return self.sim.decisions.record(self.client.name, subject, decision)

    def resolve(self, subject: Stored | str, decision: Decision) -> None:
        """Records a decision only if it ends a wait or a refusal."""
        self.sim.decisions.resolve(self.client.name, subject, decision)

    async def simulate_sync_duration(self, objects: int, *, is_urgent: bool = False) -> None:
        """Sleeps for the time that a real controller needs to sync this many objects.

        While a real controller syncs thousands of objects, the work queue merges all new events into one more sync. A
        simulated sync takes no time, so every event would cause a sync of its own and the cost would be quadratic. In
        real time the pause is longer, to leave CPU for other components, unless the sync `is_urgent`.
        """
        if objects > BIG_SYNC_OBJECTS:
            saves_cpu = self.sim.loop.is_real_time and not is_urgent
            await asyncio.sleep(pause_seconds(objects, self.seconds_per_object, saves_cpu=saves_cpu))

    async def _worker(self) -> None:
        """Takes keys from the queue and reconciles them. The queue never gives one key to two workers at once."""
        while True:
            key = await self.queue.get()
            await asyncio.sleep(0)  # Yield to other tasks, even if `reconcile` never waits.
            self._reconciles += 1
            CURRENT_RECONCILE.set((self._reconciles, key))
            try:
                with RateLimitWaits(self.name, key, self._decide_about_key):
                    await self.reconcile(key)
            except (ApiError, TransportError, RetryLaterError) as error:
                self._handle_error(key, error)
            else:
                self._handle_success(key)
            finally:
                self.queue.done(key)

    def subject_of(self, key: str) -> str:
        """Returns the object that a key of the queue refers to, such as `Job default/pi`; "" if there is none."""
        return f"{self.kind} {key}" if self.kind else ""

    def _handle_success(self, key: str) -> None:
        if key in self._failing:
            self._failing.remove(key)
            self._decide_retry(key, SYNC_RECOVERED(part=self.name))
        self.queue.forget(key)  # Resets the backoff.

    def _handle_error(self, key: str, error: Exception) -> None:
        self.sim.trace.emit("reconcile_failed", controller=self.name, key=key, error=str(error))
        failures = self.queue.requeues(key) + 1
        if self.retries_max is not None and failures > self.retries_max:
            self.queue.forget(key)
            self._decide_retry(key, SYNC_DROPPED(part=self.name, failures=failures, error=str(error)))
            return
        self.queue.add_rate_limited(key)
        delay = self.queue.seconds_until_added(key)
        if isinstance(error, StaleCacheError) and delay < CACHE_LAG_SECONDS and key not in self._failing:
            return
        self._decide_retry(key, SYNC_BACK_OFF(part=self.name, failures=failures, error=str(error), wait_seconds=delay))

    def _decide_retry(self, key: str, decision: Decision) -> None:
        if decision.rule is not SYNC_RECOVERED:
            self._failing.add(key)
        self._decide_about_key(key, decision)

    def _decide_about_key(self, key: str, decision: Decision) -> None:
        if subject := self.subject_of(key):
            self.decide(subject, decision)


def pause_seconds(objects: int, seconds_per_object: float, *, saves_cpu: bool) -> float:
    """Returns how long to pause after a large sync."""
    minimum_seconds = min(objects * REAL_SECONDS_PER_OBJECT, REAL_SECONDS_MAX) if saves_cpu else 0.0
    return max(objects * seconds_per_object, minimum_seconds)
