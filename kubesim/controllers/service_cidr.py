"""The ServiceCIDR controller: marks each range of cluster IPs as Ready, and protects a range that is in use.

A deleted ServiceCIDR keeps its finalizer while a Service has an address that no other ServiceCIDR contains. It also
keeps it for ten seconds, so that every API server has stopped allocating from the range.

Left out: IPAddress objects. The controller reads the addresses from the Services.
Upstream: pkg/controller/servicecidrs.
"""

from collections.abc import Iterable
from ipaddress import IPv4Address

from kubesim.api.meta import with_fields
from kubesim.api.resources import SERVICE_CIDRS, SERVICES
from kubesim.api.service_cidrs import FINALIZER, READY, networks_of, ready_condition
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Service
from kubesim.controllers.blockers import blocker_names
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.volume.protection_controllers import remove_finalizer
from kubesim.sim import Effect, Rule, parse_timestamp

DELETION_GRACE_SECONDS = 10


class ServiceCidrController(Controller):
    """Reconciles ServiceCIDRs."""

    name = "service-cidr-controller"
    service_account = "service-cidrs-controller"
    kind = "ServiceCIDR"

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._cidrs = self.informers.of(SERVICE_CIDRS)
        self._services = self.informers.of(SERVICES)
        self._cidrs.add_handler(
            on_add=self._enqueue_with_deleting,
            on_update=lambda _old, new: self.enqueue(new),
            on_delete=lambda _: self._enqueue_deleting(),
        )
        self._services.add_handler(
            on_update=lambda _old, _new: self._enqueue_deleting(), on_delete=lambda _: self._enqueue_deleting()
        )

    async def reconcile(self, key: str) -> None:
        """Adds the finalizer and the Ready condition, or decides whether a deleted range can go."""
        cidr = self._cidrs.get(key)
        if cidr is None:
            return
        if cidr.metadata.deletion_timestamp:
            await self._finalize(cidr, cidr.metadata.deletion_timestamp)
            return
        with self.decide(cidr, IS_READY()):
            if FINALIZER not in cidr.metadata.finalizers:
                finalizers = [*cidr.metadata.finalizers, FINALIZER]
                changed = with_fields(cidr.object, {"finalizers": finalizers}, "metadata")
                cidr = await self.client.update(SERVICE_CIDRS, changed)
            await self._set_ready(cidr, is_ready=True)

    async def _finalize(self, cidr: Stored, deletion_timestamp: str) -> None:
        if FINALIZER not in cidr.metadata.finalizers:
            return
        if users := dependent_services(cidr, self._cidrs.list(), self._services.list()):
            with self.decide(cidr, IN_USE(waits_for=blocker_names(users))):
                await self._set_ready(cidr, is_ready=False)
            return
        remaining = parse_timestamp(deletion_timestamp) + DELETION_GRACE_SECONDS - self.sim.clock.unix_seconds()
        if remaining > 0:
            self.decide(cidr, GRACE_PERIOD(wait_seconds=remaining))
            self.queue.add_after(cidr.key, remaining)
            return
        with self.decide(cidr, UNUSED()):
            await remove_finalizer(self.client, SERVICE_CIDRS, cidr, FINALIZER)

    async def _set_ready(self, cidr: Stored, *, is_ready: bool) -> None:
        condition = ready_condition(self.sim.clock.timestamp(), is_ready=is_ready)
        conditions: list[Object] = (cidr.object.get("status") or {}).get("conditions") or []
        if not any((old.get("type"), old.get("status")) == (READY, condition["status"]) for old in conditions):
            status = {"conditions": [*(old for old in conditions if old.get("type") != READY), condition]}
            await self.client.update_status(SERVICE_CIDRS, with_fields(cidr.object, {"status": status}))

    def _enqueue_with_deleting(self, cidr: Stored) -> None:
        self.enqueue(cidr)
        self._enqueue_deleting()

    def _enqueue_deleting(self) -> None:
        """Enqueues the ranges that are being deleted. There are few, and any of them may now be unused."""
        for cidr in self._cidrs.list():
            if cidr.metadata.deletion_timestamp:
                self.enqueue(cidr)


def dependent_services(cidr: Stored, cidrs: Iterable[Stored], services: Iterable[Stored]) -> list[Stored]:
    """Returns the Services whose cluster IP is in `cidr` and in no other ServiceCIDR, even a terminating one."""
    own = networks_of(cidr.object)
    others = [network for each in cidrs if each.name != cidr.name for network in networks_of(each.object)]
    found = []
    for service in services:
        text = service.view(Service).spec.cluster_ip
        if text and text != "None":
            address = IPv4Address(text)
            if any(address in network for network in own) and not any(address in network for network in others):
                found.append(service)
    return found


IS_READY = Rule(
    "servicecidr.ready",
    Effect.SETTLED,
    brief="ready for allocating cluster IPs",
    text="ServiceCIDR {name} is ready, so the API server can allocate cluster IPs from its range.",
    controlled_by="spec.cidrs",
)
IN_USE = Rule(
    "servicecidr.in-use",
    Effect.WAITS,
    brief="still used by {waits_for}",
    text="ServiceCIDR {name} stays Terminating, because no other range contains the cluster IP of {waits_for}.",
    remedy="Delete {waits_for}, or create another ServiceCIDR that contains those addresses.",
    controlled_by="metadata.finalizers",
)
GRACE_PERIOD = Rule(
    "servicecidr.grace-period",
    Effect.WAITS,
    brief="not in use, so the deletion can finish in {wait}",
    text="The ServiceCIDR controller removes its finalizer from ServiceCIDR {name} in {wait}, when every API server "
    "has stopped allocating from the range.",
    remedy="Wait until ten seconds have passed since the deletion.",
    controlled_by="metadata.finalizers",
)
UNUSED = Rule(
    "servicecidr.unused",
    Effect.ACTS,
    brief="not in use, so the deletion can finish",
    text="The ServiceCIDR controller removed its finalizer from the deleted ServiceCIDR {name}, because no Service "
    "depended on its range.",
)
