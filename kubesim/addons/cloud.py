"""A simulated cloud provider that boots and deletes machines on request.

Like a cloud-controller-manager, it deletes the Node object of a deleted machine.
"""

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from itertools import count

from kubesim.addons.cluster_autoscaler import GROUP_LABEL, NodeGroup
from kubesim.api.errors import NotFoundError
from kubesim.api.resources import NODES
from kubesim.api.stored import Stored
from kubesim.api.wire import ClientCertificate
from kubesim.cluster import SimCluster
from kubesim.kubelet import NodeConfig

NAME = "cloud-controller-manager"


class SimCloud:
    """The machines of the node group of one cluster."""

    def __init__(self, cluster: SimCluster) -> None:
        self._cluster = cluster
        known = [node for node in cluster.nodes if GROUP_LABEL in node.labels]  # Added before a cluster restart.
        self._booting: dict[str, NodeConfig] = {}  # Lost if the autoscaler restarts; it then requests them again.
        self._number = max((node.number for node in known), default=0)
        self._client = cluster.client_for(NAME, ClientCertificate(NAME, ("system:masters",)), is_built_in=True)

    def machines(self) -> Sequence[str]:
        """The names of the machines that were requested and not yet deleted."""
        return [*(node.name for node in self._cluster.nodes if GROUP_LABEL in node.labels), *self._booting]

    def template(self, group: NodeGroup) -> Stored:
        """The Node object that a new machine would register."""
        config = self._config(group, f"{group.name}-new")
        return Stored(0, {
            "apiVersion": "v1", "kind": "Node",
            "metadata": {"name": config.name, "labels": config.all_labels()},
            "spec": {}, "status": {"allocatable": config.allocatable_resources()},
        })  # fmt: skip

    def add(self, group: NodeGroup) -> str:
        """Requests a new machine, and returns its name."""
        self._number += 1
        while f"{group.name}-{self._number}" in self._cluster.faults.hosts:
            self._number += 1
        name = f"{group.name}-{self._number}"
        self._booting[name] = self._config(group, name)
        return name

    async def boot(self, name: str, seconds: float) -> None:
        """Waits for a requested machine to boot. It then joins the cluster."""
        await asyncio.sleep(seconds)
        config = self._booting.pop(name)
        if name not in self._cluster.faults.hosts:  # A user may have added a node with this name.
            self._cluster.add_node(config)

    async def remove(self, name: str) -> None:
        """Deletes a machine and its Node object."""
        if name in self._cluster.faults.hosts:
            await self._cluster.remove_node(name)
        with suppress(NotFoundError):
            await self._client.delete(NODES, name)

    def _config(self, group: NodeGroup, name: str) -> NodeConfig:
        capacity = {"cpu": group.cpu, "ephemeral-storage": "61255492Ki", "memory": group.memory, "pods": group.pods}
        return NodeConfig(name=name, capacity=capacity, labels={GROUP_LABEL: group.name}, address=self._free_address())

    def _free_address(self) -> str:
        taken = {node.address for node in (*self._cluster.nodes, *self._booting.values())}
        numbers = count(len(self._cluster.nodes) + self._number)
        addresses = (f"192.168.{50 + number // 250}.{number % 250 + 2}" for number in numbers)
        return next(address for address in addresses if address not in taken)
