"""The write path of a durable member: append to the WAL, apply to the state machine, then respond.

One `write` call per request is enough to survive a process crash. Surviving a power failure needs an fsync, which is
far slower, so concurrent requests share one (group commit). They are applied in log order, and neither their responses
nor their watch events are sent before the fsync completes.

Upstream: server/etcdserver/raft.go.
"""

import asyncio
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from kubesim.etcd.errors import EtcdError, LeaseNotFoundError, NoSpaceError, StoppedError
from kubesim.etcd.messages import LeaseRevokeRequest, WriteRequest
from kubesim.etcd.state_machine import StateMachine
from kubesim.sim import Clock, Tasks
from kubesim.sim.blocking_work import off_loop

if TYPE_CHECKING:
    from kubesim.etcd.storage import Storage

RETRY_SECONDS = 1.0

ResultFuture = asyncio.Future[Any]
Apply = Callable[[WriteRequest, ResultFuture, EtcdError | None], None]


class Committer:
    """Logs and applies write requests. With `survives_power_loss`, a request is applied only after an fsync.

    `apply` applies a request and sends its response, or sends the error with which the fsync failed.
    """

    def __init__(
        self, machine: StateMachine, storage: Storage, clock: Clock, apply: Apply, *, survives_power_loss: bool
    ) -> None:
        self._machine = machine
        self._apply = apply
        self._storage = storage
        self._clock = clock
        self._needs_fsync = survives_power_loss
        self._tasks = Tasks("etcd")
        self._waiting: list[tuple[WriteRequest, ResultFuture]] = []  # Written but not yet synced.
        self._syncing: asyncio.Task[None] | None = None

    async def commit(self, request: WriteRequest) -> Any:
        """Returns the response once the request is durable. Raises EtcdError if it is rejected or cannot be logged."""
        self._storage.append(self._clock.unix_ns(), request)
        if not self._needs_fsync:
            return self._machine.apply(request)
        result = asyncio.get_running_loop().create_future()
        self._waiting.append((request, result))
        if self._syncing is None:
            self._syncing = self._tasks.spawn(self._sync(), "sync")
        return await result

    async def save(self) -> None:
        """Writes a snapshot. Raises NoSpaceError or StoppedError if that fails, and then keeps the WAL."""
        while self._syncing is not None:
            await asyncio.shield(self._syncing)
        await self._storage.save(self._machine, self._clock.unix_ns())

    def expire(self, lease_id: int) -> None:
        """Revokes an expired lease, retrying while the disk is full."""
        self._tasks.spawn(self._expire(lease_id), f"expire {lease_id:x}")

    async def _expire(self, lease_id: int) -> None:
        while True:
            try:
                await self.commit(LeaseRevokeRequest(lease_id))
                return
            except NoSpaceError:
                await asyncio.sleep(RETRY_SECONDS)
            except LeaseNotFoundError, StoppedError:
                return

    async def stop(self) -> None:
        """Waits for pending writes and closes the files."""
        if self._syncing is not None:
            await asyncio.shield(self._syncing)
        await self._tasks.stop()
        self._storage.close()

    async def _sync(self) -> None:
        """Syncs and applies the waiting requests in batches until none is left."""
        try:
            while self._waiting:
                group = self._waiting
                self._waiting = []
                failure: EtcdError | None = None
                try:
                    await off_loop(self._storage.sync)
                except StoppedError as error:
                    failure = error
                for request, result in group:
                    self._apply(request, result, failure)
        finally:
            self._syncing = None
