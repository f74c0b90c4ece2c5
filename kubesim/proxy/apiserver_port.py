"""The API server's HTTPS port, as programs in Pods reach it through the Service default/kubernetes.

Its certificate is signed by the CA that Pods have in ca.crt. A virtual run has no CA and uses a placeholder.

A request with a token has the permissions of its ServiceAccount. An anonymous request can read only the public paths,
and otherwise gets 403. Upstream: the ClusterRole system:public-info-viewer, and the handlers of k8s.io/apiserver.

Left out: watches, streaming subresources and query parameters. kubectl and client libraries use the full HTTP server
instead.
"""

from __future__ import annotations

import json
from functools import lru_cache
from typing import Any

from kubesim import KUBERNETES_MINOR, KUBERNETES_VERSION
from kubesim.api import json_codec
from kubesim.api.certificates import SIGNED, make_request
from kubesim.api.errors import ApiError, BadRequestError, NotFoundError, TransportError
from kubesim.api.resources import BY_PLURAL
from kubesim.api.tokens import TokenSigner, Trust, issuer_page
from kubesim.api.traffic import HttpCall
from kubesim.api.wire import BearerToken, Request, Response, Transport

ADDRESS = "kubernetes.default.svc"
PUBLIC = ("/healthz", "/livez", "/readyz")
VERSION = {"major": "1", "minor": str(KUBERNETES_MINOR), "gitVersion": KUBERNETES_VERSION, "platform": "linux/amd64"}
PLAIN_TEXT = "text/plain; charset=utf-8"
JSON = "application/json"
VERBS = {"DELETE": "delete", "PATCH": "patch", "POST": "create", "PUT": "update"}
NAMES = ("kubernetes", "kubernetes.default", ADDRESS, f"{ADDRESS}.cluster.local", "10.96.0.1")
DAY_SECONDS = 86400
HttpResponse = tuple[int, dict[str, str], bytes]


@lru_cache(maxsize=16)
def certificate_of(trust: Trust) -> str:
    """The API server's serving certificate, as PEM."""
    if trust.sign_request is None:
        return SIGNED
    return trust.sign_request(make_request("kube-apiserver", NAMES), 365 * DAY_SECONDS, ("server auth",))


async def handle_request(call: HttpCall, apiserver: Transport, signer: TokenSigner | None = None) -> HttpResponse:
    """Handles a request and returns the status code, headers and body."""
    if not call.tls:
        return 400, {"Content-Type": PLAIN_TEXT}, b"Client sent an HTTP request to an HTTPS server.\n"
    path = call.path.partition("?")[0]
    if path in PUBLIC:
        return 200, {"Content-Type": PLAIN_TEXT}, b"ok"
    if path == "/version":
        return _json(200, VERSION)
    token = call.headers.get("authorization", "").partition("Bearer ")[2]
    if not token:
        message = f'forbidden: User "system:anonymous" cannot get path "{path}"'
        status = {
            "kind": "Status",
            "apiVersion": "v1",
            "metadata": {},
            "status": "Failure",
            "message": message,
            "reason": "Forbidden",
            "details": {},
            "code": 403,
        }
        return _json(403, status)
    if path.rstrip("/") == "/api":
        return _json(200, {"kind": "APIVersions", "versions": ["v1"]})
    page = issuer_page(path, signer, ADDRESS) if signer is not None else None
    if page is not None:
        return _json(200, page)
    try:
        request = request_of(call, path, token)
        return _json(*_body(request, await apiserver.request(request)))
    except ApiError as error:
        return _json(error.code, error.status())
    except TransportError:
        return 503, {"Content-Type": PLAIN_TEXT}, b"service unavailable\n"


def request_of(call: HttpCall, path: str, token: str) -> Request:
    """Converts an HTTP call such as `GET /api/v1/namespaces/default/pods/web` to an API request."""
    parts = path.strip("/").split("/")
    prefix_length = 2 if parts[0] == "api" else 3  # /api/VERSION or /apis/GROUP/VERSION
    version = parts[1:prefix_length]
    rest = parts[prefix_length:]
    namespace = rest[1] if rest[:1] == ["namespaces"] and len(rest) > 2 else ""
    plural, name, subresource = ([*(rest[2:] if namespace else rest), "", "", ""])[:3]
    resource = BY_PLURAL.get(("/".join(version), plural))
    if resource is None or parts[0] not in ("api", "apis"):
        raise NotFoundError("the server could not find the requested resource")
    verb = VERBS.get(call.method, "get" if name else "list")
    try:
        body = json.loads(call.body) if call.body else None
    except ValueError:
        raise BadRequestError("the request body is not valid JSON") from None
    patch_type = call.headers.get("content-type", "") if verb == "patch" else ""
    return Request(
        verb,
        resource,
        namespace,
        name,
        subresource,
        body,
        patch_type,
        credential=BearerToken(token),
        user_agent=call.headers.get("user-agent", ""),
    )


def _body(request: Request, response: Response) -> tuple[int, Any]:
    if request.verb == "list":
        metadata = {"resourceVersion": str(response.revision)}
        kind = {"kind": f"{request.resource.kind}List", "apiVersion": request.resource.api_version}
        return response.code, {**kind, "metadata": metadata, "items": [each.object for each in response.items]}
    return response.code, response.stored.object if response.stored is not None else response.status


def _json(code: int, body: Any) -> HttpResponse:
    return code, {"Content-Type": JSON}, json_codec.dumps(body, indent=True)
