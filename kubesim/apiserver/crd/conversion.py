"""Webhook conversion of custom resources, for CRDs with `conversion.strategy: Webhook`.

Objects are stored in one version. For a request in another version, the webhook converts the body to the storage
version and the response back. Objects that were stored in an earlier storage version are converted on read.

Left out: validation and field management in versions other than the storage version.

Upstream: pkg/apiserver/conversion/webhook_converter.go in k8s.io/apiextensions-apiserver.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from typing import Any

import msgspec

from kubesim.api.errors import (
    ConflictError,
    InternalError,
    NotFoundError,
)
from kubesim.api.resources import Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import APPLY_PATCH, NO_OPTIONS, Request, Response, WatchEvent, WatchStream
from kubesim.apiserver.access import CustomVersions, RequestContext
from kubesim.apiserver.admission.webhook_call import send_review
from kubesim.apiserver.admission.webhook_errors import CallError
from kubesim.apiserver.host import ServerInterface
from kubesim.apiserver.registry.delete import delete
from kubesim.apiserver.registry.get import list_objects
from kubesim.apiserver.registry.patch import apply_patch
from kubesim.apiserver.registry.registry import CustomKind, Handler, Registry
from kubesim.apiserver.registry.update import update, update_status
from kubesim.apiserver.registry.watch import watch
from kubesim.apiserver.selection import SelectionPredicate
from kubesim.apiserver.watcher import Matches
from kubesim.etcd.client import EtcdClient

WEBHOOK = "Webhook"
GROUP = "apiextensions.k8s.io"
VERSIONS = ("v1", "v1beta1")
TIMEOUT_SECONDS = 30
ATTEMPTS_MAX = 5


def converter_of(server: ServerInterface, definition: Object) -> Converter | None:
    """Returns the converter of a CRD, or None if its versions differ only in apiVersion."""
    conversion = definition["spec"].get("conversion") or {}
    return Converter(server, definition) if conversion.get("strategy") == WEBHOOK else None


def served_versions(custom: CustomKind, requested: Resource) -> CustomVersions | None:
    """What admission webhooks need to see a request in another version; None if there is only one."""
    if len(custom.versions) == 1 and custom.converter is None:
        return None
    served = [registry.resource for registry in custom.versions.values()]
    return CustomVersions(requested, served, set_api_version if custom.converter is None else custom.converter.convert)


async def set_api_version(objects: Sequence[Object], api_version: str) -> list[Object]:
    """The conversion strategy None."""
    return [{**obj, "apiVersion": api_version} for obj in objects]


def conversion_hook(webhook: Object) -> Object:
    """`spec.conversion.webhook` of a definition in the form of an admission webhook."""
    return {"clientConfig": webhook["clientConfig"], "timeoutSeconds": TIMEOUT_SECONDS}


class Converter:
    """Calls the conversion webhook of one CRD."""

    def __init__(self, server: ServerInterface, definition: Object) -> None:
        self._server = server
        webhook: Object = definition["spec"]["conversion"]["webhook"]
        accepted = webhook.get("conversionReviewVersions") or VERSIONS
        self._api_version = f"{GROUP}/{next((one for one in VERSIONS if one in accepted), VERSIONS[0])}"
        self._hook = conversion_hook(webhook)

    async def handle(self, handle: Handler, registry: Registry, context: RequestContext) -> Response:
        """Handles a request in any served version. `registry` is that of the storage version."""
        request = context.request
        api_version = context.request.resource.api_version
        if request.subresource == "scale":  # A Scale is the same in every version.
            return await handle(registry, self._stored_context(registry, context, request.body))
        if request.options.field_selector and request.verb in ("list", "deletecollection"):
            return await self._filter_event(registry, context)
        if request.verb == "patch" and request.patch_type != APPLY_PATCH:
            response = await self._patch(registry, context)
        else:
            body = request.body
            if request.verb in ("create", "update", "patch") and isinstance(body, dict):
                (body,) = await self.convert([{"apiVersion": api_version, **body}], registry.resource.api_version)
            response = await handle(registry, self._stored_context(registry, context, body))
        stored = response.stored
        if stored is not None:
            (stored,) = await self._convert_stored([stored], api_version)
        return msgspec.structs.replace(
            response, stored=stored, items=await self._convert_stored(response.items, api_version)
        )

    async def _filter_event(self, registry: Registry, context: RequestContext) -> Response:
        """Lists or deletes the objects that match after conversion, because field names can differ between versions."""
        request = context.request
        matches = SelectionPredicate(request.resource, request.namespace, request.options).matches
        listed = await list_objects(registry, self._stored_context(registry, without_field_selector(context), None))
        seen = await self._convert_stored(listed.items, request.resource.api_version)
        items = [each for each in seen if matches is None or matches(each.object)]
        for each in items if request.verb == "deletecollection" else ():
            one = msgspec.structs.replace(request, verb="delete", name=each.name, options=NO_OPTIONS)
            one_context = RequestContext(context.sim, one, context.user)
            one_context.versions = context.versions
            with suppress(NotFoundError):
                await delete(registry, self._stored_context(registry, one_context, request.body))
        return msgspec.structs.replace(listed, items=items, remaining_item_count=None)

    async def _patch(self, registry: Registry, context: RequestContext) -> Response:
        """Applies a patch in the request's version, then stores the result with an update."""
        request = context.request
        for attempt in range(1, ATTEMPTS_MAX + 1):
            current = await registry.storage.get(registry.key(context))
            if current is None:
                break
            (seen,) = await self._convert_stored([current], request.resource.api_version)
            result = {"metadata": {}, **apply_patch(registry, seen, request.body, request.patch_type)}
            result["metadata"] = {"resourceVersion": str(current.revision), **result["metadata"]}
            (body,) = await self.convert([result], registry.resource.api_version)
            write = update_status if request.subresource == "status" else update
            try:
                return await write(registry, self._stored_context(registry, context, body))
            except ConflictError:
                if attempt == ATTEMPTS_MAX:
                    raise
        return await update(registry, self._stored_context(registry, context, {}))  # Raises NotFound.

    def _stored_context(self, registry: Registry, context: RequestContext, body: Any) -> RequestContext:
        request: Request = msgspec.structs.replace(context.request, resource=registry.resource, body=body)
        converted = RequestContext(context.sim, request, context.user)
        converted.progress = context.progress
        converted.versions = context.versions
        return converted

    async def _convert_stored(self, stored: Sequence[Stored], api_version: str) -> list[Stored]:
        objects = await self.convert([each.object for each in stored], api_version)
        return [
            old if old.object is new else Stored(old.revision, new) for old, new in zip(stored, objects, strict=True)
        ]

    async def convert(self, objects: Sequence[Object], api_version: str) -> list[Object]:
        """Converts objects to another version. Those already in that version are not sent to the webhook."""
        others = [obj for obj in objects if obj.get("apiVersion") != api_version]
        if not others:
            return list(objects)
        uid = self._server.sim.chance.uid("conversion")
        request = {"uid": uid, "desiredAPIVersion": api_version, "objects": others}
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
            raise InternalError(f"{what}: the response is not a ConversionReview for this request")
        result = response.get("result") or {}
        if result.get("status") != "Success":
            raise InternalError(f"{what}: {result.get('message', '')}")
        converted = response.get("convertedObjects") or []
        if len(converted) != len(others):
            message = f"webhook returned {len(converted)} objects, expected {len(others)}"
            raise InternalError(f"{what}: {message}")
        restored = iter(_restore_object_meta(old, new) for old, new in zip(others, converted, strict=True))
        return [obj if obj.get("apiVersion") == api_version else next(restored) for obj in objects]

    async def watch(self, registry: Registry, context: RequestContext, etcd: EtcdClient) -> WatchStream:
        """Starts a watch that converts objects and then applies the field selector."""
        request = context.request
        matches = SelectionPredicate(request.resource, request.namespace, request.options).matches
        stream = await watch(registry, self._stored_context(registry, without_field_selector(context), None), etcd)
        return _ConvertedStream(self, stream, request.resource.api_version, matches)

    async def convert_events(self, events: Sequence[WatchEvent], api_version: str) -> list[WatchEvent]:
        """Converts the objects of watch events, except for bookmarks."""
        real = [event for event in events if event.type != "BOOKMARK"]
        converted = iter(await self._convert_stored([event.stored for event in real], api_version))
        return [event if event.type == "BOOKMARK" else WatchEvent(event.type, next(converted)) for event in events]


class _ConvertedStream:
    def __init__(self, converter: Converter, stream: WatchStream, api_version: str, matches: Matches | None) -> None:
        self._converter = converter
        self._stream = stream
        self._api_version = api_version
        self._matches = matches
        self._known: dict[str, None] = {}  # The keys of the objects that currently match.

    async def next(self) -> Sequence[WatchEvent]:
        """The next events."""
        while events := await self._stream.next():
            converted = await self._converter.convert_events(events, self._api_version)
            if matching := [result for event in converted if (result := self._filter_event(event)) is not None]:
                return matching
        return ()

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
    return RequestContext(context.sim, msgspec.structs.replace(context.request, options=options), context.user)


def _restore_object_meta(old: Object, new: Object) -> Object:
    """Restores a converted object's metadata. A webhook can only change labels and annotations."""
    given = new.get("metadata") or {}
    changed = {name: given[name] for name in ("labels", "annotations") if name in given}
    kept = {name: value for name, value in (old.get("metadata") or {}).items() if name not in ("labels", "annotations")}
    return {**new, "metadata": {**kept, **changed}}
