"""DNS lookups and connections of programs in containers.

A program yields `Lookup` or `Dial` (`program.py`). Its runner sends the request to the node's simulated kernel, the
endpoint `net/NODE`, and stores the result. Upstream: getaddrinfo(3) and connect(2).
"""

import asyncio
from typing import Protocol

from msgspec.structs import replace

from kubesim.api.traffic import LOST, Addresses, Connection, HttpCall, Name, Reply, containers_on, kernel_of
from kubesim.containers.program import Dial, Lookup
from kubesim.sim import Network

# A resolver retries an unresponsive server once after 5 s, then fails. A connection fails after 127 s of SYN retries.
RESOLVER_SECONDS = 10.0
CONNECT_SECONDS = 127.0


class ProgramNetwork(Protocol):
    """The network interface that a program runner uses."""

    async def perform(self, wanted: Dial | Lookup) -> None:
        """Performs a lookup or a connection, and stores the result in the effect."""
        ...


class Sockets:
    """The network access of the programs on `node`."""

    def __init__(self, network: Network, node: str) -> None:
        self._network = network
        self._node = node

    async def perform(self, wanted: Dial | Lookup) -> None:
        """Performs a lookup or a connection within the effect's timeout."""
        if isinstance(wanted, Lookup):
            wanted.found = await self._look_up(wanted)
        else:
            wanted.reply = await self._dial(wanted)

    async def connect_here(self, connection: Connection) -> Reply:
        """Delivers a connection directly to the containers of this node, as the runtime can."""
        reply: Reply = await self._network.request(self._node, containers_on(self._node), connection)
        return reply

    async def _look_up(self, wanted: Lookup) -> Addresses:
        try:
            async with asyncio.timeout(min(wanted.seconds or RESOLVER_SECONDS, RESOLVER_SECONDS)):
                question = Name(
                    wanted.name, wanted.source, wanted.namespace, type=wanted.type, asks_cluster=wanted.asks_cluster,
                    server=wanted.server, searches=wanted.searches, dots=wanted.dots, is_query=wanted.is_query,
                )  # fmt: skip
                return await self._ask(question)
        except TimeoutError:
            return Addresses(reason="timeout")

    async def _ask(self, question: Name) -> Addresses:
        found: Addresses = await self._network.request(self._node, kernel_of(self._node), question)
        return found

    async def _dial(self, wanted: Dial) -> Reply:
        connection = Connection(
            wanted.source, wanted.address, wanted.port, wanted.protocol, wanted.data, loopback=wanted.loopback
        )
        limit = wanted.seconds or CONNECT_SECONDS
        try:
            async with asyncio.timeout(limit):
                return await self._send(connection, limit)
        except TimeoutError:
            return Reply(LOST, reason="timeout", address=wanted.address, port=wanted.port)

    async def _send(self, connection: Connection, seconds: float) -> Reply:
        reply = await self._request_kernel(connection)
        if reply.outcome == LOST:
            await asyncio.sleep(seconds)  # The sender is not notified of a lost packet.
        return reply

    async def _request_kernel(self, connection: Connection) -> Reply:
        reply: Reply = await self._network.request(self._node, kernel_of(self._node), connection)
        return reply


class ProbeSockets(Sockets):
    """The network access of probes. The servers that they reach make no `calls`."""

    async def _send(self, connection: Connection, seconds: float) -> Reply:
        if isinstance(connection.data, HttpCall):
            connection = replace(connection, data=replace(connection.data, is_probe=True))
        return await super()._send(connection, seconds)
