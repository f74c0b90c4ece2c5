"""Calls one admission webhook: sends an AdmissionReview and parses the response.

If the simulated network has an endpoint `webhook/HOST[:PORT][/PATH]`, the call goes there, so that a test can have
webhooks in virtual time. Otherwise it goes to a Pod behind the referenced Service or, in a served cluster, to the real
host of the URL, unless `Network.host_call_refusal` blocks that. A Service reference has the host `NAME.NAMESPACE.svc`.
A Pod's certificate must be signed by a CA in the caBundle and be valid for that host. If the simulation does not know
which certificate a container uses, any caBundle is accepted.

Upstream: k8s.io/apiserver/pkg/util/webhook, pkg/admission/plugin/webhook/request.
"""

from __future__ import annotations

import asyncio
import base64
import binascii
from functools import partial
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from kubesim.api import json_codec
from kubesim.api.certificates import bundle_of, go_problem
from kubesim.api.resources import SERVICES
from kubesim.api.stored import Object
from kubesim.api.traffic import ANSWERED, CONNECTED, LOST, NO_TLS, UNTRUSTED, HttpCall
from kubesim.apiserver.admission.plugin import Lookup, LookupAll
from kubesim.apiserver.admission.webhook_errors import CallError, InvalidResponseError, status_message
from kubesim.apiserver.service_call import endpoint_of, send
from kubesim.sim import NetworkError, Simulation
from kubesim.sim.clock import date_of

API_SERVER = "apiserver"
TIMEOUT_SECONDS = 10
HTTP_OK = 200
VERSIONS = ("v1", "v1beta1")
GROUP = "admission.k8s.io"
EXPIRED = "context deadline exceeded"


class AdmissionResponse(NamedTuple):
    """A webhook's response. `denial` is the Status of a rejection, or None if the request is allowed."""

    denial: Object | None
    patch: list[Any]
    warnings: tuple[str, ...]


async def call_webhook(
    sim: Simulation, lookup: Lookup, lookup_all: LookupAll, hook: Object, request: Object
) -> AdmissionResponse:
    """Calls one webhook. Raises CallError if the call fails, and InvalidResponseError if the response is invalid."""
    accepted = hook.get("admissionReviewVersions") or VERSIONS[:1]
    version = next((one for one in accepted if one in VERSIONS), VERSIONS[0])
    api_version = f"{GROUP}/{version}"
    review = {"kind": "AdmissionReview", "apiVersion": api_version, "request": request}
    return _verify_admission_response(
        await send_review(sim, lookup, lookup_all, hook, review), request["uid"], api_version
    )


async def send_review(sim: Simulation, lookup: Lookup, lookup_all: LookupAll, hook: Object, review: Object) -> Any:
    """Sends a review to a webhook's `clientConfig` and returns the decoded body. Raises CallError if that fails."""
    seconds: int = hook.get("timeoutSeconds") or TIMEOUT_SECONDS
    url = _url(hook)
    prefix = f'Post "{url}?timeout={seconds}s": '
    try:
        return await _send(sim, (lookup, lookup_all), hook, url, review, seconds)
    except CallError as error:
        raise CallError(prefix + error.text if error.is_transport else error.text) from None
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
    if reply.code != HTTP_OK:
        raise CallError(status_message(reply.code, reply.body), is_transport=False)
    return reply.body


def decode_json(body: bytes) -> Any:
    """Decodes the body of a webhook's response. Raises CallError if it is not JSON."""
    try:
        return json_codec.loads(body)
    except json_codec.JSONDecodeError:
        message = "couldn't get version/kind; json parse error: invalid character in the response"
        raise CallError(message, is_transport=False) from None


def _verify_admission_response(review: Any, uid: str, api_version: str) -> AdmissionResponse:
    response = review.get("response") if isinstance(review, dict) else None
    if not isinstance(response, dict):
        raise InvalidResponseError("webhook response was absent")
    if review.get("apiVersion") != api_version or review.get("kind") != "AdmissionReview":
        got = f"{review.get('apiVersion') or '/'}, Kind={review.get('kind') or ''}"
        raise InvalidResponseError(f"expected webhook response of {api_version}, Kind=AdmissionReview, got {got}")
    if response.get("uid") != uid and api_version.endswith("/v1"):
        raise InvalidResponseError(f'expected response.uid="{uid}", got "{response.get("uid", "")}"')
    warnings = tuple(one for one in response.get("warnings") or () if isinstance(one, str))
    if response.get("allowed") is not True:
        return AdmissionResponse(response.get("status") or {}, [], warnings)
    return AdmissionResponse(None, _decode_patch(response), warnings)


def _decode_patch(response: Object) -> list[Any]:
    patch = response.get("patch")
    kind = response.get("patchType")
    if not patch:
        if kind:
            raise InvalidResponseError("webhook returned response.patchType but not response.patch")
        return []
    if not kind:
        raise InvalidResponseError("webhook returned response.patch but not response.patchType")
    if kind != "JSONPatch":
        raise InvalidResponseError(f'invalid value of response.patchType: "{kind}"')
    try:
        operations = json_codec.loads(base64.b64decode(patch))
    except (binascii.Error, ValueError, TypeError):
        raise InvalidResponseError("received undecodable patch in webhook response") from None
    return operations if isinstance(operations, list) else []
