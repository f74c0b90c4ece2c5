"""Services: a stable address in front of Pods that come and go.

The server gives each Service an address of its range (`None` asks for none: a headless Service) and, where the
type wants them, ports that every node listens on. An address is for life.
Upstream: pkg/apis/core/v1/defaults.go, pkg/registry/core/service/{strategy.go,storage/alloc.go}, printService.
Left out: IPv6, external names' details.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from ipaddress import IPv4Network
from random import Random
from typing import Any, ClassVar, Self

from kubesim.api.errors import FieldError, InternalError
from kubesim.api.errors import invalid as refuse
from kubesim.api.meta import with_fields
from kubesim.api.resources import Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.validation.field import Problems, forbidden, invalid
from kubesim.api.validation.metadata import dns_label
from kubesim.apiserver.defaulting import add_missing_fields, fill_defaults, map_field_items, map_field_or_empty
from kubesim.apiserver.kinds.columns import (
    AGE,
    NAME,
    NONE,
    Column,
    Kind,
    Moment,
    Printer,
    balancer_addresses,
    labels_text,
    spec_of,
    wide,
)
from kubesim.apiserver.kinds.core.service_allocation import (
    HEADLESS,
    LOAD_BALANCER,
    AddressPool,
    Pool,
    PoolError,
    needs_address,
    needs_health_check,
    needs_node_ports,
    type_of,
    with_allocated_values,
    without_idle_fields,
)
from kubesim.apiserver.kinds.core.service_rules import (
    service_warnings,
    validate_addresses,
    validate_service,
    validate_service_update,
)
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.sim import Simulation

AFFINITY_SECONDS = 10800
SERVICE_NETWORK = IPv4Network("10.96.0.0/12")
NODE_PORT_FIRST = 30000
NODE_PORT_LAST = 32767
NODE_PORT_FIRST_DRAWN = 30086


def default_service(obj: Object) -> Object:
    """A Service. Addresses and node ports are the registry's work."""
    return map_field_or_empty(add_missing_fields(obj, {"status": {"loadBalancer": {}}}), "spec", _default_spec)


def _default_spec(spec: Object) -> Object:
    spec = fill_defaults(spec, {"sessionAffinity": "None", "type": "ClusterIP"})
    if spec["sessionAffinity"] == "ClientIP":
        spec = fill_defaults(spec, {"sessionAffinityConfig": {"clientIP": {"timeoutSeconds": AFFINITY_SECONDS}}})
    elif "sessionAffinityConfig" in spec:
        spec = {name: value for name, value in spec.items() if name != "sessionAffinityConfig"}
    spec = map_field_items(spec, "ports", _default_port)
    exposed = spec["type"] in ("NodePort", "LoadBalancer")
    if exposed or (spec["type"] == "ClusterIP" and spec.get("externalIPs")):
        spec = fill_defaults(spec, {"externalTrafficPolicy": "Cluster"})
    if exposed or spec["type"] == "ClusterIP":
        spec = fill_defaults(spec, {"internalTrafficPolicy": "Cluster"})
    if spec["type"] == "LoadBalancer":
        spec = fill_defaults(spec, {"allocateLoadBalancerNodePorts": True})
    return spec


def _default_port(port: Object) -> Object:
    port = fill_defaults(port, {"protocol": "TCP"})
    return port if port.get("targetPort") not in (None, 0, "") else {**port, "targetPort": port.get("port", 0)}


class ServiceStrategy(Strategy):
    """The rules of Services, and the pools of addresses and ports."""

    returns_deleted: ClassVar[bool] = True
    uses_pools: ClassVar[bool] = True

    def __init__(self, resource: Resource, random: Random, network: IPv4Network = SERVICE_NETWORK) -> None:
        super().__init__(resource)
        self._addresses = AddressPool(network, random)
        self._ports = Pool(NODE_PORT_FIRST, NODE_PORT_LAST, NODE_PORT_FIRST_DRAWN, random)
        self._known: dict[str, tuple[str, list[int]]] = {}  # By key: the address and the ports of a stored Service.

    @classmethod
    def for_server(cls, resource: Resource, sim: Simulation) -> Self:
        """A strategy with the server's random stream for addresses and ports."""
        return cls(resource, sim.chance.stream("service"))

    def validate_name(self, name: str) -> Problems:
        """A DNS label: it becomes part of host names."""
        return dns_label(name)

    def sync_pools(self, key: str, stored: Stored | None) -> None:
        """Updates the pools for a stored Service (None: it is deleted), whichever server wrote it."""
        address, ports = self._known.pop(key, ("", []))
        self._give_back(address, ports)
        if stored is not None:
            address, ports = self._known[key] = _held(stored.object)
            with suppress(PoolError):  # This server has handed it out itself.
                if address:
                    self._addresses.take(address)
            for port in ports:
                with suppress(PoolError):
                    self._ports.take(port)

    def prepare_for_update(self, obj: Object, old: Object) -> None:
        """Keeps allocated values that the update leaves out, and clears fields that the new type does not need."""
        super().prepare_for_update(obj, old)
        spec = obj.get("spec") or {}
        before = old["spec"]
        changed = without_idle_fields(with_allocated_values(_normalized(spec, before), before), before)
        if changed is not spec:
            obj["spec"] = changed
        status = obj.get("status") or {}
        if status.get("loadBalancer") and type_of(changed) != LOAD_BALANCER:
            obj["status"] = {**status, "loadBalancer": {}}

    def validate(self, obj: Object) -> list[FieldError]:
        """Type, ports, affinity."""
        spec: Object = obj.get("spec") or {}
        return validate_addresses(spec) or validate_service(spec)

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Warnings about the Service."""
        return service_warnings(obj)

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """The same."""
        del old
        return service_warnings(obj)

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The address cannot change, unless the new type has none."""
        if obj.get("spec") is old["spec"]:
            return []
        return validate_service_update(obj.get("spec") or {}, old["spec"])

    def prepare_for_status_update(self, obj: Object, old: Object) -> None:
        """An address of a load balancer is one at which packets arrive for the Service, unless said otherwise."""
        super().prepare_for_status_update(obj, old)
        balancer: Object = (obj.get("status") or {}).get("loadBalancer") or {}
        ingress = [{**each, "ipMode": "VIP"} if each.get("ip") and not each.get("ipMode") else each
                   for each in balancer.get("ingress") or ()]  # fmt: skip
        if type_of(obj.get("spec") or {}) == LOAD_BALANCER and ingress != (balancer.get("ingress") or []):
            obj["status"] = with_fields(obj["status"], {"ingress": ingress}, "loadBalancer")

    def validate_status_update(self, obj: Object, old: Object) -> list[FieldError]:  # noqa: ARG002 (any change)
        """Only Services of type LoadBalancer can have ingress addresses."""
        balancer: Object = (obj.get("status") or {}).get("loadBalancer") or {}
        if balancer.get("ingress") and type_of(obj.get("spec") or {}) != LOAD_BALANCER:
            words = 'may only be used when `spec.type` is "LoadBalancer"'
            return [forbidden("status.loadBalancer.ingress", words)]
        return []

    def allocate(self, obj: Object, old: Object | None) -> None:
        """Allocates the address and node ports of the Service."""
        spec: Object = dict(obj.get("spec") or {})
        held_address, held_ports = _held(old) if old is not None else ("", [])
        try:
            if needs_address(spec):
                self._allocate_address(obj, spec, held_address)
            if needs_node_ports(spec):
                spec["ports"] = self._allocate_ports(obj, spec.get("ports") or [], held_ports)
            if needs_health_check(spec) and not spec.get("healthCheckNodePort"):
                spec["healthCheckNodePort"] = self._ports.draw()
        except PoolError as error:
            raise InternalError(f"failed to allocate a serviceIP: {error}") from None
        if spec != obj.get("spec"):
            obj["spec"] = spec

    def release(self, obj: Object, kept: Object | None) -> None:
        """Releases the address and ports that only `obj` holds."""
        address, ports = _held(obj)
        kept_address, kept_ports = _held(kept) if kept is not None else ("", [])
        self._give_back(address if address != kept_address else "", [port for port in ports if port not in kept_ports])

    def _give_back(self, address: str, ports: list[int]) -> None:
        if address:
            self._addresses.give_back(address)
        for port in ports:
            self._ports.give_back(port)

    def _allocate_address(self, obj: Object, spec: Object, held: str) -> None:
        address = spec.get("clusterIP") or (spec.get("clusterIPs") or [""])[0]
        if not address:
            address = self._addresses.draw()
        elif address not in (HEADLESS, held):
            try:
                self._addresses.take(address)
            except PoolError as error:
                problem = invalid("spec.clusterIPs", [address], str(error))
                raise refuse(self.resource, obj["metadata"]["name"], [problem]) from None
        spec["clusterIP"] = address
        spec["clusterIPs"] = [address]
        spec.setdefault("ipFamilies", ["IPv4"])
        spec.setdefault("ipFamilyPolicy", "SingleStack")

    def _allocate_ports(self, obj: Object, ports: list[Object], held: list[int]) -> list[Object]:
        given = []
        for index, port in enumerate(ports):
            wanted = port.get("nodePort")
            if not wanted:
                given.append({**port, "nodePort": self._ports.draw()})
                continue
            at = f"spec.ports[{index}].nodePort"
            name = obj["metadata"]["name"]
            if not NODE_PORT_FIRST <= wanted <= NODE_PORT_LAST:
                valid = f"The range of valid ports is {NODE_PORT_FIRST}-{NODE_PORT_LAST}"
                words = f"provided port is not in the valid range. {valid}"
                raise refuse(self.resource, name, [invalid(at, wanted, words)])
            if wanted not in held:
                try:
                    self._ports.take(wanted)
                except PoolError:
                    words = "provided port is already allocated"
                    raise refuse(self.resource, name, [invalid(at, wanted, words)]) from None
            given.append(port)
        return given


def _normalized(spec: Object, before: Object) -> Object:
    """The spec with `clusterIPs` adjusted if only `clusterIP` has changed."""
    address = spec.get("clusterIP")
    addresses = spec.get("clusterIPs")
    if address == before.get("clusterIP") or not addresses or addresses != before.get("clusterIPs"):
        return spec
    if address:
        return {**spec, "clusterIPs": [address]}
    return {name: value for name, value in spec.items() if name != "clusterIPs"}


def _held(service: Object) -> tuple[str, list[int]]:
    """The address and the node ports that a Service holds."""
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
        return ",".join([*balancer_addresses(service), *external]) or "<pending>"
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
