"""Traces a packet at a given time in the run of a scenario."""

from typing import Any

from kubesim.scenario import Loaded
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.serve.control.network import trace_packet_path
from kubesim.serve.control.why_in_run import run_until
from kubesim.sim import run


def trace_in_run(loaded: Loaded, seconds: float, body: dict[str, object]) -> dict[str, Any]:
    """Runs a scenario for `seconds`, then traces a packet. The request and response are as in the control API."""
    return run(lambda: _play(loaded, seconds, body))


async def _play(loaded: Loaded, seconds: float, body: dict[str, object]) -> dict[str, Any]:
    scenario = ScenarioRun(loaded, lambda _: None)
    async with run_until(scenario, seconds):
        return await trace_packet_path(scenario.cluster, body)
