"""Allocation of cluster IPs and node ports for Services.

The type of a Service determines which of them it needs. `kubectl patch` can change only the type. An update therefore
clears unchanged fields that only the old type needed, and keeps allocated values that the client omitted.

As upstream does, dynamic allocation picks random values from the upper band of the range. The lower band stays free for
clients that request a specific value. Allocations are kept in memory and rebuilt from the Services at startup.

Upstream: pkg/registry/core/service/{ipallocator,portallocator}, dropTypeDependentFields in strategy.go,
patchAllocatedValues and normalizeClusterIPs in storage. Left out: IPv6.
"""

from collections.abc import Callable, Iterable
from contextlib import suppress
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
RANDOM_ATTEMPTS_MAX = 64


def type_of(spec: Object) -> str:
    """The type of a Service."""
    kind: str = spec.get("type") or CLUSTER_IP
    return kind


def needs_cluster_ip(spec: Object) -> bool:
    """Whether the Service has a `clusterIP`, which can be "None"."""
    return type_of(spec) != EXTERNAL_NAME


def allows_node_ports(spec: Object) -> bool:
    """Whether the Service can have node ports."""
    return type_of(spec) in (NODE_PORT, LOAD_BALANCER)


def needs_node_ports(spec: Object) -> bool:
    """Whether every port of the Service needs a node port."""
    kind = type_of(spec)
    return kind == NODE_PORT or (kind == LOAD_BALANCER and spec.get("allocateLoadBalancerNodePorts") is not False)


def needs_health_check_node_port(spec: Object) -> bool:
    """Whether the Service needs a health check node port, which tells load balancers if a node has endpoints."""
    return type_of(spec) == LOAD_BALANCER and spec.get("externalTrafficPolicy") == "Local"


def is_externally_accessible(spec: Object) -> bool:
    """Whether traffic may come from outside the cluster."""
    return type_of(spec) in (LOAD_BALANCER, NODE_PORT) or (
        type_of(spec) == CLUSTER_IP and bool(spec.get("externalIPs"))
    )


def drop_type_dependent_fields(spec: Object, old: Object) -> Object:
    """Returns the new spec without the unchanged fields that only the old type needed."""
    changes: Object = {}

    def clear(*names: str) -> None:
        changes.update({name: None for name in names if name in spec and spec[name] == old.get(name)})

    if needs_cluster_ip(old) and not needs_cluster_ip(spec):
        if spec.get("clusterIP") == old.get("clusterIP") and spec.get("clusterIPs") == old.get("clusterIPs"):
            clear("clusterIP", "clusterIPs")
        clear(*ADDRESS_FIELDS)
    if allows_node_ports(old) and not allows_node_ports(spec) and _node_ports(spec) <= _node_ports(old):
        changes["ports"] = [with_fields(port, {"nodePort": None}) for port in spec.get("ports") or ()] or None
    if needs_health_check_node_port(old) and not needs_health_check_node_port(spec):
        clear("healthCheckNodePort")
    if type_of(old) == LOAD_BALANCER != type_of(spec):
        clear("allocateLoadBalancerNodePorts", "loadBalancerClass")
    if is_externally_accessible(old) and not is_externally_accessible(spec):
        clear("externalTrafficPolicy")
    return with_fields(spec, changes) if changes else spec


def patch_allocated_values(spec: Object, old: Object) -> Object:
    """Returns the new spec with the previously allocated IPs and ports that the client omitted."""
    changes: Object = {}
    if needs_cluster_ip(old) and needs_cluster_ip(spec):
        if not spec.get("clusterIP") and "clusterIP" in old:
            changes["clusterIP"] = old["clusterIP"]
        if not spec.get("clusterIPs") and "clusterIPs" in old:
            changes["clusterIPs"] = old["clusterIPs"]
    if needs_node_ports(old) and needs_node_ports(spec):
        ports = _with_node_ports(spec.get("ports") or [], old.get("ports") or [])
        if ports != (spec.get("ports") or []):
            changes["ports"] = ports
    if needs_health_check_node_port(old) and needs_health_check_node_port(spec) and not spec.get("healthCheckNodePort"):
        changes["healthCheckNodePort"] = old.get("healthCheckNodePort")
    return with_fields(spec, changes) if changes else spec


def _node_ports(spec: Object) -> set[int]:
    return {port["nodePort"] for port in spec.get("ports") or () if port.get("nodePort")}


def _with_node_ports(ports: list[Object], old: list[Object]) -> list[Object]:
    """Gives each port without a node port the one that its name had before, unless another port uses it now."""
    by_name = {port.get("name", ""): port.get("nodePort", 0) for port in old}
    used = {port.get("nodePort", 0) for port in ports} & {port.get("nodePort", 0) for port in old}
    given = []
    for port in ports:
        before = by_name.get(port.get("name", ""), 0)
        if port.get("nodePort") or not before or before in used:
            given.append(port)
            continue
        given.append({**port, "nodePort": before})
    return given


class PoolError(Exception):
    """A number or address cannot be allocated; the message is upstream's."""


class Pool:
    """Allocates the numbers from `first` to `last`. Dynamic allocation starts at `first_dynamic`.

    Pools whose ranges can overlap share `used`.
    """

    def __init__(
        self, first: int, last: int, first_dynamic: int, random: Random, used: dict[int, None] | None = None
    ) -> None:
        self.first = first
        self.last = last
        self._first_dynamic = first_dynamic
        self._random = random
        self._used = {} if used is None else used
        self.is_usable: Callable[[int], bool] = lambda _: True  # Dynamic allocation avoids the other numbers.

    def allocate_next(self) -> int:
        """Allocates a random free number."""
        for _ in range(RANDOM_ATTEMPTS_MAX):
            number = self._random.randint(self._first_dynamic, self.last)
            if number not in self._used and self.is_usable(number):
                self._used[number] = None
                return number
        for number in range(self.last, self.first - 1, -1):  # Nearly full: scan from the top.
            if number not in self._used:
                self._used[number] = None
                return number
        raise PoolError("range is full")

    def allocate(self, number: int) -> None:
        """Allocates a specific number. Raises PoolError if it is in use."""
        if number in self._used:
            raise PoolError("provided {} is already allocated")
        self._used[number] = None

    def release(self, number: int) -> None:
        """Releases a number."""
        self._used.pop(number, None)


class AddressPool:
    """Allocates cluster IPs from the default Service CIDR, and from additional ones when that is full."""

    def __init__(self, network: IPv4Network, random: Random) -> None:
        self._random = random
        self._used: dict[int, None] = {}
        self._pools = [self._pool_of(network)]

    def set_additional_networks(self, networks: Iterable[IPv4Network]) -> None:
        """Replaces the additional ranges. Addresses that are in use stay allocated."""
        self._pools[1:] = [self._pool_of(network) for network in networks if network.num_addresses > 2]

    def _pool_of(self, network: IPv4Network) -> Pool:
        first = int(network.network_address) + 1
        last = int(network.broadcast_address) - 1
        size = last - first
        static = min(max(16, size // 16), 256)  # Upstream: between 16 and 256 addresses are left for the static band.
        return Pool(first, last, min(first + static, last), self._random, self._used)

    def allocate_next(self) -> str:
        """Allocates a random free IP."""
        for pool in self._pools:
            with suppress(PoolError):
                return str(IPv4Address(pool.allocate_next()))
        raise PoolError("range is full")

    def allocate(self, address: str) -> None:
        """Allocates a specific IP. Raises PoolError if it is in use or out of range."""
        try:
            number = int(IPv4Address(address))
        except ValueError:
            raise PoolError(f"failed to allocate IP {address}: the provided IP is not valid") from None
        if not any(pool.first <= number <= pool.last for pool in self._pools):
            raise PoolError(f"failed to allocate IP {address}: the provided network does not match the current range")
        if number in self._used:
            raise PoolError(f"failed to allocate IP {address}: provided IP is already allocated")
        self._used[number] = None

    def mark_used(self, address: str) -> None:
        """Records the IP of a stored Service, even if its range is no longer usable."""
        self._used[int(IPv4Address(address))] = None

    def release(self, address: str) -> None:
        """Releases an IP."""
        self._used.pop(int(IPv4Address(address)), None)
