"""Decodes a request body into an object and applies its defaults.

An unknown field is dropped with a warning or rejected, depending on `fieldValidation`. A value of the wrong type is
rejected. Fields that an update does not change are not checked again.

The real decoder first decodes the kind that the body names and then converts it to the internal type of the URL's kind,
which is why its errors mention Go packages.

Left out: the apiVersion "/v1", "Kind" in upper case, and the details of the error for a body that is not an object.
Upstream: k8s.io/apimachinery/pkg/{runtime/serializer,conversion}, k8s.io/apiserver/pkg/endpoints/handlers.
"""

from collections.abc import Callable, Sequence
from functools import cached_property
from typing import Any

from kubesim.api import json_codec
from kubesim.api.errors import ApiError, BadRequestError, FieldError, invalid
from kubesim.api.go_text import json_type
from kubesim.api.patch import go_text
from kubesim.api.patch.strategic_merge_patch import consumed_patch
from kubesim.api.resources import BY_KIND, Resource
from kubesim.api.schema import IGNORE, WARN, DecodeError, Node, Schema
from kubesim.api.schema.empty_fields import with_empty_fields
from kubesim.api.schema.node import LEFT_OUT
from kubesim.api.schema.quick import is_fine
from kubesim.api.schema.schema import cannot_be_handled
from kubesim.api.schema.zero_values import with_zero_values
from kubesim.api.stored import Object
from kubesim.api.validation.field import invalid as invalid_field
from kubesim.api.wire import STRATEGIC_MERGE_PATCH, Request
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.defaulting import (
    Default,
)

NO_KIND = Resource("", "", "", "")
SCHEME = "pkg/api/legacyscheme/scheme.go:30"
SHOWN_BYTES_MAX = 30
BETA_EVICTION = "policy/v1beta1"  # The eviction subresource still accepts this version.
# The packages of internal types, if they differ from the name of the group.
PACKAGES = {"": "core", "events.k8s.io": "core"}
# The API server cannot start with a stored object that lacks these fields of its spec.
REQUIRED_IN_STORAGE = {"CustomResourceDefinition": ("group", "names", "scope", "versions"), "APIService": ("version",)}


class Decoder:
    """Decodes the bodies of one resource."""

    def __init__(self, resource: Resource, schema: Schema, default: Default | None = None) -> None:
        self.resource = resource
        self.schema = schema
        self.default = default
        self.api_version = resource.api_version

    @cached_property
    def node(self) -> Node | None:
        """The type of the kind, None if it has no schema."""
        return self.schema.node(self.resource)

    def decode(self, body: Any, context: RequestContext) -> Object:
        """Decodes and defaults the body of a create. The result is a shallow copy that the caller may modify."""
        if not isinstance(body, dict):
            raise BadRequestError(f"the object provided is unrecognized (must be of type {self.resource.kind})")
        check_kind(self.resource, body, self.api_version)
        obj = self.complete(body, context, self._set_defaults)
        if "status" in body:
            self._complete_status(obj, context)
        return obj

    def complete(self, body: Object, context: RequestContext, default: Default | None) -> Object:
        """Checks the fields of a body against the schema and applies `default`."""
        try:
            checked = self._check_fields(body, context)
        except DecodeError as error:
            raise cannot_be_handled(self.resource, error) from None
        obj: Object = {"kind": self.resource.kind, "apiVersion": self.api_version, "metadata": {}, **checked}
        return _order_fields(default(obj)) if default is not None else obj

    def decode_update(self, wanted: Object, old: Object, context: RequestContext) -> Object:
        """Decodes and defaults the top-level fields that differ from `old`. The result is a shallow copy."""
        obj = dict(wanted)
        changed = [name for name, value in wanted.items() if old.get(name, LEFT_OUT) is not value]
        if changed or context.request.options.duplicate_fields:
            self._decode_fields(obj, changed, old, context)
        if changed not in ([], ["metadata"]) or len(obj) < len(old) or _has_lost_labels(obj, old):
            obj.setdefault("metadata", {})
            obj = dict(self._set_defaults(obj, old))
        return obj

    def decode_status(self, wanted: Object, old: Object, context: RequestContext) -> Object:
        """Like `decode_update`, but without defaulting, since a status update ignores the spec."""
        obj = dict(wanted)
        changed = [name for name, value in wanted.items() if old.get(name, LEFT_OUT) is not value]
        if changed or context.request.options.duplicate_fields:
            self._decode_fields(obj, changed, old, context)
            self._complete_status(obj, context)
        if obj.get("status") is None and self.node is not None and not self.resource.custom:
            obj["status"] = with_zero_values(self.node.fields["status"], {})
        return obj

    def decode_stored(self, obj: Object) -> Object:
        """Decodes an object from etcd, and defaults it if it was written by hand (without a UID)."""
        kind = self.resource.kind
        if obj.setdefault("kind", kind) != kind:
            raise DecodeError(f"its kind is not {kind}")
        obj.setdefault("apiVersion", self.api_version)
        decoded = self.schema.decode(self.api_version, kind, obj, IGNORE).object
        for name in REQUIRED_IN_STORAGE.get(kind, ()):
            if name not in decoded.get("spec", ()):
                raise DecodeError(f"it has no spec.{name}")
        if obj["metadata"].get("uid"):
            return obj
        decoded["metadata"]["uid"] = ""
        return self._set_defaults(decoded)

    def _complete_status(self, obj: Object, context: RequestContext) -> None:
        """Adds the zero values to a status that came over HTTP, or that has a condition without a type or a status.

        Built-in components write complete ones, and read those two fields of every condition.
        """
        status = obj.get("status")
        if self.node is None or status is None:
            return
        if context.request.options.over_http or any(
            "type" not in condition or "status" not in condition for condition in status.get("conditions") or ()
        ):
            obj["status"] = with_zero_values(self.node.fields["status"], status)

    def _set_defaults(self, obj: Object, old: Object | None = None) -> Object:
        """Sets defaults and Go's zero values. Defaults come first, because they leave few zero values to add."""
        if self.default is not None:
            obj = self.default(obj)
        completed = obj if self.node is None else with_zero_values(self.node, obj, old)
        return completed if completed is obj or self.default is None else self.default(completed)

    def _decode_fields(self, obj: Object, names: Sequence[str], old: Object, context: RequestContext) -> None:
        """Decodes the named fields in place. Only fields that fail the quick check go through the full decoder."""
        node = self.node
        if node is None:
            return  # A kind without a schema accepts any field.
        fields = node.fields
        suspect: Object = {}
        for name in names:
            field = fields.get(name)
            if field is None or not is_fine(field, obj[name], old.get(name)):
                suspect[name] = obj[name]
        if "kind" in names or "apiVersion" in names:
            check_kind(self.resource, obj, self.api_version)
        if suspect or context.request.options.duplicate_fields:
            try:
                checked = self._check_fields(suspect, context)
            except DecodeError as error:
                raise decode_error(self.resource, context.request, obj, old, error) from None
            for name in suspect:
                if name in checked:
                    obj[name] = checked[name]
                else:
                    del obj[name]

    def _check_fields(self, obj: Object, context: RequestContext) -> Object:
        options = context.request.options
        mode = options.field_validation or WARN
        duplicates = options.duplicate_fields
        if self.node is None or (not duplicates and is_fine(self.node, obj)):
            return obj
        decode = self.schema.convert if context.request.patch_type == STRATEGIC_MERGE_PATCH else self.schema.decode
        decoded = decode(self.api_version, self.resource.kind, obj, mode, duplicates)
        context.warnings.extend(decoded.warnings)
        context.empty_fields += decoded.empty_fields
        return decoded.object


def _has_lost_labels(obj: Object, old: Object) -> bool:
    """Whether an update removes all labels. Some kinds then default them from their Pod template."""
    return "labels" in old.get("metadata", ()) and not obj["metadata"].get("labels")


def decode_unstored(resource: Resource, request: Request) -> tuple[Object, tuple[str, ...]]:
    """Decodes a body that is never stored, such as an Eviction or a review. Also returns the warnings."""
    if not isinstance(request.body, dict):
        raise BadRequestError(f"the object provided is unrecognized (must be of type {resource.kind})")
    is_beta_eviction = resource.kind == "Eviction" and request.body.get("apiVersion") == BETA_EVICTION
    check_kind(resource, request.body, BETA_EVICTION if is_beta_eviction else resource.api_version)
    options = request.options
    mode = options.field_validation or WARN
    try:
        decoded = Schema.load().decode(*resource.gvk, request.body, mode, options.duplicate_fields)
    except DecodeError as error:
        raise cannot_be_handled(resource, error) from None
    return decoded.object, decoded.warnings


def print_empty_fields(
    problems: list[FieldError], obj: Object, context: RequestContext, validate: Callable[[Object], list[FieldError]]
) -> list[FieldError]:
    """Returns the validation errors of `obj` with the empty lists and maps of the request in the printed values."""
    if not context.empty_fields:
        return problems
    repeated = validate(with_empty_fields(obj, context.empty_fields))
    is_same = [(each.reason, each.field) for each in repeated] == [(each.reason, each.field) for each in problems]
    return repeated if is_same else problems


def decode_error(resource: Resource, request: Request, wanted: Object, old: Object, error: DecodeError) -> ApiError:
    """The error for an update or patch that does not decode. For a patch, it quotes the patch or its result."""
    if request.verb != "patch":
        return cannot_be_handled(resource, error)
    if request.patch_type == STRATEGIC_MERGE_PATCH:
        value = go_text(consumed_patch(old, request.body, Schema.load().node(resource)))
    else:
        value = json_codec.dumps(wanted, sort_keys=True).decode()
    return invalid(NO_KIND, "", [invalid_field("patch", value, str(error))])


def unrecognized_object(kind: str, reason: str, body: bytes) -> BadRequestError:
    """The error for a body whose kind cannot be determined. It quotes the start of the body."""
    start = body[:SHOWN_BYTES_MAX]
    summary = start.decode(errors="replace") if body.startswith(b"{") else start.hex()
    more = " ..." if len(body) > SHOWN_BYTES_MAX else ""
    return BadRequestError(f"the object provided is unrecognized (must be of type {kind}): {reason} ({summary}{more})")


def _order_fields(obj: Object) -> Object:
    """A copy with its fields in the usual order: kind, apiVersion, metadata first."""
    ordered = {"kind": obj["kind"], "apiVersion": obj["apiVersion"], "metadata": obj.get("metadata"), **obj}
    if "status" in obj:
        ordered["status"] = ordered.pop("status")
    return ordered


def check_kind(resource: Resource, body: Object, expected: str) -> None:
    """Raises BadRequestError if the body's kind is not the resource's, or its apiVersion is not `expected`."""
    kind = resource.kind if body.get("kind") in (None, "") else body["kind"]
    api_version = expected if body.get("apiVersion") in (None, "") else body["apiVersion"]
    if (kind, api_version) == (resource.kind, expected):
        return
    for name, value in (("apiVersion", api_version), ("kind", kind)):
        if not isinstance(value, str):
            what = f"json: cannot unmarshal {json_type(value)} into Go struct field .{name} of type string"
            raise BadRequestError(f"couldn't get version/kind; json parse error: {what}")
    found = BY_KIND.get((api_version, kind))
    if found is not None and found.kind == resource.kind:
        message = f"the API version in the data ({api_version}) does not match the expected API version"
        raise BadRequestError(f"{message} ({expected})")
    version = str(api_version).rpartition("/")[2]
    reason = _conversion_error(found, kind, api_version, resource)
    raise BadRequestError(f'{kind} in version "{version}" cannot be handled as a {resource.kind}: {reason}')


def _conversion_error(found: Resource | None, kind: str, api_version: str, resource: Resource) -> str:
    """Explains why the body's kind cannot be converted to the URL's kind."""
    if found is None:
        return f'no kind "{kind}" is registered for version "{api_version}" in scheme "{SCHEME}"'
    package = PACKAGES.get(resource.group, resource.group.partition(".")[0])
    return f"converting ({found.version}.{found.kind}) to ({package}.{resource.kind}): unknown conversion"
