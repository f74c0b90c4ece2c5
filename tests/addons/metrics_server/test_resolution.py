"""metrics-server averages CPU usage over its resolution, and reports that window."""

import re

import pytest

from kubesim.addons import ADDONS, Addons
from kubesim.api.extension import NODE_METRICS, POD_METRICS
from kubesim.api.resources import PODS
from kubesim.cluster import SimCluster
from kubesim.flags.extra_config import ExtraConfig, FlagError
from kubesim.flags.table import METRIC_RESOLUTION
from kubesim.sim import run

AS_MINIKUBE = {METRIC_RESOLUTION: "60s"}


async def node_window(cluster: SimCluster) -> str:
    return (await cluster.client.get(NODE_METRICS, "node-1")).object["window"]


async def web_metrics(cluster: SimCluster) -> tuple[str, str]:
    metrics = (await cluster.client.get(POD_METRICS, "web", "default")).object
    return metrics["containers"][0]["usage"]["cpu"], metrics["window"]


def serve_requests(cluster: SimCluster, count: int) -> None:
    """Each takes 5 ms of CPU time, in addition to nginx's 1m."""
    runtime = cluster.runtimes["node-1"]
    (container,) = runtime.pod_status(cluster.get(PODS, "default/web").uid).running()
    for _ in range(count):
        runtime.count_request(container)


@pytest.mark.parametrize(
    ("flags", "seconds", "expected"), [({}, 15, ("201m", "15s")), (AS_MINIKUBE, 60, ("51m", "1m0s"))]
)
async def test_cpu_time_counts_in_exactly_one_scrape(flags, seconds, expected):
    async with SimCluster(1, extra_config=flags) as cluster:
        await cluster.kubectl.run("run web --image=nginx")
        await Addons(cluster).enable("metrics-server")
        await cluster.run_for(122)
        serve_requests(cluster, 600)
        await cluster.run_for(seconds - 3)
        assert (await web_metrics(cluster))[0] == "1m"
        await cluster.run_for(3)
        assert await web_metrics(cluster) == expected
        assert await node_window(cluster) == expected[1]
        await cluster.run_for(seconds)
        assert await web_metrics(cluster) == ("1m", expected[1])


@pytest.mark.parametrize("flags", [{}, AS_MINIKUBE])
def test_the_metrics_are_current_after_skipped_time(flags):
    async def final_metrics(*, skips):
        cluster = SimCluster(1, extra_config=flags)
        cluster.sim.loop.skips_idle_time = skips
        async with cluster:
            await cluster.kubectl.run("run web --image=nginx")
            await Addons(cluster).enable("metrics-server")
            await cluster.run_for(122)
            serve_requests(cluster, 600)
            await cluster.kubectl.run("label pod web loaded=yes")
            await cluster.run_for(330)
            assert bool(cluster.sim.loop.idle.skips) == skips
            metrics = (await cluster.client.get(POD_METRICS, "web", "default")).object
            return metrics["containers"][0]["usage"]["cpu"], metrics["timestamp"]

    assert run(lambda: final_metrics(skips=True)) == run(lambda: final_metrics(skips=False))


@pytest.mark.parametrize("seconds", [5, 15, 30, 60])
@pytest.mark.parametrize("served_at", [2, 52])
@pytest.mark.cluster(nodes=1)
async def test_the_counter_for_prometheus_has_the_cpu_time_at_any_scrape_interval(cluster, seconds, served_at):
    async def counter() -> float:
        page = await cluster.kubectl("get --raw /api/v1/nodes/node-1/proxy/metrics/resource")
        return float(re.findall(r'^container_cpu_usage_seconds_total{.*pod="web".*} (\S+)$', page, re.MULTILINE)[0])

    await cluster.kubectl.run("run web --image=nginx")
    await cluster.run_for(70)
    before = await counter()
    for second in range(1, 121):
        await cluster.run_for(1)
        if second == served_at:
            serve_requests(cluster, 600)
        if second % seconds == 0:
            after = await counter()
    assert after - before == pytest.approx(3 + 0.12, abs=0.01)


@pytest.mark.cluster(nodes=1, extra_config=AS_MINIKUBE)
@pytest.mark.parametrize(("created_at", "windows"), [(30, ("29s", "30s")), (56, ("10s",))])
async def test_the_window_of_a_new_container_begins_at_its_start_but_has_at_least_10_s(cluster, created_at, windows):
    await Addons(cluster).enable("metrics-server")
    await cluster.run_for(created_at)
    await cluster.kubectl.run("run web --image=nginx")
    await cluster.run_for(61 - created_at)
    assert (await web_metrics(cluster))[1] in windows


@pytest.mark.cluster(nodes=1, extra_config=AS_MINIKUBE)
@pytest.mark.parametrize(("edited", "window"), [("20s", "20s"), ("1s", "1m0s"), ("soon", "1m0s")])
async def test_an_edited_argument_of_the_deployment_applies_if_it_is_simulated(cluster, edited, window):
    await Addons(cluster).enable("metrics-server")
    deployment = "-n kube-system deployment/metrics-server"
    assert "--metric-resolution=60s" in await cluster.kubectl(f"get {deployment} -o yaml")
    path = "/spec/template/spec/containers/0/args/4"
    patch = f'[{{"op": "replace", "path": "{path}", "value": "--metric-resolution={edited}"}}]'
    await cluster.kubectl.run(f"patch {deployment} --type=json -p '{patch}'")
    await cluster.run_for(61)
    assert await node_window(cluster) == window


@pytest.mark.cluster(nodes=1, extra_config=AS_MINIKUBE)
async def test_a_manifest_that_the_user_applies_has_its_own_resolution(cluster):
    await cluster.apply(*ADDONS["metrics-server"].objects)
    await cluster.run_for(60)
    assert await node_window(cluster) == "15s"


@pytest.mark.parametrize(("text", "limit"), [("9s", "below 10s"), ("61s", "above 1m0s")])
def test_a_resolution_outside_the_simulated_range_is_rejected(text, limit):
    with pytest.raises(FlagError, match=f"does not simulate values {limit}; the default is 15s"):
        ExtraConfig({METRIC_RESOLUTION: text})
