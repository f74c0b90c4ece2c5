"""A Raft cluster without a clock or a network: members with lossy disks, and a list of messages in flight."""

from collections.abc import Callable, Iterable
from functools import partial

from kubesim.etcd.raft import (
    Config,
    ConfState,
    Entry,
    EntryType,
    HardState,
    Message,
    Raft,
    ReadState,
    Ready,
    Snapshot,
    is_quiesced,
)
from tests.etcd.raft.checker import Checker


class Disk:
    """Keeps what was synced. A hard state in which only the commit index changed waits for the next sync."""

    def __init__(self, first: Snapshot) -> None:
        self.snapshot = first
        self.entries: list[Entry] = []
        self.written = self.hard_state = HardState()

    def save(self, ready: Ready) -> None:
        if ready.snapshot is not None:
            self.snapshot, self.entries = ready.snapshot, []
        if ready.entries:
            self.entries = [entry for entry in self.entries if entry.index < ready.entries[0].index]
            self.entries += ready.entries
        self.written = ready.hard_state or self.written
        if ready.must_sync:
            self.hard_state = self.written

    def keep(self, snapshot: Snapshot) -> None:
        """A snapshot of the member's own replaces the entries up to it."""
        self.entries = [entry for entry in self.entries if entry.index > snapshot.index]
        self.snapshot = snapshot


class Member:
    """One member's driver: it does what each Ready says, in two steps between which it can crash."""

    def __init__(self, cluster: Cluster, config: Config, first: Snapshot) -> None:
        self.cluster = cluster
        self.config = config
        self.disk = Disk(first)
        self.down = False
        self.slow = False  # Its disk takes time: a Ready is begun and not finished.
        self.work: Ready | None = None
        self.reads: list[ReadState] = []
        self.last_applied = 0  # The index that the state machine has really reached.
        self.start()

    def start(self) -> None:
        disk = self.disk
        self.down = False
        self.work = None
        if not self.cluster.persistent or not self.last_applied:
            self.applied: list[object] = list(disk.snapshot.data or ())
            self.last_applied = disk.snapshot.index
        self.raft = Raft(self.config, disk.snapshot, disk.entries, disk.hard_state, applied=self.last_applied)

    def crash(self) -> None:
        self.down = True
        self.disk.written = self.disk.hard_state

    def begin(self) -> bool:
        """Takes a Ready and sends what may leave before it is persisted."""
        if self.down or self.work is not None or (ready := self.raft.ready()) is None:
            return False
        self.work = ready
        self.cluster.send(ready.messages)
        return True

    def finish(self) -> None:
        """Persists, keeps its promises, applies."""
        if self.down or (ready := self.work) is None:
            return
        self.disk.save(ready)
        self.cluster.checker.persisted(self.raft, ready)
        self.cluster.send(ready.messages_after_append)
        if ready.snapshot is not None:
            assert isinstance(ready.snapshot.data, tuple)
            self.applied = list(ready.snapshot.data)
            self.last_applied = ready.snapshot.index
        for entry in ready.committed_entries:
            self.last_applied = entry.index
            if entry.type is EntryType.NORMAL and entry.data is not None:
                self.applied.append(entry.data)
        self.reads += ready.read_states
        self.work = None
        self.raft.advance()
        assert self.raft.log.applied == self.last_applied, "Raft's applied index is not that of the state machine"
        self.cluster.checker.applied(self.raft, ready, self.applied)

    def run(self) -> None:
        """Does all that there is to do, unless its disk is slow."""
        self.finish()
        while self.begin() and not self.slow:
            self.finish()

    def compact(self, kept: int = 0) -> None:
        """Takes a snapshot and forgets the entries before, but for the last `kept`."""
        self.run()
        if self.work is None and not self.down:
            snapshot = self.raft.create_snapshot(tuple(self.applied))
            self.disk.keep(snapshot)
            self.raft.compact(max(snapshot.index - kept, self.raft.log.offset))


class Cluster:
    """Members 1 to `size`, of which those in `voters` vote from the start.

    `randrange` draws what is added to election timeouts; by default member 1 waits 0 ticks longer, member 2 one, and
    so on. With `persistent` the state machines survive a crash, and only the log after them is applied again.
    """

    def __init__(
        self,
        size: int = 3,
        voters: tuple[int, ...] = (),
        *,
        randrange: Callable[[int], int] | None = None,
        persistent: bool = False,
        **config: int | bool,
    ) -> None:
        self.persistent = persistent
        self.checker = Checker()
        self.messages: list[Message] = []
        self.cut: set[tuple[int, int]] = set()  # (from, to): nothing gets through.
        first = Snapshot(conf_state=ConfState(voters or tuple(range(1, size + 1))))
        self.members: dict[int, Member] = {}
        for member in range(1, size + 1):
            draw = randrange or partial(min, member - 1)
            self.members[member] = Member(self, Config(member, draw, **config), first)  # type: ignore[arg-type]

    def __getitem__(self, member: int) -> Raft:
        return self.members[member].raft

    @property
    def leader(self) -> int:
        """The leader of the latest term, 0 if there is none."""
        leading = [member for member in self.live() if member.raft.leader == member.raft.id]
        return max(leading, key=lambda member: member.raft.term).raft.id if leading else 0

    def live(self) -> list[Member]:
        return [member for member in self.members.values() if not member.down]

    def send(self, messages: Iterable[Message]) -> None:
        self.messages += [message for message in messages if (message.from_, message.to) not in self.cut]

    def deliver(self, position: int = 0, *, again: bool = False) -> None:
        """Delivers one message, by default the oldest; `again`: it stays on its way and will come twice."""
        message = self.messages[position] if again else self.messages.pop(position)
        member = self.members[message.to]
        if not member.down:
            member.raft.step(message)
            member.run()

    def settle(self) -> None:
        """Delivers all messages, and those that they cause."""
        for member in self.members.values():
            member.run()
        for _ in range(100_000):
            if not self.messages:
                return
            self.deliver()
        raise AssertionError("the members never stop talking")

    def tick(self, *members: int, times: int = 1) -> None:
        """Lets time pass for all members or for some, and delivers what comes of it."""
        for _ in range(times):
            for member in members or tuple(self.members):
                if not self.members[member].down:
                    self[member].tick()
            self.settle()

    def elect(self, member: int) -> None:
        self[member].campaign()
        self.settle()
        assert self.leader == member

    def isolate(self, member: int) -> None:
        """Cuts all links of a member, and loses what is on them."""
        self.cut |= {(member, other) for other in self.members} | {(other, member) for other in self.members}
        self.messages = [message for message in self.messages if (message.from_, message.to) not in self.cut]

    def heal(self) -> None:
        self.cut.clear()

    def is_quiesced(self) -> bool:
        """Whether the present members need no ticks."""
        leader = self.leader
        members = {leader, *self[leader].conf_state.members} if leader else self.members
        return not self.messages and is_quiesced(self[member] for member in members)
