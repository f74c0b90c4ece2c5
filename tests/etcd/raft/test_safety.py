"""The safety properties in figure 3 of the Raft paper, under every kind of fault.

A schedule is a few hundred events: delayed, duplicated, reordered or lost messages, crashes with a restart from the
persisted state, slow disks, partitions, elections, membership changes and reads. The checker inspects all members after
each event. At the end all faults are removed, and the cluster must make progress and quiesce.
"""

from random import Random

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from tests.etcd.raft.planted import PLANTED, Plant
from tests.etcd.raft.schedules import Schedule

EVENTS = 300
PLANTED_SCHEDULES_MAX = 1000
# Member 3 receives a snapshot while its slow disk writes an earlier Ready, and crashes before it persists the snapshot.
CRASH_WITH_A_PENDING_SNAPSHOT = {
    0: 251, 1: 188, 62: 147, 63: 2, 64: 193, 65: 1, 416: 47, 417: 2, 426: 101, 428: 202, 564: 246, 566: 241, 596: 147,
    597: 2,
}  # fmt: skip


@pytest.mark.timeout(360)
@settings(max_examples=300)
@example(events=bytes(CRASH_WITH_A_PENDING_SNAPSHOT.get(index, 0) for index in range(2 * EVENTS)), seed=1)
@given(st.binary(min_size=2 * EVENTS, max_size=2 * EVENTS), st.integers(0, 2**16))
def test_a_cluster_is_safe_under_any_fault_schedule_and_recovers(events, seed):
    schedule = Schedule(seed=seed)
    schedule.run(events)
    schedule.recover()


@pytest.mark.parametrize(("plant", "kinds"), PLANTED.items(), ids=lambda value: getattr(value, "__name__", ""))
def test_the_checker_finds_a_planted_fault(plant: Plant, kinds: tuple[str, ...], monkeypatch):
    plant(monkeypatch)
    with pytest.raises(AssertionError):
        run_many(*kinds)


def run_many(*kinds: str) -> None:
    for seed in range(PLANTED_SCHEDULES_MAX):
        schedule = Schedule(seed=seed)
        schedule.run(Random(seed).randbytes(2 * EVENTS), *kinds)
        schedule.recover()
