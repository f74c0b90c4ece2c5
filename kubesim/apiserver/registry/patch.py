"""Handles PATCH: JSON patch, merge patch, strategic merge patch and server-side apply.

A patch contains only the fields to change, so it does not overwrite concurrent changes to other fields: if the write
conflicts, the patch is applied again to the newer object. Server-side apply
(`kubesim.apiserver.managed_fields.applying`) also creates the object if it does not exist.

Upstream: k8s.io/apiserver/pkg/endpoints/handlers/patch.go.
"""

from typing import Any

from kubesim.api.errors import (
    ApiError,
    BadRequestError,
    UnsupportedMediaTypeError,
    conflict,
    invalid,
)
from kubesim.api.go_text import json_type
from kubesim.api.patch import apply_json_patch, apply_merge_patch, apply_strategic_merge_patch
from kubesim.api.resources import Resource
from kubesim.api.schema import IGNORE, DecodeError
from kubesim.api.stored import Object, Stored
from kubesim.api.validation.field import required
from kubesim.api.wire import APPLY_PATCH, JSON_PATCH, MERGE_PATCH, STRATEGIC_MERGE_PATCH, Response
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.managed_fields.applying import apply as apply_configuration
from kubesim.apiserver.managed_fields.applying import gvk_text, object_gvknn
from kubesim.apiserver.registry.create import create_applied
from kubesim.apiserver.registry.object_meta import check_name, ensure_namespace_matches_request
from kubesim.apiserver.registry.registry import Handler, Registry
from kubesim.apiserver.registry.update import BeforeUpdate, before_status_update, before_update, guaranteed_update

PATCH_TYPES = (JSON_PATCH, MERGE_PATCH, STRATEGIC_MERGE_PATCH, APPLY_PATCH)
CUSTOM_PATCH_TYPES = (JSON_PATCH, MERGE_PATCH, APPLY_PATCH)
PATCH_OPTIONS = Resource("meta.k8s.io", "v1", "PatchOptions", "")


async def patch(registry: Registry, context: RequestContext) -> Response:
    """PATCH of the main resource."""
    return await patch_with(registry, context, before_update, _create_on_apply)


async def patch_status(registry: Registry, context: RequestContext) -> Response:
    """PATCH of `/status`: changes of other fields are dropped."""
    return await patch_with(registry, context, before_status_update)


async def patch_with(
    registry: Registry, context: RequestContext, finish: BeforeUpdate, create_on_apply: Handler | None = None
) -> Response:
    """Handles a PATCH. `finish` admits and validates the patched object, and differs between subresources."""
    body = context.request.body
    patch_type = context.request.patch_type
    check_patch_type(patch_type, custom=registry.resource.custom)
    if patch_type == APPLY_PATCH:
        context.managed_fields_updated = True
        return await guaranteed_update(
            registry,
            context,
            lambda current: server_side_apply(registry, context, current.object),
            finish,
            create_on_apply,
        )
    return await guaranteed_update(
        registry, context, lambda current: apply_patch(registry, current, body, patch_type), finish
    )


async def _create_on_apply(registry: Registry, context: RequestContext) -> Response:
    obj = server_side_apply(registry, context, {})
    if uid := obj["metadata"].get("uid"):
        why = f"uid mismatch: the provided object specified uid {uid}, and no existing object was found"
        raise conflict(registry.resource, context.request.name, why)
    ensure_namespace_matches_request(registry.resource, obj["metadata"], context.request.namespace)
    check_name(obj["metadata"], context.request.name)
    return await create_applied(registry, context, obj)


def server_side_apply(registry: Registry, context: RequestContext, live: Object) -> Object:
    """Merges the applied configuration into the live object, which is {} if it does not exist."""
    config = applied_configuration(context)
    obj = apply_configuration(registry.tracker, context, live, config)
    resource = registry.resource
    if resource.custom:
        return obj
    try:
        converted = registry.decoder.schema.convert(*resource.gvk, obj, IGNORE)
    except DecodeError as error:
        reason = f"unable to convert unstructured object to {gvk_text(obj)}: {error}"
        raise ApiError(f"failed to convert new object ({object_gvknn(config)}) to proper version: {reason}") from None
    context.empty_fields += converted.empty_fields
    return converted.object


def applied_configuration(context: RequestContext) -> Object:
    """Returns the body of an apply request, after checking that the request names a field manager."""
    body: Any = context.request.body
    if not context.request.options.field_manager:
        raise invalid(PATCH_OPTIONS, "", [required("fieldManager", "is required for apply patch")])
    if not isinstance(body, dict):
        message = f"json: cannot unmarshal {json_type(body)} into Go value of type map[string]interface {{}}"
        raise BadRequestError(f"error decoding YAML: error unmarshaling JSON: while decoding JSON: {message}")
    return body


def apply_patch(registry: Registry, current: Stored, body: Any, patch_type: str) -> Object:
    """Returns the patched object, without modifying `current`."""
    if patch_type == JSON_PATCH:
        return apply_json_patch(current.object, body)
    if patch_type == MERGE_PATCH:
        return apply_merge_patch(current.object, body)
    patched = apply_strategic_merge_patch(current.object, body, registry.decoder.schema, registry.resource.gvk)
    if "kind" in body or "apiVersion" in body:
        # The URL determines the type; kind and apiVersion in the patch are ignored.
        patched |= {"kind": registry.resource.kind, "apiVersion": registry.resource.api_version}
    return patched


def check_patch_type(patch_type: str, *, custom: bool = False) -> None:
    """Raises UnsupportedMediaTypeError for an unknown patch type, or a strategic merge patch of a custom resource."""
    accepted = CUSTOM_PATCH_TYPES if custom else PATCH_TYPES
    if patch_type not in accepted:
        raise UnsupportedMediaTypeError(
            "the body of the request was in an unknown format - accepted media types include: " + ", ".join(accepted)
        )
