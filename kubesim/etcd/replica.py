"""One member of a cluster of several: what it is asked to write becomes an entry of the log that all members share.

A member hands each write to Raft, which gives it a place in the log. Once a majority has it, every member applies it,
and the one that was asked answers. A read asks the leader how far the log has come, and waits until that is applied
here, so that it never misses a write that was acknowledged elsewhere.

On a healthy network a message is a call, so a write is replicated, committed, applied and answered without any time
passing. Trouble makes the same steps take time.

Upstream: server/etcdserver/{server,raft,v3_server}.go.
"""

from __future__ import annotations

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
    needs_room,
)
from kubesim.etcd.raft import (
    Config,
    ConfState,
    Entry,
    EntryType,
    HardState,
    Message,
    ProposalDroppedError,
    Raft,
    Ready,
    Role,
    Snapshot,
)
from kubesim.etcd.snapshot import StoreState, install, state_of
from kubesim.sim import Simulation, Tasks

REQUEST_TIMEOUT_SECONDS = 7.0  # Five seconds and two election timeouts; upstream: ServerConfig.ReqTimeout.
READ_RETRY_SECONDS = 0.5  # After that a request is sent again to a silent leader.
RETRY_SECONDS = 1.0
ENTRIES_KEPT = 5000  # --snapshot-catchup-entries
TICKS_WITHOUT_LEADER_MAX = 30
ELECTION_SECONDS = 2.0  # Two election timeouts: so long before an election the old leader may have been lost.


class Proposal(NamedTuple):
    """A write on its way through the log. `member` and `number` identify the waiting request."""

    member: int
    number: int
    request: WriteRequest


class Peers(Protocol):
    """A member's interface to its cluster: `kubesim.etcd.cluster.Cluster`."""

    is_full: bool  # There is no room to keep another write.

    @property
    def has_alarm(self) -> bool:
        """Whether whatever needs room has to be refused."""
        ...

    def send(self, source: str, message: Message) -> None:
        """Brings a message of the member at the endpoint `source` to another one."""
        ...

    def wake(self) -> None:
        """A member has another leader or other members: time has to pass until all is settled."""
        ...

    def keep(self, index: int, request: WriteRequest) -> None:
        """Called before a write is applied; NoSpaceError if that has to wait."""
        ...


class Replica(Member):
    """The member of a cluster that has `disk`."""

    def __init__(
        self,
        sim: Simulation,
        name: str,
        disk: ReplicaDisk,
        peers: Peers,
    ) -> None:
        super().__init__(sim, name)
        self._peers = peers
        self._committed: deque[Entry] = deque()  # Still to be applied.
        self._is_plain = False
        self._disk = disk
        self._disk_name = name.replace("etcd/", "disk/")
        random = sim.chance.stream(f"{name}/raft")
        self.raft = Raft(Config(disk.number, random.randrange), disk.snapshot, disk.entries, disk.hard_state)
        self._number = random.getrandbits(LEASE_ID_BITS)  # Of the last request: none may repeat one of an earlier run.
        self._answers: dict[int, asyncio.Future[Any]] = {}  # Requests and reads that wait, by number.
        self._reads: list[tuple[int, int]] = []  # Reads that wait for an index to be applied: (index, number).
        self._leader_changed: asyncio.Future[None] = sim.loop.create_future()
        self._leader = 0
        self._elected_at = -ELECTION_SECONDS
        self._begun: Ready | None = None  # The disk is busy with it, or there is no room to keep what it commits.
        self._is_working = False
        self._ticks_without_leader = 0
        self._tasks = Tasks(name)
        self._install(disk.snapshot)

    @property
    def is_leader(self) -> bool:
        """Whether it leads, as far as it knows."""
        return self.raft.role is Role.LEADER

    def receive(self, message: Message) -> None:
        """A message of another member has arrived."""
        if not self.is_over:
            self.raft.step(message)
            self.work()

    def tick(self) -> None:
        """100 ms have passed. Ends the watches here if there was no leader for three election timeouts."""
        self.raft.tick()
        self.work()
        self._ticks_without_leader = 0 if self.raft.leader else self._ticks_without_leader + 1
        if self._ticks_without_leader == TICKS_WITHOUT_LEADER_MAX:
            self.end_watches()

    def crash(self) -> None:
        """The process dies: its watches break, and waiting requests fail without a definite result."""
        self.is_over = True
        for answer in self._answers.values():
            if not answer.done():
                answer.set_exception(RequestTimedOutError())
        self._tasks.cancel()
        self.close()

    def work(self) -> None:
        """Does what Raft asks for, until nothing is left or the disk takes its time."""
        if self._is_working or self.is_over:
            return
        self._is_working = True
        try:
            while self._begun is None and (ready := self.raft.ready()) is not None:
                self._begun = ready
                for message in ready.messages:
                    self._peers.send(self.name, message)
                if ready.must_sync and not (self._network.is_free or self._network.is_open(self.name, self._disk_name)):
                    self._tasks.spawn(self._write_slowly(), "disk")
                else:
                    self._finish(ready)
        finally:
            self._is_working = False

    async def _write_slowly(self) -> None:
        """Waits for a disk that is slow, or dead."""
        while True:
            if await self._network.cross(self.name, self._disk_name):
                break
            await asyncio.sleep(RETRY_SECONDS)
        assert self._begun is not None, "a disk finishes what was begun"
        self._finish(self._begun)
        self.work()

    def _finish(self, ready: Ready) -> None:
        """Persists first, then keeps the promises; then applies and answers."""
        self._disk.save(ready)
        for message in ready.promises:
            self._peers.send(self.name, message)
        if ready.snapshot is not None:
            self._install(ready.snapshot)
        self._committed.extend(ready.committed_entries)
        self._apply_committed()

    def _apply_committed(self) -> None:
        ready = self._begun
        if self.is_over or ready is None:
            return
        while self._committed:
            entry = self._committed[0]
            if entry.type is EntryType.NORMAL and isinstance(proposal := entry.data, Proposal):
                try:
                    self._peers.keep(entry.index, proposal.request)
                except NoSpaceError:
                    self._loop.call_later(RETRY_SECONDS, self._apply_late)
                    return
                mine = proposal.member == self.raft.id
                self._apply(proposal.request, self._answers.get(proposal.number) if mine else None, None)
            self._committed.popleft()
        self._begun = None
        self.raft.advance()
        self._reads += [(state.index, state.context) for state in ready.read_states if isinstance(state.context, int)]
        if self._reads:
            self._answer_reads()
        if ready.soft_state is not None:
            if ready.soft_state.leader not in (0, self._leader):
                self._elected_at = self._loop.time()
            self._leader = ready.soft_state.leader
            self._leader_changed.set_result(None)
            self._leader_changed = self._loop.create_future()
            self._peers.wake()

    def _apply_late(self) -> None:
        self._apply_committed()
        self.work()

    def _install(self, snapshot: Snapshot) -> None:
        """Begins anew with the state of another member, or of this one's last life."""
        if isinstance(state := snapshot.data, StoreState):
            self.close()
            self._begin()
            install(self.machine, state.revision, state.leases, state.kvs)
            self.machine.auth = state.auth

    def snapshot(self, entries_kept: int | None = None) -> None:
        """Replaces the entries that are applied by a snapshot, but for some that a slow member may still need."""
        kept = ENTRIES_KEPT if entries_kept is None else entries_kept
        if self._begun is None and self.raft.log.applied > self.raft.log.offset + kept:
            self._disk.keep(self.raft.create_snapshot(state_of(self.machine)))
            self.raft.compact(self.raft.log.applied - kept)

    def _answer_reads(self) -> None:
        applied = self.raft.log.applied
        for index, number in self._reads:
            if index <= applied and (answer := self._answers.get(number)) is not None and not answer.done():
                answer.set_result(None)
        self._reads = [read for read in self._reads if read[0] > applied]

    # -- what clients ask -------------------------------------------------------------------------------

    async def range(self, request: RangeRequest) -> RangeResponse:
        """Reads."""
        return await self._cross(self._range(request))

    async def _commit(self, request: WriteRequest) -> Any:
        if self._peers.is_full or (self._peers.has_alarm and needs_room(request)):
            raise NoSpaceError
        return await self._ask(lambda number: self.raft.propose(Proposal(self.raft.id, number, request)))

    async def _range(self, request: RangeRequest) -> RangeResponse:
        if not request.serializable:
            await self._ask(self.raft.read_index, repeats=True)
        return self.store.range(request)

    async def _keep_alive(self, lease_id: int) -> int:
        ttl_seconds: int = await self._commit(LeaseKeepAliveRequest(lease_id))
        return ttl_seconds

    def _expire(self, lease_id: int) -> None:
        self._tasks.spawn(self._revoke(lease_id), f"expire {lease_id:x}")

    async def _revoke(self, lease_id: int) -> None:
        """Every member sees the end of a lease; the leader has its keys deleted, and the others wait for that."""
        while lease_id in self.store.leases:
            if self.is_leader:
                with suppress(LeaseNotFoundError, RequestTimedOutError):
                    await self._commit(LeaseRevokeRequest(lease_id))
            await asyncio.sleep(RETRY_SECONDS)

    async def _ask(self, ask: Callable[[int], None], *, repeats: bool = False) -> Any:
        """Asks Raft, with a number for the answer, and waits for it; RequestTimedOutError if none comes in time.

        Without a leader it waits for one. What may be asked twice (`repeats`) is asked again after a silence.
        """
        self._number += 1
        began = self._loop.time()
        number = self._number
        answer = self._loop.create_future()
        self._answers[number] = answer
        try:
            is_asked = self._is_taken(ask, number)
            if not answer.done():  # Something is wrong, or takes time.
                async with asyncio.timeout(REQUEST_TIMEOUT_SECONDS):
                    while not is_asked or (repeats and not await self._is_answered(answer)):
                        if not is_asked:
                            await asyncio.shield(self._leader_changed)
                        is_asked = self._is_taken(ask, number)
                    await answer
            return answer.result()
        except TimeoutError:
            is_leader_lost = self._elected_at - ELECTION_SECONDS < began < self._elected_at
            raise (LeaderFailedError if is_leader_lost else RequestTimedOutError) from None
        finally:
            del self._answers[number]
            if not answer.cancel() and not answer.cancelled():
                answer.exception()  # It came too late; asyncio reports exceptions that are never read.

    def _is_taken(self, ask: Callable[[int], None], number: int) -> bool:
        """Asks once; False if there is no leader to ask."""
        try:
            ask(number)
        except ProposalDroppedError:
            return False
        self.work()
        return True

    async def _is_answered(self, answer: asyncio.Future[Any]) -> bool:
        try:
            async with asyncio.timeout(READ_RETRY_SECONDS):
                await asyncio.shield(answer)
        except TimeoutError:
            return False
        return True


# What a member of a cluster must not forget: its term and vote, and its part of the shared log.
#
# It is the disk of a simulated machine: memory that outlives the process, and that faults can strike. Upstream:
# server/etcdserver/storage.go.


class ReplicaDisk:
    """The disk of the member `number`. `voters` are those that the cluster begins with."""

    def __init__(self, number: int, voters: tuple[int, ...]) -> None:
        self.number = number
        self.is_damaged = False
        self.is_full = False  # The database has reached its limit (--quota-backend-bytes): the alarm NOSPACE is on.
        self.snapshot = Snapshot(conf_state=ConfState(voters))
        self.entries: list[Entry] = []  # Those after the snapshot.
        self.hard_state = HardState()

    def save(self, ready: Ready) -> None:
        """Keeps what has to be kept before Raft's promises leave."""
        if ready.snapshot is not None:
            self.snapshot = ready.snapshot
            self.entries = []
        if ready.entries:  # A new leader may have something else where there were entries already.
            del self.entries[ready.entries[0].index - self.snapshot.index - 1 :]
            self.entries += ready.entries
        self.hard_state = ready.hard_state or self.hard_state

    def keep(self, snapshot: Snapshot) -> None:
        """A snapshot of the member's own replaces the entries up to it."""
        del self.entries[: snapshot.index - self.snapshot.index]
        self.snapshot = snapshot
