"""Helpers for agnhost's servers: responses, query strings, log lines and requests to other servers."""

import json
from collections.abc import Generator
from typing import Any
from urllib.parse import parse_qsl, urlsplit

from kubesim.api.durations import parse_go_duration
from kubesim.api.traffic import ANSWERED, CONNECTED, LOST, NO_TLS, TCP, UNTRUSTED, HttpCall, Reply
from kubesim.containers.conformance.agnhost.flags import Flags
from kubesim.containers.http_message import HttpAnswer, HttpRequest
from kubesim.containers.program import ERR, Effect, Write
from kubesim.containers.shell.net_tools import dial, look_up
from kubesim.containers.shell.shell import Shell
from kubesim.containers.shell.tools import now

PLAIN = "text/plain; charset=utf-8"
HTML = "text/html; charset=utf-8"
JSON = "application/json"
PATIENCE_SECONDS = 5.0


class DialError(Exception):
    """A server cannot be reached; the message is that of Go's net package."""


def text(body: str, code: int = 200, content_type: str = PLAIN) -> HttpAnswer:
    """A plain text response."""
    return HttpAnswer(code, {"Content-Type": content_type}, body.encode())


def compact(value: Any) -> str:
    """JSON as Go writes it: without blanks."""
    return json.dumps(value, separators=(",", ":"))


def path_of(request: HttpRequest) -> str:
    """The path without the query."""
    return urlsplit(request.path).path or "/"


def query_of(request: HttpRequest) -> dict[str, str]:
    """The values in the path by name; the first one counts."""
    pairs = parse_qsl(urlsplit(request.path).query, keep_blank_values=True)
    return dict(reversed(pairs))


def log_line(shell: Shell, words: str) -> Write:
    """A line as Go's log package writes it."""
    return Write(ERR, f"{now(shell):%Y/%m/%d %H:%M:%S} {words}\n".encode())


def klog(shell: Shell, source: str, words: str, level: str = "I") -> Write:
    """A line as klog writes it."""
    return Write(ERR, f"{level}{now(shell):%m%d %H:%M:%S.%f}       1 {source}] {words}\n".encode())


def certificates_of(shell: Shell, flags: Flags) -> str:
    """The content of the file given by --tls-cert-file; "" without the flag."""
    path = flags.text("tls-cert-file")
    return (shell.files.read(path) or b"").decode(errors="replace") if path else ""


def seconds_of(duration: str) -> float | None:
    """A Go duration (`1m30s`, `500ms`) in seconds; None if it is invalid or negative."""
    try:
        return None if duration.startswith("-") else parse_go_duration(duration or "0")
    except ValueError:
        return None


def ask(
    shell: Shell, host: str, port: int, data: HttpCall | bytes, protocol: str = TCP
) -> Generator[Effect, bytes | None, bytes]:
    """Sends data to a server and returns the body of its response. Raises DialError on failure."""
    reply = yield from send(shell, host, port, data, protocol)
    return reply.body


def send(
    shell: Shell, host: str, port: int, data: HttpCall | bytes, protocol: str = TCP
) -> Generator[Effect, bytes | None, Reply]:
    """Like `ask`, but returns the whole response."""
    found = yield from look_up(shell, host, PATIENCE_SECONDS)
    if not found.addresses:
        raise DialError(f"lookup {host}: no such host")
    reply = yield from dial(shell, found.addresses[0], port, data=data, seconds=PATIENCE_SECONDS, protocol=protocol)
    if reply.outcome == ANSWERED:
        return reply
    if reply.outcome == UNTRUSTED:
        raise DialError(f"tls: failed to verify certificate: {reply.reason}")
    if reply.outcome == NO_TLS:
        raise DialError("http: server gave HTTP response to HTTPS client")
    where = f"{found.addresses[0]}:{port}"
    if reply.outcome == LOST or (protocol != TCP and reply.outcome == CONNECTED):
        raise DialError(f"dial {protocol.lower()} {where}: i/o timeout")
    raise DialError("EOF" if reply.outcome == CONNECTED else f"dial tcp {where}: connect: connection refused")


def get(shell: Shell, host: str, port: int, path: str) -> Generator[Effect, bytes | None, str]:
    """The page at a path of a server; DialError if there is none."""
    headers = {"host": f"{host}:{port}", "user-agent": "Go-http-client/1.1", "accept-encoding": "gzip"}
    try:
        body = yield from ask(shell, host, port, HttpCall("GET", f"/{path.lstrip('/')}", headers))
    except DialError as error:
        raise DialError(f'Get "http://{host}:{port}/{path.lstrip("/")}": {error}') from None
    return body.decode(errors="replace")
