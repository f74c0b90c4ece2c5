"""Serves the non-resource URLs: discovery, OpenAPI, health checks, version and metrics.

Unlike upstream, every path allows only GET and HEAD, and ignores a trailing slash. Some 404s are a Status instead of
plain text, or vice versa. Left out: discovery in YAML, and the redirect for an outdated OpenAPI hash.
"""

from collections.abc import Mapping
from hashlib import sha512
from typing import TYPE_CHECKING

from kubesim.api import protobuf
from kubesim.api.errors import MethodNotSupportedError, NotFoundError, ServiceUnavailableError
from kubesim.api.stored import Object
from kubesim.api.tokens import KEYS, issuer_page
from kubesim.apiserver.http.api import HttpResponse
from kubesim.apiserver.http.discovery import Discovery
from kubesim.apiserver.http.encoding import encode, indent
from kubesim.apiserver.http.health import CHECKS, health, sli_metrics
from kubesim.apiserver.http.negotiation import (
    DISCOVERY,
    GROUP_DISCOVERY,
    JSON_TYPE,
    PROTOBUF_TYPE,
    negotiate,
    wants_protobuf,
)
from kubesim.apiserver.http.openapi import OpenApi
from kubesim.apiserver.http.paths import UNKNOWN_METHOD
from kubesim.apiserver.http.version_info import version_info
from kubesim.apiserver.server import ApiServer

if TYPE_CHECKING:
    from kubesim.apiserver.http.metrics import Metrics

METRICS_TYPE = "text/plain; version=0.0.4; charset=utf-8"
TEXT = "text/plain; charset=utf-8"
AGGREGATED = f"g={DISCOVERY};v=v2;as={GROUP_DISCOVERY}"
OPENAPI = "/openapi/v3"
OPENAPI_2_TYPE = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf"
FIXED_PATHS = (
    "/.well-known/openid-configuration", "/api", "/api/v1", "/apis", "/healthz", "/livez", "/metrics", "/metrics/slis",
    "/openapi/v2", OPENAPI, KEYS, "/readyz", "/version",
)  # fmt: skip


class NonResourceHandler:
    """Handles the non-resource URLs of one API server."""

    def __init__(self, server: ApiServer, metrics: Metrics | None) -> None:
        self._server = server
        self._metrics = metrics
        self.bind("")

    def bind(self, address: str) -> None:
        """Sets the server's address, which discovery reports."""
        self._address = address
        self._discovery = Discovery(address, self._server.catalogue)
        self._openapi = OpenApi(self._server.schema, self._discovery, self._server.catalogue)

    async def respond(
        self, method: str, path: str, query: Mapping[str, list[str]], sent: Mapping[str, str]
    ) -> HttpResponse | None:
        """Returns the response for a path, or None if the path is unknown. `sent` are the request headers."""
        response = await self._page(path.rstrip("/") or "/", query, sent)
        if response is None and self._is_stale(path):
            raise ServiceUnavailableError("the server is currently unable to handle the request")
        if response is not None and method not in ("GET", "HEAD"):
            raise MethodNotSupportedError(UNKNOWN_METHOD)
        return response

    def _is_stale(self, path: str) -> bool:
        """Whether the path belongs to an extension API server that is currently unavailable."""
        parts = path.strip("/").split("/")
        return len(parts) > 2 and parts[0] == "apis" and self._server.catalogue.is_stale(parts[1], parts[2])

    async def _page(self, path: str, query: Mapping[str, list[str]], sent: Mapping[str, str]) -> HttpResponse | None:
        first = path.split("/")[1]
        if first in CHECKS:
            code, text = await health(path, query, self._server.check_etcd)
            return HttpResponse(text.encode(), code, TEXT, headers={"X-Content-Type-Options": "nosniff"})
        if path == "/version":
            return HttpResponse(next(indent(encode(version_info()))))
        if (page := issuer_page(path, self._server.tokens.signer, self._address)) is not None:
            return HttpResponse(encode(page), 200, "application/jwk-set+json" if path == KEYS else JSON_TYPE)
        if path == "/metrics":
            if self._metrics is None:
                raise NotFoundError("kubesim: only the HTTPS server of `kubesim start` serves /metrics")
            return HttpResponse(self._metrics.text(), 200, METRICS_TYPE)
        if path == "/metrics/slis":
            text = await sli_metrics(self._server.check_etcd)
            return HttpResponse(text.encode(), 200, METRICS_TYPE)
        if path == "/openapi/v2":
            if "proto-openapi" in sent.get("Accept", ""):
                return HttpResponse(self._openapi.version_2_protobuf(), 200, OPENAPI_2_TYPE)
            return HttpResponse(self._openapi.version_2(), 200, JSON_TYPE)
        if path == OPENAPI or path.startswith(f"{OPENAPI}/"):
            return self._openapi_page(sent, query, path[len(OPENAPI) + 1 :])
        if path == "/":
            return HttpResponse(next(indent(encode({"paths": self._paths()}))))
        return self._discovery_page(sent, path)

    def _discovery_page(self, sent: Mapping[str, str], path: str) -> HttpResponse | None:
        parts = path.strip("/").split("/")
        document: Object | None = None
        if path in ("/api", "/apis"):
            form = negotiate(sent.get("Accept", ""), DISCOVERY, (GROUP_DISCOVERY,))
            if form.as_:
                document = self._discovery.aggregated(core=path == "/api")
                response = _document(document, f"{form.media};{AGGREGATED}", in_protobuf=form.media == PROTOBUF_TYPE)
                return _with_etag(response, sha512(response.body).hexdigest().upper(), sent, "public")
            document = self._discovery.versions() if path == "/api" else self._discovery.group_list()
        elif parts[0] == "api" and len(parts) == 2:
            document = self._discovery.resource_list("", parts[1])
        elif parts[0] == "apis" and len(parts) == 2:
            document = self._discovery.group(parts[1])
        elif parts[0] == "apis" and len(parts) == 3:
            document = self._discovery.resource_list(parts[1], parts[2])
        if document is None:
            return None
        in_protobuf = wants_protobuf(sent.get("Accept", ""))
        return _document(document, PROTOBUF_TYPE if in_protobuf else JSON_TYPE, in_protobuf=in_protobuf)

    def _openapi_page(self, sent: Mapping[str, str], query: Mapping[str, list[str]], path: str) -> HttpResponse:
        if not path:
            return _json(self._openapi.index())
        caching = "public, immutable" if "hash" in query else ""
        return _with_etag(HttpResponse(self._openapi.document(path)), self._openapi.hash(path), sent, caching)

    def _paths(self) -> list[str]:
        groups = []
        for name, versions in self._discovery.groups():
            groups += [f"/apis/{name}", *(f"/apis/{name}/{version}" for version in versions)]
        checks = [f"/{endpoint}/{name}" for endpoint, names in CHECKS.items() for name in names]
        return sorted([*FIXED_PATHS, *groups, *checks])


def _with_etag(response: HttpResponse, tag: str, sent: Mapping[str, str], caching: str) -> HttpResponse:
    """Adds the ETag to a response, and turns it into 304 Not Modified if the client has that version."""
    headers = {"Etag": f'"{tag}"', "Vary": "Accept"} | ({"Cache-Control": caching} if caching else {})
    if sent.get("If-None-Match") == headers["Etag"]:
        response = response._replace(body=b"", code=304)
    return response._replace(headers=headers)


def _document(document: Object, content_type: str, *, in_protobuf: bool) -> HttpResponse:
    return HttpResponse(protobuf.encode(document) if in_protobuf else encode(document), 200, content_type)


def _json(obj: Object) -> HttpResponse:
    return HttpResponse(encode(obj))
