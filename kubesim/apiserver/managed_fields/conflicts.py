"""Server-side apply conflicts and their error messages.

Upstream: conflict.go in k8s.io/apimachinery/pkg/util/managedfields/internal.
"""

import msgspec

from kubesim.api.errors import ConflictError
from kubesim.api.go_text import go_quote
from kubesim.apiserver.managed_fields.entries import (
    UPDATE,
    Identity,
    identity_text,
)
from kubesim.apiserver.managed_fields.fieldset import (
    FieldSet,
    difference,
    path_text,
    paths,
)
from kubesim.apiserver.managed_fields.fieldset.sets import LEAF, Path


class Conflict(msgspec.Struct, frozen=True):
    """A conflicting field and its owner."""

    owner: Identity
    path: Path


class ApplyConflictError(ConflictError):
    """Other managers own applied fields, which are in `conflicts`."""

    def __init__(self, conflicts: list[Conflict]) -> None:
        self.conflicts = conflicts
        causes = [
            {
                "reason": "FieldManagerConflict",
                "message": f"conflict with {_print_manager(conflict.owner)}",
                "field": path_text(conflict.path),
            }
            for conflict in conflicts
        ]
        super().__init__(_message(conflicts), {"causes": causes})


def conflicts_of(taken_from: dict[Identity, FieldSet]) -> list[Conflict]:
    """Returns all conflicts, sorted by owner."""
    return [
        Conflict(owner, path) for owner in sorted(taken_from, key=identity_text) for path in paths(taken_from[owner])
    ]


def conflicts_outside(conflicts: list[Conflict], allowed: FieldSet) -> list[Conflict]:
    """Returns the conflicts on fields that are not in `allowed`."""
    return [conflict for conflict in conflicts if difference(_set_of(conflict.path), allowed)]


def _set_of(path: Path) -> FieldSet:
    node: FieldSet = LEAF
    for element in reversed(path):
        node = {element: node}
    return node


def _message(conflicts: list[Conflict]) -> str:
    if len(conflicts) == 1:
        only = conflicts[0]
        return f"Apply failed with 1 conflict: conflict with {_print_manager(only.owner)}: {path_text(only.path)}"
    lines = []
    owner = None
    for conflict in conflicts:
        if conflict.owner != owner:
            owner = conflict.owner
            lines.append(f"conflicts with {_print_manager(owner)}:")
        lines.append(f"- {path_text(conflict.path)}")
    return f"Apply failed with {len(conflicts)} conflicts: {chr(10).join(lines)}"


def _print_manager(owner: Identity) -> str:
    manager, operation, version, subresource = owner
    printed = go_quote(manager)
    if subresource:
        printed = f'{printed} with subresource "{subresource}"'
    return f"{printed} using {version}" if operation == UPDATE else printed
