"""The test as the cluster sees it: each of its writes is a step at which faults can be injected.

A transport between the test and the API server does this transparently.
"""

import asyncio
import re
from collections.abc import Callable
from contextlib import AbstractContextManager
from http import HTTPStatus

from kubesim.api.errors import ApiError, InvalidError, NotFoundError
from kubesim.api.resources import CUSTOM_RESOURCE_DEFINITIONS, NAMESPACES, Resource
from kubesim.api.session import Session
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import Request, Response, Transport, WatchStream
from kubesim.client.client import Client
from kubesim.client.gate import WRITES
from kubesim.cluster import ADMIN
from kubesim.testing.operators.injection.injection_points import AGAIN, GROWN, Fault, Step
from kubesim.testing.operators.injection.leadership import is_kopf_peering
from kubesim.testing.operators.injection.other_components import RecoveringCluster
from kubesim.testing.operators.schema_examples import SIZES
from kubesim.testing.test_run.errors import BrokenInvariantError, MistakeError

SCAFFOLDING = (CUSTOM_RESOURCE_DEFINITIONS, NAMESPACES)
DETOUR_SECONDS = 20.0  # After each part of a detour.
GONE_SECONDS_MAX = 900
DELETION_ROUNDS_MAX = 10
DENIAL = re.compile(r'admission webhook "[^"]*" denied the request')
WEBHOOK_FAILURE = re.compile("failed calling webhook|conversion webhook for ")

Place = tuple[Resource, str]


class Steps:
    """Records the test's writes. `around` wraps each step, and `happens` returns the fault planned for it."""

    def __init__(
        self,
        cluster: RecoveringCluster,
        around: Callable[[int], AbstractContextManager[None]],
        happens: Callable[[str, int, str], Fault | None],
    ) -> None:
        self.seen: list[Step] = []
        self.kind = ""  # Of the last step.
        self.made: dict[Place, Stored] = {}  # What the test has created, as it was then.
        self.log: list[tuple[int, str]] = []  # When, and what: steps and faults.
        self._cluster = cluster
        self._around = around
        self._happens = happens
        self._transport = cluster.client.transport
        cluster.set_user_transport(StepTransport(self, self._transport))

    @property
    def roots(self) -> dict[Place, Stored]:
        """The objects that the test created for the operator to reconcile."""
        return {
            (resource, key): stored
            for (resource, key), stored in self.made.items()
            if resource not in SCAFFOLDING and not is_kopf_peering(resource)
        }

    def has_made(self, resource: Resource, key: str) -> bool:
        """Whether the test has created this object. An operator may know less of its kind than the cluster does."""
        return any(made.qualified == resource.qualified and known == key for made, known in self.made)

    def without_roots(self, name: str) -> str:
        """Removes the name of the test's object from a name: `dns-blog` becomes `dns-…`."""
        for _, key in self.roots:
            name = name.replace(key.rpartition("/")[2], "…")
        return name

    def record(self, what: str) -> None:
        """Adds a line to the list of steps."""
        self.log.append((self._cluster.sim.clock.now_ns(), what))

    async def write(self, request: Request) -> Response:
        """Performs one step, with a detour if one is planned."""
        number = len(self.seen) + 1
        makes = request.verb == "create" and not request.subresource and not request.options.dry_run
        is_custom = makes and request.resource.custom
        self.kind = f"{request.verb} {request.resource.qualified}"
        self.seen.append(Step(number, self.kind, is_custom, is_custom and smaller(request.body) is not None))
        with self._around(number):
            response = await self._perform(request, number, is_custom=is_custom)
        is_applied = request.verb == "patch" and response.code == HTTPStatus.CREATED and not request.options.dry_run
        if (makes or is_applied) and response.stored is not None:
            self.made[request.resource, response.stored.key] = response.stored
        return response

    async def _perform(self, request: Request, number: int, *, is_custom: bool) -> Response:
        self.record(f"{request.verb} {request.resource.kind} {request.name or name_in(request.body)}".rstrip())
        if is_custom and self._happens(AGAIN, number, ""):
            await self._create_and_delete(request)
        if self.seen[number - 1].has_size and (fault := self._happens(GROWN, number, "")):
            return await self._create_and_scale_up(request, fault.seconds)
        return await self._transport.request(request)

    async def _create_and_delete(self, request: Request) -> None:
        response = await self._transport.request(request)
        assert response.stored is not None, "it was created"
        await asyncio.sleep(DETOUR_SECONDS)
        await self.delete(request.resource, response.stored)
        await asyncio.sleep(DETOUR_SECONDS)

    async def _create_and_scale_up(self, request: Request, wait_seconds: float) -> Response:
        small = smaller(request.body)
        wanted = request.body
        assert small is not None, "its size can be smaller"
        client = self._client()
        try:
            stored = await client.create(request.resource, small, request.namespace, options=request.options)
        except ApiError as error:
            if not is_rejection(error):
                raise
            return await self._transport.request(request)  # The kind allows no smaller size.
        await asyncio.sleep(wait_seconds)
        sizes = {name: value for name, value in wanted["spec"].items() if small["spec"][name] != value}
        try:
            grown = await client.merge_patch(request.resource, stored.name, {"spec": sizes}, stored.namespace)
        except ApiError as error:
            if not is_rejection(error):
                raise
            await self.delete(request.resource, stored)  # The size is immutable.
            return await self._transport.request(request)
        return Response(stored=grown)

    async def delete_roots(self, *, has_faults: bool) -> None:
        """Deletes the test's objects. A webhook may protect one until others are gone, so a denial is retried."""
        remaining = list(self.roots)
        for _ in range(DELETION_ROUNDS_MAX):
            denied = {place: denial for place in remaining if (denial := await self._delete_root(*place))}
            if not denied:
                return
            remaining = list(denied)
            await asyncio.sleep(DETOUR_SECONDS)
        resource, key = remaining[0]
        message = f"the test cannot delete {resource.kind} {key} at its end: {denied[resource, key]}"
        raise BrokenInvariantError(message) if has_faults else MistakeError(message)

    async def _delete_root(self, resource: Resource, key: str) -> str:
        """Returns the message of a webhook's denial, or "" without one."""
        namespace, _, name = key.rpartition("/")
        try:
            await self._cluster.client.delete(resource, name, namespace, propagation_policy="Background")
        except ApiError as error:
            if DENIAL.search(error.message):
                return error.message
            if not isinstance(error, NotFoundError):
                raise
        return ""

    async def delete(self, resource: Resource, stored: Stored) -> None:
        """Deletes an object and waits until it is gone."""
        client = self._client()
        try:
            await client.delete(resource, stored.name, stored.namespace, propagation_policy="Background")
            for _ in range(GONE_SECONDS_MAX):
                await asyncio.sleep(1)
                latest = await client.get(resource, stored.name, stored.namespace)
                if latest.uid != stored.uid:
                    return
        except NotFoundError:
            return
        raise stuck_deletion_error(resource, latest)

    def _client(self) -> Client:
        """A client whose writes do not count as steps."""
        return Client(self._transport, self._cluster.client.name, ADMIN)


class StepTransport:
    """Between the test and the apiserver."""

    def __init__(self, steps: Steps, transport: Transport) -> None:
        self._steps = steps
        self._transport = transport

    async def request(self, request: Request) -> Response:
        """Sends a request with any verb except watch."""
        return await (self._steps.write(request) if request.verb in WRITES else self._transport.request(request))

    async def watch(self, request: Request) -> WatchStream:
        """Starts a watch."""
        return await self._transport.watch(request)

    async def connect(self, request: Request) -> Session:
        """Connects to a process behind the apiserver."""
        return await self._transport.connect(request)


def smaller(body: object) -> Object | None:
    """The object with each size field reduced by one; None if no size can be reduced."""
    spec = body.get("spec") if isinstance(body, dict) else None
    if not isinstance(spec, dict):
        return None
    sizes = {name: spec[name] - 1 for name in SIZES if isinstance(spec.get(name), int) and spec[name] > 1}
    return {**body, "spec": {**spec, **sizes}} if sizes else None  # type: ignore[dict-item]


def is_from_webhook(error: Exception) -> bool:
    """Whether a webhook has denied a request, or has failed."""
    return any(pattern.search(str(error)) for pattern in (DENIAL, WEBHOOK_FAILURE))


def is_rejection(error: ApiError) -> bool:
    """Whether the schema or an admission webhook does not allow a write."""
    return isinstance(error, InvalidError) or DENIAL.search(error.message) is not None


def stuck_deletion_error(resource: Resource, stored: Stored) -> BrokenInvariantError:
    """The error for a deleted object that still exists."""
    finalizers = ", ".join(stored.object["metadata"].get("finalizers") or ())
    return BrokenInvariantError(f"{resource.kind} {stored.key} was deleted but still exists (finalizers: {finalizers})")


def metadata_in(body: object) -> Object:
    """The metadata in the body of a request, which the API server has not validated yet."""
    metadata = body.get("metadata") if isinstance(body, dict) else None
    return metadata if isinstance(metadata, dict) else {}


def name_in(body: object) -> str:
    """The name or generateName of an object that is about to be created."""
    metadata = metadata_in(body)
    return str(metadata.get("name") or metadata.get("generateName") or "")
