"""Turns bytes into a fault schedule: each pair selects an event and its target."""

import random
from collections.abc import Callable

from kubesim.etcd.raft import (
    ConfChange,
    ConfChangeSingle,
    ConfChangeTransition,
    ConfChangeType,
    MessageType,
    RaftError,
)
from tests.etcd.raft.cluster import Cluster, Member

SIZE = 5
ELECTION_TICK = 3
CHOICE = (1, 2, 3, 1, 2, 3, 4, 5)
ELECTION = (MessageType.PRE_VOTE, MessageType.PRE_VOTE_RESP, MessageType.VOTE, MessageType.VOTE_RESP)
PAIRS = [{1, 2}, {1, 3}, {2, 3}] * 5 + [{old, new} for old in (1, 2, 3, 4) for new in (4, 5)]
TYPES = tuple(ConfChangeType)
TRANSITIONS = tuple(ConfChangeTransition)


class Schedule:
    """One run of five members: all vote, or only three and the others may join.

    A message carries one entry, so that more can go wrong. The seed also chooses how the members behave.
    """

    def __init__(self, seed: int) -> None:
        self.cluster = Cluster(
            SIZE,
            (1, 2, 3) if seed % 4 else (1, 2, 3, 4, 5),
            persistent=seed % 5 < 2,
            randrange=random.Random(seed).randrange,
            election_tick=ELECTION_TICK,
            max_size_per_message=1,
            max_inflight_messages=2,
            pre_vote=seed % 3 == 0,
            check_quorum=seed % 2 == 0,
        )
        self.proposals = 0
        # How often each thing happens, if it does.
        self.actions: tuple[tuple[int, Callable[[int], None]], ...] = (
            (12, self.deliver),
            (12, self.talk),
            (5, self.deliver_late),
            (3, self.deliver_twice),
            (2, self.lose),
            (3, self.lose_all),
            (5, self.tick),
            (7, self.elect),
            (5, self.propose),
            (2, self.crash),
            (2, self.restart),
            (2, self.isolate),
            (2, self.heal),
            (1, self.slow_disk),
            (1, self.compact),
            (1, self.change_members),
            (1, self.transfer),
            (2, self.read),
        )

    def member(self, which: int) -> Member:
        """One of all, more often one of those that vote from the start."""
        return self.cluster.members[CHOICE[which % len(CHOICE)]]

    def run(self, schedule: bytes, *kinds: str) -> None:
        """Lets it all happen; the checker looks at each step.

        Only `kinds` of trouble happen. By default the first two bytes choose some: a run with fewer kinds gets
        deeper into them ("swarm testing").
        """
        chosen = int.from_bytes(schedule[:2], "big") << 2 | 3  # Messages arrive in any case.
        table = [
            action
            for place, (weight, action) in enumerate(self.actions)
            if (place < 2 or action.__name__ in kinds if kinds else chosen >> place & 1)
            for _ in range(weight)
        ]
        for kind, argument in zip(schedule[2::2], schedule[3::2], strict=False):
            table[kind % len(table)](argument)

    def recover(self) -> None:
        """Everything is repaired: from now on the cluster has to make progress, and to come to rest."""
        cluster = self.cluster
        cluster.heal()
        for member in cluster.members.values():
            member.slow = False
            if member.down:
                member.start()
        cluster.settle()
        self._tick_until(lambda: cluster.leader != 0 and cluster.is_quiesced())
        self._propose_at(cluster.leader, "the last")
        cluster.settle()
        applied = cluster.members[cluster.leader].applied
        assert applied[-1] == "the last"
        for member in cluster[cluster.leader].conf_state.members:
            assert cluster.members[member].applied == applied, f"member {member} has another state"
        assert cluster.is_quiesced()

    def _tick_until(self, condition: Callable[[], bool]) -> None:
        for _ in range(200):
            if condition():
                return
            self.cluster.tick()
        raise AssertionError("a healed cluster makes no progress")

    def deliver(self, count: int) -> None:
        for _ in range(count % 4 + 1):
            if self.cluster.messages:
                self.cluster.deliver()

    def talk(self, argument: int) -> None:
        """Two members exchange a few messages, while the others wait."""
        count, pair = divmod(argument, len(PAIRS))
        for _ in range(count + 1):
            places = [
                place
                for place, message in enumerate(self.cluster.messages)
                if {message.from_, message.to} == PAIRS[pair]
            ]
            if places:
                self.cluster.deliver(places[0])

    def deliver_late(self, which: int) -> None:
        if self.cluster.messages:
            self.cluster.deliver(which % len(self.cluster.messages))

    def deliver_twice(self, which: int) -> None:
        if self.cluster.messages:
            self.cluster.deliver(which % len(self.cluster.messages), again=True)

    def lose(self, which: int) -> None:
        if self.cluster.messages:
            del self.cluster.messages[which % len(self.cluster.messages)]

    def tick(self, which: int) -> None:
        for member in self.cluster.live() if which % 8 == 0 else [self.member(which)]:
            if not member.down:
                member.raft.tick()
                member.run()

    def lose_all(self, _: int) -> None:
        self.cluster.messages.clear()

    def elect(self, which: int) -> None:
        """Stands for election, and only the election goes on. What was said before is late, or mostly lost."""
        member = self.member(which)
        if member.down:
            return
        if which >= 64:
            self.cluster.messages.clear()
        for other in self.cluster.live():
            other.raft.election_elapsed = ELECTION_TICK  # They have not heard a leader for long enough.
        member.raft.campaign()
        member.run()
        while votes := [place for place, message in enumerate(self.cluster.messages) if message.type in ELECTION]:
            self.cluster.deliver(votes[0])

    def propose(self, which: int) -> None:
        self.proposals += 1
        self._propose_at(self.member(which).raft.id, self.proposals)

    def _propose_at(self, which: int, data: object) -> None:
        member = self.cluster.members[which]
        if not member.down:
            try:
                member.raft.propose(data, size=1)
            except RaftError:
                return
            member.run()

    def crash(self, which: int) -> None:
        self.member(which).crash()

    def restart(self, which: int) -> None:
        down = [member for member in self.cluster.members.values() if member.down]
        for member in down[which % SIZE :] or down:
            member.start()

    def isolate(self, which: int) -> None:
        self.cluster.isolate(self.member(which).raft.id)

    def heal(self, _: int) -> None:
        self.cluster.heal()

    def slow_disk(self, which: int) -> None:
        member = self.member(which)
        member.slow = not member.slow
        member.run()

    def compact(self, which: int) -> None:
        self.member(which).compact(kept=which // SIZE % 3)

    def change_members(self, argument: int) -> None:
        argument, node = divmod(argument, SIZE)
        argument, kind = divmod(argument, len(TYPES))
        changes = [ConfChangeSingle(TYPES[kind], node + 1)]
        if argument % 2:
            changes.append(ConfChangeSingle(TYPES[(kind + 1) % len(TYPES)], (node + 1) % SIZE + 1))
        change = ConfChange(tuple(changes), TRANSITIONS[argument % 2])
        for member in self.cluster.live():
            try:
                member.raft.propose_conf_change(change)
            except RaftError:
                continue
            member.run()
            return

    def transfer(self, which: int) -> None:
        for member in self.cluster.live():
            if member.raft.leader == member.raft.id:
                try:
                    member.raft.transfer_leader(self.member(which).raft.id)
                except RaftError:
                    continue
                member.run()

    def read(self, which: int) -> None:
        member = self.member(which)
        if not member.down:
            try:
                member.raft.read_index(self.cluster.checker.commit)
            except RaftError:
                return
            member.run()
