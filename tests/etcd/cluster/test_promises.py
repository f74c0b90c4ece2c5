"""etcd's guarantees to its clients under member failures."""

import pytest

from kubesim.etcd.balancer import BalancedWatch
from kubesim.etcd.raft import Ready
from kubesim.etcd.replica import Replica
from kubesim.etcd.replica_disk import ReplicaDisk
from kubesim.sim import Simulation
from kubesim.sim import run as simulate
from tests.etcd.cluster.trouble import run
from tests.seeding import seeds

PLANTED_SCHEDULES_MAX = 400


@pytest.mark.property
@pytest.mark.parametrize("members", [3, 5])
def test_responses_are_linearizable_and_watches_miss_nothing(members: int) -> None:
    for seed in seeds(50):
        try_one(seed, members)


def forgetful(monkeypatch: pytest.MonkeyPatch) -> None:
    """The disk says yes before it has anything."""
    save = ReplicaDisk.save

    def save_late(self: ReplicaDisk, ready: Ready) -> None:
        last, self.late = getattr(self, "late", None), ready
        if last is not None:
            save(self, last)

    monkeypatch.setattr(ReplicaDisk, "save", save_late)


def reads_alone(monkeypatch: pytest.MonkeyPatch) -> None:
    """A member answers reads from what it has, without asking how far the log is."""

    async def range_alone(self, request):
        return self.store.range(request)

    monkeypatch.setattr(Replica, "serve_range", range_alone)


def skips_one(monkeypatch: pytest.MonkeyPatch) -> None:
    """A watch that moves to another member begins one revision too late."""
    note = BalancedWatch._record_revision

    def note_too_much(self, response) -> None:
        note(self, response)
        self._next_revision += 1

    monkeypatch.setattr(BalancedWatch, "_record_revision", note_too_much)


@pytest.mark.parametrize("plant", [forgetful, reads_alone, skips_one])
def test_a_planted_fault_is_found(plant, monkeypatch: pytest.MonkeyPatch) -> None:
    plant(monkeypatch)
    with pytest.raises(AssertionError):
        try_many(PLANTED_SCHEDULES_MAX)


def try_many(count: int) -> None:
    for seed in range(count):
        try_one(seed, 3)


def try_one(seed: int, members: int) -> None:
    try:
        simulate(lambda: run(seed, Simulation(seed), members))
    except AssertionError as error:
        error.add_note(f"seed {seed}, {members} members")
        raise
