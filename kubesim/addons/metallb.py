"""MetalLB: external IPs for Services of type LoadBalancer in clusters without a cloud provider.

The controller assigns each such Service an address from the pool in its ConfigMap, and one node announces it (layer 2;
see `kubesim.proxy.network`). Without it, the Service stays `<pending>`, as in a bare-metal cluster.

Upstream: metallb v0.9, as in minikube's addon. Left out: BGP, multiple pools, shared addresses, the speaker Pods.
"""

import re
from collections.abc import Iterator, Mapping
from ipaddress import IPv4Address, IPv4Network

from kubesim.api.meta import with_fields
from kubesim.api.resources import CONFIG_MAPS, SERVICES
from kubesim.api.services import balancer_addresses
from kubesim.api.stored import Object, Stored
from kubesim.api.tokens import Trust
from kubesim.client.client import Client
from kubesim.controllers.controller import Controller, ControllerContext, RetryLaterError
from kubesim.controllers.program import Program
from kubesim.sim import Simulation

NAME = "metallb"
NAMESPACE = "metallb-system"
CONFIG = "config"
ADDRESSES = "192.168.49.100-192.168.49.120"
LOAD_BALANCER = "LoadBalancer"
ADDRESS = r"\d+\.\d+\.\d+\.\d+"
ADDRESS_RANGE = re.compile(rf"(?P<first>{ADDRESS})(?:/(?P<bits>\d+)|\s*-\s*(?P<last>{ADDRESS}|\d+\b))")
OBJECTS: tuple[Object, ...] = (
    {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE, "labels": {"app": NAME}}},
    {
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": CONFIG, "namespace": NAMESPACE},
        "data": {
            "config": f"address-pools:\n- name: default\n  protocol: layer2\n  addresses:\n  - {ADDRESSES}\n",
        },
    },
)


def make_program(sim: Simulation, client: Client, trust: Trust) -> Program:
    """Creates the controller, with its own identity."""
    return Program(sim, client, trust, [(Allocator, "metallb-controller")])


class Allocator(Controller):
    """Allocates addresses. The queue contains Service keys."""

    name = "metallb"

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._services = self.informers.of(SERVICES)
        self._services.add_handler(
            on_add=self.enqueue, on_update=lambda _, new: self.enqueue(new), on_delete=self._enqueue_all
        )
        self._config = self.informers.of(CONFIG_MAPS, namespace=NAMESPACE)
        self._config.add_handler(on_add=self._enqueue_all, on_update=lambda _, new: self._enqueue_all(new))

    async def reconcile(self, key: str) -> None:
        """Assigns an address to a Service that needs one."""
        service = self._services.get(key)
        if service is None or not needs_address(service.object):
            return
        # The cache may not show the address that the previous reconcile has assigned.
        services = (await self.client.list(SERVICES)).items
        owners = {ip: other.key for other in services if other.key != key for ip in balancer_addresses(other.object)}
        try:
            address = allocate_ip(service, self._text(), owners)
        except ValueError as error:
            self.recorder.event(service, "Warning", "AllocationFailed", f'Failed to allocate IP for "{key}": {error}')
            if balancer_addresses(service.object):
                await self._write(service, {})
            raise RetryLaterError(f"no address is available for {key}") from error
        self.recorder.event(service, "Normal", "IPAllocated", f'Assigned IP "{address}"')
        await self._write(service, {"ingress": [{"ip": address, "ipMode": "VIP"}]})

    async def _write(self, service: Stored, balancer: Object) -> None:
        await self.client.update_status(SERVICES, with_fields(service.object, {"loadBalancer": balancer}, "status"))

    def _text(self) -> str:
        config = self._config.get(f"{NAMESPACE}/{CONFIG}")
        return str((config.object.get("data") or {}).get("config", "")) if config is not None else ""

    def _enqueue_all(self, _: Stored) -> None:
        """Requeues all Services that need an address, since one may have become available."""
        for service in self._services.list():
            if needs_address(service.object):
                self.enqueue(service)


def needs_address(service: Object) -> bool:
    """Whether a Service is waiting for an address from MetalLB."""
    spec = service["spec"]
    is_ours = spec.get("type") == LOAD_BALANCER and not spec.get("loadBalancerClass")
    assigned = balancer_addresses(service)
    has_address = bool(assigned) and spec.get("loadBalancerIP", "") in ("", *assigned)
    return is_ours and "deletionTimestamp" not in service["metadata"] and not has_address


def allocate_ip(service: Stored, config: str, owners: Mapping[str, str]) -> str:
    """The requested `loadBalancerIP`, or else the first free address. Raises ValueError if it is not available."""
    requested: str = service.object["spec"].get("loadBalancerIP", "")
    if not requested:
        for address in pool(config):
            if address not in owners:
                return address
        raise ValueError("no available IPs")
    try:
        number = int(IPv4Address(requested))
    except ValueError:
        raise ValueError(f'invalid spec.loadBalancerIP "{requested}"') from None
    if not any(number in each for each in _ranges(config)):
        raise ValueError(f'"{requested}" is not allowed in config')
    if requested in owners:
        raise ValueError(f'can\'t change sharing key for "{service.key}", address also in use by {owners[requested]}')
    return requested


def pool(text: str) -> Iterator[str]:
    """The addresses in a configuration, in order, from ranges such as 10.0.0.1-10.0.0.9 and from CIDRs."""
    return (str(IPv4Address(number)) for each in _ranges(text) for number in each)


def _ranges(text: str) -> Iterator[range]:
    for match in ADDRESS_RANGE.finditer(re.sub(r"#.*", "", text)):
        try:
            if match["bits"]:
                network = IPv4Network(match[0], strict=False)
                first = network.network_address
                last = network.broadcast_address
            else:
                last_text = match["last"]
                if "." not in last_text:
                    last_text = f"{match['first'].rpartition('.')[0]}.{last_text}"
                first, last = IPv4Address(match["first"]), IPv4Address(last_text)
        except ValueError:
            continue  # The real MetalLB would reject the whole configuration.
        yield range(int(first), int(last) + 1)
