"""A transport that fails over between several API servers, like a load balancer in front of an HA control plane.

All clients of a process share one connection. It is dropped when the server refuses it, or when a request times out
because the server's host is unreachable. A request that definitely had no effect is retried on the next server; any
other request fails. A watch resumes there from its last revision, so no event is missed or repeated.

A server that fails the load balancer's health check is used only if no other can be reached.

Left out: the load balancer as a separate host that can fail.
"""

import asyncio
from collections.abc import Awaitable, Callable, Container, Mapping

from kubesim.api.errors import TransportError
from kubesim.api.resources import LEASES
from kubesim.api.services import NODE_LEASE_NAMESPACE
from kubesim.api.session import Session
from kubesim.api.wire import Request, Response, WatchStream
from kubesim.client.gate import WRITES, Gate
from kubesim.client.in_process import IS_PREFETCHED, InProcessTransport
from kubesim.sim import Simulation

# The events in the trace.
CONNECTED = "connection_opened"
MOVED = "connection_moved"
SLOW_REQUEST_SECONDS = 5.0  # A request that is cancelled after this long has probably reached its caller's deadline.


class BalancedTransport:
    """Connects the process `source` to one of several servers; `transports` maps each endpoint to its transport."""

    def __init__(
        self,
        sim: Simulation,
        source: str,
        transports: Mapping[str, InProcessTransport],
        gate: Gate,
        unready: Container[str] = (),
    ) -> None:
        self._clock = sim.clock
        self._unready = unready
        self._network = sim.network
        self._trace = sim.trace
        self._source = source
        self._transports = transports
        self._gate = gate
        self.server = list(transports)[
            sum(source.encode()) % len(transports)
        ]  # The choice is arbitrary but reproducible.
        sim.trace.snapshots[f"{CONNECTED}/{source}"] = self._emit_connection
        self._emit_connection()

    async def request(self, request: Request) -> Response:
        """Sends a request with any verb except watch."""
        if request.verb in WRITES:
            await self._gate.enter(request)
        if IS_PREFETCHED.get() and self._is_cut(self.server) and (others := self._alternatives(self.server)):
            return await self._transports[others[0]].request(request)  # It must not wait for the failover.
        return await self._call_with_failover(request, lambda transport: transport.request(request))

    async def watch(self, request: Request) -> WatchStream:
        """Starts a watch."""
        return await self._call_with_failover(request, lambda transport: transport.watch(request))

    async def connect(self, request: Request) -> Session:
        """Connects to a process behind the server."""
        return await self._call_with_failover(request, lambda transport: transport.connect(request))

    def leave_unready_server(self) -> None:
        """Moves the connection to a ready server. If the current one is unreachable, only a timeout ends it."""
        if self.server not in self._unready or self._is_cut(self.server):
            return
        if any(name not in self._unready for name in self._alternatives(self.server)):
            self._fail_over(self.server)

    async def _call_with_failover[Result](
        self, request: Request, call: Callable[[InProcessTransport], Awaitable[Result]]
    ) -> Result:
        for _ in self._transports:
            server = self.server
            sent_at = self._clock.now()
            try:
                return await call(self._transports[server])
            except TransportError as error:
                failure = error
                if not self._fail_over(server) or not error.definite:
                    break
            except asyncio.CancelledError:  # The caller timed out, for example a leader that cannot renew its Lease.
                if is_leader_renewal(request):
                    raise  # The leader retries on the same connection until its renew deadline.
                is_slow = self._clock.now() - sent_at >= SLOW_REQUEST_SECONDS
                if self._is_cut(server) or (is_slow and self._network.is_degraded(self._source, server)):
                    self._fail_over(server)
                raise
        raise failure

    def _emit_connection(self) -> None:
        if CONNECTED in self._trace.details:
            self._trace.emit(CONNECTED, client=self._source, new=self.server, servers=list(self._transports))

    def _is_cut(self, server: str) -> bool:
        return not self._network.connects(self._source, server)

    def _alternatives(self, server: str) -> list[str]:
        """The other reachable servers in turn, the ready ones first."""
        names = list(self._transports)
        index = names.index(server)
        reachable = [name for name in names[index + 1 :] + names[:index] if not self._is_cut(name)]
        return sorted(reachable, key=lambda name: name in self._unready)

    def _fail_over(self, server: str) -> bool:
        """Drops the dead connection to `server`; True if another server can be reached."""
        alive = self._alternatives(server)
        if server == self.server and alive:
            self.server = alive[0]
            self._trace.emit(MOVED, client=self._source, old=server, new=self.server)
            self._transports[server].give_up()
        return server != self.server


def is_leader_renewal(request: Request) -> bool:
    """Whether a request updates the Lease of a leader election."""
    return request.verb == "update" and request.resource is LEASES and request.namespace != NODE_LEASE_NAMESPACE
