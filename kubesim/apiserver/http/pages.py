"""Everything that is no resource: discovery, OpenAPI, health, version, metrics."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from hashlib import sha512
from typing import TYPE_CHECKING

from kubesim.api import protobuf
from kubesim.api.errors import MethodNotSupportedError, NotFoundError
from kubesim.api.stored import Object
from kubesim.api.tokens import KEYS, issuer_page
from kubesim.apiserver.http.answers import encode, indented
from kubesim.apiserver.http.api import Answer
from kubesim.apiserver.http.discovery import Discovery
from kubesim.apiserver.http.negotiation import (
    DISCOVERY,
    GROUP_DISCOVERY,
    JSON_TYPE,
    PROTOBUF_TYPE,
    negotiate,
    version_info,
    wants_protobuf,
)
from kubesim.apiserver.http.openapi import OpenApi, version_2_protobuf
from kubesim.apiserver.http.paths import UNKNOWN_METHOD
from kubesim.apiserver.server import ApiServer

if TYPE_CHECKING:
    from kubesim.apiserver.http.metrics import Metrics

METRICS_TYPE = "text/plain; version=0.0.4; charset=utf-8"
TEXT = "text/plain; charset=utf-8"
AGGREGATED = f"g={DISCOVERY};v=v2;as={GROUP_DISCOVERY}"
OPENAPI = "/openapi/v3"
OPENAPI_2_TYPE = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf"


class Pages:
    """The pages of one front."""

    def __init__(self, server: ApiServer, metrics: Metrics | None) -> None:
        self._server = server
        self._metrics = metrics
        self.bind("")

    def bind(self, address: str) -> None:
        """Says where the front can be reached, which discovery repeats."""
        self._address = address
        self._discovery = Discovery(address, self._server.catalogue)
        self._openapi = OpenApi(self._server.schema, self._discovery, self._server.catalogue)

    def answer(self, method: str, path: str, query: Mapping[str, list[str]], sent: Mapping[str, str]) -> Answer | None:
        """The page at a path; None if there is none. `sent` are the headers of the request."""
        if method not in ("GET", "HEAD"):
            raise MethodNotSupportedError(UNKNOWN_METHOD)
        path = path.rstrip("/") or "/"
        first = path.split("/")[1]
        if first in CHECKS:
            code, text = health(path, query, self._fails)
            return Answer(text.encode(), code, TEXT, headers={"X-Content-Type-Options": "nosniff"})
        if path == "/version":
            return Answer(next(indented(encode(version_info()))))
        if (page := issuer_page(path, self._server.tokens.signer, self._address)) is not None:
            return Answer(encode(page), 200, "application/jwk-set+json" if path == KEYS else JSON_TYPE)
        if path == "/metrics" and self._metrics is not None:
            return Answer(self._metrics.text(), 200, METRICS_TYPE)
        if path == "/openapi/v2":
            if "proto-openapi" in sent.get("Accept", ""):
                return Answer(version_2_protobuf(), 200, OPENAPI_2_TYPE)
            return Answer(self._openapi.version_2(), 200, JSON_TYPE)
        if path == OPENAPI or path.startswith(f"{OPENAPI}/"):
            return self._openapi_page(sent, query, path[len(OPENAPI) + 1 :])
        if path == "/":
            return _json({"paths": self._paths()})
        return self._discovery_page(sent, path)

    def _discovery_page(self, sent: Mapping[str, str], path: str) -> Answer | None:
        parts = path.strip("/").split("/")
        document: Object | None = None
        if path in ("/api", "/apis"):
            form = negotiate(sent.get("Accept", ""), DISCOVERY, (GROUP_DISCOVERY,))
            if form.as_ and form.version == "v2":
                document = self._discovery.aggregated(core=path == "/api")
                answer = _document(document, f"{form.media};{AGGREGATED}", in_protobuf=form.media == PROTOBUF_TYPE)
                return _unless_known(answer, sha512(answer.body).hexdigest().upper(), sent, "public")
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

    def _openapi_page(self, sent: Mapping[str, str], query: Mapping[str, list[str]], path: str) -> Answer:
        if not path:
            return _json(self._openapi.index())
        caching = "public, immutable" if "hash" in query else ""
        return _unless_known(Answer(self._openapi.document(path)), self._openapi.hash(path), sent, caching)

    def _paths(self) -> list[str]:
        groups = [path for name, versions in self._discovery.groups()
                  for path in (f"/apis/{name}", *(f"/apis/{name}/{version}" for version in versions))]  # fmt: skip
        return sorted(
            ["/api", "/api/v1", "/apis", "/healthz", "/livez", "/metrics", OPENAPI, "/readyz", "/version", *groups]
        )

    def _fails(self, check: str) -> bool:
        """A server that has no watch cache for anything has not started."""
        return check == "informer-sync" and not self._server.registries


def _unless_known(answer: Answer, tag: str, sent: Mapping[str, str], caching: str) -> Answer:
    """An answer with its ETag; only 304 for a client that has it."""
    headers = {"Etag": f'"{tag}"', "Vary": "Accept"} | ({"Cache-Control": caching} if caching else {})
    if sent.get("If-None-Match") == headers["Etag"]:
        answer = answer._replace(body=b"", code=304)
    return answer._replace(headers=headers)


def _document(document: Object, content_type: str, *, in_protobuf: bool) -> Answer:
    return Answer(protobuf.encode(document) if in_protobuf else encode(document), 200, content_type)


def _json(obj: Object) -> Answer:
    return Answer(encode(obj))


# `/healthz`, `/livez`, `/readyz`: is the server alive, and may it be asked?
#
# Each consists of named checks, which have paths of their own: `/readyz?verbose`, `/livez/etcd`. Upstream:
# k8s.io/apiserver/pkg/server/healthz.

COMMON = ("ping", "log", "etcd")
_BEFORE_REGISTRATION = (
    "start-apiserver-admission-initializer",
    "generic-apiserver-start-informers",
    "priority-and-fairness-config-consumer",
    "priority-and-fairness-filter",
    "storage-object-count-tracker-hook",
    "start-apiextensions-informers",
    "start-apiextensions-controllers",
    "crd-informer-synced",
    "start-system-namespaces-controller",
    "start-cluster-authentication-info-controller",
    "start-kube-apiserver-identity-lease-controller",
    "start-kube-apiserver-identity-lease-garbage-collector",
    "storage-readiness",
    "start-legacy-token-tracking-controller",
    "start-service-ip-repair-controllers",
    "rbac/bootstrap-roles",
    "scheduling/bootstrap-system-priority-classes",
    "priority-and-fairness-config-producer",
    "bootstrap-controller",
    "start-kubernetes-service-cidr-controller",
    "aggregator-reload-proxy-client-cert",
    "start-kube-aggregator-informers",
    "apiservice-status-local-available-controller",
    "apiservice-status-remote-available-controller",
    "apiservice-registration-controller",
    "apiservice-discovery-controller",
    "kube-apiserver-autoregistration",
)
_AFTER_REGISTRATION = ("apiservice-openapi-controller", "apiservice-openapiv3-controller")
HOOKS = (
    *(f"poststarthook/{name}" for name in _BEFORE_REGISTRATION),
    "autoregister-completion",
    *(f"poststarthook/{name}" for name in _AFTER_REGISTRATION),
)
CHECKS: dict[str, tuple[str, ...]] = {
    "healthz": COMMON + HOOKS,
    "livez": COMMON + HOOKS,
    "readyz": (*COMMON, "etcd-readiness", "informer-sync", *HOOKS, "shutdown"),
}


def health(path: str, query: Mapping[str, Sequence[str]], fails: Callable[[str], bool]) -> tuple[int, str]:
    """Code and text for a health path; `fails` says whether a check fails. NotFoundError for an unknown check."""
    endpoint, _, check = path.strip("/").partition("/")
    checks = CHECKS[endpoint]
    if check:
        if check not in checks:
            raise NotFoundError("the server could not find the requested resource")
        return (500, "internal server error: check failed\n") if fails(check) else (200, "ok")
    excluded = set(query.get("exclude", ()))
    lines, failed = [], False
    for name in checks:
        if name in excluded:
            lines.append(f"[+]{name} excluded: ok")
        elif fails(name):
            failed = True
            lines.append(f"[-]{name} failed: reason withheld")
        else:
            lines.append(f"[+]{name} ok")
    if unknown := sorted(excluded - set(checks)):
        names = ",".join(f'"{name}"' for name in unknown)
        lines.append(f"warn: some health checks cannot be excluded: no matches for {names}")
    if failed:
        return 500, "\n".join([*lines, f"{endpoint} check failed\n"])
    return 200, "\n".join([*lines, f"{endpoint} check passed\n"]) if "verbose" in query else "ok"
