"""The entries of `metadata.managedFields`: reading what others have sent, order, and the limit on their number.

An entry is the plain dict that is stored and shown. Its `fieldsV1` is a set (`fieldset`), so nothing is
decoded on the way. Entries and lists are immutable; a revision that changes no owners has the same list as the one
before it.

Fields that the server sets have no owner, and a write does not own fields that it cannot change: a write to the main
resource cannot change the status, a write to `/status` changes only the status.
Upstream: k8s.io/apimachinery/pkg/util/managedfields/internal, managedfields.go, capmanagers.go and stripmeta.go.
"""

from __future__ import annotations

import json
from collections.abc import Iterable
from typing import Any

from kubesim.api.errors import FieldError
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
    """What identifies an entry. For server-side apply the version does not count."""
    operation = entry["operation"]
    version = entry["apiVersion"] if operation == UPDATE else ""
    return entry.get("manager", ""), operation, version, entry.get("subresource", "")


def is_updater(entry: Entry, manager: str, version: str, subresource: str) -> bool:
    """Whether an entry belongs to this manager, with operation Update."""
    return bool(
        entry["manager"] == manager
        and entry["operation"] == UPDATE
        and entry["apiVersion"] == version
        and entry.get("subresource", "") == subresource
    )


def identity_text(identity: Identity) -> str:
    """The identity as upstream keeps it, which decides the order of conflicts and of merging."""
    names = ("manager", "operation", "apiVersion", "subresource")
    return json.dumps({name: part for name, part in zip(names, identity, strict=True) if part}, separators=(",", ":"))


def is_same_but_for_times(obj: Object, old: Object) -> bool:
    """Whether two revisions differ only in the times of entries: then the second is not written."""
    new_entries = obj["metadata"].get("managedFields")
    entries = old["metadata"].get("managedFields")
    if new_entries is entries or not new_entries or not entries or len(new_entries) != len(entries):
        return False
    for name, value in obj.items():
        if name != "metadata" and value is not old.get(name) and value != old.get(name):
            return False  # Nearly always: what follows costs more.
    if any({**one, "time": ""} != {**other, "time": ""} for one, other in zip(new_entries, entries, strict=True)):
        return False
    return {**obj, "metadata": {**obj["metadata"], "managedFields": entries}} == old


def given_entries(given: object, before: Entries | None) -> Entries | None:
    """The entries to start from: what a client sends, if it is valid, else what was there."""
    if given is before or given is None:
        return before
    if is_reset(given):
        return []
    if given == before:
        return before
    return read(given) or before


def is_reset(given: Any) -> bool:
    """Whether a client asks to remove all entries: by an empty list, or a list with one empty entry."""
    return isinstance(given, list) and (not given or (len(given) == 1 and not given[0]))


def read(given: Any) -> Entries | None:
    """The entries that a client has sent; None if they are not valid."""
    if not isinstance(given, list):
        return None
    try:
        found = [_read(entry) for entry in given]
    except (FieldSetError, TypeError, KeyError, AttributeError):
        return None
    # Of two entries of one manager the later counts.
    return sort(list({identity_of(entry): entry for entry in found}.values()))


def _read(entry: Any) -> Entry:
    if entry.get("operation") not in (APPLY, UPDATE):
        raise FieldSetError("operation must be `Apply` or `Update`")
    if not entry.get("apiVersion"):
        raise FieldSetError("apiVersion must not be empty")
    if entry.get("fieldsType") != FIELDS_V1:
        raise FieldSetError("missing or invalid fieldsType")
    fields = decode(entry.get("fieldsV1") or EMPTY)
    identity = (entry.get("manager") or "", entry["operation"], "", entry.get("subresource") or "")
    return entry_of(identity, entry["apiVersion"], fields, entry.get("time") or "")


def sort(entries: Entries) -> Entries:
    """Entries of Apply first, then by time, then by name."""
    if len(entries) > 1:
        entries.sort(key=_order)
    return entries


def _order(entry: Entry) -> tuple[str, ...]:
    return (
        entry["operation"], entry.get("time") or "", entry.get("manager", ""), entry["apiVersion"],
        entry.get("subresource", ""),
    )  # fmt: skip


def cap(entries: Entries) -> Entries:
    """At most ten entries of Update; the oldest of more are merged, by version, into "ancient-changes"."""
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
    return sort(list(kept.values()))


def reset_fields(resource: Resource, subresource: str, more: Iterable[str] = ()) -> FieldSet:
    """What a write of this kind cannot change; `more` is what its strategy adds."""
    usual = EMPTY
    if subresource == STATUS:
        usual = _SPEC
    elif not subresource and STATUS in resource.subresources:
        usual = _STATUS
    return union(usual, field_set_of(*more))


def manager_problems(manager: str) -> list[FieldError]:
    """What is wrong with the name of a manager that a request gives."""
    problems = []
    if len(manager.encode()) > MANAGER_LENGTH_MAX:
        words = f"Too long: may not be more than {MANAGER_LENGTH_MAX} bytes"
        problems.append(FieldError("FieldValueTooLong", "fieldManager", words))
    place = 0
    for character in manager:
        if not character.isprintable() and character != " ":
            shown = manager.encode("unicode_escape").decode()
            words = f'Invalid value: "{shown}": invalid character U+{ord(character):04X} (at position {place})'
            problems.append(FieldError("FieldValueInvalid", "fieldManager", words))
        place += len(character.encode())
    return problems
