"""The JSON gateway: every method as a POST of JSON, for curl; and /health, /livez, /readyz, /version and /metrics.

Keys and values are base64, 64-bit numbers are strings, and a stream is a line for each message. A page of another site
that a browser shows is refused, since it could write here with the user's hands.

Upstream: api/etcdserverpb/gw, server/etcdserver/api/etcdhttp.
"""

from __future__ import annotations

import asyncio
import json
import re
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Mapping
from typing import Any
from urllib.parse import urlsplit

from aiohttp import web
from google.protobuf import json_format
from grpclib.const import Status
from prometheus_client import CollectorRegistry, Counter, ProcessCollector, generate_latest
from prometheus_client.core import GaugeMetricFamily, Metric

from kubesim.etcd.errors import EtcdError, StoppedError
from kubesim.etcd.grpc.alarms import NAMES
from kubesim.etcd.grpc.grpc_protocol import CALLER, Caller
from kubesim.etcd.grpc.messages import METHODS, Method
from kubesim.etcd.grpc.served_member import VERSION, WITHOUT_LEADER, Served
from kubesim.etcd.messages import RangeRequest

PREFIX = "/v3/"
OLD_PREFIX = "/v3/kv/lease/"
FOR_EVER_SECONDS = 1e9  # aiohttp counts in the loop's time, which may run at any speed.
HERE = re.compile(r"localhost|[0-9.]+|[0-9a-f:]+")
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
    """Answers what is not gRPC. `functions` are the services' methods by their route."""

    def __init__(self, served: Served, functions: Mapping[str, Callable[..., Any]], metrics: Metrics) -> None:
        self._served = served
        self._metrics = metrics
        self._methods = {method.path: (method, functions[method.route]) for method in METHODS
                         if method.path and method.route in functions}  # fmt: skip
        self._looks: dict[str, Callable[[web.BaseRequest], web.Response]] = {
            "/health": self._health,
            "/livez": self._probe,
            "/readyz": self._probe,
            "/version": self._version,
            "/metrics": self._metrics_page,
        }

    def server(self) -> web.Server:
        """Makes the protocol of each connection."""
        return web.Server(
            self._handle, handler_cancellation=True, access_log=None,
            keepalive_timeout=FOR_EVER_SECONDS, lingering_time=0.0,
        )  # fmt: skip

    async def _handle(self, request: web.BaseRequest) -> web.StreamResponse:
        if not is_from_here(request):
            return as_json({"error": "a page of another site may not use this etcd"}, 403)
        if request.path in self._looks and not self._served.is_running:
            return refused(Status.UNAVAILABLE, StoppedError.message)
        if request.path in self._looks:
            return self._looks[request.path](request) if request.method == "GET" else web.Response(status=405)
        path = request.path.replace(OLD_PREFIX, "/v3/lease/").removeprefix(PREFIX)
        if path not in self._methods:
            return web.Response(status=404, text="404 page not found\n")
        if request.method != "POST":
            return web.Response(status=405, text="Method Not Allowed\n")
        method, function = self._methods[path]
        try:
            message = json_format.Parse(await request.text() or "{}", method.request(), ignore_unknown_fields=True)
        except (json_format.ParseError, UnicodeDecodeError) as error:
            return refused(Status.INVALID_ARGUMENT, str(error))
        CALLER.set(Caller(request.headers.get("Authorization", "")))
        return await call(request, method, function, message)

    def _health(self, request: web.BaseRequest) -> web.Response:
        """`?exclude=NOSPACE` overlooks an alarm; `?serializable=true` asks about this member alone."""
        reason = ",".join(f"ALARM {name}" for name in self._alarms() if name not in request.query.getall("exclude", ()))
        if not reason and not self._served.leader_id and request.query.get("serializable") != "true":
            reason = "RAFT NO LEADER"
        return as_json({"health": "false" if reason else "true", "reason": reason}, 503 if reason else 200)

    def _probe(self, request: web.BaseRequest) -> web.Response:
        """What kubeadm's probes ask: a member without a leader is alive, but not ready."""
        checks = {"serializable_read": ""}
        if request.path == "/readyz":
            checks["data_corruption"] = "alarm activated: CORRUPT" if "CORRUPT" in self._alarms() else ""
            checks["linearizable_read"] = "" if self._served.leader_id else WITHOUT_LEADER
        checks = {name: checks[name] for name in sorted(checks) if name not in request.query.getall("exclude", ())}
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
    request: web.BaseRequest, method: Method, function: Callable[..., Any], message: Any
) -> web.StreamResponse:
    """Calls a method, and sends its answer or answers."""
    stream = web.StreamResponse(headers={"Content-Type": "application/json"})

    async def send(answer: Any) -> None:
        if not stream.prepared:
            await stream.prepare(request)
        await stream.write(text_of({"result": fields_of(answer)}))

    try:
        if not (method.client_streams or method.server_streams):
            return as_json(fields_of(await function(message)))
        await function(only(message, for_ever=method.name == "Watch"), send)
    except EtcdError as error:
        if not stream.prepared:
            return refused(Status(error.code), error.message)
        await stream.write(text_of({"error": {"grpc_code": error.code, "message": error.message}}))
    if not stream.prepared:
        await stream.prepare(request)
    await stream.write_eof()
    return stream


async def only(message: Any, *, for_ever: bool) -> AsyncIterator[Any]:
    """A stream of one message; `for_ever`: it does not end with that, since a watch would, too."""
    yield message
    if for_ever:
        await asyncio.Event().wait()


def is_from_here(request: web.BaseRequest) -> bool:
    """False for a request from another site's page, judged by the headers Origin and Host."""
    origin = urlsplit(request.headers.get("Origin", ""))
    if not origin.netloc:
        return "Origin" not in request.headers
    return origin.netloc == request.headers.get("Host") and bool(HERE.fullmatch(origin.hostname or ""))


def fields_of(message: Any) -> dict[str, Any]:
    """A message as JSON has it."""
    fields: dict[str, Any] = json_format.MessageToDict(message, preserving_proto_field_name=True)
    return fields


def refused(status: Status, message: str) -> web.Response:
    """An error, as the gateway returns it."""
    return as_json({"error": message, "code": status.value, "message": message}, HTTP_CODES.get(status, 500))


def as_json(fields: dict[str, Any], code: int = 200) -> web.Response:
    """An answer."""
    return web.Response(status=code, body=text_of(fields).rstrip(), content_type="application/json")


def text_of(fields: dict[str, Any]) -> bytes:
    """One line of JSON."""
    return json.dumps(fields, separators=(",", ":"), ensure_ascii=False).encode() + b"\n"


# -- metrics -------------------------------------------------------------------------------------------
# What a dashboard for etcd looks at, under etcd's own names.
#
# Left out: histograms of what a disk takes, bytes sent and received, and Go's own metrics.
#
# Upstream: etcd.io/docs, "Metrics".

CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8"
CALL = ("grpc_type", "grpc_service", "grpc_method")
KINDS = {(False, False): "unary", (True, False): "client_stream", (False, True): "server_stream",
         (True, True): "bidi_stream"}  # fmt: skip
ALL_KEYS = RangeRequest(b"\0", b"\0", count_only=True)


class Metrics:
    """The numbers of one member, read when they are asked for."""

    def __init__(self, served: Served) -> None:
        self._served = served
        self._registry = CollectorRegistry()
        self._registry.register(self)
        self._started = Counter("grpc_server_started", "Total number of RPCs started on the server.", CALL,
                                registry=self._registry)  # fmt: skip
        self._handled = Counter("grpc_server_handled", "Total number of RPCs completed on the server, regardless of "
                                "success or failure.", (*CALL, "grpc_code"), registry=self._registry)  # fmt: skip
        ProcessCollector(registry=self._registry)

    def counted(self, method: Method, function: Callable[..., Awaitable[Any]]) -> Callable[..., Awaitable[Any]]:
        """The same function; its calls are counted."""
        kind = KINDS[method.client_streams, method.server_streams]
        labels = (kind, method.service, method.name)

        async def call(*arguments: Any) -> Any:
            self._started.labels(*labels).inc()
            code = "Unknown"
            try:
                answer = await function(*arguments)
                code = "OK"
                return answer
            except EtcdError as error:
                code = Status(error.code).name.title().replace("_", "")  # As Go writes it: InvalidArgument.
                raise
            except asyncio.CancelledError:
                code = "Canceled"
                raise
            finally:
                self._handled.labels(*labels, code).inc()

        return call

    def page(self) -> bytes:
        """All metrics in Prometheus' text format."""
        return generate_latest(self._registry)

    def collect(self) -> Iterator[Metric]:
        """What prometheus_client asks a collector for."""
        served = self._served
        store = self._served.member.store
        version = GaugeMetricFamily("etcd_server_version", "Which version is running.", labels=["server_version"])
        version.add_metric([VERSION], 1)
        yield version
        for name, what, value in (
            ("etcd_server_has_leader", "Whether or not a leader exists.", served.leader_id != 0),
            ("etcd_server_is_leader", "Whether or not this member is a leader.", served.leader_id == served.member_id),
            ("etcd_server_proposals_committed_total", "The total number of consensus proposals committed.",
             served.raft_index),
            ("etcd_server_proposals_applied_total", "The total number of consensus proposals applied.",
             served.raft_index),
            ("etcd_mvcc_db_total_size_in_bytes", "Total size of the files in bytes.", served.size_bytes),
            ("etcd_mvcc_db_total_size_in_use_in_bytes", "Total size of the files in bytes.", served.size_bytes),
            ("etcd_debugging_mvcc_keys_total", "Total number of keys.", store.range(ALL_KEYS).count),
            ("etcd_debugging_mvcc_current_revision", "The current revision of store.", store.revision),
            ("etcd_debugging_mvcc_compact_revision", "The revision of the last compaction in store.",
             store.compacted_revision),
        ):  # fmt: skip
            yield GaugeMetricFamily(name, what, value)
