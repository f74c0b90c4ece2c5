"""Stores the objects of one resource in etcd: keys, encoding and optimistic concurrency.

An object's key is `/registry/RESOURCE/NAMESPACE/NAME`. Its value is JSON without `metadata.resourceVersion`, because
the resourceVersion is the etcd revision of the last write. Every write is a transaction that succeeds only if the key's
mod_revision is still the one that the change was computed from. Otherwise the writer gets an OutdatedError with the
current object, and can retry.

A write creates its `Stored` once. The watch cache reuses it when etcd reports the event, so only objects that another
API server wrote have to be decoded.

Events expire after an hour, through etcd leases. To keep the number of leases low, up to 1,000 objects written within a
minute share one lease, whose TTL is a minute longer. When it expires, etcd deletes them and watchers get DELETED.

Left out: encryption, protobuf. Upstream: k8s.io/apiserver/pkg/storage/etcd3.
"""

import sys
from collections.abc import Awaitable, Callable
from typing import Any

import msgspec

from kubesim.api import json_codec
from kubesim.api.errors import ApiError
from kubesim.api.resources import Resource
from kubesim.api.stored import Object, Stored
from kubesim.apiserver.access import RequestContext
from kubesim.etcd.client import EtcdClient
from kubesim.etcd.messages import (
    Compare,
    CompareResult,
    CompareTarget,
    DeleteRangeRequest,
    KeyValue,
    PutRequest,
    RangeRequest,
    RangeResponse,
    TxnRequest,
    TxnResponse,
    prefix_end,
)
from kubesim.sim import Clock, Simulation

# Resources whose etcd key differs from their plural, for historical reasons.
STORAGE_NAMES = {
    "nodes": "minions",
    "services": "services/specs",
    "endpoints": "services/endpoints",
    "replicationcontrollers": "controllers",
    "ingresses": "ingress",
}
BUILT_IN_GROUPS = ("", "apps", "batch", "autoscaling", "policy")
NO_KEY = b"/registry/health"  # A key that does not exist: the cheapest way to read the current revision.


REUSE_SECONDS = 60
OBJECTS_MAX = 1000


class OutdatedError(Exception):
    """The object changed after it was read. `actual` is its current state, or None if it was deleted."""

    def __init__(self, actual: Stored | None) -> None:
        super().__init__("the object has changed since it was read")
        self.actual = actual


class CorruptObjectError(ApiError):
    """A value in etcd is not an object of its resource. Only a direct write, as with etcdctl, can cause this."""


class Storage:
    """Reads and writes the objects of one resource. A key is "namespace/name", or "name".

    `lifetime_seconds` is an object's TTL after its last write; None means that it does not expire.
    `decode_stored` checks an object that this server did not write, and raises ValueError if it is malformed.
    """

    def __init__(
        self,
        sim: Simulation,
        etcd: EtcdClient,
        resource: Resource,
        decode_stored: Callable[[Object], Object],
        lifetime_seconds: int | None = None,
    ) -> None:
        self.resource = resource
        self.prefix = etcd_prefix(resource)
        self.prefix_bytes = self.prefix.encode()
        # The latest revision of each object that this server has seen. An update starts from it to save a read; if it
        # is stale, the transaction fails and returns the current object.
        self.latest: dict[str, Stored] = {}
        self._written: dict[int, Stored] = {}  # Our writes that etcd's watch has not reported yet, by revision.
        self._observed = 0  # The newest revision that etcd's watch has reported.
        self._decode_stored = decode_stored
        self._encoder = msgspec.json.Encoder()
        self._buffer = bytearray()
        self._etcd = etcd
        self._trace = sim.trace
        self._leases = None if lifetime_seconds is None else LeaseManager(etcd, sim.clock, lifetime_seconds)

    async def get(self, key: str) -> Stored | None:
        """Reads an object from etcd. The result reflects every completed write."""
        response = await self._etcd.range(RangeRequest(self.etcd_key(key)))
        return self.to_stored(key, response.kvs[0]) if response.kvs else None

    async def revision(self) -> int:
        """Returns etcd's current revision."""
        return (await self._etcd.range(RangeRequest(NO_KEY))).revision

    async def page(self, namespace: str, start: str, limit: int, revision: int) -> RangeResponse:
        """Reads the keys of a namespace ("" for all) from `start` on, at `revision` (0 for the latest)."""
        scope = f"{self.prefix}{namespace}/" if namespace else self.prefix
        begin = (scope + start).encode(errors="surrogateescape")
        return await self._etcd.range(RangeRequest(begin, prefix_end(scope.encode()), limit=limit, revision=revision))

    def find(self, name: str, namespace: str = "") -> Stored | None:
        """Returns the latest revision of an object that this server has seen, without reading etcd."""
        return self.latest.get(f"{namespace}/{name}" if namespace else name)

    def create(self, obj: Object, context: RequestContext) -> Awaitable[Stored]:
        """Creates an object, and takes ownership of `obj`. Raises OutdatedError if the name is taken."""
        name = obj["metadata"]["name"]
        namespace = obj["metadata"].get("namespace")
        # etcd reports a mod_revision of 0 for a key that does not exist.
        return self._put(f"{namespace}/{name}" if namespace else name, 0, obj, context)

    def update(self, current: Stored, obj: Object, context: RequestContext) -> Awaitable[Stored]:
        """Replaces `current`, and takes ownership of `obj`. Raises OutdatedError if `current` is outdated."""
        return self._put(current.key, current.revision, obj, context)

    async def delete(self, current: Stored, context: RequestContext) -> Stored:
        """Deletes `current`, and returns its last state with the revision of the deletion."""
        response = await self._txn(current.key, current.revision, None)
        if not response.succeeded:
            raise OutdatedError(self._current_object(current.key, response))
        stored = at_revision(current, response.revision)
        self._record_write(current.key, stored, context, "delete")
        return stored

    def observe(self, key: str, event_kv: KeyValue, previous: Stored | None, *, deleted: bool) -> Stored:
        """Returns the object of an etcd watch event, reusing the `Stored` if this server wrote it."""
        self._observed = max(self._observed, event_kv.mod_revision)
        stored = self._written.pop(event_kv.mod_revision, None)
        if stored is not None:
            if not deleted:  # After our delete, a late event may have put the object back into `latest`.
                return stored
        elif deleted:
            assert previous is not None, "etcd reports the deletion only of what was there"
            stored = at_revision(previous, event_kv.mod_revision)
        else:
            stored = self.decode(event_kv)
        latest = self.latest.get(key)
        if latest is None or latest.revision < stored.revision:
            if deleted:
                self.latest.pop(key, None)
            else:
                self.latest[key] = stored
        return stored

    def to_stored(self, key: str, kv: KeyValue) -> Stored:
        """Returns the object of an etcd key-value pair. It is decoded only if that revision is not in memory."""
        latest = self.latest.get(key)
        return latest if latest is not None and latest.revision == kv.mod_revision else self.decode(kv)

    def decode(self, kv: KeyValue) -> Stored:
        """Decodes an etcd value. Raises CorruptObjectError unless it is the object that its key names."""
        try:
            stored = Stored(kv.mod_revision, self._decode_stored(decode(kv).object))
            if self.etcd_key(stored.key) == kv.key and bool(stored.namespace) == self.resource.namespaced:
                return stored
            problem = "its namespace and name do not match the key"
        except ValueError as error:
            problem = str(error)
        key = kv.key.decode(errors="backslashreplace")
        raise CorruptObjectError(f"cannot decode the value of the etcd key {key}: {problem}")

    def key_of(self, etcd_key: bytes) -> str:
        """Converts an etcd key to an object key."""
        return etcd_key[len(self.prefix_bytes) :].decode(errors="surrogateescape")

    def etcd_key(self, key: str) -> bytes:
        """Converts an object key to an etcd key."""
        return f"{self.prefix}{key}".encode()

    async def _put(self, key: str, expected: int, obj: Object, context: RequestContext) -> Stored:
        metadata: dict[str, Any] = obj["metadata"]
        metadata.pop("resourceVersion", None)
        lease = 0 if self._leases is None else await self._leases.lease()
        response = await self._txn(key, expected, self._encode(obj), lease)
        if not response.succeeded:
            try:
                actual = self._current_object(key, response)
            except CorruptObjectError:
                if expected:
                    raise
                actual = None  # A create only has to know that the name is taken.
            raise OutdatedError(actual)
        metadata["resourceVersion"] = str(response.revision)
        stored = Stored(response.revision, obj)
        self._record_write(key, stored, context, "put")
        return stored

    def _encode(self, obj: Object) -> bytes:
        """Encodes to JSON. The copy drops the encoder's spare capacity, since etcd's history keeps the bytes."""
        self._encoder.encode_into(obj, self._buffer)
        return bytes(self._buffer)

    def _txn(self, key: str, expected: int, value: bytes | None, lease: int = 0) -> Awaitable[TxnResponse]:
        """If the key's mod_revision is `expected`, writes `value` (None deletes the key). Otherwise reads the key."""
        etcd_key = self.etcd_key(key)
        condition = Compare(etcd_key, CompareTarget.MOD, CompareResult.EQUAL, expected)
        operation = DeleteRangeRequest(etcd_key) if value is None else PutRequest(etcd_key, value, lease)
        return self._etcd.txn(TxnRequest((condition,), (operation,), (RangeRequest(etcd_key),)))

    def _current_object(self, key: str, response: TxnResponse) -> Stored | None:
        found = response.responses[0]
        assert isinstance(found, RangeResponse), "the failure branch of our transactions reads the key"
        if not found.kvs:
            return None
        actual = self.to_stored(key, found.kvs[0])
        known = self.latest.get(key)
        if known is not None and known.revision < actual.revision:
            self.latest[key] = actual  # So that a retry need not wait for the watch event.
        return actual

    def _record_write(self, key: str, stored: Stored, context: RequestContext, operation: str) -> None:
        if context.progress is not None:
            context.progress.writes.append((stored.revision, operation, self.prefix + key))
        if stored.revision > self._observed:  # Otherwise the watch event arrived first, maybe with newer ones.
            self._written[stored.revision] = stored
            if operation == "put":
                self.latest[key] = stored
            else:
                self.latest.pop(key, None)
        request = context.request
        label = f"{request.verb} {request.resource.plural}/{request.subresource}".removesuffix("/")
        self._trace.wrote(stored.revision, context.by, request.causes, sys.intern(label), request.command)


def etcd_prefix(resource: Resource) -> str:
    """Returns the key prefix of a resource, such as `/registry/pods/`. For a custom resource it includes the group."""
    if not resource.custom and (resource.group in BUILT_IN_GROUPS or resource.group.endswith(".k8s.io")):
        return f"/registry/{STORAGE_NAMES.get(resource.plural, resource.plural)}/"
    return f"/registry/{resource.group}/{resource.plural}/"


def decode(kv: KeyValue) -> Stored:
    """Decodes an etcd value, and sets the resourceVersion from its mod_revision. Raises ValueError for a non-object."""
    obj = json_codec.loads(kv.value)
    metadata = obj.get("metadata") if isinstance(obj, dict) else None
    if not isinstance(metadata, dict) or not metadata.get("name"):
        raise ValueError("it has no metadata.name")
    metadata["resourceVersion"] = str(kv.mod_revision)
    return Stored(kv.mod_revision, obj)


def at_revision(stored: Stored, revision: int) -> Stored:
    """The same object with another revision, for a DELETED event."""
    metadata = {**stored.object["metadata"], "resourceVersion": str(revision)}
    return Stored(revision, {**stored.object, "metadata": metadata})


class LeaseManager:
    """Grants etcd leases with a fixed TTL, and reuses each for several objects."""

    def __init__(self, etcd: EtcdClient, clock: Clock, lifetime_seconds: int) -> None:
        self._etcd = etcd
        self._clock = clock
        self._lifetime_seconds = lifetime_seconds
        self._lease = 0
        self._reusable_until = -1.0
        self._objects = 0

    async def lease(self) -> int:
        """Returns the lease to attach to an object that is written now."""
        now = self._clock.now()
        if now >= self._reusable_until or self._objects >= OBJECTS_MAX:
            self._lease = await self._etcd.lease_grant(self._lifetime_seconds + REUSE_SECONDS)
            self._reusable_until = now + REUSE_SECONDS
            self._objects = 0
        self._objects += 1
        return self._lease
