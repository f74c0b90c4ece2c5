"""One call of one webhook: an AdmissionReview there, an AdmissionReview back.

Where it goes: an endpoint `webhook/HOST[:PORT]` of the simulated network if there is one, so that a scenario can
have webhooks in virtual time; else a Pod behind the Service that is named, or, in a cluster that is served, the real
host of that name, unless `Network.host_call_refusal` refuses. A reference to a Service means the host
`NAME.NAMESPACE.svc`. The certificate of a Pod must be signed by an authority in the caBundle and name that host; where
it is not known which certificate a program has, any caBundle will do.

Upstream: k8s.io/apiserver/pkg/util/webhook, pkg/admission/plugin/webhook/request.
"""

from __future__ import annotations

import asyncio
import base64
import binascii
from functools import partial
from typing import Any, NamedTuple
from urllib.parse import urlsplit

import orjson

from kubesim.api.certificates import bundle_of, go_problem
from kubesim.api.resources import SERVICES
from kubesim.api.stored import Object
from kubesim.api.traffic import ANSWERED, CONNECTED, LOST, NO_TLS, UNTRUSTED, HttpCall
from kubesim.apiserver.admission.plugin import Lookup, LookupAll
from kubesim.apiserver.admission.webhook_errors import CallError, InvalidAnswerError, status_words
from kubesim.apiserver.service_call import endpoint_of, send
from kubesim.sim import NetworkError, Simulation
from kubesim.sim.clock import date_of

API_SERVER = "apiserver"
TIMEOUT_SECONDS = 10
HTTP_OK = 200
VERSIONS = ("v1", "v1beta1")
GROUP = "admission.k8s.io"
EXPIRED = "context deadline exceeded"


class Answer(NamedTuple):
    """The answer of a webhook: `denial` is the Status of a refusal, None if it allows the request."""

    denial: Object | None
    patch: list[Any]
    warnings: tuple[str, ...]


async def call(sim: Simulation, lookup: Lookup, lookup_all: LookupAll, hook: Object, request: Object) -> Answer:
    """Asks one webhook. CallError if it cannot be asked, InvalidAnswerError if it talks nonsense."""
    accepted = hook.get("admissionReviewVersions") or VERSIONS[:1]
    version = next((one for one in accepted if one in VERSIONS), VERSIONS[0])
    api_version = f"{GROUP}/{version}"
    review = {"kind": "AdmissionReview", "apiVersion": api_version, "request": request}
    return _read(await send_review(sim, lookup, lookup_all, hook, review), request["uid"], api_version)


async def send_review(sim: Simulation, lookup: Lookup, lookup_all: LookupAll, hook: Object, review: Object) -> Any:
    """What the `clientConfig` of a webhook answers to a review; CallError if it cannot be asked."""
    seconds: int = hook.get("timeoutSeconds") or TIMEOUT_SECONDS
    url = _url(hook)
    shown = f'Post "{url}?timeout={seconds}s": '
    try:
        return await _send(sim, (lookup, lookup_all), hook, url, review, seconds)
    except CallError as error:
        raise CallError(shown + error.text if error.is_transport else error.text) from None
    except NetworkError as error:
        raise CallError(shown + str(error)) from None
    except TimeoutError:
        raise CallError(shown + EXPIRED) from None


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
    for name in (f"webhook/{netloc}", f"webhook/{netloc.rpartition(':')[0]}"):
        if sim.network.is_attached(name):
            async with asyncio.timeout(seconds):
                return await sim.network.request(API_SERVER, name, review)
    config: Object = hook.get("clientConfig") or {}
    if config.get("service"):
        async with asyncio.timeout(seconds):
            return _decoded(await _ask_service(sim, *lookups, config, url, orjson.dumps(review)))
    no_such_host = f"dial tcp: lookup {urlsplit(url).hostname}: no such host"
    if not sim.loop.reaches_outside:
        raise CallError(no_such_host)
    if refusal := sim.network.host_call_refusal(hook):
        raise CallError(f"{no_such_host} (kubesim blocks this call to the network of your machine: {refusal})")
    from kubesim.apiserver.admission.webhook_https import post  # Nothing of a virtual run needs TLS.

    return _decoded(
        await post(sim.loop, f"{url}?timeout={seconds}s", orjson.dumps(review), config.get("caBundle"), seconds)
    )


async def _ask_service(
    sim: Simulation, lookup: Lookup, lookup_all: LookupAll, config: Object, url: str, body: bytes
) -> bytes:
    """The answer of a Pod behind a Service."""
    name, port = config["service"].get("name"), config["service"].get("port") or 443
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
    host, bundle = urlsplit(url).hostname or "", config.get("caBundle") or ""
    now = date_of(sim.clock.unix_ns())
    check = partial(go_problem, authorities=bundle_of(bundle) or bundle, host=host, now=now)
    call = HttpCall("POST", urlsplit(url).path, headers, body, tls=True, server_name=host, check=check)
    reply = await send(sim.network, endpoint, call)
    if reply.outcome == LOST:
        await asyncio.Event().wait()  # Nothing comes any more; the deadline ends it.
    if reply.outcome == UNTRUSTED:
        raise CallError(f"tls: failed to verify certificate: {reply.reason}")
    if reply.outcome == NO_TLS:
        raise CallError("http: server gave HTTP response to HTTPS client")
    if reply.outcome not in (ANSWERED, CONNECTED):
        raise CallError(f"dial tcp {endpoint.address}:{endpoint.port}: connect: connection refused")
    if reply.outcome == CONNECTED:
        raise CallError("EOF")
    if reply.code != HTTP_OK:
        raise CallError(status_words(reply.code, reply.body), is_transport=False)
    return reply.body


def _decoded(body: bytes) -> Any:
    try:
        return orjson.loads(body)
    except orjson.JSONDecodeError:
        words = "couldn't get version/kind; json parse error: invalid character in the answer"
        raise CallError(words, is_transport=False) from None


def _read(review: Any, uid: str, api_version: str) -> Answer:
    response = review.get("response") if isinstance(review, dict) else None
    if not isinstance(response, dict):
        raise InvalidAnswerError("webhook response was absent")
    if review.get("apiVersion") != api_version or review.get("kind") != "AdmissionReview":
        got = f"{review.get('apiVersion') or '/'}, Kind={review.get('kind') or ''}"
        raise InvalidAnswerError(f"expected webhook response of {api_version}, Kind=AdmissionReview, got {got}")
    if response.get("uid") != uid and api_version.endswith("/v1"):
        raise InvalidAnswerError(f'expected response.uid="{uid}", got "{response.get("uid", "")}"')
    warnings = tuple(one for one in response.get("warnings") or () if isinstance(one, str))
    if response.get("allowed") is not True:
        return Answer(response.get("status") or {}, [], warnings)
    return Answer(None, _patch(response), warnings)


def _patch(response: Object) -> list[Any]:
    patch, kind = response.get("patch"), response.get("patchType")
    if not patch:
        if kind:
            raise InvalidAnswerError("webhook returned response.patchType but not response.patch")
        return []
    if not kind:
        raise InvalidAnswerError("webhook returned response.patch but not response.patchType")
    if kind != "JSONPatch":
        raise InvalidAnswerError(f'invalid value of response.patchType: "{kind}"')
    try:
        operations = orjson.loads(base64.b64decode(patch))
    except (binascii.Error, ValueError, TypeError):
        raise InvalidAnswerError("received undecodable patch in webhook response") from None
    return operations if isinstance(operations, list) else []
