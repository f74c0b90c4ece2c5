"""`scale`: reads and sets the replica count of any scalable resource.

`kubectl scale` and the HorizontalPodAutoscaler use the same small object, the autoscaling/v1 Scale, for Deployments,
ReplicaSets, StatefulSets and ReplicationControllers, and for custom resources whose CRD enables the subresource.

For server-side apply, the managedFields entries that own the replica count are converted to entries of the Scale and
back. As upstream, the entry of a new manager has no timestamp.

Upstream: ScaleREST in pkg/registry/{apps,core}/KIND/storage, and in pkg/registry/customresource/etcd.go of
k8s.io/apiextensions-apiserver; scalehandler.go in k8s.io/apimachinery/pkg/util/managedfields.
"""

from __future__ import annotations

import msgspec

from kubesim.api.errors import BadRequestError, InternalError, invalid, not_found
from kubesim.api.meta import with_fields
from kubesim.api.patch import apply_json_patch, apply_merge_patch, apply_strategic_merge_patch
from kubesim.api.resources import Resource
from kubesim.api.schema import DecodeError
from kubesim.api.schema.schema import cannot_be_handled
from kubesim.api.selectors import equality_selector, label_selector
from kubesim.api.stored import Object, Stored
from kubesim.api.validation.field import NOT_NEGATIVE
from kubesim.api.validation.field import invalid as invalid_field
from kubesim.api.wire import APPLY_PATCH, JSON_PATCH, MERGE_PATCH, Response
from kubesim.apiserver.access import RequestContext, ScaleView
from kubesim.apiserver.crd.custom_object import CustomStrategy, value_at
from kubesim.apiserver.decoding import check_kind
from kubesim.apiserver.managed_fields.applying import apply
from kubesim.apiserver.managed_fields.entries import Entries, Entry, entry_of, identity_of, sort_entries
from kubesim.apiserver.managed_fields.fieldset import FieldSet, difference, field_set_of
from kubesim.apiserver.managed_fields.tracking import FieldTracker
from kubesim.apiserver.registry.patch import applied_configuration, check_patch_type
from kubesim.apiserver.registry.registry import Registry
from kubesim.apiserver.registry.update import UpdateFunction, before_update, guaranteed_update, replace_with

SCALE = Resource("autoscaling", "v1", "Scale", "scales")
COPIED = ("name", "namespace", "uid", "resourceVersion", "creationTimestamp")


REPLICAS = field_set_of("spec.replicas")


async def get_scale(registry: Registry, context: RequestContext) -> Response:
    """Returns the Scale of an object."""
    stored = await registry.storage.get(registry.key(context))
    if stored is None:
        resource = registry.resource
        group = resource.group or SCALE.group  # For ReplicationControllers, upstream's error names the Scale's group.
        named = msgspec.structs.replace(resource, group=group, plural=f"{resource.plural}/scale")
        raise not_found(resource if resource.custom else named, context.request.name)
    as_scale = _stored_scale(registry, await registry.from_storage(stored))
    if registry.resource.custom and "replicas" not in as_scale.object["spec"]:
        path = _custom_paths(registry)["specReplicasPath"]
        raise InternalError(f'Internal error occurred: the spec replicas field "{path}" does not exist')
    return Response(200, as_scale)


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
    check_patch_type(patch_type)
    if patch_type == APPLY_PATCH:
        applied_configuration(context)
        context.managed_fields_updated = True

    def compute(current: Stored) -> Object:
        scale = scale_of(registry, current)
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
    return {} if replicas is None else {"replicas": replicas}, present


def _custom_paths(registry: Registry) -> Object:
    strategy = registry.strategy
    assert isinstance(strategy, CustomStrategy), "a custom resource has a strategy of its own"
    return strategy.version.scale or {}


def _replicas_path(registry: Registry) -> str:
    """The dotted path of the desired replica count."""
    path: str = _custom_paths(registry)["specReplicasPath"] if registry.resource.custom else "spec.replicas"
    return path.removeprefix(".")


async def _update_replicas(registry: Registry, context: RequestContext, compute_scale: UpdateFunction) -> Response:
    def compute(current: Stored) -> Object:
        scale = _decode_scale(registry, compute_scale(current))
        metadata = scale.get("metadata") or {}
        replicas = (scale.get("spec") or {}).get("replicas", 0)
        if replicas < 0:
            raise invalid(SCALE, context.request.name, [invalid_field("spec.replicas", replicas, NOT_NEGATIVE)])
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


def _decode_scale(registry: Registry, scale: Object) -> Object:
    """Decodes a Scale. Raises BadRequestError if a value has the wrong type."""
    try:
        return registry.decoder.schema.decode(SCALE.api_version, SCALE.kind, scale, "Ignore").object
    except DecodeError as error:
        raise cannot_be_handled(SCALE, error) from None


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
