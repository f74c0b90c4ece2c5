"""A token bucket in virtual time. It limits how much a flood of requests can add to the trace.

Upstream: NewTokenBucketRateLimiter in k8s.io/client-go/util/flowcontrol.
"""

from kubesim.sim import Clock


class TokenBucket:
    """Holds up to `burst` tokens, and gains `per_second` tokens each second."""

    def __init__(self, clock: Clock, burst: int, per_second: float) -> None:
        self._clock = clock
        self._burst = burst
        self._per_second = per_second
        self._tokens = float(burst)
        self._refilled_at = 0.0

    def has_token(self) -> bool:
        """Whether a token is available now."""
        now = self._clock.now()
        self._tokens = min(self._burst, self._tokens + (now - self._refilled_at) * self._per_second)
        self._refilled_at = now
        return self._tokens >= 1

    def take(self) -> None:
        """Uses one token."""
        self._tokens -= 1
