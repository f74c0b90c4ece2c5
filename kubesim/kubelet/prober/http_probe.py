"""Runs an HTTP probe: a status from 200 to 399 passes, and redirects to the same host are followed.

A redirect to another host is not followed. The probe passes, with a warning.

Upstream: pkg/probe/http.
"""

from functools import lru_cache
from typing import NamedTuple, Protocol
from urllib.parse import urljoin, urlsplit

from kubesim.runtime.cri import NO_HOST_STATUS, NO_TLS_STATUS, Deferred, HttpAnswer

REQUESTS_MAX = 10
BODY_BYTES_MAX = 10 * 1024
REDIRECTS = (301, 302, 303, 307, 308)
DEFAULT_PORTS = {"http": 80, "https": 443}


class Get(Protocol):
    """Sends a request to the probed container."""

    def __call__(self, port: int, path: str, *, tls: bool) -> HttpAnswer | Deferred[HttpAnswer | None] | None:
        """Returns the response, or None if the port's protocol is not simulated."""
        ...


class HttpProbeResult(NamedTuple):
    """Why a probe failed, or the warning of a probe that passed."""

    failure: str = ""
    warning: str = ""


def do_http_probe(get: Get, url: str, requests: int = 1) -> HttpProbeResult | Deferred[HttpProbeResult]:
    """Probes a URL. `requests` counts this request and those that redirected to it."""
    scheme, port, path = _parse_url(url)
    response = get(port, path, tls=scheme == "https")
    if not callable(response):
        return _handle_response(get, url, response, requests)

    async def wait() -> HttpProbeResult:
        result = _handle_response(get, url, await response(), requests)
        return await result() if callable(result) else result

    return wait


@lru_cache(maxsize=1024)
def _parse_url(url: str) -> tuple[str, int, str]:
    """The scheme, the port, and the path with its query."""
    target = urlsplit(url)
    path = target._replace(scheme="", netloc="", fragment="").geturl() or "/"
    return target.scheme, target.port or DEFAULT_PORTS[target.scheme], path


def _handle_response(
    get: Get, url: str, response: HttpAnswer | None, requests: int
) -> HttpProbeResult | Deferred[HttpProbeResult]:
    if response is None:
        return HttpProbeResult()
    if response.code == NO_TLS_STATUS:
        return HttpProbeResult(f'Get "{url}": http: server gave HTTP response to HTTPS client')
    if response.code == NO_HOST_STATUS:
        return HttpProbeResult(f'Get "{url}": dial tcp: lookup {urlsplit(url).hostname}: no such host')
    if not response.code:
        target = urlsplit(url)
        address = f"{target.hostname}:{target.port or DEFAULT_PORTS[target.scheme]}"
        return HttpProbeResult(f'Get "{url}": dial tcp {address}: connect: connection refused')
    location = response.headers.get("Location", "") if response.code in REDIRECTS else ""
    redirect = _local_redirect(url, location) if location else ""
    if not redirect:
        return _result_of(response)
    if requests == REQUESTS_MAX:
        return HttpProbeResult(f'Get "{location}": stopped after {REQUESTS_MAX} redirects')
    return do_http_probe(get, redirect, requests + 1)


def _local_redirect(url: str, location: str) -> str:
    """Returns the URL that `location` refers to, or "" unless that is a valid HTTP URL on the same host."""
    try:
        target = urlsplit(urljoin(url, location))
        is_local = target.hostname == urlsplit(url).hostname and target.scheme in DEFAULT_PORTS and target.port != 0
    except ValueError:
        return ""
    return target.geturl() if is_local else ""


def _result_of(response: HttpAnswer) -> HttpProbeResult:
    if not 200 <= response.code < 400:
        return HttpProbeResult(f"HTTP probe failed with statuscode: {response.code}")
    if "Location" not in response.headers or response.code < 300:  # A behaviour can only give a redirect's code.
        return HttpProbeResult()
    body = response.body[:BODY_BYTES_MAX].decode(errors="replace")
    return HttpProbeResult(warning=f"Probe terminated redirects, Response body: {body}")
