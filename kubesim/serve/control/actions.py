"""The actions that the panel offers for an object: each has a label, the command that does the same, and its effect.

They follow from the cluster's actual state, which is read without the API server. A key is "Pod default/web-1",
"Node node-2" or "component scheduler". `kubesim.serve.control.action_runner` runs them.
"""

import shlex
from collections.abc import Iterator
from itertools import islice
from typing import NamedTuple

from kubesim.api.ownership import workload_of
from kubesim.api.services import TERMINAL_PHASES
from kubesim.api.stored import Object, Stored
from kubesim.cluster import SimCluster
from kubesim.serve.control import components
from kubesim.serve.control.nodes import cut_links

SCALABLE = ("Deployment", "StatefulSet", "ReplicaSet", "ReplicationController")
PEERS_MAX = 100  # Of each kind, in the list of a request's targets or senders.
SHELL = "shell"  # The page types this action's command into its terminal.


class Action(NamedTuple):
    """One button. Journals store its `name`, which must therefore stay the same across releases."""

    name: str
    label: str
    command: str
    request: tuple[str, Object] | None = None  # What a `kubesim` command posts to the control API; None for kubectl.
    result: str = ""  # What the panel says after that request.
    is_rare: bool = False


def list_actions(cluster: SimCluster, body: Object) -> Object:
    """The buttons of the object {"key"}, and the requests that it can send or receive."""
    key = str(body.get("key"))
    return {
        "actions": [_for_page(action) for action in actions_on(cluster, key)],
        "requests": [_for_page(action) for action in requests_of(cluster, key)],
    }


def _for_page(action: Action) -> Object:
    return {"name": action.name, "label": action.label, "command": action.command, "isRare": action.is_rare}


def actions_on(cluster: SimCluster, key: str) -> Iterator[Action]:
    """The actions that are possible now. The rare ones come last."""
    kind, _, name = key.partition(" ")
    if kind == "component" and name in components.CENTRAL:
        yield from _component_actions(cluster, name)
    elif kind == "Node" and any(node.name == name for node in cluster.nodes):
        yield from _node_actions(cluster, name)
    elif (stored := _find(cluster, kind, name)) is not None:
        if kind == "Pod":
            yield Action("delete", "Delete", _kubectl(stored, "delete", "pod", stored.name, "--wait=false"))
            yield Action(SHELL, "Shell", f"{_kubectl(stored, 'exec', '-it', stored.name)} -- sh")
        yield from _scale_actions(cluster, stored)


def _node_actions(cluster: SimCluster, node: str) -> Iterator[Action]:
    def action(verb: str, label: str, result: str) -> Action:
        return Action(verb, label, shlex.join(["kubesim", "node", verb, node]), (f"nodes/{node}/{verb}", {}), result)

    is_on = cluster.faults.hosts[node].is_on
    if is_on:
        yield action("stop", "Power off", f"{node} was powered off.")
    else:
        yield action("start", "Power on", f"{node} was powered on.")
    if cut_links(cluster, node):
        yield action("reconnect", "Restore link", "The link to the control plane was restored.")
    else:
        yield action("disconnect", "Cut link", "The link to the control plane was cut.")
    if is_on:
        for component in components.ON_NODES:
            yield from _switch(cluster, component, node, component.replace("container-", "container "))


def _component_actions(cluster: SimCluster, component: str) -> Iterator[Action]:
    yield from _switch(cluster, component, "", "API server" if component == "apiserver" else component)
    if component == "etcd":
        for member in components.etcd_members(cluster):
            yield from _switch(cluster, component, member, member)


def _switch(cluster: SimCluster, component: str, node: str, title: str) -> Iterator[Action]:
    """Stops a running component or starts a stopped one, if the cluster has it."""
    is_running = components.is_running(cluster, component, node)
    if is_running is None:
        return
    verb = "stop" if is_running else "start"
    words = [verb, component, node] if node else [verb, component]
    yield Action(
        " ".join(words),
        f"{verb.capitalize()} {title}",
        shlex.join(["kubesim", "component", *words]),
        (f"components/{component}/{verb}", {"node": node}),
        "It was stopped." if is_running else "It was started.",
        is_rare=bool(node),
    )


def _scale_actions(cluster: SimCluster, stored: Stored) -> Iterator[Action]:
    workload = _scale_target(cluster, stored)
    if workload is None:
        return
    target = f"{workload.object['kind'].lower()}/{workload.name}"
    replicas = workload.object["spec"]["replicas"]
    for direction, sign, wanted in (("down", "\N{MINUS SIGN}", max(0, replicas - 1)), ("up", "+", replicas + 1)):
        command = _kubectl(workload, "scale", target, f"--replicas={wanted}")
        yield Action(f"scale {direction}", f"Scale {sign}", command)


def _scale_target(cluster: SimCluster, stored: Stored) -> Stored | None:
    """The object whose replica count controls this one: its topmost scalable owner, or itself."""
    workload = workload_of(stored, lambda kind, key: _find(cluster, kind, key) if kind in SCALABLE else None)
    is_scalable = workload.object["kind"] in SCALABLE and workload.object["apiVersion"] in ("v1", "apps/v1")
    return workload if is_scalable else None


def _kubectl(stored: Stored, *words: str) -> str:
    return shlex.join(["kubectl", *words, *_namespace_option(stored)])


def _namespace_option(stored: Stored) -> list[str]:
    return [] if stored.namespace == "default" else ["-n", stored.namespace]


def _find(cluster: SimCluster, kind: str, key: str) -> Stored | None:
    return cluster.observer.latest.get(kind, {}).get(key)


# -- requests ---------------------------------------------------------------------------------------------


def requests_of(cluster: SimCluster, key: str) -> Iterator[Action]:
    """The requests that a Service can receive, or that a Pod or a node can send."""
    kind, _, name = key.partition(" ")
    stored = _find(cluster, kind, name)
    if stored is None or kind not in ("Service", "Pod", "Node") or not _has_address(cluster, stored):
        return
    if kind == "Service":
        for sender in _peers(cluster, stored, "Pod", "Node"):
            yield _request(sender, stored, peer=sender)
    else:
        for target in _peers(cluster, stored, "Service", "Pod"):
            yield _request(stored, target, peer=target)


def _peers(cluster: SimCluster, selected: Stored, *kinds: str) -> list[Stored]:
    """The other objects that have a separate address. Those of the user come first, and of these the working ones."""

    def rank(peer: Stored) -> tuple[bool, bool, bool]:
        is_system = peer.namespace == "kube-system" or peer.key == "default/kubernetes"
        return is_system, peer.namespace != selected.namespace, _is_failing_pod(cluster, peer)

    peers: list[Stored] = []
    for kind in kinds:
        ranked = sorted(cluster.observer.latest.get(kind, {}).values(), key=rank)
        others = (each for each in ranked if each is not selected and not each.object["spec"].get("hostNetwork"))
        peers += islice((each for each in others if _has_address(cluster, each)), PEERS_MAX)
    return sorted(peers, key=rank)


def _is_failing_pod(cluster: SimCluster, stored: Stored) -> bool:
    """Whether it is a Pod that is terminating, or whose node is powered off."""
    if stored.object["kind"] != "Pod":
        return False
    host = cluster.faults.hosts.get(stored.object["spec"].get("nodeName", ""))
    return "deletionTimestamp" in stored.object["metadata"] or (host is not None and not host.is_on)


def _has_address(cluster: SimCluster, stored: Stored) -> bool:
    if stored.object["kind"] == "Node":
        return stored.name in cluster.pod_network.kernels and cluster.faults.hosts[stored.name].is_on
    if stored.object["kind"] == "Pod":
        status = stored.object.get("status") or {}
        return bool(status.get("podIP")) and status.get("phase") not in TERMINAL_PHASES
    return True


def _request(sender: Stored, target: Stored, *, peer: Stored) -> Action:
    is_same_namespace = sender.namespace in ("", target.namespace)
    source = sender.name if is_same_namespace else sender.key
    if sender.object["kind"] == "Node":
        source = f"node/{sender.name}"  # A Pod with the same name would take precedence.
    if target.object["kind"] == "Pod":
        address = f"pod/{target.name}"
    else:
        address = target.name if is_same_namespace else f"{target.name}.{target.namespace}"
    kind = peer.object["kind"]
    return Action(
        f"request {kind} {peer.key}",
        f"{kind} {peer.key.removeprefix('default/')}",
        shlex.join(["kubesim", "trace-packet", source, address, *_namespace_option(target)]),
        ("trace-packet", {"from": source, "to": address, "namespace": target.namespace}),
    )
