"""The JSON gateway: every gRPC method as an HTTP POST, and /health, /livez, /readyz, /version and /metrics.

Keys and values are base64, 64-bit integers are strings, and a stream has one message per line. Cross-origin requests
are rejected, so that a web page cannot write to this etcd through the user's browser.

Upstream: api/etcdserverpb/gw, server/etcdserver/api/etcdhttp.
"""

import json
import re
from collections.abc import AsyncIterator, Callable, Mapping
from typing import Any
from urllib.parse import urlsplit

from aiohttp import web
from google.protobuf import json_format
from grpclib.const import Status

from kubesim.etcd.errors import EtcdError, StoppedError
from kubesim.etcd.grpc.alarms import NAMES
from kubesim.etcd.grpc.grpc_protocol import CALLER, Caller
from kubesim.etcd.grpc.messages import METHODS, Method
from kubesim.etcd.grpc.metrics import CONTENT_TYPE, Metrics
from kubesim.etcd.grpc.served_member import VERSION, WITHOUT_LEADER, ServedMember

PREFIX = "/v3/"
ALIASES = {"/v3beta/": PREFIX, "/v3/kv/lease/": "/v3/lease/", "/v3/maintenance/hashkv": "/v3/maintenance/hash"}
CHECKS = {
    "livez": ("serializable_read",),
    "readyz": ("data_corruption", "linearizable_read", "non_learner", "serializable_read"),
}
NO_TIMEOUT_SECONDS = 1e9  # aiohttp measures timeouts in the loop's virtual time, which may run at any speed.
ALLOWED_HOST = re.compile(r"localhost|[0-9.]+|[0-9a-f:]+")
NOT_BASE64 = re.compile(r"[^A-Za-z0-9+/_=\r\n-]")
HTTP_CODES = {
    Status.INVALID_ARGUMENT: 400,
    Status.NOT_FOUND: 404,
    Status.ALREADY_EXISTS: 409,
    Status.PERMISSION_DENIED: 403,
    Status.RESOURCE_EXHAUSTED: 429,
    Status.FAILED_PRECONDITION: 400,
    Status.OUT_OF_RANGE: 400,
    Status.UNIMPLEMENTED: 501,
    Status.UNAVAILABLE: 503,
    Status.UNAUTHENTICATED: 401,
}


class Gateway:
    """Serves all requests that are not gRPC. `functions` maps each route to the service's method."""

    def __init__(self, served: ServedMember, functions: Mapping[str, Callable[..., Any]], metrics: Metrics) -> None:
        self._served = served
        self._metrics = metrics
        self._methods = {
            method.path: (method, functions[method.route])
            for method in METHODS
            if method.path and method.route in functions
        }
        self._get_handlers: dict[str, Callable[[web.BaseRequest], web.Response]] = {
            "/health": self._health,
            "/livez": self._probe,
            "/readyz": self._probe,
            "/version": self._version,
            "/metrics": self._metrics_page,
        }
        for probe, checks in CHECKS.items():
            for check in checks:
                self._get_handlers[f"/{probe}/{check}"] = self._probe

    def server(self) -> web.Server:
        """Returns the protocol factory for HTTP/1 connections."""
        return web.Server(
            self._handle,
            handler_cancellation=True,
            access_log=None,
            keepalive_timeout=NO_TIMEOUT_SECONDS,
            lingering_time=0.0,
        )

    async def _handle(self, request: web.BaseRequest) -> web.StreamResponse:
        if not is_same_origin(request):
            return as_json({"error": "cross-origin requests are not allowed"}, 403)
        if request.path in self._get_handlers and not self._served.is_running:
            return error_response(Status.UNAVAILABLE, StoppedError.message)
        if request.path in self._get_handlers:
            return self._get_handlers[request.path](request) if request.method == "GET" else web.Response(status=405)
        path = request.path
        for alias, replacement in ALIASES.items():
            path = path.replace(alias, replacement)
        path = path.removeprefix(PREFIX)
        if path not in self._methods:
            return web.Response(status=404, text="404 page not found\n")
        if request.method != "POST":
            return web.Response(status=405, text="Method Not Allowed\n")
        method, function = self._methods[path]
        try:
            messages = parse_messages(await request.text(), method)
        except (json_format.ParseError, ValueError, RecursionError) as error:
            return error_response(Status.INVALID_ARGUMENT, str(error))
        CALLER.set(Caller(request.headers.get("Authorization", "")))
        return await call(request, method, function, messages)

    def _health(self, request: web.BaseRequest) -> web.Response:
        """Serves /health. `?exclude=NOSPACE` ignores an alarm, and `?serializable=true` skips the leader check."""
        alarms = [name for name in self._alarms() if name not in request.query.getall("exclude", ())]
        reason = f"ALARM {alarms[0]}" if alarms else ""
        if not reason and not self._served.leader_id and request.query.get("serializable") != "true":
            reason = "RAFT NO LEADER"
        return as_json({"health": "false" if reason else "true", "reason": reason}, 503 if reason else 200)

    def _probe(self, request: web.BaseRequest) -> web.Response:
        """Serves kubeadm's probes, /livez and /readyz. A member without a leader is live but not ready."""
        failures = {
            "data_corruption": "alarm activated: CORRUPT" if "CORRUPT" in self._alarms() else "",
            "linearizable_read": "" if self._served.leader_id else WITHOUT_LEADER,
        }
        _, probe, *selected = request.path.split("/")
        names = selected or [name for name in CHECKS[probe] if name not in request.query.getall("exclude", ())]
        checks = {name: failures.get(name, "") for name in names}
        lines = "".join(f"[-]{name} failed: {why}\n" if why else f"[+]{name} ok\n" for name, why in checks.items())
        if any(checks.values()):
            return web.Response(status=503, text=f"{lines}\n")
        return web.Response(text=f"{lines if 'verbose' in request.query else ''}ok\n")

    def _alarms(self) -> list[str]:
        return [NAMES[alarm] for _, alarm in self._served.alarms.active()]

    def _version(self, _: web.BaseRequest) -> web.Response:
        return as_json({"etcdserver": VERSION, "etcdcluster": VERSION.rpartition(".")[0] + ".0"})

    def _metrics_page(self, _: web.BaseRequest) -> web.Response:
        return web.Response(body=self._metrics.page(), headers={"Content-Type": CONTENT_TYPE})


async def call(
    request: web.BaseRequest, method: Method, function: Callable[..., Any], messages: list[Any]
) -> web.StreamResponse:
    """Calls a method and sends its response or its stream of responses."""
    stream = web.StreamResponse(headers={"Content-Type": "application/json"})

    async def send(response: Any) -> None:
        if not stream.prepared:
            await stream.prepare(request)
        await stream.write(text_of({"result": fields_of(response)}))

    try:
        if not (method.client_streams or method.server_streams):
            return as_json(fields_of(await function(messages[0])))
        await function(as_stream(messages), send)
    except EtcdError as error:
        if not stream.prepared:
            return error_response(Status(error.code), error.message)
        await stream.write(text_of({"error": {"grpc_code": error.code, "message": error.message}}))
    if not stream.prepared:
        await stream.prepare(request)
    await stream.write_eof()
    return stream


def parse_messages(body: str, method: Method) -> list[Any]:
    """Parses the JSON objects of a request body. An empty body is one empty message."""
    messages = []
    rest = body.strip() or "{}"
    while rest:
        fields, end = json.JSONDecoder().raw_decode(rest)
        messages.append(json_format.Parse(rest[:end], method.request(), ignore_unknown_fields=True))
        check_base64(fields, messages[-1].DESCRIPTOR)
        rest = rest[end:].lstrip()
    return messages


def check_base64(value: Any, descriptor: Any) -> None:
    """Raises ValueError for a bytes field with characters outside base64, which Python's decoder would drop."""
    if isinstance(value, list):
        for item in value:
            check_base64(item, descriptor)
    if not isinstance(value, dict):
        return
    for field in descriptor.fields:
        content = value.get(field.name) or value.get(field.json_name) or ""
        if field.message_type is not None:
            check_base64(content, field.message_type)
        elif field.type == field.TYPE_BYTES and (illegal := NOT_BASE64.search(content)):
            raise ValueError(f"illegal base64 data at input byte {illegal.start()}")


async def as_stream(messages: list[Any]) -> AsyncIterator[Any]:
    """Yields the messages, as a gRPC stream does."""
    for message in messages:
        yield message


def is_same_origin(request: web.BaseRequest) -> bool:
    """Whether the request has no Origin header, or one that matches its Host and is localhost or an IP address."""
    origin = urlsplit(request.headers.get("Origin", ""))
    if not origin.netloc:
        return "Origin" not in request.headers
    return origin.netloc == request.headers.get("Host") and bool(ALLOWED_HOST.fullmatch(origin.hostname or ""))


def fields_of(message: Any) -> dict[str, Any]:
    """Converts a protobuf message to JSON fields."""
    fields: dict[str, Any] = json_format.MessageToDict(message, preserving_proto_field_name=True)
    return fields


def error_response(status: Status, message: str) -> web.Response:
    """Builds the gateway's response for an error."""
    return as_json({"error": message, "code": status.value, "message": message}, HTTP_CODES.get(status, 500))


def as_json(fields: dict[str, Any], code: int = 200) -> web.Response:
    """Builds a JSON response."""
    return web.Response(status=code, body=text_of(fields).rstrip(), content_type="application/json")


def text_of(fields: dict[str, Any]) -> bytes:
    """Encodes one line of JSON."""
    return json.dumps(fields, separators=(",", ":"), ensure_ascii=False).encode() + b"\n"
