"""A container's capacity: throughput, latency and CPU usage follow from `requestCpu` and the CPU limit."""

import asyncio

import pytest

from kubesim.addons import Addons
from tests.decided import decided, deciding
from tests.loaded import deploy, only_pod, start_load

pytestmark = pytest.mark.cluster(nodes=1)


def running(cluster):
    runtime = cluster.runtimes["node-1"]
    return runtime, runtime.pod_status(only_pod(cluster).uid).running()[0]


def cpu_milli(cluster, window_seconds=15):
    runtime, container = running(cluster)
    return runtime.container_stats(container, window_seconds).cpu_milli


def load_rules(cluster):
    return [each.rule.id for each in cluster.sim.decisions.current() if each.rule.topic == "runtime.load"]


@pytest.mark.parametrize(
    ("limit", "rate", "latency"), [("500m", 2, 0.2), ("500m", 5, 0.2), ("0", 4, 0.05), ("8", 4, 0.05)]
)
async def test_up_to_the_capacity_a_request_takes_its_cpu_time_divided_by_the_limit(cluster, limit, rate, latency):
    """The node has two CPUs."""
    await deploy(cluster, limit)
    load = start_load(cluster, rate, 35)
    await cluster.run_for(34)
    assert cpu_milli(cluster) == pytest.approx(100 * rate, rel=0.04)
    assert (await load).latencies == pytest.approx([latency] * 35 * rate)
    assert load_rules(cluster) == []


async def test_above_the_capacity_the_latency_rises_and_then_requests_are_refused(cluster):
    await deploy(cluster)
    report = await start_load(cluster, 10, 20)
    assert report.latencies[:10] == pytest.approx([0.2 + 0.1 * number for number in range(10)])
    assert report.latencies[10:] == pytest.approx([1.1] * 95)
    assert report.answered == 5 * (20 + 1)  # The queue has work for one more second.
    assert report.failures == {"refused (queue full)": 95}
    decided(cluster.sim, only_pod(cluster), "runtime.load.overloaded", demand=1000, capacity=500, is_full=True)
    await cluster.run_for(5)
    assert load_rules(cluster) == ["runtime.load.recovered"]
    assert cpu_milli(cluster, 30) == report.answered * 100 / 30  # The refused requests cost nothing.


async def test_requests_that_time_out_still_use_the_cpu(cluster):
    await deploy(cluster)
    report = await start_load(cluster, 10, 20, timeout=0.45)
    await cluster.run_for(2)
    assert (report.answered, report.failures["timed out"], cpu_milli(cluster, 30)) == (3, 102, 350)


@pytest.mark.parametrize(("answer_time", "latency"), [("100ms", 0.2), ("700ms", 0.7)])
async def test_the_answer_time_is_a_minimum_that_uses_no_capacity(cluster, answer_time, latency):
    await deploy(cluster, answerTime=answer_time)
    assert (await start_load(cluster, 5, 2)).latencies == pytest.approx([latency] * 10)


async def test_without_request_cpu_the_capacity_is_unlimited(cluster):
    await deploy(cluster, "1m", requestCpu="0s")
    assert (await start_load(cluster, 50, 1)).latencies == [0] * 50


async def test_the_assumed_cost_of_requests_does_not_exceed_the_cpus_of_the_node(cluster):
    await cluster.kubectl.run("run web --image=nginx")
    await cluster.run_for(30)
    runtime, container = running(cluster)
    await Addons(cluster).enable("metrics-server")
    await cluster.run_for(30)
    for _ in range(20_000):
        runtime.count_request(container)
    await cluster.run_for(14)
    assert runtime.container_stats(container).cpu_milli == 2000
    assert " 2000m " in await cluster.kubectl("top nodes")


async def test_a_resize_speeds_up_the_request_that_is_being_handled(cluster):
    await deploy(cluster, "10m")
    load = start_load(cluster, 1, 1, timeout=20)
    await asyncio.sleep(5)
    patch = '{"spec": {"containers": [{"name": "web", "resources": {"limits": {"cpu": "50m"}}}]}}'
    await cluster.kubectl.run(f"patch pod {only_pod(cluster).name} --subresource=resize -p '{patch}'")
    assert (await load).latencies == pytest.approx([5.1 + 4.9 / 5])  # The kubelet needs 0.1 s.


async def test_a_restart_resets_the_queued_requests_and_begins_with_an_empty_queue(cluster):
    await deploy(cluster)
    load = start_load(cluster, 10, 3)
    await asyncio.sleep(3.05)
    runtime, container = running(cluster)
    runtime.kill(container, 137, "")
    assert (await load).failures["reset"] == 5
    deciding(cluster.sim, only_pod(cluster), "runtime.load.cleared")
    await cluster.run_for(5)
    assert (await start_load(cluster, 1, 1)).latencies == pytest.approx([0.2])


async def test_a_power_failure_ends_an_overload(cluster):
    await deploy(cluster)
    await start_load(cluster, 10, 3, timeout=0.1)
    cluster.faults.crash("node-1")
    await cluster.run_for(10)
    assert load_rules(cluster) == ["runtime.load.cleared"]


async def test_a_request_can_wait_behind_one_that_takes_longer_than_a_second(cluster):
    await deploy(cluster, "10m")
    load = start_load(cluster, 0.2, 40, timeout=30)
    await cluster.run_for(10)
    for _ in range(30):
        await cluster.run_for(1)
        assert load_rules(cluster) == ["runtime.load.overloaded"]
    assert (await load).latencies[:2] == pytest.approx([10, 15])


async def test_the_assumed_cost_of_a_request_is_usage_without_a_capacity(cluster):
    await cluster.kubectl.run("run web --image=httpd --port=80 --expose")
    await cluster.run_for(40)
    report = await start_load(cluster, 100, 3)
    assert max(report.latencies) == 0
    assert cpu_milli(cluster) == 1 + 100  # 300 requests of 5 ms in a window of 15 s.


async def test_the_delay_of_a_response_adds_to_its_latency_and_uses_no_capacity(cluster):
    await deploy(cluster, http=[{"delay": "500ms"}])
    assert (await start_load(cluster, 5, 2)).latencies == pytest.approx([0.7] * 10)
