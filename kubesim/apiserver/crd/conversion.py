"""Converts custom resources between the version of a request and the storage version.

A request is handled entirely in its own version. On every read, an object is pruned and defaulted with the current
schema of the version that it was stored in, and then converted. A write converts it to the storage version. Both
directions drop the fields that the target version lacks. The strategy None changes only apiVersion, and the strategy
Webhook calls a webhook.

Left out: the conversion of managedFields, and the validation of labels and annotations that a webhook changes.

Upstream: pkg/apiserver/conversion and crdConversionRESTOptionsGetter in k8s.io/apiextensions-apiserver.
"""

from collections.abc import Sequence
from contextlib import suppress
from typing import Any, Literal

import msgspec

from kubesim.api.custom_resources import storage_version
from kubesim.api.errors import (
    InternalError,
    NotFoundError,
)
from kubesim.api.resources import Resource
from kubesim.api.selection import Matches, SelectionPredicate
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import Request, Response, WatchEvent, WatchStream
from kubesim.apiserver.access import CustomVersions, RequestContext
from kubesim.apiserver.admission.webhook_call import send_review
from kubesim.apiserver.admission.webhook_errors import CallError
from kubesim.apiserver.crd.structural import default, prune
from kubesim.apiserver.crd.version import SCHEMALESS, schema_of
from kubesim.apiserver.host import ServerInterface
from kubesim.apiserver.managed_fields.applying import gvk_text
from kubesim.apiserver.registry.delete import delete
from kubesim.apiserver.registry.get import EXACT, list_objects, parse_resource_version
from kubesim.apiserver.registry.registry import CustomKind, Handler, Registry
from kubesim.apiserver.registry.watch import watch
from kubesim.etcd.client import EtcdClient

WEBHOOK = "Webhook"
GROUP = "apiextensions.k8s.io"
VERSIONS = ("v1", "v1beta1")
TIMEOUT_SECONDS = 30


def served_versions(custom: CustomKind, requested: Resource) -> CustomVersions | None:
    """What admission needs to see a request in another version; None if the CRD has only one."""
    if not requested.stored_as:
        return None
    served = [registry.resource for registry in custom.versions.values()]
    return CustomVersions(requested, served, custom.converter.convert)


def conversion_hook(webhook: Object) -> Object:
    """`spec.conversion.webhook` of a definition in the form of an admission webhook."""
    return {"clientConfig": webhook["clientConfig"], "timeoutSeconds": TIMEOUT_SECONDS}


class Converter:
    """Reads and writes the objects of one CRD in any of its versions."""

    def __init__(self, server: ServerInterface, spec: Object) -> None:
        self._server = server
        self._storage_version = f"{spec['group']}/{storage_version(spec)}"
        self._schemas = {f"{spec['group']}/{version['name']}": schema_of(version) for version in spec["versions"]}
        self._webhook: Object = {}
        if (spec.get("conversion") or {}).get("strategy") == WEBHOOK:
            self._webhook = spec["conversion"]["webhook"]

    async def from_storage(self, stored: Sequence[Stored], api_version: str) -> list[Stored]:
        """Returns stored objects as a client of that version sees them."""
        decoded = [each.derived(self._decode) or each for each in stored]  # Once per revision, not at each read.
        objects = await self.convert([each.object for each in decoded], api_version)
        return [
            old if old.object is new else Stored(old.revision, self._prune(new))
            for old, new in zip(decoded, objects, strict=True)
        ]

    async def to_storage(self, obj: Object) -> Object:
        """Returns an object in the storage version."""
        (converted,) = await self.convert([obj], self._storage_version)
        return obj if converted is obj else self._prune(converted)

    def _decode(self, stored: Stored) -> Stored | Literal[False]:
        """Prunes and defaults a stored object, since the schema may have changed. False if that changes nothing."""
        obj = default(self._prune(stored.object), self._schemas.get(stored.object["apiVersion"], SCHEMALESS))
        return False if obj is stored.object else Stored(stored.revision, obj)

    def _prune(self, obj: Object) -> Object:
        pruned: Object = prune(obj, self._schemas.get(obj["apiVersion"], SCHEMALESS), [], is_resource=True)
        return pruned

    async def handle(self, handle: Handler, registry: Registry, context: RequestContext) -> Response:
        """Handles a request, and converts the response to the version of `registry`."""
        request = context.request
        if request.verb in ("list", "deletecollection") and self._selects_converted_fields(registry, request):
            return await self._handle_selection(registry, context)
        response = await handle(registry, context)
        if request.subresource == "scale":  # A Scale is the same in every version.
            return response
        stored = response.stored and await registry.from_storage(response.stored)
        items = await self.from_storage(response.items, registry.resource.api_version)
        return msgspec.structs.replace(response, stored=stored, items=items)

    def _selects_converted_fields(self, registry: Registry, request: Request) -> bool:
        """Whether the field selector applies only after conversion, because the webhook can rename its fields."""
        selector = request.options.field_selector
        return bool(self._webhook) and any(field in selector for field in registry.resource.selectable_fields)

    async def _handle_selection(self, registry: Registry, context: RequestContext) -> Response:
        """Lists or deletes the objects that match after conversion."""
        request = context.request
        matches = SelectionPredicate(registry.resource, request.namespace, request.options).matches
        listed = await list_objects(registry, without_field_selector(context))
        seen = await self.from_storage(listed.items, registry.resource.api_version)
        items = [each for each in seen if matches is None or matches(each.object)]
        for each in items if request.verb == "deletecollection" else ():
            with suppress(NotFoundError):
                await delete(registry, _with_request(context, verb="delete", name=each.name, namespace=each.namespace))
        return msgspec.structs.replace(listed, items=items, remaining_item_count=None)

    async def watch(self, registry: Registry, context: RequestContext, etcd: EtcdClient) -> WatchStream:
        """Starts a watch in the version of `registry`."""
        request = context.request
        options = request.options
        api_version = registry.resource.api_version
        if not self._selects_converted_fields(registry, request):
            return _ConvertedStream(self, await watch(registry, context, etcd), api_version)
        known: Sequence[Stored] = ()
        if parse_resource_version(options.resource_version) and not options.send_initial_events:
            at_start = msgspec.structs.replace(options, resource_version_match=EXACT, send_initial_events=None)
            known = (await self._handle_selection(registry, _with_request(context, options=at_start))).items
        matches = SelectionPredicate(registry.resource, request.namespace, options).matches
        stream = await watch(registry, without_field_selector(context), etcd)
        return _ConvertedStream(self, stream, api_version, matches, known)

    async def convert(self, objects: Sequence[Object], api_version: str) -> list[Object]:
        """Converts objects to another version. Those already in that version are not sent to the webhook."""
        others = [obj for obj in objects if obj.get("apiVersion") != api_version]
        if others and self._webhook:
            converted = iter(await self._call_webhook(others, api_version))
        else:
            converted = iter([{**obj, "apiVersion": api_version} for obj in others])
        return [obj if obj.get("apiVersion") == api_version else next(converted) for obj in objects]

    async def _call_webhook(self, objects: list[Object], api_version: str) -> list[Object]:
        server = self._server
        version = next(name for name in self._webhook["conversionReviewVersions"] if name in VERSIONS)
        request = {"uid": server.sim.chance.uid("conversion"), "desiredAPIVersion": api_version, "objects": objects}
        review = {"kind": "ConversionReview", "apiVersion": f"{GROUP}/{version}", "request": request}
        subject = f"conversion webhook for {gvk_text(objects[0])}"
        hook = conversion_hook(self._webhook)
        try:
            answer = await send_review(server.sim, server.latest, server.all_latest, hook, review)
        except CallError as error:
            raise InternalError(f"{subject} failed: {error.text}") from None
        if problem := _validate_response(review, _as_object(answer)):
            raise InternalError(f"{subject} failed: {problem}")
        converted = _as_object(answer)["response"].get("convertedObjects") or []
        if len(converted) != len(objects):
            raise InternalError(f"{subject} returned {len(converted)} objects, expected {len(objects)}")
        for index, (old, new) in enumerate(zip(objects, converted, strict=True)):
            if problem := _validate_converted_object(old, _as_object(new), api_version):
                raise InternalError(f"{subject} returned invalid object at index {index}: {problem}")
        return list(map(_restore_object_meta, objects, converted, strict=True))


class _ConvertedStream:
    def __init__(
        self,
        converter: Converter,
        stream: WatchStream,
        api_version: str,
        matches: Matches | None = None,
        known: Sequence[Stored] = (),
    ) -> None:
        self._converter = converter
        self._stream = stream
        self._api_version = api_version
        self._matches = matches
        self._known = dict.fromkeys(each.key for each in known)  # The objects that currently match.

    async def next(self) -> Sequence[WatchEvent]:
        """The next events."""
        while events := await self._stream.next():
            converted = await self._convert_events(events)
            if matching := [result for event in converted if (result := self._filter_event(event)) is not None]:
                return matching
        return ()

    async def _convert_events(self, events: Sequence[WatchEvent]) -> list[WatchEvent]:
        objects = [event.stored for event in events if event.type != "BOOKMARK"]
        converted = iter(await self._converter.from_storage(objects, self._api_version))
        return [event if event.type == "BOOKMARK" else WatchEvent(event.type, next(converted)) for event in events]

    def _filter_event(self, event: WatchEvent) -> WatchEvent | None:
        """Filters an event. An object that starts or stops matching is reported as ADDED or DELETED."""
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


def without_field_selector(context: RequestContext) -> RequestContext:
    """Returns the request without its field selector, and so without pagination."""
    options = msgspec.structs.replace(context.request.options, field_selector="", limit=0)
    return _with_request(context, options=options)


def _with_request(context: RequestContext, **changes: Any) -> RequestContext:
    changed = RequestContext(context.sim, msgspec.structs.replace(context.request, **changes), context.user)
    changed.versions = context.versions
    return changed


def _as_object(value: Any) -> Object:
    return value if isinstance(value, dict) else {}


def _validate_response(review: Object, answer: Object) -> str:
    """Returns why the webhook's answer is a failure, or "". A v1beta1 answer needs neither a type nor the UID."""
    is_v1 = review["apiVersion"] == f"{GROUP}/v1"
    response = _as_object(answer.get("response"))
    if is_v1 and gvk_text(answer) != gvk_text(review):
        return f"expected webhook response of {gvk_text(review)}, got {gvk_text(answer)}"
    if not response:
        return "no response provided"
    uid = review["request"]["uid"]
    if is_v1 and response.get("uid") != uid:
        return f'expected response.uid="{uid}", got "{response.get("uid", "")}"'
    result = _as_object(response.get("result"))
    if (status := result.get("status", "")) != "Success":
        return result.get("message") or f"response.result.status was '{status}', not 'Success'"
    return ""


def _validate_converted_object(old: Object, new: Object, api_version: str) -> str:
    if new.get("apiVersion") != api_version:
        return f"invalid groupVersion (expected {api_version}, received {new.get('apiVersion', '')})"
    if new.get("kind") != old["kind"]:
        return f"invalid kind (expected {old['kind']}, received {new.get('kind', '')})"
    for field in ("name", "namespace", "UID"):
        before, after = (_as_object(obj.get("metadata")).get(field.lower(), "") for obj in (old, new))
        if before != after:
            return f"must have the same {field}: {before} != {after}"
    return ""


def _restore_object_meta(old: Object, new: Object) -> Object:
    """Restores a converted object's metadata. A webhook can only change labels and annotations."""
    given = new.get("metadata") or {}
    changed = {name: given[name] for name in ("labels", "annotations") if given.get(name)}
    kept = {name: value for name, value in (old.get("metadata") or {}).items() if name not in ("labels", "annotations")}
    return {**new, "metadata": {**kept, **changed}}
