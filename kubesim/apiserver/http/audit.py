"""The audit log: one line of JSON per request, with the user, the action and the result.

The level is Metadata, so request and response bodies are not logged. The user and the authorization decision are
computed separately for the log, so that a server without an audit log has no overhead.

Left out: audit policies, other levels, the stages RequestReceived and ResponseStarted (a watch is logged when it
ends), the Status of a successful delete, and the API version of an unknown resource.
Upstream: k8s.io/apiserver/pkg/audit, k8s.io/apiserver/pkg/endpoints/filters/audit.go.
"""

from collections.abc import Callable
from contextlib import suppress
from typing import Any

from aiohttp import web

from kubesim.api import json_codec
from kubesim.api.errors import ApiError
from kubesim.api.stored import Object
from kubesim.api.wire import Options, Request
from kubesim.apiserver.auth.attributes import Attributes, attributes_of
from kubesim.apiserver.auth.users import user_info
from kubesim.apiserver.http.credentials import CredentialSource, impersonate, impersonations
from kubesim.apiserver.http.paths import RequestInfo, parse_path, unrouted_attributes, verb_of
from kubesim.apiserver.server import ApiServer

Sink = Callable[[bytes], Any]


class AuditLog:
    """Writes the audit events of one API server to `sink`."""

    def __init__(self, server: ApiServer, credentials: CredentialSource, sink: Sink) -> None:
        self._server = server
        self._credentials = credentials
        self._sink = sink

    def begin(self, request: web.BaseRequest, audit_id: str) -> Object:
        """Creates the event of a new request. Its token or permissions may be gone by the time it completes."""
        target = parse_path(request.rel_url.raw_path, self._server.catalogue.find)
        attributes = request_attributes(request, target)
        event: Object = {
            "kind": "Event",
            "apiVersion": "audit.k8s.io/v1",
            "level": "Metadata",
            "auditID": audit_id,
            "stage": "ResponseComplete",
            "requestURI": str(request.rel_url),
            "verb": attributes.verb,
            "user": {},  # Invalid credentials have no user, not even system:anonymous.
            "sourceIPs": [request.remote or "127.0.0.1"],
            "userAgent": request.headers.get("User-Agent", ""),
            "requestReceivedTimestamp": self._server.sim.clock.micro_timestamp(),
        }
        if attributes.resource:
            event["objectRef"] = object_reference(attributes, "" if target is None else target.resource.version)
        with suppress(ApiError):  # The request does not reach authorization.
            self._add_access(event, request, attributes)
        return event

    def _add_access(self, event: Object, request: web.BaseRequest, attributes: Attributes) -> None:
        credential = self._credentials(request)
        user = self._server.authenticate(credential)
        event["user"] = user_info(user)
        if wanted := impersonations(request.headers):
            identity = impersonate(self._server, credential, *wanted)
            user = self._server.authenticate(identity)
            event["impersonatedUser"] = user_info(user)
        decision = self._server.authorizer.decide(user, attributes, request.query.get("fieldSelector", ""))
        event["annotations"] = {
            "authorization.k8s.io/decision": "allow" if decision.allowed else "forbid",
            "authorization.k8s.io/reason": decision.reason,
        }

    def record(self, event: Object, code: int, body: bytes) -> None:
        """Logs the event of a completed request. `body` is used only for errors."""
        event["responseStatus"] = response_status(code, body)
        event["stageTimestamp"] = self._server.sim.clock.micro_timestamp()
        self._sink(json_codec.dumps(event) + b"\n")


def log_request_object(event: Object, request: Request) -> None:
    """Completes the objectRef from the body of a write. The name of a new object is not in the URL."""
    metadata = request.body.get("metadata") if isinstance(request.body, dict) else None
    if request.verb in ("create", "update") and isinstance(metadata, dict):
        for field in ("name", "uid", "resourceVersion"):
            if metadata.get(field):
                event["objectRef"].setdefault(field, metadata[field])


def request_attributes(request: web.BaseRequest, target: RequestInfo | None) -> Attributes:
    """Returns the authorization attributes of a request."""
    if target is None:
        return unrouted_attributes(request.method, request.rel_url.raw_path, request.query)
    try:
        verb = verb_of(request.method, target, dict(request.rel_url.query))
    except ApiError:
        verb = request.method.lower()
    options = Options(field_selector=request.query.get("fieldSelector", ""))
    return attributes_of(
        Request(verb, target.resource, target.namespace, target.name, target.subresource, options=options)
    )


def object_reference(attributes: Attributes, version: str) -> Object:
    """Returns the objectRef of an audit event."""
    parts = {
        "resource": attributes.resource,
        "namespace": attributes.namespace,
        "name": attributes.name,
        "apiGroup": attributes.group,
        "apiVersion": version,
        "subresource": attributes.subresource,
    }
    return {name: value for name, value in parts.items() if value}


def response_status(code: int, body: bytes) -> Object:
    """Returns the responseStatus of an audit event, with the reason and message of an error."""
    status: Object = {"metadata": {}, "code": code}
    if code < 400:
        return status
    try:
        decoded = json_codec.loads(body)
    except json_codec.JSONDecodeError:
        return status
    if not isinstance(decoded, dict):
        return status  # A proxied server can return any body.
    return status | {key: decoded[key] for key in ("status", "message", "reason", "details") if decoded.get(key)}
