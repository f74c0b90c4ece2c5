"""The host ports of Pods."""

from typing import Any

import pytest

from kubesim.api.resources import NODES
from kubesim.cluster import SimCluster

IMAGE = "registry.k8s.io/e2e-test-images/agnhost:2.63.0"


async def start(cluster: SimCluster, name: str, *words: str, port: Any = None, **spec: Any) -> None:
    container = {"name": "c", "image": IMAGE, "args": list(words), "ports": [port] if port else []}
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name},
                         "spec": {"containers": [container], **spec}})  # fmt: skip


@pytest.mark.cluster(nodes=1, behavior="plausible")
async def test_pods_share_a_host_port_at_different_addresses(cluster: SimCluster) -> None:
    """A host port is identified by its address, protocol and number."""
    node = cluster.get(NODES, "node-1")
    assert node is not None
    address = node.object["status"]["addresses"][0]["address"]
    port = {"hostPort": 5000, "containerPort": 8080}
    await start(cluster, "inside", "netexec", "--udp-port=-1", port={**port, "hostIP": "127.0.0.1"})
    await start(cluster, "outside", "netexec", "--udp-port=-1", port={**port, "hostIP": address})
    udp = {**port, "hostIP": address, "protocol": "UDP"}
    await start(cluster, "datagrams", "netexec", "--http-port=80", "--udp-port=8080", port=udp)
    await start(cluster, "host", "pause", hostNetwork=True)
    await cluster.run_for(15)
    for command, answer in (
        ("curl -s 127.0.0.1:5000/hostname", "inside"),
        (f"curl -s {address}:5000/hostname", "outside"),
        (f"echo hostname | nc -u -w 2 {address} 5000", "datagrams"),
    ):
        assert (await cluster.client.execute("host", ["sh", "-c", command])).stdout.strip() == answer
