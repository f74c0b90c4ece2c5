"""Client-side rate limiting, which keeps a busy client from stopping the virtual clock.

With a `RateLimit`, every request of a client takes a token first, as in client-go. Without one, only the writes of a
loop wait (see `loop_detector`). A client that repeats one request without ever sleeping gets a `PollingError`.
Left out: Events and Leases are never limited. Upstream: tryThrottle in k8s.io/client-go/rest/request.go.
"""

import asyncio
from collections.abc import Callable
from contextvars import ContextVar
from typing import NamedTuple

from kubesim.api.wire import Request, Response, Transport
from kubesim.client.gate import WRITES
from kubesim.client.loop_detector import LoopDetector
from kubesim.client.rate_limit import TokenBucket
from kubesim.sim import NANOSECONDS_PER_SECOND, PollingError, Simulation
from kubesim.sim.network import LIFE

UNLIMITED_RESOURCES = frozenset({"events", "leases"})
REPEATS_PER_SECOND_MAX = 25_000
OPERATOR_REPEATS_PER_SECOND_MAX = 5_000  # A tested operator may use HTTP, where a request costs a hundred times more.


class RateLimit(NamedTuple):
    """The QPS and burst of a client."""

    qps: float
    burst: int


CONTROLLER_RATE_LIMIT = RateLimit(qps=20, burst=30)
# By service account. Upstream: cmd/kube-controller-manager/app/core.go.
HIGHER_RATE_LIMITS = {
    "generic-garbage-collector": RateLimit(qps=40, burst=30),  # It reads each object before it deletes it.
    "namespace-controller": RateLimit(qps=400, burst=3000),  # It sends requests for every resource, even if unused.
}
SCHEDULER_RATE_LIMIT = RateLimit(qps=50, burst=100)
# Called before a request of the current task waits for a rate limit, with that limit and the seconds to wait.
ON_THROTTLED: ContextVar[Callable[[RateLimit, float], None] | None] = ContextVar("kubesim_throttled", default=None)


class ThrottledTransport:
    """Delays the requests of one client before it passes them to `transport`."""

    def __init__(
        self,
        sim: Simulation,
        transport: Transport,
        detector: LoopDetector,
        limit: RateLimit | None,
        *,
        is_operator: bool,
        applies_limit: Callable[[], bool],
    ) -> None:
        self.watch = transport.watch
        self.connect = transport.connect
        self._loop = sim.loop
        self._transport = transport
        self._detector = detector
        self._limit = limit
        self._bucket = None if limit is None else TokenBucket(sim.clock, limit.qps, limit.burst)
        self._applies_limit = applies_limit
        self._is_operator = is_operator
        self._repeats_max = OPERATOR_REPEATS_PER_SECOND_MAX if is_operator else REPEATS_PER_SECOND_MAX
        self._window_end_ns = 0
        self._repeats: dict[tuple[str, ...], int] = {}  # The requests of the current second.

    async def request(self, request: Request) -> Response:
        """Sends a request with any verb except watch."""
        is_write = request.verb in WRITES
        if is_write and request.resource.plural in UNLIMITED_RESOURCES:
            return await self._transport.request(request)
        self._check_polling(request)
        by_component = LIFE.get() is not None
        seconds = 0.0
        if self._bucket is not None and request.resource.plural not in UNLIMITED_RESOURCES and self._applies_limit():
            seconds = self._bucket.take()
            if seconds and self._limit and (on_throttled := ON_THROTTLED.get()):
                on_throttled(self._limit, seconds)
        elif is_write and by_component:
            seconds = self._detector.delay_seconds(request)
        if seconds > 0:
            await asyncio.sleep(seconds)
        response = await self._transport.request(request)
        if is_write:
            self._detector.observe(request, response, by_component=by_component)
            if request.verb == "create":
                self._repeats.clear()  # A client that creates objects is making progress.
        return response

    def _check_polling(self, request: Request) -> None:
        # Per second and not per instant: a little time passes while an operator's threads are busy.
        now_ns = self._loop.now_ns
        if now_ns >= self._window_end_ns:
            self._window_end_ns = now_ns + NANOSECONDS_PER_SECOND
            self._repeats.clear()
        key = (request.verb, request.resource.plural, request.namespace, request.name)
        count = self._repeats[key] = self._repeats.get(key, 0) + 1
        if count <= self._repeats_max:
            return
        del self._repeats[key]  # The program may clean up with the same request.
        error = PollingError(
            now_ns, request.user_agent, describe(request), self._repeats_max, is_operator=self._is_operator
        )
        if LIFE.get() is not None:  # An operator may catch every error and retry, so end the run as well.
            self._loop.call_exception_handler({"message": str(error), "exception": error})
        raise error


def describe(request: Request) -> str:
    """A request in words: `get pods/web in namespace default`."""
    path = "/".join(filter(None, (request.resource.plural, request.name, request.subresource)))
    where = f" in namespace {request.namespace}" if request.namespace else ""
    return f"{request.verb} {path}{where}"
