"""The safety properties in figure 3 of the Raft paper, under every kind of fault.

A schedule is a few hundred events: delayed, duplicated, reordered or lost messages, crashes with a restart from the
persisted state, slow disks, partitions, elections, membership changes and reads. The checker inspects all members after
each event. At the end all faults are removed, and the cluster must make progress and quiesce.
"""

from __future__ import annotations

from random import Random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.etcd.raft.planted import PLANTED, Plant
from tests.etcd.raft.schedules import Schedule

EVENTS = 300
PLANTED_SCHEDULES_MAX = 1000


@pytest.mark.timeout(360)
@settings(max_examples=300)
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
