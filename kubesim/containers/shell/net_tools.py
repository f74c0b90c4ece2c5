"""Helpers shared by the network tools: URLs, DNS lookups, connections and error messages."""

import re
from collections.abc import Generator
from ipaddress import IPv4Address
from typing import TYPE_CHECKING, NamedTuple

from kubesim.api.traffic import INTERNET_ADDRESS, LOST, SITES, TCP, Addresses, HttpCall, Reply
from kubesim.containers.environment import ContainerEnvironment
from kubesim.containers.http_message import NOTICE_HEADER
from kubesim.containers.program import NOTICE, Dial, Effect, Lookup

if TYPE_CHECKING:  # Web servers read URLs too, and need no shell.
    from kubesim.containers.shell.shell import Shell
    from kubesim.containers.web_servers import Readable

REASONS = {
    200: "OK", 201: "Created", 202: "Accepted", 204: "No Content", 206: "Partial Content", 301: "Moved Permanently",
    302: "Found", 304: "Not Modified", 307: "Temporary Redirect", 308: "Permanent Redirect", 400: "Bad Request",
    401: "Unauthorized", 403: "Forbidden", 404: "Not Found", 405: "Method Not Allowed", 408: "Request Timeout",
    409: "Conflict", 413: "Request Entity Too Large", 418: "I'm a teapot", 429: "Too Many Requests",
    500: "Internal Server Error", 501: "Not Implemented", 502: "Bad Gateway", 503: "Service Unavailable",
    504: "Gateway Timeout",
}  # fmt: skip
URL = re.compile(
    r"(?:(?P<scheme>[a-z]+)://)?(?P<host>\[[^]]*\]|[^/:?#]+)(?::(?P<port>\d+))?(?P<path>[/?][^#]*)?(?:#.*)?"
)


class Url(NamedTuple):
    """A parsed URL."""

    scheme: str
    host: str
    port: int
    path: str

    @property
    def authority(self) -> str:
        """The host, or host:port if the port is not the scheme's default."""
        usual = 443 if self.scheme == "https" else 80
        return self.host if self.port == usual else f"{self.host}:{self.port}"


def parse_url(text: str) -> Url | None:
    """Parses a URL, with http as the default scheme; None if it is invalid."""
    match = URL.fullmatch(text)
    if match is None or int(match["port"] or 0) > 65535:
        return None
    scheme = match["scheme"] or "http"
    path = match["path"] or "/"
    port = int(match["port"] or (443 if scheme == "https" else 80))
    return Url(scheme, match["host"], port, path if path.startswith("/") else f"/{path}")


def look_up(shell: Shell, name: str, seconds: float = 0.0) -> Generator[Effect, bytes | None, Addresses]:
    """Resolves a name through /etc/hosts or DNS. A container without a network gets no addresses."""
    return resolve(shell.files, shell.environment, name, seconds)


def resolve(
    files: Readable, environment: ContainerEnvironment, name: str, seconds: float = 0.0
) -> Generator[Effect, bytes | None, Addresses]:
    """`look_up` for a server, which has no shell."""
    for line in (files.read("/etc/hosts") or b"").decode(errors="replace").splitlines():
        address, *names = line.partition("#")[0].split() or [""]
        if name in names and ":" not in address:
            return Addresses((address,), name)
    wanted = Lookup(
        name, environment.pod_ip, environment.namespace, seconds, asks_cluster=environment.asks_cluster,
        searches=environment.resolver.searches, dots=environment.dots,
    )  # fmt: skip
    yield wanted
    return wanted.found or Addresses(reason="timeout")


def dial(
    shell: Shell, address: str, port: int, *, data: HttpCall | bytes | None = None, seconds: float = 0.0,
    protocol: str = TCP,
) -> Generator[Effect, bytes | None, Reply]:  # fmt: skip
    """Opens a connection. If `seconds` is 0, the kernel's default timeout applies."""
    reply = yield from connect(shell.environment, address, port, data=data, seconds=seconds, protocol=protocol)
    if notice := reply.notice or reply.headers.get(NOTICE_HEADER):
        shell.processes.notice(notice.removeprefix(NOTICE))
    elif reply.outcome == LOST and is_on_internet(address):
        shell.processes.notice(f"the internet is not simulated. Only these sites respond: {', '.join(SITES)}.")
    return reply


def is_on_internet(address: str) -> bool:
    """Whether an address is public, or the one to which external names resolve."""
    try:
        return address == INTERNET_ADDRESS or IPv4Address(address).is_global
    except ValueError:
        return False


def connect(
    environment: ContainerEnvironment, address: str, port: int, *, data: HttpCall | bytes | None = None,
    seconds: float = 0.0, protocol: str = TCP,
) -> Generator[Effect, bytes | None, Reply]:  # fmt: skip
    """`dial` for a server, which has no shell."""
    source = environment.pod_ip
    if loopback := address.startswith("127."):
        source = address = address if environment.host_network else source or address
    wanted = Dial(source, address, port, protocol, data, seconds, loopback=loopback)
    yield wanted
    return wanted.reply or Reply("unreachable", reason="Network is unreachable", address=address, port=port)


def location_of(reply: Reply) -> str:
    """The redirect target of a response, or ""."""
    return next((value for name, value in reply.headers.items() if name.lower() == "location"), "")


def seconds_of(text: str) -> float | None:
    """Parses a number of seconds; None if it is invalid."""
    return float(text) if re.fullmatch(r"\d+(\.\d*)?|\.\d+", text) else None


def is_address(name: str) -> bool:
    """Whether a name is a literal IPv4 address."""
    return re.fullmatch(r"\d{1,3}(\.\d{1,3}){3}", name) is not None
