"""The network access of a server while it handles one request: for its `calls`, `proxy_pass` or a program's client.

It links each call to the request that caused it. That ends cycles, keeps a packet trace free of side effects, and lets
`why` follow a failed request to its last hop. Upstream has no counterpart; distributed tracing does the same.
"""

import asyncio

from msgspec.structs import replace

from kubesim.api.attempts import CYCLE, TOO_MANY_CALLS, is_failure
from kubesim.api.traffic import (
    ANSWERED,
    AT_CALLER,
    LOOP_DETECTED,
    LOST,
    Addresses,
    CallChain,
    Connection,
    FailedCall,
    HttpCall,
    Name,
    Reply,
    attach_reply,
    attached_reply,
)
from kubesim.containers.program import Dial, Lookup
from kubesim.containers.sockets import Sockets
from kubesim.sim import Network

DEPTH_MAX = 16
CALLS_MAX = 500  # For one request of a client, over all tiers.


class HandlerSockets(Sockets):
    """The sockets of the Pod `pod` ("namespace/name") for the request that `connection` carries.

    `arrived` is the loop's time at which the request reached the Pod.
    """

    def __init__(self, network: Network, node: str, pod: str, connection: Connection, arrived: float) -> None:
        super().__init__(network, node)
        assert isinstance(connection.data, HttpCall), "only an HTTP request has a handler"
        self._pod = pod
        self._arrived = arrived
        self._incoming = connection
        self._request = connection.data
        self._chain = self._request.chain
        self._failed: FailedCall | None = None  # The latest call, unless it has succeeded.
        self.seconds = 0.0  # How long the server has waited for its calls.
        self.called: tuple[str, ...] = ()  # As in `Reply`.

    def cause_of(self, code: int) -> FailedCall | None:
        """The failed call that explains a response: a server error, or a status that a proxy has passed on."""
        failed = self._failed
        if failed is None or code >= 500:
            return failed
        return failed if isinstance(failed.result, Reply) and failed.result.code == code else None

    async def perform(self, wanted: Dial | Lookup) -> None:
        """Performs a lookup or a connection. If the client stops waiting, it learns what the server waited for."""
        now = asyncio.get_running_loop().time
        began = now()
        try:
            await super().perform(wanted)
        except asyncio.CancelledError as error:
            is_cause = 2 * (self.seconds + now() - began) >= now() - self._arrived  # Or else its queue is.
            attach_reply(error, Reply(LOST, failed_call=self._failed if is_cause else None))
            raise
        self.seconds += now() - began

    async def _ask(self, question: Name) -> Addresses:
        if self._incoming.probing:
            question = replace(question, trace=True, hidden=True)
        try:
            found = await super()._ask(question)
        except asyncio.CancelledError as error:
            self._note(question, Addresses(reason="timeout", unanswered=attached_reply(error)))
            raise
        self._note(question, None if found.addresses else found)
        return found

    async def _send(self, connection: Connection, seconds: float) -> Reply:
        if isinstance(connection.data, HttpCall):
            chain = self._extended_chain(connection, connection.data)
            if reason := _reason_to_stop(chain):
                reply = Reply(ANSWERED, LOOP_DETECTED, reason=reason, node=self._node, hop=AT_CALLER)
                self._note(connection, reply)
                return reply
            connection = replace(
                connection, data=replace(connection.data, chain=chain, is_probe=self._request.is_probe)
            )
        if self._incoming.probing:
            connection = replace(connection, probing=True, hidden=True, trace=self._incoming.trace)
        try:
            reply = await self._request_kernel(connection)
        except asyncio.CancelledError as error:
            self._note(connection, attached_reply(error))
            raise
        self._note(connection, reply if is_failure(reply) else None)
        if connection.probing and reply.outcome == ANSWERED and reply.pod:
            self.called += (f"{reply.namespace}/{reply.pod}", *reply.called)
        if reply.outcome == LOST and not connection.probing:
            await asyncio.sleep(seconds)  # The sender is not notified of a lost packet.
        return reply

    def _extended_chain(self, connection: Connection, call: HttpCall) -> CallChain:
        if self._chain is None:
            self._chain = CallChain((), [0])
        self._chain.total[0] += 1
        request = (connection.destination, connection.port, call.method, call.headers.get("host"), call.path, call.body)
        return CallChain((*self._chain.waiting, request), self._chain.total)

    def _note(self, request: Connection | Name, failure: Reply | Addresses | None) -> None:
        self._failed = None if failure is None else FailedCall(self._node, self._pod, request, failure)


def _reason_to_stop(chain: CallChain) -> str:
    """Why the last call of a chain is not made; "" if it is."""
    if chain.waiting[-1] in chain.waiting[:-1]:
        return CYCLE
    return TOO_MANY_CALLS if len(chain.waiting) > DEPTH_MAX or chain.total[0] > CALLS_MAX else ""
