"""The entries of `metadata.managedFields`: decoding, sorting, and the limit on their number.

An entry is the plain dict that is stored and returned. Its `fieldsV1` is used directly as a field set, without
conversion. Entries and their lists are immutable: a revision with the same owners shares the previous list.

Fields that the server sets have no owner, and a write does not own fields that it cannot change: a write to the main
resource cannot change the status, a write to `/status` changes only the status.
Left out: the manager names in entries that a client sends are not validated.
Upstream: k8s.io/apimachinery/pkg/util/managedfields/internal, managedfields.go, capmanagers.go and stripmeta.go.
"""

import json
from collections.abc import Iterable
from typing import Any

from kubesim.api.errors import FieldError
from kubesim.api.go_text import go_quote
from kubesim.api.resources import Resource
from kubesim.api.stored import Object
from kubesim.apiserver.managed_fields.fieldset import EMPTY, FieldSet, FieldSetError, decode, field_set_of, union

Entry = dict[str, Any]
Entries = list[Entry]
Identity = tuple[str, str, str, str]  # Manager, operation, apiVersion (of an Update only), subresource.
APPLY = "Apply"
UPDATE = "Update"
FIELDS_V1 = "FieldsV1"
UPDATE_MANAGERS_MAX = 10
ANCIENT_CHANGES = "ancient-changes"
MANAGER_LENGTH_MAX = 128
STATUS = "status"
INVALID_AFTER_ADMISSION = (
    ".metadata.managedFields was in an invalid state after admission; this could be caused by an outdated mutating "
    "admission controller; please fix your requests"
)
SERVER_FIELDS: FieldSet = field_set_of(
    "apiVersion", "kind", "metadata", "metadata.name", "metadata.namespace", "metadata.creationTimestamp",
    "metadata.selfLink", "metadata.uid", "metadata.clusterName", "metadata.generation", "metadata.managedFields",
    "metadata.resourceVersion",
)  # fmt: skip
_STATUS = field_set_of(STATUS)
_SPEC = field_set_of("spec")


def entry_of(identity: Identity, api_version: str, fields: FieldSet, time: str = "") -> Entry:
    """An entry with its fields in the order of the Go struct."""
    manager, operation, _, subresource = identity
    entry: Entry = {"manager": manager, "operation": operation, "apiVersion": api_version}
    if time:
        entry["time"] = time
    entry["fieldsType"] = FIELDS_V1
    entry["fieldsV1"] = fields
    if subresource:
        entry["subresource"] = subresource
    return entry


def identity_of(entry: Entry) -> Identity:
    """Returns the identity of an entry. The API version is part of it only for the Update operation."""
    operation = entry["operation"]
    version = entry["apiVersion"] if operation == UPDATE else ""
    return entry.get("manager", ""), operation, version, entry.get("subresource", "")


def is_updater(entry: Entry, manager: str, version: str, subresource: str) -> bool:
    """Whether an entry belongs to this manager, with operation Update."""
    return bool(
        entry.get("manager", "") == manager
        and entry["operation"] == UPDATE
        and entry["apiVersion"] == version
        and entry.get("subresource", "") == subresource
    )


def identity_text(identity: Identity) -> str:
    """Returns upstream's manager identifier, which determines the order of conflicts and of merging."""
    names = ("manager", "operation", "apiVersion", "subresource")
    return json.dumps({name: part for name, part in zip(names, identity, strict=True) if part}, separators=(",", ":"))


def equal_ignoring_timestamps(obj: Object, old: Object) -> bool:
    """Whether two revisions differ only in the timestamps of their entries. Such an update is not stored."""
    new_entries = obj["metadata"].get("managedFields")
    entries = old["metadata"].get("managedFields")
    if new_entries is entries or not new_entries or not entries or len(new_entries) != len(entries):
        return False
    for name, value in obj.items():
        if name != "metadata" and value is not old.get(name) and value != old.get(name):
            return False  # The usual case; the checks below are slower.
    if any({**one, "time": ""} != {**other, "time": ""} for one, other in zip(new_entries, entries, strict=True)):
        return False
    return {**obj, "metadata": {**obj["metadata"], "managedFields": entries}} == old


def entries_from_request(given: object, before: Entries | None) -> Entries | None:
    """Returns the entries that the client sent if they are valid, and otherwise the previous ones."""
    if given is before or given is None:
        return before
    if is_reset(given):
        return []
    if given == before:
        return before
    decoded = decode_managed_fields(given)
    return cap_update_managers(decoded) if decoded else before


def is_reset(given: Any) -> bool:
    """Whether a client asks to remove all entries: by an empty list, or a list with one empty entry."""
    return isinstance(given, list) and (not given or (len(given) == 1 and not given[0]))


def decode_managed_fields(given: Any) -> Entries | None:
    """Decodes the entries that a client sent. Returns None if they are invalid."""
    if not isinstance(given, list):
        return None
    try:
        found = [_decode_entry(entry) for entry in given]
    except FieldSetError, TypeError, KeyError, AttributeError:
        return None
    # If a manager has two entries, the later one wins.
    return sort_entries(list({identity_of(entry): entry for entry in found}.values()))


def restore_invalid_entries(metadata: Object, before: Object) -> list[str]:
    """Restores the entries in `metadata` if mutating admission has made them invalid. Returns the warnings."""
    if metadata.get("managedFields") == before.get("managedFields"):
        return []
    try:
        metadata["managedFields"] = [_decode_entry(entry) for entry in metadata.get("managedFields", ())]
        warnings = []
    except FieldSetError as error:
        metadata["managedFields"] = before.get("managedFields")
        warnings = [f"{INVALID_AFTER_ADMISSION}: {error}"]
    if not metadata["managedFields"]:
        del metadata["managedFields"]
    return warnings


def _decode_entry(entry: Any) -> Entry:
    if entry.get("operation") not in (APPLY, UPDATE):
        raise FieldSetError("operation must be `Apply` or `Update`")
    if not entry.get("apiVersion"):
        raise FieldSetError("apiVersion must not be empty")
    if entry.get("fieldsType") != FIELDS_V1:
        raise FieldSetError("missing or invalid fieldsType")
    fields = decode(entry.get("fieldsV1") or EMPTY)
    identity = (entry.get("manager") or "", entry["operation"], "", entry.get("subresource") or "")
    return entry_of(identity, entry["apiVersion"], fields, entry.get("time") or "")


def sort_entries(entries: Entries) -> Entries:
    """Sorts entries in place: Apply first, then by time, then by manager."""
    if len(entries) > 1:
        entries.sort(key=_order)
    return entries


def _order(entry: Entry) -> tuple[str, ...]:
    return (
        entry["operation"],
        entry.get("time") or "",
        entry.get("manager", ""),
        entry["apiVersion"],
        entry.get("subresource", ""),
    )


def cap_update_managers(entries: Entries) -> Entries:
    """Limits the Update entries to ten, by merging the oldest of each version into "ancient-changes"."""
    updaters = [entry for entry in entries if entry["operation"] == UPDATE]
    too_many = len(updaters) - UPDATE_MANAGERS_MAX
    if too_many <= 0:
        return entries
    updaters.sort(key=lambda entry: (entry.get("time") or "", identity_text(identity_of(entry))))
    kept = {identity_of(entry): entry for entry in entries}
    first_of_version: dict[str, Identity] = {}
    for entry in updaters:
        if not too_many:
            break
        version = entry["apiVersion"]
        identity = identity_of(entry)
        bucket = (ANCIENT_CHANGES, UPDATE, version, "")
        first = first_of_version.setdefault(version, identity)
        if first == identity:
            continue
        before = kept[bucket] if bucket in kept else kept.pop(first)
        fields = union(entry["fieldsV1"], before["fieldsV1"])
        kept[bucket] = entry_of(bucket, version, fields, entry.get("time", ""))
        del kept[identity]
        too_many -= 1
    return sort_entries(list(kept.values()))


def reset_fields(resource: Resource, subresource: str, more: Iterable[str] = ()) -> FieldSet:
    """Returns the fields that a write to this (sub)resource cannot change. `more` comes from the strategy."""
    usual = EMPTY
    if subresource == STATUS:
        usual = _SPEC
    elif not subresource and STATUS in resource.subresources:
        usual = _STATUS
    return union(usual, field_set_of(*more))


def validate_field_manager(manager: str) -> list[FieldError]:
    """Validates the `fieldManager` option of a request."""
    problems = []
    if len(manager.encode()) > MANAGER_LENGTH_MAX:
        message = f"Too long: may not be more than {MANAGER_LENGTH_MAX} bytes"
        problems.append(FieldError("FieldValueTooLong", "fieldManager", message))
    place = 0
    for character in manager:
        if not character.isprintable():
            reason = f"invalid character U+{ord(character):04X} (at position {place})"
            message = f"Invalid value: {go_quote(manager)}: {reason}"
            problems.append(FieldError("FieldValueInvalid", "fieldManager", message))
        place += len(character.encode())
    return problems
