"""CustomResourceDefinitions (CRDs). The resources that they define are served by `kubesim.apiserver.crd`.

A deleted CRD keeps a finalizer until all of its custom resources are deleted.
Upstream: pkg/apis/apiextensions/v1/defaults.go and pkg/registry/customresourcedefinition in
k8s.io/apiextensions-apiserver.
"""

from collections.abc import Sequence
from typing import Any, ClassVar

from kubesim.api.custom_resources import ESTABLISHED, TERMINATING, is_true, storage_version
from kubesim.api.errors import FieldError
from kubesim.api.go_text import go_quote
from kubesim.api.meta import with_fields
from kubesim.api.stored import Object
from kubesim.apiserver.crd.conditions import validate_api_approval, with_condition
from kubesim.apiserver.crd.definition_rules import validate_definition, validate_definition_update, validate_names
from kubesim.apiserver.crd.schema_rules import non_scalar_set_item_types, unrecognized_formats
from kubesim.apiserver.crd.version import schema_of
from kubesim.apiserver.defaulting import fill_defaults, map_field
from kubesim.apiserver.kinds.columns import CREATED_AT, NAME, Column, Moment, Printer, spec_of, wide
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.delete_plan import DeleteOptions, Deletion
from kubesim.apiserver.registry.strategy import Strategy, reset_field
from kubesim.sim import Clock

CLEANUP = "customresourcecleanup.apiextensions.k8s.io"
UNSUPPORTED_SET = "is not supported by server-side apply or CEL validation rules"


def default_definition(obj: Object) -> Object:
    """Sets the defaults of a CRD: `singular` and `listKind` are derived from the kind, and there is no conversion."""

    def spec(part: Object) -> Object:
        part = map_field(part, "names", names)
        part = fill_defaults(part, {"conversion": {"strategy": "None"}})
        return map_field(part, "conversion", conversion)

    def names(part: Object) -> Object:
        kind = part.get("kind")
        return fill_defaults(part, {"singular": kind.lower(), "listKind": f"{kind}List"}) if kind else part

    def conversion(part: Object) -> Object:
        service = ((part.get("webhook") or {}).get("clientConfig") or {}).get("service")
        if not service or "port" in service:
            return part

        def client_config(config: Object) -> Object:
            return map_field(config, "service", lambda found: fill_defaults(found, {"port": 443}))

        return map_field(part, "webhook", lambda webhook: map_field(webhook, "clientConfig", client_config))

    return map_field(obj, "spec", spec)


class DefinitionStrategy(Strategy):
    """The strategy for CRDs. It records each storage version in `status.storedVersions`."""

    allow_unconditional_update: ClassVar[bool] = False

    def prepare_for_create(self, obj: Object) -> None:
        """Resets the status: no names are accepted yet."""
        obj["metadata"]["generation"] = 1
        obj["status"] = {"conditions": None, "acceptedNames": {"plural": "", "kind": ""}, "storedVersions": []}
        _record_storage_version(obj)

    def prepare_for_update(self, obj: Object, old: Object) -> None:
        """Keeps the status, but adds a new storage version to `storedVersions`."""
        super().prepare_for_update(obj, old)
        if obj.get("spec") is not old.get("spec"):
            _record_storage_version(obj)

    def prepare_for_status_update(self, obj: Object, old: Object) -> None:
        """Reverts all changes outside the status."""
        super().prepare_for_status_update(obj, old)
        for name in ("labels", "annotations", "finalizers", "ownerReferences"):
            reset_field(obj["metadata"], old["metadata"], name)
        if not (obj.get("status") or {}).get("storedVersions"):
            _record_storage_version(obj)

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates a new CRD."""
        return validate_definition(obj)

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """Validates a changed CRD, including its immutable fields."""
        if obj.get("spec") is old.get("spec") and obj.get("status") is old.get("status"):
            return validate_api_approval(obj, old)
        return validate_definition_update(obj, old, established=is_true(old, ESTABLISHED))

    def validate_status_update(self, obj: Object, old: Object) -> list[FieldError]:  # noqa: ARG002
        """Validates the accepted names."""
        return validate_names((obj.get("status") or {}).get("acceptedNames") or {}, "status.acceptedNames")

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Warns about the formats that validation ignores, and about sets of objects or lists."""
        schemas = [schema_of(version) for version in obj["spec"]["versions"]]
        formats = dict.fromkeys(name for schema in schemas for name in unrecognized_formats(schema))
        item_types = sorted({name for schema in schemas for name in non_scalar_set_item_types(schema)})
        return [
            *(f"unrecognized format {go_quote(name)}" for name in formats),
            *(f'x-kubernetes-list-type: set for items of type "{name}" {UNSUPPORTED_SET}' for name in item_types),
        ]

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """Returns the warnings that did not apply to the old CRD."""
        known = self.warnings_on_create(old)
        return [warning for warning in self.warnings_on_create(obj) if warning not in known]

    def plan_deletion(self, obj: Object, options: DeleteOptions, clock: Clock) -> Deletion:
        """Adds the cleanup finalizer, which is removed after all custom resources are deleted."""
        if "deletionTimestamp" in obj["metadata"]:
            return super().plan_deletion(obj, options, clock)
        finalizers = obj["metadata"].get("finalizers") or []
        held = obj if CLEANUP in finalizers else with_fields(obj, {"finalizers": [*finalizers, CLEANUP]}, "metadata")
        message = "CustomResourceDefinition marked for deletion; CustomResource deletion will begin soon"
        held = with_condition(held, TERMINATING, "True", "InstanceDeletionPending", message, clock.timestamp())
        super().plan_deletion(held, options, clock)  # Checks the preconditions. The other options are ignored.
        return Deletion(update=with_fields(held, {"deletionTimestamp": clock.timestamp()}, "metadata"), removes=False)

    def should_delete_during_update(self, obj: Object, old: Object) -> bool:
        """Whether the update removes the last finalizer of a deleted CRD."""
        return "deletionTimestamp" in old["metadata"] and not obj["metadata"].get("finalizers")


def _record_storage_version(obj: Object) -> None:
    status = obj.get("status") or {}
    name = storage_version(obj.get("spec") or {})
    stored = status.get("storedVersions") or []
    if name and name not in stored:
        obj["status"] = {**status, "storedVersions": [*stored, name]}


def _cells(definition: Object, _now: Moment) -> list[Any]:
    spec = spec_of(definition)
    names = spec.get("names") or {}
    served = [version for version in spec.get("versions") or () if version.get("served")]
    versions = [version.get("name", "") + ("(storage)" if version.get("storage") else "") for version in served]
    return [
        spec.get("scope", ""),
        ",".join(sorted(versions)),
        spec.get("group", ""),
        names.get("kind", ""),
        ",".join(names.get("shortNames") or ()),
        is_true(definition, ESTABLISHED),
    ]


CUSTOM_RESOURCE_DEFINITION = Kind(
    default_definition,
    DefinitionStrategy,
    Printer(
        (
            NAME,
            Column("Scope", description="Cluster/Namespaced"),
            Column("Versions", description="Served versions"),
            CREATED_AT,
            wide("Group", description="API group"),
            wide("Kind", description="CustomResource kind"),
            wide("ShortNames", description="Short names"),
            wide("Established", "boolean", description="Established status"),
        ),
        _cells,
    ),
)
