"""A member of a multi-member cluster, which replicates every write through Raft.

The member proposes each write as a Raft log entry. Once a quorum has persisted the entry, it is committed and every
member applies it. The member that received the request then responds. A linearizable read asks the leader for its
commit index (ReadIndex) and waits until that index is applied locally, so it never misses an acknowledged write.

On a healthy network a message is a function call, so a write is replicated, committed and applied in zero virtual time.

Upstream: server/etcdserver/{server,raft,v3_server}.go.
"""

import asyncio
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from typing import Any, NamedTuple, Protocol

from kubesim.etcd.errors import LeaderFailedError, LeaseNotFoundError, NoSpaceError, RequestTimedOutError
from kubesim.etcd.member import LEASE_ID_BITS, Member
from kubesim.etcd.messages import (
    LeaseKeepAliveRequest,
    LeaseRevokeRequest,
    RangeRequest,
    RangeResponse,
    WriteRequest,
    needs_space,
)
from kubesim.etcd.raft import Config, Entry, EntryType, Message, ProposalDroppedError, Raft, Ready, Role, Snapshot
from kubesim.etcd.replica_disk import ReplicaDisk
from kubesim.etcd.snapshot import StoreState, install, state_of
from kubesim.flags.configuration import EtcdConfiguration
from kubesim.sim import Decision, Simulation, Tasks

REQUEST_SECONDS = 5.0  # A request times out after this and two election timeouts; upstream: ServerConfig.ReqTimeout.
READ_RETRY_SECONDS = 0.5  # A ReadIndex request is sent again after this long without a response.
RETRY_SECONDS = 1.0
ENTRIES_KEPT = 5000  # --snapshot-catchup-entries
TIMEOUTS_WITHOUT_LEADER_MAX = 3
EXTERNAL_CLIENT = "etcdctl"  # The endpoint of the clients that use a member directly, without a `Balancer`.


class Proposal(NamedTuple):
    """A write request in a log entry. `member` and `number` identify the request that waits for the result."""

    member: int
    number: int
    request: WriteRequest


class Peers(Protocol):
    """A member's interface to its cluster: `kubesim.etcd.cluster.Cluster`."""

    config: EtcdConfiguration
    is_full: bool  # The real disk has no space for another write.

    @property
    def has_alarm(self) -> bool:
        """Whether the NOSPACE alarm is active."""
        ...

    def send(self, source: str, message: Message) -> None:
        """Sends a message from the member at the endpoint `source` to another member."""
        ...

    def name_of(self, member: int) -> str:
        """The name of the member with this Raft ID."""
        ...

    def decide(self, name: str, decision: Decision) -> None:
        """Records a decision of a member."""
        ...

    def on_progress(self, *, is_done: bool) -> None:
        """Called before a member handles its work, and when it `is_done`."""
        ...

    def on_received(self, message: Message, raft: Raft) -> None:
        """Called when a member has handled a message, before it responds."""
        ...

    def on_write(self, name: str, request: WriteRequest, stage: str) -> None:
        """Called when a member receives a client's `write`, and when that is `done` or ends in a `timeout`."""
        ...

    def wake(self) -> None:
        """Starts Raft's ticks, because the leader or the membership has changed."""
        ...

    def persist_entry(self, index: int, request: WriteRequest) -> None:
        """Persists a write before it is applied. Raises NoSpaceError if that must be retried later."""
        ...


class Replica(Member):
    """One run of a member's process. `disk` holds the state that survives a restart."""

    def __init__(
        self,
        sim: Simulation,
        name: str,
        disk: ReplicaDisk,
        peers: Peers,
    ) -> None:
        super().__init__(sim, name, source=EXTERNAL_CLIENT)
        self._peers = peers
        self._committed: deque[Entry] = deque()  # Committed but not yet applied.
        self._writes_directly = False
        self._disk = disk
        self._disk_name = name.replace("etcd/", "disk/")
        random = sim.chance.stream(f"{name}/raft")
        config = Config(disk.number, random.randrange, peers.config.election_ticks, name_of=peers.name_of)
        # How long before an election the old leader may have failed.
        self._election_seconds = 2 * peers.config.election_seconds
        self.raft = Raft(config, disk.snapshot, disk.entries, disk.hard_state)
        # The last request ID. It starts at a random value so that IDs are not reused after a restart.
        self._last_request_id = random.getrandbits(LEASE_ID_BITS)
        self._pending_requests: dict[int, asyncio.Future[Any]] = {}  # Pending writes and reads, by request ID.
        self._reads: list[tuple[int, int]] = []  # Reads that wait for an index to be applied: (index, request ID).
        self._leader_changed: asyncio.Future[None] = sim.loop.create_future()
        self._leader = 0
        self.leader_changes = 0
        self._elected_at = -self._election_seconds
        self._pending_ready: Ready | None = None  # A Ready that is waiting for a slow or full disk.
        self.is_processing = False
        self._ticks_without_leader = 0
        self._tasks = Tasks(name)
        self._apply_snapshot(disk.snapshot)

    @property
    def is_leader(self) -> bool:
        """Whether this member is in the leader role. It may not know yet that it has been replaced."""
        return self.raft.role is Role.LEADER

    def receive(self, message: Message) -> None:
        """Handles a Raft message from another member."""
        if not self.is_crashed:
            self.raft.step(message)
            self._peers.on_received(message, self.raft)
            self.process_ready()

    def tick(self) -> None:
        """Advances Raft by one tick. Cancels the member's watches after three election timeouts without a leader."""
        transferee = self.raft.lead_transferee
        self.raft.tick()
        if self.raft.lead_transferee != transferee:
            self._wake_dropped_requests()
        self.process_ready()
        self._ticks_without_leader = 0 if self.raft.leader else self._ticks_without_leader + 1
        if self._ticks_without_leader == TIMEOUTS_WITHOUT_LEADER_MAX * self.raft.config.election_tick:
            for watch in list(self._watches):
                if watch.requires_leader:
                    watch.cancel()

    def try_transfer_leadership_on_shutdown(self) -> None:
        """Transfers leadership to the most up-to-date reachable voter, so that writes do not wait for a timeout."""
        reachable = [
            voter
            for voter in self.raft.conf_state.voters
            if voter != self.raft.id and self._network.connects(self.name, f"etcd/{self._peers.name_of(voter)}")
        ]
        if self.is_leader and reachable:
            self.raft.transfer_leader(max(reachable, key=lambda voter: self.raft.progress[voter].match))
            self.process_ready()

    def crash(self) -> None:
        """Crashes the process: watches are canceled, and pending requests fail with an unknown outcome."""
        self.is_crashed = True
        for result in self._pending_requests.values():
            if not result.done():
                result.set_exception(RequestTimedOutError())
        self._wake_dropped_requests()
        self._tasks.cancel()
        self.close()

    def process_ready(self) -> None:
        """Handles Raft's Ready batches until there are none left or one has to wait for the disk."""
        self._record_decisions()
        self._peers.on_progress(is_done=False)
        if self.is_processing or self.is_crashed:
            return
        self.is_processing = True
        try:
            while self._pending_ready is None and (ready := self.raft.ready()) is not None:
                self._pending_ready = ready
                for message in ready.messages:
                    self._peers.send(self.name, message)
                if ready.must_sync and not (self._network.is_free or self._network.is_open(self.name, self._disk_name)):
                    self._tasks.spawn(self._wait_for_disk(), "disk")
                else:
                    self._persist_and_apply(ready)
        finally:
            self.is_processing = False
        self._peers.on_progress(is_done=True)

    def _record_decisions(self) -> None:
        decisions = self.raft.decisions
        while decisions:
            self._peers.decide(self._peers.name_of(self.raft.id), decisions.pop(0))

    async def _wait_for_disk(self) -> None:
        """Waits for a slow or failed disk, then continues with the pending Ready."""
        while True:
            if await self._network.cross(self.name, self._disk_name):
                break
            await asyncio.sleep(RETRY_SECONDS)
        assert self._pending_ready is not None, "a Ready is pending"
        self._persist_and_apply(self._pending_ready)
        self.process_ready()

    def _persist_and_apply(self, ready: Ready) -> None:
        """Persists a Ready, then sends the messages that depend on it and applies the committed entries."""
        self._disk.save(ready)
        for message in ready.messages_after_append:
            self._peers.send(self.name, message)
        if ready.snapshot is not None:
            self._apply_snapshot(ready.snapshot)
        self._committed.extend(ready.committed_entries)
        self._apply_committed()

    def _apply_committed(self) -> None:
        ready = self._pending_ready
        if self.is_crashed or ready is None:
            return
        while self._committed:
            entry = self._committed[0]
            if entry.type is EntryType.NORMAL and isinstance(proposal := entry.data, Proposal):
                try:
                    self._peers.persist_entry(entry.index, proposal.request)
                except NoSpaceError:
                    self._loop.call_later(RETRY_SECONDS, self._retry_apply)
                    return
                is_local = proposal.member == self.raft.id
                self._apply(proposal.request, self._pending_requests.get(proposal.number) if is_local else None, None)
            self._committed.popleft()
        self._pending_ready = None
        self.raft.advance()
        self._record_decisions()
        self._reads += [(state.index, state.context) for state in ready.read_states if isinstance(state.context, int)]
        if self._reads:
            self._release_reads()
        if ready.soft_state is not None:
            if ready.soft_state.leader not in (0, self._leader):
                self._on_new_leader()
            self._leader = ready.soft_state.leader
            self._wake_dropped_requests()
            self._peers.wake()

    def _wake_dropped_requests(self) -> None:
        """Wakes the requests that wait for a leader or for the end of a leadership transfer."""
        self._leader_changed.set_result(None)
        self._leader_changed = self._loop.create_future()

    def _on_new_leader(self) -> None:
        self._elected_at = self._loop.time()
        if self.leader_changes:  # At startup, leases keep their remaining TTL, so that Events expire across restarts.
            self.machine.lessor.renew_all()
        self.leader_changes += 1

    def _retry_apply(self) -> None:
        self._apply_committed()
        self.process_ready()

    def _apply_snapshot(self, snapshot: Snapshot) -> None:
        """Replaces the state machine with a snapshot from the leader or from this member's disk."""
        if isinstance(state := snapshot.data, StoreState):
            self.close()
            self._reset_state()
            install(self.machine, state.revision, state.leases, state.kvs)
            self.machine.auth = state.auth

    def snapshot(self, entries_kept: int | None = None) -> None:
        """Takes a snapshot and compacts the Raft log, keeping some entries for slow followers."""
        kept = ENTRIES_KEPT if entries_kept is None else entries_kept
        if self._pending_ready is None and self.raft.log.applied > self.raft.log.offset + kept:
            self._disk.save_snapshot(self.raft.create_snapshot(state_of(self.machine)))
            self.raft.compact(self.raft.log.applied - kept)

    def _release_reads(self) -> None:
        applied = self.raft.log.applied
        for index, number in self._reads:
            if index <= applied and (result := self._pending_requests.get(number)) is not None and not result.done():
                result.set_result(None)
        self._reads = [read for read in self._reads if read[0] > applied]

    # -- client requests --------------------------------------------------------------------------------

    async def range(self, request: RangeRequest) -> RangeResponse:
        """Reads a key or a range of keys."""
        return await self.round_trip(self.serve_range(request))

    async def serve_write(self, request: WriteRequest) -> Any:
        """Proposes a write, and waits until this member has applied it."""
        if self._peers.is_full or (self._peers.has_alarm and needs_space(request)):
            raise NoSpaceError
        name = self._peers.name_of(self.raft.id)
        self._peers.on_write(name, request, "write")
        try:
            response = await self._submit(lambda number: self.raft.propose(Proposal(self.raft.id, number, request)))
        except RequestTimedOutError:
            self._peers.on_write(name, request, "timeout")
            raise
        self._peers.on_write(name, request, "done")
        return response

    async def serve_range(self, request: RangeRequest) -> RangeResponse:
        """Handles a read. Unless it is serializable, the member first catches up with the leader."""
        if not request.serializable:
            await self._submit(self.raft.read_index, idempotent=True)
        return self.store.range(request)

    async def serve_keep_alive(self, lease_id: int) -> int:
        """Restarts the timer of a lease on every member."""
        ttl_seconds: int = await self.serve_write(LeaseKeepAliveRequest(lease_id))
        return ttl_seconds

    def _expire(self, lease_id: int) -> None:
        self._tasks.spawn(self._revoke(lease_id), f"expire {lease_id:x}")

    async def _revoke(self, lease_id: int) -> None:
        """Waits until an expired lease is revoked or renewed. Every member waits, but only the leader revokes it."""
        while self.machine.lessor.is_expired(lease_id):
            if self.is_leader and self._leader == self.raft.id:  # A new leader first renews the leases.
                with suppress(LeaseNotFoundError, NoSpaceError, RequestTimedOutError):
                    await self.serve_write(LeaseRevokeRequest(lease_id))
            await asyncio.sleep(RETRY_SECONDS)

    async def _submit(self, submit: Callable[[int], None], *, idempotent: bool = False) -> Any:
        """Submits a request to Raft under a new ID and waits for the result, or raises RequestTimedOutError.

        Without a leader it waits for one. An `idempotent` request is submitted again if no response arrives.
        """
        self._last_request_id += 1
        started_at = self._loop.time()
        number = self._last_request_id
        result = self._loop.create_future()
        self._pending_requests[number] = result
        try:
            is_submitted = self._try_submit(submit, number)
            if not result.done():  # On a healthy cluster the result is already there.
                async with asyncio.timeout(REQUEST_SECONDS + self._election_seconds):
                    while not is_submitted or (idempotent and not await self._wait_for_read(result)):
                        if not is_submitted:
                            await asyncio.shield(self._leader_changed)
                        if self.is_crashed:
                            raise RequestTimedOutError
                        is_submitted = self._try_submit(submit, number)
                    await result
            return result.result()
        except TimeoutError:
            is_leader_lost = self._elected_at - self._election_seconds < started_at < self._elected_at
            raise (LeaderFailedError if is_leader_lost else RequestTimedOutError) from None
        finally:
            del self._pending_requests[number]
            if not result.cancel() and not result.cancelled():
                result.exception()  # Retrieve a late exception, or asyncio would log it.

    def _try_submit(self, submit: Callable[[int], None], number: int) -> bool:
        """Submits the request once. Returns False if Raft dropped it, for example because there is no leader."""
        try:
            submit(number)
        except ProposalDroppedError:
            return False
        self.process_ready()
        return True

    async def _wait_for_read(self, result: asyncio.Future[Any]) -> bool:
        try:
            async with asyncio.timeout(READ_RETRY_SECONDS):
                await asyncio.shield(result)
        except TimeoutError:
            return False
        return True
