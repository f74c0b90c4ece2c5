"""Handles delete and deletecollection.

delete_plan.py decides what a delete does. This module applies that plan, and retries if the object changed meanwhile.
Upstream: Store.Delete and Store.DeleteCollection in k8s.io/apiserver/pkg/registry/generic/registry.
"""

from __future__ import annotations

from typing import Any

import msgspec

from kubesim.api.errors import ApiError, BadRequestError, NotFoundError, conflict, invalid, not_found
from kubesim.api.resources import Resource
from kubesim.api.stored import Stored
from kubesim.api.validation.field import invalid as invalid_field
from kubesim.api.validation.field import not_supported
from kubesim.api.wire import Response
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.registry.delete_plan import DeleteOptions
from kubesim.apiserver.registry.delete_status import record_pending_deletion, record_removal
from kubesim.apiserver.registry.get import list_objects
from kubesim.apiserver.registry.registry import Registry, dry_run_result
from kubesim.apiserver.storage import OutdatedError

ATTEMPTS_MAX = 5
DELETE_OPTIONS = Resource("meta.k8s.io", "v1", "DeleteOptions", "")
POLICIES = ("Background", "Foreground", "Orphan")


async def delete(registry: Registry, context: RequestContext) -> Response:
    """Deletes one object or marks it for deletion. Returns the object if it still exists, otherwise a Status."""
    return await delete_with(registry, context, context.request.body)


async def delete_with(registry: Registry, context: RequestContext, options: Any) -> Response:
    """Deletes one object with the given DeleteOptions instead of the request body."""
    return await _delete_key(registry, context, registry.key(context), _parse_options(options))


async def delete_collection(registry: Registry, context: RequestContext) -> Response:
    """Deletes all objects that match the selectors, one after another."""
    options = _parse_options(context.request.body)
    listed = await list_objects(registry, context)
    for stored in listed.items:
        try:
            await _delete_key(registry, context, stored.key, options)
        except NotFoundError:
            continue  # Deleted meanwhile.
    return msgspec.structs.replace(listed, warnings=tuple(context.warnings))


async def _delete_key(registry: Registry, context: RequestContext, key: str, options: DeleteOptions) -> Response:
    storage = registry.storage
    current = storage.latest.get(key)
    is_fresh = current is None
    if current is None:
        current = await storage.get(key)
    for _ in range(ATTEMPTS_MAX):
        if current is None:
            raise not_found(registry.resource, key.rpartition("/")[2])
        try:
            return await _apply_plan(registry, context, current, options)
        except OutdatedError as error:
            current = error.actual
            is_fresh = True
        except ApiError:
            if is_fresh or (actual := await storage.get(key)) is current:
                raise
            current = actual
            is_fresh = True
    raise conflict(registry.resource, key.rpartition("/")[2])


async def _apply_plan(registry: Registry, context: RequestContext, current: Stored, options: DeleteOptions) -> Response:
    await registry.admission.admit_deletion(context, current)
    warning = registry.strategy.orphan_warning
    has_policy = options.propagation_policy or options.orphan_dependents is not None
    if warning and not has_policy and warning not in context.warnings:
        context.warnings.append(warning)
    plan = registry.strategy.plan_deletion(current.object, options, context.sim.clock)
    dry_run = context.request.options.dry_run or "All" in options.dry_run
    if plan.update is not None:
        update = {**plan.update, "metadata": dict(plan.update["metadata"])}
        current = dry_run_result(update) if dry_run else await registry.storage.update(current, update, context)
    if not plan.removes:
        if not dry_run:
            record_pending_deletion(context, current)
        return Response(200, current, warnings=tuple(context.warnings))
    if not dry_run:
        current = await registry.storage.delete(current, context)
        registry.strategy.release(current.object, None)
        record_removal(context, current)
    if registry.strategy.returns_deleted:
        return Response(200, current, warnings=tuple(context.warnings))
    return Response(200, status=_success_status(registry.resource, current), warnings=tuple(context.warnings))


def _success_status(resource: Resource, stored: Stored) -> dict[str, Any]:
    details = {"name": stored.name, "group": resource.group, "kind": resource.plural, "uid": stored.uid}
    return {
        "kind": "Status",
        "apiVersion": "v1",
        "metadata": {},
        "status": "Success",
        "details": {key: value for key, value in details.items() if value},
    }


def _parse_options(body: Any) -> DeleteOptions:
    if not body:
        return DeleteOptions()
    try:
        options = msgspec.convert(body, DeleteOptions)
    except msgspec.ValidationError as error:
        raise BadRequestError(f'DeleteOptions in version "v1" cannot be handled as a DeleteOptions: {error}') from None
    policy = options.propagation_policy
    if policy and policy not in POLICIES:
        raise invalid(DELETE_OPTIONS, "", [not_supported("propagationPolicy", policy, (*POLICIES, "nil"))])
    if policy and options.orphan_dependents is not None:
        message = "orphanDependents and deletionPropagation cannot be both set"
        raise invalid(DELETE_OPTIONS, "", [invalid_field("propagationPolicy", policy, message)])
    return options
