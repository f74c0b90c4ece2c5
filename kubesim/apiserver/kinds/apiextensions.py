"""CustomResourceDefinitions. What they define is described by themselves: see crd/.

Deleting one does not remove it: first everything of its kind has to go, which a finalizer waits for.
Upstream: pkg/apis/apiextensions/v1/defaults.go and pkg/registry/customresourcedefinition in
k8s.io/apiextensions-apiserver.
"""

from __future__ import annotations

from kubesim.api.custom_resources import ESTABLISHED, TERMINATING, is_true, storage_version
from kubesim.api.errors import FieldError
from kubesim.api.meta import with_fields
from kubesim.api.stored import Object
from kubesim.apiserver.crd.conditions import with_condition
from kubesim.apiserver.crd.definition_rules import validate_definition, validate_definition_update, validate_names
from kubesim.apiserver.defaulting import fill_defaults, map_field
from kubesim.apiserver.kinds.columns import Kind
from kubesim.apiserver.registry.delete_plan import DeleteOptions, Deletion
from kubesim.apiserver.registry.strategy import Strategy, reset_field
from kubesim.sim import Clock

CLEANUP = "customresourcecleanup.apiextensions.k8s.io"


def default_definition(obj: Object) -> Object:
    """A CustomResourceDefinition: singular and list kind come from the kind, versions are not converted."""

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
        return map_field(part, "webhook", lambda webhook: map_field(webhook, "clientConfig", lambda config: map_field(
            config, "service", lambda found: fill_defaults(found, {"port": 443}))))  # fmt: skip

    return map_field(obj, "spec", spec)


class DefinitionStrategy(Strategy):
    """A definition begins with a status that says which version objects are stored in."""

    def prepare_for_create(self, obj: Object) -> None:
        """Nothing is accepted yet."""
        obj["metadata"]["generation"] = 1
        obj["status"] = {"conditions": None, "acceptedNames": {"plural": "", "kind": ""}, "storedVersions": []}
        _remember_storage(obj)

    def prepare_for_update(self, obj: Object, old: Object) -> None:
        """The status stays, but a new storage version is remembered: objects may lie in it from now on."""
        super().prepare_for_update(obj, old)
        if obj.get("spec") is not old.get("spec"):
            _remember_storage(obj)

    def prepare_for_status_update(self, obj: Object, old: Object) -> None:
        """Only the status."""
        super().prepare_for_status_update(obj, old)
        for name in ("labels", "annotations", "finalizers", "ownerReferences"):
            reset_field(obj["metadata"], old["metadata"], name)

    def validate(self, obj: Object) -> list[FieldError]:
        """The name is made of the plural and the group; then everything else."""
        return validate_definition(obj)

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The same, and what may not change."""
        if obj.get("spec") is old.get("spec") and obj.get("status") is old.get("status"):
            return []
        return validate_definition_update(obj, old, established=is_true(old, ESTABLISHED))

    def validate_status_update(self, obj: Object, old: Object) -> list[FieldError]:  # noqa: ARG002 (any may follow)
        """Accepted names are names."""
        return validate_names((obj.get("status") or {}).get("acceptedNames") or {}, "status.acceptedNames")

    def plan_deletion(self, obj: Object, options: DeleteOptions, clock: Clock) -> Deletion:
        """Marks the definition; the finalizer controller deletes the objects and lets it go."""
        if "deletionTimestamp" in obj["metadata"]:
            return super().plan_deletion(obj, options, clock)
        finalizers = obj["metadata"].get("finalizers") or []
        held = obj if CLEANUP in finalizers else with_fields(obj, {"finalizers": [*finalizers, CLEANUP]}, "metadata")
        words = "CustomResourceDefinition marked for deletion; CustomResource deletion will begin soon"
        held = with_condition(held, TERMINATING, "True", "InstanceDeletionPending", words, clock.timestamp())
        plan = super().plan_deletion(held, options, clock)
        assert plan.update is not None, "a finalizer was added"
        return plan

    def should_delete_during_update(self, obj: Object, old: Object) -> bool:
        """The finalizer was the last thing."""
        return "deletionTimestamp" in old["metadata"] and not obj["metadata"].get("finalizers")


def _remember_storage(obj: Object) -> None:
    status = obj.get("status") or {}
    name = storage_version(obj.get("spec") or {})
    stored = status.get("storedVersions") or []
    if name and name not in stored:
        obj["status"] = {**status, "storedVersions": [*stored, name]}


CUSTOM_RESOURCE_DEFINITION = Kind(default_definition, DefinitionStrategy)
