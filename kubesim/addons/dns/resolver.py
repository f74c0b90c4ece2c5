"""The resolver in each container of a cluster with CoreDNS. Upstream: getaddrinfo(3), resolv.conf(5)."""

from collections.abc import Callable
from functools import partial

from msgspec.structs import replace

from kubesim.addons.dns.server import NOERROR, NXDOMAIN, SERVFAIL, A, Answer, CoreDns, outside
from kubesim.api.traffic import Addresses, Connection, Hop, Name, Reply
from kubesim.containers.corefile import is_address
from kubesim.proxy.dns_query import query_packet, send_query, server_in_cluster
from kubesim.proxy.kernel import Kernel
from kubesim.proxy.names_fallback import candidates


class ClusterResolver:
    """A container's getaddrinfo, following its /etc/resolv.conf.

        search NAMESPACE.svc.cluster.local svc.cluster.local cluster.local
        nameserver 10.96.0.10
        options ndots:5

    A name with fewer than five dots is first tried with every search domain. So the short name of a Service works, and
    an external name costs three failed queries.
    """

    def __init__(self, is_answering: Callable[[], bool]) -> None:
        self.latest: CoreDns | None = None  # It keeps its records after its process has ended.
        self._is_answering = is_answering

    @property
    def server(self) -> CoreDns | None:
        """What computes the answers of the CoreDNS Pods; None if they give none."""
        return self.latest if self._is_answering() else None

    async def resolve(self, question: Name, kernel: Kernel, unanswered: list[Reply], /) -> Addresses:
        """The addresses of a name, and the server's responses."""
        if is_address(question.name):
            return Addresses((question.name,), question.name)
        if question.name == "localhost":
            return Addresses(("127.0.0.1",), question.name)
        hops: list[Hop] = []
        reason = NXDOMAIN
        exists = Answer(NXDOMAIN)
        for full in candidates(question):
            answer = await self._ask(full, question, kernel, unanswered, hops)
            if isinstance(answer, Addresses):
                return replace(answer, hops=(*hops, *answer.hops))
            if answer.code == NOERROR and any(record.type == question.type for record in answer.records):
                addresses = tuple(record.data for record in answer.records if record.type == A)
                return Addresses(addresses, full, "", *answer[1:], tuple(hops))
            if answer.code == NOERROR or exists.code != NOERROR:
                exists = answer
            reason = SERVFAIL if answer.code == SERVFAIL else reason
        reason = "" if exists.code == NOERROR else reason
        return Addresses((), "", reason, *exists[1:], tuple(hops))

    async def _ask(
        self, full: str, question: Name, kernel: Kernel, unanswered: list[Reply], hops: list[Hop]
    ) -> Answer | Addresses:
        """Sends one query. Returns the answer, which a trace adds to `hops`, or the result of a timeout."""
        address = server_in_cluster(question, kernel)
        if not address:
            return outside(full, question.type)
        packet = query_packet(question, address, full)
        reply = await send_query(packet, partial(self._send, kernel), kernel.name, unanswered)
        if isinstance(reply, Addresses):
            return reply
        assert self.latest is not None, "it has just replied"
        answer = self.latest.ask(full, question.type)
        if question.trace:
            said = ", ".join(record.data for record in answer.records) or answer.code
            where = f"{reply.namespace}/{reply.pod}"
            facts = {"server": where, "code": answer.code}
            hops.append(Hop("dns", kernel.name, f"{where}: {full} is {said}", facts=facts))
        return answer

    async def _send(self, kernel: Kernel, packet: Connection) -> Reply:
        reply = await kernel.connect(packet)
        return reply if self.server is not None else replace(reply, container="")
