"""Requests for resources: from HTTP to `Request`, from `Response` to bytes in the form that the client wants."""

from __future__ import annotations

import asyncio
import functools
import json
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, NamedTuple

import msgspec
import orjson
import yaml

from kubesim.api import go_yaml, yaml_nodes
from kubesim.api.errors import BadRequestError, RequestEntityTooLargeError, UnsupportedMediaTypeError
from kubesim.api.go_json import NESTING_MAX, may_nest_too_deep, nests_too_deep, syntax_error
from kubesim.api.protobuf import MEDIA_TYPE as PROTOBUF
from kubesim.api.protobuf import encode as to_protobuf
from kubesim.api.resources import Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import (
    APPLY_PATCH,
    JSON_PATCH,
    MERGE_PATCH,
    STRATEGIC_MERGE_PATCH,
    Credential,
    Options,
    Request,
    Response,
)
from kubesim.apiserver.component_statuses import answer_component_status, is_component_status
from kubesim.apiserver.http import answers, protobuf
from kubesim.apiserver.http.negotiation import (
    JSON_TYPE,
    PARTIAL,
    PARTIAL_LIST,
    PROTOBUF_TYPE,
    TABLE,
    YAML_TYPE,
    Form,
    negotiate,
    wants_protobuf,
)
from kubesim.apiserver.http.options import delete_options, parse_options
from kubesim.apiserver.http.paths import FIELD_NAME, Target, verb_of
from kubesim.apiserver.http.table import printer_for, table
from kubesim.apiserver.http.table.custom import custom_printer
from kubesim.apiserver.http.versions import from_stored, selector_to_stored, stored_row, to_stored
from kubesim.apiserver.kinds.autoscaling import SCALE_PRINTER
from kubesim.apiserver.kinds.columns import Printer
from kubesim.apiserver.registry.get import continue_from, expired_page
from kubesim.apiserver.reviews import answer_review, is_review
from kubesim.apiserver.server import ApiServer
from kubesim.sim import Cause
from kubesim.sim.wall_timers import wall_time

if TYPE_CHECKING:
    from aiohttp import web

WITH_BODY = ("create", "update", "patch", "delete", "deletecollection")
WARN_DEPRECATED = {
    "Endpoints": "v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice",
    "ComponentStatus": "v1 ComponentStatus is deprecated in v1.19+",
}
CAUSES_MAX = 16
READ_BYTES_MAX = 32 * 1024 * 1024  # Who sends more than this is hung up on.

Ask = Callable[[Request], Awaitable[Response]]
Intercept = Callable[["web.BaseRequest", Ask], Ask]  # Wraps the call to the server for one HTTP request.


class Answer(NamedTuple):
    """What goes back."""

    body: bytes
    code: int = 200
    content_type: str = JSON_TYPE
    warnings: tuple[str, ...] = ()
    headers: dict[str, str] | None = None
    more: Iterable[bytes] = ()  # What follows the body.


class Call(NamedTuple):
    """One request for a resource, and the form in which it wants its answer."""

    request: Request
    form: Form
    include: str  # What rows of a table carry: Metadata, Object or None.


class Api:
    """Everything about resources but watching them. `handle` is the way to the server, if it is not asked directly."""

    def __init__(self, server: ApiServer, handle: Ask | None = None) -> None:
        self._server = server
        self._handle = handle
        self._pages = PageTokens()

    async def call_of(self, http: web.BaseRequest, target: Target, credential: Credential) -> Call:
        """Reads a request, its body included. Who may not ask at all is told so before what he sends is looked at."""
        query, content_type = queries(http), content_type_of(http)
        call = call_for(http.method, target, query, http.headers, content_type, credential)
        if call.request.verb in WITH_BODY:
            self._server.authorize(self._server.authenticate(credential), call.request)
        return with_body(call, await read(http), content_type, query)

    async def answer(self, call: Call, ask: Ask | None = None) -> Answer:
        """Asks the server, through `ask` if it is given, and puts what it says into the form asked for."""
        request = call.request
        self._pages.check(request.options)
        response = await (ask or self.ask)(request)
        self._pages.note(response)
        if request.resource.stored_as and call.form.as_ != TABLE and request.subresource != "scale":
            response = in_version(request.resource, response)
        is_list = response.stored is None and response.status is None
        warnings = response.warnings + self.deprecations(request)
        if is_list:
            pieces = self._list(call, response)
            media = call.form.media if call.form.media in (PROTOBUF_TYPE, YAML_TYPE) else JSON_TYPE
            return Answer(next(pieces), response.code, media, warnings, more=pieces)
        if call.form.media == PROTOBUF_TYPE:
            partial = bool(call.form.as_) and request.subresource != "scale"
            return Answer(protobuf.one(response, partial=partial), response.code, PROTOBUF_TYPE, warnings)
        body = self._one(call, response)
        if call.form.media == YAML_TYPE:
            return Answer(as_yaml(body), response.code, YAML_TYPE, warnings)
        return Answer(body, response.code, JSON_TYPE, warnings)

    async def ask(self, request: Request) -> Response:
        """A read ends with its connection; a write that has begun is finished even if its client is gone."""
        if is_review(request.resource) or is_component_status(request.resource):
            measure = self._server.measure
            return await (measure(self._answer_unstored, request) if measure else self._answer_unstored(request))
        if request.resource.stored_as:
            request = in_stored_version(request)
        if self._handle is not None:
            return await self._handle(request)
        if request.verb in ("get", "list"):
            return await self._server.handle(request)
        write = asyncio.ensure_future(self._server.handle(request))
        write.add_done_callback(_heard)
        return await asyncio.shield(write)

    async def _answer_unstored(self, request: Request) -> Response:
        """Answers about a kind whose objects are never stored."""
        answer = answer_review if is_review(request.resource) else answer_component_status
        return answer(self._server, request)

    def deprecations(self, request: Request) -> tuple[str, ...]:
        """What the server says about kinds and versions that should no longer be used."""
        custom = self._server.catalogue.custom(request.resource)
        if custom is not None:
            return (custom.warning,) if custom.warning else ()
        return deprecations(request)

    def _list(self, call: Call, response: Response) -> Iterator[bytes]:
        """A list in pieces, each made when it is sent: other requests are answered in between."""
        resource, form, items = call.request.resource, call.form, response.items
        if form.media == PROTOBUF_TYPE:
            return protobuf.list_of(resource, response, partial=bool(form.as_))
        if not form.as_:
            return yaml_list(resource, response) if form.media == YAML_TYPE else answers.list_of(resource, response)
        if form.as_ == TABLE:
            printer, now = self.printer(resource), self._server.sim.clock.unix_ns()
            metadata = answers.list_head("", "", response)["metadata"]
            of = functools.partial(table, printer, now=now, metadata=metadata, include=call.include)
            pieces = answers.rendered(of(()), items, lambda batch: of(batch, headers=False)["rows"])
        else:
            empty = {**answers.list_head(*answers.PARTIAL_LIST, response), "items": []}
            pieces = answers.rendered(empty, items, lambda batch: [answers.partial(stored) for stored in batch])
        return iter((as_yaml(b"".join(pieces)),)) if form.media == YAML_TYPE else pieces

    def _one(self, call: Call, response: Response) -> bytes:
        stored, form = response.stored, call.form
        if stored is None or not form.as_ or (call.request.subresource == "scale" and form.as_ != TABLE):
            return answers.one(response)
        if form.as_ == TABLE:
            return answers.encode(self.table(call, [stored], {"resourceVersion": str(stored.revision)}))
        return answers.encode(answers.partial(stored))

    def printer(self, resource: Resource) -> Printer:
        """How objects of a resource are printed by this server."""
        custom = self._server.catalogue.custom(resource)
        return printer_for(stored_row(resource)) if custom is None else custom_printer(custom)

    def table(self, call: Call, stored: Sequence[Stored], metadata: Object) -> Object:
        """Objects as a Table."""
        now = self._server.sim.clock.unix_ns()
        is_scale = call.request.subresource == "scale"
        printer = SCALE_PRINTER if is_scale else self.printer(call.request.resource)
        return table(printer, stored, now, metadata=metadata, include=call.include)


def call_for(
    method: str, target: Target, query: dict[str, list[str]], headers: Mapping[str, str], content_type: str,
    credential: Credential,
) -> Call:  # fmt: skip
    """What the head of a request asks for."""
    form = form_of(headers.get("Accept", ""), target)
    verb = verb_of(method, target, {name: values[0] for name, values in query.items()})
    options = parse_options(verb, query, content_type)
    name = target.name
    if verb == "watch" and name:
        options = msgspec.structs.replace(options, field_selector=f"{FIELD_NAME}={name}")
        name = ""
    request = Request(
        verb, target.resource, target.namespace, name, target.subresource, None,
        content_type if verb == "patch" else "", options, credential, user_agent_of(headers), causes_of(headers),
    )  # fmt: skip
    return Call(request, form, (query.get("includeObject") or ["Metadata"])[0] or "Metadata")


def with_body(call: Call, sent: bytes, content_type: str, query: dict[str, list[str]]) -> Call:
    """The call with what its body says, if its verb has one."""
    request, options = call.request, call.request.options
    if request.verb not in WITH_BODY:
        return call
    deletes = request.verb in ("delete", "deletecollection")
    body = decode_body(
        sent, content_type, patch=request.verb == "patch", expected=None if deletes else request.resource
    )
    if twice := duplicate_fields(sent, content_type, options.field_validation) if body else ():
        options = msgspec.structs.replace(options, duplicate_fields=twice)
    if not body and deletes:
        body = delete_options(query)
    return call._replace(request=msgspec.structs.replace(request, body=body, options=options))


def form_of(accept: str, target: Target) -> Form:
    """The form in which a client wants to hear of a resource."""
    resource = target.resource
    known = () if is_review(resource) else (TABLE, PARTIAL, PARTIAL_LIST)  # A review is no object.
    messages = PROTOBUF_TYPE in accept and protobuf.has_message(resource)
    return negotiate(accept, known=known, messages=messages)


def _heard(write: asyncio.Future[Response]) -> None:
    """Reads the result of a request whose client is gone, since asyncio reports exceptions that are never read."""
    if not write.cancelled():
        write.exception()


def in_stored_version(request: Request) -> Request:
    """The same request for the version in which the objects are stored."""
    resource, options = request.resource, request.options
    selector = selector_to_stored(resource, options.field_selector)
    return msgspec.structs.replace(
        request,
        resource=stored_row(resource),
        body=to_stored(resource, request.body) if request.verb in ("create", "update", "patch") else request.body,
        options=msgspec.structs.replace(options, field_selector=selector),
    )


def in_version(resource: Resource, response: Response) -> Response:
    """An answer with its objects in the version asked for."""
    stored = response.stored and from_stored(resource, response.stored)
    items = [from_stored(resource, item) for item in response.items]
    return msgspec.structs.replace(response, stored=stored, items=items)


def queries(http: web.BaseRequest) -> dict[str, list[str]]:
    """The query string: every name with all its values."""
    found: dict[str, list[str]] = {}
    for name, value in http.rel_url.query.items():
        found.setdefault(name, []).append(value)
    return found


async def read(http: web.BaseRequest) -> bytes:
    """The body. One that is too long is read and forgotten, so that its sender comes to read the refusal."""
    content = http.content
    if content.is_eof() and content.total_bytes <= BODY_BYTES_MAX:
        return content.read_nowait()
    chunks, size = [], 0
    async for chunk in content.iter_any():
        size += len(chunk)
        if size <= BODY_BYTES_MAX:
            chunks.append(chunk)
        elif size > READ_BYTES_MAX:
            break
        else:
            chunks.clear()
    if size > BODY_BYTES_MAX:
        raise RequestEntityTooLargeError(f"Request entity too large: limit is {BODY_BYTES_MAX}")
    return b"".join(chunks)


def content_type_of(http: web.BaseRequest) -> str:
    """The media type of the body without parameters, "" if none is given."""
    return http.content_type if "Content-Type" in http.headers else ""


def user_agent_of(headers: Mapping[str, str]) -> str:
    """The program that asks: `kubectl` of `kubectl/v1.36.2 (linux/amd64)`."""
    return headers.get("User-Agent", "").partition("/")[0][:128]


def causes_of(headers: Mapping[str, str]) -> tuple[Cause, ...]:
    """What the caller reacts to: revisions or words, from the header Kubesim-Cause."""
    parts = [part.strip() for part in headers.get("Kubesim-Cause", "").split(",")]
    return tuple(int(part) if part.isdecimal() else part for part in parts[:CAUSES_MAX] if part)


def deprecations(request: Request) -> tuple[str, ...]:
    """What the server says about kinds that should no longer be used."""
    words = WARN_DEPRECATED.get(request.resource.kind)
    return (words,) if words and not request.resource.group else ()


def yaml_list(resource: Resource, response: Response) -> Iterator[bytes]:
    """A list of whole objects in YAML, which is so slow to write that each is a piece."""
    if len(response.items) <= 1:
        yield as_yaml(b"".join(answers.list_of(resource, response)))
        return
    head = answers.list_head(resource.list_kind, resource.api_version, response)
    before, _, after = as_yaml(orjson.dumps({**head, "items": []})).partition(b" []\n")
    yield before + b"\n"
    begin = answers.type_meta(resource.kind, resource.api_version)
    for stored in response.items:
        item = stored.encoded
        yield as_yaml(b"[{%b]" % item[len(begin) if item.startswith(begin) else 1 :])
    yield after


def as_asked(answer: Answer, headers: Mapping[str, str], pretty: str) -> Answer:
    """A refusal in the format that the client accepts; JSON indented for `?pretty=true`, curl, wget and browsers."""
    if answer.content_type != JSON_TYPE or not answer.body.startswith((b'{"kind"', b'{"apiVersion"')):
        return answer
    if answer.code >= 400:
        accept = headers.get("Accept", "")
        if wants_protobuf(accept):
            return answer._replace(body=to_protobuf(orjson.loads(answer.body)), content_type=PROTOBUF_TYPE)
        if accept.startswith(YAML_TYPE):
            return answer._replace(body=as_yaml(answer.body), content_type=YAML_TYPE)
    is_person = headers.get("User-Agent", "").startswith(("curl", "Wget", "Mozilla/5.0"))
    if not (pretty.lower() in ("1", "t", "true") if pretty else is_person):
        return answer
    pieces = answers.indented(answer.body, answer.more)
    return answer._replace(body=next(pieces), more=pieces)


def as_yaml(body: bytes) -> bytes:
    """An answer for those who asked for YAML."""
    text: str = yaml.dump(orjson.loads(body), Dumper=go_yaml.Dumper, sort_keys=True, allow_unicode=True)
    return text.encode()


# From the bytes of a body to an object: JSON, YAML for those who like it, and the protobuf of Go programs.
#
# Upstream: k8s.io/apimachinery/pkg/runtime/serializer, limits in k8s.io/apiserver/pkg/endpoints/handlers/rest.go.

BODY_BYTES_MAX = 3 * 1024 * 1024
JSON, YAML = "application/json", "application/yaml"
YAML_TYPES = (YAML, "application/x-yaml", "text/yaml", APPLY_PATCH)
PATCH_TYPES = (JSON_PATCH, MERGE_PATCH, STRATEGIC_MERGE_PATCH, APPLY_PATCH)
TOO_DEEP = "exceeded max depth"
UNKNOWN_FORMAT = "the body of the request was in an unknown format - accepted media types include: "


def decode_body(body: bytes, content_type: str, *, patch: bool = False, expected: Resource | None = None) -> Any:
    """The object in a body, None if it is empty. `expected` is what it counts as if it does not say."""
    if len(body) > BODY_BYTES_MAX:
        raise RequestEntityTooLargeError(f"Request entity too large: limit is {BODY_BYTES_MAX}")
    _check_type(content_type, patch)
    if not body.strip():
        return None
    if content_type == PROTOBUF:
        sent = protobuf.decode(body, expected)
        if nests_too_deep(sent):
            raise BadRequestError(f"unable to decode the protobuf message: {TOO_DEEP}")
        return sent
    if content_type in YAML_TYPES:
        return _read_yaml(body, "error decoding YAML: " if patch else "")
    try:
        decoded = orjson.loads(body)
        if may_nest_too_deep(body) and nests_too_deep(decoded):
            raise BadRequestError(f"couldn't get version/kind; json parse error: {TOO_DEEP}")
        return decoded
    except orjson.JSONDecodeError as error:
        words = syntax_error(body.decode(errors="replace")) or str(error)
        if content_type in (JSON_PATCH, MERGE_PATCH):
            raise BadRequestError(f"error decoding patch: {words}") from None
        raise BadRequestError(words if patch else f"couldn't get version/kind; json parse error: {words}") from None


def _check_type(content_type: str, patch: bool) -> None:
    if patch:
        if content_type not in PATCH_TYPES:
            raise UnsupportedMediaTypeError(UNKNOWN_FORMAT + ", ".join(PATCH_TYPES))
    elif content_type not in ("", JSON, PROTOBUF, *YAML_TYPES):
        raise UnsupportedMediaTypeError(f"{UNKNOWN_FORMAT}{JSON}, {YAML}, {PROTOBUF}")


def _read_yaml(body: bytes, prefix: str = "") -> Any:
    if body.startswith(b"{") and not may_nest_too_deep(body):  # Clients apply JSON, which has a quicker parser.
        with suppress(orjson.JSONDecodeError):
            return orjson.loads(body)
    try:
        _check_yaml(body)
        return go_yaml.load(body)
    except (yaml.YAMLError, UnicodeError, ValueError, TypeError) as error:
        words = TOO_DEEP if _nests_too_deep(body, error) else error
        raise BadRequestError(f"{prefix}error converting YAML to JSON: yaml: {words}") from None


def _nests_too_deep(body: bytes, error: Exception) -> bool:
    """True if the parser gave up inside of too many brackets: it reads ahead and may have a limit of its own."""
    mark = getattr(error, "problem_mark", None)
    before = body[: mark.index] if mark is not None else b""
    return before.count(b"[") + before.count(b"{") - before.count(b"]") - before.count(b"}") > NESTING_MAX


def _check_yaml(body: bytes) -> None:
    """Refuses what could take for ever: aliases that multiply, and nesting without end."""
    depth = 0
    for event in yaml_nodes.events(body):
        if isinstance(event, yaml.AliasEvent):
            raise BadRequestError("error converting YAML to JSON: yaml: aliases are not supported")
        if isinstance(event, yaml.CollectionStartEvent):
            depth += 1
            if depth > NESTING_MAX:
                raise BadRequestError(f"error converting YAML to JSON: yaml: {TOO_DEEP}")
        elif isinstance(event, yaml.CollectionEndEvent):
            depth -= 1


# Fields that a body has twice. Decoders take the last one; field validation warns the client, or refuses the body.
#
# Upstream: UnmarshalStrict of sigs.k8s.io/json and sigs.k8s.io/yaml.

STRICT, IGNORE = "Strict", "Ignore"


class _Doubled(dict[str, Any]):
    """An object of JSON in which `names` stand twice."""

    names: tuple[str, ...] = ()


def duplicate_fields(body: bytes, content_type: str, validation: str) -> tuple[str, ...]:
    """Complaints about a body; BadRequestError if it is applied with strict validation."""
    if validation == IGNORE:
        return ()
    if not body.lstrip().startswith(b"{"):
        return _in_yaml(body, validation) if content_type == APPLY_PATCH else ()
    found = False

    def make(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
        nonlocal found
        made = dict(pairs)
        if len(made) == len(pairs):
            return made
        found = True
        names = [name for name, _ in pairs]
        doubled = _Doubled(made)
        doubled.names = tuple(name for name in made if names.count(name) > 1)
        return doubled

    decoded = json.loads(body, object_pairs_hook=make)
    return tuple(f'duplicate field "{path}"' for path in _paths(decoded, "")) if found else ()


def _paths(value: Any, path: str) -> Iterator[str]:
    if isinstance(value, list):
        for index, item in enumerate(value):
            yield from _paths(item, f"{path}[{index}]")
    elif isinstance(value, dict):
        doubled = value.names if isinstance(value, _Doubled) else ()
        for name, item in value.items():
            below = f"{path}.{name}" if path else name
            if name in doubled:
                yield below
            yield from _paths(item, below)


def _in_yaml(body: bytes, validation: str) -> tuple[str, ...]:
    lines = "".join(f"\n  line {line}: key {json.dumps(key)} already set in map" for line, key in _keys(body))
    if not lines:
        return ()
    words = f"error converting YAML to JSON: yaml: unmarshal errors:{lines}"
    if validation == STRICT:
        raise BadRequestError(f"error strict decoding YAML: {words}")
    return (words,)


def _keys(body: bytes) -> Iterator[tuple[int, str]]:
    """Lines with a key that its map has already."""
    waiting = [go_yaml.Loader(body).single_document()]
    while waiting:
        node = waiting.pop()
        if isinstance(node, yaml.SequenceNode):
            waiting += reversed(node.value)
        elif isinstance(node, yaml.MappingNode):
            seen: dict[str, None] = {}
            for key, _ in node.value:
                if str(key.value) in seen:
                    yield key.start_mark.line + 1, str(key.value)
                seen[str(key.value)] = None
            waiting += [value for _, value in reversed(node.value)]


# How long a client may take to read a list page by page.
#
# A real apiserver has etcd compacted every five minutes, so the state that a list began with is gone after a while, and
# the client gets 410 with a token for the rest as it is now. kubesim keeps its history; this front only forgets what it
# has begun. Clients live in wall time, and so do their lists. Upstream:
# k8s.io/apiserver/pkg/storage/etcd3/{compact,store}.go.

COMPACTION_SECONDS = 300.0
LISTS_MAX = 10_000  # Older ones are forgotten, and may go on.


class PageTokens:
    """The revisions that clients are reading page by page, and since when."""

    def __init__(self, now: Callable[[], float] = wall_time) -> None:
        self._now = now
        self._begun: dict[int, float] = {}

    def note(self, response: Response) -> None:
        """A page goes out, and more will follow."""
        if response.continue_:
            self._begun.setdefault(response.revision, self._now())
            if len(self._begun) > LISTS_MAX:
                del self._begun[next(iter(self._begun))]

    def check(self, options: Options) -> None:
        """ExpiredError if the list that a request goes on with began too long ago."""
        if not options.continue_:
            return
        try:
            revision, start = continue_from(options.continue_)
        except ValueError:
            return  # The server says what is wrong with it.
        since = self._begun.get(revision)
        if since is not None and self._now() - since >= COMPACTION_SECONDS:
            raise expired_page(start)
