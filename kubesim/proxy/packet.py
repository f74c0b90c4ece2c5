"""Packets, verdicts and the kernel's connection state, shared by all proxy modes.

Only the first packet of a connection is evaluated against kube-proxy's rules, and conntrack applies the result to the
rest. So one packet here represents a whole connection. All addresses are IPv4.
"""

from collections.abc import Callable
from functools import lru_cache
from typing import NamedTuple

import msgspec

TCP = "TCP"
UDP = "UDP"
SCTP = "SCTP"
ACCEPT = "ACCEPT"
DROP = "DROP"
REJECT = "REJECT"

RandomFloat = Callable[[], float]  # Returns a random number in [0, 1).


class Packet(msgspec.Struct, frozen=True):
    """The first packet of a connection. With `from_here` the node itself sends it, so it traverses OUTPUT."""

    source: str
    destination: str
    port: int
    protocol: str = TCP
    from_here: bool = False


class Hit(msgspec.Struct, frozen=True):
    """A rule that the packet matched, as `iptables-save`, `nft list` or `ipvsadm -Ln` would print it."""

    table: str
    chain: str
    rule: str


class Verdict(NamedTuple):
    """The result of evaluating a packet. `address` and `port` are its destination after any DNAT."""

    action: str
    address: str
    port: int
    masquerade: bool = False  # The source is rewritten to the node's address (SNAT).
    service: str = ""  # "namespace/name:port" of the Service whose rules matched.
    hits: tuple[Hit, ...] = ()
    affinity_list: str = ""  # The session affinity list to add the source to.
    turn: str = ""  # The IPVS virtual server whose round-robin counter to advance.

    @property
    def was_translated(self) -> bool:
        """Whether a Service's rules chose an endpoint."""
        return self.action == ACCEPT and bool(self.service)


class ConnectionState:
    """The kernel's state across connections: session affinity lists and IPVS round-robin counters."""

    def __init__(self) -> None:
        self._seen: dict[tuple[str, str], float] = {}
        self._turns: dict[str, int] = {}

    def is_recent(self, name: str, client: str, within_seconds: float, now: float) -> bool:
        """Whether `client` was added to the list `name` within the last `within_seconds`."""
        seen = self._seen.get((name, client))
        return seen is not None and now - seen < within_seconds

    def turn(self, name: str) -> int:
        """The number of connections that the virtual server `name` has scheduled."""
        return self._turns.get(name, 0)

    def commit(self, verdict: Verdict, client: str, now: float) -> None:
        """Records the side effects of a verdict."""
        if verdict.affinity_list:
            self._seen[(verdict.affinity_list, client)] = now
        if verdict.turn:
            self._turns[verdict.turn] = self.turn(verdict.turn) + 1

    def forget(self) -> None:
        """Clears all state, as a power-off does."""
        self._seen.clear()
        self._turns.clear()


@lru_cache(maxsize=4096)
def number_of(address: str) -> int:
    """Converts an IPv4 address to an integer, or returns -1 if it is invalid."""
    parts = address.split(".")
    if len(parts) != 4 or not address.isascii() or not all(part.isdigit() and len(part) <= 3 for part in parts):
        return -1
    a, b, c, d = (int(part) for part in parts)
    return -1 if max(a, b, c, d) > 255 else a << 24 | b << 16 | c << 8 | d


@lru_cache(maxsize=4096)
def in_cidr(address: str, cidr: str) -> bool:
    """Whether an address is in a CIDR such as 10.244.0.0/16, or equals a plain address."""
    network, slash, length = cidr.partition("/")
    if not slash or length == "32":
        return address == network
    if ":" in network:  # An IPv6 block.
        return False
    shift = 32 - int(length)
    number = number_of(address)
    return number >= 0 and number >> shift == number_of(network) >> shift
