"""Builds a cluster from a scenario's `cluster` section."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import msgspec

from kubesim.api.consent import TRUSTED, Consent
from kubesim.cluster import SimCluster
from kubesim.cluster.earlier_rules import use_earlier_rules
from kubesim.containers.profile import PROFILES
from kubesim.defaults import DEFAULTS, Defaults
from kubesim.flags.extra_config import ExtraConfig
from kubesim.kubelet import NodeConfig, default_nodes
from kubesim.scenario.spec.containers import behaviour
from kubesim.scenario.spec.defaults import has_earlier_defaults, settings_of
from kubesim.scenario.spec.kubelets import configuration
from kubesim.scenario.spec.origin import IMPORT
from kubesim.scenario.spec.registries import act
from kubesim.scenario.spec.schema import ClusterSpec, NodeSpec, Scenario
from kubesim.scheduler import ConfigurationError, SchedulerConfiguration


def nodes_of(scenario: Scenario, folder: Path | None = None) -> tuple[NodeConfig, ...]:
    """The scenario's nodes. `folder` contains the manifests of their static Pods."""
    spec = scenario.spec.cluster
    if isinstance(spec.nodes, int):
        shared = configuration(spec.kubelet, folder)
        return tuple(
            msgspec.structs.replace(node, runtime=spec.runtime, configuration=shared)
            for node in default_nodes(spec.nodes)
        )
    nodes = [node_config(node, spec, folder) for node in spec.nodes]
    if scenario.spec.command == IMPORT:
        nodes = [msgspec.structs.replace(node, is_imported=True) for node in nodes]
    return with_own_addresses(nodes)


def with_own_addresses(nodes: Sequence[NodeConfig]) -> tuple[NodeConfig, ...]:
    """Gives the nodes unique addresses: from the numbers in their names if those are unique, else by position."""
    numbers = [node.number for node in nodes]
    if all(numbers) and len(set(numbers)) == len(numbers):
        return tuple(nodes)
    like = default_nodes(len(nodes))
    return tuple(
        msgspec.structs.replace(node, address=other.internal_ip(), pod_cidr=other.pod_network())
        for node, other in zip(nodes, like, strict=True)
    )


def cluster_of(
    scenario: Scenario,
    seed: int,
    folder: Path,
    defaults: Defaults = DEFAULTS,
    *,
    undescribed: Sequence[str] = (),
    **more: Any,
) -> SimCluster:
    """Builds the scenario's cluster without booting it. `more` is for SimCluster, and `undescribed` for Profile."""
    spec = scenario.spec.cluster
    behaviours = {image: behaviour(found) for image, found in spec.images.items()}
    profile = msgspec.structs.replace(PROFILES[spec.behavior], behaviours=behaviours, undescribed=tuple(undescribed))
    scheduler = scheduler_of(scenario, folder)
    described = {
        "behavior": profile,
        "scheduler": scheduler,
        "folder": folder,
        "etcd_members": spec.etcd_members,
        "apiservers": spec.apiservers,
        "extra_config": ExtraConfig(spec.extra_config),
        "writes_policy": not has_earlier_defaults(scenario.spec),
        **settings_of(scenario.spec, defaults)._asdict(),
    }
    nodes = more.pop("nodes") if "nodes" in more else nodes_of(scenario, folder)
    cluster = SimCluster(nodes, seed=seed, **{**described, **more})
    if has_earlier_defaults(scenario.spec):
        use_earlier_rules(cluster)
    for action in spec.registries:
        act(cluster.registries, action)
    return cluster


def scheduler_of(scenario: Scenario, folder: Path, consent: Consent = TRUSTED) -> SchedulerConfiguration | None:
    """The scenario's scheduler configuration. Raises ConfigurationError if the file is invalid."""
    spec = scenario.spec.cluster
    found = None
    if spec.scheduler_config:
        from kubesim.scheduler.config.file import read_configuration  # Most scenarios have none.

        found = read_configuration(folder / spec.scheduler_config, consent)
        if outside := [each.url_prefix for each in found.extenders if each.call is None]:
            why = "a run in virtual time cannot wait for HTTP; name a callable instead, such as file.py:function"
            raise ConfigurationError([f'extenders: Invalid value: "{outside[0]}": {why}'])
    if spec.scheduler_annotations:
        found = msgspec.structs.replace(found or SchedulerConfiguration(), annotates=True)
    return found


def node_config(node: NodeSpec, cluster: ClusterSpec, folder: Path | None = None) -> NodeConfig:
    """Converts a scenario's node to a `NodeConfig`."""
    capacity = {
        "cpu": str(node.cpu),
        "ephemeral-storage": str(node.disk),
        "memory": str(node.memory),
        "pods": str(node.pods),
        **{name: str(amount) for name, amount in node.resources.items()},
    }
    allocatable = {name: str(amount) for name, amount in node.allocatable.items()}
    taints = tuple({key: value for key, value in taint.model_dump().items() if value} for taint in node.taints)
    return NodeConfig(
        name=node.name,
        capacity=capacity,
        allocatable={**capacity, **allocatable} if allocatable else None,
        labels=node.labels,
        taints=taints,
        images=tuple(node.images),
        runtime=node.runtime or cluster.runtime,
        serialize_image_pulls=node.parallel_pulls == 1,
        max_parallel_image_pulls=node.parallel_pulls,
        configuration=configuration(node.kubelet or cluster.kubelet, folder),
    )


def node_names(scenario: Scenario) -> list[str]:
    """The names of the cluster's nodes."""
    nodes = scenario.spec.cluster.nodes
    if isinstance(nodes, int):
        return [f"node-{number}" for number in range(1, nodes + 1)]
    return [node.name for node in nodes]
