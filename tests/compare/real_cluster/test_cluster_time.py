"""A replay adopts the clock of a served cluster."""

import asyncio
import json
from types import SimpleNamespace

from kubesim.compare.real_cluster.cluster_time import adopt_cluster_time
from kubesim.sim import loop as loop_module


async def test_a_replay_keeps_up_with_the_clusters_clock_while_it_is_busy(sim, monkeypatch):
    async def read(path):
        return json.dumps({"mode": "paced", "speed": 20, "seconds": 0, "date": "2030-01-01T00:00:00Z"}).encode()

    wall_ns = 0
    monkeypatch.setattr(loop_module, "wall", SimpleNamespace(monotonic_ns=lambda: wall_ns))
    await adopt_cluster_time(sim, SimpleNamespace(access=SimpleNamespace(profile="main"), read=read))
    wall_ns += 2 * 10**9
    await asyncio.sleep(0)
    sim.loop.virtual()
    assert sim.clock.now() == 40
