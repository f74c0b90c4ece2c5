"""The resource usage of a node and its Pods, as /stats/summary reports it."""

import asyncio
import json
import re
from collections.abc import Callable
from typing import Any

import pytest

from kubesim.api.wire import KubeletCall
from kubesim.kubelet import NodeConfig
from kubesim.sim import Simulation

NewWorld = Callable[..., Any]
MI = 1 << 20


async def read(world: Any, path: str) -> str:
    """A page of the kubelet."""
    session = await world.kubelet._server.handle(KubeletCall(path, "", "", "", {}))
    text = b""
    while (frame := await session.receive()) is not None:
        text += frame.data
    return text.decode()


async def test_cpu_time_is_a_cumulative_counter(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim, node=NodeConfig("node-1", images=("nginx:1.27",)))
    world.bind(annotations={"kubesim.dev/behavior": json.dumps({"memoryBytes": 100 * MI, "cpuMilli": 250})})
    await world.run_until(5)
    series = re.compile(r'^container_cpu_usage_seconds_total{.*container="(\w+)".*} (\S+)$', re.MULTILINE)
    (before,) = series.findall(await read(world, "metrics/resource"))
    await asyncio.sleep(60)
    (after,) = series.findall(await read(world, "metrics/cadvisor"))
    assert float(after[1]) - float(before[1]) == pytest.approx(15)
    assert "container_memory_working_set_bytes{" in await read(world, "metrics/resource")
    assert "kubelet_running_pods 1.0" in await read(world, "metrics")


async def test_the_summary_reports_the_memory_disk_and_process_usage_that_eviction_uses(
    sim: Simulation, new_world: NewWorld
) -> None:
    capacity = {"cpu": "2", "memory": "1Gi", "ephemeral-storage": "20Gi", "pods": "110"}
    world = new_world(sim, node=NodeConfig("node-1", capacity=capacity, images=("nginx:1.27",)))
    behaviour = {"memoryBytes": 100 * MI, "diskBytes": 50 * MI, "processes": 5, "cpuMilli": 250}
    world.bind(annotations={"kubesim.dev/behavior": json.dumps(behaviour)})
    await world.run_until(5)
    page = json.loads(await read(world, "stats/summary"))
    node, (pod,) = page["node"], page["pods"]
    assert node["memory"]["workingSetBytes"] == 228 * MI  # 128 Mi of the system's own.
    assert node["memory"]["availableBytes"] == 796 * MI
    assert (node["rlimit"]["maxpid"], node["rlimit"]["curproc"]) == (32768, 125)
    assert node["fs"]["capacityBytes"] == 20 << 30
    assert node["fs"]["usedBytes"] + node["fs"]["availableBytes"] == 20 << 30
    (container,) = pod["containers"]
    assert container["cpu"]["usageNanoCores"] == 250_000_000
    assert container["rootfs"]["usedBytes"] == pod["ephemeral-storage"]["usedBytes"] == 50 * MI
    assert pod["process_stats"] == {"process_count": 5}


async def test_a_completed_pod_is_not_reported_as_running(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    world.bind(annotations={"kubesim.dev/behavior": '{"runSeconds": 1}'}, restartPolicy="Never")
    await world.run_until(5)
    assert "kubelet_running_pods 0.0" in await read(world, "metrics")
    assert json.loads(await read(world, "stats/summary"))["pods"] == []


async def test_the_cpu_counters_of_nodes_and_pods_include_exited_containers(
    sim: Simulation, new_world: NewWorld
) -> None:
    world = new_world(sim)
    world.bind(annotations={"kubesim.dev/behavior": '{"runSeconds": 20, "cpuMilli": 500}'})
    series = re.compile(r"^(?:node|pod)_cpu_usage_seconds_total\S* (\S+)$", re.MULTILINE)
    await world.run_until(20)
    before = series.findall(await read(world, "metrics/resource"))
    await world.run_until(25)
    after = series.findall(await read(world, "metrics/resource"))
    assert [float(new) > float(old) for old, new in zip(before, after, strict=True)] == [True, True]


async def test_the_summary_has_pod_totals_that_include_empty_dirs(sim: Simulation, new_world: NewWorld) -> None:
    world = new_world(sim)
    command = ["sh", "-c", "dd if=/dev/zero of=/v/file bs=1M count=50; sleep 3600"]
    mounts = [{"name": "v", "mountPath": "/v"}]
    container = {"name": "c", "image": "busybox:1.36", "command": command, "volumeMounts": mounts}
    world.bind(containers=[container], volumes=[{"name": "v", "emptyDir": {}}])
    await world.run_until(5)
    (pod,) = json.loads(await read(world, "stats/summary"))["pods"]
    assert pod["ephemeral-storage"]["usedBytes"] == 50 * MI
    assert (pod["cpu"], pod["memory"]) == (pod["containers"][0]["cpu"], pod["containers"][0]["memory"])
