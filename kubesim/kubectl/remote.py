"""An `ApiConnection` for an API server in another process.

Importing aiohttp would dominate the run time of `kubectl get pods`. So plain requests are written directly to a socket
as HTTP/1.0, where closing the connection ends the response. WebSockets and proxies use `HttpTransport`.
"""

import asyncio
import os
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING
from urllib.parse import urlencode, urlsplit

from msgspec.structs import replace

from kubesim.api.connection import OWN_CERTIFICATE, Login, Reply
from kubesim.api.errors import ApiError, TransportError
from kubesim.api.http_answers import BY_CODE, error_of, event_of, response_of, warnings_of
from kubesim.api.http_requests import HttpRequest, http_request
from kubesim.api.resources import Resource
from kubesim.api.session import Session
from kubesim.api.wire import Request, Response, WatchEvent, WatchStream
from kubesim.client.kubeconfig.access import Access, cluster_fields, user_fields
from kubesim.client.kubeconfig.credentials import Credentials
from kubesim.client.kubeconfig.loading import Entry, KubeconfigError
from kubesim.client.kubeconfig.proxy import PORTS, proxy_of
from kubesim.client.kubeconfig.tls import tls_context
from kubesim.kubectl.errors import KubectlError
from kubesim.kubectl.session import Lines
from kubesim.sim.clock import wall_now

if TYPE_CHECKING:
    import ssl

    from kubesim.client.http import HttpTransport

PIECE_BYTES = 1 << 18
CONNECT_SECONDS = 30


class RemoteConnection:
    """Connects to the server of `login`, or uses the settings in `own` if the credential is OWN_CERTIFICATE."""

    def __init__(self, login: Login, own: Access | None = None) -> None:
        self._access = access_of(login, own)
        self._command = login.command
        self._credentials = Credentials(self._access)
        self._tls: ssl.SSLContext | None = None
        self._transport: HttpTransport | None = None

    def now_ns(self) -> int:
        """The local system time, as the real kubectl uses."""
        return int(wall_now().timestamp() * 1e9)

    async def close(self) -> None:
        """Closes the connection."""
        if self._transport is not None:
            await self._transport.close()

    async def request(self, request: Request) -> Response:
        """Sends any request except a watch."""
        reply = await self.open(http_request(request))
        return response_of(request, reply.code, await reply.body(), reply.warnings)

    async def watch(self, request: Request) -> WatchStream:
        """Starts a watch."""
        return RemoteWatch(await self.open(http_request(request)), request.resource)

    async def connect(self, request: Request) -> Session:
        """Opens a stream to a process through the API server."""
        return await self._full().connect(request)

    async def open(self, http: HttpRequest) -> Reply:
        """Sends a request for any path."""
        http = http._replace(headers={**http.headers, "Kubectl-Command": self._command})
        try:
            if proxy_of(self._access, os.environ):
                answer = await self._full().stream(http)
                warnings = warnings_of(answer.headers.getall("Warning", []))
                return Reply(answer.content.readany, answer.close, warnings, answer.status)
            reply = await self._exchange(http)
        except KubeconfigError as error:
            raise KubectlError(str(error)) from None
        except ConnectionRefusedError:
            raise TransportError(f"dial {self._access.address}: connect: connection refused", definite=True) from None
        except (OSError, EOFError, ValueError, asyncio.LimitOverrunError) as error:
            raise self._lost(error) from None
        if reply.code < 400:
            return reply
        refusal = _refusal(reply.code, await reply.body())
        refusal.warnings = reply.warnings
        raise refusal

    async def _exchange(self, http: HttpRequest) -> Reply:
        access = self._access
        url = urlsplit(self._access.server)
        headers = [("Host", access.address), *http.headers.items(), *await self._credentials.headers()]
        headers.append(("Content-Length", str(len(http.body or b""))))
        query = f"?{urlencode(http.query)}" if http.query else ""
        lines = [f"{http.method} {url.path}{http.path}{query} HTTP/1.0", *(f"{key}: {text}" for key, text in headers)]
        if not all(line.isprintable() for line in lines):
            raise KubectlError("net/http: invalid header field value")
        if url.scheme == "https" and self._tls is None:
            self._tls = tls_context(access, *await self._credentials.certificate(), checks_dates=False)
        async with asyncio.timeout(CONNECT_SECONDS):
            reader, writer = await asyncio.open_connection(
                url.hostname, url.port or PORTS[url.scheme], ssl=self._tls, limit=PIECE_BYTES,
                server_hostname=access.tls_server_name or None,
            )  # fmt: skip

        async def read() -> bytes:
            try:
                return await reader.read(PIECE_BYTES)
            except OSError as error:
                raise self._lost(error) from None

        def close() -> None:  # Keeps the writer alive: garbage-collecting it would close the connection.
            writer.transport.abort()

        try:
            writer.write("\r\n".join([*lines, "", ""]).encode() + (http.body or b""))
            status, *head = (await reader.readuntil(b"\r\n\r\n")).decode(errors="replace").split("\r\n")
            warnings = warnings_of([line for line in head if line.lower().startswith("warning:")])
            return Reply(read, close, warnings, int(status.partition(" ")[2][:3]))
        except BaseException:
            close()
            raise

    def _lost(self, error: Exception) -> TransportError:
        why = "EOF" if isinstance(error, EOFError) else str(error) or "i/o timeout"
        return TransportError(f"{self._access.address}: {why}", definite=False)

    def _full(self) -> HttpTransport:
        if self._transport is None:
            from kubesim.client.http import HttpTransport

            self._transport = HttpTransport(self._access)
        return self._transport


def _refusal(code: int, body: bytes) -> ApiError:
    """The error for a failed response. Unlike other clients, kubectl omits the text of most error pages."""
    if not body.startswith(b"{") and code in BY_CODE:
        return error_of(code, b"")
    return error_of(code, body)


def access_of(login: Login, own: Access | None) -> Access:
    """Converts a `Login` to the settings for a connection."""
    file = Path("the kubeconfig")
    cluster = {key: str(value) if isinstance(value, bool) else value for key, value in login.cluster.items()}
    try:
        access = own or Access("", "", login.user_name, **cluster_fields(Entry(cluster, file), cluster["server"]))
        user = user_fields(Entry(login.user, file), login.user_name, is_secure=access.server.startswith("https"))
    except KubeconfigError as error:
        raise KubectlError(str(error)) from None
    if login.user.get("client-certificate-data") == OWN_CERTIFICATE:
        user = {key: user[key] for key in ("token", "impersonation") if user.get(key)}
    return replace(access, **user)


class RemoteWatch:
    """The lines of a reply as a WatchStream."""

    def __init__(self, reply: Reply, resource: Resource) -> None:
        self._lines = Lines(reply)
        self._resource = resource
        self._reply = reply

    async def next(self) -> Sequence[WatchEvent]:
        """Waits for an event; empty when the server ended the watch."""
        line = await self._lines.next()
        return [event_of(line, self._resource)] if line else []

    def close(self) -> None:
        """Stops watching."""
        self._reply.close()
