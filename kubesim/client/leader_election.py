"""Leader election: one of several replicas is active, for as long as it keeps renewing a Lease.

The other candidates may take over when the Lease has not been renewed for its duration. They measure that on their own
clocks, from when they last saw it change, so clock skew does no harm. A leader that cannot renew within
`renew_deadline_seconds` steps down before another candidate can take over.

With `releases`, a cancelled leader releases the Lease so that its successor need not wait. A crashed leader cannot.

Upstream: k8s.io/client-go/tools/leaderelection. A real component exits when it loses the Lease and is restarted; here
`run` cancels the work and rejoins the election. Left out: keeping the acquire time and the transition count when the
leader recreates a deleted Lease.
"""

import asyncio
import math
from collections.abc import Awaitable, Callable
from contextlib import suppress

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.resources import LEASES
from kubesim.api.stored import Object, Stored
from kubesim.client.client import Client
from kubesim.client.events import NORMAL, EventRecorder
from kubesim.flags.configuration import JITTER_FACTOR, LeaderElectionConfiguration
from kubesim.sim import Decision, Effect, Rule, Simulation, Tasks, as_heartbeat

DEFAULTS = LeaderElectionConfiguration()
REQUEST_TIMEOUT_SECONDS_MIN = 1.0
REQUEST_ERRORS = (ApiError, TransportError, TimeoutError)


class LeaderElector:
    """Competes as `identity` for the Lease `namespace`/`name`; events go to `recorder` if there is one."""

    def __init__(
        self,
        sim: Simulation,
        client: Client,
        *,
        name: str,
        identity: str,
        namespace: str = "kube-system",
        lease_seconds: float = DEFAULTS.lease_duration,
        renew_deadline_seconds: float = DEFAULTS.renew_deadline,
        retry_seconds: float = DEFAULTS.retry_period,
        recorder: EventRecorder | None = None,
        releases: bool = False,
    ) -> None:
        self.identity = identity
        self.name = name
        self._namespace = namespace
        self._clock = sim.clock
        self._loop = sim.loop
        self._decisions = sim.decisions
        self._client = client
        self._lease_seconds = int(lease_seconds)  # A Lease has whole seconds.
        self._renew_deadline_seconds = renew_deadline_seconds
        self._retry_seconds = retry_seconds
        self._error = ""  # Of the last attempt to acquire or renew the Lease.
        self._recorder = recorder
        self._releases = releases
        self._random = sim.chance.stream(f"leader-election/{identity}")
        self._lease: Stored | None = None
        self._observed_at_seconds = 0.0  # When the Lease was last seen to change.

    @property
    def is_leader(self) -> bool:
        """Whether this candidate held the Lease when it was last observed."""
        return self.holder == self.identity

    @property
    def holder(self) -> str:
        """The holder of the Lease when last seen."""
        return str(spec_of(self._lease).get("holderIdentity") or "")

    async def run(self, lead: Callable[[], Awaitable[None]]) -> None:
        """Runs `lead()` whenever this candidate is the leader, and cancels it if the Lease is lost. Never returns."""
        while True:
            await self._acquire()
            self._decide(ACQUIRED(identity=self.identity, lease_seconds=self._lease_seconds))
            self._record_event("became leader")
            try:
                async with Tasks(f"leader/{self.identity}") as tasks:
                    tasks.spawn(_run(lead), self.name)
                    await self._renew()
            except asyncio.CancelledError:
                if self._releases:
                    with suppress(*REQUEST_ERRORS):  # Then the Lease expires instead.
                        async with asyncio.timeout(self._renew_deadline_seconds):
                            await self._release()
                raise
            seconds = self._renew_deadline_seconds
            self._decide(LOST(identity=self.identity, seconds=seconds, error=self._error, part=self.identity))
            self._record_event("stopped leading")

    async def _acquire(self) -> None:
        while True:
            if await self._try_acquire_or_renew():
                return
            await asyncio.sleep(self._retry_seconds * (1 + JITTER_FACTOR * self._random.random()))

    async def _renew(self) -> None:
        """Renews the Lease every `retry_seconds`. Returns when a renewal misses its deadline."""
        while await self._renew_before(self._loop.time() + self._renew_deadline_seconds):
            await self._loop.sleep_period(self._retry_seconds, lambda: self._client.is_built_in)

    async def _renew_before(self, deadline: float) -> bool:
        with as_heartbeat():
            while not await self._try_acquire_or_renew(deadline):
                remaining_seconds = deadline - self._loop.time()
                await asyncio.sleep(min(self._retry_seconds, remaining_seconds))
                if remaining_seconds <= self._retry_seconds:
                    return False
        return True

    async def _try_acquire_or_renew(self, deadline: float = math.inf) -> bool:
        self._error = ""
        if self.is_leader and not self._is_expired():
            # Only the holder writes while the Lease is valid, so it need not be read first.
            with suppress(*REQUEST_ERRORS):
                async with self._request_timeout(deadline):
                    await self._write_lease()
                return True
        try:
            async with self._request_timeout(deadline):
                if not await self._read_lease():
                    return False
            async with self._request_timeout(deadline):
                await self._write_lease()
        except REQUEST_ERRORS as error:
            self._error = str(error) or "the request timed out"
            return False
        return True

    def _request_timeout(self, deadline: float) -> asyncio.Timeout:
        """Limits a request to half of the renew deadline, so that one lost request does not end the leadership."""
        seconds = max(self._renew_deadline_seconds / 2, REQUEST_TIMEOUT_SECONDS_MIN)
        return asyncio.timeout_at(min(self._loop.time() + seconds, deadline))

    async def _read_lease(self) -> bool:
        """Reads the Lease, and returns whether this candidate may acquire or renew it."""
        try:
            lease = await self._client.get(LEASES, self.name, self._namespace)
        except NotFoundError:
            self._lease = None
            return True
        if spec_of(self._lease) != spec_of(lease):
            self._observed_at_seconds = self._clock.now()
        self._lease = lease
        return self.is_leader or not self.holder or self._is_expired()

    async def _write_lease(self) -> None:
        """Acquires or renews the Lease; ConflictError if another candidate was faster."""
        now = self._clock.micro_timestamp()
        old = spec_of(self._lease)
        transitions = old.get("leaseTransitions", 0)
        if self._lease is not None and not self.is_leader:
            transitions += 1
        spec: Object = {
            "holderIdentity": self.identity,
            "leaseDurationSeconds": self._lease_seconds,
            "acquireTime": old.get("acquireTime", now) if self.is_leader else now,
            "renewTime": now,
            "leaseTransitions": transitions,
        }
        if self._lease is None:
            metadata = {"name": self.name, "namespace": self._namespace}
            lease = {"apiVersion": LEASES.api_version, "kind": LEASES.kind, "metadata": metadata, "spec": spec}
            self._set_observed_record(await self._client.create(LEASES, lease))
        else:
            self._set_observed_record(await self._client.update(LEASES, {**self._lease.object, "spec": spec}))

    async def _release(self) -> None:
        """Releases the Lease: no holder and a duration of one second, as upstream's ReleaseOnCancel."""
        await self._read_lease()  # A cancelled renewal may have changed it.
        if self._lease is None or not self.is_leader:
            return
        now = self._clock.micro_timestamp()
        transitions = spec_of(self._lease).get("leaseTransitions", 0)
        spec: Object = {"holderIdentity": "", "leaseDurationSeconds": 1, "acquireTime": now, "renewTime": now,
                        "leaseTransitions": transitions}  # fmt: skip
        await self._client.update(LEASES, {**self._lease.object, "spec": spec})

    def _set_observed_record(self, lease: Stored) -> None:
        self._lease = lease
        self._observed_at_seconds = self._clock.now()

    def _is_expired(self) -> bool:
        lease_seconds: int = spec_of(self._lease).get("leaseDurationSeconds", 0)  # Its holder's, not ours.
        return self._clock.now() >= self._observed_at_seconds + lease_seconds

    def _decide(self, decision: Decision) -> None:
        self._decisions.record(self._client.name, f"Lease {self._namespace}/{self.name}", decision)

    def _record_event(self, what: str) -> None:
        if self._recorder is not None and self._lease is not None:
            self._recorder.event(self._lease, NORMAL, "LeaderElection", f"{self.identity} {what}")


def spec_of(lease: Stored | None) -> Object:
    """A Lease's spec; empty if there is no Lease."""
    spec: Object = lease.object.get("spec", {}) if lease is not None else {}
    return spec


async def _run(lead: Callable[[], Awaitable[None]]) -> None:
    await lead()


ACQUIRED = Rule(
    "leader-election.acquired",
    Effect.ACTS,
    brief="{identity} becomes the leader",
    text="{identity} became the leader, because no other candidate held a valid Lease {name}. Others can take over "
    "if it is not renewed for {lease_seconds:duration}.",
    controlled_by="--leader-elect-lease-duration",
)
LOST = Rule(
    "leader-election.renewal.failed",
    Effect.ACTS,
    brief="{identity} stops leading",
    text="{identity} stopped leading, because it could not renew Lease {name} within {seconds:duration}.",
    controlled_by="--leader-elect-renew-deadline",
)
