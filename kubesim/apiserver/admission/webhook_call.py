"""Calls one admission webhook: sends an AdmissionReview and parses the response.

If the simulated network has an endpoint `webhook/HOST[:PORT][/PATH]`, the call goes there, so that a test can have
webhooks in virtual time. Otherwise it goes to a Pod behind the referenced Service or, in a served cluster, to the real
host of the URL, unless `Network.host_call_refusal` blocks that. A Service reference has the host `NAME.NAMESPACE.svc`.
A Pod's certificate must be signed by a CA in the caBundle and be valid for that host. If the simulation does not know
which certificate a container uses, any caBundle is accepted.

Left out: following redirects, removing a trailing slash from the path, and Go's exact message for an empty body, an
error in JSON, or a patch that is not a string.
Upstream: k8s.io/apiserver/pkg/util/webhook, pkg/admission/plugin/webhook/request.
"""

import asyncio
import base64
import binascii
import re
from functools import partial
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from kubesim.api import json_codec
from kubesim.api.certificates import bundle_of, go_problem
from kubesim.api.go_json import syntax_error
from kubesim.api.go_text import json_type
from kubesim.api.resources import SERVICES
from kubesim.api.stored import Object
from kubesim.api.traffic import ANSWERED, CONNECTED, LOST, NO_TLS, UNTRUSTED, HttpCall
from kubesim.apiserver.admission.plugin import Lookup, LookupAll
from kubesim.apiserver.admission.webhook_errors import SUCCESS_CODES, CallError, InvalidResponseError, status_message
from kubesim.apiserver.service_call import endpoint_of, send
from kubesim.sim import NetworkError, Simulation
from kubesim.sim.clock import date_of

API_SERVER = "apiserver"
TIMEOUT_SECONDS = 10
VERSIONS = ("v1", "v1beta1")
GROUP = "admission.k8s.io"
EXPIRED = "context deadline exceeded"
NOT_AN_OBJECT = (  # Upstream reads plain text or HTML as a YAML string.
    "json: cannot unmarshal string into Go value of type "
    r'struct { APIVersion string "json:\"apiVersion,omitempty\""; Kind string "json:\"kind,omitempty\"" }'
)
# The Python and Go types of the fields of a response.
_RESPONSE_TYPES: dict[str, tuple[type, str]] = {
    "allowed": (bool, "bool"),
    "status": (dict, "v1.Status"),
    "patch": (str, "[]uint8"),
    "warnings": (list, "[]string"),
}
_STATUS_TYPES: dict[str, tuple[type, str]] = {
    "message": (str, "string"),
    "details": (dict, "v1.StatusDetails"),
    "code": (int, "int32"),
}


class AdmissionResponse(NamedTuple):
    """A webhook's response. `denial` is the Status of a rejection, or None if the request is allowed."""

    denial: Object | None
    patch: list[Any]
    warnings: tuple[str, ...]


async def call_webhook(
    sim: Simulation, lookup: Lookup, lookup_all: LookupAll, hook: Object, request: Object, *, mutating: bool
) -> AdmissionResponse:
    """Calls one webhook. Raises CallError if the call fails, and InvalidResponseError if the response is invalid."""
    accepted = hook.get("admissionReviewVersions") or VERSIONS[:1]
    version = next((one for one in accepted if one in VERSIONS), VERSIONS[0])
    api_version = f"{GROUP}/{version}"
    review = {"kind": "AdmissionReview", "apiVersion": api_version, "request": request}
    reply = await send_review(sim, lookup, lookup_all, hook, review)
    response = reply.get("response") if isinstance(reply, dict) else None
    if not isinstance(response, dict):
        raise InvalidResponseError("received invalid webhook response: webhook response was absent")
    _check_types(response, _RESPONSE_TYPES, "AdmissionResponse.response")
    _check_types(response.get("status") or {}, _STATUS_TYPES, "Status.response.status")
    patch = _decode_base64(response.get("patch") or "")
    if version == "v1" and (problem := _verify_admission_response(reply, request["uid"], mutating=mutating)):
        raise InvalidResponseError(f"received invalid webhook response: {problem}")
    warnings = tuple(one for one in response.get("warnings") or () if isinstance(one, str))
    if not response.get("allowed"):
        return AdmissionResponse(response.get("status") or {}, [], warnings)
    operations = _decode_patch(patch) if patch and mutating else []
    if operations and version == "v1" and response["patchType"] != "JSONPatch":
        raise InvalidResponseError(f'unsupported patch type "{response["patchType"]}"')
    return AdmissionResponse(None, operations, warnings)


async def send_review(sim: Simulation, lookup: Lookup, lookup_all: LookupAll, hook: Object, review: Object) -> Any:
    """Sends a review to a webhook's `clientConfig` and returns the decoded body. Raises CallError if that fails."""
    seconds: int = hook.get("timeoutSeconds") or TIMEOUT_SECONDS
    url = _url(hook)
    prefix = f'Post "{url}?timeout={seconds}s": '
    try:
        return await _send(sim, (lookup, lookup_all), hook, url, review, seconds)
    except CallError as error:
        if not error.is_transport:
            raise
        raise CallError(prefix + error.text) from None
    except NetworkError as error:
        raise CallError(prefix + str(error)) from None
    except TimeoutError:
        raise CallError(prefix + EXPIRED) from None


def endpoint_name(hook: Object) -> str:
    """The name of an endpoint of the simulated network that receives the calls to this webhook's host and path."""
    return f"webhook/{_url(hook).partition('://')[2]}"


def _url(hook: Object) -> str:
    config: Object = hook.get("clientConfig") or {}
    if config.get("url"):
        parts = urlsplit(config["url"])
        return f"{parts.scheme}://{parts.netloc}{parts.path or '/'}"
    service = config.get("service") or {}
    host = f"{service.get('name')}.{service.get('namespace')}.svc:{service.get('port') or 443}"
    path = service.get("path") or "/"
    return f"https://{host}{path if path.startswith('/') else '/' + path}"


async def _send(
    sim: Simulation, lookups: tuple[Lookup, LookupAll], hook: Object, url: str, review: Object, seconds: int
) -> Any:
    netloc = urlsplit(url).netloc
    for name in (endpoint_name(hook), f"webhook/{netloc}", f"webhook/{netloc.rpartition(':')[0]}"):
        if sim.network.is_attached(name):
            async with asyncio.timeout(seconds):
                return await sim.network.request(API_SERVER, name, review)
    config: Object = hook.get("clientConfig") or {}
    if config.get("service"):
        async with asyncio.timeout(seconds):
            return decode_json(await _post_to_service(sim, *lookups, config, url, json_codec.dumps(review)))
    no_such_host = f"dial tcp: lookup {urlsplit(url).hostname}: no such host"
    if not sim.loop.reaches_outside:
        raise CallError(no_such_host)
    if reason := sim.network.host_call_refusal(hook):
        raise CallError(f"{no_such_host} (kubesim blocks this call to the network of your machine: {reason})")
    from kubesim.apiserver.admission.webhook_https import post  # Virtual runs need not import TLS.

    return decode_json(
        await post(sim.loop, f"{url}?timeout={seconds}s", json_codec.dumps(review), config.get("caBundle"), seconds)
    )


async def _post_to_service(
    sim: Simulation, lookup: Lookup, lookup_all: LookupAll, config: Object, url: str, body: bytes
) -> bytes:
    """Posts to a Pod behind a Service, and returns the response body."""
    name = config["service"].get("name")
    port = config["service"].get("port") or 443
    service = lookup(SERVICES, name, config["service"].get("namespace"))
    if service is None:
        raise CallError(f'service "{name}" not found')
    if not any(each["port"] == port for each in service.object["spec"].get("ports") or ()):
        raise CallError(f'no service port {port} found for service "{name}"')
    endpoint = endpoint_of(lookup_all, service, port)
    if endpoint is None:
        raise CallError(f'no endpoints available for service "{name}"')
    headers = {
        "host": urlsplit(url).netloc,
        "content-type": "application/json",
        "user-agent": "kube-apiserver-admission",
    }
    host = urlsplit(url).hostname or ""
    bundle = config.get("caBundle") or ""
    now = date_of(sim.clock.unix_ns())
    check = partial(go_problem, authorities=bundle_of(bundle) or bundle, host=host, now=now)
    call = HttpCall("POST", urlsplit(url).path, headers, body, tls=True, server_name=host, check=check)
    reply = await send(sim.network, endpoint, call)
    if reply.outcome == LOST:
        await asyncio.Event().wait()  # The packet was dropped: block until the caller's timeout.
    if reply.outcome == UNTRUSTED:
        raise CallError(f"tls: failed to verify certificate: {reply.reason}")
    if reply.outcome == NO_TLS:
        raise CallError("http: server gave HTTP response to HTTPS client")
    if reply.outcome not in (ANSWERED, CONNECTED):
        raise CallError(f"dial tcp {endpoint.address}:{endpoint.port}: connect: connection refused")
    if reply.outcome == CONNECTED:
        raise CallError(reply.notice or "EOF")
    if reply.code not in SUCCESS_CODES:
        raise CallError(status_message(reply.code, reply.body), is_transport=False)
    return reply.body


def decode_json(body: bytes) -> Any:
    """Decodes the body of a webhook's response. Raises CallError if it is not JSON."""
    if not body:
        raise CallError("0-length response with status code: 200", is_transport=False)
    try:
        return json_codec.loads(body)
    except json_codec.JSONDecodeError:
        problem = syntax_error(body.decode(errors="replace")) if body.lstrip().startswith(b"{") else NOT_AN_OBJECT
        raise CallError(f"couldn't get version/kind; json parse error: {problem}", is_transport=False) from None


def _check_types(part: Object, types: dict[str, tuple[type, str]], path: str) -> None:
    for name, (expected, go_type) in types.items():
        value = part.get(name)
        if value is not None and not isinstance(value, expected):
            target = f"Go struct field {path}.{name} of type {go_type}"
            raise CallError(f"json: cannot unmarshal {json_type(value)} into {target}")


def _verify_admission_response(review: Object, uid: str, *, mutating: bool) -> str:
    """Returns why an AdmissionReview of v1 is not a valid response, or "". These rules do not apply to v1beta1."""
    response = review["response"]
    if response.get("uid") != uid:
        return f'expected response.uid="{uid}", got "{response.get("uid", "")}"'
    if review.get("apiVersion") != f"{GROUP}/v1" or review.get("kind") != "AdmissionReview":
        got = f"{review.get('apiVersion') or '/'}, Kind={review.get('kind') or ''}"
        return f"expected webhook response of {GROUP}/v1, Kind=AdmissionReview, got {got}"
    for name, other in (("patch", "patchType"), ("patchType", "patch")):
        if response.get(name) and not mutating:
            return f"validating webhook may not return response.{name}"
        if response.get(name) and not response.get(other):
            return f"webhook returned response.{name} but not response.{other}"
    return ""


def _decode_base64(text: str) -> bytes:
    if illegal := re.search(r"[^A-Za-z0-9+/=\r\n]", text):
        raise CallError(f"illegal base64 data at input byte {illegal.start()}")
    try:
        return base64.b64decode(text)
    except binascii.Error:  # The last group of four characters is incomplete.
        raise CallError(f"illegal base64 data at input byte {len(text) // 4 * 4}") from None


def _decode_patch(patch: bytes) -> list[Any]:
    prefix = "received undecodable patch in webhook response"
    try:
        operations = json_codec.loads(patch)
    except ValueError:
        raise InvalidResponseError(f"{prefix}: {syntax_error(patch.decode(errors='replace'))}") from None
    if operations is None:
        return []
    if not isinstance(operations, list) or not all(isinstance(one, dict) for one in operations):
        problem = f"json: cannot unmarshal {json_type(operations)} into Go value of type jsonpatch.Patch"
        raise InvalidResponseError(f"{prefix}: {problem}")
    return operations
