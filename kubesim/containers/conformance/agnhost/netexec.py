"""`netexec`: a server for network tests. It reports its hostname and its client, and dials others on request.

HTTP at port 8080, UDP at 8081, SCTP if a port is given. Left out: /upload.
"""

from collections.abc import Callable, Generator

from kubesim.api.traffic import SCTP, UDP
from kubesim.containers.conformance.agnhost.flags import Flags
from kubesim.containers.conformance.agnhost.serving import (
    DialError,
    ask,
    certificates_of,
    compact,
    get,
    log_line,
    path_of,
    query_of,
    seconds_of,
    text,
)
from kubesim.containers.http_message import HttpAnswer, HttpRequest
from kubesim.containers.program import Effect, Exit, HttpHandling, Program, ServeBytes, ServeHttp, Sleep
from kubesim.containers.shell.shell import Shell
from kubesim.containers.shell.tools import now

FLAGS = {
    "http-port": "8080", "udp-port": "8081", "sctp-port": "-1", "tls-cert-file": "", "tls-private-key-file": "",
    "http-override": "", "udp-listen-addresses": "", "delay-shutdown": "0",
}  # fmt: skip
CLIENT_PORTS = (32768, 60999)  # From which a kernel opens connections.


def netexec(shell: Shell, flags: Flags) -> Program:
    """Listens until it is stopped."""
    server = Netexec(shell, flags)
    port, udp_port, sctp_port = (flags.number(name) for name in ("http-port", "udp-port", "sctp-port"))
    yield log_line(shell, f"Started HTTP server on port {port}")
    yield ServeHttp(port, server.answer, bool(flags.text("tls-cert-file")), certificates_of(shell, flags))
    if udp_port != -1:
        yield log_line(shell, f"Started UDP server on port  {udp_port}")
        yield ServeBytes(udp_port, server.datagram(UDP, udp_port), UDP)
    if sctp_port != -1:
        yield log_line(shell, "Started SCTP server")
        yield ServeBytes(sctp_port, server.datagram(SCTP, sctp_port), SCTP)
    yield Sleep(None)
    return 0


class Netexec:
    """The request handlers of netexec."""

    def __init__(self, shell: Shell, flags: Flags) -> None:
        self._shell = shell
        self._flags = flags
        self._clients = 0
        self._pages: dict[str, Callable[[HttpRequest], HttpHandling]] = {
            "/clientip": self._client_ip, "/serverport": self._server_port, "/header": self._header,
            "/dial": self._dial, "/echo": self._echo, "/exit": self._exit, "/healthz": self._healthz,
            "/readyz": self._readyz, "/hostname": self._hostname, "/hostName": self._hostname,
            "/redirect": self._redirect, "/shell": self._run, "/shutdown": self._shutdown,
        }  # fmt: skip

    def answer(self, request: HttpRequest) -> HttpHandling:
        """The requested page, or the current time."""
        if override := self._flags.text("http-override"):
            request = HttpRequest("GET", override, request.headers, request.client)
        return (yield from self._pages.get(path_of(request), self._now)(request))

    def datagram(self, protocol: str, port: int) -> Callable[[bytes, str], Generator[Effect, bytes | None, bytes]]:
        """The reply to `hostname`, `echo WORDS`, `clientip` or `serverport`, which are case-insensitive."""

        def answer(data: bytes, client: str) -> Generator[Effect, bytes | None, bytes]:
            asked = data.decode(errors="replace").strip().lower()
            known = {"hostname": self._shell.environment.hostname, "clientip": self._address(client),
                     "serverport": str(port)}  # fmt: skip
            word, _, rest = asked.partition(" ")
            reply = rest if word == "echo" else known.get(asked, "")
            if reply:
                yield log_line(self._shell, f"Sending {word} response to {protocol} client {client}")
            elif asked:
                yield log_line(self._shell, f"Unknown {protocol} command received from {client}: {asked}")
            return reply.encode()

        return answer

    def _address(self, client: str) -> str:
        """The client's address and port."""
        first, last = CLIENT_PORTS
        self._clients += 1
        return f"{client}:{first + self._clients * 7919 % (last - first)}"

    def _now(self, request: HttpRequest) -> HttpHandling:
        yield log_line(self._shell, f"{request.method} {path_of(request)}")
        return text(f"NOW: {now(self._shell):%Y-%m-%d %H:%M:%S.%f} +0000 UTC")

    def _client_ip(self, request: HttpRequest) -> HttpHandling:
        yield log_line(self._shell, "GET /clientip")
        return text(self._address(request.client))

    def _server_port(self, _: HttpRequest) -> HttpHandling:
        yield log_line(self._shell, "GET /serverport")
        return text(self._flags.text("http-port"))

    def _hostname(self, request: HttpRequest) -> HttpHandling:
        yield log_line(self._shell, f"GET {path_of(request)}")
        return text(self._shell.environment.hostname)

    def _healthz(self, _: HttpRequest) -> HttpHandling:
        yield log_line(self._shell, "GET /healthz")
        return text("", 200 if self._has_datagrams() else 412)

    def _readyz(self, _: HttpRequest) -> HttpHandling:
        yield log_line(self._shell, "GET /readyz")
        if self._shell.environment.received_sigterm():
            return text("shutting down", 503)
        return text("ok") if self._has_datagrams() else text("", 412)

    def _has_datagrams(self) -> bool:
        """Whether its UDP or SCTP server runs: without one it never becomes healthy."""
        return self._flags.number("udp-port") != -1 or self._flags.number("sctp-port") != -1

    def _header(self, request: HttpRequest) -> HttpHandling:
        key = query_of(request).get("key", "")
        yield log_line(self._shell, f"GET /header?key={key}" if key else "GET /header")
        if key:
            return text(request.headers.get(key.lower(), ""))
        return text(compact({name.title(): [value] for name, value in request.headers.items()}))

    def _echo(self, request: HttpRequest) -> HttpHandling:
        query = query_of(request)
        message = query.get("msg", "")
        code = query.get("code", "")
        yield log_line(self._shell, f"GET /echo?msg={message}&code={code}")
        if code and not code.isdigit():
            return text(f"argument 'code' must be an integer or empty, got \"{code}\"\n")
        return text(message, int(code or 200))

    def _redirect(self, request: HttpRequest) -> HttpHandling:
        query = query_of(request)
        location = query.get("location", "")
        code = query.get("code", "") or "302"
        yield log_line(self._shell, f"{request.method} /redirect?msg={location}&code={query.get('code', '')}")
        if not code.isdigit():
            return text(f"argument 'code' must be an integer or empty, got \"{code}\"\n")
        return HttpAnswer(int(code), {"Location": location, "Content-Type": "text/html; charset=utf-8"}, b"")

    def _exit(self, request: HttpRequest) -> HttpHandling:
        query = query_of(request)
        code = query.get("code", "") or "0"
        yield log_line(
            self._shell, f"GET /exit?code={code}&timeout={query.get('timeout', '')}&wait={query.get('wait', '')}"
        )
        for name in ("timeout", "wait"):
            if seconds_of(query.get(name, "")) is None:
                return text(f"argument '{name}' must be a valid golang duration or empty, got \"{query[name]}\"\n")
        if not code.isdigit():
            return text(f"argument 'code' must be an integer [0-127] or empty, got \"{code}\"\n")
        yield Sleep(seconds_of(query.get("wait", "")) or 0.0)
        yield Exit(int(code))
        return text("")

    def _shutdown(self, _: HttpRequest) -> HttpHandling:
        yield log_line(self._shell, "GET /shutdown")
        yield Exit(0)
        return text("")

    def _run(self, request: HttpRequest) -> HttpHandling:
        query = query_of(request)
        command = query.get("shellCommand", "") or query.get("cmd", "")
        yield log_line(self._shell, f"GET /shell?cmd={command}")
        printed, code = yield from self._shell.output_of(["/bin/sh", "-c", command], with_errors=True)
        output = {"output": printed.decode(errors="replace")} if printed else {}
        if code:
            output["error"] = f"exit status {code}"
        return text(compact(output))

    def _dial(self, request: HttpRequest) -> HttpHandling:
        """Asks another server so many times, and tells what came back."""
        query = query_of(request)
        names = ("host", "protocol", "port", "request", "tries")
        host, protocol, port, wanted, tries = (query.get(name, "") for name in names)
        yield log_line(
            self._shell, f"GET /dial?host={host}&protocol={protocol}&port={port}&request={wanted}&tries={tries}"
        )
        if tries and not tries.isdigit():
            return text(f'tries parameter is invalid. strconv.Atoi: parsing "{tries}": invalid syntax\n', 400)
        if not wanted:
            return text("request parameter not specified. <nil>\n", 400)
        if protocol.lower() not in ("", "http", "udp", "sctp"):
            return text(f"unsupported protocol. {protocol}\n", 400)
        if not port.isdigit():
            return text(f"host and/or port param are invalid. lookup tcp/{port}: unknown port\n", 400)
        responses = list[str]()
        errors = list[str]()
        for _ in range(int(tries or 1)):
            try:
                if protocol.lower() in ("", "http"):
                    responses.append((yield from get(self._shell, host, int(port), wanted)))
                else:
                    reply = yield from ask(self._shell, host, int(port), wanted.encode(), protocol.upper())
                    responses.append(reply.decode(errors="replace"))
            except DialError as error:
                errors.append(str(error))
        output = {"responses": responses} if responses else {}
        return text(compact(output | ({"errors": errors} if errors else {})))
