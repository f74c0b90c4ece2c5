"""Exact latencies of a component's watches and writes."""

import asyncio

import pytest

from kubesim.api.resources import CONFIG_MAPS, LEASES, SECRETS
from kubesim.client.informer import Informers
from kubesim.sim.latencies import Delay


class Watcher:
    """Notes when it sees each object, in seconds after the boot."""

    def __init__(self, cluster, client):
        self.client = client
        self.seen = {}
        self.informers = Informers(cluster.sim, client)
        for resource in (CONFIG_MAPS, SECRETS, LEASES):
            self.informers.of(resource).add_handler(
                on_add=lambda new: self.seen.setdefault(new.name, round(cluster.sim.clock.now() - 10, 6))
            )

    async def run(self):
        await self.informers.run()


@pytest.fixture
async def watcher(cluster):
    cluster.add("watcher", lambda client: Watcher(cluster, client))
    watcher = cluster.running("watcher")
    await cluster.run_for(0)
    await watcher.informers.wait_synced()
    return watcher


def named(name):
    return {"metadata": {"name": name}}


async def test_each_event_of_one_kind_arrives_a_fixed_time_after_its_write(cluster, watcher):
    cluster.faults.late_events("watcher", 1, only="configmaps")
    for name in "abc":
        await cluster.client.create(CONFIG_MAPS, named(name), "default")
        await cluster.run_for(0.25)
    await cluster.client.create(SECRETS, named("other"), "default")
    await cluster.run_for(2)
    assert [watcher.seen[name] for name in ("a", "b", "c", "other")] == [1, 1.25, 1.5, 0.75]


async def test_the_end_of_a_latency_delivers_what_it_holds_back(cluster, watcher):
    cluster.faults.late_events("watcher", 5, only="configmaps")
    for name in "ab":
        await cluster.client.create(CONFIG_MAPS, named(name), "default")
        await cluster.run_for(1)
    cluster.faults.late_events("watcher", 0, only="configmaps")
    await cluster.run_for(1)
    assert (watcher.seen["a"], watcher.seen["b"]) == (2, 2)
    delays = cluster.sim.network.latencies.delays_until(cluster.sim.clock.now_ns())
    assert delays == {("watcher", "configmaps"): Delay(2 * 10**9, 2 * 10**9)}


async def test_a_write_takes_its_latency_but_a_read_and_a_lease_do_not(cluster, watcher):
    cluster.faults.late_events("watcher", 0.05, only="writes")
    await watcher.client.list(CONFIG_MAPS, "default")
    await watcher.client.create(LEASES, named("lease"), "default")
    await watcher.client.create(CONFIG_MAPS, named("a"), "default")
    await cluster.run_for(1)
    assert (watcher.seen["lease"], watcher.seen["a"]) == (0, 0.05)


async def test_a_watch_that_breaks_while_events_are_held_back_loses_none(cluster, watcher):
    cluster.faults.late_events("watcher", 100, only="configmaps")
    await asyncio.gather(*(cluster.client.create(CONFIG_MAPS, named(name), "default") for name in "ab"))
    await cluster.faults.stop("apiserver")
    cluster.faults.restart("apiserver")
    await cluster.run_for(150)
    assert {"a", "b"} <= watcher.seen.keys()


async def test_idle_time_is_still_skipped(cluster):
    cluster.faults.late_events("controller-manager", 1, only="nodes")
    await cluster.run_for(3600)
    assert sum(skip.end_ns - skip.start_ns for skip in cluster.sim.loop.idle.skips) > 3500 * 10**9
