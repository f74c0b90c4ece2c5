"""The moment in which virtual and real time agree, and what a cluster begins with."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import timedelta
from pathlib import Path

import pytest

from kubesim.api.resources import LEASES, NODES
from kubesim.cluster import SimCluster
from kubesim.etcd.storage import Storage
from kubesim.serve.daemon.serve import Tell, boot
from kubesim.serve.daemon import serve
from kubesim.serve.errors import ServiceError
from kubesim.sim.clock import UNIX_EPOCH, wall_now


@asynccontextmanager
async def booted(cluster: SimCluster, tell: Tell = lambda _: None, *, goes_on: bool = False) -> AsyncIterator[None]:
    try:
        await boot(cluster, tell, goes_on=goes_on)
        yield
    finally:
        await cluster.stop()


async def test_after_the_boot_the_cluster_has_the_date_of_the_machine(monkeypatch: pytest.MonkeyPatch) -> None:
    """Teaches: kubectl works out ages on its own clock, so the two must agree."""
    start = wall_now()
    cluster = SimCluster(1, epoch=start - timedelta(seconds=serve.BOOT_SECONDS))
    later = start + timedelta(seconds=3)  # So long did the boot take in real time.
    monkeypatch.setattr(serve, "wall_now", lambda: later)
    async with booted(cluster):
        late_ns = cluster.sim.clock.unix_ns() - (later - UNIX_EPOCH) // timedelta(microseconds=1) * 1000
        assert 0 <= late_ns <= 1000


async def test_progress_is_told_at_every_tenth_of_the_nodes() -> None:
    """Teaches: what takes long says how far it is, and not more often than one can read."""
    heard: list[str] = []
    cluster = SimCluster(20, epoch=wall_now())
    async with booted(cluster, lambda message: heard.append(message["progress"])):
        assert heard == [f"{count} of 20 nodes are Ready" for count in range(2, 21, 2)]


async def test_a_restored_cluster_is_led_again_when_it_serves(tmp_path: Path) -> None:
    """Teaches: a leader that is gone holds its Lease for 15 seconds; a restart waits that long in virtual time."""
    first = SimCluster(2, seed=7, epoch=wall_now())
    first.etcd.attach_storage(Storage(tmp_path))
    async with booted(first):
        revision = first.etcd.store.revision
    cluster = SimCluster(2, seed=9, epoch=wall_now())
    cluster.etcd.attach_storage(Storage(tmp_path))
    async with booted(cluster, goes_on=True):
        leases = {stored.key: stored.object["spec"] for stored in cluster.all(LEASES)}
        for name in ("kube-system/kube-controller-manager", "kube-system/kube-scheduler"):
            assert leases[name]["leaseTransitions"] == 1
        assert cluster.etcd.store.revision > revision, leases


async def test_a_boot_has_an_end_and_a_cluster_that_lived_before_is_served_as_it_is() -> None:
    """Teaches: a cluster that cannot become Ready is a mistake when it is new, and something to look at later."""
    without_kubelets = SimCluster(1, epoch=wall_now())
    without_kubelets.sim.faults.hosts["node-1"].processes.clear()
    with pytest.raises(ServiceError, match="failed to start: timed out after 120 virtual seconds"):
        await boot(without_kubelets, lambda _: None)
    await without_kubelets.stop()
    again = SimCluster(1, epoch=wall_now())
    again.sim.faults.hosts["node-1"].processes.clear()
    async with booted(again, goes_on=True):
        assert again.all(NODES) == []
