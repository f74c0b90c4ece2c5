"""Puts a scenario's static Pods on real nodes. They run in the replay's namespace, and the cleanup removes them."""

import base64
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kubesim.api import json_codec
from kubesim.api.meta import with_fields
from kubesim.api.stored import Object
from kubesim.compare.real_cluster.drivers.driver import STATIC_PODS, Driver, Operation
from kubesim.compare.real_cluster.renaming import DEFAULT
from kubesim.scenario import Loaded
from kubesim.scenario.setup.nodes import nodes_of


class StaticPod(NamedTuple):
    """A manifest on one of the scenario's nodes."""

    node: str
    manifest: Object

    @property
    def name(self) -> str:
        """The name in the manifest."""
        return str(self.manifest["metadata"]["name"])

    @property
    def text(self) -> str:
        """`the static Pod gateway on node-1`."""
        return f"the static Pod {self.name} on {self.node}"


def static_pods_of(loaded: Loaded) -> list[StaticPod]:
    """The static Pods of all nodes, each with an explicit namespace."""
    found = []
    for node in nodes_of(loaded.scenario, loaded.folder):
        for manifest in node.configuration.static_pods:
            namespace = manifest["metadata"].get("namespace") or DEFAULT
            found.append(StaticPod(node.name, with_fields(dict(manifest), {"namespace": namespace}, "metadata")))
    return found


def why_impossible(pod: StaticPod, driver: Driver, nodes: Mapping[str, str]) -> str:
    """Why a replay cannot run a static Pod; "" if it can."""
    if pod.manifest["metadata"]["namespace"] != DEFAULT:
        return "it is outside the replay's namespace"
    if (STATIC_PODS, "write") not in driver.templates:
        return f"the driver {driver.name} cannot write files on this cluster's nodes"
    if pod.node not in nodes:
        return f"the cluster has no node to map to {pod.node}"
    return ""


def mirror_names(pods: Sequence[StaticPod], nodes: Mapping[str, str]) -> dict[str, str]:
    """The real names of the mirror Pods, which end with the name of their node."""
    return {f"{pod.name}-{pod.node}": f"{pod.name}-{nodes[pod.node]}" for pod in pods}


def write_commands(driver: Driver, operation: Operation, number: int, manifest: Object) -> list[list[str]]:
    """The commands that write a manifest. It is encoded, so that no text of the scenario reaches a shell."""
    encoded = base64.b64encode(json_codec.dumps(manifest)).decode()
    driver = driver.with_fields(base64=encoded, namespace=manifest["metadata"]["namespace"], number=str(number))
    return driver.commands(operation, operation.node) or []
