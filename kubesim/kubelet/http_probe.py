"""Runs an HTTP probe: a status from 200 to 399 passes, and redirects to the same host are followed.

A redirect to another host is not followed. The probe passes, with a warning.

Upstream: pkg/probe/http. Left out: `host` and `httpHeaders`.
"""

from __future__ import annotations

from typing import NamedTuple, Protocol
from urllib.parse import urljoin, urlsplit

from kubesim.runtime.cri import NO_TLS_STATUS, HttpAnswer

REQUESTS_MAX = 10
BODY_BYTES_MAX = 10 * 1024
REDIRECTS = (301, 302, 303, 307, 308)
DEFAULT_PORTS = {"http": 80, "https": 443}


class Get(Protocol):
    """Sends a request to the probed container."""

    def __call__(self, port: int, path: str, *, tls: bool) -> HttpAnswer | None:
        """Returns the response, or None if the port's protocol is not simulated."""
        ...


class HttpProbeResult(NamedTuple):
    """Why a probe failed, or the warning of a probe that passed."""

    failure: str = ""
    warning: str = ""


def do_http_probe(get: Get, url: str) -> HttpProbeResult:
    """Probes a URL of the Pod."""
    target = urlsplit(url)
    for _ in range(REQUESTS_MAX):
        port = target.port or DEFAULT_PORTS[target.scheme]
        path = target._replace(scheme="", netloc="", fragment="").geturl() or "/"
        response = get(port, path, tls=target.scheme == "https")
        if response is None:
            return HttpProbeResult()
        if response.code == NO_TLS_STATUS:
            return HttpProbeResult(f'Get "{url}": http: server gave HTTP response to HTTPS client')
        if not response.code:
            return HttpProbeResult(f'Get "{url}": dial tcp {target.hostname}:{port}: connect: connection refused')
        location = response.headers.get("Location", "") if response.code in REDIRECTS else ""
        url = _local_redirect(url, location) if location else ""
        if not url:
            return _result_of(response)
        target = urlsplit(url)
    return HttpProbeResult(f'Get "{location}": stopped after {REQUESTS_MAX} redirects')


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
