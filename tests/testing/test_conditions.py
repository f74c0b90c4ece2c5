"""The one-line conditions `always`, `never`, `eventually`, `until` and `leads_to`."""

from __future__ import annotations

import pytest

from kubesim.api.conditions import condition
from kubesim.api.resources import NODES, PODS
from kubesim.cluster import SimCluster
from kubesim.sim import run
from kubesim.testing import always, eventually, leads_to, never, until
from kubesim.testing.clusters import checked_cluster


def is_lost(cluster: SimCluster) -> bool:
    node = cluster.get(NODES, "node-2")
    return node is not None and condition(node.object, "Ready").get("status") == "Unknown"


async def test_eventually_returns_when_the_condition_holds_or_times_out(cluster: SimCluster) -> None:
    cluster.faults.crash("node-2")
    await eventually(is_lost, within=60)
    assert cluster.sim.clock.now() == 55
    with pytest.raises(AssertionError, match=r"timed out after 5 virtual seconds waiting for c\.count\(PODS\) == 1$"):
        await eventually(lambda c: c.count(PODS) == 1, within=5)


@pytest.mark.parametrize(
    ("say", "what"),
    [
        (lambda: always(lambda c: not is_lost(c)), r"this should always hold: not is_lost\(c\)"),
        (lambda: never(is_lost), "never is lost"),
        (
            lambda: leads_to(is_lost, lambda c: not is_lost(c), within=20),
            "not within 20 s: is lost leads to not is_",
        ),
    ],
)
def test_a_violated_condition_fails_the_test(say: object, what: str) -> None:
    async def main() -> None:
        async with checked_cluster() as cluster:
            assert callable(say)
            say()
            cluster.faults.crash("node-2")
            await cluster.run_for(300)

    with pytest.raises(AssertionError, match=what):
        run(main)


async def test_until_stops_checking_once_the_second_condition_holds(cluster: SimCluster) -> None:
    cluster.faults.crash("node-2")
    await until(lambda c: c.count(PODS) == 0, is_lost, within=100)
    await cluster.kubectl.run("run hello --image=nginx")
    await cluster.run_for(5)


def test_a_condition_without_a_cluster_is_an_error() -> None:
    with pytest.raises(LookupError, match="use the `cluster` fixture, or decorate the test with"):
        always(lambda _: True)
