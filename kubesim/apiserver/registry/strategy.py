"""The base class of strategies: the kind-specific rules that the generic registry calls.

The registry can create, update and delete objects of any kind. A strategy sets the fields that the server owns, resets
the fields that a client may not change, and validates the object. Many kinds need only the defaults below.

The object passed to a `prepare_for_…` method and its metadata are copies, which the strategy modifies in place.
Everything nested deeper is shared with other revisions, and must be replaced instead of modified.

Upstream: RESTCreateStrategy, RESTUpdateStrategy and RESTDeleteStrategy in k8s.io/apiserver/pkg/registry/rest, and
pkg/registry/GROUP/KIND/strategy.go for each kind.
"""

# ruff: noqa: ARG002 (the default methods ignore their arguments)
from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Any, ClassVar, Self

from kubesim.api.equality import is_semantically_equal
from kubesim.api.errors import FieldError
from kubesim.api.resources import Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.validation.field import Problems
from kubesim.api.validation.metadata import NameRule, dns_subdomain, path_segment
from kubesim.api.wire import Request
from kubesim.apiserver.registry.delete_plan import DeleteOptions, Deletion, plan_deletion
from kubesim.apiserver.registry.disabled_fields import (
    Path,
    Tree,
    disabled_field_paths,
    drop_disabled_fields,
    has_any_field,
    path_tree,
)
from kubesim.sim import Clock, Simulation

# The built-in groups whose kinds accept a finalizer without a domain prefix, as custom resources do.
LENIENT_FINALIZER_GROUPS = (
    "admissionregistration.k8s.io", "apiextensions.k8s.io", "apiregistration.k8s.io", "coordination.k8s.io",
    "node.k8s.io", "policy",
)  # fmt: skip


class Strategy:
    """The rules of one kind. The base class serves kinds that have no specific rules."""

    # PUT to a name that does not exist creates it.
    allow_create_on_update: ClassVar[bool] = False
    # PUT without a resourceVersion overwrites the current object.
    allow_unconditional_update: ClassVar[bool] = True
    # A delete without a propagation policy orphans the dependents (Jobs and ReplicationControllers, for compatibility).
    orphans_by_default: ClassVar[bool] = False
    # The warning for a delete without a propagation policy.
    orphan_warning: ClassVar[str] = ""
    # A create keeps the status that the client sends; otherwise the status is dropped.
    accepts_status: ClassVar[bool] = False
    # If false, a name only has to be a path segment, and errors in the metadata are reported only if they are alone.
    validates_metadata: ClassVar[bool] = True
    # The TTL of an object after its last write; None if it does not expire.
    lifetime_seconds: ClassVar[int | None] = None
    # The path of the kind's PodSpec, such as `spec.template.spec`.
    pod_spec: ClassVar[str] = ""
    # Feature-gated fields to drop, besides those of the PodSpec: `spec.a.[].b`, where [] is every item of a list.
    disabled_fields: ClassVar[tuple[str, ...]] = ()

    # Subresource ("" for the main resource) → additional fields that a write to it cannot change or own.
    reset_fields: ClassVar[Mapping[str, tuple[str, ...]]] = {}
    # An immediate deletion returns the deleted object instead of a Status.
    returns_deleted: ClassVar[bool] = False
    # Objects hold ClusterIPs or NodePorts, which `allocate`, `release` and `sync_pools` manage.
    uses_pools: ClassVar[bool] = False

    # A kind-specific error message for an unsupported field selector; {} stands for the field.
    field_label_error: ClassVar[str] = ""

    def __init__(self, resource: Resource) -> None:
        self.resource = resource
        self.has_status = "status" in resource.subresources
        self.strict_finalizers = not resource.custom and resource.group not in LENIENT_FINALIZER_GROUPS

    @cached_property
    def _disabled(self) -> tuple[Path, ...]:
        return disabled_field_paths(self.pod_spec, self.disabled_fields)

    @cached_property
    def _disabled_in_status(self) -> tuple[Path, ...]:
        return tuple(path for path in self._disabled if path[0] == "status")

    @cached_property
    def _disabled_tree(self) -> Tree:
        return path_tree(path for path in self._disabled if path[0] != "status")

    @classmethod
    def for_server(cls, resource: Resource, sim: Simulation) -> Self:  # noqa: ARG003
        """Creates the strategy for one API server."""
        return cls(resource)

    def validate_name(self, name: str) -> Problems:
        """Validates `metadata.name`. By default it must be a DNS subdomain."""
        return dns_subdomain(name) if self.validates_metadata else path_segment(name)

    def name_rule(self, obj: Object) -> NameRule:
        """The rule for the name of a new object, for a kind whose valid names depend on other fields."""
        return self.validate_name

    def begin_write(self, obj: Object, old: Object | None, *, dry_run: bool) -> None:
        """Runs before `prepare_for_…` on the main resource, to check requested allocations. May raise InvalidError."""

    def prepare_for_create(self, obj: Object) -> None:
        """Sets the fields that the server owns. The status has already been dropped if it is a subresource."""
        if self.has_disabled_fields(obj):
            drop_disabled_fields(obj, None, self._disabled)
        if self.resource.has_generation:
            obj["metadata"]["generation"] = 1

    def prepare_for_update(self, obj: Object, old: Object) -> None:
        """Resets the fields that cannot be changed through the main resource, and increments the generation."""
        if obj.get("spec") is not old.get("spec") and self.has_disabled_fields(obj):
            drop_disabled_fields(obj, old, self._disabled)
        if self.has_status:
            reset_field(obj, old, "status")
        if self.resource.has_generation and self.is_new_generation(obj, old):
            obj["metadata"]["generation"] = old["metadata"].get("generation", 0) + 1

    def prepare_for_status_update(self, obj: Object, old: Object) -> None:
        """Resets everything except status and metadata, and drops the disabled fields of the status."""
        drop_disabled_fields(obj, old, self._disabled_in_status)
        for name in (*obj, *old):
            if name not in ("status", "metadata") and obj.get(name) is not old.get(name):
                reset_field(obj, old, name)

    def has_disabled_fields(self, obj: Object) -> bool:
        """Whether the object sets a feature-gated field outside its status."""
        return has_any_field(obj, self._disabled_tree)

    def is_new_generation(self, obj: Object, old: Object) -> bool:
        """Whether the desired state has changed, which is what `metadata.generation` counts."""
        if self.pod_spec:
            return not is_semantically_equal(obj.get("spec"), old.get("spec"))
        return bool(obj.get("spec") != old.get("spec"))

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates an object on create and update. Field types and metadata have already been checked."""
        return []

    def validate_create(self, obj: Object) -> list[FieldError]:
        """Runs the validation that applies only on create."""
        return []

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """Validates the updated object, and the change from `old`."""
        if obj.get("spec") is old.get("spec") and "spec" in obj:
            return []
        return self.validate(obj)

    def validate_status_update(self, obj: Object, old: Object) -> list[FieldError]:
        """Validates an update of the status subresource."""
        return []

    def default_client_status(self, obj: Object, old: Object) -> None:
        """Sets the defaults of a status update. Skipped for built-in components, which write a complete status."""

    def validate_client_write(self, request: Request, obj: Object, old: Object | None) -> list[FieldError]:
        """Runs further validation of a create or update. Skipped for built-in components, to keep their writes fast."""
        return []

    def canonicalize(self, obj: Object) -> None:
        """Normalizes a new object after validation."""

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Returns warnings for the client about a valid new object."""
        return ()

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """Returns warnings for the client about a valid update."""
        return ()

    def allocate(self, obj: Object, old: Object | None, *, dry_run: bool = False) -> None:
        """Allocates the object's ClusterIPs and NodePorts. Raises InvalidError if that is not possible."""

    def release(self, obj: Object, kept: Object | None) -> None:
        """Releases what `obj` holds and its new revision `kept` does not; everything if `kept` is None."""

    def sync_pools(self, key: str, stored: Stored | None) -> None:
        """Updates the allocators after any API server has stored an object, or deleted it (None)."""

    def graceful_period_seconds(self, obj: Object, requested: int | None) -> int | None:
        """The grace period of a deletion; None if the kind has none."""
        return None

    def plan_deletion(self, obj: Object, options: DeleteOptions, clock: Clock) -> Deletion:
        """Decides what a delete does to the object."""
        grace = self.graceful_period_seconds(obj, options.grace_period_seconds)
        return plan_deletion(self.resource, obj, options, clock, grace=grace, orphans=self.orphans_by_default)

    def should_delete_during_update(self, obj: Object, old: Object) -> bool:
        """Whether an update removes the last finalizer of an object that is being deleted."""
        metadata = old["metadata"]
        return not obj["metadata"].get("finalizers") and metadata.get("deletionGracePeriodSeconds") == 0


class ReturnDeletedStrategy(Strategy):
    """The strategy of a kind without specific rules whose delete returns the deleted object."""

    returns_deleted: ClassVar[bool] = True


class ClockedStrategy(Strategy):
    """The base of strategies that write timestamps."""

    def __init__(self, resource: Resource, clock: Clock | None = None) -> None:
        super().__init__(resource)
        self._clock = clock

    @classmethod
    def for_server(cls, resource: Resource, sim: Simulation) -> Self:
        """Creates the strategy with the server's clock."""
        return cls(resource, sim.clock)

    def now(self) -> str | None:
        """The current time; None outside an API server."""
        return None if self._clock is None else self._clock.timestamp()


def reset_object_meta_for_status(obj: Object, old: Object) -> None:
    """Resets the metadata, for the kinds whose status updates cannot change it."""
    for name in ("labels", "annotations", "finalizers", "ownerReferences", "deletionTimestamp"):
        reset_field(obj["metadata"], old["metadata"], name)


def reset_field(obj: Object, old: Object, name: str) -> None:
    """Resets a top-level field of `obj` to its value in `old`."""
    value: Any = old.get(name)
    if value is None:
        obj.pop(name, None)
    else:
        obj[name] = value
