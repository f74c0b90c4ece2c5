"""The HTTP request and response of a simulated web server."""

from collections.abc import Mapping
from typing import NamedTuple

NOTICE_HEADER = "X-Kubesim-Notice"  # Marks a response that the real server may not give.


class HttpRequest(NamedTuple):
    """An HTTP request."""

    method: str
    path: str
    headers: Mapping[str, str]  # With lower-case names.
    client: str = "127.0.0.1"
    body: bytes = b""
    client_certificates: str = ""  # The chain that a TLS client has presented, as PEM.

    @property
    def accepts_html(self) -> bool:
        """Whether the client asks for HTML, as a browser does."""
        return "text/html" in self.headers.get("accept", "")


class HttpAnswer(NamedTuple):
    """An HTTP response."""

    code: int
    headers: dict[str, str]
    body: bytes
    upstream: str = ""  # The URL to which the request is proxied instead.

    def with_notice(self, notice: str, *, is_in_body: bool) -> HttpAnswer:
        """Adds a notice as a header, and optionally as the last line of the body."""
        body = self.body
        if is_in_body and self.code != 204:  # No Content.
            body = body.removesuffix(b"\n") + f"\n{notice}\n".encode()
        return self._replace(headers={**self.headers, NOTICE_HEADER: notice}, body=body)
