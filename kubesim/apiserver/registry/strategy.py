"""A strategy has the rules of one kind, which the generic registry calls.

The registry (registry/registry.py) knows how to create, update and delete anything. A strategy says what a new
object of its kind must look like, what a client may not set or change, and what is wrong with it. Most kinds
are content with the answers below.

An object that is handed to `prepare_…` is the request's own copy down to its metadata: the strategy sets
fields of these two dicts in place. Everything deeper is shared with other revisions and must be replaced,
never changed.

Fields of features that are off in v1.36 are accepted and forgotten: a new object loses them, an old one keeps those
that it had. That is how an upgraded cluster treats a feature behind a gate. Left out: such fields of
statuses.

Upstream: RESTCreateStrategy, RESTUpdateStrategy and RESTDeleteStrategy in k8s.io/apiserver/pkg/registry/rest,
pkg/registry/GROUP/KIND/strategy.go for each kind; DropDisabledPodFields and its kin in pkg/api and pkg/registry.
"""

# ruff: noqa: ARG002 (the answers of a plain kind do not depend on what is asked)
from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property
from typing import Any, ClassVar, Self

from kubesim.api.errors import FieldError
from kubesim.api.resources import Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.validation.field import IMMUTABLE, Problems, invalid
from kubesim.api.validation.metadata import dns_subdomain
from kubesim.apiserver.decoding import at, each
from kubesim.apiserver.registry.delete_plan import DeleteOptions, Deletion, plan_deletion
from kubesim.sim import Clock, Simulation

Path = tuple[str, ...]
Tree = dict[str, Any]  # Name → the tree below it, which is empty where a path ends.
ITEMS = "[]"  # In a path: every item of the list.
# ContainerStopSignals, ClusterTrustBundleProjection, PodCertificateRequest, GenericWorkload.
POD_SPEC = (
    "containers.[].lifecycle.stopSignal",
    "initContainers.[].lifecycle.stopSignal",
    "ephemeralContainers.[].lifecycle.stopSignal",
    "volumes.[].projected.sources.[].clusterTrustBundle",
    "volumes.[].projected.sources.[].podCertificate",
    "schedulingGroup",
)


class Strategy:
    """The rules of one kind; this class is the rules of a kind without any of its own."""

    # PUT to a name that does not exist creates it.
    allow_create_on_update: ClassVar[bool] = False
    # PUT without a resourceVersion overwrites whatever is there.
    allow_unconditional_update: ClassVar[bool] = True
    # A deletion without a policy keeps the dependents (batch/v1 Jobs and v1 ReplicationControllers, for history).
    orphans_by_default: ClassVar[bool] = False
    # A client may bring the status along when it creates the object; else that begins empty.
    accepts_status: ClassVar[bool] = False
    # How long an object lives after its last write; None: until it is deleted.
    lifetime_seconds: ClassVar[int | None] = None
    # Fields of `spec` that never change.
    immutable_spec_fields: ClassVar[tuple[str, ...]] = ()
    # Where the spec of a Pod lies: `spec.template.spec`.
    pod_spec: ClassVar[str] = ""
    # Fields of features that are off in v1.36, beyond those of Pods: `spec.a.[].b`, where [] is every item of a list.
    disabled_fields: ClassVar[tuple[str, ...]] = ()

    # Subresource ("" for the object itself) → more fields that a write to it cannot change, and so cannot own.
    reset_fields: ClassVar[Mapping[str, tuple[str, ...]]] = {}
    # Who is deleted at once is answered with the object as it last was, not with a Status.
    returns_deleted: ClassVar[bool] = False
    # Objects hold addresses or ports of the server: `allocate`, `release` and `follow` keep its pools.
    uses_pools: ClassVar[bool] = False

    # The error for a field selector that the kind does not support, if it has its own; {} stands for the field.
    field_label_refusal: ClassVar[str] = ""

    def __init__(self, resource: Resource) -> None:
        self.resource = resource
        self.has_status = "status" in resource.subresources

    @cached_property
    def _disabled(self) -> tuple[Path, ...]:
        return disabled_paths(self.pod_spec, self.disabled_fields)

    @cached_property
    def _disabled_tree(self) -> Tree:
        return tree_of(self._disabled)

    @classmethod
    def of_server(cls, resource: Resource, sim: Simulation) -> Self:  # noqa: ARG003
        """A new strategy for one server."""
        return cls(resource)

    def name_problems(self, name: str) -> Problems:
        """What is wrong with a name."""
        return dns_subdomain(name)

    def prepare_for_create(self, obj: Object) -> None:
        """Sets what the server decides. (The status has been dropped already, where it is a subresource.)"""
        if has_any(obj, self._disabled_tree):
            drop_disabled(obj, None, self._disabled)
        if self.resource.has_generation:
            obj["metadata"]["generation"] = 1

    def prepare_for_update(self, obj: Object, old: Object) -> None:
        """Reverts what a client cannot change through the main resource; sets the generation."""
        if obj.get("spec") is not old.get("spec") and has_any(obj, self._disabled_tree):
            drop_disabled(obj, old, self._disabled)
        if self.has_status:
            keep(obj, old, "status")
        if self.resource.has_generation and self.is_new_generation(obj, old):
            obj["metadata"]["generation"] = old["metadata"].get("generation", 0) + 1

    def prepare_for_status_update(self, obj: Object, old: Object) -> None:
        """Reverts everything but the status and metadata."""
        for name in (*obj, *old):
            if name not in ("status", "metadata") and obj.get(name) is not old.get(name):
                keep(obj, old, name)

    def is_new_generation(self, obj: Object, old: Object) -> bool:
        """Whether what is *wanted* has changed, which is what metadata.generation counts."""
        return bool(obj.get("spec") != old.get("spec"))

    def validate(self, obj: Object) -> list[FieldError]:
        """What is wrong with a new object, beyond its types and metadata."""
        return []

    def validate_create(self, obj: Object) -> list[FieldError]:
        """What is wrong with a new object, but is accepted in a changed one."""
        return []

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """What is wrong with an object, or with changing the old one into it."""
        if obj.get("spec") is old.get("spec") and "spec" in obj:
            return []
        problems = self.validate(obj)
        for name in self.immutable_spec_fields:
            new_value, old_value = (obj.get("spec") or {}).get(name), (old.get("spec") or {}).get(name)
            if new_value != old_value:
                problems.append(invalid(f"spec.{name}", new_value, IMMUTABLE))
        return problems

    def validate_status_update(self, obj: Object, old: Object) -> list[FieldError]:
        """What is wrong with a new status."""
        return []

    def canonicalize(self, obj: Object) -> None:
        """Completes a new object after validation."""

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Warnings about a new object that is accepted."""
        return ()

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """Warnings about a change that is accepted."""
        return ()

    def allocate(self, obj: Object, old: Object | None) -> None:
        """Allocates what the object needs (addresses, ports); InvalidError if that is not possible."""

    def release(self, obj: Object, kept: Object | None) -> None:
        """Releases what `obj` holds and its new revision `kept` does not; everything if that is None."""

    def follow(self, key: str, stored: Stored | None) -> None:
        """Updates the pools for a stored object (None: it is deleted), whichever server wrote it."""

    def graceful_period_seconds(self, obj: Object, requested: int | None) -> int | None:
        """The grace period of a deletion; None if the kind has none."""
        return None

    def plan_deletion(self, obj: Object, options: DeleteOptions, clock: Clock) -> Deletion:
        """What a DELETE does to the object."""
        grace = self.graceful_period_seconds(obj, options.grace_period_seconds)
        return plan_deletion(self.resource, obj, options, clock, grace=grace, orphans=self.orphans_by_default)

    def deletion_completes(self, obj: Object, old: Object) -> bool:
        """Whether an update removes the last finalizer of an object that is being deleted."""
        metadata = old["metadata"]
        return not obj["metadata"].get("finalizers") and metadata.get("deletionGracePeriodSeconds") == 0


class ReturnedStrategy(Strategy):
    """A kind without rules of its own, whose deletion is answered with the object."""

    returns_deleted: ClassVar[bool] = True


def keep(obj: Object, old: Object, name: str) -> None:
    """Gives a field of `obj` the value that it has in `old`."""
    value: Any = old.get(name)
    if value is None:
        obj.pop(name, None)
    else:
        obj[name] = value


def disabled_paths(pod_spec: str, others: Iterable[str]) -> tuple[Path, ...]:
    """The disabled fields of a kind in which the spec of a Pod lies at `pod_spec`, and which has others."""
    in_pod = [f"{pod_spec}.{field}" for field in POD_SPEC] if pod_spec else []
    return tuple(tuple(field.split(".")) for field in (*in_pod, *others))


def drop_disabled(obj: Object, old: Object | None, paths: tuple[Path, ...]) -> None:
    """Takes the fields from `obj`, whose first level is the caller's own, unless `old` has them."""
    for path in paths:
        if _has(obj, path) and (old is None or not _has(old, path)):
            obj.update(_without(obj, path))


def tree_of(paths: Iterable[Path]) -> Tree:
    """The paths as a tree, so that common parents are visited once."""
    tree: Tree = {}
    for path in paths:
        branch = tree
        for name in path:
            branch = branch.setdefault(name, {})
    return tree


def has_any(value: Object, tree: Tree) -> bool:
    """Whether the object has one of the fields; a quick check, since it nearly never has."""
    for name, below in tree.items():
        part: Any = value.get(name)
        if part is None:
            continue
        if not below:
            return True
        for item in part if ITEMS in below else (part,):
            if has_any(item, below.get(ITEMS, below)):
                return True
    return False


def _has(value: Any, path: Path) -> bool:
    for depth, name in enumerate(path):
        if name == ITEMS:
            return any(_has(item, path[depth + 1 :]) for item in value)
        value = value.get(name)
        if value is None:
            return False
    return True


def _without(value: Any, path: Path) -> Any:
    name, rest = path[0], path[1:]
    if name == ITEMS:
        return each(value, lambda item: _without(item, rest) if _has(item, rest) else item)
    if not rest:
        return {key: kept for key, kept in value.items() if key != name}
    made = at(value, name, lambda part: _without(part, rest))
    # Go writes no lifecycle in which nothing is left.
    return made if made[name] or name != "lifecycle" else _without(made, (name,))
