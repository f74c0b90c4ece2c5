"""url() and the parts of a URL. Upstream: k8s.io/apiserver/pkg/cel/library/urls.go."""

import re
from typing import Any
from urllib.parse import SplitResult, parse_qs, quote, unquote_to_bytes, urlsplit

from kubesim.api.go_text import go_quote
from kubesim.apiserver.cel.errors import EvaluationError
from kubesim.apiserver.cel.functions.overload import Implementation, parses_with
from kubesim.apiserver.cel.values import Opaque

KIND = "kubernetes.URL"
_SCHEME = re.compile(r"[A-Za-z][A-Za-z0-9+.-]*:")
_PORT = re.compile(r":([0-9]*)\Z")
_INVALID_ESCAPE = re.compile(r"%(?![0-9A-Fa-f]{2}).{0,2}")
_ESCAPED_PATH = re.compile(r"[-A-Za-z0-9_.~/%:@!$&'()*+,;=\[\]]*")


def request_uri_problems(text: str) -> tuple[str, ...]:
    """The error of Go's url.ParseRequestURI, which accepts an absolute URI or an absolute path."""
    try:
        _check_request_uri(text)
    except ValueError as error:
        return (f"parse {go_quote(text)}: {error}",)
    return ()


def _check_request_uri(text: str) -> None:
    if not text:
        raise ValueError("empty url")
    if re.search(r"[\x00-\x1f\x7f]", text):
        raise ValueError("net/url: invalid control character in URL")
    if text.startswith(":"):
        raise ValueError("missing protocol scheme")
    scheme = _SCHEME.match(text)
    rest = text[scheme.end() if scheme else 0 :].partition("?")[0]
    if not (scheme or rest.startswith("/") or text == "*"):
        raise ValueError("invalid URI for request")
    if scheme and rest.startswith("//"):
        _check_host(rest.split("/")[2].rpartition("@")[2])
    if rest.startswith("/") and (escape := _INVALID_ESCAPE.search(rest)):
        raise ValueError(f"invalid URL escape {go_quote(escape[0])}")
    urlsplit(text)  # Checks an IPv6 address.


def _check_host(host: str) -> None:
    if host.startswith("[") and "]" not in host:
        raise ValueError("missing ']' in host")
    _, colon, port = host.rpartition("]")[2].rpartition(":")
    if colon and not _PORT.search(host):
        raise ValueError(f"invalid port {go_quote(colon + port)} after host")
    if character := re.search(r"[ #\\^`{|}]", host):
        raise ValueError(f"invalid character {go_quote(character[0])} in host name")


def _parse(text: str) -> Opaque:
    if problems := request_uri_problems(text):
        raise EvaluationError(f"URL parse error during conversion from string: {problems[0]}")
    return Opaque(KIND, urlsplit(text))


def _host(parts: SplitResult) -> str:
    return parts.netloc.rpartition("@")[2]


def _hostname(parts: SplitResult) -> str:
    return _PORT.sub("", _host(parts)).strip("[]")


def _port(parts: SplitResult) -> str:
    found = _PORT.search(_host(parts))
    return found[1] if found else ""


def _escaped_path(parts: SplitResult) -> str:
    if parts.scheme and not parts.path.startswith("/"):  # Such as `mailto:name`.
        return ""
    if _ESCAPED_PATH.fullmatch(parts.path):
        return parts.path
    return quote(unquote_to_bytes(parts.path), safe="/:@$&+,;=")


def _query(parts: SplitResult) -> dict[str, list[str]]:
    valid = [pair for pair in parts.query.split("&") if ";" not in pair and not _INVALID_ESCAPE.search(pair)]
    return parse_qs("&".join(valid), keep_blank_values=True)


def _url_accessor(part: Any) -> Implementation:
    return lambda url: part(url.value)


FUNCTIONS: tuple[tuple[str, Implementation], ...] = (
    ("url(string): kubernetes.URL", _parse),
    ("isURL(string): bool", parses_with(_parse)),
    ("kubernetes.URL::getScheme(): string", _url_accessor(lambda parts: parts.scheme)),
    ("kubernetes.URL::getHost(): string", _url_accessor(_host)),
    ("kubernetes.URL::getHostname(): string", _url_accessor(_hostname)),
    ("kubernetes.URL::getPort(): string", _url_accessor(_port)),
    ("kubernetes.URL::getEscapedPath(): string", _url_accessor(_escaped_path)),
    ("kubernetes.URL::getQuery(): map(string, list(string))", _url_accessor(_query)),
)
