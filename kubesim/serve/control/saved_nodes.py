"""Stores the nodes of a profile's cluster and their power state in its settings, on every change.

Most of a node's configuration follows from its name and number. Only the differences are stored, such as the size of a
node that cluster-autoscaler added.
"""

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

import msgspec

from kubesim.cluster import SimCluster
from kubesim.kubelet import NodeConfig
from kubesim.serve.control.nodes import new_node
from kubesim.serve.profiles.profile import Settings

if TYPE_CHECKING:  # Only some clusters run scenarios.
    from kubesim.scenario import Loaded

Described = Mapping[str, NodeConfig]  # The nodes of a scenario's file, by name.


def described_nodes(loaded: Loaded | None) -> Described:
    """The nodes that a scenario's file describes, by name."""
    if loaded is None:
        return {}
    from kubesim.scenario.setup.nodes import nodes_of

    return {node.name: node for node in nodes_of(loaded.scenario, loaded.folder)}


def machines_of(settings: Settings, described: Described) -> list[NodeConfig]:
    """The nodes of a profile: as stored, as described by the scenario, or with the defaults."""
    nodes: list[NodeConfig] = []
    for name in settings.nodes:
        if name in settings.machines:
            runtime = described[name].runtime if name in described else settings.container_runtime
            stored = {"name": name, "runtime": runtime, **settings.machines[name]}
            nodes.append(msgspec.convert(stored, NodeConfig))
        else:
            nodes.append(described.get(name) or default_node(settings, name, tuple(nodes)))
    return nodes


def default_node(settings: Settings, name: str, others: tuple[NodeConfig, ...] = ()) -> NodeConfig:
    """A node with the runtime, size and labels that a profile gives its nodes."""
    return new_node(name, others, settings.container_runtime, settings.size(), settings.minikube_node)


def save_nodes_on_change(cluster: SimCluster, described: Described, keep: Callable[..., None]) -> None:
    """Calls `keep` with the nodes' `Settings` now, and whenever a node is added, removed, or powered on or off."""

    def note() -> None:
        hosts = cluster.faults.hosts
        keep(
            nodes=tuple(node.name for node in cluster.nodes),
            off=tuple(node.name for node in cluster.nodes if not hosts[node.name].is_on),
            machines={node.name: peculiar for node in cluster.nodes if (peculiar := node_overrides(node, described))},
        )

    note()  # The boot may have changed them.
    cluster.on_machines.append(note)


def node_overrides(node: NodeConfig, described: Described) -> dict[str, Any]:
    """The fields of a node that differ from the defaults for its name or scenario."""
    default = NodeConfig(name=node.name, runtime=node.runtime)
    # The kubelet's flags are applied again at every start.
    configuration = msgspec.structs.replace(node.configuration, heartbeats=default.configuration.heartbeats)
    node = msgspec.structs.replace(node, configuration=configuration)
    if node == described.get(node.name):
        return {}
    plain = fields(default)
    return {key: value for key, value in fields(node).items() if value != plain[key]}


def fields(node: NodeConfig) -> dict[str, Any]:
    """A node's fields as plain values."""
    builtins: dict[str, Any] = msgspec.to_builtins(node, enc_hook=dict)  # Read-only mappings are not dicts.
    return builtins
