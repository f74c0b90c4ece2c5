"""The HTTP request and response of a simulated web server."""

from __future__ import annotations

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


class HttpAnswer(NamedTuple):
    """An HTTP response."""

    code: int
    headers: dict[str, str]
    body: bytes
    upstream: str = ""  # The URL to which the request is proxied instead.
