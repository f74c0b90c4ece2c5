"""The server's side of `kubesim service`: one WebSocket for each TCP connection to a port of a Service.

The client's bytes arrive on the channel stdin and the response leaves on stdout. If the connection fails, stderr has
the reason, and a separate channel has the notice of a placeholder response. Every response closes its connection, so
that a browser's reload is a new connection and can reach another Pod.
"""

import re
from collections.abc import Sequence

from aiohttp import web

from kubesim.addons import ingress
from kubesim.api.conditions import is_active
from kubesim.api.errors import ForbiddenError
from kubesim.api.meta import field
from kubesim.api.resources import ENDPOINT_SLICES, PODS, SERVICES
from kubesim.api.services import selects, service_of_slice
from kubesim.api.session import STDERR, Session, session_pair
from kubesim.api.stored import Object, Stored
from kubesim.api.traffic import ANSWERED, REFUSED, UNTRUSTED, Connection, Reply
from kubesim.api.views import Container, Pod
from kubesim.apiserver.auth.users import MASTERS, User
from kubesim.apiserver.http.websocket import SESSIONS, Channels, serve_session, upgrade
from kubesim.cluster import SimCluster
from kubesim.cluster.unknown_servers import is_unknown_server_in
from kubesim.containers.http_message import NOTICE_HEADER
from kubesim.containers.unknown_program import server_notice
from kubesim.proxy.endpoint import endpoints_of
from kubesim.proxy.tunnel import ServiceTunnel
from kubesim.runtime.port_forward import Ask, serve_http
from kubesim.serve.control.client import CLOCK_PAUSED, NOTICE_CHANNEL
from kubesim.sim import Tasks
from kubesim.sim.loop import Mode

TUNNEL = re.compile(r"/kubesim/v1/namespaces/([^/]+)/services/([^/]+)/tunnel/([0-9]{1,5})")


async def serve_tunnel(
    http: web.BaseRequest, cluster: SimCluster, user: User, key: str, port: int
) -> web.StreamResponse:
    """Serves one WebSocket until either side closes it. `key` is the Service's "namespace/name"."""
    if MASTERS not in user.groups:
        raise ForbiddenError(f'User "{user.name}" cannot {http.method.lower()} path "{http.path}"')
    async with Tasks(f"tunnel/{key}") as tasks:
        theirs, ours = session_pair()
        socket = await upgrade(http, SESSIONS)
        tasks.spawn(serve_connection(cluster, key, port, ours), "connection")
        await serve_session(Channels(socket), theirs, {"stdout": True}, tasks)
    return socket


async def serve_connection(cluster: SimCluster, key: str, port: int, session: Session) -> None:
    """Sends the HTTP request that arrives on `session` to the Service as it is at that moment."""
    tunnel = ServiceTunnel(cluster.sim, cluster.pod_network)

    async def connect(connection: Connection) -> Reply:
        cluster.observer.flush()
        service = cluster.get(SERVICES, key)
        if service is None:
            return Reply(REFUSED, reason=f"the Service {key} does not exist")
        return await tunnel.connect(service.object, _slices_of(cluster, key), connection)

    await serve_requests(cluster, port, session, connect)


async def serve_requests(cluster: SimCluster, port: int, session: Session, connect: Ask) -> None:
    """Passes the HTTP request that arrives on `session` to `connect`, and sends the response or the failure."""

    async def send(connection: Connection) -> Reply:
        reply = await connect(connection)
        if notice := reply.headers.get(NOTICE_HEADER):
            session.send(NOTICE_CHANNEL, notice.encode())
        # UNTRUSTED is how the TLS handshake gets the certificate.
        if reply.outcome not in (ANSWERED, UNTRUSTED) and not reply.notice:
            session.send(
                STDERR, (reply.reason or "kubesim: this port does not serve HTTP, and only HTTP is forwarded").encode()
            )
        return reply

    try:
        if notice := await serve_http(cluster.sim.clock, Connection("", "", port), session, send, keep_alive=False):
            session.send(STDERR, notice.encode())
    finally:
        session.finish()


def describe_backends(cluster: SimCluster, key: str) -> Object:
    """Returns whether a Service has a ready endpoint, and notices about a paused clock and unknown programs."""
    cluster.observer.flush()
    service = cluster.get(SERVICES, key)
    images: dict[str, None] = {}
    for pod in cluster.all(PODS):
        if (
            service is not None
            and selects(service.object, pod.namespace, pod.metadata.labels)
            and is_active(pod.object)
            and not _is_starting_ingress_controller(pod)
        ):
            containers = _targeted_containers(service.object, pod.view(Pod))
            images |= {each.image: None for each in containers if is_unknown_server_in(cluster, pod, each)}
    endpoints = endpoints_of(_slices_of(cluster, key)).values()
    paused = [CLOCK_PAUSED] if cluster.sim.loop.mode is Mode.PAUSED else []
    return {
        "isReady": any(each.ready for found in endpoints for each in found),
        "notices": [*paused, *map(server_notice, images)],
    }


def _is_starting_ingress_controller(pod: Stored) -> bool:
    """The addon attaches its handler to a Pod only when the Pod has an IP address."""
    return not field(pod.object, "status.podIP") and ingress.LABELS.items() <= pod.metadata.labels.items()


def _targeted_containers(service: Object, pod: Pod) -> Sequence[Container]:
    """The containers that declare a targetPort of a Service, or all if none does."""
    targets = {port.get("targetPort") for port in service["spec"].get("ports") or ()}
    containers = pod.spec.containers
    declaring = [each for each in containers if any({port.name, port.container_port} & targets for port in each.ports)]
    return declaring or containers


def _slices_of(cluster: SimCluster, key: str) -> list[Object]:
    return [each.object for each in cluster.all(ENDPOINT_SLICES) if key in service_of_slice(each)]
