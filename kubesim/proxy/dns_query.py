"""Sends a query to a DNS server in the cluster, with the timeout and the retry of a container's resolver.

Upstream: resolv.conf(5).
"""

import asyncio
from collections.abc import Awaitable, Callable

from kubesim.api.traffic import ANSWERED, CONNECTED, LOST, UDP, Addresses, Connection, Hop, Name, Reply
from kubesim.proxy.kernel import Kernel
from kubesim.proxy.packet import in_cidr

DNS_ADDRESS = "10.96.0.10"  # The cluster IP of the Service kube-dns.
DNS_PORT = 53
SERVER_CONTAINER = "coredns"
TIMEOUT_SECONDS = 5.0
ATTEMPTS = 2


def server_in_cluster(question: Name, kernel: Kernel) -> str:
    """The address that a lookup queries; "" for the node's DNS server or a public one."""
    server = question.server or (DNS_ADDRESS if question.asks_cluster else "")
    return server if server and is_in_cluster(server, kernel) else ""


def is_in_cluster(address: str, kernel: Kernel) -> bool:
    """Whether an address is in one of the cluster's networks, even if no Service or Pod has it."""
    if in_cidr(address, kernel.config.service_cidr):
        return True
    return kernel.table.has_address(address) or bool(kernel.routes.node_of(address))


def query_packet(question: Name, server: str, name: str) -> Connection:
    """The query for one fully qualified name."""
    return Connection(
        question.source, server, DNS_PORT, UDP, name.encode(), trace=question.trace, probing=question.trace
    )


async def send_query(
    packet: Connection, send: Callable[[Connection], Awaitable[Reply]], node: str, unanswered: list[Reply]
) -> Reply | Addresses:
    """Returns the reply of a CoreDNS container, or the result of a lookup that has timed out."""
    hops: tuple[Hop, ...] = ()
    for _ in range(ATTEMPTS):
        reply = await send(packet)
        if reply.outcome in (ANSWERED, CONNECTED) and reply.container == SERVER_CONTAINER:
            return reply
        hops = (*hops, *reply.hops)
        unanswered.append(reply)
        if not packet.trace and reply.outcome == LOST:
            await asyncio.sleep(TIMEOUT_SECONDS)
    reason = f"no DNS server answers at {packet.destination} ({reply.reason})" if reply.reason else "timeout"
    hops = (*hops, Hop("dns", node, reason)) if packet.trace else ()
    return Addresses(reason="timeout", hops=hops, unanswered=reply)
