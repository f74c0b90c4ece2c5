"""The operator under test as the cluster sees it: its writes are numbered, and faults are injected at them.

A transport between the operator and the API server (`SimCluster.between`) does this transparently. Writes of Events,
Leases and kopf's peering objects are not counted.
"""

import asyncio
import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from http import HTTPStatus

import msgspec

from kubesim.api.conditions import condition
from kubesim.api.errors import (
    ApiError,
    ConflictError,
    ForbiddenError,
    InternalError,
    InvalidError,
    NotFoundError,
    TransportError,
)
from kubesim.api.meta import field
from kubesim.api.resources import CUSTOM_RESOURCE_DEFINITIONS, LEASES, NAMESPACES, Resource
from kubesim.api.session import Session
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import Request, Response, Transport, WatchStream
from kubesim.client.gate import WRITES
from kubesim.cluster import ADMIN
from kubesim.sim import next_turn
from kubesim.sim.orders import DelayedOrder, PriorityOrder
from kubesim.testing.operators.fault_search.watch_faults import OperatorStream, WatchFaults, starts_before
from kubesim.testing.operators.hosting.programs import KopfHandlers, Program
from kubesim.testing.operators.injection import injection_points as verbs
from kubesim.testing.operators.injection.injection_points import Fault, InjectionPoints, Write
from kubesim.testing.operators.injection.leadership import Leadership, is_kopf_peering
from kubesim.testing.operators.injection.other_components import OtherComponents, RecoveringCluster
from kubesim.testing.operators.injection.steps import Steps, metadata_in, name_in
from kubesim.testing.test_run.errors import BrokenInvariantError
from kubesim.testing.test_run.hot_loops import HotLoopDetector

STALE_SECONDS = 1.0  # An API server's cache does not lag for long.
GONE_SECONDS_MAX = 120.0  # If the test takes no further step.
BACK_SECONDS = 5.0  # After that step.
REACTION_SECONDS = 30.0  # The time after a fault for the operator to restart or retry.
RECONNECTED_SECONDS = 120.0  # A connection times out after 45 s, and an informer backs off for at most 60 s.

LASTING = (verbs.LATE, verbs.LATE_ONE, verbs.ORDER, verbs.PRIORITIES, verbs.DELAY, verbs.REPEAT, verbs.UNEVEN)
UNCOUNTED = frozenset({"events", "leases"})
CHANGED = "kubesim.dev/changed-meanwhile"
VERSION_REQUIRED = "must be specified for an update"
# An RBAC denial. Other 403 errors depend on the cluster's state: an exceeded quota, a terminating namespace.
RBAC_DENIAL = re.compile("forbidden: user ", re.IGNORECASE)
OPTIONAL_FOR_KOPF = (CUSTOM_RESOURCE_DEFINITIONS, NAMESPACES)  # kopf tries to watch them, and works without that.

Place = tuple[Resource, str]


class OperatorProcess:
    """Records what an operator does, and injects the planned faults. `fail` ends the run with an error."""

    def __init__(
        self,
        cluster: RecoveringCluster,
        name: str,
        planned: Sequence[Fault],
        fail: Callable[[BrokenInvariantError], None],
    ) -> None:
        self.cluster = cluster
        self.name = name
        self.replica = f"{name}-2" if any(fault.verb == verbs.REPLICA for fault in planned) else ""
        self.writes: list[Write] = []
        self.made: dict[Place, Stored] = {}  # What the operator has created, as it was then.
        self.changed: dict[str, None] = {}  # The resources of the objects that it has updated or patched.
        self.injected: list[Fault] = []  # The planned faults at writes and steps that the run has reached.
        self.steps = Steps(cluster, self._step, self._planned_fault)
        self.unserved: dict[str, None] = {}  # Kinds that it has tried to list, and that the cluster does not have.
        self.rejected: dict[str, str] = {}  # Updates that lacked a required resourceVersion and never succeeded.
        self._others = OtherComponents(cluster, (name, self.replica))
        self._planned = planned
        self._faults = {(fault.verb, fault.number): fault for fault in planned}
        self._fail = fail
        self._recovered_at = (
            self._awaited
        ) = -REACTION_SECONDS  # When the last fault ends, and for which `recover` waited.
        self._watches = WatchFaults(cluster.sim, planned)
        self._hot_loops = HotLoopDetector(cluster, name, fail)
        self._leadership = Leadership(fail)
        self._old_revision = 0  # Lists are answered as of this revision until the operator has seen newer ones.
        self._revision_before_step = 0
        self._refuses_until = 0.0
        self._gone = ""  # The replica that is away until the test's next step.
        self._to_delete: list[tuple[Fault, Place]] = []
        for each in filter(None, (name, self.replica)):
            cluster.between[each] = lambda transport, each=each: OperatorTransport(self, each, transport, self._watches)  # type: ignore[misc]

    def begin(self) -> None:
        """Activates the faults that last for the whole run."""
        for fault in self._planned:
            if fault.verb in LASTING:
                self.cluster.sim.trace.emit("fault", verb=str(fault), name=f"for {self.name}")
            elif fault.verb == verbs.LAG:
                self.cluster.faults.late_events(self.name, fault.seconds)
            elif fault.verb == verbs.SLOW:
                self.cluster.faults.slow(self.name, "apiserver", fault.seconds)
            else:
                continue
            self.steps.record(str(fault))

    @property
    def has_recovered(self) -> bool:
        """Whether no other fault has happened since `recover` was called."""
        return not self._gone and self._recovered_at == self._awaited

    async def recover(self) -> None:
        """Restarts an operator that waits for the next step, and gives it time to recover from all faults."""
        now = self.cluster.sim.clock.now()
        if self._gone:
            self._restart_if_down()
            self._recovered_at = max(self._recovered_at, now)
        self._awaited = self._recovered_at
        await asyncio.sleep(max(0.0, self._recovered_at + REACTION_SECONDS - now))

    async def delete_selected_objects(self) -> bool:
        """Deletes the operator's objects that a fault selected, and returns whether there were any.

        It then annotates the test's objects to trigger a reconcile, because not every operator watches for such
        deletions.
        """
        client = self.cluster.client_for(self.cluster.client.name, ADMIN)
        is_any = False
        for fault, (resource, key) in self._to_delete:
            stored = self.cluster.get(resource, key)
            if stored is not None and not is_over(stored.object):
                self.steps.record(f"{fault}: {resource.kind} {key}")
                with suppress(NotFoundError):
                    await client.delete(resource, stored.name, stored.namespace, propagation_policy="Background")
                is_any = True
        for resource, key in self.steps.roots if is_any else ():
            namespace, _, name = key.rpartition("/")
            with suppress(NotFoundError):  # The test has deleted it.
                await client.merge_patch(resource, name, {"metadata": {"annotations": {CHANGED: "yes"}}}, namespace)
        return is_any

    def seen(self, order: DelayedOrder | PriorityOrder, *, waits: bool) -> InjectionPoints:
        """The injection points of this run. `waits` is true if the test may wait for the operator."""
        turns = order.turns if isinstance(order, DelayedOrder) else 0
        changed = self._others.changed
        watched = tuple(sorted({each.qualified for each in self._watches.resources} & changed))
        elects = self._leadership.is_used
        return InjectionPoints(
            tuple(self.writes), tuple(self.steps.seen), turns, waits, elects, watched, self._others.names()
        )

    # -- the test's steps -----------------------------------------------------------------------------

    @contextmanager
    def _step(self, number: int) -> Iterator[None]:
        """Encloses a write of the test."""
        self._others.before_step()
        self._revision_before_step = self.cluster.etcd.store.revision
        if self._gone:
            self.cluster.sim.loop.call_later(BACK_SECONDS, self._restart_if_down)
            self._recovered_at = max(self._recovered_at, self.cluster.sim.clock.now() + BACK_SECONDS)
        if (fault := self._planned_fault(verbs.AWAY, number)) is not None:
            self._crash(self.name, fault.seconds)
        if self._planned_fault(verbs.MISS, number, f"the watches of {self.name} break") is not None:
            self._watches.expire()
        if self.cluster.nodes and (fault := self._planned_fault(verbs.NODE, number)) is not None:
            node = self.cluster.nodes[number % len(self.cluster.nodes)].name
            self.cluster.ignore_loss(node, fault.seconds)
            self.cluster.faults.crash(node)
            self._restart_after(fault.seconds, node)
        yield
        for verb in (verbs.OTHER_AWAY, verbs.OTHER_SLOW):
            if (fault := self._planned_fault(verb, number)) is not None:
                self._others.disturb(fault)
                self._recovered_at = max(self._recovered_at, self.cluster.recovered_at)

    # -- the operator's writes ------------------------------------------------------------------------

    async def write(self, replica: str, request: Request, transport: Transport) -> Response:
        """Performs one write of the operator, with any fault that is planned for it."""
        write = self._describe_write(request)
        self.writes.append(write)
        number = write.number
        what = f"{request.verb} {request.resource.singular} {name_of(request)}".rstrip()
        self._leadership.check(replica, what)
        await self._refuse(number, request, what)
        if self._planned:
            await self._hot_loops.pace(what)
        before = self.cluster.etcd.store.revision
        if write.is_blind and self._planned_fault(verbs.MEANWHILE, number, what) is not None:
            response = await self._write_over_a_change(request, transport, what)
        else:
            response = await self._write(request, transport, what)
        is_created = request.verb == "create" or response.code == HTTPStatus.CREATED  # Server-side apply creates too.
        if is_created and not request.subresource and response.stored is not None:
            place = (request.resource, response.stored.key)
            self.made[place] = response.stored
            if request.resource in self._watches.resources and has_owner(response.stored.object):
                self.writes[number - 1] = msgspec.structs.replace(write, creates_owned_object=True)
                if (fault := self._planned_fault(verbs.DELETE, number)) is not None:
                    self._to_delete.append((fault, place))
        elif request.verb in ("update", "patch"):
            self.changed[request.resource.qualified] = None
        await self._interrupt(replica, number, what, before)
        return response

    def _describe_write(self, request: Request) -> Write:
        """What later runs have to know of a write."""
        name = self.steps.without_roots(name_of(request))
        is_update = request.verb == "update" and not request.subresource
        key = f"{request.namespace}/{request.name}".lstrip("/")
        is_shared = (request.resource, key) not in self.made  # An operator may overwrite what it has created.
        return Write(
            number=len(self.writes) + 1,
            kind=f"{self.steps.kind}: {request.verb} {request.resource.qualified} {request.subresource} {name}",
            has_resource_version=has_resource_version(request),
            is_blind=is_update and is_shared and not has_resource_version(request),
            is_to_test_object=self.steps.has_made(request.resource, key),
            adds_finalizer=adds_finalizer(request.body),
        )

    async def _write(self, request: Request, transport: Transport, what: str) -> Response:
        try:
            response = await transport.request(request)
        except ApiError as error:
            if isinstance(error, InvalidError) and VERSION_REQUIRED in error.message:
                self.rejected[what] = error.message
            self._hot_loops.failed(what)
            raise
        self.rejected.pop(what, None)
        self._hot_loops.wrote(request, response)
        return response

    async def _write_over_a_change(self, request: Request, transport: Transport, what: str) -> Response:
        """Lets another client annotate the object first, and checks that the operator does not overwrite that."""
        client = self.cluster.client_for(self.cluster.client.name, ADMIN)
        change = {"metadata": {"annotations": {CHANGED: "yes"}}}
        await client.merge_patch(request.resource, request.name, change, request.namespace)
        response = await self._write(request, transport, what)
        if response.stored is not None and CHANGED not in (response.stored.object["metadata"].get("annotations") or {}):
            self._fail(BrokenInvariantError(f"lost update: {self.name} overwrites another client's change ({what})"))
        return response

    async def _refuse(self, number: int, request: Request, what: str) -> None:
        """Raises the API error of a planned fault. As with any response, other tasks run first."""
        now = self.cluster.sim.clock.now()
        if (fault := self._planned_fault(verbs.OUTAGE, number, what)) is not None:
            self._refuses_until = now + fault.seconds
            self._recovered_at = max(self._recovered_at, self._refuses_until)
        if now < self._refuses_until or self._planned_fault(verbs.REFUSE, number, what) is not None:
            self._hot_loops.failed(what)
            await next_turn()
            raise InternalError("etcdserver: leader changed")
        # After another fault, this number may belong to a write that cannot conflict.
        if has_resource_version(request) and self._planned_fault(verbs.CONFLICT, number, what) is not None:
            await next_turn()
            raise ConflictError(
                f'Operation cannot be fulfilled on {request.resource.qualified} "{request.name}": the object has been '
                "modified; please apply your changes to the latest version and try again"
            )

    async def _interrupt(self, replica: str, number: int, what: str, before: int) -> None:
        """Injects the faults that occur after a write has taken effect and before its response arrives."""
        if (fault := self._planned_fault(verbs.CRASH, number, what)) is not None:
            await self._crash_and_block(replica, fault.seconds)
        if self._planned_fault(verbs.GONE, number, what) is not None:
            self._gone = replica
            self.cluster.sim.loop.call_later(GONE_SECONDS_MAX, self._restart_if_down)
            self.cluster.faults.crash(replica)
            await asyncio.get_running_loop().create_future()
        stale = self._planned_fault(verbs.STALE, number, what)
        if (fault := stale or self._planned_fault(verbs.OLDER, number, what)) is not None:
            self._old_revision = before if stale is not None else self._revision_before_step
            self._watches.hold_until(self.cluster.sim.clock.now() + fault.seconds + STALE_SECONDS)
            self.cluster.sim.loop.call_later(fault.seconds + STALE_SECONDS, self._catch_up)
            await self._crash_and_block(replica, fault.seconds)
        if (fault := self._planned_fault(verbs.REPLICA, number, what)) is not None:
            self.cluster.faults.partition(replica, "apiserver")
            self.cluster.sim.loop.call_later(fault.seconds, self.cluster.faults.repair, replica, "apiserver")
            self._recovered_at = self.cluster.sim.clock.now() + fault.seconds + RECONNECTED_SECONDS
        if (fault := self._planned_fault(verbs.TIME_OUT, number, what)) is not None:
            self._recovered_at = max(self._recovered_at, self.cluster.sim.clock.now() + fault.seconds + BACK_SECONDS)
            await asyncio.sleep(fault.seconds)
            raise TransportError(f"{what}: the request timed out", definite=False)
        if self._planned_fault(verbs.LOSE_ANSWER, number, what) is not None:
            raise TransportError(f"{what}: the response was lost", definite=False)

    def elected(self, replica: str, lease: Stored) -> None:
        """A replica of the operator has written a Lease."""
        self._leadership.wrote(replica, lease)

    def listed(self, request: Request) -> Request:
        """Redirects a list with resourceVersion "0" to an old revision, after a stale restart."""
        if not self._old_revision or request.options.resource_version != "0":
            return request
        old = {"resource_version": str(self._old_revision), "resource_version_match": "Exact"}
        return msgspec.structs.replace(request, options=msgspec.structs.replace(request.options, **old))

    @contextmanager
    def reporting_denial(self, request: Request) -> Iterator[None]:
        """Fails the run if the operator's RBAC rules deny a request."""
        try:
            yield
        except ForbiddenError as error:
            is_optional = request.resource in OPTIONAL_FOR_KOPF and request.verb in ("list", "watch")
            uses_kopf = any(self.kopf_handlers(each).is_started for each in (self.name, self.replica) if each)
            if RBAC_DENIAL.search(error.message) and not (is_optional and uses_kopf):
                what = f"{request.verb} {request.resource.qualified}: {error.message}"
                self._fail(BrokenInvariantError(f"{self.name} is not allowed to {what}"))
            raise

    def kopf_handlers(self, replica: str = "") -> KopfHandlers:
        """The record of the operator's kopf handlers, which is empty if it has none."""
        running = self.cluster.running(replica or self.name)
        return running.handlers if isinstance(running, Program) else KopfHandlers()

    def _planned_fault(self, verb: str, number: int, what: str = "") -> Fault | None:
        """Returns the fault that is planned at this point, and records it in the trace."""
        fault = self._faults.get((verb, number))
        if fault is not None:
            self.injected.append(fault)
            self.cluster.sim.trace.emit("fault", verb=f"{fault}:" if what else str(fault), name=what)
            self.steps.record(f"{fault}: {what}" if what else str(fault))
        return fault

    def _catch_up(self) -> None:
        self._old_revision = 0

    async def _crash_and_block(self, replica: str, seconds: float) -> None:
        """Crashes the replica that the calling task belongs to. Never returns."""
        self._crash(replica, seconds)
        await asyncio.get_running_loop().create_future()

    def _crash(self, replica: str, seconds: float) -> None:
        self.cluster.faults.crash(replica)
        self._restart_after(seconds, replica)

    def _restart_if_down(self) -> None:
        """Restarts the operator if it is down until the next step."""
        if self._gone:
            self.cluster.faults.restart(self._gone)
            self._gone = ""

    def _restart_after(self, seconds: float, name: str) -> None:
        self.cluster.sim.loop.call_later(seconds, self.cluster.faults.restart, name)
        self._recovered_at = max(self._recovered_at, self.cluster.sim.clock.now() + seconds)


def is_counted(resource: Resource) -> bool:
    """Whether a write to a resource is part of the operator's work."""
    return (resource.custom or resource.plural not in UNCOUNTED) and not is_kopf_peering(resource)


def name_of(request: Request) -> str:
    """The name of what is written."""
    return request.name or name_in(request.body)


def has_resource_version(request: Request) -> bool:
    """Whether a write has a resourceVersion, and so can conflict."""
    return request.verb in ("update", "patch") and bool(metadata_in(request.body).get("resourceVersion"))


def adds_finalizer(body: object) -> bool:
    """Whether the body of a request is a JSON patch that adds a finalizer."""
    operations = [each for each in body if isinstance(each, dict)] if isinstance(body, list) else []
    return any(
        each.get("op") == "add" and str(each.get("path")).startswith("/metadata/finalizers") for each in operations
    )


def has_owner(body: object) -> bool:
    """Whether an object has owner references."""
    return bool(metadata_in(body).get("ownerReferences"))


def is_over(obj: Object) -> bool:
    """Whether an object is finished, such as a succeeded Pod or the ReplicaSet of an old revision."""
    if field(obj, "spec.replicas") == 0 or field(obj, "status.phase") in ("Succeeded", "Failed"):
        return True
    return any(condition(obj, name).get("status") == "True" for name in ("Complete", "Failed"))


class OperatorTransport:
    """Between one replica of the operator and the apiserver."""

    def __init__(self, process: OperatorProcess, replica: str, transport: Transport, watches: WatchFaults) -> None:
        self._process = process
        self._replica = replica
        self._transport = transport
        self._watches = watches

    async def request(self, request: Request) -> Response:
        """Sends a request with any verb except watch."""
        await self._watches.delay_request()
        try:
            with self._process.reporting_denial(request):
                response = await self._answer(request)
        except NotFoundError:
            if request.verb == "list":
                self._process.unserved[request.resource.qualified] = None
            raise
        self._process.unserved.pop(request.resource.qualified, None)
        await self._watches.delay_request()
        return response

    async def _answer(self, request: Request) -> Response:
        if request.verb in WRITES and is_counted(request.resource):
            return await self._process.write(self._replica, request, self._transport)
        response = await self._transport.request(self._process.listed(request) if request.verb == "list" else request)
        if request.resource == LEASES and request.verb in WRITES and response.stored is not None:
            self._process.elected(self._replica, response.stored)
        return response

    async def watch(self, request: Request) -> WatchStream:
        """Starts a watch."""
        self._watches.resources.add(request.resource)
        with self._process.reporting_denial(request):
            stream = await self._transport.watch(request)
        if not self._watches.are_any:
            return stream  # Unwrapped, so that events arrive in the same loop iteration as usual.
        disturbed = OperatorStream(stream, request.resource, self._watches)
        # The official Python client handles a 410 by watching once more from the same revision.
        disturbed.is_refused = starts_before(request, self._watches.lost.get(request.resource, 0))
        self._watches.streams[disturbed] = None
        return disturbed

    async def connect(self, request: Request) -> Session:
        """Connects to a process behind the apiserver."""
        with self._process.reporting_denial(request):
            return await self._transport.connect(request)
