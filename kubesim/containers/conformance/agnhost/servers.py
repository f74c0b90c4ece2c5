"""The small agnhost servers: each returns a fixed response or serves the files of its container."""

import json
from collections.abc import Callable, Generator

from kubesim.api.traffic import SCTP, TCP, UDP
from kubesim.containers.conformance.agnhost.flags import FALSE, TRUE, Flags
from kubesim.containers.conformance.agnhost.serving import HTML, JSON, PLAIN, compact, log_line, path_of, query_of, text
from kubesim.containers.http_message import HttpRequest
from kubesim.containers.program import Effect, HttpHandling, Program, ServeBytes, ServeHttp, Sleep
from kubesim.containers.shell.shell import Shell
from kubesim.containers.web_servers import REASONS
from kubesim.sim import NANOSECONDS_PER_SECOND

SERVE_HOSTNAME = {"tcp": FALSE, "udp": FALSE, "http": TRUE, "close": FALSE, "port": "9376"}
NETTEST = {"port": "8080", "peers": "8", "service": "nettest", "namespace": "default", "delay-shutdown": "0"}
HEALTHY_SECONDS = 10.0
PORTS = {"SERVE_PORT_": TCP, "SERVE_TCP_PORT_": TCP, "SERVE_TLS_PORT_": "TLS", "SERVE_UDP_PORT_": UDP,
         "SERVE_SCTP_PORT_": SCTP}  # fmt: skip
NOT_FOUND = "404 page not found\n"
Answers = Callable[[bytes, str], Generator[Effect, bytes | None, bytes]]


def _always(shell: Shell, words: str, log: str = "") -> Answers:
    """The same bytes for every request."""

    def answer(_: bytes, client: str) -> Generator[Effect, bytes | None, bytes]:
        if log:
            yield log_line(shell, f"{log} request from {client}")
        return words.encode()

    return answer


def serve_hostname(shell: Shell, flags: Flags) -> Program:
    """The name of its Pod, over HTTP or raw."""
    port = flags.number("port")
    name = shell.environment.hostname
    is_raw = flags.is_set("tcp") or flags.is_set("udp")
    if flags.is_set("http") and is_raw:
        yield log_line(shell, "Can't server TCP/UDP mode and HTTP mode at the same time")
        return 1

    def answer(request: HttpRequest) -> HttpHandling:
        yield log_line(shell, f"HTTP request from {request.client}")
        return text(name)

    for protocol in (TCP, UDP):
        if flags.is_set(protocol.lower()):
            yield ServeBytes(port, _always(shell, name, protocol), protocol)
    if not is_raw:
        yield ServeHttp(port, answer)
    yield log_line(shell, f"Serving on port {port}.")
    yield Sleep(None)
    return 0


def porter(shell: Shell, flags: Flags) -> Program:
    """Serves the value of each variable like `SERVE_PORT_80` on that port."""

    def page(value: str) -> Callable[[HttpRequest], HttpHandling]:
        def answer(request: HttpRequest) -> HttpHandling:
            yield from ()
            if flags.is_set("json-response"):
                return text(compact({"Method": request.method, "Body": value}), content_type=JSON)
            return text(value, content_type=HTML if value.startswith("<") else PLAIN)

        return answer

    for name, value in shell.environment.variables.items():
        prefix = next((each for each in PORTS if name.startswith(each) and name[len(each) :].isdigit()), "")
        if not prefix:
            continue
        port = int(name[len(prefix) :])
        protocol = PORTS[prefix]
        if protocol in (UDP, SCTP):
            yield ServeBytes(port, _always(shell, value), protocol)
        else:
            yield ServeHttp(port, page(value), tls=protocol == "TLS")
    yield Sleep(None)
    return 0


def liveness(shell: Shell, _: Flags) -> Program:
    """Reports healthy for ten seconds, and unhealthy from then on."""
    started_ns = shell.unix_ns()

    def answer(request: HttpRequest) -> HttpHandling:
        yield from ()
        seconds = (shell.unix_ns() - started_ns) / NANOSECONDS_PER_SECOND
        if path_of(request) == "/started":
            return text(f"{seconds}s")
        if path_of(request) == "/redirect":
            location = query_of(request).get("loc", "")
            answer = text(f'<a href="{location}">Found</a>.\n\n', 302, HTML)
            answer.headers["Location"] = location
            return answer
        if path_of(request) != "/healthz":
            return text(NOT_FOUND, 404)
        return text("ok") if seconds <= HEALTHY_SECONDS else text(f"error: {seconds}", 500)

    yield ServeHttp(8080, answer)
    yield Sleep(None)
    return 0


def test_webserver(shell: Shell, flags: Flags) -> Program:
    """The files of its container."""

    def answer(request: HttpRequest) -> HttpHandling:
        yield from ()
        path = path_of(request).rstrip("/") or "/"
        if shell.files.is_directory(path):
            names = [f"{name}/" if shell.files.is_directory(f"{path}/{name}") else name
                     for name in shell.files.entries(path)]  # fmt: skip
            links = "".join(f'<a href="{name}">{name}</a>\n' for name in names)
            page = f'<!doctype html>\n<meta name="viewport" content="width=device-width">\n<pre>\n{links}</pre>\n'
            return text(page, content_type="text/html; charset=utf-8")
        data = shell.files.read(path)
        return text(NOT_FOUND, 404) if data is None else text("")._replace(body=data)

    yield ServeHttp(flags.number("port"), answer)
    yield Sleep(None)
    return 0


def fake_git_server(_shell: Shell, _flags: Flags) -> Program:
    """Responds that it is a fake git server."""

    def answer(_: HttpRequest) -> HttpHandling:
        yield from ()
        return text("I am a fake git server")

    yield ServeHttp(8000, answer)
    yield Sleep(None)
    return 0


def nettest(shell: Shell, flags: Flags) -> Program:
    """Counts its peers: they POST their name to /write, and /read shows the names."""
    received: dict[str, int] = {}
    hostname = shell.environment.hostname

    def answer(request: HttpRequest) -> HttpHandling:
        yield from ()
        path = path_of(request)
        if path == "/write":
            try:
                source = str(json.loads(request.body)["Source"])
            except json.JSONDecodeError, KeyError, TypeError:
                return text(REASONS[400], 400)
            received[source] = received.get(source, 0) + 1
            return text(compact({"Hostname": hostname}) + "\n")
        state = {"Hostname": hostname, "Sent": {}, "Received": received, "Errors": None, "Log": None,
                 "StillContactingPeers": False}  # fmt: skip
        if path == "/status":
            return text("pass" if len(received) >= flags.number("peers") else "fail")
        return text(json.dumps(state, indent="\t")) if path == "/read" else text(NOT_FOUND, 404)

    yield ServeHttp(flags.number("port"), answer)
    yield Sleep(None)
    return 0
