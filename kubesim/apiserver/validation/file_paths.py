"""Validation of paths in volumes, which must stay inside the volume.

Upstream: validateLocalDescendingPath, validatePathNoBacksteps and ValidateLocalNonReservedPath in
pkg/apis/core/validation.
"""

from kubesim.api.errors import FieldError
from kubesim.api.validation.field import invalid

UP = ".."


def validate_path_no_backsteps(text: str, path: str) -> list[FieldError]:
    """The path must not contain `..`."""
    return [invalid(path, text, "must not contain '..'")] if UP in text.split("/") else []


def validate_local_descending_path(text: str, path: str) -> list[FieldError]:
    """The path must be relative and must not contain `..`."""
    problems = [invalid(path, text, "must be a relative path")] if text.startswith("/") else []
    return problems + validate_path_no_backsteps(text, path)


def validate_local_non_reserved_path(text: str, path: str) -> list[FieldError]:
    """The path must be descending, and must not start with `..`, a prefix that the kubelet reserves."""
    problems = validate_local_descending_path(text, path)
    if text.startswith(UP) and not text.startswith("../"):
        problems.append(invalid(path, text, "must not start with '..'"))
    return problems
