"""Port forwarding: parses a real client's bytes as HTTP and sends the requests to a simulated Pod.

Requests take the same path as those from other Pods, so an ingress controller responds too. A real TLS client gets a
self-signed copy of the server's certificate. Any other protocol gets a notice.
Upstream: the port forwarding of containerd (internal/cri/server/sandbox_portforward.go).
"""

import re
import ssl
import tempfile
from collections.abc import Awaitable, Callable
from datetime import datetime
from pathlib import Path

import msgspec

from kubesim.api.certificates import copy_of
from kubesim.api.session import ERROR, STDIN, STDOUT, Session
from kubesim.api.traffic import ANSWERED, UNTRUSTED, Connection, HttpCall, Reply
from kubesim.containers.http_message import HttpAnswer, HttpRequest
from kubesim.containers.unknown_program import with_visible_notice
from kubesim.containers.web_servers import REASONS, Page
from kubesim.runtime.cri import Container
from kubesim.runtime.runtime_service import RuntimeService
from kubesim.sim import Clock
from kubesim.sim.clock import date_of

REQUEST_BYTES_MAX = 1 << 20
HANDSHAKE = b"\x16\x03"  # The first bytes of a TLS handshake.
LOCAL = "127.0.0.1"
# A request line, or the start of one.
HTTP_1 = re.compile(rb"[A-Z-]*|[A-Z-]+ [^\x00\n]*|[A-Z-]+ \S+ HTTP/1\.[01]\r\n")
ONLY_HTTP = (
    "kubesim: port {port} is open, but only HTTP/1 and HTTPS are forwarded, and {what} is not simulated. "
    "Use `kubectl exec` to run a client in the cluster."
)


def page_at(runtime: RuntimeService, pod_uid: str, port: int) -> tuple[Container, Page] | None:
    """The container of a Pod that listens on a port, and its HTTP handler."""
    for container in runtime.pod_status(pod_uid).running():
        page = runtime.running_container(container).page(port)
        if page is not None:
            return container, page
    return None


class TlsServer:
    """The server side of a real TLS connection; `hello` is the client's first message."""

    def __init__(self, hello: bytes) -> None:
        self.server_name = ""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)

        def named(_object: ssl.SSLObject, name: str | None, _context: ssl.SSLContext) -> int:
            self.server_name = name or ""
            return ssl.ALERT_DESCRIPTION_UNRECOGNIZED_NAME  # Abort: only the SNI name is needed.

        context.sni_callback = named
        self._wrap(context)
        self.received(hello)

    def show(self, certificates: str, now: datetime) -> None:
        """Restarts the handshake with a copy of these certificates."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        with tempfile.TemporaryDirectory() as directory:
            file = Path(directory, "server.pem")
            file.write_text(copy_of(certificates, self.server_name, now), encoding="utf-8")
            context.load_cert_chain(file)
        self._wrap(context)

    def received(self, data: bytes) -> tuple[bytes, bytes]:
        """Returns the decrypted data, and the bytes to send to the client immediately."""
        self._incoming.write(data)
        said = b""
        try:
            while piece := self._object.read(REQUEST_BYTES_MAX):
                said += piece
        except ssl.SSLError:
            pass  # More data is needed, or the client rejected the certificate.
        return said, self._outgoing.read()

    def sent(self, data: bytes) -> bytes:
        """Encrypts a response."""
        self._object.write(data)
        return self._outgoing.read()

    def _wrap(self, context: ssl.SSLContext) -> None:
        self._incoming = ssl.MemoryBIO()
        self._outgoing = ssl.MemoryBIO()
        self._object = context.wrap_bio(self._incoming, self._outgoing, server_side=True)


Ask = Callable[[Connection], Awaitable[Reply]]  # Delivers a connection and returns its outcome.


async def forward(clock: Clock, runtime: RuntimeService, pod_uid: str, port: int, session: Session, ask: Ask) -> None:
    """Serves one connection to a port of a Pod."""
    sandbox = runtime.pod_status(pod_uid).sandbox()
    running = runtime.pod_status(pod_uid).running()
    if sandbox is not None and page_at(runtime, pod_uid, port) is not None:
        to_port = Connection(LOCAL, sandbox.ip, port, loopback=True)
        notice = await serve_http(clock, to_port, session, ask, keep_alive=True)
    elif any(runtime.running_container(each).listens(port) for each in running):
        notice = ONLY_HTTP.format(port=port, what="this server's protocol")
    else:
        notice = connection_refused_message(port, pod_uid, sandbox.id if sandbox is not None else "")
    if notice:
        session.send(ERROR, notice.encode())


def unsupported_input(buffer: bytes) -> str:
    """What a client has begun to send if that is not a plain HTTP/1 request; "" if it is."""
    first, newline, rest = buffer.partition(b"\n")
    if not HTTP_1.fullmatch(first + newline):
        return "this client's protocol"
    headers = b"\n" + rest.partition(b"\r\n\r\n")[0].lower()
    if b"\nupgrade: websocket" in headers:
        return "WebSocket"
    if b"\ntransfer-encoding: chunked" in headers:
        return "a chunked request"
    return ""


async def serve_http(clock: Clock, to_port: Connection, session: Session, ask: Ask, *, keep_alive: bool) -> str:
    """Parses the client's bytes as HTTP, with or without TLS, and sends each request as a copy of `to_port`.

    Returns a notice if the client sends anything else.
    """
    buffer = b""
    tls = None
    while (frame := await session.receive()) is not None:
        if frame.channel != STDIN:
            continue
        data = frame.data
        if tls is None and not buffer and data.startswith(HANDSHAKE):
            tls = await accept_tls(clock, data, to_port, ask)
            if tls is None:
                session.send(STDOUT, serialize_response(HttpAnswer(400, {}, b""), "GET", clock, keeps=False))
                return ""
        if tls is not None:
            data, handshake = tls.received(data)
            if handshake:
                session.send(STDOUT, handshake)
        buffer += data
        if what := unsupported_input(buffer):
            return ONLY_HTTP.format(port=to_port.port, what=what)
        while (parsed := parse_request(buffer)) is not None:
            request, buffer, asks_to_keep = parsed
            keeps = keep_alive and asks_to_keep
            name = tls.server_name if tls is not None else ""
            call = HttpCall(request.method, request.path, dict(request.headers), request.body, tls is not None, name)
            reply = await ask(msgspec.structs.replace(to_port, data=call))
            if reply.outcome != ANSWERED:
                return reply.notice
            response = with_visible_notice(HttpAnswer(reply.code, reply.headers, reply.body))
            answer = serialize_response(response, request.method, clock, keeps=keeps)
            session.send(STDOUT, answer if tls is None else tls.sent(answer))
            if not keeps:
                return ""
        if len(buffer) > REQUEST_BYTES_MAX:
            return ONLY_HTTP.format(port=to_port.port, what="a request of more than 1 MiB")
    return ""


async def accept_tls(clock: Clock, hello: bytes, to_port: Connection, ask: Ask) -> TlsServer | None:
    """Accepts a TLS client that sent `hello`; None if the port does not serve TLS."""
    tls = TlsServer(hello)
    call = HttpCall(tls=True, server_name=tls.server_name, check=lambda _: "it only looks at the certificate")
    shown = await ask(msgspec.structs.replace(to_port, data=call, probing=True))
    if shown.outcome != UNTRUSTED:
        return None
    tls.show(shown.certificates, date_of(clock.unix_ns()))
    return tls


def parse_request(buffer: bytes) -> tuple[HttpRequest, bytes, bool] | None:
    """Parses the first complete request; also returns the rest and the keep-alive flag. None if incomplete."""
    head, found, rest = buffer.partition(b"\r\n\r\n")
    if not found:
        return None
    first, *lines = head.decode("latin-1").split("\r\n")
    words = first.split(" ")
    headers = {name.strip().lower(): value.strip() for name, _, value in (line.partition(":") for line in lines)}
    length = int(headers["content-length"]) if headers.get("content-length", "").isdecimal() else 0
    if len(rest) < length:
        return None
    method, path, version = (*words, "", "", "")[:3]
    keeps = version == "HTTP/1.1" and headers.get("connection", "").lower() != "close"
    return HttpRequest(method, path, headers, body=rest[:length]), rest[length:], keeps


def serialize_response(answer: HttpAnswer, method: str, clock: Clock, *, keeps: bool) -> bytes:
    """Encodes an HTTP response."""
    date = f"{date_of(clock.unix_ns()):%a, %d %b %Y %H:%M:%S GMT}"
    headers = {**answer.headers, "Date": date, "Content-Length": str(len(answer.body)),
               "Connection": "keep-alive" if keeps else "close"}  # fmt: skip
    lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
    head = f"HTTP/1.1 {answer.code} {REASONS.get(answer.code, '')}\r\n{lines}\r\n".encode()
    return head if method == "HEAD" else head + answer.body


def connection_refused_message(port: int, uid: str, sandbox_id: str) -> str:
    """containerd's error for a closed port."""
    space = f"/var/run/netns/cni-{uid}"
    return (
        f"error forwarding port {port} to pod {sandbox_id}, uid : failed to execute portforward in network namespace "
        f'"{space}": failed to connect to localhost:{port} inside namespace "{sandbox_id}", IPv4: dial tcp4 '
        f"127.0.0.1:{port}: connect: connection refused IPv6 dial tcp6 [::1]:{port}: connect: connection refused "
    )
