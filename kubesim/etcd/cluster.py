"""Several members that are one etcd: each on a machine of its own, where faults can reach it.

A cluster of three goes on when one member dies, a cluster of five when two do. Time passes for Raft (heartbeats and
election timeouts, in ticks of 100 ms) only while that can matter: from a fault of a member or of a link between
members until all of them follow one leader again and have its whole log. In between a cluster costs nothing but the
messages of its writes.

The members are `etcd-0`, `etcd-1` … ; on each of these machines runs the process `etcd/NAME`, which writes to
`disk/NAME`. A member whose disk is damaged does not start. One with a new disk has lost its term and vote, so it
comes back as another member: the others remove the old one and add it.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine
from contextlib import suppress
from contextvars import Context
from typing import Any

from kubesim.etcd.messages import WriteRequest
from kubesim.etcd.raft import (
    ConfChange,
    ConfChangeSingle,
    ConfChangeType,
    HardState,
    Message,
    RaftError,
    Snapshot,
    quiesced,
)
from kubesim.etcd.replica import Replica, ReplicaDisk
from kubesim.etcd.snapshot import StoreState, state_of
from kubesim.etcd.state_machine import StateMachine
from kubesim.etcd.storage import Storage
from kubesim.etcd.store import MvccStore
from kubesim.sim import Process, Simulation, next_turn

TICK_SECONDS = 0.1  # --heartbeat-interval; an election timeout is ten of them.
REPLACE_RETRY_SECONDS = 1.0
REPLACE_TRIES_MAX = 3600
FIRST_ADDRESS = 200  # 192.168.49.200: out of the way of nodes.


class Cluster:
    """The members, their disks, and the messages between them."""

    def __init__(self, sim: Simulation, size: int) -> None:
        self._sim = sim
        self._network = sim.network
        self.names = tuple(f"etcd-{number}" for number in range(size))
        numbers = tuple(range(1, size + 1))
        self._voters = numbers
        self.disks = {name: ReplicaDisk(number, numbers) for number, name in zip(numbers, self.names, strict=True)}
        self._names = dict(zip(numbers, self.names, strict=True))  # Of all members that ever were, by number.
        self.replicas: dict[str, Replica] = {}  # Those that run.
        self._past = StateMachine(sim.loop, lambda: 0, lambda _: None)  # Of the member that died last.
        self._storage: Storage | None = None
        self._survives_power_loss = False
        self.is_full = False
        self._kept = 0  # The index of the last entry that the storage has.
        self._ticking: asyncio.TimerHandle | None = None
        self._traced = ("", 0, 0)  # The last record in the trace: leader, followers, running members.
        self._term = 0  # The term of the last election in the trace.
        self._processes: dict[str, Process] = {}
        for number, name in self._names.items():
            host = sim.add_host(name, f"192.168.49.{FIRST_ADDRESS + number}")
            host.disk = MachineDisk(self, name)
            host.add(f"disk/{name}", forever)
            self._processes[name] = host.add(f"etcd/{name}", self._runner(name))
        sim.network.subscribe(self.wake)

    def processes(self) -> list[Process]:
        """The members as processes, whether they run or not."""
        return list(self._processes.values())

    @property
    def leader(self) -> str:
        """The name of the leader of the newest term; "" if there is none."""
        leading = [(replica.raft.term, name) for name, replica in self.replicas.items() if replica.is_leader]
        return max(leading)[1] if leading else ""

    @property
    def store(self) -> MvccStore:
        """The newest state that a running member has, for readers outside of the simulation."""
        return self._newest.store

    @property
    def _newest(self) -> StateMachine:
        machines = [replica.machine for replica in self.replicas.values()]
        return max(machines, key=lambda machine: machine.store.revision, default=self._past)

    # -- what a user keeps ------------------------------------------------------------------------------

    def keep_in(self, storage: Storage, *, survives_power_loss: bool = False) -> None:
        """All members begin with the state that `storage` has, and what they agree on is kept there, before any answer.

        The disks of the members are simulated; this one is real, and stands for all of them.
        """
        if not storage.is_new:
            machine = StateMachine(self._sim.loop, lambda: 0, lambda _: None)
            storage.restore(machine)
            machine.lessor.close()
            self.begin_with(state_of(machine))
        self._storage = storage
        self._survives_power_loss = survives_power_loss

    def begin_with(self, state: StoreState) -> None:
        """Every member finds this on a new disk when it starts."""
        numbers = tuple(disk.number for disk in self.disks.values())
        for name, number in zip(self.names, numbers, strict=True):
            disk = self.disks[name] = ReplicaDisk(number, numbers)
            disk.snapshot = Snapshot(index=1, term=1, conf_state=disk.snapshot.conf_state, data=state)
            disk.hard_state = HardState(term=1, commit=1)

    def state(self) -> StoreState:
        """The present state of the member that knows most."""
        return state_of(self._newest)

    def take_snapshot(self) -> StoreState:
        """The present state, as `etcdctl snapshot save` keeps it."""
        state = self.state()
        self._sim.trace.emit("etcd_saved", revision=state.revision)
        return state

    async def restore(self, state: StoreState, bump: int = 0) -> None:
        """What an administrator does after a disaster: all members stop, get an old state, and start as a new cluster.

        The revision goes back as well. A watch that has seen a later one waits until it comes again, and misses
        what is written until then. With `bump` (--bump-revision and --mark-compacted) the revision goes forward by so
        much instead, and all before it counts as compacted: every watch ends, and its reader lists anew.
        """
        state = state._replace(revision=state.revision + bump)
        before = self.store.revision
        for process in self._processes.values():
            await process.stop()
        self.begin_with(state)
        self._term = self._kept = 0
        self._sim.trace.emit("etcd_restored", revision=state.revision, before=before)
        for process in self._processes.values():
            process.start()
        await next_turn()  # They are there.
        if self._storage is not None:
            await self.save()

    async def save(self) -> None:
        """Replaces the log of the storage by a snapshot, and those of the members."""
        assert self._storage is not None, "there is a storage to save to"
        await self._storage.save(self._newest, self._sim.clock.unix_ns())
        for replica in self.replicas.values():
            replica.snapshot()

    def end(self) -> None:
        """Lets go of the storage; the members were stopped before."""
        if self._storage is not None:
            self._storage.close()

    def keep(self, index: int, request: WriteRequest) -> None:
        """Called by every member before it applies an entry; the first one counts."""
        if self._storage is not None and index > self._kept:
            self.is_full = True
            self._storage.append(self._sim.clock.unix_ns(), request)
            self.is_full = False
            if self._survives_power_loss:
                self._storage.sync()
            self._kept = index

    @property
    def has_alarm(self) -> bool:
        """Whether a member has no room left. One is enough: all must be able to keep the same."""
        return any(disk.is_full for disk in self.disks.values())

    def set_alarm(self, name: str, *, is_on: bool) -> None:
        """A member has no room left, or has room again."""
        self.disks[name].is_full = is_on
        self._sim.trace.emit("etcd_alarm", name=name, is_on=is_on, is_writable=not self.has_alarm)

    # -- time -------------------------------------------------------------------------------------------

    def wake(self) -> None:
        """Starts Raft's ticks after a possible fault, until the cluster is at rest again."""
        if self._ticking is None and self.replicas:
            self._ticking = self._sim.loop.call_later(TICK_SECONDS, self._tick)

    def _tick(self) -> None:
        self._ticking = None
        for replica in list(self.replicas.values()):
            replica.tick()
        self._trace_leader()
        if not self.is_at_rest():
            self.wake()

    def _trace_leader(self) -> None:
        """Records in the trace which leader a majority follows, or that there is none."""
        leading = self.replicas.get(self.leader)
        running = len(self.replicas)
        members = len(self.names)
        following = sum(replica.raft.leader == leading.raft.id for replica in self.replicas.values()) if leading else 0
        now = ("", 0, running)
        is_elected = False
        if leading is not None and 2 * following > members:
            now = (self.leader, following, running)
            is_elected = leading.raft.term > self._term
            self._term = leading.raft.term
            if not is_elected and following < running:
                return  # Some members do not follow the leader yet, or prepare another election.
        if now != self._traced:
            self._traced = now
            facts = {"term": self._term, "following": now[1], "running": running, "members": members}
            self._sim.trace.emit("etcd_leader", name=now[0], elected=is_elected, **facts)

    def is_at_rest(self) -> bool:
        """Whether every member runs, reaches every other one, and has nothing left to send."""
        endpoints = [f"etcd/{name}" for name in self.names]
        return (
            len(self.replicas) == len(self.names)
            and (self._network.is_free or all(self._is_open(a, b) for a in endpoints for b in endpoints if a != b))
            and quiesced(replica.raft for replica in self.replicas.values())
        )

    def _is_open(self, source: str, target: str) -> bool:
        return Context().run(self._network.is_open, source, target)  # The caller may be a process that has died.

    def _runner(self, name: str) -> Callable[[], Coroutine[Any, Any, None]]:
        """The main function of a member's process: it lives until it is cancelled."""

        async def main() -> None:
            disk = self.disks[name]
            if disk.is_damaged:
                self._sim.trace.emit("etcd_member_refuses", name=name, why="its log is damaged")
                self._processes[name].crash()
            replica = Replica(self._sim.on(self._sim.faults.hosts[name]), f"etcd/{name}", disk, self)
            self.replicas[name] = replica
            replica.work()
            if len(self.replicas) == len(self.names) and not self._term:
                last = self.replicas[self.names[-1]]  # Whichever of them started last.
                last.raft.campaign()  # All are new and here: there is nothing to wait for.
                last.work()
            self.wake()
            try:
                await forever()
            finally:
                del self.replicas[name]
                self._past = replica.machine
                replica.crash()

        return main

    # -- members and messages ---------------------------------------------------------------------------

    def replace(self, name: str) -> None:
        """The disk of a machine is new: its member is another one from the next start on."""
        number = max(self._names) + 1
        self._names[number] = name
        self.disks[name] = ReplicaDisk(number, self._voters)
        self._sim.loop.create_task(self._change_members(name), name=f"replace {name}", context=Context())

    async def _change_members(self, name: str) -> None:
        """What an administrator does: `etcdctl member remove` and `member add`, as soon as there is a leader."""
        for _ in range(REPLACE_TRIES_MAX):
            leader = self.replicas.get(self.leader)
            number = self.disks[name].number
            if leader is not None:
                voters = leader.raft.conf_state.voters
                gone = [voter for voter in voters if self._names[voter] == name and voter != number]
                if number in voters and not gone:
                    return
                changes = [ConfChangeSingle(ConfChangeType.REMOVE_NODE, voter) for voter in gone]
                with suppress(RaftError):
                    added = ConfChangeSingle(ConfChangeType.ADD_NODE, number)
                    leader.raft.propose_conf_change(ConfChange((*changes, added)))
                    leader.work()
            await asyncio.sleep(REPLACE_RETRY_SECONDS)

    def send(self, source: str, message: Message) -> None:
        """Brings a message to another member: at once, later or never, as the network is."""
        name = self._names[message.to]
        if self._network.is_free or self._is_open(source, f"etcd/{name}"):
            self._deliver(name, message)
            return
        self._sim.loop.create_task(self._carry(source, name, message), context=Context())

    async def _carry(self, source: str, name: str, message: Message) -> None:
        if await self._network.cross(source, f"etcd/{name}"):
            self._deliver(name, message)

    def _deliver(self, name: str, message: Message) -> None:
        replica = self.replicas.get(name)
        if replica is not None and replica.raft.id == message.to:
            replica.receive(message)


class MachineDisk:
    """The disk of one machine, as faults know it."""

    def __init__(self, cluster: Cluster, name: str) -> None:
        self._cluster = cluster
        self._name = name

    def corrupt(self) -> None:
        """The log can no longer be read: the member does not start again."""
        self._cluster.disks[self._name].is_damaged = True

    def wipe(self) -> None:
        """Replaces the disk by an empty one."""
        self._cluster.replace(self._name)

    def fill(self) -> None:
        """The database has reached its limit: this member raises the alarm NOSPACE, and all members obey it."""
        self._cluster.set_alarm(self._name, is_on=True)

    def free(self) -> None:
        """An administrator has compacted and defragmented it, and has disarmed the alarm."""
        self._cluster.set_alarm(self._name, is_on=False)


async def forever() -> None:
    """Lives until it is cancelled."""
    await asyncio.get_running_loop().create_future()
