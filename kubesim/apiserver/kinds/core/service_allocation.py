"""What the server allocates to a Service: a cluster address, and ports that every node listens on.

Which of them a Service needs depends on its type. `kubectl patch` may change the type alone: an update therefore clears
the fields that only the old type needed if the client did not touch them, and keeps what was allocated if the client
left it out.

Addresses and ports are drawn at random from the upper part of their range, as upstream does, so that the lower part
stays free for clients that ask for a certain one. What is in use is kept in memory and read from the Services at start.

Upstream: pkg/registry/core/service/{ipallocator,portallocator}, dropTypeDependentFields in strategy.go,
patchAllocatedValues and normalizeClusterIPs in storage. Left out: IPv6.
"""

from __future__ import annotations

from ipaddress import IPv4Address, IPv4Network
from random import Random

from kubesim.api.meta import with_fields
from kubesim.api.stored import Object

HEADLESS = "None"
CLUSTER_IP = "ClusterIP"
NODE_PORT = "NodePort"
LOAD_BALANCER = "LoadBalancer"
EXTERNAL_NAME = "ExternalName"
TYPES = (CLUSTER_IP, EXTERNAL_NAME, LOAD_BALANCER, NODE_PORT)
ADDRESS_FIELDS = ("ipFamilies", "ipFamilyPolicy")
DRAWS_MAX = 64


def type_of(spec: Object) -> str:
    """The type of a Service."""
    kind: str = spec.get("type") or CLUSTER_IP
    return kind


def needs_address(spec: Object) -> bool:
    """Whether it has a clusterIP, which can be "None"."""
    return type_of(spec) in (CLUSTER_IP, NODE_PORT, LOAD_BALANCER)


def needs_node_ports(spec: Object) -> bool:
    """Whether its ports are open on every node."""
    kind = type_of(spec)
    return kind == NODE_PORT or (kind == LOAD_BALANCER and spec.get("allocateLoadBalancerNodePorts") is not False)


def needs_health_check(spec: Object) -> bool:
    """Whether it needs a health check port, by which load balancers find nodes with endpoints."""
    return type_of(spec) == LOAD_BALANCER and spec.get("externalTrafficPolicy") == "Local"


def is_externally_accessible(spec: Object) -> bool:
    """Whether traffic may come from outside the cluster."""
    return type_of(spec) in (LOAD_BALANCER, NODE_PORT) or (
        type_of(spec) == CLUSTER_IP and bool(spec.get("externalIPs"))
    )


def without_idle_fields(spec: Object, old: Object) -> Object:
    """The new spec without what the old type needed, the new one does not, and the client has left as it was."""
    changes: Object = {}

    def clear(*names: str) -> None:
        changes.update({name: None for name in names if name in spec and spec[name] == old.get(name)})

    if needs_address(old) and not needs_address(spec):
        if spec.get("clusterIP") == old.get("clusterIP") and spec.get("clusterIPs") == old.get("clusterIPs"):
            clear("clusterIP", "clusterIPs")
        clear(*ADDRESS_FIELDS)
    if needs_node_ports(old) and not needs_node_ports(spec) and _node_ports(spec) == _node_ports(old):
        changes["ports"] = [with_fields(port, {"nodePort": None}) for port in spec.get("ports") or ()]
    if needs_health_check(old) and not needs_health_check(spec):
        clear("healthCheckNodePort")
    if type_of(old) == LOAD_BALANCER != type_of(spec):
        clear("allocateLoadBalancerNodePorts", "loadBalancerClass")
    if is_externally_accessible(old) and not is_externally_accessible(spec):
        clear("externalTrafficPolicy")
    return with_fields(spec, changes) if changes else spec


def with_allocated_values(spec: Object, old: Object) -> Object:
    """The new spec with the addresses and ports that the server gave before and the client does not mention."""
    changes: Object = {}
    if needs_address(old) and needs_address(spec):
        if not spec.get("clusterIP") and "clusterIP" in old:
            changes["clusterIP"] = old["clusterIP"]
        address = changes.get("clusterIP", spec.get("clusterIP"))
        if not spec.get("clusterIPs") and address == old.get("clusterIP") and "clusterIPs" in old:
            changes["clusterIPs"] = old["clusterIPs"]
        changes |= {name: old[name] for name in ADDRESS_FIELDS if name in old and not spec.get(name)}
    if needs_node_ports(old) and needs_node_ports(spec):
        ports = _with_node_ports(spec.get("ports") or [], old.get("ports") or [])
        if ports != (spec.get("ports") or []):
            changes["ports"] = ports
    if needs_health_check(old) and needs_health_check(spec) and not spec.get("healthCheckNodePort"):
        changes["healthCheckNodePort"] = old.get("healthCheckNodePort")
    return with_fields(spec, changes) if changes else spec


def _node_ports(spec: Object) -> list[int]:
    return sorted(port["nodePort"] for port in spec.get("ports") or () if port.get("nodePort"))


def _with_node_ports(ports: list[Object], old: list[Object]) -> list[Object]:
    """A port without a node port gets the one that the port of its name had, if no other port has taken it."""
    by_name = {port.get("name", ""): port.get("nodePort", 0) for port in old}
    used = {port.get("nodePort", 0) for port in ports} & {port.get("nodePort", 0) for port in old}
    given = []
    for port in ports:
        before = by_name.get(port.get("name", ""), 0)
        if port.get("nodePort") or not before or before in used:
            given.append(port)
            continue
        used.add(before)
        given.append({**port, "nodePort": before})
    return given


class PoolError(Exception):
    """A number or address cannot be allocated; the message is upstream's."""


class Pool:
    """Numbers from `first` to `last`, each with at most one holder. Draws come from `first_drawn` on."""

    def __init__(self, first: int, last: int, first_drawn: int, random: Random) -> None:
        self.first = first
        self.last = last
        self._first_drawn = first_drawn
        self._random = random
        self._used: dict[int, None] = {}

    def draw(self) -> int:
        """Any free number."""
        for _ in range(DRAWS_MAX):
            number = self._random.randint(self._first_drawn, self.last)
            if number not in self._used:
                self._used[number] = None
                return number
        for number in range(self.last, self.first - 1, -1):  # Nearly full: the upper part first, then the rest.
            if number not in self._used:
                self._used[number] = None
                return number
        raise PoolError("range is full")

    def take(self, number: int) -> None:
        """This number."""
        if number in self._used:
            raise PoolError("provided {} is already allocated")
        self._used[number] = None

    def give_back(self, number: int) -> None:
        """It is free again."""
        self._used.pop(number, None)


class AddressPool:
    """The addresses of Services."""

    def __init__(self, network: IPv4Network, random: Random) -> None:
        self.network = network
        first = int(network.network_address) + 1
        last = int(network.broadcast_address) - 1
        size = last - first
        static = min(max(16, size // 16), 256)  # Upstream: between 16 and 256 addresses are left for the static band.
        self._pool = Pool(first, last, min(first + static, last), random)

    def draw(self) -> str:
        """Any free address."""
        return str(IPv4Address(self._pool.draw()))

    def take(self, address: str) -> None:
        """This address; PoolError if it is taken or none of ours."""
        try:
            number = int(IPv4Address(address))
        except ValueError:
            raise PoolError(f"failed to allocate IP {address}: the provided IP is not valid") from None
        if not self._pool.first <= number <= self._pool.last:
            raise PoolError(f"failed to allocate IP {address}: the provided network does not match the current range")
        try:
            self._pool.take(number)
        except PoolError:
            raise PoolError(f"failed to allocate IP {address}: provided IP is already allocated") from None

    def give_back(self, address: str) -> None:
        """It is free again."""
        self._pool.give_back(int(IPv4Address(address)))
