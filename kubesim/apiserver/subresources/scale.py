"""`scale`: reads and sets the replica count of any scalable resource.

`kubectl scale` and the HorizontalPodAutoscaler use the same small object, the autoscaling/v1 Scale, for Deployments,
ReplicaSets, StatefulSets and ReplicationControllers, and for custom resources whose CRD enables the subresource.

For server-side apply, the managedFields entries that own the replica count are converted to entries of the Scale and
back. As upstream, the entry of a new manager has no timestamp.

Left out: upstream leaves the replica count without an owner after an update to 0, which a Scale omits.
It also records no owner if the replica count had none before.
Upstream: ScaleREST in pkg/registry/{apps,core}/KIND/storage, and in pkg/registry/customresource/etcd.go of
k8s.io/apiextensions-apiserver; scalehandler.go in k8s.io/apimachinery/pkg/util/managedfields.
"""

import msgspec

from kubesim.api.errors import BadRequestError, InternalError, conflict, invalid, not_found
from kubesim.api.meta import with_fields
from kubesim.api.patch import apply_json_patch, apply_merge_patch, apply_strategic_merge_patch
from kubesim.api.resources import Resource
from kubesim.api.selectors import equality_selector, label_selector
from kubesim.api.stored import Object, Stored
from kubesim.api.validation.field import NOT_NEGATIVE
from kubesim.api.validation.field import invalid as invalid_field
from kubesim.api.validation.metadata import dns_subdomain, validate_metadata
from kubesim.api.wire import APPLY_PATCH, JSON_PATCH, MERGE_PATCH, Response
from kubesim.apiserver.access import RequestContext, ScaleView
from kubesim.apiserver.crd.custom_object import CustomStrategy, value_at
from kubesim.apiserver.decoding import Decoder, check_kind
from kubesim.apiserver.managed_fields.applying import apply
from kubesim.apiserver.managed_fields.entries import Entries, Entry, entry_of, identity_of, sort_entries
from kubesim.apiserver.managed_fields.fieldset import FieldSet, difference, field_set_of
from kubesim.apiserver.managed_fields.tracking import FieldTracker
from kubesim.apiserver.registry.object_meta import check_name, ensure_namespace_matches_request
from kubesim.apiserver.registry.patch import applied_configuration, check_patch_type
from kubesim.apiserver.registry.registry import Registry
from kubesim.apiserver.registry.update import (
    UpdateFunction,
    before_update,
    guaranteed_update,
    precondition_error,
    replace_with,
)

SCALE = Resource("autoscaling", "v1", "Scale", "scales")
COPIED = ("name", "namespace", "uid", "resourceVersion", "creationTimestamp")
UNSET_REPLICAS = -(1 << 31)  # What a patch starts from if a custom resource has no replica count.
REPLICAS = field_set_of("spec.replicas")


async def get_scale(registry: Registry, context: RequestContext) -> Response:
    """Returns the Scale of an object."""
    stored = await registry.storage.get(registry.key(context))
    if stored is None:
        raise not_found(registry.resource, context.request.name)
    stored = await registry.from_storage(stored)
    if path := _missing_replicas_path(registry, stored):
        raise InternalError(f'Internal error occurred: the spec replicas field "{path}" does not exist')
    return Response(200, _stored_scale(registry, stored))


async def update_scale(registry: Registry, context: RequestContext) -> Response:
    """Handles a PUT of the Scale."""
    body = context.request.body
    if not isinstance(body, dict):
        raise BadRequestError("the object provided is unrecognized (must be of type Scale)")
    check_kind(SCALE, body, SCALE.api_version)
    return await _update_replicas(registry, context, replace_with(body))


async def patch_scale(registry: Registry, context: RequestContext) -> Response:
    """Handles a PATCH of the Scale."""
    body = context.request.body
    patch_type = context.request.patch_type
    check_patch_type(patch_type, custom=registry.resource.custom)
    if patch_type == APPLY_PATCH:
        applied_configuration(context)
        context.managed_fields_updated = True

    def compute(current: Stored) -> Object:
        scale = scale_of(registry, current)
        if _missing_replicas_path(registry, current):
            scale["spec"] = {"replicas": UNSET_REPLICAS}
        if patch_type == APPLY_PATCH:
            where = _replicas_path(registry)
            return apply_scale(registry.tracker, scale_type(registry), context, current.object, scale, where)
        if patch_type == JSON_PATCH:
            return apply_json_patch(scale, body)
        if patch_type == MERGE_PATCH:
            return apply_merge_patch(scale, body)
        return apply_strategic_merge_patch(scale, body, registry.decoder.schema, SCALE.gvk)

    return await _update_replicas(registry, context, compute)


def scale_of(registry: Registry, stored: Stored) -> Object:
    """Converts an object to its Scale."""
    obj = stored.object
    spec, status = _custom_spec_and_status(registry, obj) if registry.resource.custom else _spec_and_status(obj)
    return {
        "kind": SCALE.kind,
        "apiVersion": SCALE.api_version,
        "metadata": {name: obj["metadata"][name] for name in COPIED if name in obj["metadata"]},
        "spec": spec,
        "status": status,
    }


def _spec_and_status(obj: Object) -> tuple[Object, Object]:
    spec = obj.get("spec") or {}
    status = obj.get("status") or {}
    wanted = {"replicas": replicas} if (replicas := spec.get("replicas", 1)) else {}
    present: Object = {"replicas": status.get("replicas", 0)}
    if selector := _selector_text(spec.get("selector")):
        present["selector"] = selector
    return wanted, present


def _custom_spec_and_status(registry: Registry, obj: Object) -> tuple[Object, Object]:
    paths = _custom_paths(registry)
    replicas = value_at(obj, paths["specReplicasPath"])
    present: Object = {"replicas": value_at(obj, paths["statusReplicasPath"]) or 0}
    if (where := paths.get("labelSelectorPath")) and (selector := value_at(obj, where)):
        present["selector"] = selector
    return {"replicas": replicas} if replicas else {}, present


def _custom_paths(registry: Registry) -> Object:
    strategy = registry.strategy
    assert isinstance(strategy, CustomStrategy), "a custom resource has a strategy of its own"
    return strategy.version.scale or {}


def _replicas_path(registry: Registry) -> str:
    """The dotted path of the desired replica count."""
    path: str = _custom_paths(registry)["specReplicasPath"] if registry.resource.custom else "spec.replicas"
    return path.removeprefix(".")


def _missing_replicas_path(registry: Registry, stored: Stored) -> str:
    """Returns the specReplicasPath of a custom resource that has no value there, and otherwise an empty string."""
    if not registry.resource.custom:
        return ""
    path: str = _custom_paths(registry)["specReplicasPath"]
    return path if value_at(stored.object, path) is None else ""


async def _update_replicas(registry: Registry, context: RequestContext, compute_scale: UpdateFunction) -> Response:
    def compute(current: Stored) -> Object:
        scale = Decoder(SCALE, registry.decoder.schema).decode_update(compute_scale(current), {}, context)
        metadata = dict(scale.get("metadata") or {})
        replicas = (scale.get("spec") or {}).get("replicas", 0)
        _validate_scale(registry, context, current, metadata, replicas)
        *parents, last = _replicas_path(registry).split(".")
        wanted = with_fields(current.object, {last: replicas}, *parents)
        # A resourceVersion in the Scale is a precondition on the scaled object.
        if registry.resource.custom and not metadata.get("resourceVersion"):
            metadata = {**metadata, "resourceVersion": current.metadata.resource_version}
        return with_fields(wanted, metadata_for_parent(context, metadata), "metadata")

    context.scale = ScaleView(lambda obj: scale_of(registry, Stored(0, obj)), _replicas_path(registry))
    response = await guaranteed_update(registry, context, compute, before_update)
    assert response.stored is not None, "an update returns the object"
    return Response(
        200, _stored_scale(registry, await registry.from_storage(response.stored)), warnings=response.warnings
    )


def _validate_scale(
    registry: Registry, context: RequestContext, current: Stored, metadata: Object, replicas: int
) -> None:
    """Raises ApiError unless a Scale belongs to `current` and is valid."""
    request = context.request
    resource = registry.resource
    ensure_namespace_matches_request(resource, metadata, request.namespace)
    check_name(metadata, request.name)
    uid = metadata.get("uid", current.uid)
    if uid != current.uid and request.verb == "update":
        raise precondition_error(registry, context, "UID", uid, current.uid)
    if resource.custom:  # Its strategy validates the replica count.
        if replicas == UNSET_REPLICAS:
            raise BadRequestError(f'the spec replicas field ".{_replicas_path(registry)}" cannot be empty')
        return
    problems = validate_metadata(metadata, dns_subdomain, namespaced=True)
    if replicas < 0:
        problems.append(invalid_field("spec.replicas", replicas, NOT_NEGATIVE))
    if problems:
        raise invalid(SCALE, request.name, problems)
    if uid != current.uid:
        why = f"Precondition failed: UID in precondition: {uid}, UID in object meta: {current.uid}"
        raise conflict(msgspec.structs.replace(resource, plural=f"{resource.plural}/scale"), request.name, why)


def scale_type(registry: Registry) -> FieldTracker:
    """Returns a field tracker for Scale objects, for server-side apply."""
    return FieldTracker(SCALE, lambda: registry.decoder.schema.node(SCALE), registry.resource.api_version)


def metadata_for_parent(context: RequestContext, metadata: Object) -> Object:
    """Returns the Scale's metadata to copy to its object: resourceVersion, and managedFields after an apply."""
    names = ("resourceVersion", "managedFields") if context.managed_fields_updated else ("resourceVersion",)
    return {name: metadata.get(name) for name in names}


def _stored_scale(registry: Registry, stored: Stored) -> Stored:
    return Stored(stored.revision, scale_of(registry, stored))


def _selector_text(selector: Object | None) -> str:
    if not selector:
        return ""
    if "matchLabels" in selector or "matchExpressions" in selector:
        return str(label_selector(selector))
    return str(equality_selector(selector))


def apply_scale(
    tracker: FieldTracker, scale_type: FieldTracker, context: RequestContext, live: Object, scale: Object, path: str
) -> Object:
    """Applies the request's configuration to a Scale. The result has the managedFields for the scaled object.

    `live` is that object, `scale` its Scale, and `path` the dotted path of its replica count. `tracker` and
    `scale_type` are their field trackers.
    """
    config = context.request.body
    entries: Entries = live["metadata"].get("managedFields") or []
    as_scale = [
        entry_of(identity_of(entry), entry["apiVersion"], REPLICAS, entry.get("time", ""))
        for entry in entries
        if not difference(field_set_of(path), entry["fieldsV1"])
    ]
    applied = apply(scale_type, context, with_fields(scale, {"managedFields": as_scale}, "metadata"), config)
    after: Entries = applied["metadata"].get("managedFields") or []
    mapped = _to_parent_entries(entries, after, tracker, field_set_of(path))
    return with_fields(applied, {"managedFields": mapped or None}, "metadata")


def _to_parent_entries(entries: Entries, of_scale: Entries, tracker: FieldTracker, replicas_field: FieldSet) -> Entries:
    """Returns the object's managedFields, with the owners of the replica count taken from the Scale."""
    owning = {_key(entry) for entry in of_scale}
    result: Entries = []
    kept_keys = set()
    for entry in entries:
        fields: FieldSet = entry["fieldsV1"]
        kept = fields if _key(entry) in owning else difference(fields, replicas_field)
        if kept:
            kept_keys.add(_key(entry))
            result.append(entry if kept is fields else {**entry, "fieldsV1": tracker.intern(kept)})
    version = tracker.resource.api_version
    for entry in of_scale:
        if _key(entry) not in kept_keys:
            result.append(entry_of(identity_of(entry), version, replicas_field))
    return sort_entries(result)


def _key(entry: Entry) -> tuple[str, str, str]:
    return entry.get("manager", ""), entry["operation"], entry.get("subresource", "")
