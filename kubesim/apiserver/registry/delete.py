"""Handles delete and deletecollection.

delete_plan.py decides what a delete does. This module applies that plan, and retries if the object changed meanwhile.
Left out: the wording of Go's errors for DeleteOptions of the wrong type.
Upstream: Store.Delete and Store.DeleteCollection in k8s.io/apiserver/pkg/registry/generic/registry.
"""

from typing import Any

import msgspec

from kubesim.api.errors import ApiError, BadRequestError, NotFoundError, conflict, invalid, not_found
from kubesim.api.resources import Resource
from kubesim.api.stored import Stored
from kubesim.api.validation.field import invalid as invalid_field
from kubesim.api.validation.field import not_supported
from kubesim.api.wire import Response
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.registry.delete_plan import DeleteOptions, is_graceful_deletion_pending
from kubesim.apiserver.registry.delete_status import record_pending_deletion, record_removal
from kubesim.apiserver.registry.get import list_objects
from kubesim.apiserver.registry.registry import Registry, dry_run_result
from kubesim.apiserver.registry.update import ATTEMPTS_MAX, ensure_current
from kubesim.apiserver.storage import OutdatedError

DELETE_OPTIONS = Resource("meta.k8s.io", "v1", "DeleteOptions", "")
POLICIES = ("Foreground", "Background", "Orphan")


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
    # Admission sees an eviction only as the creation of an Eviction, and does not see a delete that has no effect.
    is_eviction = context.request.subresource == "eviction"
    if not is_eviction and not is_graceful_deletion_pending(current.object["metadata"], options):
        await registry.admission.admit_deletion(context, current)
    warning = registry.strategy.orphan_warning
    has_policy = options.propagation_policy or options.orphan_dependents is not None
    if warning and not has_policy and warning not in context.warnings:
        context.warnings.append(warning)
    plan = registry.strategy.plan_deletion(current.object, options, context.sim.clock)
    dry_run = context.request.options.dry_run or options.dry_run
    if dry_run or (plan.update is None and not plan.removes):
        await ensure_current(registry.storage, current)
    if plan.update is not None:
        update = {**plan.update, "metadata": dict(plan.update["metadata"])}
        current = dry_run_result(update) if dry_run else await registry.storage.update(current, update, context)
    if not plan.removes:
        if not dry_run:
            record_pending_deletion(context, current)
        code = 202 if options.orphan_dependents is False else 200
        return Response(code, current, warnings=tuple(context.warnings))
    if not dry_run:
        current = await _remove(registry, context, current, is_marked=plan.update is not None)
    if registry.strategy.returns_deleted:
        return Response(200, current, warnings=tuple(context.warnings))
    return Response(200, status=_success_status(registry.resource, current), warnings=tuple(context.warnings))


async def _remove(registry: Registry, context: RequestContext, current: Stored, *, is_marked: bool) -> Stored:
    """Removes the object from etcd. If this request has just marked it, another one may already have removed it."""
    try:
        removed = await registry.storage.delete(current, context)
    except OutdatedError as error:
        if is_marked and error.actual is None:
            return current
        raise
    registry.strategy.release(removed.object, None)
    record_removal(context, removed)
    return removed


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
    problems = []
    if policy is not None and options.orphan_dependents is not None:
        message = "orphanDependents and deletionPropagation cannot be both set"
        problems.append(invalid_field("propagationPolicy", policy, message))
    if policy is not None and policy not in POLICIES:
        problems.append(not_supported("propagationPolicy", policy, (*POLICIES, "nil")))
    if options.dry_run and any(value != "All" for value in options.dry_run):
        problems.append(not_supported("dryRun", list(options.dry_run), ("All",)))
    if problems:
        raise invalid(DELETE_OPTIONS, "", problems)
    return options
