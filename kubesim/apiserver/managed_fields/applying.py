"""Server-side apply: an object becomes what a configuration says, and its manager owns all that it says.

    merge      the live object takes over every value of the configuration
    prune      what the manager applied last time, does not apply now and no other manager owns is removed
    conflicts  what changes and belongs to others is refused, or with `force` taken away from them
    entries    the manager's entry is exactly what it has applied

If all that leaves the object as it is, only entries change, and without a time. Two managers that apply the same
value share the field.
Left out: versions of an object that differ in their fields, and a YAML key that is given twice.
Upstream: FieldManager.Apply in k8s.io/apimachinery/pkg/util/managedfields, Updater.Apply in
sigs.k8s.io/structured-merge-diff/v6/merge.
"""

from __future__ import annotations

import msgspec
import orjson

from kubesim.api.errors import ApiError, BadRequestError, ConflictError
from kubesim.api.meta import with_fields
from kubesim.api.services import LAST_APPLIED
from kubesim.api.stored import Object
from kubesim.api.validation.metadata import ANNOTATIONS_BYTES_MAX
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.managed_fields.entries import (
    APPLY,
    SERVER_FIELDS,
    UPDATE,
    Entries,
    Identity,
    entry_of,
    identity_of,
    identity_text,
    sort,
)
from kubesim.apiserver.managed_fields.fieldset import (
    EMPTY,
    FieldSet,
    TypedError,
    TypeNode,
    compare,
    difference,
    field_set,
    intersection,
    merge,
    merged,
    path_text,
    paths,
    recursive_difference,
    remove_items,
    union,
    validate,
    with_named_members,
)
from kubesim.apiserver.managed_fields.fieldset.sets import LEAF, Path
from kubesim.apiserver.managed_fields.tracking import FieldTracker

BEFORE_FIRST_APPLY = "before-first-apply"
MUST_BE_NIL = "metadata.managedFields must be nil"
Owners = dict[Identity, FieldSet]


class Applied(msgspec.Struct, frozen=True):
    """The result: the object without managedFields, and the entries."""

    object: Object
    entries: Entries


def apply(tracker: FieldTracker, context: RequestContext, live: Object, config: Object) -> Object:
    """The object that a configuration makes of the live one ({} if there is none), with its managedFields."""
    check_configuration(tracker, config)
    _check_type(tracker.node, config)
    manager = context.request.options.field_manager
    entries = _entries(tracker, context, live)
    bare = _without_entries(live)
    force = context.request.options.force
    try:
        applied = _apply(tracker, context, bare, config, entries, force=force)
    except ApplyConflictError as error:
        if manager != KUBECTL:
            raise
        allowed = configured_fields(tracker.node, live, tracker.resource.api_version)
        if rest := not_allowed(error.conflicts, allowed):
            raise ApplyConflictError(rest) from None
        applied = _apply(tracker, context, bare, config, entries, force=True)
    obj = with_last_applied(applied.object, config) if manager == KUBECTL else applied.object
    metadata = dict(obj.get("metadata") or {})
    if applied.entries:
        metadata["managedFields"] = applied.entries
    return {**obj, "metadata": metadata}


def check_configuration(tracker: FieldTracker, config: Object) -> None:
    """BadRequestError for a configuration of another kind, or one with managedFields."""
    resource = tracker.resource
    if (config.get("apiVersion"), config.get("kind")) != resource.gvk:
        raise BadRequestError(f"invalid object type: {gvk_text(config)}")
    metadata = config.get("metadata")
    if isinstance(metadata, dict) and metadata.get("managedFields") is not None:
        raise BadRequestError(MUST_BE_NIL)


def gvk_text(obj: Object) -> str:
    """`apps/v1, Kind=Deployment`, of the core group `/v1, Kind=Pod`."""
    version = str(obj.get("apiVersion") or "")
    return f"{version if '/' in version else '/' + version}, Kind={obj.get('kind') or ''}"


def described(obj: Object) -> str:
    """Namespace, name and kind, as messages about a configuration show them."""
    metadata = obj.get("metadata")
    metadata = metadata if isinstance(metadata, dict) else {}
    return f"{metadata.get('namespace') or ''}/{metadata.get('name') or ''}; {gvk_text(obj)}"


def _check_type(node: TypeNode, config: Object) -> None:
    try:
        validate(node, config)
    except TypedError as error:
        raise ApiError(f"failed to create typed patch object ({described(config)}): {error}") from None


def _entries(tracker: FieldTracker, context: RequestContext, live: Object) -> Entries:
    """The entries of the live object; one that has none gets one for all that is there."""
    entries = (live.get("metadata") or {}).get("managedFields")
    if entries or not live:
        return tracker.known(entries or [])
    fields = difference(tracker.excluding(tracker.compare({}, live), "").taken, SERVER_FIELDS)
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
) -> Applied:
    node = tracker.node
    subresource = context.request.subresource
    me: Identity = (context.request.options.field_manager, APPLY, "", subresource)
    owners: Owners = {identity_of(entry): entry["fieldsV1"] for entry in entries}
    last = owners.get(me, EMPTY)
    owners[me] = recursive_difference(field_set(node, config), tracker.reset(subresource))
    wanted: Object = merge(node, live, config) if live else config
    if last:
        wanted = _pruned(node, wanted, last, merged(owners.values()))
    change = tracker.excluding(tracker.compare(live, wanted), subresource)
    others = {owner: fields for owner, fields in owners.items() if owner != me}
    taken_from = {owner: common for owner, fields in others.items() if (common := intersection(fields, change.taken))}
    if taken_from and not force:
        raise ApplyConflictError(conflicts_of(taken_from))
    lost = union(change.taken, change.removed)
    kept = {owner: difference(fields, lost) for owner, fields in others.items()}
    kept[me] = difference(owners[me], SERVER_FIELDS)
    is_same = wanted == live
    now = "" if is_same else context.sim.clock.timestamp()
    return Applied(live if is_same else wanted, _encoded(tracker, entries, kept, me, now))


def _pruned(node: TypeNode, wanted: Object, last: FieldSet, owned: FieldSet) -> Object:
    """Without what was applied last time and has no owner now. `owned` includes what is applied this time."""
    everything = with_named_members(node, field_set(node, wanted))
    named_last = with_named_members(node, last)
    pruned = remove_items(node, wanted, named_last) or {}
    remaining = with_named_members(node, field_set(node, pruned))
    kept = union(remaining, with_named_members(node, owned))
    pruned = remove_items(node, wanted, difference(everything, kept)) or {}
    remaining = with_named_members(node, field_set(node, pruned))
    dangling = intersection(difference(everything, remaining), named_last)
    return remove_items(node, wanted, dangling) or {} if dangling else wanted


def _encoded(tracker: FieldTracker, entries: Entries, kept: Owners, me: Identity, now: str) -> Entries:
    result: Entries = []
    before = {identity_of(entry): entry for entry in entries}
    for owner, fields in kept.items():
        entry = before.get(owner)
        if not fields:
            continue
        if owner == me:
            time = now or (entry.get("time", "") if entry else "")
            made = entry_of(me, tracker.resource.api_version, tracker.intern(fields), time)
            result.append(entry if entry == made else made)
        elif entry is not None:
            is_same = fields is entry["fieldsV1"]
            result.append(entry if is_same else {**entry, "fieldsV1": tracker.intern(fields)})
    result = sort(result)
    return entries if result == entries else result


class Conflict(msgspec.Struct, frozen=True):
    """One field, and who owns it."""

    owner: Identity
    path: Path


class ApplyConflictError(ConflictError):
    """Other managers own applied fields, which are in `conflicts`."""

    def __init__(self, conflicts: list[Conflict]) -> None:
        self.conflicts = conflicts
        causes = [
            {
                "reason": "FieldManagerConflict",
                "message": f"conflict with {_shown(conflict.owner)}",
                "field": path_text(conflict.path),
            }
            for conflict in conflicts
        ]
        super().__init__(_message(conflicts), {"causes": causes})


def conflicts_of(taken_from: dict[Identity, FieldSet]) -> list[Conflict]:
    """All conflicts, by owner."""
    return [
        Conflict(owner, path) for owner in sorted(taken_from, key=identity_text) for path in paths(taken_from[owner])
    ]


def not_allowed(conflicts: list[Conflict], allowed: FieldSet) -> list[Conflict]:
    """The conflicts on fields outside of a set."""
    return [conflict for conflict in conflicts if difference(_set_of(conflict.path), allowed)]


def _set_of(path: Path) -> FieldSet:
    node: FieldSet = LEAF
    for element in reversed(path):
        node = {element: node}
    return node


def _message(conflicts: list[Conflict]) -> str:
    if len(conflicts) == 1:
        only = conflicts[0]
        return f"Apply failed with 1 conflict: conflict with {_shown(only.owner)}: {path_text(only.path)}"
    lines = []
    owner = None
    for conflict in conflicts:
        if conflict.owner != owner:
            owner = conflict.owner
            lines.append(f"conflicts with {_shown(owner)}:")
        lines.append(f"- {path_text(conflict.path)}")
    return f"Apply failed with {len(conflicts)} conflicts: {chr(10).join(lines)}"


def _shown(owner: Identity) -> str:
    manager, operation, version, subresource = owner
    shown = f'"{manager}"'
    if subresource:
        shown = f'{shown} with subresource "{subresource}"'
    return f"{shown} using {version}" if operation == UPDATE else shown


# From client-side apply to server-side apply: the annotation that `kubectl apply` keeps.
#
# A field that the annotation has, with the value that the object has, was kubectl's anyway: when kubectl applies on the
# server, that is no conflict. And as long as the annotation is there, the server keeps it up to date, so that `kubectl
# apply` can go back to the old way. Both only for the manager "kubectl". Upstream: lastappliedmanager.go and
# lastappliedupdater.go in k8s.io/apimachinery/pkg/util/managedfields/internal.

KUBECTL = "kubectl"
_HTML = str.maketrans({"<": "\\u003c", ">": "\\u003e", "&": "\\u0026", "\u2028": "\\u2028", "\u2029": "\\u2029"})


def configured_fields(node: TypeNode, live: Object, api_version: str) -> FieldSet:
    """The fields of the annotation that have the values of the live object."""
    annotation = _annotation(live)
    try:
        config = orjson.loads(annotation) if annotation else None
        if not isinstance(config, dict) or config.get("apiVersion") != api_version:
            return EMPTY
        validate(node, config)
        change = compare(node, config, live)
        return difference(field_set(node, config), union(change.taken, change.removed))
    except (ValueError, TypedError):
        return EMPTY


def with_last_applied(obj: Object, config: Object) -> Object:
    """The object with its annotation, if it has one, for what is applied now."""
    if not _annotation(obj):
        return obj
    metadata = config.get("metadata") or {}
    bare = config
    if LAST_APPLIED in (metadata.get("annotations") or {}):
        annotations = {name: text for name, text in metadata["annotations"].items() if name != LAST_APPLIED}
        bare = with_fields(config, {"annotations": annotations}, "metadata")
    text = orjson.dumps(bare, option=orjson.OPT_SORT_KEYS).decode().translate(_HTML) + "\n"
    annotations = {**obj["metadata"]["annotations"], LAST_APPLIED: text}
    if sum(len(name) + len(part) for name, part in annotations.items()) > ANNOTATIONS_BYTES_MAX:
        del annotations[LAST_APPLIED]
    return with_fields(obj, {"annotations": annotations}, "metadata")


def _annotation(obj: Object) -> str:
    annotations = (obj.get("metadata") or {}).get("annotations") or {}
    found: str = annotations.get(LAST_APPLIED) or ""
    return found
