"""Services: a stable IP address for a changing set of Pods.

The API server allocates a cluster IP for each Service that is not headless (`clusterIP: None`), and node ports if the
type needs them. The cluster IP is immutable.
Upstream: pkg/apis/core/v1/defaults.go, pkg/registry/core/service/{strategy.go,storage/alloc.go}, printService.
Left out: IPv6. A duplicate port gets no second error for the node port that upstream has already allocated to it.
"""

from collections.abc import Sequence
from contextlib import suppress
from ipaddress import IPv4Address, IPv4Network
from random import Random
from typing import Any, ClassVar, Self

from kubesim.api.errors import ApiError, FieldError, InternalError, InvalidError
from kubesim.api.errors import invalid as invalid_object_error
from kubesim.api.meta import field, with_fields
from kubesim.api.resources import Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.validation.field import Problems, invalid
from kubesim.api.validation.metadata import dns_label
from kubesim.apiserver.defaulting import (
    add_missing_fields,
    fill_defaults,
    fill_unset,
    map_field_items,
    map_field_or_empty,
)
from kubesim.apiserver.kinds.columns import (
    AGE,
    NAME,
    NONE,
    Column,
    Moment,
    Printer,
    labels_text,
    load_balancer_addresses,
    spec_of,
    wide,
)
from kubesim.apiserver.kinds.core.service_allocation import (
    HEADLESS,
    LOAD_BALANCER,
    AddressPool,
    Pool,
    PoolError,
    allows_node_ports,
    drop_type_dependent_fields,
    is_externally_accessible,
    needs_cluster_ip,
    needs_health_check_node_port,
    needs_node_ports,
    patch_allocated_values,
    type_of,
)
from kubesim.apiserver.kinds.core.service_ip_families import init_ip_families
from kubesim.apiserver.kinds.core.service_rules import (
    TRAFFIC_POLICIES,
    get_warnings_for_service,
    validate_load_balancer_status,
    validate_service,
    validate_service_annotations,
    validate_service_update,
)
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.sim import Simulation

AFFINITY_SECONDS = 10800
SERVICE_NETWORK = IPv4Network("10.96.0.0/12")
HEALTH_CHECK_PORT = "spec.healthCheckNodePort"
NODE_PORT_FIRST = 30000
NODE_PORT_LAST = 32767
NODE_PORT_FIRST_DYNAMIC = 30086


def default_service(obj: Object) -> Object:
    """Sets the defaults of a Service. The cluster IP and node ports are allocated later, by the strategy."""
    return map_field_or_empty(add_missing_fields(obj, {"status": {"loadBalancer": {}}}), "spec", _default_spec)


def _default_spec(spec: Object) -> Object:
    spec = fill_defaults(spec, {"sessionAffinity": "None", "type": "ClusterIP"})
    if spec["sessionAffinity"] == "ClientIP" and field(spec, "sessionAffinityConfig.clientIP.timeoutSeconds") is None:
        spec = {**spec, "sessionAffinityConfig": {"clientIP": {"timeoutSeconds": AFFINITY_SECONDS}}}
    elif spec["sessionAffinity"] == "None" and "sessionAffinityConfig" in spec:
        spec = {name: value for name, value in spec.items() if name != "sessionAffinityConfig"}
    spec = map_field_items(spec, "ports", _default_port)
    if is_externally_accessible(spec):
        spec = fill_defaults(spec, {"externalTrafficPolicy": "Cluster"})
    if spec["type"] in ("ClusterIP", "NodePort", "LoadBalancer"):
        spec = fill_unset(spec, {"internalTrafficPolicy": "Cluster"})
    if spec["type"] == "LoadBalancer":
        spec = fill_defaults(spec, {"allocateLoadBalancerNodePorts": True})
    return spec


def _default_port(port: Object) -> Object:
    port = fill_defaults(port, {"protocol": "TCP"})
    return port if port.get("targetPort") not in (None, 0, "") else {**port, "targetPort": port.get("port", 0)}


class ServiceStrategy(Strategy):
    """The strategy for Services. It also owns the pools of cluster IPs and node ports."""

    returns_deleted: ClassVar[bool] = True
    uses_pools: ClassVar[bool] = True
    allow_create_on_update: ClassVar[bool] = True

    def __init__(self, resource: Resource, random: Random, network: IPv4Network = SERVICE_NETWORK) -> None:
        super().__init__(resource)
        self.addresses = AddressPool(network, random)
        self.node_ports = Pool(NODE_PORT_FIRST, NODE_PORT_LAST, NODE_PORT_FIRST_DYNAMIC, random)
        self._known: dict[str, tuple[str, list[int]]] = {}  # The IP and ports of each stored Service, by key.

    @classmethod
    def for_server(cls, resource: Resource, sim: Simulation) -> Self:
        """A strategy with the server's random stream for addresses and ports."""
        return cls(resource, sim.chance.stream("service"))

    def validate_name(self, name: str) -> Problems:
        """The name must be a DNS label, because it becomes part of DNS names."""
        return dns_label(name)

    def sync_pools(self, key: str, stored: Stored | None) -> None:
        """Updates the pools for a stored Service (None: it is deleted), whichever server wrote it."""
        address, ports = self._known.pop(key, ("", []))
        self._release_values(address, ports)
        if stored is not None:
            address, ports = self._known[key] = _allocated_values(stored.object)
            if address:
                self.addresses.mark_used(address)
            for port in ports:
                with suppress(PoolError):  # This API server allocated it, so it is already in use.
                    self.node_ports.allocate(port)

    def begin_write(self, obj: Object, old: Object | None, *, dry_run: bool) -> None:
        """Keeps allocated values that an update omits, sets the IP families, and checks the requested IP and ports.

        Upstream allocates before it validates, so these errors take precedence over all others.
        """
        spec: Object = obj.get("spec") or {}
        before: Object = {} if old is None else old["spec"]
        if spec is before:
            return
        if old is not None:
            spec = patch_allocated_values(spec, before)
        spec, problems = init_ip_families(_normalize_cluster_ips(spec, before), before)
        if problems:
            raise self._invalid(obj, *problems)
        if not needs_cluster_ip(spec) and spec.get("internalTrafficPolicy") in TRAFFIC_POLICIES:
            spec = with_fields(spec, {"internalTrafficPolicy": None})
        obj["spec"] = spec
        address = spec.get("clusterIP") or HEADLESS
        if address != HEADLESS and needs_cluster_ip(spec) and not before.get("clusterIP"):
            self._check_address(obj, address, dry_run=dry_run)
        if allows_node_ports(spec):
            self._release_values("", self._allocate_requested_ports(obj, old, dry_run=dry_run))
            if old is not None:
                _check_unique_node_ports(spec)

    def _check_address(self, obj: Object, address: str, *, dry_run: bool) -> None:
        try:
            self._allocate_address(obj, dict(obj["spec"]), "")
        except InvalidError:
            if not dry_run or IPv4Address(address) in SERVICE_NETWORK:
                raise
            # A dry run uses another allocator upstream, which has a different message.
            cause = (
                f"the provided IP ({address}) is not in the valid range. The range of valid IPs is {SERVICE_NETWORK}"
            )
            problem = invalid("spec.clusterIPs", [address], f"failed to allocate IP {address}: {cause}")
            raise self._invalid(obj, problem) from None
        self._release_values(address, [])

    def prepare_for_update(self, obj: Object, old: Object) -> None:
        """Clears the fields that the new type does not need."""
        super().prepare_for_update(obj, old)
        spec = obj.get("spec") or {}
        before = old["spec"]
        if spec is before:
            return
        obj["spec"] = drop_type_dependent_fields(spec, before)
        status = obj.get("status") or {}
        if status.get("loadBalancer") and type_of(spec) != LOAD_BALANCER:
            obj["status"] = {**status, "loadBalancer": {}}

    def _invalid(self, obj: Object, *problems: FieldError) -> InvalidError:
        return invalid_object_error(self.resource, obj["metadata"].get("name") or "", list(problems))

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the annotations and the spec."""
        return validate_service_annotations(obj) + validate_service(obj.get("spec") or {})

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Returns warnings about the Service."""
        return get_warnings_for_service(obj)

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """Returns the same warnings as on create."""
        del old
        return get_warnings_for_service(obj)

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The address cannot change, unless the new type has none."""
        problems = validate_service_annotations(obj)
        if obj.get("spec") is old["spec"]:
            return problems
        return problems + validate_service_update(obj.get("spec") or {}, old["spec"])

    def prepare_for_status_update(self, obj: Object, old: Object) -> None:
        """Defaults the `ipMode` of each load balancer IP to VIP."""
        super().prepare_for_status_update(obj, old)
        balancer: Object = (obj.get("status") or {}).get("loadBalancer") or {}
        ingress = [
            fill_unset(each, {"ipMode": "VIP"}) if each.get("ip") else each for each in balancer.get("ingress") or ()
        ]
        if type_of(obj.get("spec") or {}) == LOAD_BALANCER and ingress != (balancer.get("ingress") or []):
            obj["status"] = with_fields(obj["status"], {"ingress": ingress}, "loadBalancer")

    def validate_status_update(self, obj: Object, old: Object) -> list[FieldError]:  # noqa: ARG002
        """Validates the load balancer's addresses."""
        return validate_load_balancer_status(field(obj, "status.loadBalancer.ingress") or [], spec_of(obj))

    def allocate(self, obj: Object, old: Object | None, *, dry_run: bool = False) -> None:
        """Allocates the address and node ports of the Service."""
        spec: Object = dict(obj.get("spec") or {})
        held_address = _allocated_values(old or {})[0]
        ports = self._allocate_requested_ports(obj, old, dry_run=dry_run) if allows_node_ports(spec) else []
        address = ""
        try:
            if needs_cluster_ip(spec):
                self._allocate_address(obj, spec, held_address)
                address = "" if spec["clusterIP"] in (HEADLESS, held_address) else spec["clusterIP"]
            if needs_node_ports(spec):
                spec["ports"] = self._with_node_ports(spec.get("ports") or [], ports, share=old is None)
            if needs_health_check_node_port(spec) and not spec.get("healthCheckNodePort"):
                spec["healthCheckNodePort"] = self._allocate_next_port(ports)
        except ApiError:
            self._release_values(address, ports)
            raise
        if spec != obj.get("spec"):
            obj["spec"] = spec

    def release(self, obj: Object, kept: Object | None) -> None:
        """Releases the address and ports that only `obj` holds."""
        address, ports = _allocated_values(obj)
        kept_address, kept_ports = _allocated_values(kept) if kept is not None else ("", [])
        self._release_values(
            address if address != kept_address else "", [port for port in ports if port not in kept_ports]
        )

    def _release_values(self, address: str, ports: list[int]) -> None:
        if address:
            self.addresses.release(address)
        for port in ports:
            self.node_ports.release(port)

    def _allocate_address(self, obj: Object, spec: Object, held: str) -> None:
        address = spec.get("clusterIP") or (spec.get("clusterIPs") or [""])[0]
        if not address:
            try:
                address = self.addresses.allocate_next()
            except PoolError as error:
                message = f'failed to allocate a serviceIP for Service "{obj["metadata"]["name"]}": {error}'
                raise InternalError(f"Internal error occurred: {message}") from None
        elif address not in (HEADLESS, held):
            try:
                self.addresses.allocate(address)
            except PoolError as error:
                raise self._invalid(obj, invalid("spec.clusterIPs", [address], str(error))) from None
        spec["clusterIP"] = address
        spec["clusterIPs"] = [address]

    def _allocate_requested_ports(self, obj: Object, old: Object | None, *, dry_run: bool) -> list[int]:
        """Allocates all node ports that the Service names and that `old` does not hold, or none. Returns them."""
        allocated: list[int] = []
        for path, number in _requested_node_ports(obj["spec"], spec_of(old or {})):
            if problem := self._try_node_port(number, dry_run=dry_run):
                self._release_values("", allocated)
                if path == HEALTH_CHECK_PORT:
                    message = f"failed to allocate requested HealthCheck NodePort {number}: {problem}"
                    raise InternalError(f"Internal error occurred: {message}")
                raise self._invalid(obj, invalid(path, number, problem))
            allocated.append(number)
        return allocated

    def _try_node_port(self, number: int, *, dry_run: bool) -> str:
        """Allocates a node port, or returns why it is not available. Upstream's dry run does not check the range."""
        if not dry_run and not NODE_PORT_FIRST <= number <= NODE_PORT_LAST:
            valid = f"{NODE_PORT_FIRST}-{NODE_PORT_LAST}"
            return f"provided port is not in the valid range. The range of valid ports is {valid}"
        try:
            self.node_ports.allocate(number)
        except PoolError:
            return "provided port is already allocated"
        return ""

    def _allocate_next_port(self, allocated: list[int]) -> int:
        """Allocates a free node port, and adds it to `allocated` so that the caller can release it after an error."""
        try:
            allocated.append(self.node_ports.allocate_next())
        except PoolError as error:
            raise InternalError(f"Internal error occurred: failed to allocate a nodePort: {error}") from None
        return allocated[-1]

    def _with_node_ports(self, ports: list[Object], allocated: list[int], *, share: bool) -> list[Object]:
        """Gives each port a node port. With `share`, ports with the same number get the same one."""
        by_number = {port.get("port"): port["nodePort"] for port in reversed(ports) if port.get("nodePort")}
        result = []
        for port in ports:
            shared = by_number.get(port.get("port")) if share else None
            node_port = port.get("nodePort") or shared or self._allocate_next_port(allocated)
            by_number.setdefault(port.get("port"), node_port)
            result.append({**port, "nodePort": node_port})
        return result


def _check_unique_node_ports(spec: Object) -> None:
    """Rejects a duplicate node port in an update. Upstream's allocator returns a 500 before validation runs."""
    keys = [f"{port['protocol']} {port['nodePort']}" for port in spec.get("ports") or () if port.get("nodePort")]
    for index, key in enumerate(keys):
        if key in keys[:index]:
            raise ApiError(f"duplicate nodePort: {{{key}}}")


def _requested_node_ports(spec: Object, before: Object) -> list[tuple[str, int]]:
    """Returns the path and number of each node port that must be allocated. `before` is empty on create."""
    held = {port.get("nodePort") for port in before.get("ports") or ()}
    requests = []
    seen = set()
    for index, port in enumerate(spec.get("ports") or ()):
        number = port.get("nodePort")
        # TCP and UDP can share a node port. On create, they must also have the same `port`.
        key = number if before else (number, port.get("port"))
        if number and number not in held and key not in seen:
            requests.append((f"spec.ports[{index}].nodePort", number))
        seen.add(key)
    adds_health_check = needs_health_check_node_port(spec) and not needs_health_check_node_port(before)
    if adds_health_check and spec.get("healthCheckNodePort"):
        requests.append((HEALTH_CHECK_PORT, spec["healthCheckNodePort"]))
    return requests


def _normalize_cluster_ips(spec: Object, before: Object) -> Object:
    """The spec with `clusterIPs` adjusted if only `clusterIP` has changed."""
    address = spec.get("clusterIP")
    addresses = spec.get("clusterIPs")
    if address and not addresses and address == before.get("clusterIP"):
        return {**spec, "clusterIPs": before["clusterIPs"]}
    if address == before.get("clusterIP") or (addresses or None) != before.get("clusterIPs"):
        return spec
    if address:
        return {**spec, "clusterIPs": [address]}
    return {name: value for name, value in spec.items() if name != "clusterIPs"}


def _allocated_values(service: Object) -> tuple[str, list[int]]:
    """Returns the cluster IP and the node ports that are allocated to a Service."""
    spec: Object = service.get("spec") or {}
    address = spec.get("clusterIP") or ""
    ports = [port["nodePort"] for port in spec.get("ports") or () if port.get("nodePort")]
    if health_port := spec.get("healthCheckNodePort"):
        ports.append(health_port)
    return ("" if address == HEADLESS else address), ports


def _cells(service: Object, _now: Moment) -> list[Any]:
    spec = spec_of(service)
    type_ = spec.get("type", "")
    addresses = spec.get("clusterIPs") or ([spec["clusterIP"]] if spec.get("clusterIP") else [])
    return [
        type_,
        NONE if type_ == "ExternalName" or not addresses else addresses[0],
        _external_address(service),
        _ports_text(spec.get("ports") or []),
        labels_text(spec.get("selector")),
    ]


def _external_address(service: Object) -> str:
    spec = spec_of(service)
    external: list[str] = spec.get("externalIPs") or []
    type_ = spec.get("type")
    if type_ == "ExternalName":
        name: str = spec.get("externalName", "")
        return name
    if type_ == "LoadBalancer":
        return ",".join([*load_balancer_addresses(service), *external]) or "<pending>"
    return ",".join(external) or NONE


def _ports_text(ports: list[Object]) -> str:
    return ",".join(_port_text(port) for port in ports) or NONE


def _port_text(port: Object) -> str:
    node_port = port.get("nodePort")
    number = f"{port.get('port', 0)}:{node_port}" if node_port else str(port.get("port", 0))
    return f"{number}/{port.get('protocol', 'TCP')}"


SERVICE = Kind(
    default_service,
    ServiceStrategy,
    Printer(
        (
            NAME,
            Column("Type", field="ServiceSpec.type"),
            Column("Cluster-IP", field="ServiceSpec.clusterIP"),
            Column("External-IP", field="ServiceSpec.externalIPs"),
            Column("Port(s)", field="ServiceSpec.ports"),
            AGE,
            wide("Selector", field="ServiceSpec.selector"),
        ),
        _cells,
    ),
)
