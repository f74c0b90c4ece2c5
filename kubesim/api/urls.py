"""The URL of a request that kubesim sends for a user: in a packet trace, in `why`, or as a scenario's traffic."""

from typing import NamedTuple
from urllib.parse import SplitResult, urlsplit

from kubesim.api.traffic import HttpCall

DEFAULT_PORTS = {"http": 80, "https": 443}


class Target(NamedTuple):
    """The destination of a request: a name or address, a port, a path, and whether to use TLS."""

    host: str
    port: int
    path: str = "/"
    tls: bool = False

    @classmethod
    def of(cls, url: SplitResult) -> Target:
        """Applies curl's defaults: HTTP, the port of the scheme, and the path `/`."""
        scheme = "https" if url.scheme == "https" else "http"
        query = f"?{url.query}" if url.query else ""
        return cls(url.hostname or "", url.port or DEFAULT_PORTS[scheme], (url.path or "/") + query, scheme == "https")

    def http_call(self) -> HttpCall:
        """The GET request for this target."""
        is_default_port = self.port == DEFAULT_PORTS["https" if self.tls else "http"]
        headers = {"host": self.host if is_default_port else f"{self.host}:{self.port}"}
        return HttpCall(path=self.path, headers=headers, tls=self.tls, server_name=self.host)


def split_url(text: str) -> SplitResult:
    """Splits a URL whose scheme is optional. Raises ValueError for an invalid port or IPv6 address."""
    has_scheme = "://" in text.partition("?")[0]
    url = urlsplit(text if has_scheme else f"//{text}")
    _ = url.port
    return url


def http_url(text: str) -> SplitResult | None:
    """Like `split_url`, but returns None for anything that an HTTP client cannot request."""
    try:
        url = split_url(text)
    except ValueError:
        return None
    is_one_word = text.isprintable() and " " not in text
    return url if is_one_word and url.hostname and url.port != 0 and url.scheme in ("", *DEFAULT_PORTS) else None
