"""The HTTP transport: one connection pool to one API server, as one user.

A 429 or 5xx response with Retry-After is retried up to ten times. Every connection error becomes a TransportError,
which says whether the request may have taken effect; no aiohttp exception escapes. Connections use real time: run the
transport on a paced loop, and set `patience` to the loop's speed.

Left out: HTTP/2 and its pings, protobuf, redirects.
"""

import asyncio
import os
import re
from collections.abc import Callable
from contextlib import suppress
from urllib.parse import urlsplit

import aiohttp
from multidict import CIMultiDict
from yarl import URL

from kubesim.api.errors import TransportError
from kubesim.api.http_answers import error_of, response_of, warnings_of
from kubesim.api.http_requests import HttpRequest, http_request
from kubesim.api.session import Session
from kubesim.api.wire import Request, Response, WatchStream
from kubesim.client.http.sessions import connect
from kubesim.client.http.watch import HttpWatch
from kubesim.client.kubeconfig import Access, KubeconfigError
from kubesim.client.kubeconfig.credentials import Credentials, Pair
from kubesim.client.kubeconfig.proxy import proxy_of
from kubesim.client.kubeconfig.tls import tls_context
from kubesim.sim import Tasks
from kubesim.system.sockets import connection_problem

CONNECT_SECONDS = 10.0
REQUEST_SECONDS = 60.0
WATCH_GRACE_SECONDS = 30.0  # A server that has not ended a watch this long after its timeout is unreachable.
RETRIES_MAX = 10
RETRY_SECONDS_MAX = 30

OnReachable = Callable[[TransportError | None], None]


class HttpTransport:
    """Connects to the API server of `access`. Create it inside a running loop, and `close` it when done.

    `on_reachable` is called with a TransportError when the server becomes unreachable, and with None when it recovers.
    """

    def __init__(self, access: Access) -> None:
        self.access = access
        self._credentials = Credentials(access)
        self._session: aiohttp.ClientSession | None = None
        self._pair: Pair | None = None
        self._base = URL(access.server)
        self.proxy: str | None = None  # Known once the pool is open.
        self.server_hostname = access.tls_server_name or None
        self._watches: dict[HttpWatch, None] = {}
        self.on_reachable: OnReachable | None = None
        self.is_reachable = True
        self._has_connected = False
        self.patience = 1.0  # Loop seconds per real second; scales the timeouts, which are in real seconds.
        self._closed = False
        self._tasks = Tasks("http")

    async def request(self, request: Request) -> Response:
        """Sends a request with any verb except watch."""
        response = await self._send(http_request(request), REQUEST_SECONDS)
        try:
            body = await response.read()
        except (aiohttp.ClientError, TimeoutError, OSError) as error:
            raise self._transport_error(error, definite=False) from None
        finally:
            response.release()
        return response_of(request, response.status, body, warnings_of(response.headers.getall("Warning", [])))

    async def watch(self, request: Request) -> WatchStream:
        """Starts a watch."""
        seconds = request.options.timeout_seconds
        timeout_seconds = seconds + WATCH_GRACE_SECONDS if seconds else None
        response = await self._send(http_request(request), timeout_seconds)
        stream = HttpWatch(response, request.resource, lambda ended: self._watches.pop(ended, None))
        self._watches[stream] = None
        return stream

    async def connect(self, request: Request) -> Session:
        """Connects to a process behind the apiserver."""
        session = await self._open()
        return await connect(self, session, self._tasks, request)

    async def read(self, path: str, query: list[tuple[str, str]] | None = None) -> bytes:
        """Sends a GET request for a non-resource path such as /version, /readyz or /openapi/v3."""
        response = await self._send(
            HttpRequest("GET", path, query or [], {"Accept": "application/json"}, None), REQUEST_SECONDS
        )
        try:
            return await response.read()
        except (aiohttp.ClientError, TimeoutError, OSError) as error:
            raise self._transport_error(error, definite=True) from None
        finally:
            response.release()

    async def close(self) -> None:
        """Closes all watches and connections."""
        self._closed = True
        for stream in list(self._watches):
            stream.close()
        await self._tasks.stop()
        if self._session is not None:
            await self._session.close()
            self._session = None

    async def headers(self, given: dict[str, str]) -> CIMultiDict[str]:
        """A request's headers, with the credentials."""
        try:
            return CIMultiDict([*given.items(), *await self._credentials.headers()])
        except KubeconfigError as error:
            raise TransportError(str(error), definite=True) from None

    def url(self, path: str, query: list[tuple[str, str]]) -> URL:
        """Returns the URL of a path, which must already be escaped."""
        base = self._base
        return base.with_path(base.raw_path.rstrip("/") + path, encoded=True).with_query(query)

    async def stream(self, http: HttpRequest) -> aiohttp.ClientResponse:
        """Sends a request without a timeout, and returns a streaming response."""
        return await self._send(http, None)

    # -- one exchange -----------------------------------------------------------------------------------

    async def _send(self, http: HttpRequest, seconds: float | None) -> aiohttp.ClientResponse:
        """Sends a request with retries. Returns a successful response, or raises the server's error."""
        refreshed_credentials = False
        for attempt in range(RETRIES_MAX + 1):
            response = await self._exchange(http, seconds)
            if response.status < 300:
                return response
            try:
                body = await response.read()
            except (aiohttp.ClientError, TimeoutError, OSError) as error:
                raise self._transport_error(error, definite=False) from None
            finally:
                response.release()
            if response.status == 401 and not refreshed_credentials and self._credentials.refused():
                refreshed_credentials = True
                continue
            pause_seconds = retry_after(response)
            if pause_seconds is None or attempt == RETRIES_MAX:
                break
            await asyncio.sleep(pause_seconds * self.patience)
        refusal = error_of(response.status, body)
        refusal.warnings = warnings_of(response.headers.getall("Warning", []))
        raise refusal

    async def _exchange(self, http: HttpRequest, seconds: float | None) -> aiohttp.ClientResponse:
        session = await self._open()
        headers = await self.headers(http.headers)
        total = None if seconds is None else seconds * self.patience
        timeout = aiohttp.ClientTimeout(total=total, sock_connect=CONNECT_SECONDS * self.patience)
        try:
            response = await session.request(
                http.method, self.url(http.path, http.query), headers=headers, data=http.body, timeout=timeout,
                allow_redirects=False,
                proxy=self.proxy, server_hostname=self.server_hostname,
            )  # fmt: skip
        except (aiohttp.ClientError, TimeoutError, OSError) as error:
            raise self._transport_error(error, definite=was_never_sent(error) or http.method == "GET") from None
        self._report_reachable(None)
        return response

    async def _open(self) -> aiohttp.ClientSession:
        """Returns the connection pool, and replaces it if the client certificate has changed."""
        if self._closed:
            raise TransportError("the connection is closed", definite=True)
        try:
            pair = await self._credentials.certificate()
            if self._session is not None and pair == self._pair:
                return self._session
            self.proxy = proxy_of(self.access, os.environ) or None
            context = tls_context(self.access, *pair) if self._base.scheme == "https" else False
        except KubeconfigError as error:  # An exec plugin can fail at any time.
            lost = TransportError(str(error), definite=True)
            self._report_reachable(lost)
            raise lost from None
        old = self._session
        self._pair = pair
        connector = aiohttp.TCPConnector(limit=0, ssl=context)
        self._session = aiohttp.ClientSession(
            connector=connector, auto_decompress=True, cookie_jar=aiohttp.DummyCookieJar(), raise_for_status=False
        )
        if old is not None:
            await old.close()
        return self._session

    def _transport_error(self, error: Exception, *, definite: bool) -> TransportError:
        """Turns a connection error into a TransportError, and reports the loss."""
        message = describe_error(error, self.access)
        if not self._has_connected and "minikube" in self.access.provider and message.endswith("connection refused"):
            message += "; run `minikube start`, or `minikube update-context` if minikube is running"
        lost = TransportError(message, definite=definite)
        self._report_reachable(lost)
        return lost

    def _report_reachable(self, lost: TransportError | None) -> None:
        self._has_connected |= lost is None
        if self.is_reachable == (lost is None) or self._closed:
            return
        self.is_reachable = lost is None
        if self.on_reachable is not None:
            self.on_reachable(lost)


def retry_after(response: aiohttp.ClientResponse) -> float | None:
    """The seconds to wait before a retry, from the Retry-After header; None if the request is not to be retried."""
    if response.status != 429 and response.status < 500:
        return None
    with suppress(ValueError):
        seconds = int(response.headers.get("Retry-After", ""))
        return min(seconds, RETRY_SECONDS_MAX) if seconds >= 0 else None
    return None


def was_never_sent(error: Exception) -> bool:
    """Whether the request failed before any of it reached the server."""
    return isinstance(
        error, aiohttp.ClientConnectorError | aiohttp.ClientProxyConnectionError | aiohttp.ClientHttpProxyError
        | aiohttp.ConnectionTimeoutError | aiohttp.InvalidURL,
    )  # fmt: skip


def describe_error(error: Exception, access: Access) -> str:
    """Describes a connection error in one sentence."""
    where = access.address
    if isinstance(error, aiohttp.ClientConnectorCertificateError):
        inner = error.certificate_error
        why = getattr(inner, "verify_message", "") or str(inner)
        return f"the certificate of {where} is not trusted: {why}"
    if isinstance(error, aiohttp.ClientConnectorSSLError):
        return f"no TLS connection to {where} ({getattr(error.os_error, 'reason', None) or error.os_error})"
    if isinstance(error, aiohttp.ClientConnectorDNSError):
        return f"dial {where}: lookup {urlsplit(access.server).hostname}: no such host"
    proxy = re.sub("//.*@", "//", access.proxy_url) or "from the environment"  # Without user name and password.
    if isinstance(error, aiohttp.ClientProxyConnectionError):
        return f"the proxy {proxy} cannot be reached"
    if isinstance(error, aiohttp.ClientHttpProxyError):
        return f"the proxy {proxy} refused with code {error.status}"
    if isinstance(error, aiohttp.ClientConnectorError):
        return f"dial {where}: connect: {connection_problem(error.os_error)}"
    if isinstance(error, TimeoutError):
        return f"no answer from {where} in time"
    return f"the connection to {where} was lost ({str(error) or type(error).__name__})"
