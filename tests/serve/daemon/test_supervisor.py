"""A component that fails is restarted with exponential backoff."""

import asyncio
import io

import pytest

from kubesim.api.resources import NODES
from kubesim.client.client import Client
from kubesim.client.informer import Informers
from kubesim.cluster import SimCluster
from kubesim.serve.daemon.log import Log
from kubesim.serve.daemon.supervisor import Supervisor

HOUR = 3600


class Failing:
    """Runs for `seconds` and then fails."""

    def __init__(self, cluster: SimCluster, client: Client, starts: list[float], seconds: float) -> None:
        self.informers = Informers(cluster.sim, client)
        self._cluster = cluster
        self._starts = starts
        self._seconds = seconds

    async def run(self) -> None:
        """Fails."""
        self._starts.append(self._cluster.sim.clock.now() - HOUR)
        await asyncio.sleep(self._seconds)
        raise ZeroDivisionError("a bug")


async def starts_of(cluster: SimCluster, runs_for_seconds: float, until: float) -> tuple[list[float], str]:
    """When a component that fails so long after its start was started, and what the log says."""
    starts: list[float] = []
    out = io.StringIO()
    asyncio.get_running_loop().set_exception_handler(Supervisor(cluster.sim, Log(out)).note)
    await asyncio.sleep(HOUR - cluster.sim.clock.now())
    cluster.add("operator", lambda client: Failing(cluster, client, starts, runs_for_seconds))
    await cluster.run_for(until)
    cluster.faults.crash("operator")
    return starts, out.getvalue()


@pytest.mark.cluster(nodes=1)
async def test_a_component_that_fails_is_restarted_after_ten_seconds_then_twenty(cluster: SimCluster) -> None:
    starts, log = await starts_of(cluster, 1, until=1300)
    assert starts == [0, 11, 32, 73, 154, 315, 616, 917, 1218]
    assert "component_failed component=operator" in log
    assert "ZeroDivisionError: a bug" in log
    assert log.count("component_restarts") == 8


@pytest.mark.cluster(nodes=1)
async def test_the_backoff_resets_after_a_component_has_run_for_ten_minutes(cluster: SimCluster) -> None:
    starts, _ = await starts_of(cluster, 600, until=1900)
    assert starts == [0, 610, 1220, 1830]


@pytest.mark.cluster(nodes=1)
async def test_other_components_keep_running_when_one_fails(cluster: SimCluster) -> None:
    await starts_of(cluster, 1, until=30)
    (node,) = cluster.all(NODES)
    assert node.object["status"]["conditions"][-1]["status"] == "True"


@pytest.mark.cluster(nodes=0)
async def test_a_failure_outside_of_any_component_is_only_logged(cluster: SimCluster) -> None:
    out = io.StringIO()
    Supervisor(cluster.sim, Log(out)).note(asyncio.get_running_loop(), {"message": "a client left"})
    assert 'failure message="a client left"' in out.getvalue()
