"""Simulates the Pods that a real cluster runs in other namespaces, to find out whether they decide a placement.

The simulated side usually has empty nodes with the resources that those Pods leave free. The same Pods fit on them, but
the scheduler scores a real node by the share of its resources that is requested.
"""

from typing import NamedTuple

from kubesim.api.meta import field
from kubesim.api.quantity import milli, value
from kubesim.api.stored import Object
from kubesim.history.compare.recorded_run import RecordedRun

IMAGE = "registry.k8s.io/pause:3.10"


class OtherPods(NamedTuple):
    """The Pods of other namespaces on one real node, when the replay began."""

    node: str
    pods: int
    milli_cpu: int
    memory_bytes: int

    def as_pod(self, *, one_container_each: bool) -> Object:
        """One Pod with all their requests.

        The scheduler assumes default requests for a container that has none, and a recording does not say how many such
        containers there were. With `one_container_each`, the Pod has one for each real Pod.
        """
        requests = {"cpu": f"{self.milli_cpu}m", "memory": str(self.memory_bytes)}
        containers: list[Object] = [{"name": "requests", "image": IMAGE, "resources": {"requests": requests}}]
        if one_container_each:
            containers += [{"name": f"idle-{number}", "image": IMAGE} for number in range(self.pods)]
        spec = {
            "nodeName": self.node,
            "priorityClassName": "system-node-critical",
            "tolerations": [{"operator": "Exists"}],
            "containers": containers,
        }
        metadata = {"name": f"other-pods-{self.node}", "namespace": "kube-system"}
        return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


def other_pods_of(real: RecordedRun) -> list[OtherPods]:
    """The difference between each node's allocatable resources and those that were free, where there is one."""
    found = []
    for node in real.replay.get("nodes") or ():
        free = node.get("allocatable") or {}
        allocatable = field(real.nodes.get(node["name"], {}), "status.allocatable") or {}
        others = OtherPods(
            node["name"],
            pods=value(allocatable.get("pods", 0)) - value(free.get("pods", 0)),
            milli_cpu=max(0, milli(allocatable.get("cpu", 0)) - milli(free.get("cpu", 0))),
            memory_bytes=max(0, value(allocatable.get("memory", 0)) - value(free.get("memory", 0))),
        )
        if others.pods > 0:
            found.append(others)
    return found


def with_room_for(others: list[OtherPods], replay: Object) -> Object:
    """The description of the real nodes, with allocatable resources that include those of the other Pods."""
    by_node = {each.node: each for each in others}
    nodes = []
    for node in replay["nodes"]:
        if (added := by_node.get(node["name"])) is None:
            nodes.append(node)
            continue
        free = node["allocatable"]
        allocatable = {
            "cpu": f"{milli(free['cpu']) + added.milli_cpu}m",
            "memory": value(free["memory"]) + added.memory_bytes,
            "pods": value(free["pods"]) + 1,
        }
        nodes.append({**node, "allocatable": allocatable, "images": [*node["images"], IMAGE]})
    return {**replay, "nodes": nodes}
