"""Namespaces.

A deleted namespace first becomes Terminating, and no new objects can be created in it. The namespace controller deletes
its content, then removes the finalizer `kubernetes` through the `finalize` subresource.
Left out: this kind's different message for a failed precondition.
Upstream: pkg/registry/core/namespace, printNamespace.
"""

from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.meta import with_fields
from kubesim.api.stored import Object
from kubesim.api.validation.field import Problems, each, invalid
from kubesim.api.validation.metadata import STANDARD_FINALIZERS, dns_label, qualified_name
from kubesim.apiserver.defaulting import add_missing_fields, fill_defaults, map_field_or_empty
from kubesim.apiserver.kinds.columns import AGE, NAME, Column, Moment, Printer, spec_of, status_of
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.delete_plan import DeleteOptions, Deletion
from kubesim.apiserver.registry.strategy import Strategy, reset_field
from kubesim.sim import Clock

KUBERNETES = "kubernetes"
NAME_LABEL = "kubernetes.io/metadata.name"


def default_namespace(obj: Object) -> Object:
    """Sets the phase, and a label with the Namespace's name."""
    metadata = obj.get("metadata") or {}
    name = metadata.get("name")
    labels = metadata.get("labels") or {}
    if name and labels.get(NAME_LABEL) != name:
        obj = {**obj, "metadata": {**metadata, "labels": {**labels, NAME_LABEL: name}}}
    return map_field_or_empty(
        add_missing_fields(obj, {"spec": {}}), "status", lambda status: fill_defaults(status, {"phase": "Active"})
    )


class NamespaceStrategy(Strategy):
    """The strategy for Namespaces."""

    returns_deleted: ClassVar[bool] = True

    def validate_name(self, name: str) -> Problems:
        """The name must be a DNS label, because it becomes part of DNS names."""
        return dns_label(name)

    def prepare_for_create(self, obj: Object) -> None:
        """Sets phase, finalizer and the label with its name."""
        super().prepare_for_create(obj)
        obj["status"] = {"phase": "Active"}
        spec = obj.get("spec") or {}
        finalizers = spec.get("finalizers") or []
        if KUBERNETES not in finalizers:
            obj["spec"] = {**spec, "finalizers": [*finalizers, KUBERNETES]}
        self._set_name_label(obj)

    def prepare_for_update(self, obj: Object, old: Object) -> None:
        """Reverts changes to `spec.finalizers`, which only the `finalize` subresource can change."""
        super().prepare_for_update(obj, old)
        reset_field(obj, old, "spec")
        self._set_name_label(obj)

    def default_client_status(self, obj: Object, old: Object) -> None:  # noqa: ARG002
        """Restores the phase and the name label."""
        obj.update(default_namespace(obj))

    def validate_create(self, obj: Object) -> list[FieldError]:
        """Validates `spec.finalizers`."""
        problems = []
        for name in obj["spec"]["finalizers"]:
            problems += _validate_finalizer_name(name, "spec.finalizers")
        return problems

    def validate_status_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The phase is Terminating if the Namespace is being deleted, and Active otherwise."""
        phase = status_of(obj).get("phase") or "Active"
        is_deleted = "deletionTimestamp" in old["metadata"]
        if is_deleted and phase != "Terminating":
            return [invalid("status.Phase", phase, "may only be 'Terminating' if `deletionTimestamp` is not empty")]
        if not is_deleted and phase != "Active":
            return [invalid("status.Phase", phase, "may only be 'Active' if `deletionTimestamp` is empty")]
        return []

    def validate_finalize(self, obj: Object, old: Object) -> list[FieldError]:
        """Validates the finalizers that an update of the `finalize` subresource adds."""
        problems = []
        for index, name in enumerate(spec_of(obj).get("finalizers") or ()):
            if name not in (spec_of(old).get("finalizers") or ()):
                problems += _validate_finalizer_name(name, f"spec.finalizers[{index}]")
        return problems

    def prepare_for_finalize(self, obj: Object, old: Object) -> None:
        """Changes `spec.finalizers` only."""
        reset_field(obj, old, "status")

    def plan_deletion(self, obj: Object, options: DeleteOptions, clock: Clock) -> Deletion:
        """The first DELETE makes it Terminating; a later one removes it if it is empty."""
        plan = super().plan_deletion(obj, options, clock)
        if "deletionTimestamp" not in obj["metadata"]:
            changes = {"deletionTimestamp": clock.timestamp(), "deletionGracePeriodSeconds": None}
            marked = with_fields(plan.update or obj, changes, "metadata")
            return Deletion(with_fields(marked, {"phase": "Terminating"}, "status"), removes=False)
        if (obj.get("spec") or {}).get("finalizers"):
            return Deletion(None, removes=False)
        return plan

    def should_delete_during_update(self, obj: Object, old: Object) -> bool:
        """Whether the Namespace is deleted and has no finalizers in its spec or metadata."""
        return (
            "deletionTimestamp" in old["metadata"]
            and not (obj.get("spec") or {}).get("finalizers")
            and not obj["metadata"].get("finalizers")
        )

    def _set_name_label(self, obj: Object) -> None:
        metadata = obj["metadata"]
        labels = metadata.get("labels") or {}
        name = metadata.get("name", "")
        if labels.get(NAME_LABEL) != name:
            metadata["labels"] = {**labels, NAME_LABEL: name}


def _validate_finalizer_name(name: str, path: str) -> list[FieldError]:
    problems = each(path, name, qualified_name(name))
    if "/" not in name and name not in STANDARD_FINALIZERS:
        problems.append(invalid(path, name, "name is neither a standard finalizer name nor is it fully qualified"))
    return problems


def _cells(namespace: Object, _now: Moment) -> list[Any]:
    return [status_of(namespace).get("phase", "")]


NAMESPACE = Kind(
    default_namespace,
    NamespaceStrategy,
    Printer((NAME, Column("Status", description="The status of the namespace"), AGE), _cells),
)
