"""Traces a packet at a given time in the run of a scenario."""

from __future__ import annotations

import asyncio
from typing import Any

from kubesim.cluster import SimCluster
from kubesim.lessons.scenario import Loaded, run_scenario
from kubesim.serve.control.network import trace_packet_path
from kubesim.sim import run


def trace_in_run(loaded: Loaded, seconds: float, body: dict[str, object]) -> dict[str, Any]:
    """Runs a scenario for `seconds`, then traces a packet. The request and response are as in the control API."""
    return run(lambda: _play(loaded, seconds, body))


async def _play(loaded: Loaded, seconds: float, body: dict[str, object]) -> dict[str, Any]:
    kept: list[SimCluster] = []
    playing = asyncio.get_running_loop().create_task(
        run_scenario(loaded, lambda _: None, on_cluster=kept.append), name="scenario"
    )
    booted = asyncio.get_running_loop().create_future()
    await asyncio.sleep(0)
    kept[0].on_booted.append(lambda: booted.set_result(None))
    try:
        await booted
        # Steps at the same time run first.
        await asyncio.sleep(min(seconds + 1e-6, loaded.scenario.spec.until - 1e-6))
        return await trace_packet_path(kept[0], body)
    finally:
        playing.cancel()
