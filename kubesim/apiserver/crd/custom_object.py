"""What the server does with a custom object: how it is decoded, what is wrong with it, and which registry has it.

Built-in kinds are decoded into types. A custom object stays plain JSON, and only its metadata has a type: the schema of
its version says which fields are unknown and are left out, and which defaults are set. Each served version has a
registry with its own decoder and strategy; all versions share storage and watch cache, since nothing but apiVersion
differs, or a webhook converts (`conversion.py`).

Upstream: schemaCoercingDecoder and getOrCreateServingInfoFor in pkg/apiserver/customresource_handler.go,
pkg/registry/customresource and pkg/apiserver/schema/{listtype,objectmeta} in k8s.io/apiextensions-apiserver.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import cached_property
from typing import TYPE_CHECKING, Any, Literal

import msgspec

from kubesim.api.custom_resources import TERMINATING, is_true, storage_row, storage_version
from kubesim.api.errors import (
    BadRequestError,
    ConflictError,
    FieldError,
    InternalError,
    MethodNotSupportedError,
    NotFoundError,
)
from kubesim.api.resources import Resource
from kubesim.api.schema import IGNORE, STRICT, WARN, DecodeError, Node, Schema, is_fine
from kubesim.api.schema.schema import cannot_be_handled
from kubesim.api.stored import Object, Stored
from kubesim.api.validation.field import duplicate, invalid, required, show
from kubesim.api.validation.metadata import validate_labels
from kubesim.api.wire import APPLY_PATCH, NO_OPTIONS, Request, Response, WatchEvent, WatchStream
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.admission.webhook_call import send_review
from kubesim.apiserver.admission.webhook_errors import CallError
from kubesim.apiserver.crd.cel_validation import has_rules
from kubesim.apiserver.crd.structural import (
    ABSENT,
    BLOCKING,
    EMBEDDED,
    additional_of,
    default,
    properties_of,
    prune,
    validate,
)
from kubesim.apiserver.crd.version import CustomVersion, versions_of
from kubesim.apiserver.decoding import Decoder
from kubesim.apiserver.host import ServerInterface
from kubesim.apiserver.kinds.columns import Kind
from kubesim.apiserver.managed_fields.custom_types import custom_type
from kubesim.apiserver.registry.delete import delete
from kubesim.apiserver.registry.get import list_objects
from kubesim.apiserver.registry.patch import apply_patch
from kubesim.apiserver.registry.registry import CustomKind, Handler, Registry
from kubesim.apiserver.registry.strategy import Strategy, reset_field
from kubesim.apiserver.registry.update import update, update_status
from kubesim.apiserver.registry.watch import watch
from kubesim.apiserver.selection import SelectionPredicate
from kubesim.apiserver.watcher import Matches
from kubesim.etcd.client import EtcdClient

if TYPE_CHECKING:
    from kubesim.apiserver.crd.cel_validation import Rules

UNKNOWN_RESOURCE = "the server could not find the requested resource"
TYPED_METADATA = ("v1", "ConfigMap")  # Metadata has one type in all kinds; this one serves to find it.
INT32_MAX = 2**31 - 1
NOT_CHECKED = (
    "some validation rules were not checked because the object was invalid; "
    "correct the existing errors to complete validation"
)
SERVER_FIELDS = ("metadata", "apiVersion", "kind")
LIST_TYPE = "x-kubernetes-list-type"
MAP_KEYS = "x-kubernetes-list-map-keys"


class CustomDecoder(Decoder):
    """Decodes the bodies of one version."""

    def __init__(self, version: CustomVersion, schema: Schema) -> None:
        super().__init__(version.resource, schema)
        self._version = version

    @cached_property
    def node(self) -> Node:
        """The type by which managedFields are kept."""
        return custom_type(self._version.schema, self._metadata)

    @cached_property
    def _metadata(self) -> Node:
        metadata = self.schema.look_up(*TYPED_METADATA, "metadata")
        assert metadata is not None, "every kind has metadata"
        return metadata

    def decode(self, body: Any, context: RequestContext) -> Object:
        """A new object."""
        if not isinstance(body, dict):
            raise BadRequestError(f"the object provided is unrecognized (must be of type {self.resource.kind})")
        self._check_version(body)
        return self._clean(body, context)

    def decode_update(self, wanted: Object, old: Object, context: RequestContext) -> Object:
        """The wanted object."""
        if wanted is not old and wanted.get("apiVersion") != old.get("apiVersion"):
            self._check_version(wanted)
        return self._clean(wanted, context)

    def decode_status(self, wanted: Object, old: Object, context: RequestContext) -> Object:
        """The wanted object; changes outside the status are reverted later."""
        return self.decode_update(wanted, old, context)

    def _check_version(self, body: Object) -> None:
        found = body.get("apiVersion", self.api_version)
        if found not in (self.api_version, self._version.storage_api_version):
            words = f"the API version in the data ({found}) does not match the expected API version"
            raise BadRequestError(f"{words} ({self.api_version})")

    def _clean(self, body: Object, context: RequestContext) -> Object:
        mode = context.request.options.field_validation or WARN
        unknown: list[str] = []
        body = self._with_metadata(body, mode, unknown)
        schema = self._version.schema
        obj: Object = default(prune(body, schema, unknown, is_resource=True), schema)
        complaints = [f'unknown field "{path}"' for path in sorted(unknown)]
        complaints += context.request.options.duplicate_fields
        if complaints and mode == STRICT:
            raise cannot_be_handled(self.resource, DecodeError(f"strict decoding error: {', '.join(complaints)}"))
        if mode == WARN:
            context.warnings.extend(complaints)
        kind = body.get("kind", self.resource.kind)
        rest = {name: value for name, value in obj.items() if name not in ("kind", "apiVersion")}
        return {"kind": kind, "apiVersion": self._version.storage_api_version, **rest}

    def _with_metadata(self, body: Object, mode: str, unknown: list[str]) -> Object:
        """The body with canonical metadata."""
        metadata = body.get("metadata")
        if metadata is None or is_fine(self._metadata, metadata):
            return body
        try:
            decoded = self.schema.decode(*TYPED_METADATA, {"metadata": metadata}, WARN if mode != IGNORE else IGNORE)
        except DecodeError as error:
            raise cannot_be_handled(self.resource, error) from None
        unknown += [warning.removeprefix('unknown field "').removesuffix('"') for warning in decoded.warnings]
        made = decoded.object["metadata"]
        return body if made is metadata else {**body, "metadata": made}


class CustomStrategy(Strategy):
    """One version of a custom resource."""

    def __init__(self, version: CustomVersion) -> None:
        super().__init__(version.resource)
        self.version = version

    def defaulted(self, stored: Stored) -> Stored | Literal[False]:
        """A stored object with the defaults that it lacks; False if it has all."""
        obj = default(stored.object, self.version.schema)
        return False if obj is stored.object else Stored(stored.revision, obj)

    @cached_property
    def _rules(self) -> Rules | None:
        if not has_rules(self.version.schema):
            return None
        from kubesim.apiserver.crd.cel_validation import compiled_rules  # CEL is loaded by those who use it.

        return compiled_rules(self.version.schema)

    def prepare_for_create(self, obj: Object) -> None:
        """Sets the generation, and removes a status that defaults have added."""
        if self.has_status:
            obj.pop("status", None)
        obj["metadata"]["generation"] = 1

    def is_new_generation(self, obj: Object, old: Object) -> bool:
        """Any change except of metadata (and of the status, if it is a subresource)."""
        names = [name for name in (*obj, *old) if name not in SERVER_FIELDS]
        return any(obj.get(name) != old.get(name) for name in names)

    def prepare_for_status_update(self, obj: Object, old: Object) -> None:
        """Keeps everything but the status, labels included."""
        for name in (*obj, *old):
            if name not in ("status", "metadata"):
                reset_field(obj, old, name)
        managed = obj["metadata"].get("managedFields")
        obj["metadata"].clear()
        obj["metadata"].update(old["metadata"])
        if managed is not None:
            obj["metadata"]["managedFields"] = managed

    def validate(self, obj: Object) -> list[FieldError]:
        """What is wrong with a new object."""
        return self._validate(obj, ABSENT)

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """What is wrong with a change; unchanged values are accepted."""
        return self._validate(obj, old)

    def validate_status_update(self, obj: Object, old: Object) -> list[FieldError]:
        """What is wrong with a new status, checked with the whole schema."""
        return self._validate(obj, old)

    def _validate(self, obj: Object, old: Any) -> list[FieldError]:
        if obj["kind"] != self.resource.kind:
            return [invalid("kind", obj["kind"], f"must be {self.resource.kind}")]
        schema = self.version.schema
        problems = validate(obj, schema, "", old) + self._scale_problems(obj)
        problems += validate_embedded(obj, schema)
        if old is ABSENT or obj != old:
            problems += validate_lists(obj, schema)
        if self._rules is not None:
            if any(problem.reason in BLOCKING for problem in problems):
                return [*problems, invalid("<nil>", None, NOT_CHECKED)]
            problems += self._rules.validate(obj, None if old is ABSENT else old)
        return problems

    def _scale_problems(self, obj: Object) -> list[FieldError]:
        scale = self.version.scale
        if not scale:
            return []
        problems = []
        for name in ("specReplicasPath", "statusReplicasPath"):
            path = scale[name]
            number = value_at(obj, path)
            if type(number) is not int:
                continue
            field = path.removeprefix(".").partition(".")[0]
            if number < 0:
                problems.append(invalid(path, obj[field], "should be a non-negative integer"))
            elif number > INT32_MAX:
                problems.append(invalid(path, obj[field], f"should be less than or equal to {INT32_MAX}"))
        return problems


def validate_lists(obj: Object, schema: Object) -> list[FieldError]:
    """Duplicate items in sets, and duplicate keys in lists that are maps."""
    problems: list[FieldError] = []
    for value, part, path in _parts(obj, schema):
        kind = part.get(LIST_TYPE) if type(value) is list else ""
        if kind == "set":
            problems += _twice(value, path)
        elif kind == "map":
            keys = part.get(MAP_KEYS) or ()
            entries = [{name: item[name] for name in keys if name in item} if type(item) is dict else item
                       for item in value]  # fmt: skip
            problems += _twice(entries, path)
    return problems


def _twice(values: list[Any], path: str) -> list[FieldError]:
    seen: set[str] = set()
    reported: set[str] = set()
    problems = []
    for index, value in enumerate(values):
        text = show(value)
        if text in seen and text not in reported:
            reported.add(text)
            problems.append(duplicate(f"{path}[{index}]", value))
        seen.add(text)
    return problems


def validate_embedded(obj: Object, schema: Object) -> list[FieldError]:
    """What is wrong with apiVersion, kind and metadata of objects inside the object."""
    problems: list[FieldError] = []
    for value, part, path in _parts(obj, schema):
        if type(value) is dict and part.get(EMBEDDED):
            problems += _embedded(value, path)
    return problems


def _embedded(value: Object, path: str) -> list[FieldError]:
    problems = [
        required(f"{path}.{name}", "must not be empty") for name in ("apiVersion", "kind") if not value.get(name)
    ]
    metadata = value.get("metadata")
    if isinstance(metadata, dict) and isinstance(metadata.get("labels"), dict):
        problems += validate_labels(metadata["labels"], f"{path}.metadata.labels")
    return problems


def _parts(value: Any, schema: Object, path: str = "") -> Iterator[tuple[Any, Object, str]]:
    """Every map and list in an object with its schema and its path; outer ones first."""
    yield value, schema, path
    if type(value) is dict:
        properties = properties_of(schema)
        additional = additional_of(schema)
        for name, part in value.items():
            field = properties.get(name, additional)
            if field and type(part) in (dict, list):
                yield from _parts(part, field, f"{path}.{name}" if path else name)
    elif items := schema.get("items"):
        for index, item in enumerate(value):
            if type(item) in (dict, list):
                yield from _parts(item, items, f"{path}[{index}]")


def value_at(obj: Object, path: str) -> Any:
    """The value at a simple path such as `.spec.replicas`; None if there is none."""
    value: Any = obj
    for name in path.removeprefix(".").split("."):
        value = value.get(name) if type(value) is dict else None
    return value


def custom_registries(server: ServerInterface, definition: Object) -> Registry | None:
    """The registry of the storage version, with those of all served versions; None if a built-in kind is in the way."""
    row = storage_row(definition)
    known = server.registries.get((row.group, row.plural))
    if known is not None and not known.resource.custom:
        return None
    served: dict[str, Registry] = {}
    kind = CustomKind(served, converter_of(server, definition), is_true(definition, TERMINATING))
    shares = known
    for name, version in versions_of(definition).items():
        served[name] = _registry(server, version, shares, kind)
        shares = shares or served[name]
    stored = served.get(storage_version(definition["spec"]))
    if stored is None:  # The storage version itself is not served.
        stored = _registry(server, CustomVersion(row, row.api_version, {}), shares, kind)
    stored.storage.resource = stored.cache.resource = row
    return stored


def _registry(server: ServerInterface, version: CustomVersion, shares: Registry | None, kind: CustomKind) -> Registry:
    return server.make_registry(CustomStrategy(version), CustomDecoder(version, server.schema), shares, kind)


def with_defaults(registry: Registry, response: Response) -> Response:
    """An answer as the version shows it now: what was stored before its schema had a default gets that, too."""
    assert isinstance(registry.strategy, CustomStrategy), "only custom resources are read so"
    defaulted = registry.strategy.defaulted
    kind = registry.resource.kind

    def shown(stored: Stored) -> Stored:
        if stored.object["kind"] != kind:
            return stored  # A Scale.
        return stored.derived(defaulted) or stored  # Once for each revision and schema, not at each read.

    stored = response.stored and shown(response.stored)
    return msgspec.structs.replace(response, stored=stored, items=[shown(each) for each in response.items])


def custom_kind(registry: Registry, resource: Resource) -> Kind:
    """How an object is completed that a webhook or a policy has changed: pruned, and with defaults."""
    served = registry.custom.versions.get(resource.version, registry) if registry.custom is not None else registry
    assert isinstance(served.strategy, CustomStrategy), "only custom resources have versions"
    schema = served.strategy.version.schema

    def completed(obj: Object) -> Object:
        made: Object = default(prune(obj, schema, [], is_resource=True), schema)
        return made

    return Kind(completed)


def version_of(kind: CustomKind, request: Request) -> Registry:
    """The registry for the version that a request speaks; NotFoundError if it is not served."""
    found = kind.versions.get(request.resource.version)
    if found is None or (request.subresource and request.subresource not in found.resource.subresources):
        raise NotFoundError(UNKNOWN_RESOURCE)
    if kind.is_terminating and request.verb == "create":
        raise MethodNotSupportedError("create not allowed while custom resource definition is terminating")
    return found


# Conversion of custom objects by a webhook, where a definition says `conversion.strategy: Webhook`.
#
# Objects are stored in one version. For clients of another one the webhook converts: what is sent, to the storage
# version, and what is answered, to the version of the request. Objects that were stored while another version was the
# storage version are converted when they are read.
#
# Upstream: pkg/apiserver/conversion/webhook_converter.go in k8s.io/apiextensions-apiserver. Left out: an object is
# validated, and its fields get their owners, in the storage version only.

WEBHOOK = "Webhook"
GROUP = "apiextensions.k8s.io"
VERSIONS = ("v1", "v1beta1")
TIMEOUT_SECONDS = 30
ATTEMPTS_MAX = 5


def converter_of(server: ServerInterface, definition: Object) -> Converter | None:
    """What converts the objects of a definition; None if only apiVersion differs."""
    conversion = definition["spec"].get("conversion") or {}
    return Converter(server, definition) if conversion.get("strategy") == WEBHOOK else None


def conversion_hook(webhook: Object) -> Object:
    """`spec.conversion.webhook` of a definition in the form of an admission webhook."""
    return {"clientConfig": webhook["clientConfig"], "timeoutSeconds": TIMEOUT_SECONDS}


class Converter:
    """The webhook of one definition."""

    def __init__(self, server: ServerInterface, definition: Object) -> None:
        self._server = server
        webhook: Object = definition["spec"]["conversion"]["webhook"]
        accepted = webhook.get("conversionReviewVersions") or VERSIONS
        self._api_version = f"{GROUP}/{next((one for one in VERSIONS if one in accepted), VERSIONS[0])}"
        self._hook = conversion_hook(webhook)

    async def handle(self, handle: Handler, registry: Registry, context: RequestContext) -> Response:
        """Answers a request in the version that it speaks; `registry` is that of the storage version."""
        request = context.request
        wanted = context.request.resource.api_version
        if request.options.field_selector and request.verb in ("list", "deletecollection"):
            return await self._selected(registry, context)
        if request.verb == "patch" and request.patch_type != APPLY_PATCH:
            response = await self._patch(registry, context)
        else:
            body = request.body
            if request.verb in ("create", "update", "patch") and isinstance(body, dict):
                (body,) = await self.convert([{"apiVersion": wanted, **body}], registry.resource.api_version)
            response = await handle(registry, self._stored_context(registry, context, body))
        stored = response.stored
        if stored is not None:
            (stored,) = await self._shown([stored], wanted)
        return msgspec.structs.replace(response, stored=stored, items=await self._shown(response.items, wanted))

    async def _selected(self, registry: Registry, context: RequestContext) -> Response:
        """Lists or deletes what matches in the version of the request: its fields may be called otherwise there."""
        request = context.request
        matches = SelectionPredicate(request.resource, request.namespace, request.options).matches
        listed = await list_objects(registry, self._stored_context(registry, without_fields(context), None))
        seen = await self._shown(listed.items, request.resource.api_version)
        items = [each for each in seen if matches is None or matches(each.object)]
        for each in items if request.verb == "deletecollection" else ():
            one = msgspec.structs.replace(request, verb="delete", name=each.name, options=NO_OPTIONS)
            one_context = RequestContext(context.sim, one, context.user)
            with suppress(NotFoundError):
                await delete(registry, self._stored_context(registry, one_context, request.body))
        return msgspec.structs.replace(listed, items=items, remaining_item_count=None)

    async def _patch(self, registry: Registry, context: RequestContext) -> Response:
        """Patches the object as the client sees it, and writes the whole."""
        request = context.request
        for attempt in range(1, ATTEMPTS_MAX + 1):
            current = await registry.storage.get(registry.key(context))
            if current is None:
                break
            (seen,) = await self._shown([current], request.resource.api_version)
            made = {"metadata": {}, **apply_patch(registry, seen, request.body, request.patch_type)}
            made["metadata"] = {"resourceVersion": str(current.revision), **made["metadata"]}
            (body,) = await self.convert([made], registry.resource.api_version)
            write = update_status if request.subresource == "status" else update
            try:
                return await write(registry, self._stored_context(registry, context, body))
            except ConflictError:
                if attempt == ATTEMPTS_MAX:
                    raise
        return await update(registry, self._stored_context(registry, context, {}))  # It says that nothing is there.

    def _stored_context(self, registry: Registry, context: RequestContext, body: Any) -> RequestContext:
        request: Request = msgspec.structs.replace(context.request, resource=registry.resource, body=body)
        return RequestContext(context.sim, request, context.user)

    async def _shown(self, stored: Sequence[Stored], wanted: str) -> list[Stored]:
        objects = await self.convert([each.object for each in stored], wanted)
        return [old if old.object is new else Stored(old.revision, new)
                for old, new in zip(stored, objects, strict=True)]  # fmt: skip

    async def convert(self, objects: Sequence[Object], wanted: str) -> list[Object]:
        """The objects in another version; those that are in it already are not sent."""
        others = [obj for obj in objects if obj.get("apiVersion") != wanted]
        if not others:
            return list(objects)
        uid = self._server.sim.chance.uid("conversion")
        request = {"uid": uid, "desiredAPIVersion": wanted, "objects": others}
        review = {"kind": "ConversionReview", "apiVersion": self._api_version, "request": request}
        first = others[0]
        what = f"conversion webhook for {first.get('apiVersion')}, Kind={first.get('kind')} failed"
        server = self._server
        try:
            answer = await send_review(server.sim, server.latest, server.all_latest, self._hook, review)
        except CallError as error:
            raise InternalError(f"{what}: {error.text}") from None
        response = answer.get("response") if isinstance(answer, dict) else None
        if not isinstance(response, dict) or response.get("uid") != uid:
            raise InternalError(f"{what}: the answer is no ConversionReview of this request")
        result = response.get("result") or {}
        if result.get("status") != "Success":
            raise InternalError(f"{what}: {result.get('message', '')}")
        converted = response.get("convertedObjects") or []
        if len(converted) != len(others):
            words = f"webhook returned {len(converted)} objects, expected {len(others)}"
            raise InternalError(f"{what}: {words}")
        made = iter(_with_metadata_of(old, new) for old, new in zip(others, converted, strict=True))
        return [obj if obj.get("apiVersion") == wanted else next(made) for obj in objects]

    async def watch(self, registry: Registry, context: RequestContext, etcd: EtcdClient) -> WatchStream:
        """A watch whose objects are converted, and selected as they are then."""
        request = context.request
        matches = SelectionPredicate(request.resource, request.namespace, request.options).matches
        stream = await watch(registry, self._stored_context(registry, without_fields(context), None), etcd)
        return _ConvertedStream(self, stream, request.resource.api_version, matches)

    async def converted_events(self, events: Sequence[WatchEvent], wanted: str) -> list[WatchEvent]:
        """Events with their objects in another version; a BOOKMARK has none."""
        real = [event for event in events if event.type != "BOOKMARK"]
        shown = iter(await self._shown([event.stored for event in real], wanted))
        return [event if event.type == "BOOKMARK" else WatchEvent(event.type, next(shown)) for event in events]


class _ConvertedStream:
    def __init__(self, converter: Converter, stream: WatchStream, wanted: str, matches: Matches | None) -> None:
        self._converter = converter
        self._stream = stream
        self._wanted = wanted
        self._matches = matches
        self._known: dict[str, None] = {}  # The keys of what has matched.

    async def next(self) -> Sequence[WatchEvent]:
        """The next events."""
        while events := await self._stream.next():
            converted = await self._converter.converted_events(events, self._wanted)
            if shown := [made for event in converted if (made := self._selected(event)) is not None]:
                return shown
        return ()

    def _selected(self, event: WatchEvent) -> WatchEvent | None:
        """What the watcher hears of an event: an object that begins or ceases to match comes or goes."""
        if self._matches is None or event.type == "BOOKMARK":
            return event
        key = event.stored.key
        was_known = key in self._known
        if event.type != "DELETED" and self._matches(event.stored.object):
            self._known[key] = None
            return event if was_known else WatchEvent("ADDED", event.stored)
        self._known.pop(key, None)
        return WatchEvent("DELETED", event.stored) if was_known else None

    def close(self) -> None:
        """Stops watching."""
        self._stream.close()


def without_fields(context: RequestContext) -> RequestContext:
    """The same request for whatever fields; then it cannot be answered in pages."""
    options = msgspec.structs.replace(context.request.options, field_selector="", limit=0)
    return RequestContext(context.sim, msgspec.structs.replace(context.request, options=options), context.user)


def _with_metadata_of(old: Object, new: Object) -> Object:
    """A converted object: of its metadata a webhook may change labels and annotations only."""
    given = new.get("metadata") or {}
    changed = {name: given[name] for name in ("labels", "annotations") if name in given}
    kept = {name: value for name, value in (old.get("metadata") or {}).items() if name not in ("labels", "annotations")}
    return {**new, "metadata": {**kept, **changed}}
