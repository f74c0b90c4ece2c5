"""The decoder, strategy and registries of custom resources.

A custom resource stays unstructured JSON, and only its metadata is typed. The schema of its version determines which
fields are pruned and which defaults are set. Each served version has a registry with a separate decoder and strategy.
All versions share the storage and the watch cache, and `conversion.py` converts between them.

Left out: upstream prunes the result of an apply only when it is stored, so applying a pruned field again raises the
generation. Except in an apply, it also rejects 3.0 as the replicas of the scale subresource.
The errors for null replicas and for a wrong type in the metadata differ slightly.
Upstream: schemaCoercingDecoder and getOrCreateServingInfoFor in pkg/apiserver/customresource_handler.go and
pkg/registry/customresource in k8s.io/apiextensions-apiserver.
"""

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, Any, ClassVar

from kubesim.api.custom_resources import TERMINATING, is_true, storage_row, storage_version
from kubesim.api.errors import (
    BadRequestError,
    FieldError,
    NotFoundError,
    forbidden,
)
from kubesim.api.go_text import go_text, go_type
from kubesim.api.resources import Resource
from kubesim.api.schema import IGNORE, STRICT, WARN, DecodeError, Node, Schema, is_fine
from kubesim.api.schema.schema import cannot_be_handled
from kubesim.api.stored import Object
from kubesim.api.validation.field import invalid
from kubesim.api.wire import APPLY_PATCH, Request
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.crd.cel_rules import has_rules
from kubesim.apiserver.crd.conversion import Converter
from kubesim.apiserver.crd.extensions import validate_embedded, validate_list_sets_and_maps
from kubesim.apiserver.crd.structural import (
    ABSENT,
    BLOCKING,
    default,
    has_embedded,
    map_embedded,
    properties_of,
    prune,
    validate,
    validate_at,
)
from kubesim.apiserver.crd.version import CustomVersion, versions_of
from kubesim.apiserver.decoding import Decoder, decode_error
from kubesim.apiserver.host import ServerInterface
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.managed_fields.custom_types import custom_type
from kubesim.apiserver.registry.registry import CustomKind, Registry
from kubesim.apiserver.registry.strategy import Strategy, reset_field

if TYPE_CHECKING:
    from kubesim.apiserver.crd.cel_validation import Rules

UNKNOWN_RESOURCE = "the server could not find the requested resource"
TYPED_METADATA = ("v1", "ConfigMap")  # ObjectMeta is the same in all kinds, so any kind provides its type.
INT32_MAX = 2**31 - 1
NOT_CHECKED = (
    "some validation rules were not checked because the object was invalid; "
    "correct the existing errors to complete validation"
)
SERVER_FIELDS = ("metadata", "apiVersion", "kind")


class CustomDecoder(Decoder):
    """Decodes the bodies of one version."""

    def __init__(self, version: CustomVersion, schema: Schema) -> None:
        super().__init__(version.resource, schema)
        self._version = version
        self._has_embedded = has_embedded(version.schema)

    @cached_property
    def node(self) -> Node:
        """The type that field management uses."""
        return custom_type(self._version.schema, self._metadata)

    @cached_property
    def _metadata(self) -> Node:
        metadata = self.schema.look_up(*TYPED_METADATA, "metadata")
        assert metadata is not None, "every kind has metadata"
        return metadata

    def decode(self, body: Any, context: RequestContext) -> Object:
        """Decodes the body of a create request."""
        if not isinstance(body, dict):
            raise BadRequestError(f"the object provided is unrecognized (must be of type {self.resource.kind})")
        self._check_version(body)
        try:
            return self._prune_and_default(body, context)
        except DecodeError as error:
            raise cannot_be_handled(self.resource, error) from None

    def decode_update(self, wanted: Object, old: Object, context: RequestContext) -> Object:
        """Decodes the result of an update or patch."""
        if wanted is not old:
            self._check_version(wanted)
        try:
            return self._prune_and_default(wanted, context)
        except DecodeError as error:
            raise decode_error(self.resource, context.request, wanted, old, error) from None

    def decode_status(self, wanted: Object, old: Object, context: RequestContext) -> Object:
        """Decodes a status update. The strategy reverts changes outside the status later."""
        return self.decode_update(wanted, old, context)

    def decode_stored(self, obj: Object) -> Object:
        """Decodes the metadata of an object from etcd. Conversion prunes and defaults the other fields."""
        if not all(isinstance(obj.get(name), str) for name in ("kind", "apiVersion")):
            raise DecodeError("it has no kind or apiVersion")
        metadata = self.schema.decode(*TYPED_METADATA, {"metadata": obj["metadata"]}, IGNORE).object["metadata"]
        metadata.setdefault("uid", "")
        return {**obj, "metadata": metadata}

    def _check_version(self, body: Object) -> None:
        found = body.get("apiVersion", self.api_version)
        if found != self.api_version:
            message = f"the API version in the data ({found}) does not match the expected API version"
            raise BadRequestError(f"{message} ({self.api_version})")

    def _prune_and_default(self, body: Object, context: RequestContext) -> Object:
        mode = context.request.options.field_validation or WARN
        unknown: list[str] = []
        body = self._with_metadata(body, "", unknown)
        schema = self._version.schema
        if self._has_embedded:
            body = map_embedded(body, schema, "", lambda part, path: self._with_metadata(part, path, unknown))
        # Upstream does not decode the result of an apply: its nulls are validated, and pruned fields are not reported.
        is_applied = context.request.patch_type == APPLY_PATCH
        obj: Object = default(prune(body, schema, unknown, is_resource=True), schema, keep_nulls=is_applied)
        messages = [] if is_applied else [f'unknown field "{path}"' for path in sorted(unknown)]
        messages += context.request.options.duplicate_fields
        if messages and mode == STRICT:
            raise DecodeError(f"strict decoding error: {', '.join(messages)}")
        if mode == WARN:
            context.warnings.extend(messages)
        kind = body.get("kind", self.resource.kind)
        rest = {name: value for name, value in obj.items() if name not in ("kind", "apiVersion")}
        return {"kind": kind, "apiVersion": self.api_version, **rest}

    def _with_metadata(self, body: Object, path: str, unknown: list[str]) -> Object:
        """The resource at `path` with canonical metadata."""
        metadata = body.get("metadata")
        if metadata is None or is_fine(self._metadata, metadata):
            return body
        decoded = self.schema.decode(*TYPED_METADATA, {"metadata": metadata}, WARN)
        fields = [warning.removeprefix('unknown field "').removesuffix('"') for warning in decoded.warnings]
        unknown += [f"{path}.{field}" if path else field for field in fields]
        result = decoded.object["metadata"]
        return body if result is metadata else {**body, "metadata": result}


class CustomStrategy(Strategy):
    """The strategy for one version of a custom resource."""

    allow_unconditional_update: ClassVar[bool] = False
    reset_fields: ClassVar[Mapping[str, tuple[str, ...]]] = {"status": ("metadata",)}

    def __init__(self, version: CustomVersion, *, is_terminating: bool = False) -> None:
        super().__init__(version.resource)
        self.version = version
        self._is_terminating = is_terminating

    @cached_property
    def _rules(self) -> Rules | None:
        if not has_rules(self.version.schema):
            return None
        from kubesim.apiserver.crd.cel_validation import compile_rules  # Loads CEL only when needed.

        return compile_rules(self.version.schema)

    def prepare_for_create(self, obj: Object) -> None:
        """Sets the generation, and removes a status that defaults have added. Fails while the CRD is deleted."""
        if self._is_terminating:
            reason = "create not allowed while custom resource definition is terminating"
            raise forbidden(self.resource, obj["metadata"].get("name", ""), reason)
        if self.has_status:
            obj.pop("status", None)
        obj["metadata"]["generation"] = 1

    def is_new_generation(self, obj: Object, old: Object) -> bool:
        """Whether anything changed outside the metadata (and the status, if it is a subresource)."""
        names = [name for name in (*obj, *old) if name not in SERVER_FIELDS]
        return any(obj.get(name) != old.get(name) for name in names)

    def prepare_for_status_update(self, obj: Object, old: Object) -> None:
        """Reverts all changes outside the status, including labels."""
        for name in (*obj, *old):
            if name not in ("status", "metadata"):
                reset_field(obj, old, name)
        managed = obj["metadata"].get("managedFields")
        obj["metadata"].clear()
        obj["metadata"].update(old["metadata"])
        if managed is not None:
            obj["metadata"]["managedFields"] = managed

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates a new object."""
        return self._validate(obj, ABSENT)

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """Validates an update. Unchanged values are accepted (ratcheting)."""
        return self._validate(obj, old)

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """Reports the rules that unchanged values violate."""
        ratcheted = self._rules.validate(obj, old).ratcheted if self._rules is not None else ()
        return [str(problem) for problem in ratcheted]

    def validate_status_update(self, obj: Object, old: Object) -> list[FieldError]:
        """Validates the status against its schema, and the whole object against the CEL rules."""
        problems = []
        if "status" in obj:
            schema = properties_of(self.version.schema).get("status", {})
            problems = validate_at("status", obj["status"], schema, old.get("status", ABSENT))
        problems += self._validate_scale(obj, "statusReplicasPath", "labelSelectorPath")
        return self._validate_lists_and_rules(obj, old, problems)

    def _validate(self, obj: Object, old: Any) -> list[FieldError]:
        if obj["kind"] != self.resource.kind:
            return [invalid("kind", obj["kind"], f"must be {self.resource.kind}")]
        problems = validate(obj, self.version.schema, "", old)
        problems += self._validate_scale(obj, "specReplicasPath", "statusReplicasPath", "labelSelectorPath")
        problems += validate_embedded(obj, self.version.schema)
        return self._validate_lists_and_rules(obj, old, problems)

    def _validate_lists_and_rules(self, obj: Object, old: Any, problems: list[FieldError]) -> list[FieldError]:
        """Adds to the `problems` found so far, some of which prevent the rules from running."""
        schema = self.version.schema
        if old is ABSENT or not validate_list_sets_and_maps(old, schema):
            problems += validate_list_sets_and_maps(obj, schema)
        if self._rules is not None:
            if any(problem.reason in BLOCKING for problem in problems):
                return [*problems, invalid("<nil>", None, NOT_CHECKED)]
            problems += self._rules.validate(obj, None if old is ABSENT else old).errors
        return problems

    def _validate_scale(self, obj: Object, *names: str) -> list[FieldError]:
        problems = []
        for name in names:
            path = (self.version.scale or {}).get(name)
            if not path or (value := value_at(obj, path)) is None:
                continue
            zero = "" if name == "labelSelectorPath" else 0
            if type(value) is not type(zero):
                found = f"{go_text(value)} is of the type {go_type(value)}"
                problems.append(invalid(path, zero, f"{path} accessor error: {found}, expected {go_type(zero)}"))
            elif type(value) is int and value < 0:
                problems.append(invalid(path, value, "should be a non-negative integer"))
            elif type(value) is int and value > INT32_MAX:
                problems.append(invalid(path, value, f"should be less than or equal to {INT32_MAX}"))
        return problems


def value_at(obj: Object, path: str) -> Any:
    """The value at a simple path such as `.spec.replicas`; None if there is none."""
    value: Any = obj
    for name in path.removeprefix(".").split("."):
        value = value.get(name) if type(value) is dict else None
    return value


def custom_registries(server: ServerInterface, definition: Object) -> Registry | None:
    """Creates all versions' registries. Returns the storage version's, or None if a built-in kind conflicts."""
    row = storage_row(definition)
    known = server.registries.get((row.group, row.plural))
    if known is not None and not known.resource.custom:
        return None
    served: dict[str, Registry] = {}
    spec = definition["spec"]
    kind = CustomKind(served, Converter(server, spec), spec)
    if known is not None and known.custom is not None and known.custom.spec != spec:
        known.cache.terminate_all_watchers()  # They still use the old schemas.

    def registry_for(version: CustomVersion, shares: Registry | None) -> Registry:
        strategy = CustomStrategy(version, is_terminating=is_true(definition, TERMINATING))
        return server.make_registry(strategy, CustomDecoder(version, server.schema), shares, kind)

    shares = known
    for name, version in versions_of(definition).items():
        served[name] = registry_for(version, shares)
        shares = shares or served[name]
    stored = served.get(storage_version(spec))
    if stored is None:  # The storage version itself is not served.
        stored = registry_for(CustomVersion(row, {}), shares)
    stored.storage.resource = stored.cache.resource = row
    return stored


def custom_kind(registry: Registry, resource: Resource) -> Kind:
    """Returns a Kind that prunes and defaults an object after a webhook or policy has mutated it."""
    served = registry.custom.versions.get(resource.version, registry) if registry.custom is not None else registry
    assert isinstance(served.strategy, CustomStrategy), "only custom resources have versions"
    schema = served.strategy.version.schema

    def prune_and_default(obj: Object) -> Object:
        result: Object = default(prune(obj, schema, [], is_resource=True), schema, keep_nulls=True)
        return result

    return Kind(prune_and_default)


def version_of(kind: CustomKind, request: Request) -> Registry:
    """Returns the registry for a request's version. Raises NotFoundError if it is not served."""
    found = kind.versions.get(request.resource.version)
    if found is None or (request.subresource and request.subresource not in found.resource.subresources):
        raise NotFoundError(UNKNOWN_RESOURCE)
    return found
