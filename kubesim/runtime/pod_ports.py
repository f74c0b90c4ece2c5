"""Delivers incoming connections to the container that listens on an address and port.

It serves the endpoint `podnet/NODE` (`kubesim.api.traffic`) and queries the runtime directly, so containers respond
while the kubelet is down. Packets to an address without a Pod are dropped, as with a CNI plugin that has one route
per Pod (ptp, kindnet). A Pod refuses connections to a closed port.
"""

import asyncio
from typing import Any

import msgspec

from kubesim.api.attempts import LISTENS_ON, NO_PROCESS, QUEUE_FULL, STILL_STARTING
from kubesim.api.traffic import (
    ANSWERED,
    CONNECTED,
    LOST,
    NO_TLS,
    REFUSED,
    RESET,
    UDP,
    UNTRUSTED,
    Connection,
    Hop,
    HttpCall,
    Reply,
    containers_on,
    program_of,
)
from kubesim.containers.diagnosis import describe_ports, is_about_to_listen
from kubesim.containers.http_message import HttpRequest
from kubesim.containers.listening import listener_of
from kubesim.containers.server_notices import protocol_notice, undeclared_port_notice
from kubesim.containers.sockets import Sockets
from kubesim.containers.web_servers import Page
from kubesim.runtime.cri import Container, ContainerState
from kubesim.runtime.handler_sockets import HandlerSockets
from kubesim.runtime.http_handler import answer_http, page_for
from kubesim.runtime.program_runner import run_program
from kubesim.runtime.request_queue import Handling
from kubesim.runtime.simulated_runtime import SimulatedRuntime
from kubesim.sim import Simulation

# A web server's response to data that is not HTTP.
NO_HTTP = (
    b"HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n400 Bad Request"
)


LOOPBACK = "127.0.0.1"
ANY_ADDRESS = "0.0.0.0"
NOT_IMPLEMENTED = 501  # The server works, but not for this method.
EXITED_FIRST = "the program exited before it responded"


class PodPorts:
    """The ports of the Pods on `node`. `address` is the node's IP, which host-network Pods share."""

    def __init__(self, sim: Simulation, runtime: SimulatedRuntime, node: str, address: str) -> None:
        self._sim = sim
        self._runtime = runtime
        self._node = node
        self._address = address
        self._sockets = Sockets(sim.network, node)
        self._pod_at: dict[str, str] = {}  # Address → UID, as last seen.
        sim.network.attach(containers_on(node), node, self.handle)

    async def handle(self, connection: Connection) -> Reply:
        """Delivers a connection that has reached this node, and returns its outcome."""
        if connection.destination == LOOPBACK:
            connection = msgspec.structs.replace(connection, loopback=True)
        if connection.destination in (self._address, LOOPBACK):
            connection = self.map_host_port(connection)
        uids = self._pods_at(connection.destination)
        if not uids and connection.destination != self._address:
            return self._without(connection, LOST, f"no Pod on {self._node} has the address {connection.destination}")
        for uid in uids:
            # A certificate may be in a volume, and a database reads its settings.
            has_tls = isinstance(connection.data, HttpCall) and connection.data.tls
            await self._runtime.refresh(uid, everything=has_tls or isinstance(connection.data, bytes))
            await self._runtime.prepare_port(uid, connection.port)
            for container in self._runtime.pod_status(uid).running():
                began = self._sim.clock.now()
                reply = await self._try(connection, uid, container)
                if reply is not None:
                    return await self._in_time(connection, container, reply, began)
        if uids and connection.destination != self._address:
            return self._refused_by_pod(connection, uids[0])
        words = f"{NO_PROCESS} {connection.port} of {self._node}"
        return self._without(connection, REFUSED, words, uids[0] if uids else "")

    def _refused_by_pod(self, connection: Connection, uid: str) -> Reply:
        """The reply of a Pod in which no container listens on the port."""
        words = f"{NO_PROCESS} {connection.port}"
        running = self._runtime.pod_status(uid).running()
        if any(is_about_to_listen(each, connection.port, self._sim.clock.now_ns()) for each in running):
            return self._without(connection, REFUSED, words + STILL_STARTING, uid)
        if ports := self._runtime.open_ports(uid, connection.protocol):
            words += f"{LISTENS_ON}{describe_ports(ports)}"
        reply = self._without(connection, REFUSED, words, uid)
        return msgspec.structs.replace(reply, notice=undeclared_port_notice(running, connection.port))

    async def _in_time(self, connection: Connection, container: Container, reply: Reply, began: float) -> Reply:
        """Returns the reply after the program's latency. If the program exits first, the connection is reset."""
        seconds = container.behaviour.answer_seconds
        if container.behaviour.request_cpu_milliseconds:  # The time in the queue is part of the latency.
            seconds -= self._sim.clock.now() - began - reply.call_seconds
        if seconds <= 0 or connection.probing or reply.outcome != ANSWERED:
            return reply
        await asyncio.sleep(seconds)
        if container.state is ContainerState.RUNNING:
            return reply
        return self._without(connection, RESET, EXITED_FIRST)

    def map_host_port(self, connection: Connection) -> Connection:
        """Redirects a connection to a `hostPort` to the Pod that declares it, like the CNI plugin portmap."""
        for uid in self._runtime.pods():
            status = self._runtime.pod_status(uid)
            sandbox = status.sandbox()
            if sandbox is None or not sandbox.ready or not sandbox.ip:
                continue
            for container in status.running():
                for port in container.spec.ports if container.spec is not None else ():
                    if (port.host_port, port.protocol or "TCP") != (connection.port, connection.protocol):
                        continue
                    if port.host_ip in ("", ANY_ADDRESS, connection.destination):
                        return msgspec.structs.replace(
                            connection, destination=sandbox.ip, port=port.container_port, loopback=False
                        )
        return msgspec.structs.replace(connection, destination=self._address)

    def _pods_at(self, address: str) -> list[str]:
        """The Pods with this address: a single Pod, or all host-network Pods for the node's IP."""
        if address == self._address:
            return [uid for uid in self._runtime.pods() if self._has(uid, "")]
        known = self._pod_at.get(address)
        if known is not None and self._has(known, address):
            return [known]
        for uid in self._runtime.pods():
            if self._has(uid, address):
                self._pod_at[address] = uid
                return [uid]
        self._pod_at.pop(address, None)
        return []

    def _has(self, uid: str, address: str) -> bool:
        sandbox = self._runtime.pod_status(uid).sandbox()
        return sandbox is not None and sandbox.ready and sandbox.ip == address

    async def _try(self, connection: Connection, uid: str, container: Container) -> Reply | None:
        """The reply of one container; None if it does not listen there."""
        inside = self._runtime.running_container(container)
        is_open = inside.listens(connection.port, connection.protocol)
        if is_open and not connection.loopback and inside.binds_to_loopback(connection.port, connection.protocol):
            reason = f"container {container.name} listens on port {connection.port} only at 127.0.0.1"
            return self._without(connection, REFUSED, reason, uid)
        server = inside.bytes_server(connection.port, connection.protocol)
        if server is not None and isinstance(connection.data, bytes):
            program = server.answer(connection.data, connection.source)
            body = await run_program(self._sim.clock, self._runtime, container, program, self._sockets)
            return self._reply(connection, uid, container, ANSWERED if body else CONNECTED, body=body or b"")
        page = inside.page(connection.port) if connection.protocol != UDP else None
        if page is None:
            is_unanswered = connection.data and server is None and not container.is_live
            notice = protocol_notice(connection.port) if is_unanswered else ""
            return self._reply(connection, uid, container, CONNECTED, notice=notice) if is_open else None
        if connection.data is None:
            return self._reply(connection, uid, container, CONNECTED)
        if not isinstance(connection.data, HttpCall):
            listener = listener_of(container.main)
            if container.is_live or (listener is not None and listener.serves in ("httpd", "nginx")):
                return self._reply(connection, uid, container, ANSWERED, body=NO_HTTP)
            return self._reply(connection, uid, container, CONNECTED, notice=protocol_notice(connection.port))
        if (addon := self._sim.network.handler(program_of(*self._name(uid)))) is not None:
            answered: Reply = await addon(connection)  # An addon runs in this Pod and handles the request.
            before = self._reply(connection, uid, container, CONNECTED).hops[:1]
            return msgspec.structs.replace(answered, hops=(*before, *answered.hops))
        return await self._answer(connection, uid, container, page, connection.data)

    async def _answer(
        self, connection: Connection, uid: str, container: Container, page: Page, asked: HttpCall
    ) -> Reply:
        certificates = ""
        handler = page_for(page, tls=asked.tls)
        if handler is None:
            return self._without(connection, NO_TLS, f"port {connection.port} does not serve TLS", uid)
        if asked.tls and page.tls is not None:
            certificates = page.tls.certificates(asked.server_name)
            if reason := asked.distrust(certificates):
                refused = self._without(connection, UNTRUSTED, reason, uid)
                return msgspec.structs.replace(refused, certificates=certificates)
        arrived = self._sim.loop.time()
        handling = Handling.DONE if connection.probing else await self._runtime.wait_for_cpu(container)
        if handling is Handling.REFUSED:
            return self._without(connection, REFUSED, QUEUE_FULL, uid)
        if handling is Handling.ABORTED:
            return self._without(connection, RESET, EXITED_FIRST)
        request = HttpRequest(
            asked.method, asked.path, asked.headers, connection.source, asked.body, asked.client_certificates
        )
        sockets = HandlerSockets(self._sim.network, self._node, "/".join(self._name(uid)), connection, arrived)
        answer = await answer_http(
            self._sim.clock, self._runtime, container, handler, request, sockets,
            port=connection.port, probing=connection.probing, makes_calls=not asked.is_probe,
        )  # fmt: skip
        if answer is None and container.state is ContainerState.RUNNING:
            return self._without(connection, LOST, "the program accepted the request but never responds")
        if answer is None:
            return self._without(connection, RESET, EXITED_FIRST)
        if asked.needs_only_server and (400 <= answer.code < 500 or answer.code == NOT_IMPLEMENTED):
            return self._reply(connection, uid, container, CONNECTED)
        return self._reply(
            connection, uid, container, ANSWERED, code=answer.code, headers=answer.headers, body=answer.body,
            certificates=certificates, failed_call=sockets.cause_of(answer.code), call_seconds=sockets.seconds,
            called=sockets.called,
        )  # fmt: skip

    def _reply(self, connection: Connection, uid: str, container: Container, outcome: str, **more: Any) -> Reply:
        namespace, pod = self._name(uid)
        hops: tuple[Hop, ...] = ()
        if connection.trace:
            where = f"container {container.name} of Pod {namespace}/{pod} on {self._node}"
            said = f"HTTP {more['code']}" if "code" in more else "the connection is open"
            facts = {"pod": pod, "namespace": namespace, "container": container.name, "source": connection.source}
            hops = (
                Hop("container", self._node, where, facts=facts),
                Hop("answer", self._node, said, facts=_told(more)),
            )
        return Reply(
            outcome, source=connection.source, address=connection.destination, port=connection.port, node=self._node,
            namespace=namespace, pod=pod, container=container.name, hops=hops, **more,
        )  # fmt: skip

    def _without(self, connection: Connection, outcome: str, reason: str, uid: str = "") -> Reply:
        namespace, pod = self._name(uid) if uid else ("", "")
        hops = (Hop("lost" if outcome == LOST else "refused", self._node, reason),) if connection.trace else ()
        return Reply(
            outcome, reason=reason, source=connection.source, address=connection.destination, port=connection.port,
            node=self._node, namespace=namespace, pod=pod, hops=hops,
        )  # fmt: skip

    def _name(self, uid: str) -> tuple[str, str]:
        """The namespace and name of a Pod."""
        sandbox = self._runtime.pod_status(uid).sandbox()
        return (sandbox.namespace, sandbox.name) if sandbox is not None else ("", "")


def _told(more: dict[str, Any]) -> dict[str, Any]:
    return {"code": more["code"], "bytes": len(more["body"])} if "code" in more else {}
