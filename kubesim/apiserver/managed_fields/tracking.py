"""Updates managedFields on every create, update and patch: the manager that changes a field becomes its owner.

Only the changed fields are examined. A typical write, such as a heartbeat, changes fields that its manager already
owns. All sets are then reused, and at most the entry's timestamp changes.
Sets are interned, so a thousand Pods of one shape share one set.

A no-op update keeps the entries and their timestamps. If a client resets the entries, tracking resumes only with the
next server-side apply.
Left out: after a list or map of a CRD has become atomic, only a server-side apply adapts the entries.
Upstream: FieldManager.Update in k8s.io/apimachinery/pkg/util/managedfields, Updater.Update in
sigs.k8s.io/structured-merge-diff/v6/merge.
"""

from collections.abc import Callable, Iterable, Mapping
from functools import cached_property, lru_cache
from types import MappingProxyType
from typing import Any

import msgspec

from kubesim.api.resources import PODS, SERVED, Resource
from kubesim.api.schema.empty_fields import EmptyField
from kubesim.api.stored import Object
from kubesim.api.wire import Request
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.managed_fields.entries import (
    MANAGER_LENGTH_MAX,
    SERVER_FIELDS,
    UPDATE,
    Entries,
    Entry,
    cap_update_managers,
    entries_from_request,
    entry_of,
    identity_of,
    is_updater,
    reset_fields,
    sort_entries,
)
from kubesim.apiserver.managed_fields.fieldset import (
    EMPTY,
    Comparison,
    FieldSet,
    TypedError,
    TypeNode,
    compare,
    difference,
    recursive_difference,
    sorted_set,
    union,
)
from kubesim.apiserver.memo import Memo

INTERNED_MAX = 256  # Each Pod's status has a separate 6 kB set, because of its IP, which outlives the Pod here.
UNKNOWN_MANAGER = "unknown"
Outline = tuple[Any, ...]
# Metadata that the API server sets, which comparisons skip.
_SKIPPED_METADATA = frozenset(
    ("name", "namespace", "creationTimestamp", "selfLink", "uid", "generation", "managedFields", "resourceVersion")
)
_EMPTY_ENTRIES = EmptyField(("metadata", "managedFields"), [])  # The decoder drops this request for a reset.
_OWN_KEYS = SERVER_FIELDS.keys()
_CREATED = entry_of(("", UPDATE, "", ""), "", EMPTY, "now")  # The template for the entry of an object's creator.


class FieldTracker:
    """Tracks the field owners for one resource.

    `find_node` returns the resource's type (None without a schema) and is called on the first write. `also_known` is an
    additional API version that entries can have. `reset` lists, by subresource, additional fields that a write cannot
    change.
    """

    def __init__(
        self,
        resource: Resource,
        find_node: Callable[[], TypeNode],
        also_known: str = "",
        reset: Mapping[str, Iterable[str]] = MappingProxyType({}),
    ) -> None:
        self.resource = resource
        self._api_version = resource.api_version
        self._find_node = find_node
        self._also_known = also_known
        self._reset_by_kind = reset
        self._reset: dict[str, FieldSet] = {}
        self._interned: dict[bytes, FieldSet] = {}
        self._created: dict[bytes, FieldSet] = {}  # From all fields of a new object to those that its creator owns.
        self._outlined: Memo[Outline, FieldSet] = Memo()  # The creator's fields, by outline.
        self._specs: Memo[int, tuple[Object, FieldSet]] = Memo()  # The fields of Pod specs, by identity.
        self._encode = msgspec.json.Encoder().encode

    @cached_property
    def node(self) -> TypeNode:
        """The type of the resource's kind."""
        return self._find_node()

    @cached_property
    def _versions(self) -> frozenset[str]:
        """The versions in which the kind is served."""
        own = self.resource.group, self.resource.kind
        served = (row.api_version for row in SERVED if (row.group, row.kind) == own)
        return frozenset((*served, self._api_version, self._also_known))

    def track_create(self, context: RequestContext, obj: Object) -> None:
        """Adds the entry of the creator to a new object."""
        try:
            fields = self._creator_fields(_without_server_metadata(obj))
        except TypedError:
            return
        if fields:
            manager = manager_of(context.request)
            now = context.sim.clock.timestamp()
            entry = {**_CREATED, "manager": manager, "apiVersion": self._api_version, "time": now, "fieldsV1": fields}
            obj["metadata"]["managedFields"] = [entry]

    def _creator_fields(self, obj: Object) -> FieldSet:
        """The fields that the creator of an object owns; equal for objects with the same outline."""
        outline = outline_of(obj)
        fields = None if outline is None else self._outlined.get(outline)
        if fields is not None:
            return fields
        taken = self._all_fields(obj)
        key = self._encode(taken)
        fields = self._created.get(key)
        if fields is None:
            owned = self.without_reset_fields(Comparison(taken, EMPTY), "").taken
            fields = put_bounded(self._created, key, self.intern(difference(owned, SERVER_FIELDS)))
        if outline is not None:
            self._outlined.put(outline, fields)
        return fields

    def _all_fields(self, obj: Object) -> FieldSet:
        """Returns all fields of a new object. Pods of one template share a spec, whose fields are computed once."""
        spec = obj.get("spec")
        if self.resource != PODS or not spec:
            return self.compare({}, obj).taken
        known = self._specs.get(id(spec))
        if known is None or known[0] is not spec:
            known = (spec, self.compare({}, {"spec": spec}).taken)
            self._specs.put(id(spec), known)  # The cache holds the spec, so its id cannot be reused.
        rest = {name: part for name, part in obj.items() if name != "spec"}
        return {**self.compare({}, rest).taken, **known[1]}

    def track_update(self, context: RequestContext, obj: Object, old: Object, *, same_metadata: bool = False) -> None:
        """Sets the managedFields of `obj` for an update from `old`. Modifies its metadata in place."""
        subresource = context.request.subresource
        metadata = obj["metadata"]
        before: Entries | None = old["metadata"].get("managedFields")
        given = [] if _EMPTY_ENTRIES in context.empty_fields else metadata.get("managedFields")
        entries = before if subresource else entries_from_request(given, before)
        if entries:
            try:
                change = self.without_reset_fields(self.compare(old, obj, same_metadata=same_metadata), subresource)
                if entries is not before:
                    entries = [entry for entry in self.drop_unserved_versions(entries) if entry["fieldsV1"]]
                if not change.is_same:
                    entries = self.entries_after(entries, change, context)
            except TypedError:
                entries = None  # The owners are no longer known.
        if entries:
            metadata["managedFields"] = entries
        else:
            metadata.pop("managedFields", None)

    def entries_after(self, entries: Entries, change: Comparison, context: RequestContext) -> Entries:
        """The entries after a change by the request's manager; the same list if neither owners nor times change."""
        taken, removed = change
        own = taken if _OWN_KEYS.isdisjoint(taken) else difference(taken, SERVER_FIELDS)
        lost = union(taken, removed) if removed else taken
        request = context.request
        manager = manager_of(request)
        subresource = request.subresource
        version = self._api_version
        now = "" if subresource == "scale" else context.sim.clock.timestamp()
        result: Entries = []
        is_changed = False
        updated: Entry | None
        for entry in entries:
            if own and is_updater(entry, manager, version, subresource):
                updated = self._add_fields(entry, difference(entry["fieldsV1"], removed), own, now)
                own = EMPTY
            else:
                updated = self._remove_fields(entry, lost)
            is_changed = is_changed or updated is not entry
            if updated is not None:
                result.append(updated)
        if own:
            result.append(entry_of((manager, UPDATE, version, subresource), version, self.intern(own), now))
            is_changed = True
        return cap_update_managers(sort_entries(result)) if is_changed else entries

    def compare(self, old: Object, new: Object, *, same_metadata: bool = False) -> Comparison:
        """Returns the changed fields, except those that the API server sets."""
        if same_metadata:
            return compare(self.node, old, {**new, "metadata": old["metadata"]})
        return compare(self.node, _without_server_metadata(old), _without_server_metadata(new))

    def without_reset_fields(self, change: Comparison, subresource: str) -> Comparison:
        """A change without the fields that such a write cannot change."""
        reset = self.reset(subresource)
        if reset.keys().isdisjoint(change.taken) and reset.keys().isdisjoint(change.removed):
            return change
        return Comparison(recursive_difference(change.taken, reset), recursive_difference(change.removed, reset))

    def reset(self, subresource: str) -> FieldSet:
        """Returns the fields that a write to a subresource ("" for the main resource) cannot change."""
        found = self._reset.get(subresource)
        if found is None:
            found = self._reset[subresource] = reset_fields(
                self.resource, subresource, self._reset_by_kind.get(subresource, ())
            )
        return found

    def drop_unserved_versions(self, entries: Entries) -> Entries:
        """Drops the entries of API versions that are no longer served, because they cannot be compared."""
        if all(self._is_known(entry["apiVersion"]) for entry in entries):
            return entries
        return [entry for entry in entries if self._is_known(entry["apiVersion"])]

    def _is_known(self, version: str) -> bool:
        """Whether entries of a version can be compared; of a custom resource, all versions of its group can."""
        if self.resource.custom:
            return version.partition("/")[0] == self.resource.group
        return version in self._versions

    def intern(self, fields: FieldSet) -> FieldSet:
        """Returns the shared, sorted instance of a set."""
        key = self._encode(fields)
        found = self._interned.get(key)
        if found is None:
            in_order = sorted_set(fields)
            in_order_key = key if in_order is fields else self._encode(in_order)
            found = self._interned.get(in_order_key) or put_bounded(self._interned, in_order_key, in_order)
            put_bounded(self._interned, key, found)  # Avoids sorting the same input again.
        return found

    def _add_fields(self, entry: Entry, fields: FieldSet, own: FieldSet, now: str) -> Entry:
        result = union(fields, own)
        if result is entry["fieldsV1"]:
            return entry if entry.get("time", "") == now else {**entry, "time": now}
        return entry_of(identity_of(entry), entry["apiVersion"], self.intern(result), now)

    def _remove_fields(self, entry: Entry, lost: FieldSet) -> Entry | None:
        fields = difference(entry["fieldsV1"], lost)
        if fields is entry["fieldsV1"]:
            return entry
        return {**entry, "fieldsV1": self.intern(fields)} if fields else None


def manager_of(request: Request) -> str:
    """Returns the request's `fieldManager`, or else the program name in its User-Agent."""
    return request.options.field_manager or _from_user_agent(request.user_agent) or UNKNOWN_MANAGER


@lru_cache(1024)
def _from_user_agent(user_agent: str) -> str:
    """Returns the printable characters before the first "/", truncated to the maximum length of a manager name."""
    name = user_agent.partition("/")[0]
    if name.isprintable() and len(name) <= MANAGER_LENGTH_MAX // 4:
        return name
    text = "".join(character for character in name if character.isprintable())
    return text.encode()[:MANAGER_LENGTH_MAX].decode(errors="ignore")


def put_bounded(known: dict[bytes, FieldSet], key: bytes, fields: FieldSet) -> FieldSet:
    """Adds a set to a cache of limited size."""
    if len(known) >= INTERNED_MAX:
        known.clear()
    known[key] = fields
    return fields


def outline_of(obj: Object) -> Outline | None:
    """Returns a cache key of an object's field names and empty values, or None if it has lists or deeper nesting.

    Without lists, ownership depends on nothing else.
    """
    outline: list[Any] = []
    for name, part in obj.items():
        if type(part) is dict:
            inner: list[Any] = [name]
            for key, value in part.items():
                if type(value) is dict or type(value) is list:
                    return None
                inner.append(key if value else (key, value))
            outline.append(tuple(inner))
        elif type(part) is list:
            return None
        else:
            outline.append(name if part else (name, None, part))  # None cannot be a field name.
    return tuple(outline)


def _without_server_metadata(obj: Object) -> Object:
    metadata = obj.get("metadata")
    if not metadata:
        return obj
    return {**obj, "metadata": {name: part for name, part in metadata.items() if name not in _SKIPPED_METADATA}}
