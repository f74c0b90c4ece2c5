"""Leases: keys that are deleted unless a client renews them in time.

A lease has a time to live (TTL). A put with the lease's ID attaches a key to it, and a keep-alive renews it. When the
lease expires or is revoked, its keys are deleted in one revision, in sorted order so that all members produce the same
history. The API server attaches Events to one-hour leases. Kubernetes Lease objects are unrelated: they are ordinary
keys.

A real member checks for expired leases every 500 ms. Here a lease expires exactly on time. Left out: lease checkpoints.
After a crash or a leader change, every lease gets its full TTL again.

Upstream: server/lease/lessor.go.
"""

from collections.abc import Callable
from typing import Protocol

from kubesim.etcd.errors import LeaseExistsError, LeaseNotFoundError, LeaseTtlTooLargeError
from kubesim.etcd.messages import LeaseTimeToLiveResponse
from kubesim.etcd.store import MvccStore
from kubesim.sim import NANOSECONDS_PER_SECOND

TTL_SECONDS_MIN = 2  # One and a half election timeouts of a real member, rounded up.
TTL_SECONDS_MAX = 9_000_000_000


class Timer(Protocol):
    """What `Timers.call_at_ns` returns."""

    def cancel(self) -> None:
        """Cancels the timer."""
        ...


class Timers(Protocol):
    """A source of virtual time, such as `kubesim.sim.SimLoop`."""

    now_ns: int

    def call_at_ns(self, when_ns: int, callback: Callable[..., object], *args: int) -> Timer:
        """Schedules a callback at an absolute time."""
        ...


class Lease:
    """An active lease. Its keys are in `MvccStore.leases`."""

    __slots__ = ("expires_ns", "timer", "ttl_seconds")

    def __init__(self, ttl_seconds: int, expires_ns: int, timer: Timer) -> None:
        self.ttl_seconds = ttl_seconds
        self.expires_ns = expires_ns
        self.timer = timer  # May fire before expires_ns, because a keep-alive does not reschedule it.


class Lessor:
    """Grants, renews and revokes leases.

    `next_id` generates IDs for requests without one. `on_expired` is called for each expired lease and must revoke it,
    through the log if there is one. By default the lease is revoked immediately.
    """

    def __init__(
        self,
        store: MvccStore,
        timers: Timers,
        next_id: Callable[[], int],
        on_expired: Callable[[int], None] | None = None,
    ) -> None:
        self._store = store
        self._timers = timers
        self._next_id = next_id
        self._on_expired = on_expired or self.revoke
        self._leases: dict[int, Lease] = {}

    def grant(self, ttl_seconds: int, lease_id: int = 0) -> int:
        """Creates a lease with a TTL of at least TTL_SECONDS_MIN and returns its ID."""
        if ttl_seconds > TTL_SECONDS_MAX:
            raise LeaseTtlTooLargeError
        lease_id = lease_id or self.free_id()
        if lease_id in self._leases:
            raise LeaseExistsError
        ttl_seconds = max(ttl_seconds, TTL_SECONDS_MIN)
        self.restore(lease_id, ttl_seconds, ttl_seconds)
        return lease_id

    def restore(self, lease_id: int, seconds_left: int, ttl_seconds: int) -> None:
        """Adds a lease with the given remaining time, for example from a snapshot."""
        expires_ns = self._timers.now_ns + max(seconds_left, 1) * NANOSECONDS_PER_SECOND
        timer = self._timers.call_at_ns(expires_ns, self._on_timer, lease_id)
        self._leases[lease_id] = Lease(ttl_seconds, expires_ns, timer)
        self._store.leases[lease_id] = {}

    def free_id(self) -> int:
        """Returns an unused lease ID."""
        while (candidate := self._next_id()) == 0 or candidate in self._leases:
            pass
        return candidate

    def revoke(self, lease_id: int) -> None:
        """Revokes a lease and deletes its keys."""
        lease = self._find(lease_id)
        lease.timer.cancel()
        self._store.delete_keys(sorted(self._store.leases[lease_id]))
        del self._store.leases[lease_id]
        del self._leases[lease_id]

    def keep_alive(self, lease_id: int) -> int:
        """Renews a lease and returns its TTL in seconds."""
        lease = self._find(lease_id)
        was_expired = self.is_expired(lease_id)
        lease.expires_ns = self._timers.now_ns + lease.ttl_seconds * NANOSECONDS_PER_SECOND
        if was_expired:  # It is not revoked yet, for example because there was no leader.
            lease.timer.cancel()
            lease.timer = self._timers.call_at_ns(lease.expires_ns, self._on_timer, lease_id)
        return lease.ttl_seconds

    def renew_all(self) -> None:
        """Gives every lease its full TTL, because clients could not renew them without a leader. Upstream: Promote."""
        for lease_id in self._leases:
            self.keep_alive(lease_id)

    def is_expired(self, lease_id: int) -> bool:
        """Whether a lease has expired and is not revoked yet."""
        lease = self._leases.get(lease_id)
        return lease is not None and lease.expires_ns <= self._timers.now_ns

    def time_to_live(self, lease_id: int, *, keys: bool = False) -> LeaseTimeToLiveResponse:
        """Returns the remaining TTL of a lease and, if `keys` is set, its attached keys."""
        lease = self._leases.get(lease_id)
        if lease is None:
            return LeaseTimeToLiveResponse(lease_id, -1)
        left = max(lease.expires_ns - self._timers.now_ns, 0) // NANOSECONDS_PER_SECOND
        attached = tuple(sorted(self._store.leases[lease_id])) if keys else ()
        return LeaseTimeToLiveResponse(lease_id, left, lease.ttl_seconds, attached)

    def remaining(self) -> list[tuple[int, int, int]]:
        """Returns all leases as (ID, seconds left, TTL), the arguments of `restore`."""
        now_ns = self._timers.now_ns
        return [
            (lease_id, (lease.expires_ns - now_ns) // NANOSECONDS_PER_SECOND, lease.ttl_seconds)
            for lease_id, lease in sorted(self._leases.items())
        ]

    def close(self) -> None:
        """Cancels all expiry timers."""
        for lease in self._leases.values():
            lease.timer.cancel()

    def _find(self, lease_id: int) -> Lease:
        lease = self._leases.get(lease_id)
        if lease is None:
            raise LeaseNotFoundError
        return lease

    def _on_timer(self, lease_id: int) -> None:
        """Expires the lease, or sets a new timer if it has been renewed."""
        lease = self._leases[lease_id]
        if self._timers.now_ns < lease.expires_ns:
            lease.timer = self._timers.call_at_ns(lease.expires_ns, self._on_timer, lease_id)
        else:
            self._on_expired(lease_id)
