"""Cloud load balancers for Services of type LoadBalancer: the service controller of a cloud-controller-manager.

Such a Service gets a finalizer and, a few seconds later, an address in its status. Both are removed when it is deleted
or changes its type. The load balancer's backends are updated when nodes are added or removed; a NotReady node stays,
because the load balancer has its own health checks. Addresses come from 203.0.113.0/24, which is reserved for
documentation (RFC 5737).

Upstream: k8s.io/cloud-provider/controllers/service. Left out: health checks, cloud quotas, and the events after a
change of ports or annotations. The backends only cause Events: traffic can enter at any running node.
"""

import asyncio

from kubesim.api.errors import NotFoundError
from kubesim.api.meta import with_fields
from kubesim.api.resources import NODES, SERVICES
from kubesim.api.services import balancer_addresses
from kubesim.api.stored import Object, Stored
from kubesim.api.tokens import Trust
from kubesim.api.traffic import INTERNET_ADDRESS, SITES_ADDRESS
from kubesim.client.client import Client
from kubesim.controllers.controller import Controller, ControllerContext, RetryLaterError
from kubesim.controllers.program import Program
from kubesim.proxy.routes import OUTSIDE_ADDRESS
from kubesim.sim import Simulation

NAME = "cloud-load-balancers"
FINALIZER = "service.kubernetes.io/load-balancer-cleanup"
EXCLUDED = "node.kubernetes.io/exclude-from-external-load-balancers"
FALSE = ("false", "f", "0")
TO_BE_DELETED = "ToBeDeletedByClusterAutoscaler"
CREATE_SECONDS = 8.0
DELETE_SECONDS = 3.0
NETWORK = "203.0.113"
SIZE = 254

Host = tuple[str, str]  # A node's name and its provider ID.


def make_program(sim: Simulation, client: Client, trust: Trust) -> Program:
    """Creates the service controller."""
    return Program(sim, client, trust, [(ServiceController, "service-controller")])


class ServiceController(Controller):
    """Reconciles the load balancers of Services. The queue contains Service keys."""

    name = "service-lb-controller"

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._services = self.informers.of(SERVICES)
        self._nodes = self.informers.of(NODES)
        self._hosts: dict[str, tuple[Host, ...]] = {}  # The backend nodes of each Service's load balancer.
        self._services.add_handler(on_add=self._seen, on_update=lambda _, new: self._seen(new), on_delete=self._gone)
        self._nodes.add_handler(on_add=self._node_seen, on_update=self._node_updated, on_delete=self._node_seen)

    async def reconcile(self, key: str) -> None:
        """Creates, updates or deletes the load balancer of one Service."""
        service = self._services.get(key)
        if service is None:
            return
        service = await self.client.get(SERVICES, service.name, service.namespace)  # The cache may be stale.
        if wants_load_balancer(service.object):
            await self._ensure(service)
        elif FINALIZER in finalizers_of(service.object):
            await self._remove(service)

    async def _ensure(self, service: Stored) -> None:
        hosts = self._usable()
        assigned = balancer_addresses(service.object)
        requested = service.object["spec"].get("loadBalancerIP", "")
        if assigned and requested in ("", *assigned):
            if self._hosts.setdefault(service.key, hosts) != hosts:
                self._hosts[service.key] = hosts
                self.recorder.event(service, "Normal", "UpdatedLoadBalancer", "Updated load balancer with new hosts")
            return
        self.recorder.event(service, "Normal", "EnsuringLoadBalancer", "Ensuring load balancer")
        if FINALIZER not in finalizers_of(service.object):
            changed = [*finalizers_of(service.object), FINALIZER]
            patch = {"metadata": {"finalizers": changed}}
            await self.client.merge_patch(SERVICES, service.name, patch, service.namespace)
        await asyncio.sleep(CREATE_SECONDS)
        if not hosts:
            words = "There are no available nodes for LoadBalancer"
            self.recorder.event(service, "Warning", "UnAvailableLoadBalancer", words)
        address = self._free_address(requested)
        if not address:
            words = "Error syncing load balancer: failed to ensure load balancer: the IP address is not available"
            self.recorder.event(service, "Warning", "SyncLoadBalancerFailed", words)
            raise RetryLaterError(words)
        ingress = [{"ip": address, "ipMode": "VIP"}]
        self._hosts[service.key] = hosts
        await self._write(service, {"ingress": ingress})
        self.recorder.event(service, "Normal", "EnsuredLoadBalancer", "Ensured load balancer")

    async def _remove(self, service: Stored) -> None:
        self.recorder.event(service, "Normal", "DeletingLoadBalancer", "Deleting load balancer")
        await asyncio.sleep(DELETE_SECONDS)
        self._hosts.pop(service.key, None)
        if balancer_addresses(service.object):
            await self._write(service, {})
        fresh = await self.client.get(SERVICES, service.name, service.namespace)
        kept = [each for each in finalizers_of(fresh.object) if each != FINALIZER]
        await self.client.update(SERVICES, with_fields(fresh.object, {"finalizers": kept or None}, "metadata"))
        self.recorder.event(service, "Normal", "DeletedLoadBalancer", "Deleted load balancer")

    async def _write(self, service: Stored, balancer: Object) -> None:
        try:
            fresh = await self.client.get(SERVICES, service.name, service.namespace)
        except NotFoundError:
            return
        await self.client.update_status(SERVICES, with_fields(fresh.object, {"loadBalancer": balancer}, "status"))

    def _free_address(self, requested: str) -> str:
        """The requested address, or else the first free one; "" if it is not available."""
        taken = {address for service in self._services.list() for address in balancer_addresses(service.object)}
        if requested:
            return "" if requested in taken else requested
        taken |= {OUTSIDE_ADDRESS, INTERNET_ADDRESS, SITES_ADDRESS}
        numbers = (f"{NETWORK}.{number}" for number in range(1, SIZE + 1))
        return next((address for address in numbers if address not in taken), "")

    def _usable(self) -> tuple[Host, ...]:
        """The nodes that can be load balancer backends."""
        return tuple(sorted(host_of(node.object) for node in self._nodes.list() if is_usable(node.object)))

    # -- informer event handlers ----------------------------------------------------------------------

    def _seen(self, service: Stored) -> None:
        if wants_load_balancer(service.object) or FINALIZER in finalizers_of(service.object):
            self.enqueue(service)

    def _gone(self, service: Stored) -> None:
        self._hosts.pop(service.key, None)

    def _node_updated(self, old: Stored, node: Stored) -> None:
        if (is_included(old.object), host_of(old.object)) != (is_included(node.object), host_of(node.object)):
            self._node_seen(node)

    def _node_seen(self, _node: Stored) -> None:
        for key in list(self._hosts):
            self.queue.add(key)


def wants_load_balancer(service: Object) -> bool:
    """Whether a Service has type LoadBalancer, names no other implementation, and is not being deleted."""
    is_ours = service["spec"].get("type") == "LoadBalancer" and not service["spec"].get("loadBalancerClass")
    return is_ours and "deletionTimestamp" not in service["metadata"]


def finalizers_of(service: Object) -> list[str]:
    """The finalizers, [] if there are none."""
    return service["metadata"].get("finalizers") or []


def host_of(node: Object) -> Host:
    """A node as a load balancer backend."""
    return node["metadata"]["name"], node["spec"].get("providerID", "")


def is_included(node: Object) -> bool:
    """Whether a node lacks the label that excludes it from load balancers."""
    return (node["metadata"].get("labels") or {}).get(EXCLUDED, "false").lower() in FALSE


def is_usable(node: Object) -> bool:
    """Whether a node can be a backend: it is neither excluded nor about to be deleted."""
    is_leaving = any(taint["key"] == TO_BE_DELETED for taint in node["spec"].get("taints") or ())
    return is_included(node) and not is_leaving and "deletionTimestamp" not in node["metadata"]
