"""Sends HTTP requests to a real API server as its administrator."""

import json
from http.client import HTTPSConnection
from typing import Any
from urllib.parse import urlsplit

from kubesim_fidelity.api.player import CONTENT_TYPES, HEADERS, RawResponse
from kubesim_fidelity.api.recording import RecordedRequest
from tools.real_control_plane import ControlPlane

TIMEOUT_SECONDS = 120


class Connection:
    """One connection. Use it with `contextlib.closing`."""

    def __init__(self, plane: ControlPlane) -> None:
        address = urlsplit(plane.url).netloc
        self._connection = HTTPSConnection(address, context=plane.ssl_context, timeout=TIMEOUT_SECONDS)

    def send(self, request: RecordedRequest, accept: str = HEADERS["Accept"]) -> RawResponse:
        """Returns the response, also if it is an error."""
        headers = {**HEADERS, "Accept": accept, "Content-Type": CONTENT_TYPES[request.patch]}
        body = None if request.body is None else json.dumps(request.body, ensure_ascii=False).encode()
        self._connection.request(request.method, request.path, body, headers)
        response = self._connection.getresponse()
        warnings = [each.encode("latin-1").decode() for each in response.headers.get_all("Warning", [])]
        return RawResponse(response.status, json.loads(response.read()), warnings)

    def call(self, method: str, path: str, body: object = None, *, accept: str = HEADERS["Accept"]) -> dict[str, Any]:
        """Returns the body of the response. Exits if the request fails."""
        response = self.send(RecordedRequest(method, path, body, "merge" if method == "PATCH" else ""), accept)
        if response.code >= 300:
            raise SystemExit(f"{method} {path}: {response.body['message']}")
        return response.body

    def close(self) -> None:
        """Closes the connection."""
        self._connection.close()
