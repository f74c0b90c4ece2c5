"""`grpc-health-checking`: serves gRPC health checks, whose result two HTTP paths can change.

A simulated check carries the service name, and the response is a status of the gRPC health protocol.
"""

from collections.abc import Generator

from kubesim.api.traffic import TCP
from kubesim.containers.conformance.agnhost.flags import Flags
from kubesim.containers.conformance.agnhost.serving import log_line, path_of, text
from kubesim.containers.http_message import HttpRequest
from kubesim.containers.program import Effect, HttpHandling, Program, ServeBytes, ServeHttp, Sleep
from kubesim.containers.shell.shell import Shell
from kubesim.sim import NANOSECONDS_PER_SECOND

FLAGS = {"port": "5000", "http-port": "8080", "delay-unhealthy-sec": "-1", "service": "", "tls-cert-file": "",
         "tls-private-key-file": ""}  # fmt: skip


def grpc_health_checking(shell: Shell, flags: Flags) -> Program:
    """Listens until it is stopped."""
    started_ns = shell.unix_ns()
    limit = flags.number("delay-unhealthy-sec")
    forced: list[bool] = []  # The last request to /make-serving or /make-not-serving.

    def page(request: HttpRequest) -> HttpHandling:
        path = path_of(request)
        if path not in ("/make-serving", "/make-not-serving"):
            return text("404 page not found\n", 404)
        forced.append(path == "/make-serving")
        yield log_line(shell, f"Mark as {'healthy' if forced[-1] else 'unhealthy'}")
        return text(f"{_age()}s")

    def check(service: bytes, _: str) -> Generator[Effect, bytes | None, bytes]:
        yield log_line(shell, "Serving the Check request for health check")
        if service.decode() != flags.text("service"):
            return b"NOT_FOUND"
        is_well = (not forced or forced[-1]) and (limit < 0 or _age() < limit)
        return b"SERVING" if is_well else b"NOT_SERVING"

    def _age() -> float:
        return (shell.unix_ns() - started_ns) / NANOSECONDS_PER_SECOND

    yield log_line(shell, f"Http server starting to listen on :{flags.text('http-port')}")
    yield ServeHttp(flags.number("http-port"), page)
    yield log_line(shell, f"gRPC server starting to listen on :{flags.text('port')}")
    yield ServeBytes(flags.number("port"), check, TCP)
    yield Sleep(None)
    return 0
