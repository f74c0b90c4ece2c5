"""The rule by which a driver stops ticking, in a cluster without faults: no message is lost, but disks can be slow."""

from random import Random

from hypothesis import given, settings
from hypothesis import strategies as st

from kubesim.etcd.raft import RaftError, Ready
from tests.etcd.raft.checker import Checker
from tests.etcd.raft.schedules import Schedule

EVENTS = 150


class Restless(Checker):
    """Notes what obliges a driver to tick: a Ready with a `soft_state`."""

    def __init__(self) -> None:
        super().__init__()
        self.ticking = True

    def applied(self, raft, ready: Ready, state_machine) -> None:
        super().applied(raft, ready, state_machine)
        self.ticking |= ready.soft_state is not None


class HealthyCluster(Schedule):
    """Members tick only while the rule says so, and each link keeps its messages in order."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self.checker = self.cluster.checker = Restless()
        self.random = Random(seed)
        self.proposed: list[object] = []

    def arrive(self, _: int = 0) -> None:
        """The first message of some link arrives."""
        links = {(message.from_, message.to): place for place, message in reversed([*enumerate(self.cluster.messages)])}
        if links:
            self.cluster.deliver(self.random.choice(sorted(links.values())))

    def tick_if_needed(self, _: int = 0) -> None:
        if self.checker.ticking and not self.cluster.is_quiesced():
            self.tick(0)
        else:
            self.checker.ticking = False

    def propose_somewhere(self, _: int = 0) -> None:
        member = self.random.choice([1, 2, 3])
        try:
            self.cluster[member].propose(len(self.proposed))
        except RaftError:
            return
        self.proposed.append(len(self.proposed))
        self.cluster.members[member].run()

    def move(self, which: int) -> None:
        """A transfer of leadership also obliges the driver to tick."""
        self.transfer(which)
        self.checker.ticking = True

    def happen(self) -> None:
        events = {
            self.arrive: 30,
            self.tick_if_needed: 5,
            self.propose_somewhere: 5,
            self.slow_disk: 1,
            self.read: 2,
            self.change_members: 1,
            self.move: 1,
        }
        self.random.choices([*events], [*events.values()])[0](self.random.randrange(256))


@settings(max_examples=100)
@given(st.integers(0, 2**32))
def test_a_healthy_cluster_finishes_all_work_although_ticks_stop_when_it_quiesces(seed):
    cluster = HealthyCluster(seed)
    for _ in range(EVENTS):
        cluster.happen()
    for member in cluster.cluster.members.values():
        member.slow = False
    for _ in range(200):
        cluster.cluster.settle()
        if not cluster.checker.ticking:
            break
        cluster.tick_if_needed()
    assert cluster.cluster.is_quiesced()
    members = cluster.cluster[cluster.cluster.leader].conf_state.members
    assert len({tuple(cluster.cluster.members[member].applied) for member in members}) == 1
