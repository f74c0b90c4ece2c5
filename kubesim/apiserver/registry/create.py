"""Handles a create (POST).

The steps are: decoding and defaulting, mutating admission, system fields (UID, creation timestamp, generated name), the
strategy's `prepare_for_create`, validation, allocation of ClusterIPs and NodePorts, validating admission (quota last),
and the write to etcd. The write fails if the name is taken; a generated name is then generated again.

Left out: a client's `metadata.generation`, which upstream keeps for kinds that do not use it; repeating the other steps
when a name is generated again.
Upstream: Store.Create in k8s.io/apiserver/pkg/registry/generic/registry, rest.BeforeCreate.
"""

import re
from typing import Any

import msgspec

from kubesim.api.errors import AlreadyExistsError, ApiError, FieldError, already_exists, invalid
from kubesim.api.resources import Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.validation.metadata import finalizer_warnings, validate_metadata
from kubesim.api.wire import Response
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.decoding import print_empty_fields
from kubesim.apiserver.explanation import Explanation, Rejection
from kubesim.apiserver.omissions.finding import omission_warnings
from kubesim.apiserver.omissions.probes import probe_warnings
from kubesim.apiserver.registry.object_meta import dedup_owner_references, ensure_namespace_matches_request
from kubesim.apiserver.registry.registry import Registry, dry_run_result
from kubesim.apiserver.storage import OutdatedError
from kubesim.sim import Effect, Rule

REVISION = re.compile("[0-9]*[1-9][0-9]*")
GENERATE_ATTEMPTS_MAX = 8
GENERATED_PREFIX_LENGTH_MAX = 58  # The 63 characters of a DNS label, minus the five of the suffix.
# Metadata that only the server sets; values from the client are dropped.
SYSTEM_FIELDS = (
    "uid",
    "creationTimestamp",
    "deletionTimestamp",
    "deletionGracePeriodSeconds",
    "generation",
    "selfLink",
)


async def create(registry: Registry, context: RequestContext) -> Response:
    """Creates an object from the request body."""
    obj = _decode(registry, context, context.request.body)
    dedup_owner_references(obj["metadata"], context, after_admission=False)
    if "managedFields" in obj["metadata"]:  # As in a restored backup. Invalid entries are removed.
        registry.tracker.track_update(context, obj, {"metadata": {}})
    if "managedFields" not in obj["metadata"]:
        registry.tracker.track_create(context, obj)
    return await create_decoded(registry, context, obj)


async def create_applied(registry: Registry, context: RequestContext, applied: Object) -> Response:
    """Creates an object from the result of a server-side apply, keeping its managedFields."""
    entries = applied["metadata"].get("managedFields")
    obj = _decode(registry, context, applied)
    if entries:
        obj["metadata"]["managedFields"] = entries
    return await create_decoded(registry, context, obj)


async def create_decoded(registry: Registry, context: RequestContext, obj: Object) -> Response:
    """Runs admission and validation on a decoded object, and stores it."""
    request = context.request
    obj = await _run_mutating_admission(registry, context, obj)

    generated = _fill_system_fields(registry.resource.kind, context, obj)
    dry_run = bool(request.options.dry_run)
    registry.strategy.begin_write(obj, None, dry_run=dry_run)
    registry.strategy.prepare_for_create(obj)
    _validate(registry, context, obj)
    context.warnings.extend(registry.strategy.warnings_on_create(obj))
    if registry.resource.custom:
        context.warnings.extend(finalizer_warnings(obj["metadata"], {}))
    registry.strategy.canonicalize(obj)

    if request.verb != "create":  # An update or an apply of an object that does not exist.
        registry.peers.authorize(context.user, msgspec.structs.replace(request, verb="create"))
    registry.strategy.allocate(obj, None, dry_run=dry_run)
    try:
        registry.admission.validate(context, obj, None)
        await registry.admission.reserve(context, obj, None)  # Validating webhooks, then ResourceQuota.
        if "resourceVersion" in obj["metadata"] and not dry_run:  # Upstream checks this last, in its storage layer.
            raise ApiError("resourceVersion should not be set on objects to be created")
        if registry.custom is not None:
            obj = await registry.custom.converter.to_storage(obj)
        warnings = (*context.warnings, *omission_warnings(context, obj, None), *probe_warnings(context, obj, None))
        if dry_run:
            stored = await _dry_run(registry, obj, is_name_generated=generated)
        else:
            stored = await _write(registry, context, obj, attempts=GENERATE_ATTEMPTS_MAX if generated else 1)
    except BaseException:  # Also on cancellation, or the allocated ClusterIP would leak.
        registry.strategy.release(obj, None)
        raise
    return Response(201, stored, warnings=warnings)


async def _run_mutating_admission(registry: Registry, context: RequestContext, obj: Object) -> Object:
    """Runs the mutating plugins and then the mutating webhooks, and returns the resulting object."""
    metadata = obj["metadata"]
    try:
        obj = registry.admission.mutate(context, obj, None)
    except ApiError:
        # Plugins read from caches, which may lack a namespace or ServiceAccount that another server just created.
        await registry.catch_up()
        obj = await registry.admission.mutate_again(context, obj)
    obj = await registry.admission.call_mutating_webhooks(context, obj, None)
    if obj["metadata"] is not metadata:
        ensure_namespace_matches_request(registry.resource, obj["metadata"], context.request.namespace)
    dedup_owner_references(obj["metadata"], context, after_admission=True)
    return obj


async def _write(registry: Registry, context: RequestContext, obj: Object, *, attempts: int) -> Stored:
    """Writes the object to etcd. If its name is taken and attempts remain, generates another name."""
    while True:
        try:
            return await registry.storage.create(obj, context)
        except OutdatedError as error:
            attempts -= 1
            if not attempts:
                raise _already_exists_error(registry.resource, obj, error.actual) from None
            obj["metadata"]["name"] = _generate_name(registry.resource.kind, context, obj["metadata"])


async def _dry_run(registry: Registry, obj: Object, *, is_name_generated: bool) -> Stored:
    """Returns what `_write` would, but stores nothing and releases what was allocated."""
    result = dry_run_result(obj)
    if not is_name_generated and (existing := await registry.storage.get(result.key)) is not None:
        raise _already_exists_error(registry.resource, obj, existing)
    registry.strategy.release(obj, None)
    return result


def _decode(registry: Registry, context: RequestContext, body: Any) -> Object:
    """Decodes and defaults the body. The object and its metadata are copies that later steps may modify."""
    request = context.request
    resource = registry.resource
    strategy = registry.strategy
    if strategy.has_status and not strategy.accepts_status and isinstance(body, dict) and "status" in body:
        if body["status"]:  # The status is dropped, but its unknown fields and wrong types are reported.
            body = registry.decoder.decode(body, context)
        body = {name: value for name, value in body.items() if name != "status"}
    obj = registry.decoder.decode(body, context)
    metadata = obj["metadata"] = dict(obj.get("metadata") or {})
    # Upstream ignores a resourceVersion that is not a number, and that of an update or an apply.
    if request.verb != "create" or not REVISION.fullmatch(str(metadata.get("resourceVersion"))):
        metadata.pop("resourceVersion", None)
    ensure_namespace_matches_request(resource, metadata, request.namespace)
    for name in SYSTEM_FIELDS:
        metadata.pop(name, None)
    return obj


def _fill_system_fields(kind: str, context: RequestContext, obj: Object) -> bool:
    """Sets the UID, the creation timestamp and any generated name. Returns whether the name was generated."""
    metadata = obj["metadata"]
    generated = not metadata.get("name") and bool(metadata.get("generateName"))
    if generated:
        metadata["name"] = _generate_name(kind, context, metadata)
    metadata["uid"] = context.sim.chance.uid(f"{kind}/{metadata.get('namespace', '')}/{metadata.get('name', '')}")
    metadata["creationTimestamp"] = context.sim.clock.timestamp()
    return generated


def _generate_name(kind: str, context: RequestContext, metadata: Object) -> str:
    prefix = metadata["generateName"][:GENERATED_PREFIX_LENGTH_MAX]
    return context.sim.chance.generated_name(kind, metadata.get("namespace", ""), prefix)


def _validate(registry: Registry, context: RequestContext, obj: Object) -> None:
    resource = registry.resource
    strategy = registry.strategy
    metadata = obj["metadata"]
    problems = validate_metadata(
        metadata, strategy.name_rule(obj), namespaced=resource.namespaced, strict_finalizers=strategy.strict_finalizers
    )

    def validate(candidate: Object) -> list[FieldError]:
        return strategy.validate(candidate) + strategy.validate_create(candidate)

    if found := validate(obj):
        found = print_empty_fields(found, obj, context, validate)
        problems = problems + found if strategy.validates_metadata else found
    if not context.request.is_from_built_in:
        problems = problems + strategy.validate_client_write(context.request, obj, None)
    if problems:
        error = invalid(resource, metadata.get("name", ""), problems)
        context.rejection = Rejection(error, Explanation(INVALID(problem=str(problems[0]))), obj)
        raise error


def _already_exists_error(resource: Resource, obj: Object, existing: Stored | None) -> ApiError:
    error = already_exists(resource, obj["metadata"]["name"])
    message = error.message
    details = dict(error.details or {})
    if obj["metadata"].get("generateName"):
        message += ", the server was not able to generate a unique name for the object"
        details["retryAfterSeconds"] = 1
    if existing is not None and existing.object["metadata"].get("deletionTimestamp"):
        message = f"object is being deleted: {message}"
    return AlreadyExistsError(message, details)


INVALID = Rule(
    "admission.invalid",
    Effect.REFUSES,
    brief="rejected by validation",
    text="The API server rejected a request to {verb} {target}, because the object was invalid: {problem}.",
    remedy="Fix that field. Validation runs after mutating admission, so the value can also come from a LimitRange or "
    "a webhook.",
)
