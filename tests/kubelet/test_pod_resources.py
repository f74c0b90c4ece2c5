"""Pod-level resources: `spec.resources`."""

import json
from collections.abc import Callable
from typing import Any

import msgspec
import pytest

from kubesim.api.resources import PODS
from kubesim.api.stored import Stored
from kubesim.api.views import PodSpec
from kubesim.kubelet.eviction.pod_usage import ContainerUsage, PodUsage, oom_score_adjustment, rank_for_eviction
from kubesim.kubelet.pod_resources import allocated_status, qos_class
from kubesim.kubelet.pod_state import PodState, new_pod_state
from kubesim.sim import Simulation

NewWorld = Callable[..., Any]
MI = 1 << 20
PLAIN = [{"name": "a", "image": "nginx:1.27"}, {"name": "b", "image": "nginx:1.27"}]


def whole(cpu: str, memory: str) -> dict[str, Any]:
    return {"requests": {"cpu": cpu, "memory": memory}, "limits": {"cpu": cpu, "memory": memory}}


def spec_of(**fields: Any) -> PodSpec:
    return msgspec.convert({"containers": PLAIN, **fields}, PodSpec)


def state_of(name: str, **fields: Any) -> PodState:
    spec = {"containers": PLAIN, **fields}
    return new_pod_state(Stored(1, {"metadata": {"name": name, "uid": name}, "spec": spec}), 0, "")


async def test_pod_level_requests_decide_whether_a_pod_fits(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind("first", PLAIN, resources=whole("1500m", "1Gi"))
    world.bind("second", PLAIN, resources=whole("600m", "1Gi"))
    await world.run_until(5)
    assert world.status("first")["phase"] == "Running"
    assert world.status("first")["allocatedResources"] == {"cpu": "1500m", "memory": "1Gi"}
    assert world.status("first")["resources"] == whole("1500m", "1Gi")
    assert (world.status("second")["phase"], world.status("second")["reason"]) == ("Failed", "OutOfcpu")


async def test_the_pod_level_limit_applies_to_a_container_without_a_limit(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    leak = json.dumps({"a": {"memoryBytes": 50 * MI, "leakBytesPerSecond": 5 * MI}})
    world.bind(containers=PLAIN, resources=whole("500m", "100Mi"), annotations={"kubesim.dev/behavior": leak})
    await world.run_until(8)
    pod = world.pod()
    metadata = {**pod["metadata"], "generation": 2}
    world.api.put(PODS, {**pod, "metadata": metadata, "spec": {**pod["spec"], "resources": whole("500m", "200Mi")}})
    await world.run_until(12)
    assert world.status()["allocatedResources"]["memory"] == "200Mi"
    assert world.container()["restartCount"] == 0, "at 8.8 s both passed 100 MiB"
    await world.run_until(32)
    terminated = world.container()["lastState"]["terminated"]
    # nginx beside it uses 10 MiB: 190 MiB are reached 28 s after the start at 0.8 s.
    assert (terminated["reason"], terminated["finishedAt"]) == ("OOMKilled", "2024-01-13T09:00:28Z")


async def test_containers_share_the_limit_of_their_pod(sim: Simulation, new_world: NewWorld) -> None:
    """Each container is below the limit, but their sum is not. The kernel kills the one that uses more."""
    world = new_world(sim)
    use = {"a": {"memoryBytes": 60 * MI}, "b": {"memoryBytes": 30 * MI, "leakBytesPerSecond": MI}}
    world.bind(
        containers=PLAIN, resources=whole("500m", "100Mi"), annotations={"kubesim.dev/behavior": json.dumps(use)}
    )
    await world.run_until(20)
    a, b = world.status()["containerStatuses"]
    assert b["restartCount"] == 0
    # `b` runs from 1.1 s on (0.8 s and 0.3 s) and has 40 MiB ten seconds later.
    assert a["lastState"]["terminated"]["reason"] == "OOMKilled"
    assert a["lastState"]["terminated"]["finishedAt"] == "2024-01-13T09:00:11Z"


@pytest.mark.parametrize(
    ("resources", "expected"),
    [
        (None, "BestEffort"),
        (whole("1", "1Gi"), "Guaranteed"),
        ({"requests": {"cpu": "1"}, "limits": {"cpu": "2"}}, "Burstable"),
    ],
)
def test_pod_level_resources_determine_the_qos_class(resources: Any, expected: str) -> None:
    assert qos_class(spec_of(resources=resources)) == expected


def test_a_pod_within_its_pod_level_request_is_evicted_last() -> None:
    within, over = state_of("within", resources=whole("1", "500Mi")), state_of("over")
    used = {within: 300 * MI, over: 50 * MI}
    usage = {pod: PodUsage((ContainerUsage("a", memory, 0, "", 1),), True) for pod, memory in used.items()}
    assert rank_for_eviction([within, over], usage, "memory") == [over, within]


def test_the_pod_level_request_affects_the_oom_score_adjustment() -> None:
    """The request is split evenly among the containers: 200 of 1000 MiB is a tenth for each."""
    pod = state_of("p", resources={"requests": {"memory": "200Mi"}})
    assert oom_score_adjustment(pod, "a", 1000 * MI) == 900


def test_the_pod_status_sums_the_resources_of_its_containers() -> None:
    """A limit appears only if every container has one."""
    with_limit = {"name": "a", "resources": {"requests": {"cpu": "100m"}, "limits": {"cpu": "200m", "memory": "1Gi"}}}
    without = {"name": "b", "resources": {"requests": {"cpu": "350m"}, "limits": {"cpu": "1"}}}
    assert allocated_status(spec_of(containers=[with_limit, without])) == {
        "allocatedResources": {"cpu": "450m"},
        "resources": {"requests": {"cpu": "450m"}, "limits": {"cpu": "1200m"}},
    }
    assert allocated_status(spec_of()) == {"resources": {}}


@pytest.mark.parametrize(("memory", "expected"), [("0", "BestEffort"), ("1Gi", "Burstable")])
def test_an_amount_of_zero_does_not_count_for_the_qos_class(memory: str, expected: str) -> None:
    assert qos_class(spec_of(containers=[{"name": "a", "resources": whole("0", memory)}])) == expected


@pytest.mark.parametrize(("name", "expected"), [("system-node-critical", -997), ("system-cluster-critical", 1000)])
def test_only_node_critical_pods_are_protected_from_the_oom_killer(name: str, expected: int) -> None:
    pod = state_of("p", priority=2_000_000_000, priorityClassName=name)
    assert oom_score_adjustment(pod, "a", 1000 * MI) == expected


def test_init_containers_and_sidecars_have_an_oom_score_adjustment() -> None:
    """A sidecar is at least as protected as the smallest regular container."""
    init = [{"name": "init", "resources": whole("1", "100Mi")}, {"name": "sidecar", "restartPolicy": "Always"}]
    pod = state_of("p", containers=[{"name": "a", "resources": whole("1", "300Mi")}], initContainers=init)
    assert [oom_score_adjustment(pod, name, 1000 * MI) for name in ("init", "sidecar", "a")] == [900, 700, 700]


def test_priority_counts_before_missing_statistics_only_for_pids() -> None:
    starting = state_of("starting", priority=10)
    running = state_of("running")
    usage = {starting: PodUsage(), running: PodUsage((ContainerUsage("a", MI, 0, "", 100),), True)}
    assert rank_for_eviction([starting, running], usage, "memory")[0] is starting
    assert rank_for_eviction([starting, running], usage, "pids")[0] is running
