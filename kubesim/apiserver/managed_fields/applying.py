"""Server-side apply: merges an applied configuration into an object and makes its manager own the applied fields.

    merge      the live object takes every value of the configuration
    prune      fields that the manager no longer applies are removed, unless another manager owns them
    conflicts  a change to another manager's field is rejected; `force` takes ownership instead
    entries    the manager's entry becomes exactly the set of applied fields

If the object does not change, only the entries are updated, without a new timestamp. Two managers that apply the same
value share the field.
Left out: API versions with different fields, and the exact error for a live list whose items have no keys.
Upstream: FieldManager.Apply in k8s.io/apimachinery/pkg/util/managedfields, Updater.Apply in
sigs.k8s.io/structured-merge-diff/v6/merge.
"""

import msgspec

from kubesim.api.errors import ApiError, BadRequestError
from kubesim.api.stored import Object
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.managed_fields.conflicts import ApplyConflictError, conflicts_of, conflicts_outside
from kubesim.apiserver.managed_fields.entries import (
    APPLY,
    SERVER_FIELDS,
    UPDATE,
    Entries,
    Identity,
    entry_of,
    identity_of,
    sort_entries,
)
from kubesim.apiserver.managed_fields.fieldset import (
    EMPTY,
    FieldSet,
    TypedError,
    TypeNode,
    difference,
    ensure_named_fields_are_members,
    intersection,
    merge,
    reconcile_field_set_with_schema,
    recursive_difference,
    remove_items,
    to_field_set,
    union,
    union_all,
    validate,
)
from kubesim.apiserver.managed_fields.last_applied import (
    KUBECTL,
    allowed_conflicts_from_last_applied,
    with_last_applied,
)
from kubesim.apiserver.managed_fields.tracking import FieldTracker

BEFORE_FIRST_APPLY = "before-first-apply"
MUST_BE_NIL = "metadata.managedFields must be nil"
Owners = dict[Identity, FieldSet]


class ApplyResult(msgspec.Struct, frozen=True):
    """The merged object without managedFields, and its new entries."""

    object: Object
    entries: Entries


def apply(tracker: FieldTracker, context: RequestContext, live: Object, config: Object) -> Object:
    """Applies a configuration to the live object ({} if there is none). Returns the result with its managedFields."""
    check_configuration(tracker, config)
    check_type(tracker.node, config)
    manager = context.request.options.field_manager
    bare = _without_entries(live)
    force = context.request.options.force
    try:
        entries = _entries(tracker, context, live)
        applied = _apply(tracker, context, bare, config, entries, force=force)
    except TypedError as error:
        raise ApiError(f"failed to create typed live object ({object_gvknn(live)}){error}") from None
    except ApplyConflictError as error:
        if manager != KUBECTL:
            raise
        allowed = allowed_conflicts_from_last_applied(tracker.node, live, tracker.resource.api_version)
        if rest := conflicts_outside(error.conflicts, allowed):
            raise ApplyConflictError(rest) from None
        applied = _apply(tracker, context, bare, config, entries, force=True)
    obj = with_last_applied(applied.object, config) if manager == KUBECTL else applied.object
    metadata = dict(obj.get("metadata") or {})
    if applied.entries:
        metadata["managedFields"] = applied.entries
    return {**obj, "metadata": metadata}


def check_configuration(tracker: FieldTracker, config: Object) -> None:
    """Raises BadRequestError for a configuration of another kind, or one with managedFields."""
    resource = tracker.resource
    if (config.get("apiVersion"), config.get("kind")) != resource.gvk:
        raise BadRequestError(f"invalid object type: {gvk_text(config)}")
    metadata = config.get("metadata")
    if isinstance(metadata, dict) and isinstance(metadata.get("managedFields"), list):
        raise BadRequestError(MUST_BE_NIL)


def gvk_text(obj: Object) -> str:
    """Formats the group, version and kind, such as `apps/v1, Kind=Deployment` or `/v1, Kind=Pod`."""
    version = str(obj.get("apiVersion") or "")
    return f"{version if '/' in version else '/' + version}, Kind={obj.get('kind') or ''}"


def object_gvknn(obj: Object) -> str:
    """Formats the namespace, name, group, version and kind for error messages."""
    metadata = obj.get("metadata")
    metadata = metadata if isinstance(metadata, dict) else {}
    return f"{metadata.get('namespace') or ''}/{metadata.get('name') or ''}; {gvk_text(obj)}"


def check_type(node: TypeNode, config: Object) -> None:
    """Rejects a configuration with an unknown field or a value of the wrong type."""
    try:
        validate(node, config)
    except TypedError as error:
        raise ApiError(f"failed to create typed patch object ({object_gvknn(config)}): {error}") from None


def _entries(tracker: FieldTracker, context: RequestContext, live: Object) -> Entries:
    """Returns the live object's entries. If it has none, `before-first-apply` owns all of its fields."""
    entries = (live.get("metadata") or {}).get("managedFields")
    if entries or not live:
        return tracker.drop_unserved_versions(entries or [])
    changes = tracker.without_reset_fields(tracker.compare({}, live), context.request.subresource)
    fields = difference(changes.taken, SERVER_FIELDS)
    version = tracker.resource.api_version
    identity = (BEFORE_FIRST_APPLY, UPDATE, version, context.request.subresource)
    return [entry_of(identity, version, tracker.intern(fields), context.sim.clock.timestamp())]


def _without_entries(live: Object) -> Object:
    metadata = live.get("metadata") or {}
    if "managedFields" not in metadata:
        return live
    return {**live, "metadata": {name: part for name, part in metadata.items() if name != "managedFields"}}


def _apply(
    tracker: FieldTracker, context: RequestContext, live: Object, config: Object, entries: Entries, *, force: bool
) -> ApplyResult:
    node = tracker.node
    subresource = context.request.subresource
    applier: Identity = (context.request.options.field_manager, APPLY, "", subresource)
    owners: Owners = {identity_of(entry): entry["fieldsV1"] for entry in entries}
    if tracker.resource.custom:
        owners = {owner: reconcile_field_set_with_schema(node, fields) for owner, fields in owners.items()}
    last = owners.get(applier, EMPTY)
    owners[applier] = recursive_difference(to_field_set(node, config), tracker.reset(subresource))
    desired: Object = merge(node, live, config) if live else config
    if last:
        desired = _prune(node, desired, last, union_all(owners.values()))
    change = tracker.without_reset_fields(tracker.compare(live, desired), subresource)
    others = {owner: fields for owner, fields in owners.items() if owner != applier}
    taken_from = {owner: common for owner, fields in others.items() if (common := intersection(fields, change.taken))}
    if taken_from and not force:
        raise ApplyConflictError(conflicts_of(taken_from))
    lost = union(change.taken, change.removed)
    kept = {owner: difference(fields, lost) for owner, fields in others.items()}
    kept[applier] = difference(owners[applier], SERVER_FIELDS)
    is_same = desired == live
    now = "" if is_same else context.sim.clock.timestamp()
    return ApplyResult(live if is_same else desired, _encode_entries(tracker, entries, kept, applier, now))


def _prune(node: TypeNode, desired: Object, last: FieldSet, owned: FieldSet) -> Object:
    """Removes the fields that were applied last time and have no owner now. `owned` includes the current apply."""
    everything = ensure_named_fields_are_members(node, to_field_set(node, desired))
    named_last = ensure_named_fields_are_members(node, last)
    pruned = remove_items(node, desired, named_last)
    remaining = ensure_named_fields_are_members(node, to_field_set(node, pruned))
    kept = union(remaining, ensure_named_fields_are_members(node, owned))
    pruned = remove_items(node, desired, difference(everything, kept))
    remaining = ensure_named_fields_are_members(node, to_field_set(node, pruned))
    dangling = intersection(difference(everything, remaining), named_last)
    return remove_items(node, desired, dangling) if dangling else desired


def _encode_entries(tracker: FieldTracker, entries: Entries, kept: Owners, applier: Identity, now: str) -> Entries:
    result: Entries = []
    before = {identity_of(entry): entry for entry in entries}
    for owner, fields in kept.items():
        entry = before.get(owner)
        if not fields:
            continue
        if owner == applier:
            time = now or (entry.get("time", "") if entry else "")
            updated = entry_of(applier, tracker.resource.api_version, tracker.intern(fields), time)
            result.append(entry if entry == updated else updated)
        elif entry is not None:
            is_same = fields is entry["fieldsV1"]
            result.append(entry if is_same else {**entry, "fieldsV1": tracker.intern(fields)})
    result = sort_entries(result)
    return entries if result == entries else result
