"""Handles an update (PUT), and provides the retry loop that patches and subresources also use.

`guaranteed_update` computes the new object from the latest known revision, and writes it only if that revision is still
current. Otherwise it recomputes the object from the newer revision. If the client sent a resourceVersion, the
recomputation fails with a 409 Conflict instead: that is optimistic concurrency.

Unchanged fields are not validated again, and an update that changes nothing is not written.

Left out: the second attempt without managedFields for an object that is too large for etcd; validation of an
APIService's generateName.
Upstream: Store.Update in k8s.io/apiserver/pkg/registry/generic/registry, rest.BeforeUpdate.
"""

from collections.abc import Callable
from typing import Any

import msgspec

from kubesim.api.errors import AlreadyExistsError, ApiError, FieldError, conflict, invalid, not_found
from kubesim.api.resources import Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.validation.field import invalid as invalid_field
from kubesim.api.validation.metadata import finalizer_warnings, validate_metadata_update
from kubesim.api.wire import Response
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.admission.webhooks import WebhooksNeededError
from kubesim.apiserver.decoding import print_empty_fields
from kubesim.apiserver.managed_fields.entries import equal_ignoring_timestamps
from kubesim.apiserver.omissions.finding import omission_warnings
from kubesim.apiserver.omissions.probes import probe_warnings
from kubesim.apiserver.registry.create import create
from kubesim.apiserver.registry.delete_status import record_pending_deletion, record_removal
from kubesim.apiserver.registry.object_meta import check_name, dedup_owner_references, ensure_namespace_matches_request
from kubesim.apiserver.registry.registry import Handler, Registry, dry_run_result
from kubesim.apiserver.storage import OutdatedError, Storage, at_revision

# Of N concurrent writers, the last needs N attempts. Upstream retries until the request times out.
ATTEMPTS_MAX = 1000
SET_BY_SERVER = ("resourceVersion", "generation", "creationTimestamp", "selfLink")
# The kinds whose update also applies their own name rule to generateName.
REVALIDATED_KINDS = frozenset(
    ("ConfigMap", "EndpointSlice", "Ingress", "Job", "LimitRange", "Namespace", "Node", "PersistentVolume",
     "PersistentVolumeClaim", "Pod", "Secret", "ServiceAccount", "StorageClass", "ControllerRevision", "CSINode",
     "CSIStorageCapacity", "IngressClass", "IPAddress", "ResourceClaim", "ResourceClaimTemplate", "RuntimeClass",
     "VolumeAttachment", "VolumeAttributesClass", "Endpoints", "FlowSchema",
     "PriorityLevelConfiguration", "MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding",
     "ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding", "StorageVersionMigration")
)  # fmt: skip

# Computes the requested object from the current one.
UpdateFunction = Callable[[Stored], Object]
# Takes the requested and the old object, runs admission and validation, and returns the object to store.
BeforeUpdate = Callable[[Registry, RequestContext, Object, Object], Object]


async def update(registry: Registry, context: RequestContext) -> Response:
    """Handles a PUT of the main resource."""
    body = request_object(registry, context)
    create_missing = _create_on_update if registry.strategy.allow_create_on_update else None
    return await guaranteed_update(registry, context, replace_with(body), before_update, create_missing)


async def _create_on_update(registry: Registry, context: RequestContext) -> Response:
    if uid := context.request.body["metadata"].get("uid"):
        raise precondition_error(registry, context, "UID", uid, "")
    return await create(registry, context)


async def update_status(registry: Registry, context: RequestContext) -> Response:
    """PUT to `/status`: replaces only the status."""
    return await guaranteed_update(
        registry, context, replace_with(request_object(registry, context)), before_status_update
    )


def replace_with(body: Object) -> UpdateFunction:
    """Returns an update function that ignores the current object, as a PUT does."""
    return lambda _current: body


async def guaranteed_update(
    registry: Registry,
    context: RequestContext,
    compute: UpdateFunction,
    finish: BeforeUpdate,
    create_missing: Handler | None = None,
) -> Response:
    """Reads the object, changes it and writes it. Retries if another writer changed the object first.

    If the object does not exist, `create_missing` handles the request.
    """
    storage = registry.storage
    key = registry.key(context)
    cached = storage.latest.get(key)  # Reading from memory saves a request to etcd, but the object may be stale.
    current = cached if cached is not None else await storage.get(key)
    for _ in range(ATTEMPTS_MAX):
        try:
            if current is None:
                return await _handle_missing(registry, context, create_missing)
            obj = await _try_update(registry, context, current, compute, finish)
            stored = await _write(registry, context, current, obj)
            omitted = (*omission_warnings(context, obj, current.object), *probe_warnings(context, obj, current.object))
            return Response(200, stored, warnings=(*context.warnings, *omitted))
        except OutdatedError as error:
            current = error.actual  # Another writer was first, so retry with its revision.
        except ApiError:
            # The error may be due to a stale cached object. Report it only if etcd has the same revision.
            if cached is None or (current := await storage.get(key)) is cached:
                raise
        cached = None  # From now on, `current` comes from etcd.
    raise conflict(registry.resource, context.request.name)


async def _try_update(
    registry: Registry, context: RequestContext, current: Stored, compute: UpdateFunction, finish: BeforeUpdate
) -> Object:
    """Returns the object that replaces `current`, after admission and validation. Converts a custom resource."""
    old = current if registry.custom is None else await registry.from_storage(current)
    try:
        obj = finish(registry, context, compute(old), old.object)
    except WebhooksNeededError as needed:
        obj = await _retry_with_webhook_results(needed, registry, context, compute, finish, old)
    await registry.admission.reserve(context, obj, old.object)
    return obj if registry.custom is None else await registry.custom.converter.to_storage(obj)


async def _handle_missing(registry: Registry, context: RequestContext, create_missing: Handler | None) -> Response:
    """Creates the object, or reports 404. Raises OutdatedError if another writer created it first."""
    if create_missing is None:
        raise not_found(registry.resource, context.request.name)
    try:
        return await create_missing(registry, context)
    except AlreadyExistsError:
        actual = await registry.storage.get(registry.key(context))
        if actual is None:
            raise
        raise OutdatedError(actual) from None


async def _retry_with_webhook_results(
    needed: WebhooksNeededError,
    registry: Registry,
    context: RequestContext,
    compute: UpdateFunction,
    finish: BeforeUpdate,
    current: Stored,
) -> Object:
    """Calls the mutating webhooks and recomputes the update, until all their results are available."""
    while True:
        await needed.fetch()
        try:
            return finish(registry, context, compute(current), current.object)
        except WebhooksNeededError as again:
            needed = again


async def _write(registry: Registry, context: RequestContext, current: Stored, obj: Object) -> Stored:
    strategy = registry.strategy
    storage = registry.storage
    if context.request.options.dry_run:
        await ensure_current(storage, current)
        if _is_unchanged(obj, current.object):
            return current
        strategy.allocate(obj, current.object, dry_run=True)
        strategy.release(obj, current.object)
        return dry_run_result(obj, current.revision)
    if strategy.should_delete_during_update(obj, current.object):
        stored = await storage.delete(current, context)
        strategy.release(current.object, None)
        record_removal(context, stored)
        return at_revision(Stored(current.revision, obj), stored.revision)
    if _is_unchanged(obj, current.object):
        await ensure_current(storage, current)
        return current
    if strategy.uses_pools:
        stored = await _update_with_pools(registry, context, current, obj)
    else:
        stored = await storage.update(current, obj, context)
    if "deletionTimestamp" in obj["metadata"]:
        record_pending_deletion(context, stored)
    return stored


def _is_unchanged(obj: Object, old: Object) -> bool:
    return obj == old or equal_ignoring_timestamps(obj, old)


async def ensure_current(storage: Storage, cached: Stored) -> None:
    """Raises OutdatedError if etcd has another revision. A request that writes nothing has no transaction to fail."""
    actual = await storage.get(cached.key)
    if actual is None or actual.revision != cached.revision:
        raise OutdatedError(actual)


async def _update_with_pools(registry: Registry, context: RequestContext, current: Stored, obj: Object) -> Stored:
    strategy = registry.strategy
    strategy.allocate(obj, current.object)
    try:
        stored = await registry.storage.update(current, obj, context)
    except BaseException:
        strategy.release(obj, current.object)
        raise
    strategy.release(current.object, obj)
    return stored


def before_update(registry: Registry, context: RequestContext, requested: Object, old: Object) -> Object:
    """Returns the object to store after a PUT or PATCH of the main resource."""
    strategy = registry.strategy
    decoded = registry.decoder.decode_update(requested, old, context)

    def prepare(obj: Object, old: Object) -> None:
        strategy.begin_write(obj, old, dry_run=bool(context.request.options.dry_run))
        strategy.prepare_for_update(obj, old)

    validate = strategy.validate_update
    obj = admit_and_validate(registry, context, decoded, old, prepare, validate)
    context.warnings.extend(strategy.warnings_on_update(obj, old))
    if registry.resource.custom:
        context.warnings.extend(finalizer_warnings(obj["metadata"], old["metadata"]))
    return obj


def before_status_update(registry: Registry, context: RequestContext, requested: Object, old: Object) -> Object:
    """Returns the object to store after a PUT or PATCH of `/status`."""
    strategy = registry.strategy
    decoded = registry.decoder.decode_status(requested, old, context)
    if not context.request.is_from_built_in:
        strategy.default_client_status(decoded, old)
    prepare = strategy.prepare_for_status_update
    validate = strategy.validate_status_update
    return admit_and_validate(registry, context, decoded, old, prepare, validate)


def admit_and_validate(
    registry: Registry,
    context: RequestContext,
    decoded: Object,
    old: Object,
    prepare: Callable[[Object, Object], None],
    validate: Callable[[Object, Object], list[FieldError]],
) -> Object:
    """Runs mutating admission, `prepare`, `validate` and validating admission. Returns the object to store."""
    same_metadata = decoded.get("metadata") is old["metadata"]
    obj = _prepare_metadata(registry, context, decoded, old)
    if not context.managed_fields_updated:
        registry.tracker.track_update(context, obj, old, same_metadata=same_metadata)
    metadata = obj["metadata"]
    obj = registry.admission.mutate(context, obj, old)
    if obj["metadata"] is not metadata and obj["metadata"] != metadata:
        same_metadata = False
        _restore_system_fields(obj["metadata"], old["metadata"])
    dedup_owner_references(obj["metadata"], context, after_admission=True)
    prepare(obj, old)
    if problems := validate(obj, old):
        problems = print_empty_fields(problems, obj, context, lambda candidate: validate(candidate, old))
    if not context.request.is_from_built_in:
        problems = problems + registry.strategy.validate_client_write(context.request, obj, old)
    if not same_metadata or problems:
        problems = _validate_metadata(registry, obj["metadata"], old["metadata"]) + problems
    if problems:
        raise invalid(registry.resource, context.request.name, problems)
    registry.admission.validate(context, obj, old)
    return obj


def _validate_metadata(registry: Registry, metadata: Object, old: Object) -> list[FieldError]:
    strategy = registry.strategy
    name_rule = strategy.validate_name if registry.resource.kind in REVALIDATED_KINDS else None
    return validate_metadata_update(metadata, old, name_rule, strict_finalizers=strategy.strict_finalizers)


def request_object(registry: Registry, context: RequestContext) -> Object:
    """Returns the body of a PUT, after checking that its name and namespace match the URL."""
    request = context.request
    body: Object = request.body
    metadata: Any = body.get("metadata") if isinstance(request.body, dict) else None
    name = metadata.get("name") if isinstance(metadata, dict) else None
    if name != request.name or metadata.get("namespace", request.namespace) != request.namespace:
        decoded = dict(registry.decoder.decode(body, context).get("metadata") or {})  # Its errors take precedence.
        ensure_namespace_matches_request(registry.resource, decoded, request.namespace)
        check_name(decoded, request.name)
    return body


def _prepare_metadata(registry: Registry, context: RequestContext, obj: Object, old: Object) -> Object:
    """Copies the new object's metadata, checks its identity and resourceVersion, and restores the system fields."""
    if "kind" not in obj or "apiVersion" not in obj:
        obj["kind"] = registry.resource.kind
        obj["apiVersion"] = registry.resource.api_version
    old_metadata = old["metadata"]
    given: Object | None = obj.get("metadata")
    metadata = obj["metadata"] = dict(given or {})
    if given is old_metadata:
        return obj
    request = context.request
    ensure_namespace_matches_request(registry.resource, metadata, request.namespace)
    check_name(metadata, request.name)
    uid = metadata.setdefault("uid", old_metadata["uid"])
    if request.verb == "update":
        if uid != old_metadata["uid"]:  # In a patch, another UID is not a precondition but a validation error.
            raise precondition_error(registry, context, "UID", uid, old_metadata["uid"])
        dedup_owner_references(metadata, context, after_admission=False)
    _check_resource_version(registry.resource, registry.strategy.allow_unconditional_update, metadata, old_metadata)
    _restore_system_fields(metadata, old_metadata)
    return obj


def _restore_system_fields(metadata: Object, old_metadata: Object) -> None:
    for name in SET_BY_SERVER:
        if name in old_metadata:
            metadata[name] = old_metadata[name]
        else:
            metadata.pop(name, None)
    if "deletionTimestamp" in old_metadata:
        metadata["deletionTimestamp"] = old_metadata["deletionTimestamp"]
        if "deletionGracePeriodSeconds" in old_metadata:
            metadata.setdefault("deletionGracePeriodSeconds", old_metadata["deletionGracePeriodSeconds"])


def _check_resource_version(
    resource: Resource, allow_unconditional: bool, metadata: Object, old_metadata: Object
) -> None:
    version = metadata.get("resourceVersion") or "0"
    if version == old_metadata["resourceVersion"]:
        return
    if not (version.isascii() and version.isdigit()):
        raise ApiError(f'strconv.ParseUint: parsing "{version}": invalid syntax')
    name = old_metadata["name"]
    if version == "0":
        if allow_unconditional:
            return
        problem = invalid_field("metadata.resourceVersion", 0, "must be specified for an update")
        raise invalid(msgspec.structs.replace(resource, kind=resource.plural), name, [problem])
    raise conflict(resource, name)


def precondition_error(registry: Registry, context: RequestContext, field: str, given: str, actual: str) -> ApiError:
    """The storage layer's error for a request whose UID or ResourceVersion is not that of the stored object."""
    key = registry.storage.prefix + registry.key(context)
    if context.request.options.dry_run:  # Upstream checks a dry run before it adds etcd's prefix.
        key = key.removeprefix("/registry")
    return conflict(
        registry.resource,
        context.request.name,
        f"StorageError: invalid object, Code: 4, Key: {key}, ResourceVersion: 0, AdditionalErrorMsg: "
        f"Precondition failed: {field} in precondition: {given}, {field} in object meta: {actual}",
    )
