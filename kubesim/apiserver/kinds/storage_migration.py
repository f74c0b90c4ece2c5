"""StorageVersionMigrations: requests to rewrite all objects of a resource in its current storage version.

Upstream: pkg/registry/storagemigration, pkg/apis/storagemigration/validation, printStorageVersionMigration.
Left out: the controller that rewrites the objects.
"""

import re
from collections.abc import Mapping
from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import IMMUTABLE, Struct, invalid, required
from kubesim.api.validation.metadata import dns_1035_label, dns_subdomain
from kubesim.apiserver.defaulting import always_serialized
from kubesim.apiserver.kinds.columns import NAME, Column, Moment, Printer, spec_of, status_of
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy, reset_object_meta_for_status
from kubesim.apiserver.validation.conditions import CONDITIONS, conditions_of, validate_conditions
from kubesim.apiserver.validation.go_pod import internal_value

STATES = ("Running", "Succeeded", "Failed")
VERSION = "status.resourceVersion"


class StorageVersionMigrationStrategy(Strategy):
    """The strategy for StorageVersionMigrations."""

    allow_unconditional_update: ClassVar[bool] = False
    reset_fields: ClassVar[Mapping[str, tuple[str, ...]]] = {"status": ("metadata",)}

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the names of the resource and of its group."""
        group, resource = _group_resource(obj)
        problems = []
        if not resource:
            problems.append(required("spec.resource.resource", "resource is required to be set"))
        elif found := dns_1035_label(resource):
            problems.append(invalid("spec.resource.resource", resource, ",".join(found)))
        if group and (found := dns_subdomain(group)):
            problems.append(invalid("spec.resource.group", group, ",".join(found)))
        return problems

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The spec is immutable."""
        group, resource = _group_resource(obj)
        if (group, resource) == _group_resource(old):
            return []
        printed = Struct(Resource=Struct(group=group, resource=resource))
        return [*self.validate(obj), invalid("spec", printed, IMMUTABLE)]

    def prepare_for_status_update(self, obj: Object, old: Object) -> None:
        """A status update cannot change the metadata."""
        super().prepare_for_status_update(obj, old)
        reset_object_meta_for_status(obj, old)

    def validate_status_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The resource version is set once, and success and failure are final."""
        version = status_of(obj).get("resourceVersion") or ""
        problems = []
        if version and not re.fullmatch("[1-9][0-9]*", version):
            problems.append(invalid(VERSION, version, f"resource version is not well formed: {version}"))
        problems += validate_conditions(conditions_of(obj))
        if (status_of(old).get("resourceVersion") or version) != version:
            problems.append(invalid(VERSION, version, IMMUTABLE))
        printed = internal_value(conditions_of(obj) or None, "[]meta.v1.Condition")
        return problems + [invalid(CONDITIONS, printed, problem) for problem in _validate_transition(obj, old)]


def _validate_transition(obj: Object, old: Object) -> list[str]:
    states = _states(obj)
    problems = []
    if "Succeeded" in states and "Failed" in states:
        problems.append("Both success and failed conditions cannot be true at the same time")
    for state, word in (("Succeeded", "Success"), ("Failed", "Failed")):
        if state in _states(old) and state not in states:
            problems.append(f"{word} condition cannot be set to false once it is true")
    return problems


def _states(migration: Object) -> list[str]:
    conditions = (each for each in conditions_of(migration) if each.get("status") == "True")
    return [each["type"] for each in conditions if each.get("type") in STATES]


def _group_resource(migration: Object) -> tuple[str, str]:
    given = spec_of(migration).get("resource") or {}
    return given.get("group") or "", given.get("resource") or ""


def _cells(migration: Object, _now: Moment) -> list[Any]:
    group, resource = _group_resource(migration)
    states = _states(migration)
    qualified = f"{resource}.{group}" if group else resource
    state = states[-1] if states else "Unknown"
    return [qualified, state]


STORAGE_VERSION_MIGRATION = Kind(
    always_serialized(status={}),
    StorageVersionMigrationStrategy,
    Printer(
        (
            NAME._replace(format=""),
            Column("Resource", description="GroupResource to migrate"),
            Column("Status", description="Status of the migration"),
        ),
        _cells,
    ),
)
