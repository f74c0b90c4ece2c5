"""Memory pressure on a node: the condition, eviction order, messages and admission."""

import json
from collections.abc import Callable
from typing import Any

import msgspec

from kubesim.api.node_records import EVICTION_RANKING
from kubesim.kubelet import KubeletConfiguration, NodeConfig
from kubesim.kubelet.node_config import allocatable
from kubesim.sim import Simulation
from kubesim.sim.trace import Record

NewWorld = Callable[..., Any]
MI = 1 << 20
CAPACITY = {"cpu": "2", "memory": "1Gi", "ephemeral-storage": "20Gi", "pods": "110"}  # The system uses 128Mi.
SMALL = NodeConfig("node-1", capacity=CAPACITY, images=("nginx:1.27", "busybox:1.36"))


def configured(**fields: Any) -> NodeConfig:
    return msgspec.structs.replace(SMALL, configuration=KubeletConfiguration(**fields))


def leaking(mebibytes: int, start: int = 20) -> dict[str, str]:
    return {"kubesim.dev/behavior": json.dumps({"leakBytesPerSecond": mebibytes * MI, "memoryBytes": start * MI})}


def using(mebibytes: int) -> dict[str, str]:
    return {"kubesim.dev/behavior": json.dumps({"memoryBytes": mebibytes * MI})}


def asking(memory: str) -> list[dict[str, Any]]:
    return [{"name": "c", "image": "nginx:1.27", "resources": {"requests": {"memory": memory}}}]


def node_condition(world: Any, kind: str) -> dict[str, Any]:
    found: dict[str, Any] = next(each for each in world.node_object()["status"]["conditions"] if each["type"] == kind)
    return found


async def test_a_pod_that_leaks_is_evicted_when_less_than_100_mi_are_left(sim: Simulation, new_world: NewWorld) -> None:
    """The kubelet checks every ten seconds."""
    world = new_world(sim, node=SMALL)
    world.bind(annotations=leaking(41))
    await world.run_until(10.5)
    assert world.status()["phase"] == "Running"
    await world.run_until(25)
    status = world.status()
    message = (
        "The node was low on resource: memory. Threshold quantity: 100Mi, available: 90932Ki. "
        "Container c was using 826572Ki, request is 0, has larger consumption of memory. "
    )
    assert (status["phase"], status["reason"], status["message"]) == ("Failed", "Evicted", message)
    condition = world.condition("DisruptionTarget")
    assert (condition["status"], condition["reason"]) == ("True", "TerminationByKubelet")
    assert condition["message"] == message
    assert (20.0, "Warning", "Evicted", message) in world.events("web")
    assert (20.0, "Warning", "EvictionThresholdMet", "Attempting to reclaim memory") in world.events("node-1")
    assert "Killing" in world.reasons()
    failed = next(second for second, _, pod in world.history() if pod["status"]["phase"] == "Failed")
    assert failed == 20.1  # When nothing of it runs any more.


async def test_memory_pressure_is_set_at_once_and_stays_for_five_minutes(sim: Simulation, new_world: NewWorld) -> None:
    """The transition period keeps the condition from flapping."""
    world = new_world(sim, node=SMALL)
    world.bind(annotations=leaking(41))
    await world.run_until(31)
    condition = node_condition(world, "MemoryPressure")
    assert (condition["status"], condition["reason"]) == ("True", "KubeletHasInsufficientMemory")
    assert condition["message"] == "kubelet has insufficient memory available"
    assert "NodeHasInsufficientMemory" in world.reasons("node-1")
    await world.run_until(315)
    assert node_condition(world, "MemoryPressure")["status"] == "True"
    await world.run_until(342)
    assert node_condition(world, "MemoryPressure")["reason"] == "KubeletHasSufficientMemory"
    assert world.reasons("node-1").count("NodeHasSufficientMemory") == 2


async def test_eviction_ranks_pods_by_exceeded_requests_then_priority_then_usage(
    sim: Simulation, new_world: NewWorld
) -> None:
    """The QoS class is not a criterion."""
    world = new_world(sim, node=SMALL)
    world.bind("within", asking("400Mi"), annotations=using(350))
    world.bind("important", annotations=using(250), priority=1000)
    world.bind("large", annotations=using(150))
    world.bind("small", annotations=using(70))
    await world.run_until(12)
    assert world.status("large")["reason"] == "Evicted"
    assert {world.status(name)["phase"] for name in ("within", "important", "small")} == {"Running"}


async def test_a_critical_pod_is_not_evicted(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, node=SMALL)
    world.bind("dns", annotations=using(700), priority=2_000_000_000)
    world.bind("web", annotations=using(120))
    await world.run_until(12)
    assert world.status("web")["reason"] == "Evicted"
    assert world.status("dns")["phase"] == "Running"


async def test_a_node_under_memory_pressure_rejects_best_effort_pods(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, node=SMALL)
    world.bind(annotations=leaking(41))
    await world.run_until(25)
    world.bind("late")
    world.bind("asks", asking("10Mi"))
    tolerated = {"key": "node.kubernetes.io/memory-pressure", "operator": "Exists", "effect": "NoSchedule"}
    world.bind("tolerates", tolerations=[tolerated])
    await world.run_until(27)
    status = world.status("late")
    message = "Pod was rejected: The node had condition: [MemoryPressure]. "
    assert (status["phase"], status["reason"], status["message"]) == ("Failed", "Evicted", message)
    assert (25.0, "Warning", "Evicted", "The node had condition: [MemoryPressure]. ") in world.events("late")
    assert {world.status(name)["phase"] for name in ("asks", "tolerates")} == {"Running"}


async def test_a_soft_threshold_evicts_gracefully_after_its_grace_period(sim: Simulation, new_world: NewWorld) -> None:
    """The condition is set when the grace period begins."""
    node = configured(
        eviction_soft={"memory.available": "300Mi"},
        eviction_soft_grace_period={"memory.available": 30.0},
        eviction_max_pod_grace_period=20,
    )
    world = new_world(sim, node=node)
    stubborn = json.dumps({"memoryBytes": 650 * MI, "stopSeconds": 15})
    world.bind(annotations={"kubesim.dev/behavior": stubborn})
    await world.run_until(39)
    assert node_condition(world, "MemoryPressure")["status"] == "True"
    assert world.status()["phase"] == "Running"
    await world.run_until(54.9)
    assert world.status()["phase"] == "Running"  # It is ending since second 40.
    await world.run_until(56)
    assert world.status()["reason"] == "Evicted"
    assert "Threshold quantity: 300Mi, available: 246Mi. " in world.status()["message"]


async def test_eviction_minimum_reclaim_evicts_more_than_one_pod(sim: Simulation, new_world: NewWorld) -> None:
    node = configured(eviction_minimum_reclaim={"memory.available": "200Mi"})
    world = new_world(sim, node=node)
    for name, used in (("a", 300), ("b", 260), ("c", 250)):
        world.bind(name, annotations=using(used))
    await world.run_until(30)
    evicted = [name for name in "abc" if world.status(name).get("reason") == "Evicted"]
    assert evicted == ["a"]  # 896 - 510 Mi are left: more than 300.
    other = new_world(sim, node=configured(eviction_minimum_reclaim={"memory.available": "400Mi"}))
    for name, used in (("a", 300), ("b", 260), ("c", 250)):
        other.bind(name, annotations=using(used))
    await other.run_until(60)
    assert [name for name in "abc" if other.status(name).get("reason") == "Evicted"] == ["a", "b"]


async def test_a_burst_between_two_eviction_checks_is_oom_killed(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, node=SMALL)
    world.bind("calm", asking("500Mi"), annotations=using(400))
    world.bind("burst", annotations=leaking(200))
    await world.run_until(6)
    killed = world.container("burst")["lastState"]["terminated"]
    assert (killed["exitCode"], killed["reason"]) == (137, "OOMKilled")
    assert world.status("calm")["phase"] == "Running"
    assert "SystemOOM" in world.reasons("node-1")


async def test_a_node_with_enough_resources_has_no_eviction_timer(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, node=SMALL)
    world.bind(annotations=using(100))
    await world.run_until(15)
    assert world.kubelet._eviction._timer is None


async def test_reserved_memory_is_not_allocatable(sim: Simulation, new_world: NewWorld) -> None:
    """Allocatable is capacity minus the reservations and the hard eviction threshold."""
    node = configured(kube_reserved={"memory": "100Mi", "cpu": "250m"}, system_reserved={"memory": "124Mi"})
    world = new_world(sim, node=node)
    await world.run_until(1)
    allocatable = world.node_object()["status"]["allocatable"]
    assert (allocatable["memory"], allocatable["cpu"]) == (f"{700 * 1024}Ki", "1750m")
    world.bind(annotations=using(750))  # 146 Mi are left on the node, but of what is for Pods only 50.
    await world.run_until(12)
    assert "Threshold quantity: 100Mi, available: 50Mi. " in world.status()["message"]


def test_default_eviction_thresholds_are_subtracted_from_allocatable() -> None:
    """The defaults are 100Mi of memory and 10% of the disk. The last digits come from Go's float32."""
    capacity = {"cpu": "2", "ephemeral-storage": "61255492Ki", "memory": "4Gi", "pods": "110"}
    left = {"cpu": "2", "ephemeral-storage": "56453061334", "memory": f"{(4096 - 100) * 1024}Ki", "pods": "110"}
    assert allocatable(capacity, KubeletConfiguration()) == left
    as_minikube = KubeletConfiguration(eviction_hard={"nodefs.available": "0%", "imagefs.available": "0%"})
    assert allocatable(capacity, as_minikube) == capacity


def test_a_threshold_of_100_percent_reserves_nothing() -> None:
    assert allocatable(CAPACITY, KubeletConfiguration(eviction_hard={"memory.available": "100%"})) == CAPACITY


def test_huge_pages_are_subtracted_from_allocatable_memory() -> None:
    left = allocatable({"memory": "1Gi", "hugepages-2Mi": "424Mi"}, KubeletConfiguration())
    assert left == {"memory": f"{500 * 1024}Ki", "hugepages-2Mi": "424Mi"}


async def test_a_transition_period_of_zero_means_the_default(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, node=configured(eviction_pressure_transition_period=0))
    world.bind(annotations=using(850))
    await world.run_until(25)
    assert node_condition(world, "MemoryPressure")["status"] == "True"


async def test_a_toleration_with_a_value_does_not_match_memory_pressure(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, node=SMALL)
    world.bind(annotations=using(850))
    await world.run_until(12)
    world.bind("late", tolerations=[{"key": "node.kubernetes.io/memory-pressure", "value": "true"}])
    await world.run_until(13)
    assert world.status("late")["phase"] == "Failed"


def slow_to_stop(mebibytes: int) -> dict[str, str]:
    return {"kubesim.dev/behavior": json.dumps({"memoryBytes": mebibytes * MI, "stopSeconds": 50})}


def with_soft_threshold(grace_seconds: float) -> NodeConfig:
    return configured(
        eviction_soft={"memory.available": "300Mi"},
        eviction_soft_grace_period={"memory.available": grace_seconds},
        eviction_max_pod_grace_period=60,
    )


async def test_a_terminating_pod_is_evicted_if_it_ranks_first(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, node=SMALL)
    world.bind("large", annotations=slow_to_stop(800))
    world.bind("small", annotations=using(20))
    await world.run_until(5)
    await world.delete("large")
    await world.run_until(16)
    assert (world.pod("large"), world.status("small")["phase"]) == (None, "Running")


async def test_the_next_eviction_waits_for_a_long_grace_period(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, node=with_soft_threshold(10))
    world.bind("large", annotations=slow_to_stop(650), terminationGracePeriodSeconds=60)
    world.bind("small", annotations=using(20))
    await world.run_until(75)
    assert world.reasons("").count("Evicted") == 1


async def test_a_soft_threshold_without_a_grace_period_is_hard(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, node=with_soft_threshold(0))
    world.bind(annotations=slow_to_stop(650))
    await world.run_until(14)
    assert world.status()["phase"] == "Failed"


async def test_the_oom_killer_acts_while_an_evicted_pod_terminates(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, node=with_soft_threshold(10))
    world.bind("large", annotations=slow_to_stop(650))
    world.bind("leak", annotations=leaking(6))
    await world.run_until(42)
    assert "SystemOOM" in world.reasons("node-1")


async def test_the_oom_killer_acts_on_a_node_whose_disk_is_monitored(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, node=SMALL)
    world.bind("writer", annotations={"kubesim.dev/behavior": json.dumps({"diskBytes": MI})})
    await world.run_until(2)
    world.bind("burst", annotations=using(2000))
    await world.run_until(4)
    assert "SystemOOM" in world.reasons("node-1")


async def test_the_oom_killer_acts_later_if_memory_was_freed(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, node=SMALL)
    world.bind("calm", annotations=using(400))
    world.bind("burst", annotations=leaking(200))
    await world.run_until(2)
    await world.delete("calm")
    await world.run_until(7)
    assert "SystemOOM" in world.reasons("node-1")


async def test_the_eviction_message_names_an_init_container(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, node=SMALL)
    behaviour = {"kubesim.dev/behavior": json.dumps({"memoryBytes": 850 * MI, "runSeconds": 60})}
    world.bind(initContainers=[{"name": "init", "image": "nginx:1.27"}], annotations=behaviour)
    await world.run_until(14)
    assert "Container init was using 850Mi" in world.status()["message"]


async def test_no_pod_is_evicted_while_the_runtime_is_down(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, node=SMALL)
    daemon = sim.loop.create_task(world.runtime.run())
    world.bind(annotations=using(850))
    await world.run_until(5)
    daemon.cancel()
    await world.run_until(12)
    assert "Evicted" not in world.reasons()


async def test_the_ranking_explains_the_victim_against_every_other_pod(sim: Simulation, new_world: NewWorld) -> None:
    records: list[Record] = []
    sim.trace.enable_details([EVICTION_RANKING])
    sim.trace.subscribe(records.append)
    world = new_world(sim, node=SMALL)
    world.bind("large", annotations=using(500))
    world.bind("small", annotations=using(100))
    world.bind("within", annotations=using(250), containers=asking("300Mi"))
    await world.run_until(15)
    (ranking,) = (each.fields for each in records if each.event == EVICTION_RANKING)
    rules = [each.removeprefix("kubelet.termination.evicted-") for each in ranking["rules"].values()]
    assert rules == ["highest-usage", "above-request"]
