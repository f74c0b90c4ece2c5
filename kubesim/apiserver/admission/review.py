"""Builds the AdmissionRequest that policies and webhooks receive.

For the `scale` subresource they receive a Scale, not the workload.

Upstream: k8s.io/apiserver/pkg/admission/plugin/{cel/condition.go,webhook/request/admissionreview.go}.
"""

from __future__ import annotations

from typing import Any

from kubesim.api.resources import NAMESPACES, Resource
from kubesim.api.stored import Object
from kubesim.api.wire import Request
from kubesim.apiserver.admission.plugin import CONNECT, CREATE, DELETE, UNSTORED_KINDS, Attributes
from kubesim.apiserver.auth.users import user_info

SCALE = ("autoscaling", "v1", "Scale")
_OPTIONS = {CREATE: "CreateOptions", DELETE: "DeleteOptions"}
_CONNECT_FIELDS = ("stdin", "stdout", "stderr", "tty", "container", "command")
_COPIED = ("name", "namespace", "uid", "resourceVersion", "creationTimestamp")


def admission_request(attributes: Attributes, uid: str = "") -> Object:
    """Returns an AdmissionRequest without `object` and `oldObject`."""
    request = attributes.context.request
    resource = attributes.context.request.resource
    subresource = request.subresource
    kind = SCALE if subresource == "scale" else (resource.group, resource.version, resource.kind)
    kind = UNSTORED_KINDS.get(subresource, kind)
    if attributes.operation == CONNECT:
        kind = (resource.group, resource.version, options_kind(resource, subresource))
    kinds = dict(zip(("group", "version", "kind"), kind, strict=True))
    resources = {"group": resource.group, "version": resource.version, "resource": resource.plural}
    result: Object = {"uid": uid, "kind": kinds, "resource": resources}
    if subresource:
        result["subResource"] = subresource
    result.update(requestKind=kinds, requestResource=resources)
    if subresource:
        result["requestSubResource"] = subresource
    if name := attributes.name:
        result["name"] = name
    if namespace := _namespace(attributes):
        result["namespace"] = namespace
    result["operation"] = attributes.operation
    result["userInfo"] = user_info(attributes.context.user)
    result["dryRun"] = bool(request.options.dry_run)
    result["options"] = None if attributes.operation == CONNECT else _options(attributes)
    return result


async def webhook_request(attributes: Attributes, resource: Resource, uid: str) -> Object:
    """Returns the complete AdmissionRequest for a webhook that receives this version of the resource."""
    request = admission_request(attributes, uid)
    for name, obj in (("object", attributes.new), ("oldObject", attributes.old)):
        request[name] = request_view(attributes, obj and await in_version(attributes, obj, resource.api_version))
    if (versions := attributes.context.versions) is not None:
        request["resource"] = {**request["resource"], "version": resource.version}
        request["requestResource"] = {**request["resource"], "version": versions.requested.version}
        if attributes.context.request.subresource != "scale":
            request["kind"] = {**request["kind"], "version": resource.version}
            request["requestKind"] = {**request["kind"], "version": versions.requested.version}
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


def _namespace(attributes: Attributes) -> str:
    """The request's namespace. For a Namespace object, that is its name."""
    request = attributes.context.request
    return attributes.name if request.resource == NAMESPACES else request.namespace


def _options(attributes: Attributes) -> Object:
    options = attributes.context.request.options
    verb = attributes.context.request.verb
    kind = "PatchOptions" if verb == "patch" else _OPTIONS.get(attributes.operation, "UpdateOptions")
    result: dict[str, Any] = {"kind": kind, "apiVersion": "meta.k8s.io/v1"}
    if options.dry_run:
        result["dryRun"] = ["All"]
    if options.field_manager:
        result["fieldManager"] = options.field_manager
    if options.field_validation:
        result["fieldValidation"] = options.field_validation
    return result


def request_view(attributes: Attributes, obj: Object | None) -> Object | None:
    """Returns an object as the request addresses it: a Scale for the `scale` subresource."""
    if obj is None or attributes.context.request.subresource != "scale":
        return obj
    metadata = {name: obj["metadata"][name] for name in _COPIED if name in obj["metadata"]}
    replicas = (obj.get("spec") or {}).get("replicas", 1)
    status = {"replicas": (obj.get("status") or {}).get("replicas", 0)}
    api_version = f"{SCALE[0]}/{SCALE[1]}"
    kind = SCALE[2]
    return {
        "kind": kind,
        "apiVersion": api_version,
        "metadata": metadata,
        "spec": {"replicas": replicas},
        "status": status,
    }
