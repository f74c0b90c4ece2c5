"""Traffic between Pods: a connection with at most one request, and its outcome.

Every machine has two endpoints in `sim.network`: `net/NODE` is its kernel, which takes a `Connection` from a process
or from another machine and finds where it has to go; `podnet/NODE` are the containers on it, which answer at the
addresses of their Pods. A `Name` asks the kernel of a node for the addresses behind a name.

Latency, loss and partitions are those of the links between machines. A message that is lost is never answered: who
waits brings a deadline, as with every endpoint.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import msgspec

TCP = "TCP"
UDP = "UDP"
SCTP = "SCTP"
# The sites that lessons ask to see whether a Pod reaches the internet. A page that stands in for them answers there.
SITES = ("example.com", "example.org", "google.com", "info.cern.ch", "kubernetes.io", "neverssl.com")
SITES_ADDRESS = "203.0.113.81"
# How a connection ends. LOST: no answer comes, and the sender waits for its timeout.
# UNTRUSTED: the client did not like the server's certificate; NO_TLS: the server speaks no TLS at this port.
ANSWERED = "answered"
CONNECTED = "connected"
REFUSED = "refused"
RESET = "reset"
UNREACHABLE = "unreachable"
LOST = "lost"
UNTRUSTED = "untrusted"
NO_TLS = "no TLS"


def kernel_of(node: str) -> str:
    """The endpoint of a machine's kernel."""
    return f"net/{node}"


def containers_on(node: str) -> str:
    """The endpoint of the containers of a machine."""
    return f"podnet/{node}"


def program_of(namespace: str, pod: str) -> str:
    """The endpoint of an addon's program that answers for its Pod (a proxy, an ingress controller)."""
    return f"program/{namespace}/{pod}"


class HttpCall(msgspec.Struct, frozen=True):
    """A request of HTTP; names of headers are in lower case.

    With `tls` the server's end calls `check` before it handles the request, with its certificates (PEM; "" if it has
    made one that nobody knows). A reason ends the connection. None: the client trusts everybody, as curl does with -k.
    """

    method: str = "GET"
    path: str = "/"
    headers: dict[str, str] = {}
    body: bytes = b""
    tls: bool = False
    server_name: str = ""  # Of the host that is meant, where it has several certificates (SNI).
    check: Callable[[str], str] | None = None

    def distrust(self, certificates: str) -> str:
        """Why the client does not send its request to a server with these certificates; "" if it does."""
        return self.check(certificates) if self.check is not None else ""


class Connection(msgspec.Struct, frozen=True):
    """A new connection. `source` is the sender's address: a Pod's, a node's, or one of outside.

    `data` is what is sent on it: an HttpCall, bytes (UDP: one datagram), or nothing: it is only opened.
    """

    source: str
    destination: str
    port: int
    protocol: str = TCP
    data: HttpCall | bytes | None = None
    arrived: bool = False  # Whether it comes over the wire (from another machine), not from a process here.
    translated: bool = False  # Whether a node's rules have chosen its destination already.
    trace: bool = False  # Whether each hop is told.
    probing: bool = False  # A trace: it leaves nothing behind in a kernel's memory or a container's log.


class Hop(msgspec.Struct, frozen=True):
    """One station of a connection. `at` is a node, "outside" or the like; `details` are rules or the like."""

    kind: str  # "dns", "rules", "node", "container", "answer", "lost".
    at: str
    text: str
    details: tuple[str, ...] = ()
    facts: dict[str, Any] = {}


class Reply(msgspec.Struct, frozen=True):
    """The outcome of a connection, and the address that answered."""

    outcome: str
    code: int = 0
    headers: dict[str, str] = {}
    body: bytes = b""
    reason: str = ""  # In words, if it failed.
    certificates: str = ""  # Of the server, as PEM.
    source: str = ""  # The sender's address as the other side sees it.
    address: str = ""  # Where it went at last.
    port: int = 0
    node: str = ""
    namespace: str = ""
    pod: str = ""
    container: str = ""
    hops: tuple[Hop, ...] = ()


class Name(msgspec.Struct, frozen=True):
    """A question of a process in a Pod (or on a node) for the addresses of a name, or for other records of it.

    A name with a last dot is full; any other is tried with the search path, which is by default that of a Pod.
    """

    name: str
    source: str
    namespace: str = "default"  # Of the Pod: its resolver tries this namespace first.
    trace: bool = False
    type: str = "A"
    asks_cluster: bool = True  # False: the Pod's resolver asks its node's server, which knows no Service.
    server: str = ""  # Asked instead of those in /etc/resolv.conf.
    searches: tuple[str, ...] | None = None
    dots: int = 5  # A name with as many is tried as it is first: `ndots`.


class Record(msgspec.Struct, frozen=True):
    """One resource record of a DNS server; `data` as dig prints it."""

    name: str
    type: str
    data: str
    ttl_seconds: int = 30


class Addresses(msgspec.Struct, frozen=True):
    """The answer: addresses in order; none and a `reason` if there are none."""

    addresses: tuple[str, ...] = ()
    full_name: str = ""
    reason: str = ""  # "NXDOMAIN", "SERVFAIL", or "timeout"; "" without addresses: the name has other records only.
    records: tuple[Record, ...] = ()  # All that the server has answered, and beside that:
    additional: tuple[Record, ...] = ()
    authority: tuple[Record, ...] = ()
    is_authoritative: bool = True  # False: the server has asked another one.
    hops: tuple[Hop, ...] = ()
