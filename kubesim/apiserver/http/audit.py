"""The audit log: one line of JSON per request, with the user, the action and the result.

The level is Metadata, so request and response bodies are not logged. The user and the authorization decision are
recomputed when the line is written, so that a server without an audit log has no overhead.

Left out: audit policies, other levels, and the stages RequestReceived and ResponseStarted (a watch is logged when it
ends).
Upstream: k8s.io/apiserver/pkg/audit, k8s.io/apiserver/pkg/endpoints/filters/audit.go.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from aiohttp import web

from kubesim.api import json_codec
from kubesim.api.errors import ApiError
from kubesim.api.stored import Object
from kubesim.api.wire import Credential
from kubesim.apiserver.auth.attributes import Attributes
from kubesim.apiserver.auth.users import User, user_info
from kubesim.apiserver.http.credentials import CredentialSource, impersonations
from kubesim.apiserver.http.paths import RequestInfo, parse_path, verb_of
from kubesim.apiserver.server import ApiServer

Sink = Callable[[bytes], Any]


class AuditLog:
    """Writes the audit events of one API server to `sink`."""

    def __init__(self, server: ApiServer, credentials: CredentialSource, sink: Sink) -> None:
        self._server = server
        self._credentials = credentials
        self._sink = sink

    def record(self, request: web.BaseRequest, audit_id: str, received: str, code: int, body: bytes) -> None:
        """Logs a completed request. `body` is used only for errors."""
        user, impersonated = self._users(request)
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
            "user": user_info(user),
        }
        if impersonated is not None:
            event["impersonatedUser"] = user_info(impersonated)
        event["sourceIPs"] = [request.remote or "127.0.0.1"]
        event["userAgent"] = request.headers.get("User-Agent", "")
        if target is not None:
            event["objectRef"] = object_reference(target)
        event["responseStatus"] = response_status(code, body)
        event["requestReceivedTimestamp"] = received
        event["stageTimestamp"] = self._server.sim.clock.micro_timestamp()
        if code != 401:
            decision = self._server.authorizer.decide(impersonated or user, attributes)
            event["annotations"] = {
                "authorization.k8s.io/decision": "allow" if decision.allowed else "forbid",
                "authorization.k8s.io/reason": decision.reason,
            }
        self._sink(json_codec.dumps(event) + b"\n")

    def _users(self, request: web.BaseRequest) -> tuple[User, User | None]:
        try:
            wanted = impersonations(request.headers)
        except ApiError:
            wanted = None
        return self._user(self._credentials(request)), None if wanted is None else self._user(wanted[0])

    def _user(self, credential: Credential) -> User:
        try:
            return self._server.authenticate(credential)
        except ApiError:
            return User("")  # Invalid credentials have no user, not even system:anonymous.


def request_attributes(request: web.BaseRequest, target: RequestInfo | None) -> Attributes:
    """Returns the authorization attributes of a request."""
    if target is None:
        return Attributes({"HEAD": "get"}.get(request.method, request.method.lower()), path=request.path)
    try:
        verb = verb_of(request.method, target, dict(request.rel_url.query))
    except ApiError:
        verb = request.method.lower()
    resource = target.resource
    return Attributes(verb, target.namespace, resource.group, resource.plural, target.subresource, target.name)


def object_reference(target: RequestInfo) -> Object:
    """Returns the objectRef of an audit event."""
    resource = target.resource
    parts = {
        "resource": resource.plural,
        "namespace": target.namespace,
        "name": target.name,
        "apiGroup": resource.group,
        "apiVersion": resource.version,
        "subresource": target.subresource,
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
    return status | {key: decoded[key] for key in ("status", "message", "reason") if decoded.get(key)}
