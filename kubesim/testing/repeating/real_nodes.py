"""Gives simulated nodes the size and the load of the real ones, because both change the scheduler's scores."""

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from kubesim.api.conditions import has_terminated
from kubesim.api.meta import field
from kubesim.api.quota.amounts import pod_requests, texts
from kubesim.api.resources import NODES, PODS
from kubesim.api.stored import Object
from kubesim.client.client import Client
from kubesim.compare.real_cluster.fitting import node_map
from kubesim.compare.real_cluster.preparation import PAUSE_IMAGE, bound_pod
from kubesim.kubelet import NodeConfig, default_nodes

SCORED = ("cpu", "memory")


class NodeLoad(NamedTuple):
    """A real node, and the requests of each Pod on it."""

    node: Object
    requests: list[dict[str, str]]

    def as_config(self, name: str) -> NodeConfig:
        """A simulated node with as much allocatable CPU and memory."""
        default = NodeConfig(name)
        size = _scored(field(self.node, "status.allocatable") or {})
        allocatable = default.allocatable_resources() | size
        return NodeConfig(name, capacity={**default.capacity, **size}, allocatable=allocatable, images=(PAUSE_IMAGE,))


async def read_loads(client: Client) -> list[NodeLoad]:
    """The nodes of a real cluster."""
    pods = [pod.object for pod in (await client.list(PODS)).items if not has_terminated(pod.object)]
    return [
        NodeLoad(node.object, [_requests(pod) for pod in pods if field(pod, "spec.nodeName") == node.name])
        for node in (await client.list(NODES)).items
    ]


def by_test_name(loads: Sequence[NodeLoad], faulted: Collection[str]) -> dict[str, NodeLoad]:
    """Maps the nodes as a real run will. Empty if they do not suffice for these faults."""
    names = [node.name for node in default_nodes(len(loads))]
    real_names = node_map(names, [load.node for load in loads], faulted)
    by_real_name = {load.node["metadata"]["name"]: load for load in loads}
    return {name: by_real_name[real_names[name]] for name in names} if len(real_names) == len(names) else {}


async def create_placeholders(client: Client, loads: Mapping[str, NodeLoad]) -> None:
    """Creates a Pod for each real one, in a namespace that the test does not see."""
    for name, load in loads.items():
        for number, requests in enumerate(load.requests):
            pod = bound_pod(f"{name}-{number}", name, {"image": PAUSE_IMAGE, "resources": {"requests": requests}})
            await client.create(PODS, pod, "kube-system")


def _requests(pod: Object) -> dict[str, str]:
    return _scored(texts(pod_requests(pod)))


def _scored(amounts: Mapping[str, str]) -> dict[str, str]:
    return {name: amounts[name] for name in SCORED if name in amounts}
