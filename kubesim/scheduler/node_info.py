"""A node with its Pods and the sum of their requests. This is what Filter and Score plugins read.

Upstream: `NodeInfo` in pkg/scheduler/framework/types.go.
"""

from kubesim.api.services import REGION, ZONE
from kubesim.api.views import Node
from kubesim.scheduler.pod_group import NO_TERMS, PodGroup
from kubesim.scheduler.pod_info import ANY_IP, PODS_RESOURCE, Amounts, HostPort, PodInfo, add, amounts, subtract

DEPRECATED_REGION = "failure-domain.beta.kubernetes.io/region"
DEPRECATED_ZONE = "failure-domain.beta.kubernetes.io/zone"


class NodeInfo:
    """The scheduler's data about one node.

    `node` is None while Pods are assigned to a Node object that is not in the cache. Such a node is in no snapshot.
    """

    __slots__ = (
        "affine_groups",
        "allocatable",
        "allowed_pods",
        "generation",
        "groups",
        "images",
        "name",
        "node",
        "non_zero_cpu",
        "non_zero_memory",
        "pods",
        "ports",
        "renewals",
        "requested",
    )

    def __init__(self, name: str, node: Node | None = None) -> None:
        self.name = name
        self.generation = 0  # Incremented by every change that can affect a plugin's result.
        self.renewals = 0  # Incremented by the other Pod updates.
        self.requested: Amounts = {}
        self.non_zero_cpu = 0
        self.non_zero_memory = 0
        self.pods: dict[str, PodInfo] = {}  # By UID, in the order in which they were added.
        self.ports: dict[HostPort, int] = {}
        self.groups: dict[PodGroup, int] = {}  # The number of Pods in each Pod group.
        self.affine_groups: dict[PodGroup, int] = {}  # The same, only for groups with affinity terms.
        self.set_node(node)

    def set_node(self, node: Node | None) -> None:
        """Sets the Node object, or None if it was deleted."""
        self.node = node
        allocatable = amounts(node.status.allocatable) if node else {}
        self.allowed_pods = allocatable.pop(PODS_RESOURCE, 0)
        self.allocatable = allocatable
        self.images: dict[str, int] = {}
        images = node.status.images if node else ()
        for image in images:
            for name in image.names:
                self.images[name] = image.size_bytes
        self.generation += 1

    @property
    def known(self) -> Node:
        """The Node object. Every node in a snapshot has one."""
        assert self.node is not None, f"{self.name} has no Node object"
        return self.node

    @property
    def zone(self) -> tuple[str, str]:
        """The node's (region, zone). The snapshot interleaves nodes by zone."""
        labels = self.known.metadata.labels
        region = labels.get(DEPRECATED_REGION, labels.get(REGION, ""))
        zone = labels.get(DEPRECATED_ZONE, labels.get(ZONE, ""))
        return region, zone

    def add_pod(self, pod: PodInfo) -> None:
        """Adds an assigned or assumed Pod."""
        shape = pod.shape
        self.pods[pod.uid] = pod
        add(self.requested, shape.requests)
        self.non_zero_cpu += shape.non_zero_cpu
        self.non_zero_memory += shape.non_zero_memory
        for port in shape.host_ports:
            self.ports[port] = self.ports.get(port, 0) + 1
        group = pod.group
        self.groups[group] = self.groups.get(group, 0) + 1
        if group.terms is not NO_TERMS:
            self.affine_groups[group] = self.groups[group]
        self.generation += 1

    def remove_pod(self, uid: str) -> None:
        """Removes a Pod."""
        pod = self.pods.pop(uid)
        shape = pod.shape
        subtract(self.requested, shape.requests)
        self.non_zero_cpu -= shape.non_zero_cpu
        self.non_zero_memory -= shape.non_zero_memory
        for port in shape.host_ports:
            users = self.ports.pop(port) - 1
            if users:
                self.ports[port] = users
        group = pod.group
        left = self.groups.pop(group) - 1
        self.affine_groups.pop(group, None)
        if left:
            self.groups[group] = left
            if group.terms is not NO_TERMS:
                self.affine_groups[group] = left
        self.generation += 1

    def replace_pod(self, pod: PodInfo) -> bool:
        """Replaces a Pod with a newer revision. Returns whether that can affect a plugin's result."""
        old = self.pods[pod.uid]
        if old.shape is pod.shape and old.group == pod.group:
            self.pods[pod.uid] = pod
            self.renewals += 1
            return False
        self.remove_pod(pod.uid)
        self.add_pod(pod)
        return True

    def has_port_conflict(self, port: HostPort) -> bool:
        """Whether the host port is in use. The address 0.0.0.0 conflicts with every address."""
        if not self.ports:
            return False
        address, protocol, number = port
        if address == ANY_IP:
            return any(taken[1:] == (protocol, number) for taken in self.ports)
        return port in self.ports or (ANY_IP, protocol, number) in self.ports

    def clone(self) -> NodeInfo:
        """Returns a copy for a dry run, as in preemption."""
        copy = NodeInfo(self.name)
        copy.node = self.node
        copy.allocatable = self.allocatable
        copy.allowed_pods = self.allowed_pods
        copy.images = self.images
        copy.requested = dict(self.requested)
        copy.pods = dict(self.pods)
        copy.non_zero_cpu = self.non_zero_cpu
        copy.non_zero_memory = self.non_zero_memory
        copy.ports = dict(self.ports)
        copy.generation = self.generation
        copy.groups = dict(self.groups)
        copy.affine_groups = dict(self.affine_groups)
        return copy

    def __repr__(self) -> str:
        return f"<NodeInfo {self.name} #{self.generation}>"


def condition_statuses(node: Node) -> dict[str, str]:
    """The status of each condition of the node, without the timestamps that heartbeats change."""
    return {condition.type: condition.status for condition in node.status.conditions}
