"""metrics-server selects objects and writes quantities as Kubernetes does."""

import pytest

from kubesim.api.errors import BadRequestError
from kubesim.api.extension import NODE_METRICS, POD_METRICS
from kubesim.api.wire import Options, Request
from kubesim.cluster import SimCluster
from kubesim.cluster.metrics_server import MetricsServer, bytes_quantity, nanocores_quantity


@pytest.mark.parametrize(
    ("nanocores", "quantity"),
    [(0, "0"), (7, "7n"), (1500, "1500n"), (2000, "2u"), (250_000_000, "250m"), (2_000_000_000, "2")],
)
def test_cpu_is_formatted_as_the_shortest_quantity(nanocores: int, quantity: str) -> None:
    assert nanocores_quantity(nanocores) == quantity


@pytest.mark.parametrize(
    ("memory", "quantity"), [(0, "0"), (1000, "1000"), (2048, "2Ki"), (5 << 20, "5Mi"), (1536 << 20, "1536Mi")]
)
def test_memory_is_formatted_in_binary_units(memory: int, quantity: str) -> None:
    assert bytes_quantity(memory) == quantity


async def start_server(cluster: SimCluster) -> MetricsServer:
    cluster.add("metrics-server", lambda client: MetricsServer(cluster.sim, client, "control-plane"))
    await cluster.run_for(16)
    return cluster.running("metrics-server")


async def test_a_list_applies_the_whole_field_selector(cluster: SimCluster) -> None:
    server = await start_server(cluster)
    options = Options(field_selector="metadata.name!=node-1,metadata.name!=node-3")
    response = await server.handle(Request("list", NODE_METRICS, options=options))
    assert [each.name for each in response.items] == ["node-2"]
    for options in (Options(field_selector="spec.nodeName=a"), Options(label_selector="a in")):
        with pytest.raises(BadRequestError):
            await server.handle(Request("list", POD_METRICS, options=options))


async def test_a_pod_has_no_metrics_while_it_is_pending(cluster: SimCluster) -> None:
    spec = {"initContainers": [{"name": "a", "image": "busybox", "command": ["sleep", "99"]}]}
    spec["containers"] = [{"name": "b", "image": "nginx"}]
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a"}, "spec": spec})
    server = await start_server(cluster)
    assert not (await server.handle(Request("list", POD_METRICS))).items
