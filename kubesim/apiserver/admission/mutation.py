"""What mutating policies and webhooks share: applying a JSON patch, and decoding the mutated object.

Upstream: k8s.io/apiserver/pkg/admission/plugin/{webhook/mutating/dispatcher.go,policy/mutating/patch/json_patch.go}.
"""

from typing import Any

from kubesim.api.errors import ApiError, InternalError
from kubesim.api.meta import with_fields
from kubesim.api.patch import apply_json_patch
from kubesim.api.resources import CONFIG_MAPS
from kubesim.api.schema import IGNORE, DecodeError, Schema
from kubesim.api.stored import Object
from kubesim.apiserver.admission.plugin import Attributes
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.managed_fields.entries import restore_invalid_entries
from kubesim.apiserver.registry.object_meta import ensure_namespace_matches_request

# How the error begins, by operation, if the parent of the path does not exist.
_MISSING_PARENT = {
    "add": 'add operation does not apply: doc is missing path: "{}"',
    "remove": 'remove operation does not apply: doc is missing path: "{}"',
    "replace": "replace operation does not apply: doc is missing path: {}",
    "test": "test operation does not apply: is missing path: {}",
}


class PatchError(Exception):
    """An operation of a JSON patch cannot be applied."""


class PatchTestError(PatchError):
    """A `test` operation found another value."""


def apply_operations(obj: Object, operations: list[Object]) -> Object:
    """Applies a JSON patch. Unlike the error of a PATCH request, PatchError names the operation that failed."""
    try:
        return apply_json_patch(obj, operations)
    except ApiError as error:
        reason = str(error.__cause__ or error)
    for operation in operations:
        try:
            obj = apply_json_patch(obj, [operation])
        except ApiError:
            raise _operation_error(obj, operation, reason) from None
    raise PatchError(reason)


def _operation_error(obj: Object, operation: Object, reason: str) -> PatchError:
    name = str(operation.get("op"))
    path = str(operation.get("path"))
    if name not in (*_MISSING_PARENT, "copy", "move"):
        return PatchError(f"Unexpected kind: {name}")
    tokens = [token.replace("~1", "/").replace("~0", "~") for token in path.split("/")[1:]]
    parent: Any = obj if tokens else None
    for token in tokens[:-1]:
        if isinstance(parent, list):
            parent = {str(index): item for index, item in enumerate(parent)}
        parent = parent.get(token) if isinstance(parent, dict) else None
    if name in _MISSING_PARENT and not isinstance(parent, dict | list):
        return PatchError(f"{_MISSING_PARENT[name].format(path)}: missing value")
    if name == "test":
        return PatchTestError(f"testing value {path} failed: test failed")
    if name == "remove" and isinstance(parent, dict):
        reason = f"Unable to remove nonexistent key: {tokens[-1]}: missing value"
    if isinstance(parent, list) and tokens[-1].isdigit():
        reason = f"Unable to access invalid index: {tokens[-1]}: invalid index referenced"
    return PatchError(f"error in {name} for path: '{path}': {reason}")


def decode_mutated(attributes: Attributes, seen: Object, mutated: Object, kind: Kind, mode: str = IGNORE) -> Object:
    """Decodes and defaults the mutated form of `seen`. Returns the object with which admission continues."""
    request = attributes.context.request
    schema = Schema.load()
    mutated = {**mutated, **{name: seen[name] for name in ("kind", "apiVersion") if name in seen}}
    try:
        mutated = schema.decode(seen.get("apiVersion", ""), seen.get("kind", ""), mutated, mode).object
        # Custom resources are not in the schema, but their metadata has the same type as that of any other kind.
        holder = schema.decode(*CONFIG_MAPS.gvk, {"metadata": mutated.get("metadata") or {}}, IGNORE).object
    except DecodeError as error:
        raise internal_error(str(error)) from None
    if attributes.has_other_kind:
        return mutated
    if (scale := attributes.context.scale) is not None:
        *parents, field = scale.replicas_path.split(".")
        return with_fields(attributes.obj, {field: (mutated.get("spec") or {}).get("replicas", 0)}, *parents)
    metadata = dict(holder.get("metadata") or {})
    ensure_namespace_matches_request(request.resource, metadata, request.namespace)
    attributes.context.warnings.extend(restore_invalid_entries(metadata, seen.get("metadata") or {}))
    return kind.with_defaults({**mutated, "metadata": metadata})


def internal_error(why: str) -> InternalError:
    """The 500 for a webhook call or a mutation that failed."""
    return InternalError(f"Internal error occurred: {why}", {"causes": [{"message": why}]})
