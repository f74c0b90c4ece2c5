"""The credentials of a client: the headers and the certificate for its requests.

A token file is read again every minute, because ServiceAccount tokens are rotated. An exec plugin runs again when its
credential expires or the API server rejects it.
Upstream: k8s.io/client-go/transport/{round_trippers,token_source}.go.
"""

import base64
from datetime import datetime, timedelta
from pathlib import Path
from urllib.parse import quote

from kubesim.api.http_requests import Query
from kubesim.api.wire import SANDBOX_HEADER
from kubesim.client.kubeconfig.access import Access, Impersonation
from kubesim.client.kubeconfig.exec_plugin import ExecPlugin, Issued
from kubesim.client.kubeconfig.loading import KubeconfigError
from kubesim.sim.clock import UNIX_EPOCH, wall_now

TOKEN_FILE_SECONDS = 60

Pair = tuple[bytes, bytes]


class Credentials:
    """The credentials of one access."""

    def __init__(self, access: Access) -> None:
        self._access = access
        self._plugin = ExecPlugin(access.exec, access) if access.exec is not None else None
        self._issued: Issued | None = None  # The credential of the last request.
        self._token = access.token
        self._token_until: datetime = UNIX_EPOCH

    async def headers(self) -> list[tuple[str, str]]:
        """The authentication and impersonation headers of a request."""
        headers = impersonation_headers(self._access.impersonation)
        if self._access.is_sandboxed:
            headers.append((SANDBOX_HEADER, "true"))
        if self._access.username or self._access.password:
            pair = f"{self._access.username}:{self._access.password}".encode()
            return [("Authorization", f"Basic {base64.b64encode(pair).decode()}"), *headers]
        token = await self._bearer()
        if not token.isprintable():
            raise KubeconfigError('net/http: invalid header field value for "Authorization"')
        return [("Authorization", f"Bearer {token}"), *headers] if token else headers

    async def certificate(self) -> Pair:
        """Certificate and key; empty if there are none."""
        if self._plugin is not None:
            issued = self._issued = await self._plugin.credential()
            if issued.certificate:
                return issued.certificate, issued.key
        return self._access.certificate, self._access.key

    def refused(self) -> bool:
        """Handles a 401 response. Returns whether a retry with new credentials may succeed."""
        if self._plugin is None or self._issued is None:
            return False
        self._plugin.forget(self._issued)
        return True

    async def _bearer(self) -> str:
        if self._plugin is not None:
            self._issued = await self._plugin.credential()
            return self._issued.token
        file = self._access.token_file
        if file is not None and wall_now() >= self._token_until:
            self._read_token(file)
            self._token_until = wall_now() + timedelta(seconds=TOKEN_FILE_SECONDS)
        return self._token

    def _read_token(self, file: Path) -> None:
        """Reads the token file. If it is empty or unreadable, the previous token stays in use."""
        problem = "is empty"
        try:
            self._token = file.read_text(encoding="utf-8", errors="replace").strip() or self._token
        except OSError as error:
            problem = f"cannot be read ({error.strerror})"
        if not self._token:
            raise KubeconfigError(f'user "{self._access.user}": the token file {file} {problem}')


def impersonation_headers(who: Impersonation | None) -> Query:
    """Impersonate-User and the related headers."""
    if who is None:
        return []
    headers = [("Impersonate-User", who.user), *(("Impersonate-Group", group) for group in who.groups)]
    if who.uid:
        headers.append(("Impersonate-Uid", who.uid))
    headers += [(f"Impersonate-Extra-{quote(key, safe='')}", value) for key, values in who.extra for value in values]
    return headers
