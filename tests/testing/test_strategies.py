"""The API server accepts everything that the strategies generate, and fault schedules can be run."""

from hypothesis import find, given, settings
from hypothesis import strategies as st

from kubesim.api.resources import DEPLOYMENTS, NODES, PODS, SERVICE_ACCOUNTS, Resource
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.sim import run
from kubesim.testing.strategies import FaultAt, deployments, fault_schedules, nodes, pods

quickly = settings(max_examples=25, deadline=None)


async def accepted(resource: Resource, objects: list[Object]) -> None:
    """Creates them on a real apiserver; the controllers are there for the ServiceAccount that Pods need."""
    async with SimCluster(0, without=("scheduler",)) as cluster:
        await cluster.run_until(lambda: cluster.get(SERVICE_ACCOUNTS, "default/default") is not None)
        for made in objects:
            stored = await cluster.client.create(resource, made)
            assert stored.name == made["metadata"]["name"]
            await cluster.client.delete(resource, stored.name, stored.namespace)


@quickly
@given(st.lists(pods(), min_size=1, max_size=5))
def test_every_pod_is_accepted(made: list[Object]) -> None:
    run(lambda: accepted(PODS, made))


async def test_both_containers_of_a_pod_keep_running(cluster: SimCluster) -> None:
    pod = find(pods(name="web"), lambda pod: len(pod["spec"]["containers"]) == 2)
    await cluster.client.create(PODS, pod)
    await cluster.run_for(60)
    statuses = (await cluster.client.get(PODS, "web", "default")).object["status"]["containerStatuses"]
    assert [(each["ready"], each["restartCount"]) for each in statuses] == [(True, 0)] * 2


@quickly
@given(st.lists(deployments(), min_size=1, max_size=5))
def test_every_deployment_is_accepted(made: list[Object]) -> None:
    run(lambda: accepted(DEPLOYMENTS, made))


@quickly
@given(st.lists(nodes(), min_size=1, max_size=5))
def test_every_node_is_accepted(made: list[Object]) -> None:
    run(lambda: accepted(NODES, made))


@quickly
@given(fault_schedules(processes=("scheduler", "apiserver"), until_seconds=60))
def test_a_fault_schedule_undoes_every_crash_and_partition(schedule: list[FaultAt]) -> None:
    troubled: dict[str, str] = {}
    for fault in schedule:
        if fault.verb in ("crash", "partition"):
            assert fault.target not in troubled
            troubled[fault.target] = fault.verb
        else:
            assert troubled.pop(fault.target) == {"restart": "crash", "repair": "partition"}[fault.verb]
    assert troubled == {}
    assert [fault.seconds for fault in schedule] == sorted(fault.seconds for fault in schedule)


async def carried_out(schedule: list[FaultAt]) -> None:
    async with SimCluster(2, behavior="hollow") as cluster:
        for fault in schedule:
            fault.inject(cluster.faults)
        stopped = [name for host in cluster.faults.hosts.values() for name, p in host.processes.items()]
        assert all(cluster.faults.find(name) for name in stopped)
        assert all(process.is_running for host in cluster.faults.hosts.values() for process in host.processes.values())


@settings(quickly, max_examples=10)
@given(fault_schedules(nodes=2, processes=("scheduler",)))
def test_a_fault_schedule_can_be_injected(schedule: list[FaultAt]) -> None:
    run(lambda: carried_out(schedule))
