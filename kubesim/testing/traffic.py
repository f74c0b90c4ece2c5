"""A scenario's traffic in a test: `users = cluster.traffic("web", rate=5)`."""

import asyncio
import math
from collections.abc import Sequence
from itertools import pairwise

from pydantic import ValidationError

from kubesim.api.stored import Object
from kubesim.history.narration.formats import clock
from kubesim.scenario.running.traffic import NO_SENDER, Load, RequestResult
from kubesim.scenario.spec.schema import Traffic
from kubesim.sim import Tasks
from kubesim.sim.doubts import Doubt
from kubesim.testing.conditions.explaining import calling_line
from kubesim.testing.test_run.cluster_watches import WatchedCluster
from kubesim.testing.test_run.errors import MistakeError
from kubesim.testing.test_run.missing_awaits import must_be_awaited

Rate = float | Sequence[tuple[float, float]]

# No request then shares its instant with an action of the test, so a saved scenario has the same order of events.
FIRST_REQUEST_SECONDS = 0.0005


class Clients:
    """The requests of one `cluster.traffic(...)`. Its `repr` has the counts, and the cause of the first failure."""

    def __init__(self, cluster: WatchedCluster, tasks: Tasks, traffic: Traffic) -> None:
        self.load = Load(cluster, traffic, math.inf, self._now, lambda _: None)
        self.load.on_result = self._on_result
        self._cluster = cluster
        self._zero_seconds = -math.inf  # Since the boot: when the test last read `failed`, if that was 0.
        self._first_failed_seconds = math.inf  # When the earliest of the failed requests was sent.
        self._results = 0
        self._has_new_result = asyncio.Event()
        # The loop does not run between the rules of a state machine.
        cluster.sim.loop.call_soon(lambda: tasks.spawn(self.load.run(), traffic.name))

    @property
    def sent(self) -> int:
        """The number of requests, including those that still wait for a response."""
        return self.load.report.sent

    @property
    def failed(self) -> int:
        """The number of requests that were refused, have timed out, or got an HTTP status of 400 or more."""
        failed = self.load.report.failed
        reads = self._cluster.traffic_reads
        reads.pop(self.load.traffic.name, None)
        reads[self.load.traffic.name] = self._cluster.sim.clock.now()
        self._zero_seconds = -math.inf if failed else self._now()
        self._cluster.witnesses.note_requests(calling_line(), has_results=self._results > 0)
        return failed

    @must_be_awaited
    async def stop(self) -> None:
        """Sends no more requests, and waits for the last responses."""
        self.load.until = min(self.load.until, self._now())
        while self._results < self.sent:
            self._has_new_result.clear()
            await self._has_new_result.wait()

    def doubts(self) -> list[Doubt]:
        """Whether the sender never ran, or the test has not waited for a failure. Call it after `stop`."""
        if 0 < self.sent == self.load.report.failures[NO_SENDER]:
            reason = f"no request to {self.load.traffic.to} was sent, because its sender never ran"
            return [Doubt(reason, "correct the traffic's `source`, or wait until that Pod is Ready")]
        if self._first_failed_seconds > self._zero_seconds:
            return []
        reason = f"`failed` was 0 when the test last read it, but a request to {self.load.traffic.to} was about to fail"
        return [Doubt(reason, "await the traffic's `stop()` first, which waits for the last responses")]

    def __repr__(self) -> str:
        text = self.load.describe_failures()
        if (first := self.load.first_failure) is not None:
            text += f"; the first at {clock(first.seconds).strip()}: {first.reason}"
            text += f", because {first.cause}" if first.cause else ""
        return f"<{text}>"

    def _now(self) -> float:
        return seconds_since_boot(self._cluster)

    def _on_result(self, result: RequestResult) -> None:
        self._results += 1
        self._has_new_result.set()
        if result.latency_seconds is None:
            self._first_failed_seconds = min(self._first_failed_seconds, result.sent_seconds)
        self._cluster.evaluate_conditions_soon()


def seconds_since_boot(cluster: WatchedCluster) -> float:
    """The time in a test, which is also that in its counterexample."""
    return (cluster.sim.clock.now_ns() - cluster.booted_ns) / 1e9


def traffic_of(fields: Object, rate: Rate, now: float) -> Traffic:
    """The traffic that starts `now`, from the arguments of `cluster.traffic`. Raises MistakeError."""
    try:
        curve = [{"after": after, "rate": each} for after, each in rate] if isinstance(rate, list | tuple) else rate
    except TypeError, ValueError:
        raise MistakeError("traffic: a curve is a list of (seconds, rate), such as [(0, 1), (30, 6)]") from None
    if not rate:
        raise MistakeError("traffic: the rate must be more than 0")
    try:
        traffic = Traffic.model_validate(fields | {"rate": curve, "at": round(now + FIRST_REQUEST_SECONDS, 9)})
    except ValidationError as error:
        problem = error.errors()[-1 if isinstance(curve, list) else 0]
        words = ["traffic", *map(str, problem["loc"][:1]), problem["msg"].removeprefix("Value error, ")]
        raise MistakeError(": ".join(words)) from None
    if not traffic.timeout:
        raise MistakeError("traffic: the timeout must be more than 0")
    if isinstance(traffic.rate, list) and any(a.after > b.after for a, b in pairwise(traffic.rate)):
        raise MistakeError("traffic: the seconds of a curve must not decrease")
    return traffic
