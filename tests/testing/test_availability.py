"""The conditions and disruptions of `kubesim test app` in tests."""

from collections.abc import Awaitable, Callable
from pathlib import Path

import pytest
from hypothesis import Phase, given, settings

from kubesim.api.resources import DEPLOYMENTS
from kubesim.cluster import SimCluster
from kubesim.kubelet import NodeConfig
from kubesim.sim import run
from kubesim.testing import (
    always,
    checked_cluster,
    eventually,
    install_application,
    service_answers,
    stays_available,
    survives,
)
from kubesim.testing.availability import crash, drain, rollout, zone_loss
from kubesim.testing.strategies import FaultAt, disruptions, fault_schedules
from tests.seeding import seeded

EXAMPLES = Path(__file__).parents[2] / "examples" / "availability"
ZONED = [NodeConfig("node-1", zone="a"), NodeConfig("node-2", zone="a"), NodeConfig("node-3", zone="b")]
few = settings(max_examples=8, deadline=None, phases=[Phase.generate])


async def deploy(cluster: SimCluster, replicas: int) -> str:
    """Starts a Deployment with a Service, and returns the node of its first Pod."""
    await cluster.kubectl.run(f"create deployment web --image=nginx --replicas={replicas}")
    await cluster.kubectl.run("expose deployment web --port=80")
    await eventually(lambda c: service_answers(c, "web") and c.all_ready(DEPLOYMENTS))
    return str(cluster.pods("web")[0].object["spec"]["nodeName"])


def in_new_cluster(test: Callable[[SimCluster], Awaitable[None]]) -> None:
    async def main() -> None:
        async with checked_cluster(settle=False, nodes=ZONED, without=["leader-election"]) as cluster:
            await test(cluster)

    run(main)


def test_always_sees_a_crash_that_is_too_short_for_the_api_to_show() -> None:
    async def test(cluster: SimCluster) -> None:
        node = await deploy(cluster, 1)
        always(lambda c: service_answers(c, "default/web"))
        cluster.faults.crash(node)
        await cluster.run_for(0.001)
        pytest.fail("the crash was not noticed")

    with pytest.raises(AssertionError, match="this should always hold: service_answers"):
        in_new_cluster(test)


async def test_downtime_is_added_up_and_compared_with_the_limit(cluster: SimCluster) -> None:
    node = await deploy(cluster, 1)

    async def freeze_twice() -> None:
        for _ in range(2):
            cluster.faults.pause(node)
            await cluster.run_for(3)
            cluster.faults.resume(node)
            await cluster.run_for(1)

    with stays_available("web", max_downtime=6):
        await freeze_twice()
    with pytest.raises(AssertionError, match="for 6 s; max_downtime is 5"), stays_available("web", max_downtime=5):
        await freeze_twice()


@pytest.mark.parametrize("condition", [lambda c: service_answers(c, "web"), lambda c: c.all_ready(DEPLOYMENTS)])
def test_generated_node_failures_reveal_a_single_replica(condition: Callable[[SimCluster], bool]) -> None:
    @few
    @given(fault_schedules())
    def check(schedule: list[FaultAt]) -> None:
        async def test(cluster: SimCluster) -> None:
            await deploy(cluster, 1)
            always(condition)
            began = cluster.sim.clock.now()
            for fault in schedule:
                await cluster.run_for(began + fault.seconds - cluster.sim.clock.now())
                fault.inject(cluster.faults)

        in_new_cluster(test)

    with pytest.raises(AssertionError, match="this should always hold"):
        check()


def disruption_test(replicas: int) -> Callable[..., None]:
    @few
    @given(disruptions(zones=["b"], length_max=2))
    def check(sequence: list) -> None:
        async def test(cluster: SimCluster) -> None:
            await deploy(cluster, replicas)
            await survives(*sequence)

        in_new_cluster(test)

    return check


def test_generated_disruptions_reveal_a_single_replica() -> None:
    with pytest.raises(AssertionError, match=r"(?s)Service default/web has no endpoint.*change: spec\.replicas"):
        disruption_test(1)()


@pytest.mark.property
def test_three_replicas_survive_generated_disruptions() -> None:
    seeded(disruption_test(3))()


async def test_a_blocked_drain_fails_with_its_cause(cluster: SimCluster) -> None:
    node = await deploy(cluster, 1)
    await cluster.kubectl.run("create poddisruptionbudget web --selector=app=web --min-available=1")
    with pytest.raises(AssertionError, match=rf"(?s)after: drain of {node}.*spec\.minAvailable"):
        await survives(drain(node))


@pytest.mark.parametrize(
    ("flag", "field"), [("--selector=app=wbe", "spec.selector"), ("--target-port=http", "targetPort")]
)
async def test_a_service_without_endpoints_does_not_survive(cluster: SimCluster, flag: str, field: str) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx")
    await cluster.kubectl.run(f"expose deployment web --port=80 {flag}")
    with pytest.raises(AssertionError, match=rf"(?s)has no endpoint.*change: .*{field}") as raised:
        await survives(crash("node-1"))
    assert [each.path.name for each in raised.traceback.filter(raised)] == [Path(__file__).name]


@pytest.mark.cluster(behavior="healthy")
async def test_manifests_are_installed_as_by_the_command(cluster: SimCluster) -> None:
    assumptions = await install_application(EXAMPLES / "recreate" / "broken.yaml")
    assert assumptions[0].startswith("The programs work")
    with pytest.raises(AssertionError, match=r"change: spec\.strategy\.type"):
        await survives(rollout())


@pytest.mark.cluster(behavior="healthy")
async def test_the_default_storage_hides_no_read_write_once_volume(cluster: SimCluster) -> None:
    await install_application(EXAMPLES / "read-write-once" / "broken.yaml")
    with pytest.raises(AssertionError, match="access mode allows only one node"):
        await survives(rollout())


@pytest.mark.cluster(behavior="healthy")
async def test_a_workload_with_a_missing_tag_does_not_survive(cluster: SimCluster) -> None:
    await cluster.kubectl("create deployment web --image=nginx:1.161")
    with pytest.raises(AssertionError, match="cannot pull their image"):
        await survives(rollout())


async def test_installing_manifests_needs_programs_that_work(cluster: SimCluster) -> None:
    with pytest.raises(AssertionError, match='behavior="healthy"'):
        await install_application(EXAMPLES / "recreate" / "broken.yaml")


@pytest.mark.cluster(nodes=ZONED)
async def test_a_quorum_is_lost_with_the_larger_zone(cluster: SimCluster) -> None:
    await deploy(cluster, 3)
    with pytest.raises(AssertionError, match=r"(?s)fewer than 2 working Pods.*after: loss of zone a"):
        await survives(zone_loss("a"), quorums={"web": None})


@pytest.mark.parametrize(("disruption", "message"), [(crash("node-9"), "no Ready node"), (zone_loss("c"), "zone")])
async def test_an_unknown_node_or_zone_is_an_error(cluster: SimCluster, disruption, message: str) -> None:
    await deploy(cluster, 1)
    with pytest.raises(LookupError, match=message):
        await survives(disruption)


@pytest.mark.cluster(nodes=0, settle=False)
async def test_a_service_must_exist_at_some_time_to_stay_available(cluster):
    with pytest.raises(AssertionError, match="no Service default/wbe"), stays_available("wbe", max_downtime=30):
        await cluster.run_for(1)
    with stays_available("temporary", max_downtime=30):
        await cluster.kubectl.run("create service clusterip temporary --tcp=80")
        await cluster.run_for(1)
        await cluster.kubectl.run("delete service temporary")


@few
@given(fault_schedules(until_seconds=0.1))
def test_a_fault_schedule_ends_by_its_limit(schedule):
    assert all(fault.seconds <= 0.1 for fault in schedule)


@pytest.mark.cluster(nodes=1, settle=False, without=["leader-election"])
async def test_an_outage_of_one_port_names_it(cluster):
    await cluster.kubectl.run("create deployment web --image=nginx")
    await cluster.kubectl.run("create service clusterip web --tcp=80:80,81:80")
    await eventually(lambda c: service_answers(c, "web"))
    with pytest.raises(AssertionError, match="answers on port 81"), stays_available("web"):  # noqa: PT012
        await cluster.kubectl.run("""patch service web -p '{"spec": {"ports": [{"port": 81, "targetPort": 9}]}}'""")
        await cluster.run_for(1)
