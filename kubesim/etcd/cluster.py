"""A multi-member etcd cluster. Each member runs on a separate simulated machine, so it can fail independently.

Three members tolerate one failure, and five tolerate two. Raft's clock (heartbeats and election timeouts, in ticks of
the heartbeat interval) runs only while it can matter: from a fault of a member or a link until all members follow one
leader again and have its whole log. Otherwise the cluster is quiesced, and sends messages only for client requests.

The machines are named `etcd-0`, `etcd-1` and so on. Each runs the process `etcd/NAME`, which writes to `disk/NAME`. A
member with a corrupt disk does not start. A member with a wiped disk has lost its term and vote, so it must rejoin
under a new ID: a configuration change removes the old ID and adds the new one.
"""

import asyncio
from collections.abc import Callable, Coroutine
from contextlib import suppress
from contextvars import Context
from functools import partial
from typing import Any

from kubesim.etcd.member_tracer import MemberTracer
from kubesim.etcd.message_tracer import MessageTracer
from kubesim.etcd.messages import WriteRequest
from kubesim.etcd.raft import (
    ConfChange,
    ConfChangeSingle,
    ConfChangeType,
    HardState,
    Message,
    Raft,
    RaftError,
    Snapshot,
    is_quiesced,
)
from kubesim.etcd.replica import Replica
from kubesim.etcd.replica_disk import ReplicaDisk
from kubesim.etcd.snapshot import StoreState, install, state_of
from kubesim.etcd.state_machine import StateMachine
from kubesim.etcd.storage import Storage
from kubesim.etcd.store import MvccStore
from kubesim.flags.configuration import EtcdConfiguration
from kubesim.sim import Decision, Effect, Process, Rule, Simulation, next_turn
from kubesim.sim.etcd_leader import EtcdLeader

REPLACE_RETRY_SECONDS = 1.0
FIRST_ADDRESS = 200  # Members get the addresses after 192.168.49.200, clear of the nodes.
ELECTION_EVENTS = {"raft.campaign": "etcd_campaign", "raft.vote.granted": "etcd_vote"}  # By rule, for the narration.

STARTED = Rule(
    "raft.started",
    Effect.WAITS,
    brief="started as a follower in term {term}",
    text="{name} has started as a follower in term {term}, and knows no leader yet.",
    remedy="A leader's heartbeat ends the wait. Without one, {name} starts a pre-vote after its election timeout.",
)
STOPPED = Rule(
    "raft.stopped",
    Effect.WAITS,
    brief="not running",
    text="{name} is not running, but still counts as one of {members} members, so the quorum remains {quorum}.",
    remedy="Start the member again. It then catches up from the leader's log.",
)
DAMAGED_LOG = Rule(
    "raft.damaged-log",
    Effect.REFUSES,
    brief="does not start: the write-ahead log is damaged",
    text="{name} does not start, because its write-ahead log is damaged.",
    remedy="Wipe its disk, so that it rejoins as a new member. That needs a quorum; otherwise restore a snapshot.",
)
NO_SPACE = Rule(
    "etcd.alarm.nospace",
    Effect.REFUSES,
    brief="NOSPACE alarm: only reads and deletes are accepted",
    text="{name} has raised the NOSPACE alarm, because its database reached the quota. While any member has this "
    "alarm, the whole etcd cluster accepts only reads and deletes.",
    remedy="Compact and defragment the database, and then run `etcdctl alarm disarm`.",
    controlled_by="--quota-backend-bytes",
)
DISARMED = Rule(
    "etcd.alarm.disarmed",
    Effect.SETTLED,
    brief="NOSPACE alarm disarmed",
    text="The NOSPACE alarm of {name} is no longer active.",
)


class Cluster:
    """Runs the members, owns their disks and carries Raft messages between them."""

    def __init__(self, sim: Simulation, size: int, config: EtcdConfiguration | None = None) -> None:
        self.config = config or EtcdConfiguration()
        self._sim = sim
        self._network = sim.network
        self.names = tuple(f"etcd-{number}" for number in range(size))
        numbers = tuple(range(1, size + 1))
        self._voters = numbers
        self.disks = {name: ReplicaDisk(number, numbers) for number, name in zip(numbers, self.names, strict=True)}
        self._names = dict(zip(numbers, self.names, strict=True))  # By Raft ID, including removed members.
        self.replicas: dict[str, Replica] = {}  # The running members.
        self._stopped_machine = empty_machine(sim)  # The most up-to-date state of a member that has stopped.
        self._stopped_position = (0, 0)  # See `position_of`.
        self._storage: Storage | None = None
        self._survives_power_loss = False
        self.is_full = False
        self._persisted_index = 0  # The index of the last entry in the storage.
        self._ticking: asyncio.TimerHandle | None = None
        self._traced = ("", 0, 0)  # The last trace record: leader, number of followers, number of running members.
        self._term = 0  # The term of the last election in the trace.
        self._restores = 0  # A restore creates a new cluster, which rejects the messages of the old one.
        self._processes: dict[str, Process] = {}
        for number, name in self._names.items():
            host = sim.add_host(name, f"192.168.49.{FIRST_ADDRESS + number}")
            host.disk = MachineDisk(self, name)
            host.add(f"disk/{name}", wait_forever)
            shutdown = partial(self._shut_down, name)
            self._processes[name] = host.add(f"etcd/{name}", self._process_main(name), shutdown=shutdown)
        sim.faults.etcd_leader = EtcdLeader(lambda: self.leader)
        sim.network.subscribe(self.wake)
        self._tracer = MemberTracer(sim, self.disks, self.replicas, self.config.tick_seconds)
        sim.network.subscribe(self._tracer.on_change)
        self._messages = MessageTracer(sim.trace, self.name_of)

    def processes(self) -> list[Process]:
        """The processes of all members, running or not."""
        return list(self._processes.values())

    @property
    def leader(self) -> str:
        """The name of the leader with the highest term, or "" if there is none."""
        leader = [(replica.raft.term, name) for name, replica in self.replicas.items() if replica.is_leader]
        return max(leader)[1] if leader else ""

    @property
    def store(self) -> MvccStore:
        """The store of the most up-to-date member, for readers outside the simulation."""
        return self._latest_machine.store

    @property
    def _latest_machine(self) -> StateMachine:
        latest = max(self.replicas.values(), key=position_of, default=None)
        if latest is None or position_of(latest) < self._stopped_position:
            return self._stopped_machine
        return latest.machine

    # -- persistence, backup and restore ----------------------------------------------------------------

    def attach_storage(self, storage: Storage, *, survives_power_loss: bool = False) -> None:
        """Starts all members from the state in `storage`, and persists each committed write there before it is applied.

        The members' disks are simulated. This storage is on the real disk, and is shared by all of them.
        """
        if not storage.is_new:
            machine = empty_machine(self._sim)
            storage.restore(machine)
            machine.lessor.close()
            self.bootstrap_from(state_of(machine))
        self._storage = storage
        self._survives_power_loss = survives_power_loss

    def bootstrap_from(self, state: StoreState) -> None:
        """Gives every member a new disk with this state, for its next start."""
        machine = self._stopped_machine = empty_machine(self._sim)  # `save` needs it if no member starts.
        install(machine, state.revision, state.leases, state.kvs)
        machine.auth = state.auth
        machine.lessor.close()
        self._stopped_position = (0, 0)
        numbers = tuple(disk.number for disk in self.disks.values())
        for name, number in zip(self.names, numbers, strict=True):
            disk = self.disks[name] = ReplicaDisk(number, numbers)
            disk.snapshot = Snapshot(index=1, term=1, conf_state=disk.snapshot.conf_state, data=state)
            disk.hard_state = HardState(term=1, commit=1)

    def state(self) -> StoreState:
        """The current state of the most up-to-date member."""
        return state_of(self._latest_machine)

    def take_snapshot(self) -> StoreState:
        """Returns a snapshot of the current state, like `etcdctl snapshot save`."""
        state = self.state()
        self._sim.trace.emit("etcd_saved", revision=state.revision)
        return state

    async def restore(self, state: StoreState, bump: int = 0) -> None:
        """Performs disaster recovery: stops all members and starts them as a new cluster from a snapshot.

        The revision goes back too. A watch that has seen a later revision waits for it to be reached again, and misses
        all writes until then. `bump` (--bump-revision with --mark-compacted) avoids this: it raises the revision and
        marks all earlier ones as compacted, so every watch is canceled and its client lists again.
        """
        state = state._replace(revision=state.revision + bump)
        before = self.store.revision
        for process in self._processes.values():
            await process.stop()
        self.bootstrap_from(state)
        for name in self.names:
            self._sim.decisions.resolve(f"etcd/{name}", f"Member {name}", DISARMED())
        self._term = self._persisted_index = 0
        self._restores += 1
        self._sim.trace.emit("etcd_restored", revision=state.revision, before=before, bump=bump)
        for process in self._processes.values():
            process.start()
        await next_turn()  # Let the members start.
        if self._storage is not None:
            await self.save()

    async def save(self) -> None:
        """Writes a snapshot to the storage, and compacts the Raft logs of the members."""
        assert self._storage is not None, "call attach_storage first"
        await self._storage.save(self._latest_machine, self._sim.clock.unix_ns())
        for replica in self.replicas.values():
            replica.snapshot()

    def end(self) -> None:
        """Closes the storage. The members must already be stopped."""
        if self._storage is not None:
            self._storage.close()

    def persist_entry(self, index: int, request: WriteRequest) -> None:
        """Appends a committed entry to the storage. Every member calls this, and only the first call writes."""
        if self._storage is not None and index > self._persisted_index:
            self.is_full = True  # Stays set if the append raises NoSpaceError.
            self._storage.append(self._sim.clock.unix_ns(), request)
            self.is_full = False
            if self._survives_power_loss:
                self._storage.sync()
            self._persisted_index = index

    @property
    def has_alarm(self) -> bool:
        """Whether any member has raised the NOSPACE alarm. One alarm blocks writes on the whole cluster."""
        return any(disk.is_full for disk in self.disks.values())

    def set_alarm(self, name: str, *, is_on: bool) -> None:
        """Raises or disarms the NOSPACE alarm of a member."""
        self.disks[name].is_full = is_on
        self.decide(name, NO_SPACE() if is_on else DISARMED())
        self._sim.trace.emit("etcd_alarm", name=name, is_on=is_on, is_writable=not self.has_alarm)

    def decide(self, name: str, decision: Decision) -> None:
        """Records a decision of a member."""
        self._tracer.on_change()
        self._sim.decisions.record(f"etcd/{name}", f"Member {name}", decision)
        if self._term and (event := ELECTION_EVENTS.get(decision.rule.id)):  # The first election follows no timeout.
            self._sim.trace.emit(event, name=name, **decision.values)

    def on_progress(self, *, is_done: bool) -> None:
        """Called before a member handles its work, and when it `is_done`."""
        self._tracer.on_progress(is_done=is_done)

    def on_received(self, message: Message, raft: Raft) -> None:
        """Called when a member has handled a message, before it responds."""
        self._messages.on_message(message, raft)

    def on_write(self, name: str, request: WriteRequest, stage: str) -> None:
        """Called when a member receives a client's `write`, and when that is `done` or ends in a `timeout`."""
        self._messages.on_write(name, request, stage)

    # -- Raft ticks -------------------------------------------------------------------------------------

    def reconfigure(self, config: EtcdConfiguration) -> None:
        """Changes the timing. The running members restart with it."""
        if config == self.config:
            return
        self.config = config
        self._tracer.tick_seconds = config.tick_seconds
        for process in self._processes.values():
            if process.is_running:
                process.crash()
                process.start()

    def wake(self) -> None:
        """Starts Raft's ticks after a possible fault. They stop when the cluster is quiesced again."""
        if self._ticking is None and self.replicas:
            self._ticking = self._sim.loop.call_later(self.config.tick_seconds, self._tick)

    def _tick(self) -> None:
        self._ticking = None
        self._tracer.is_ticking = True
        for replica in list(self.replicas.values()):
            replica.tick()
        self._tracer.is_ticking = False
        self._tracer.on_change()
        self._trace_leader()
        if not self.is_quiesced():
            self.wake()

    def _trace_leader(self) -> None:
        """Records in the trace which leader a quorum follows, or that there is none."""
        leader = self.replicas.get(self.leader)
        running = len(self.replicas)
        members = len(self.names)
        following = sum(replica.raft.leader == leader.raft.id for replica in self.replicas.values()) if leader else 0
        now = ("", 0, running)
        is_elected = False
        if leader is not None and 2 * following > members:
            now = (self.leader, following, running)
            is_elected = leader.raft.term > self._term
            self._term = leader.raft.term
            if not is_elected and following < running:
                return  # Some members do not follow the leader yet, or are starting another election.
        if now != self._traced:
            self._traced = now
            facts = {"term": self._term, "following": now[1], "running": running, "members": members}
            self._sim.trace.emit("etcd_leader", name=now[0], elected=is_elected, **facts)

    def is_quiesced(self) -> bool:
        """Whether all members are running, can reach each other and have nothing left to send."""
        endpoints = [f"etcd/{name}" for name in self.names]
        return (
            len(self.replicas) == len(self.names)
            and (self._network.is_free or all(self._is_open(a, b) for a in endpoints for b in endpoints if a != b))
            and is_quiesced(replica.raft for replica in self.replicas.values())
        )

    def _is_open(self, source: str, target: str) -> bool:
        return Context().run(self._network.is_open, source, target)  # The caller may be a crashed process.

    def _process_main(self, name: str) -> Callable[[], Coroutine[Any, Any, None]]:
        """Returns the main function of a member's process, which runs until it is canceled."""

        async def main() -> None:
            disk = self.disks[name]
            is_refused = disk.is_damaged
            if is_refused:
                self._sim.trace.emit("etcd_member_refuses", name=name, why="its log is damaged")
                self._processes[name].crash()
            replica = Replica(self._sim.on(self._sim.faults.hosts[name]), f"etcd/{name}", disk, self)
            self.replicas[name] = replica
            self.decide(name, DAMAGED_LOG() if is_refused else STARTED(term=replica.raft.term))
            replica.process_ready()
            if len(self.replicas) == len(self.names) and not self._term:
                last = self.replicas[self.names[-1]]
                last.raft.campaign()  # The cluster is new and complete, so skip the first election timeout.
                last.process_ready()
            self.wake()
            try:
                if disk.number not in self._voters and not is_refused:  # The disk was wiped.
                    await self._change_members(name, disk.number)
                await wait_forever()
            finally:
                del self.replicas[name]
                if position_of(replica) >= self._stopped_position:
                    self._stopped_machine = replica.machine
                    self._stopped_position = position_of(replica)
                replica.crash()
                if not is_refused:
                    self.decide(name, STOPPED(members=len(self.names), quorum=len(self.names) // 2 + 1))

        return main

    async def _shut_down(self, name: str) -> None:
        if (replica := self.replicas.get(name)) is not None:
            replica.try_transfer_leadership_on_shutdown()

    # -- membership and messages ------------------------------------------------------------------------

    def name_of(self, member: int) -> str:
        """The name of the member with this Raft ID."""
        return self._names[member]

    def replace(self, name: str) -> None:
        """Gives a machine an empty disk. At its next start the member joins under a new ID."""
        number = max(self._names) + 1
        self._names[number] = name
        self.disks[name] = ReplicaDisk(number, self._voters)
        self._sim.decisions.resolve(f"etcd/{name}", f"Member {name}", DISARMED())

    async def _change_members(self, name: str, number: int) -> None:
        """Does the equivalent of `etcdctl member remove` and `member add` as soon as there is a leader."""
        while True:
            leader = self.replicas.get(self.leader)
            if leader is not None:
                voters = leader.raft.conf_state.voters
                old_ids = [voter for voter in voters if self._names[voter] == name and voter != number]
                if number in voters and not old_ids:
                    return
                changes = [ConfChangeSingle(ConfChangeType.REMOVE_NODE, voter) for voter in old_ids]
                with suppress(RaftError):
                    added = ConfChangeSingle(ConfChangeType.ADD_NODE, number)
                    leader.raft.propose_conf_change(ConfChange((*changes, added)))
                    leader.process_ready()
            await asyncio.sleep(REPLACE_RETRY_SECONDS)

    def send(self, source: str, message: Message) -> None:
        """Sends a message to another member. Network faults may delay or drop it."""
        name = self._names[message.to]
        if self._messages.is_enabled and (name not in self.replicas or self._network.is_cut(source, f"etcd/{name}")):
            self._messages.on_message(message, None)
        if self._network.is_free or self._is_open(source, f"etcd/{name}"):
            self._deliver(name, message)
            return
        self._sim.loop.create_task(self._send_over_network(source, name, message), context=Context())

    async def _send_over_network(self, source: str, name: str, message: Message) -> None:
        restores = self._restores
        if await self._network.cross(source, f"etcd/{name}") and restores == self._restores:
            self._deliver(name, message)

    def _deliver(self, name: str, message: Message) -> None:
        replica = self.replicas.get(name)
        if replica is not None and replica.raft.id == message.to:
            replica.receive(message)


class MachineDisk:
    """The disk faults of one member's machine."""

    def __init__(self, cluster: Cluster, name: str) -> None:
        self._cluster = cluster
        self._name = name

    def corrupt(self) -> None:
        """Corrupts the log, so that the member cannot restart."""
        self._cluster.disks[self._name].is_damaged = True

    def wipe(self) -> None:
        """Replaces the disk with an empty one."""
        self._cluster.replace(self._name)

    def fill(self) -> None:
        """Fills the database to its quota: the member raises the NOSPACE alarm."""
        self._cluster.set_alarm(self._name, is_on=True)

    def free(self) -> None:
        """Frees space and disarms the alarm, as an administrator does after compaction and defragmentation."""
        self._cluster.set_alarm(self._name, is_on=False)


def empty_machine(sim: Simulation) -> StateMachine:
    """A state machine without keys."""
    return StateMachine(sim.loop, lambda: 0, lambda _: None)


def position_of(replica: Replica) -> tuple[int, int]:
    """How up to date a member is. Lease grants and changes to users advance only the applied index."""
    return replica.store.revision, replica.raft.log.applied


async def wait_forever() -> None:
    """Waits until it is canceled."""
    await asyncio.get_running_loop().create_future()
