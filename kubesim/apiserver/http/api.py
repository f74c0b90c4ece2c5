"""Handles HTTP requests for resources: builds a `Request`, and encodes the `Response` in the negotiated format."""

import asyncio
import functools
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

import msgspec

from kubesim.api import json_codec, yaml_writer
from kubesim.api.errors import ApiError, BadRequestError, ForbiddenError, MethodNotSupportedError, NotFoundError
from kubesim.api.protobuf import encode as to_protobuf
from kubesim.api.resources import FLOW_SCHEMAS, Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import (
    Credential,
    Request,
    Response,
)
from kubesim.apiserver.component_statuses import handle_component_status, is_component_status
from kubesim.apiserver.decoding import decode_unstored
from kubesim.apiserver.flow_classification import matching_order
from kubesim.apiserver.http import encoding, protobuf
from kubesim.apiserver.http.body import (
    check_type_meta,
    content_type_of,
    decode_body,
    read_body,
)
from kubesim.apiserver.http.continue_expiry import ContinueExpiry
from kubesim.apiserver.http.duplicate_fields import (
    duplicate_fields,
)
from kubesim.apiserver.http.negotiation import (
    JSON_TYPE,
    PARTIAL,
    PARTIAL_LIST,
    PROTOBUF_TYPE,
    TABLE,
    YAML_TYPE,
    ResponseFormat,
    negotiate,
    wants_protobuf,
)
from kubesim.apiserver.http.options import delete_options, include_object, parse_options
from kubesim.apiserver.http.paths import FIELD_NAME, RequestInfo, verb_of
from kubesim.apiserver.http.table import printer_for, table
from kubesim.apiserver.http.table.custom import custom_printer
from kubesim.apiserver.http.versions import decode_patch, from_stored, selector_to_stored, storage_resource, to_stored
from kubesim.apiserver.kinds.autoscaling import SCALE_PRINTER
from kubesim.apiserver.kinds.columns import Printer
from kubesim.apiserver.reviews import handle_review, is_review
from kubesim.apiserver.server import UNKNOWN_METHOD, UNKNOWN_RESOURCE, ApiServer
from kubesim.sim import Cause
from kubesim.sim.causes import UserCommand

if TYPE_CHECKING:
    from aiohttp import web

WITH_BODY = ("create", "update", "patch", "delete", "deletecollection")
WARN_DEPRECATED = {
    "Endpoints": "v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice",
    "ComponentStatus": "v1 ComponentStatus is deprecated in v1.19+",
}
CAUSES_MAX = 16

SendRequest = Callable[[Request], Awaitable[Response]]
# Wraps the call to the server for one HTTP request.
Intercept = Callable[["web.BaseRequest", SendRequest], SendRequest]


class HttpResponse(NamedTuple):
    """An HTTP response before it is sent."""

    body: bytes
    code: int = 200
    content_type: str = JSON_TYPE
    warnings: tuple[str, ...] = ()
    headers: dict[str, str] | None = None
    more: Iterable[bytes] = ()  # Further chunks of a long body.
    is_proxied: bool = False  # The body is from a Pod or a kubelet.


class ResourceCall(NamedTuple):
    """A request for a resource, and the response format that the client accepts."""

    request: Request
    form: ResponseFormat
    include: str  # includeObject for the rows of a Table: Metadata, Object or None.


class ResourceHandler:
    """Handles all verbs except watch. If `handle` is given, it is called instead of `server.handle`."""

    def __init__(self, server: ApiServer, handle: SendRequest | None = None) -> None:
        self._server = server
        self._handle = handle
        self._continue_expiry = ContinueExpiry()

    async def read_call(self, http: web.BaseRequest, target: RequestInfo, credential: Credential) -> ResourceCall:
        """Reads a request and its body. A write is authorized first, so that 403 takes precedence over 400."""
        query = parse_query(http)
        content_type = content_type_of(http)
        call = call_for(http.method, target, query, http.headers, content_type, credential)
        if call.request.verb in WITH_BODY:
            self._server.check_access(call.request)
        return with_body(call, await read_body(http), content_type, query)

    async def respond(self, call: ResourceCall, send: SendRequest | None = None) -> HttpResponse:
        """Sends the request to the server, through `send` if it is given, and encodes the response."""
        request = call.request
        self._continue_expiry.check(request.options)
        response = await (send or self.send)(request)
        self._continue_expiry.record(response, continues=bool(request.options.continue_))
        if request.resource.stored_as and call.form.as_ != TABLE and request.subresource != "scale":
            response = to_requested_version(request.resource, response)
        is_list = response.stored is None and response.status is None
        warnings = response.warnings + deprecations(self._server, request)
        if is_list:
            chunks = self._encode_list(call, response)
            media = call.form.media if call.form.media in (PROTOBUF_TYPE, YAML_TYPE) else JSON_TYPE
            return HttpResponse(next(chunks), response.code, media, warnings, more=chunks)
        if call.form.media == PROTOBUF_TYPE:
            partial = bool(call.form.as_) and request.subresource != "scale"
            return HttpResponse(
                protobuf.encode_object(response, partial=partial), response.code, PROTOBUF_TYPE, warnings
            )
        body = self._encode_object(call, response)
        if call.form.media == YAML_TYPE:
            return HttpResponse(to_yaml(body), response.code, YAML_TYPE, warnings)
        return HttpResponse(body, response.code, JSON_TYPE, warnings)

    async def send(self, request: Request) -> Response:
        """Sends a request to the server. A client's disconnect cancels a read, but not a write that has started."""
        if is_review(request.resource) or is_component_status(request.resource):
            measure = self._server.measure
            return await (measure(self._handle_unstored, request) if measure else self._handle_unstored(request))
        if request.resource.stored_as:
            return await self._send_converted(request)
        return await self._send_stored(request)

    async def _send_converted(self, request: Request) -> Response:
        """Sends a request in the storage version, after checking its body against the requested version."""
        resource = request.resource
        warnings: tuple[str, ...] = ()
        if request.verb in ("create", "update", "patch") and not resource.custom and isinstance(request.body, dict):
            decode = decode_patch if request.verb == "patch" else decode_unstored
            body, warnings = decode(resource, request)
            request = msgspec.structs.replace(request, body=body)
        response = await self._send_stored(to_storage_version(request))
        return msgspec.structs.replace(response, warnings=warnings + response.warnings)

    async def _send_stored(self, request: Request) -> Response:
        if self._handle is not None:
            return await self._handle(request)
        if request.verb in ("get", "list"):
            return await self._server.handle(request)
        write = asyncio.ensure_future(self._server.handle(request))
        write.add_done_callback(_retrieve_exception)
        return await asyncio.shield(write)

    async def _handle_unstored(self, request: Request) -> Response:
        """Handles a review or a ComponentStatus, which are never stored."""
        if is_review(request.resource):
            return handle_review(self._server, request)
        return await handle_component_status(self._server, request)

    def _encode_list(self, call: ResourceCall, response: Response) -> Iterator[bytes]:
        """Encodes a list lazily in chunks, so that other requests can be handled in between."""
        resource = call.request.resource
        form = call.form
        items = response.items
        if form.media == PROTOBUF_TYPE:
            return protobuf.encode_list_chunks(resource, response, partial=bool(form.as_))
        if not form.as_:
            return (
                yaml_list(resource, response) if form.media == YAML_TYPE else encoding.encode_list(resource, response)
            )
        if form.as_ == TABLE:
            if resource == FLOW_SCHEMAS:
                items = tuple(sorted(items, key=matching_order))
            printer = self.printer(resource).for_list(items)
            now = self._server.sim.clock.unix_ns()
            metadata = encoding.list_head("", "", response)["metadata"]
            to_table = functools.partial(table, printer, now=now, metadata=metadata, include=call.include)
            chunks = encoding.encode_rendered_list(
                to_table(()), items, lambda batch: to_table(batch, headers=False)["rows"]
            )
        else:
            empty = {**encoding.list_head(*encoding.PARTIAL_LIST, response), "items": []}
            chunks = encoding.encode_rendered_list(
                empty, items, lambda batch: [encoding.partial_metadata(stored) for stored in batch]
            )
        return iter((to_yaml(b"".join(chunks)),)) if form.media == YAML_TYPE else chunks

    def _encode_object(self, call: ResourceCall, response: Response) -> bytes:
        stored = response.stored
        form = call.form
        if stored is None or not form.as_ or (call.request.subresource == "scale" and form.as_ != TABLE):
            return encoding.encode_object(response)
        if form.as_ == TABLE:
            return encoding.encode(self.table(call, [stored], {"resourceVersion": str(stored.revision)}))
        return encoding.encode(encoding.partial_metadata(stored))

    def printer(self, resource: Resource) -> Printer:
        """Returns the Table printer of a resource."""
        custom = self._server.catalogue.custom(resource)
        return printer_for(storage_resource(resource)) if custom is None else custom_printer(custom)

    def table(self, call: ResourceCall, stored: Sequence[Stored], metadata: Object) -> Object:
        """Converts objects to a Table."""
        now = self._server.sim.clock.unix_ns()
        is_scale = call.request.subresource == "scale"
        printer = SCALE_PRINTER if is_scale else self.printer(call.request.resource)
        return table(printer, stored, now, metadata=metadata, include=call.include)


def call_for(
    method: str,
    target: RequestInfo,
    query: dict[str, list[str]],
    headers: Mapping[str, str],
    content_type: str,
    credential: Credential,
) -> ResourceCall:
    """Builds a call from the method, URL and headers of a request."""
    form = negotiate_format(headers.get("Accept", ""), target)
    verb = verb_of(method, target, {name: values[0] for name, values in query.items()})
    _check_route(verb, target)
    options = parse_options(verb, query, content_type)
    name = target.name
    if verb == "watch" and name:
        by_name = f"{FIELD_NAME}={name}"
        selector = options.field_selector or by_name
        if by_name not in selector.replace("==", "=").split(","):
            raise BadRequestError("fieldSelector metadata.name doesn't match requested name")
        options = msgspec.structs.replace(options, field_selector=selector)
        name = ""
    request = Request(
        verb,
        target.resource,
        target.namespace,
        name,
        target.subresource,
        None,
        content_type if verb == "patch" else "",
        options,
        credential,
        user_agent_of(headers),
        causes_of(headers),
        command=command_of(headers),
    )
    return ResourceCall(request, form, include_object(query) if form.as_ == TABLE else "")


def _check_route(verb: str, target: RequestInfo) -> None:
    """Rejects a path below a subresource, and a write to a /watch/ URL or to all namespaces."""
    if target.rest:
        raise NotFoundError(UNKNOWN_RESOURCE)
    spans_namespaces = target.resource.namespaced and not target.namespace
    if verb in WITH_BODY and (target.watches or spans_namespaces):
        raise MethodNotSupportedError(UNKNOWN_METHOD)


def with_body(call: ResourceCall, data: bytes, content_type: str, query: dict[str, list[str]]) -> ResourceCall:
    """Adds the decoded body to a call, if its verb has one."""
    request = call.request
    options = call.request.options
    if request.verb not in WITH_BODY:
        return call
    deletes = request.verb in ("delete", "deletecollection")
    if deletes and not data:
        return call._replace(request=msgspec.structs.replace(request, body=delete_options(query)))
    body = decode_body(
        data, content_type, patch=request.verb == "patch", expected=None if deletes else request.resource
    )
    if body and (duplicates := duplicate_fields(data, content_type, options.field_validation)):
        options = msgspec.structs.replace(options, duplicate_fields=duplicates)
    if request.resource.custom and request.verb in ("create", "update") and request.subresource != "scale":
        check_type_meta(request.resource, body, data)
    return call._replace(request=msgspec.structs.replace(request, body=body, options=options))


def negotiate_format(accept: str, target: RequestInfo) -> ResponseFormat:
    """Negotiates the response format for a resource."""
    resource = target.resource
    known = () if is_review(resource) else (TABLE, PARTIAL, PARTIAL_LIST)  # A review has no Table or metadata form.
    messages = PROTOBUF_TYPE in accept and protobuf.has_message(resource)
    return negotiate(accept, known=known, messages=messages)


def _retrieve_exception(write: asyncio.Future[Response]) -> None:
    """Retrieves a write's exception, which asyncio would otherwise log if the client has disconnected."""
    if not write.cancelled():
        write.exception()


def to_storage_version(request: Request) -> Request:
    """Converts a request to the storage version."""
    resource = request.resource
    options = request.options
    selector = selector_to_stored(resource, options.field_selector)
    return msgspec.structs.replace(
        request,
        resource=storage_resource(resource),
        requested_resource=resource,
        body=to_stored(resource, request.body) if request.verb in ("create", "update", "patch") else request.body,
        options=msgspec.structs.replace(options, field_selector=selector),
    )


def to_requested_version(resource: Resource, response: Response) -> Response:
    """Converts a response's objects from the storage version to the requested one."""
    stored = response.stored and from_stored(resource, response.stored)
    items = [from_stored(resource, item) for item in response.items]
    return msgspec.structs.replace(response, stored=stored, items=items)


def parse_query(http: web.BaseRequest) -> dict[str, list[str]]:
    """The query string: every name with all its values."""
    found: dict[str, list[str]] = {}
    for name, value in http.rel_url.query.items():
        found.setdefault(name, []).append(value)
    return found


def user_agent_of(headers: Mapping[str, str]) -> str:
    """Returns the product in User-Agent: `kubectl` for `kubectl/v1.36.2 (linux/amd64)`."""
    return headers.get("User-Agent", "").partition("/")[0][:128]


def command_of(headers: Mapping[str, str]) -> UserCommand | None:
    """Returns the kubectl command that sent a request, for the trace."""
    name = headers.get("Kubectl-Command", "")[:128]
    return UserCommand(name, headers.get("Kubectl-Session", "")[:128]) if name and name.isprintable() else None


def causes_of(headers: Mapping[str, str]) -> tuple[Cause, ...]:
    """Parses the Kubesim-Cause header: the revisions or reasons that the caller is reacting to, for the trace."""
    parts = [part.strip() for part in headers.get("Kubesim-Cause", "").split(",")]
    return tuple(int(part) if part.isdecimal() else part for part in parts[:CAUSES_MAX] if part)


def deprecations(server: ApiServer, request: Request) -> tuple[str, ...]:
    """Returns the deprecation warnings for a request's kind and version, including those of CRDs."""
    custom = server.catalogue.custom(request.resource)
    if custom is not None:
        return (custom.warning,) if custom.warning else ()
    message = WARN_DEPRECATED.get(request.resource.kind)
    return (message,) if message and not request.resource.group else ()


def add_deprecations(error: ApiError, server: ApiServer, request: Request) -> None:
    """Adds the deprecation warnings to an error. As upstream, a request that was not authorized gets none."""
    if not isinstance(error, ForbiddenError):
        error.warnings = tuple(dict.fromkeys(deprecations(server, request) + error.warnings))


def yaml_list(resource: Resource, response: Response) -> Iterator[bytes]:
    """Encodes a list as YAML, one chunk per item because YAML encoding is slow."""
    if len(response.items) <= 1:
        yield to_yaml(b"".join(encoding.encode_list(resource, response)))
        return
    head = encoding.list_head(resource.list_kind, resource.api_version, response, custom=resource.custom)
    before, _, after = to_yaml(json_codec.dumps({**head, "items": []})).partition(b" []\n")
    yield before + b"\n"
    prefix = encoding.item_prefix(resource)
    for stored in response.items:
        item = stored.encoded
        yield to_yaml(b"[{%b]" % item[len(prefix) if item.startswith(prefix) else 1 :])
    yield after


def reformat_response(response: HttpResponse, headers: Mapping[str, str], pretty: str) -> HttpResponse:
    """Encodes an error in the accepted media type, and indents JSON for `?pretty=true`, curl, wget and browsers."""
    is_api_object = response.content_type == JSON_TYPE and response.body.startswith((b'{"kind"', b'{"apiVersion"'))
    if response.is_proxied or not is_api_object:
        return response
    if response.code >= 400:
        accept = headers.get("Accept", "")
        if wants_protobuf(accept):
            return response._replace(body=to_protobuf(json_codec.loads(response.body)), content_type=PROTOBUF_TYPE)
        if accept.startswith(YAML_TYPE):
            return response._replace(body=to_yaml(response.body), content_type=YAML_TYPE)
    is_interactive = headers.get("User-Agent", "").startswith(("curl", "Wget", "Mozilla/5.0"))
    if not (pretty.lower() in ("1", "t", "true") if pretty else is_interactive):
        return response
    chunks = encoding.indent(response.body, response.more)
    return response._replace(body=next(chunks), more=chunks)


def to_yaml(body: bytes) -> bytes:
    """Converts a JSON body to YAML."""
    return yaml_writer.dump(json_codec.loads(body), sort_keys=True).encode()
