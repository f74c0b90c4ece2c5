"""Builds the AdmissionRequest that policies and webhooks receive.

For the `scale` subresource they receive a Scale, not the workload.

Left out: the default grace period in DeleteOptions, and the managedFields of a Scale or an object that is not stored.
Unlike upstream, mutating admission does not see the client's status in a create, and sees the stored system fields in
an update that omits them. Validating webhooks see a mutated name in the request and the phase of a new PVC, but no
unknown fields of a custom resource. A PUT without a required resourceVersion fails before mutating webhooks run.
Upstream: k8s.io/apiserver/pkg/admission/plugin/{cel/condition.go,webhook/request/admissionreview.go}.
"""

from typing import Any

from kubesim.api.resources import Resource
from kubesim.api.stored import Object
from kubesim.api.wire import Request
from kubesim.apiserver.admission.plugin import CONNECT, CREATE, DELETE, UNSTORED_KINDS, Attributes
from kubesim.apiserver.auth.users import user_info

SCALE = ("autoscaling", "v1", "Scale")
_OPTIONS = {CREATE: "CreateOptions", DELETE: "DeleteOptions"}
_CONNECT_FIELDS = ("stdin", "stdout", "stderr", "tty", "container", "command")
_DELETE_FIELDS = ("gracePeriodSeconds", "preconditions", "orphanDependents", "propagationPolicy", "dryRun")


def admission_request(attributes: Attributes, resource: Resource) -> Object:
    """Returns an AdmissionRequest without `uid`, for a rule that matches this version of the resource."""
    request = attributes.context.request
    versions = attributes.context.versions
    requested = request.resource if versions is None else versions.requested
    options = _options(attributes)
    result: Object = {
        "kind": _group_version_kind(attributes, resource),
        "resource": _group_version_resource(resource),
        "subResource": request.subresource,
        "requestKind": _group_version_kind(attributes, requested),
        "requestResource": _group_version_resource(requested),
        "requestSubResource": request.subresource,
        "name": "" if request.verb == "deletecollection" else attributes.name,
        "namespace": attributes.namespace,
        "operation": attributes.operation,
        "userInfo": user_info(attributes.context.user),
        "dryRun": bool(options.get("dryRun")),
        "options": None if attributes.operation == CONNECT else options,
    }
    version = {} if versions is None else {"apiVersion": resource.api_version}
    for name, obj in (("object", attributes.new), ("oldObject", attributes.old)):
        result[name] = None if obj is None else request_view(attributes, {**obj, **version})
    return {name: value for name, value in result.items() if value != ""}


def _group_version_kind(attributes: Attributes, resource: Resource) -> Object:
    subresource = attributes.context.request.subresource
    kind = UNSTORED_KINDS.get(subresource, (resource.group, resource.version, resource.kind))
    if subresource == "scale":
        kind = SCALE
    elif attributes.operation == CONNECT:
        kind = (resource.group, resource.version, options_kind(resource, subresource))
    return dict(zip(("group", "version", "kind"), kind, strict=True))


def _group_version_resource(resource: Resource) -> Object:
    return {"group": resource.group, "version": resource.version, "resource": resource.plural}


async def webhook_request(attributes: Attributes, resource: Resource) -> Object:
    """Like `admission_request`, but also calls the conversion webhook of a custom resource."""
    request = admission_request(attributes, resource)
    if not resource.custom or attributes.context.scale is not None:
        return request
    for name, obj in (("object", attributes.new), ("oldObject", attributes.old)):
        if obj is not None:
            request[name] = await in_version(attributes, obj, resource.api_version)
    return request


async def in_version(attributes: Attributes, obj: Object, api_version: str) -> Object:
    """Converts the object of a request for a custom resource. Any other object is returned as it is."""
    versions = attributes.context.versions
    if versions is None or obj.get("apiVersion") == api_version:
        return obj
    return (await versions.convert([obj], api_version))[0]


def connect_options(request: Request) -> Object:
    """The object of a CONNECT operation, such as PodExecOptions. It lacks the headers and body of a proxied request."""
    body = request.body or {}
    options = {name: body[name] for name in _CONNECT_FIELDS if body.get(name)}
    if path := body.get("path"):
        options["path"] = path.partition("?")[0]
    kind = options_kind(request.resource, request.subresource)
    return {"kind": kind, "apiVersion": request.resource.api_version, **options}


def options_kind(resource: Resource, subresource: str) -> str:
    """The options kind of a connect subresource, such as PodExecOptions."""
    name = "PortForward" if subresource == "portforward" else subresource.title()
    return f"{resource.kind}{name}Options"


def _options(attributes: Attributes) -> Object:
    """The options of the operation. Those of a PATCH become CreateOptions or UpdateOptions."""
    request = attributes.context.request
    options = request.options
    kind = _OPTIONS.get(attributes.operation, "UpdateOptions")
    result: dict[str, Any] = {"kind": kind, "apiVersion": "meta.k8s.io/v1"}
    if attributes.is_deletion and request.body:
        result.update({name: request.body[name] for name in _DELETE_FIELDS if request.body.get(name) is not None})
    if options.dry_run:
        result["dryRun"] = ["All"]
    if options.field_manager:
        result["fieldManager"] = options.field_manager
    if options.field_validation:
        result["fieldValidation"] = options.field_validation
    return result


def request_view(attributes: Attributes, obj: Object) -> Object:
    """Returns an object as the request addresses it: a Scale for the `scale` subresource."""
    if unstored := UNSTORED_KINDS.get(attributes.context.request.subresource):  # Clients may omit these fields.
        group, version, kind = unstored
        metadata = {**(obj.get("metadata") or {}), "namespace": attributes.namespace}
        return {**obj, "kind": kind, "apiVersion": f"{group}/{version}".removeprefix("/"), "metadata": metadata}
    scale = attributes.context.scale
    return obj if scale is None else scale.to_scale(obj)
