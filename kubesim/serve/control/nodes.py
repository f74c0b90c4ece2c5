"""Control API: adds, powers off, powers on, disconnects and deletes nodes."""

import re
from collections.abc import Mapping
from contextlib import suppress
from itertools import count
from types import MappingProxyType

import msgspec

from kubesim.api.conditions import condition
from kubesim.api.errors import BadRequestError, ConflictError, NotFoundError
from kubesim.api.resources import NODES
from kubesim.api.stored import Object
from kubesim.cluster import CONTROL_PLANE, SimCluster
from kubesim.cluster.control_plane_pods import ControlPlanePods
from kubesim.history.narration.words import SEPARATE_CONTROL_PLANE
from kubesim.kubelet import NodeConfig
from kubesim.proxy.outside import OUTSIDE
from kubesim.serve.profiles.minikube_nodes import is_named, node_labels, node_name
from kubesim.sim import Host, State
from kubesim.sim.network import ANY

NODE_NAME = re.compile(r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?")
NODES_MAX = 5000


def list_nodes(cluster: SimCluster) -> Object:
    """Every node, with its power state and its status in the API."""
    return {"nodes": [_row(cluster, node) for node in cluster.nodes]}


def add_node(cluster: SimCluster, body: Object, minikube_node: str = "") -> Object:
    """Adds a node: {"name": …}. The default name is node-N, or follows `minikube_node` as in minikube."""
    taken = cluster.faults.targets()
    name = str(body.get("name") or free_name(taken, minikube_node))
    if not NODE_NAME.fullmatch(name):
        raise BadRequestError(f'"{name}" is not a valid node name: use lowercase letters, digits and "-"')
    if name in (*taken, OUTSIDE, "kubectl", cluster.etcd.name):
        raise ConflictError(f'the name "{name}" is already in use')
    if len(cluster.nodes) >= NODES_MAX:
        raise BadRequestError(f"a cluster can have at most {NODES_MAX} nodes")
    node = new_node(name, cluster.nodes, minikube_node=minikube_node)
    cluster.add_node(node)
    return _row(cluster, node)


async def switch_node(cluster: SimCluster, name: str, verb: str, pods: ControlPlanePods | None = None) -> Object:
    """Powers a node off or on, cuts or restores its link, or crashes or restarts only its container runtime."""
    node = node_named(cluster, name)
    name = node.name
    if verb == "stop":
        await cluster.faults.stop(name)
        return _row(cluster, node) | _control_plane_note(name, pods)
    if verb == "start":
        cluster.faults.restart(name)
    elif verb == "disconnect":
        for host in _control_plane_hosts(cluster):
            cluster.faults.partition(name, host)
    elif verb == "reconnect":
        while links := cut_links(cluster, name):
            cluster.faults.repair(*links[0])
    elif verb == "crash-runtime":
        cluster.faults.crash(f"runtime/{name}")
    elif verb == "start-runtime":
        cluster.faults.restart(f"runtime/{name}")
    else:
        raise NotFoundError(f"unknown action {verb}: a node or its container runtime can be stopped or started")
    return _row(cluster, node)


def cut_links(cluster: SimCluster, node: str) -> list[tuple[str, str]]:
    """The cut links between a node and the control plane. A scenario may have named their processes, or `*`."""
    here = {node, f"kubelet/{node}", f"kube-proxy/{node}"}
    there = {ANY, *_control_plane_hosts(cluster), *(process.name for process in cluster.apiserver_processes)}
    links = cluster.sim.network.links()
    return [ends for ends, link in links.items() if link.is_cut() and here & {*ends} and there & {*ends}]


def _control_plane_hosts(cluster: SimCluster) -> list[str]:
    """If there are several API servers, each has a separate host."""
    return sorted({CONTROL_PLANE, *(process.host.name for process in cluster.apiserver_processes)})


def _control_plane_note(name: str, pods: ControlPlanePods | None) -> Object:
    """What stopping a node means for the control plane, if kube-system shows its Pods on that node."""
    if pods is None or name != pods.node.name:
        return {}
    if pods.runs_on(name):
        return {"note": "The control plane has stopped with it, so kubectl cannot connect until you start this node."}
    return {"note": SEPARATE_CONTROL_PLANE}


async def delete_node(cluster: SimCluster, name: str, pods: ControlPlanePods | None = None) -> Object:
    """Removes the machine before its Node object, because a running kubelet would register the Node again."""
    name = node_named(cluster, name).name
    if pods is not None and pods.runs_on(name):
        raise ConflictError(f"{name} runs the control plane, so it can only be deleted with the whole cluster")
    with suppress(NotFoundError):
        await cluster.client.get(NODES, name)  # Without an API server, this fails before anything has changed.
    await cluster.remove_node(name)
    with suppress(NotFoundError):
        await cluster.client.delete(NODES, name)
    return {"name": name, "machine": "deleted"}


def _row(cluster: SimCluster, node: NodeConfig) -> Object:
    stored = cluster.get(NODES, node.name)
    ready = condition(stored.object, "Ready").get("status", "Unknown") if stored is not None else "Unknown"
    host = cluster.faults.hosts[node.name]
    row = {"name": node.name, "machine": machine_state(host), "ready": ready, "address": node.internal_ip()}
    kubelet = host.processes.get(f"kubelet/{node.name}")
    if host.is_on and kubelet is not None and not kubelet.is_running:
        row["kubelet"] = kubelet.state.value
    return row


def node_named(cluster: SimCluster, name: str) -> NodeConfig:
    """The node with this name. Raises NotFoundError if there is none."""
    for node in sorted(cluster.nodes, key=lambda each: each.name != name):
        if is_named(node.name, name):
            return node
    raise NotFoundError(
        f'there is no node "{name}"; available: {", ".join(each.name for each in cluster.nodes) or "none"}'
    )


def new_node(
    name: str,
    others: tuple[NodeConfig, ...],
    runtime: str = "",
    size: Mapping[str, str] = MappingProxyType({}),
    minikube_node: str = "",
) -> NodeConfig:
    """A node with unique addresses: those derived from its number, unless another node uses them.

    Its container runtime, CPUs and memory default to those of the first node.
    """
    like = others[0] if others else NodeConfig(name=name)
    capacity = {
        **NodeConfig(name=name).capacity,
        "cpu": like.capacity["cpu"],
        "memory": like.capacity["memory"],
        **size,
    }
    node = NodeConfig(
        name=name, runtime=runtime or like.runtime, capacity=capacity, labels=node_labels(minikube_node, name)
    )
    taken = {other.internal_ip() for other in others}
    if node.number and name != minikube_node and node.internal_ip() not in taken:
        return node
    number = 1
    while NodeConfig(name=f"node-{number}").internal_ip() in taken:
        number += 1
    numbered = NodeConfig(name=f"node-{number}")
    return msgspec.structs.replace(node, address=numbered.internal_ip(), pod_cidr=numbered.pod_network())


def free_name(taken: list[str], minikube_node: str = "") -> str:
    """The first node name that is free."""
    names = (node_name(minikube_node, number) for number in count(1))
    return next(name for name in names if name not in taken)


def machine_state(host: Host) -> str:
    """Whether a machine is on, and if not, why."""
    if host.is_on:
        return State.RUNNING.value
    has_crashed = any(process.state is State.CRASHED for process in host.processes.values())
    return State.CRASHED.value if has_crashed else State.STOPPED.value


def machine_named(cluster: SimCluster, name: str) -> NodeConfig:
    """The node with this name. Raises ApiError if it does not exist or is powered off."""
    node = node_named(cluster, name)
    if not cluster.faults.hosts[node.name].is_on:
        raise ConflictError(f"{name} is powered off; `kubesim node start {name}` powers it on")
    return node
