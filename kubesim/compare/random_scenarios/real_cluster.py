"""Reads the nodes of the real cluster, and decides which of them a case may use and disrupt."""

from typing import NamedTuple

from kubesim.api.meta import field
from kubesim.api.quantity import value
from kubesim.api.stored import Object
from kubesim.compare.random_scenarios.case import HOSTNAME, IMAGE, SHELL_IMAGE, Nodes
from kubesim.compare.real_cluster.errors import RealClusterError
from kubesim.compare.real_cluster.fitting import CpuFit, RealNode, node_spec
from kubesim.compare.real_cluster.session import Session


class RealNodes(NamedTuple):
    """The schedulable nodes of the real cluster, as a scenario describes them and as the strategies may use them."""

    specs: list[Object]
    choices: Nodes
    is_older_release: bool  # See `for_older_release`.
    is_kubesim: bool


async def inspect_nodes(session: Session) -> RealNodes:
    """Cleans up after earlier runs and reads the nodes. Raises RealClusterError if one is NotReady or cordoned."""
    await session.clean_leftovers()
    nodes = await session.read_nodes()
    if unavailable := [node.name for node in nodes if not node.is_available]:
        raise RealClusterError(f"node {unavailable[0]} is NotReady or cordoned; start or uncordon it, and try again")
    usable = tuple(node.name for node in nodes if node.is_schedulable and _hostname(node) == node.name)
    if not usable:
        raise RealClusterError(f"the cluster has no node without taints whose label {HOSTNAME} is its name")
    choices = Nodes(usable)
    if session.options.allow_disruption:
        choices = Nodes(usable, usable, tuple(node.name for node in nodes if node.name in usable and _is_empty(node)))
    # A replay keeps the names of a scenario's nodes only if all of them are schedulable.
    specs = [node_spec(node, node.name, CpuFit(), [IMAGE, SHELL_IMAGE]) for node in nodes if node.is_schedulable]
    return RealNodes(specs, choices, session.version.is_older_than("v1.36"), session.version.is_kubesim)


def _hostname(node: RealNode) -> str | None:
    labels: dict[str, str] = field(node.object, "metadata.labels") or {}
    return labels.get(HOSTNAME)


def _is_empty(node: RealNode) -> bool:
    return node.free_pods == value(field(node.object, "status.allocatable.pods") or 0)
