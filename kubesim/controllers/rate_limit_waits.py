"""Records that a sync takes long because the controller's client is rate-limited.

A real controller waits in the same way, and only logs it. Upstream: tryThrottle in k8s.io/client-go/rest/request.go.
"""

from collections.abc import Callable

from kubesim.client.throttle import ON_THROTTLED, RateLimit
from kubesim.sim import Decision, Effect, Rule

ROUTINE_SECONDS = 1.0  # A sync that waits less than this in total is not recorded.

RATE_LIMITED = Rule(
    "rate-limit.waits",
    Effect.WAITS,
    brief="its controller may send only {qps:g} requests per second",
    text="The {part} is still syncing {kind} {name}, because it may send only {qps:g} API requests per second. It "
    "needs at least one request for each object that it creates, changes or deletes.",
    remedy="Wait until the controller has sent its requests.",
    controlled_by="kube-controller-manager --kube-api-qps, --kube-api-burst",
)
WAIT_ENDED = Rule(
    "rate-limit.wait-ended",
    Effect.SETTLED,
    brief="the rate-limited sync has ended",
    text="The rate-limited sync of {kind} {name} by the {part} has ended.",
)


class RateLimitWaits:
    """A `with` block around one sync. It adds up the time that the sync's requests wait for the rate limit."""

    __slots__ = ("_controller", "_decide", "_key", "_seconds", "_token")

    def __init__(self, controller: str, key: str, decide: Callable[[str, Decision], None]) -> None:
        self._controller = controller
        self._key = key
        self._decide = decide
        self._seconds = 0.0

    def __enter__(self) -> None:
        self._token = ON_THROTTLED.set(self._add)

    def __exit__(self, *_: object) -> None:
        ON_THROTTLED.reset(self._token)
        if self._seconds >= ROUTINE_SECONDS:
            self._decide(self._key, WAIT_ENDED(part=self._controller))
        self._seconds = float("-inf")  # Tasks that the sync started have inherited `_add`, and may outlive the sync.

    def _add(self, limit: RateLimit, seconds: float) -> None:
        if self._seconds < ROUTINE_SECONDS <= self._seconds + seconds:
            self._decide(self._key, RATE_LIMITED(part=self._controller, qps=limit.qps))
        self._seconds += seconds
