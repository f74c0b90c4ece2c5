"""The registry of one resource: its strategy, decoder, admission chain, storage and watch cache.

The verbs are functions that take a `Registry`: create.py, update.py, patch.py, delete.py, get.py and watch.py.

Upstream: genericregistry.Store in k8s.io/apiserver/pkg/registry/generic/registry.
"""

from collections.abc import Awaitable, Callable, Collection, Sequence
from typing import Protocol

import msgspec

from kubesim.api.resources import Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import Request, Response, WatchStream
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.admission.chain import AdmissionChain
from kubesim.apiserver.auth.users import User
from kubesim.apiserver.decoding import Decoder
from kubesim.apiserver.managed_fields.tracking import FieldTracker
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.storage import Storage
from kubesim.apiserver.watch_cache import WatchCache
from kubesim.etcd.client import EtcdClient
from kubesim.sim import Simulation


class Peers(Protocol):
    """Access to the authorizer and the other resources of the same API server."""

    def latest(self, resource: Resource, name: str, namespace: str = "") -> Stored | None:
        """Returns the latest revision of an object that the server has seen."""
        ...

    def all_latest(self, resource: Resource) -> Collection[Stored]:
        """Returns the latest revisions of all objects of a resource."""
        ...

    async def replace(self, context: RequestContext, resource: Resource, current: Stored, obj: Object) -> Stored:
        """Updates an object. Raises ConflictError if `current` is outdated."""
        ...

    def authorize(self, user: User, request: Request) -> None:
        """Raises ForbiddenError if the user is not allowed to send the request."""
        ...

    async def catch_up(self) -> None:
        """Waits until the caches that admission plugins read have caught up with etcd."""
        ...


class Converter(Protocol):
    """Converts between the versions of a custom resource."""

    async def handle(self, handle: Handler, registry: Registry, context: RequestContext) -> Response:
        """Handles a request in the version of `registry`."""
        ...

    async def from_storage(self, stored: Sequence[Stored], api_version: str) -> list[Stored]:
        """Returns stored objects as a client of that version sees them."""
        ...

    async def to_storage(self, obj: Object) -> Object:
        """Returns an object in the storage version."""
        ...

    async def convert(self, objects: Sequence[Object], api_version: str) -> list[Object]:
        """Converts objects to another version."""
        ...

    async def watch(self, registry: Registry, context: RequestContext, etcd: EtcdClient) -> WatchStream:
        """Starts a watch in the version of `registry`."""
        ...


class CustomKind(msgspec.Struct, frozen=True):
    """The settings of a CRD that apply to all versions of its resource."""

    versions: dict[str, Registry]  # A registry for each served version. They share storage and cache.
    converter: Converter
    spec: Object  # That of the CRD.


class Registry:
    """Everything needed to serve one resource. With `shares`, it uses that registry's storage and watch cache."""

    def __init__(
        self,
        sim: Simulation,
        etcd: EtcdClient,
        strategy: Strategy,
        decoder: Decoder,
        admission: AdmissionChain,
        peers: Peers,
        shares: Registry | None = None,
        custom: CustomKind | None = None,
    ) -> None:
        self.sim = sim
        self.strategy = strategy
        self.resource: Resource = strategy.resource
        self.decoder = decoder
        self.admission = admission
        self.peers = peers
        self.catch_up = peers.catch_up
        self.custom = custom  # None for a built-in kind.
        self.tracker = FieldTracker(self.resource, lambda: decoder.node, reset=strategy.reset_fields)
        if shares is None:
            self.storage = Storage(sim, etcd, self.resource, decoder.decode_stored, strategy.lifetime_seconds)
            self.cache = WatchCache(self.resource, self.storage, etcd, sim.clock)
        else:
            self.storage = shares.storage
            self.cache = shares.cache

    async def from_storage(self, stored: Stored) -> Stored:
        """Returns a stored custom resource in this registry's version, and any other object as it is."""
        if self.custom is None:
            return stored
        return (await self.custom.converter.from_storage([stored], self.resource.api_version))[0]

    def key(self, context: RequestContext) -> str:
        """The storage key of the object that a request names."""
        request = context.request
        return f"{request.namespace}/{request.name}" if self.resource.namespaced else request.name


def dry_run_result(obj: Object, revision: int = 0) -> Stored:
    """Wraps an object that a dry run did not store, for the response."""
    return Stored(revision, obj)


Handler = Callable[[Registry, RequestContext], Awaitable[Response]]
