"""The responses of the simulated web servers that lessons use.

A request is served immediately and logged in the real program's format. Some servers take their response and port
from their arguments: `http-echo -text=apple`, `python -m http.server 8000`.
"""

import json
import posixpath
import re
from collections.abc import Callable, Mapping, Sequence
from functools import lru_cache
from html import escape
from typing import NamedTuple, Protocol
from urllib.parse import unquote

from kubesim.containers.behaviour import Answer
from kubesim.containers.http_message import HttpAnswer, HttpRequest
from kubesim.containers.known_images import KnownImage
from kubesim.containers.program import HttpHandling, Sleep
from kubesim.sim import NANOSECONDS_PER_SECOND
from kubesim.sim.clock import date_of

TYPES = {
    "css": "text/css", "gif": "image/gif", "htm": "text/html", "html": "text/html", "jpg": "image/jpeg",
    "js": "application/javascript", "json": "application/json", "png": "image/png", "svg": "image/svg+xml",
    "txt": "text/plain", "xml": "text/xml",
}  # fmt: skip
ERROR = (
    '<!DOCTYPE HTML PUBLIC "-//IETF//DTD HTML 2.0//EN">\n<html><head>\n<title>{code} {reason}</title>\n</head><body>\n'
    "<h1>{reason}</h1>\n<p>{text}</p>\n</body></html>\n"
)
PLACEHOLDER = re.compile(r"\{(\w+)(?:=([^{}]*))?\}")  # {hostname}, or a variable with its default: {TARGET=World}.
INVISIBLE = re.compile(r"<title>[^<]*|<[^>]*>")  # The parts of an HTML page that a browser does not show.
LISTING = (
    '<!DOCTYPE HTML>\n<html lang="en">\n<head>\n<meta charset="utf-8">\n<title>Directory listing for {path}</title>\n'
    "</head>\n<body>\n<h1>Directory listing for {path}</h1>\n<hr>\n<ul>\n{names}</ul>\n"
    "<hr>\n</body>\n</html>\n"
)
REASONS = {
    200: "OK", 301: "Moved Permanently", 302: "Found", 307: "Temporary Redirect", 308: "Permanent Redirect",
    400: "Bad Request", 401: "Unauthorized", 403: "Forbidden", 404: "Not Found", 405: "Not Allowed",
    429: "Too Many Requests", 500: "Internal Server Error", 502: "Bad Gateway", 503: "Service Temporarily Unavailable",
    504: "Gateway Time-out",
}  # fmt: skip
NGINX_PAGE = """<!DOCTYPE html>
<html>
<head>
<title>Welcome to nginx!</title>
</head>
<body>
<h1>Welcome to nginx!</h1>
<p>This page is served by a simulated container.</p>
</body>
</html>
"""
NGINX_ERROR = (
    "<html>\r\n<head><title>{code} {reason}</title></head>\r\n<body>\r\n<center><h1>{code} {reason}</h1></center>\r\n"
    "<hr><center>nginx</center>\r\n</body>\r\n</html>\r\n"
)


Answerer = Callable[[HttpRequest, str], HttpAnswer]
Response = HttpAnswer | HttpHandling  # A response, or a program that takes virtual time to compute it.


class Readable(Protocol):
    """Read access to the files of a server's container."""

    @property
    def version(self) -> int | None:
        """A number that stays the same only while all files do; None if that is not known."""
        ...

    def read(self, path: str) -> bytes | None:
        """The content; None if there is no such file."""
        ...

    def entries(self, path: str) -> list[str]:
        """The names in a directory."""
        ...

    def is_directory(self, path: str) -> bool:
        """Whether the path is a directory."""
        ...


class Tls(NamedTuple):
    """The TLS settings of a port: certificates (PEM) by server name, and the response to plain HTTP."""

    certificates: Callable[[str], str]
    to_plain: HttpAnswer | None = None  # None: it serves both HTTP and HTTPS.


class Page(NamedTuple):
    """A web server: its handler, which takes the request and the Pod's name, and its access log format."""

    answer: Callable[[HttpRequest, str], Response]
    log_line: Callable[[HttpRequest, HttpAnswer, int], str]
    answered: Callable[[], None] = lambda: None  # Called for every request that is not a probe.
    tls: Tls | None = None  # None: it does not serve TLS.


def whoami(request: HttpRequest, hostname: str) -> HttpAnswer:
    """Responds with the server's identity and the request."""
    asked = "".join(f"{name.title()}: {value}\n" for name, value in request.headers.items())
    text = f"Hostname: {hostname}\nRemoteAddr: {request.client}\n{request.method} {request.path} HTTP/1.1\n{asked}\n"
    return HttpAnswer(200, {"Content-Type": "text/plain; charset=utf-8"}, text.encode())


def combined(request: HttpRequest, answer: HttpAnswer, unix_ns: int) -> str:
    """The combined log format."""
    date = _log_date(unix_ns // NANOSECONDS_PER_SECOND)
    agent = request.headers.get("user-agent", "-")
    forwarded_for = request.headers.get("x-forwarded-for", "-")
    return (
        f'{request.client} - - [{date}] "{request.method} {request.path} HTTP/1.1" '
        f'{answer.code} {len(answer.body)} "-" "{agent}" "{forwarded_for}"\n'
    )


@lru_cache(maxsize=16)
def _log_date(unix_seconds: int) -> str:
    return f"{date_of(unix_seconds * NANOSECONDS_PER_SECOND):%d/%b/%Y:%H:%M:%S +0000}"


def quiet(_request: HttpRequest, _answer: HttpAnswer, _unix_ns: int) -> str:
    """The access log format of a server that logs nothing."""
    return ""


def text_page(text: str, content_type: str = "text/plain; charset=utf-8", code: int = 200) -> Answerer:
    """The same text at every path, with {hostname} and {path} filled in."""

    def answer(request: HttpRequest, hostname: str) -> HttpAnswer:
        said = text.replace("{hostname}", hostname).replace("{path}", request.path)
        return HttpAnswer(code, {"Content-Type": content_type}, said.encode())

    return answer


def echo(request: HttpRequest, hostname: str) -> HttpAnswer:
    """echoserver: responds with the request and the Pod that served it."""
    headers = "".join(f"\t{name}={value}\n" for name, value in request.headers.items())
    text = (
        f"\n\nHostname: {hostname}\n\nRequest Information:\n\tclient_address={request.client}\n"
        f"\tmethod={request.method}\n\treal path={request.path}\n\trequest_version=1.1\n\n"
        f"Request Headers:\n{headers}\nRequest Body:\n\t-no body in request-\n\n"
    )
    return HttpAnswer(200, {"Server": "echoserver", "Content-Type": "text/plain"}, text.encode())


def httpbin(request: HttpRequest, _: str) -> HttpAnswer:
    """httpbin: /status/N returns that status code, and any other path echoes the request as JSON."""
    path = request.path.partition("?")[0]
    status = path.removeprefix("/status/")
    if status != path and status.isdigit():
        return HttpAnswer(int(status), {"Content-Type": "text/html; charset=utf-8"}, b"")
    body = json.dumps({"headers": dict(request.headers), "origin": request.client, "url": path}, indent=2)
    return HttpAnswer(200, {"Content-Type": "application/json"}, f"{body}\n".encode())


def registry(request: HttpRequest, _: str) -> HttpAnswer:
    """Responds like an empty image registry."""
    if request.path.startswith("/v2/_catalog"):
        return HttpAnswer(200, {"Content-Type": "application/json; charset=utf-8"}, b'{"repositories":[]}\n')
    found = request.path.rstrip("/") == "/v2"
    return HttpAnswer(200 if found else 404, {"Content-Type": "application/json; charset=utf-8"}, b"{}")


# Servers with dynamic responses, by the name in the `serves` field of an image's row.
SERVERS: dict[str, Page] = {
    "echoserver": Page(echo, combined),
    "httpbin": Page(httpbin, combined),
    "registry": Page(registry, combined),
    "whoami": Page(whoami, quiet),
}


def page_of_image(
    known: KnownImage, variables: Mapping[str, str], port: int, seconds: float, number: Callable[[], int]
) -> Page | None:
    """The HTTP handler of an image's program; None if it does not serve HTTP. `number` counts its requests from 1."""
    if known.serves in SERVERS:
        return SERVERS[known.serves]
    if not known.http:
        return None

    def answer(request: HttpRequest, hostname: str) -> HttpAnswer:
        found = answer_of(known.http, request.path, port, seconds, number())
        response = render(found, request, hostname)
        notice = _notice(known, found, request)
        return response.with_notice(notice, is_in_body=request.accepts_html) if notice else response

    def render(found: Answer | None, request: HttpRequest, hostname: str) -> HttpAnswer:
        if found is None:
            return HttpAnswer(404, {"Content-Type": "text/plain; charset=utf-8"}, b"404 page not found\n")
        asked = "".join(f"{name.title()}: {value}\n" for name, value in request.headers.items())
        values = {
            "hostname": hostname, "version": known.version, "path": request.path, "method": request.method,
            "client": request.client, "headers": asked,
        }  # fmt: skip
        body = PLACEHOLDER.sub(
            lambda match: values.get(match[1], variables.get(match[1], match[2] or match[0])), found.body
        )
        return HttpAnswer(found.code, {"Content-Type": found.content_type}, body.encode())

    return Page(answer, combined if known.logs_requests else quiet)


def _notice(known: KnownImage, answer: Answer | None, request: HttpRequest) -> str:
    """The notice for a response that the real server may not give; "" if there is none."""
    if answer is None or not _is_listed(answer, request):
        return _placeholder_notice(known)
    if known.name and _is_placeholder(answer):  # A row without a name has the user's responses.
        return f"kubesim: {known.name}: this page is not simulated. The response is a placeholder."
    return ""


def _is_placeholder(answer: Answer) -> bool:
    """Whether a listed response is a blank page, a redirect without a target, or a login that no password passes."""
    if 300 <= answer.code < 400 or answer.code == 401:
        return True
    if answer.content_type.startswith("text/html"):
        return not INVISIBLE.sub("", answer.body).strip()
    return answer.path == "/" and answer.code == 200 and answer.body in ("", "{}")


def _is_listed(answer: Answer, request: HttpRequest) -> bool:
    """Whether an image's row describes the response to this request. A sample that shows its Pod serves any path."""
    is_exact = request.path.partition("?")[0].rstrip("/") == answer.path.rstrip("/")
    return (is_exact and request.method in ("GET", "HEAD")) or "{hostname}" in answer.body or "{path}" in answer.body


def _placeholder_notice(known: KnownImage) -> str:
    paths = ", ".join(dict.fromkeys(answer.path for answer in known.http))
    return f"kubesim: {known.name}: this request is not simulated, only GET {paths}. The response is a placeholder."


def delayed(response: HttpAnswer, seconds: float) -> HttpHandling:
    """A handler that takes this long to respond."""
    yield Sleep(seconds)
    return response


def answer_of(
    answers: Sequence[Answer], path: str, port: int = 0, seconds: float = 0.0, number: int = 1
) -> Answer | None:
    """The response to request `number` for `path`. The longest path wins, then the first in the list."""
    fitting = [
        each
        for each in answers
        if path.startswith(each.path)
        and each.port in (None, port)
        and each.after_seconds <= seconds
        and (each.until_seconds is None or seconds < each.until_seconds)
        and number % each.every == 0
        and number >= each.from_request
    ]
    return max(fitting, key=lambda each: (len(each.path), each.every > 1)) if fitting else None


def page_in_arguments(name: str, words: Sequence[str], files: Readable, folder: str) -> tuple[Page, int] | None:
    """The HTTP handler and port that a program's arguments specify; None if they specify none.

    `name` is the name of the image's row, if it has one; `folder` is the working directory.
    """
    options = options_of(words)
    program = name or "".join(words[:1]).rpartition("/")[2]
    number = next((word for word in words if word.isdigit()), "")
    if program == "http-echo" and ("text" in options or "listen" in options):
        text = options.get("text", "hello-world")
        return Page(text_page(f"{text}\n"), combined), port_of(options.get("listen", ""), 5678)
    if "http.server" in words:
        root = posixpath.join(folder, options.get("directory", options.get("d", "")))
        return Page(file_server(files, root, "SimpleHTTP/0.6", lists=True), combined), port_of(number, 8000)
    if program == "nc":
        return Page(text_page(""), quiet), port_of(options.get("p", number), 31337)
    if program == "httpd" and not name:  # busybox httpd.
        root = posixpath.join(folder, options.get("h", ""))
        return Page(file_server(files, root, "busybox httpd"), quiet), port_of(options.get("p", number), 80)
    return None


def file_server(files: Readable, root: str, server: str, *, lists: bool = False) -> Answerer:
    """Serves the current files below `root`, like Apache, busybox httpd or Python's http.server."""

    def said(code: int, body: bytes, content_type: str = "text/html") -> HttpAnswer:
        return HttpAnswer(code, {"Server": server, "Content-Type": content_type}, body)

    def answer(request: HttpRequest, _hostname: str) -> HttpAnswer:
        if request.method not in ("GET", "HEAD", "POST"):
            text = f"The requested method {request.method} is not allowed."
            return said(405, ERROR.format(code=405, reason="Method Not Allowed", text=text).encode())
        asked = posixpath.normpath("/" + unquote(request.path.partition("?")[0]).lstrip("/"))
        folder = posixpath.normpath(root.rstrip("/") + asked)
        path = posixpath.join(folder, "index.html") if files.is_directory(folder) else folder
        if (data := files.read(path)) is not None:
            return said(200, data, TYPES.get(path.rpartition(".")[2], "text/plain"))
        if lists and (path != folder or asked == "/"):
            names = "".join(f'<li><a href="{name}">{name}</a></li>\n' for name in map(escape, files.entries(folder)))
            return said(200, LISTING.format(path=escape(asked), names=names).encode())
        text = "The requested URL was not found on this server."
        return said(404, ERROR.format(code=404, reason="Not Found", text=text).encode())

    return answer


def options_of(words: Sequence[str]) -> dict[str, str]:
    """Parses options such as `-text=a`, `--port 80` and `-p 80` into values by name."""
    found: dict[str, str] = {}
    for place, word in enumerate(words):
        if word.startswith("-") and len(word) > 1:
            name, equals, value = word.lstrip("-").partition("=")
            following = words[place + 1] if place + 1 < len(words) else ""
            found[name] = value if equals else ("" if following.startswith("-") else following)
    return found


def port_of(text: str, otherwise: int) -> int:
    """Parses the port in `:5678`, `0.0.0.0:5678` or `5678`."""
    number = text.rpartition(":")[2]
    return int(number) if number.isdigit() else otherwise
