"""Traces one connection hop by hop: DNS, kube-proxy's rules, the endpoint, the node, the container and the response.

The connection is real but takes no virtual time. It uses a separate random stream and leaves no log line and no
conntrack entry, so tracing does not change the run. If it fails, the cluster's objects supply the explanation: which
Pod had the address, and when it was deleted.
"""

import asyncio
import re
from typing import Any

import msgspec

from kubesim.api.attempts import NO_ADDRESS, NO_PROCESS, attempt_of
from kubesim.api.certificates import curl_name_problem, loaded, names_of, openssl_problem
from kubesim.api.conditions import condition, is_ready
from kubesim.api.errors import ApiError, TransportError
from kubesim.api.resources import NODES, PODS, SERVICES
from kubesim.api.services import TERMINAL_PHASES, balancer_addresses, selects
from kubesim.api.stored import Object, Stored
from kubesim.api.traffic import (
    ANSWERED,
    AT_API_SERVER,
    AT_INGRESS,
    AT_NETWORK,
    AT_ROUTE,
    AT_SERVICE,
    CONNECTED,
    REFUSED,
    TCP,
    Addresses,
    Connection,
    FailedCall,
    Hop,
    LazyPaths,
    Name,
    Reply,
    kernel_of,
)
from kubesim.api.urls import Target, http_url
from kubesim.api.wire import DELETED, Options
from kubesim.history.observed_cluster import ObservedCluster
from kubesim.proxy.attempt_masking import without_secrets
from kubesim.proxy.endpoint import Endpoint
from kubesim.proxy.kernel import Kernel
from kubesim.proxy.outside import OUTSIDE
from kubesim.proxy.packet import number_of
from kubesim.proxy.routes import OUTSIDE_ADDRESS
from kubesim.sim.clock import date_of
from kubesim.why.network.sender import Sender, resolve_without_dns, with_loopback, with_resolver

HTTP_PORT = 80
HTTPS_PORT = 443
KIND = re.compile(r"(?P<scheme>(?:https?://)?)(?P<kind>svc|services?|pods?|po|nodes?)/(?P<rest>[^/?].*)")


class TraceError(ValueError):
    """The source or target cannot be traced. The message says why."""


class InvalidTargetError(TraceError):
    """The target is malformed, whatever the state of the cluster."""


class PacketTrace(msgspec.Struct, frozen=True):
    """The full path of a request. `verdict` summarizes it in one sentence."""

    source: str
    target: str
    outcome: str
    verdict: str
    hops: tuple[Hop, ...]
    code: int = 0
    pod: str = ""  # The Pod that responded, as NAMESPACE/NAME.
    refusing_pod: str = ""  # The Pod in which no process listens on the port, as NAMESPACE/NAME.
    failed_service: str = ""  # The Service that had no endpoint for it, as NAMESPACE/NAME.

    @property
    def arrived(self) -> bool:
        """Whether the target responded or accepted the connection."""
        return self.outcome in (ANSWERED, CONNECTED)


async def trace_packet(
    cluster: ObservedCluster,
    source: str,
    target: str,
    namespace: str = "default",
    *,
    hidden: bool = False,
    paths: LazyPaths | None = None,
) -> PacketTrace:
    """Sends one request from `source` (a Pod, a node or "outside") to `target`. The picture omits a `hidden` one.

    Raises TraceError if either is invalid or does not exist.
    """
    sender = sender_of(cluster, source, namespace)
    wanted = target_of(cluster, target, namespace)
    hops: tuple[Hop, ...] = (Hop("source", sender.node, sender.text),)
    address = wanted.host
    if number_of(address) < 0:
        _, found = await look_up(cluster, sender, wanted.host, hidden=hidden, paths=paths)
        hops = (*hops, *found.hops)
        if not found.addresses:
            verdict = f'the name "{wanted.host}" does not resolve ({found.reason or NO_ADDRESS})'
            return PacketTrace(source, target, "unresolved", verdict, hops)
        address = found.addresses[0]
    request = wanted.http_call()
    connection = Connection(
        sender.address, address, wanted.port, data=request, trace=True, probing=True, hidden=hidden, paths=paths
    )
    reply = await send(cluster, sender, with_loopback(sender, connection))
    taken = [_with_age(cluster, hop) for hop in reply.hops]
    hops = (*hops, *taken[:-1], *describe_certificate(cluster, reply, wanted.host), *taken[-1:])
    why = "" if reply.outcome in (ANSWERED, CONNECTED) else await explain_failure(cluster, reply)
    if reply.failed_call is not None:
        why = await explain_call(cluster, reply.failed_call.last())
    if why:
        hops = (*hops, Hop("why", reply.node, why))
    pod = f"{reply.namespace}/{reply.pod}" if reply.pod and reply.outcome in (ANSWERED, CONNECTED) else ""
    refusing_pod = f"{reply.namespace}/{reply.pod}" if reply.pod and reply.outcome == REFUSED else ""
    service = reply.service if reply.hop == AT_SERVICE else ""
    if reply.hop == AT_INGRESS and reply.route is not None:
        service = reply.route.service
    verdict = _verdict(reply, why)
    return PacketTrace(source, target, reply.outcome, verdict, hops, reply.code, pod, refusing_pod, service)


async def look_up(
    cluster: ObservedCluster,
    sender: Sender,
    name: str,
    *,
    hidden: bool,
    asks_cluster: bool = True,
    paths: LazyPaths | None = None,
) -> tuple[Name, Addresses]:
    """Resolves a name as a program of the sender would: with a Pod's /etc/hosts and /etc/resolv.conf.

    `asks_cluster` applies only to a node.
    """
    question = Name(
        name, sender.address, sender.namespace, trace=True, asks_cluster=asks_cluster, hidden=hidden, paths=paths
    )
    if (known := resolve_without_dns(cluster, sender, name)) is not None:
        return question, known
    question = with_resolver(sender, question)
    found: Addresses = await _kernel(cluster, sender.node).handle(question)  # type: ignore[assignment]
    return question, found


async def send(cluster: ObservedCluster, sender: Sender, connection: Connection) -> Reply:
    """Opens a connection from the sender's node."""
    if cluster.sim.network.is_down(sender.node):
        return Reply("lost", reason=f"the node {sender.node} is down", node=sender.node, hop=AT_NETWORK)
    handler = cluster.sim.network.handler(kernel_of(sender.node))
    assert handler is not None, "every machine has a kernel"
    reply: Reply = await handler(connection)
    return reply


def _kernel(cluster: ObservedCluster, node: str) -> Kernel:
    kernel = cluster.pod_network.kernels.get(node)
    if kernel is None:
        raise TraceError(f'there is no node named "{node}"')
    return kernel


def _with_age(cluster: ObservedCluster, hop: Hop) -> Hop:
    """Adds the age of the rules to a hop if kube-proxy no longer updates them, or says that it does so late."""
    kernel = cluster.pod_network.kernels.get(hop.at)
    if hop.kind == "rules" and kernel is not None and kernel.is_late:
        return msgspec.structs.replace(hop, text=f"{hop.text}  ({hop.at}'s kube-proxy receives its watch events late)")
    if hop.kind != "rules" or kernel is None or kernel.frozen_seconds is None:
        return hop
    age = cluster.sim.clock.now() - kernel.frozen_seconds
    text = f"{hop.text}  (stale: {hop.at}'s kube-proxy has received no update for {age:.0f} s)"
    return msgspec.structs.replace(hop, text=text, facts=hop.facts | {"stale_seconds": round(age, 3)})


def describe_certificate(cluster: ObservedCluster, reply: Reply, host: str) -> tuple[Hop, ...]:
    """Describes a TLS server's certificate, and the errors that a client without a CA certificate reports."""
    if not (presented := loaded(reply.certificates)):
        return ()
    names = names_of(presented[0])
    now = date_of(cluster.sim.clock.unix_ns())
    known = ", ".join((*names.dns, *names.addresses)) or names.common_name
    problems = [openssl_problem(reply.certificates, "", now), curl_name_problem(reply.certificates, host)]
    said = "; ".join(problem for problem in problems if problem)
    facts = {"names": known, "problems": said}
    return (Hop("tls", reply.node, f"the certificate is for {known}; curl without -k reports: {said}", facts=facts),)


def _verdict(reply: Reply, why: str) -> str:
    who = f"{reply.namespace}/{reply.pod} on {reply.node}" if reply.pod else reply.node
    if reply.outcome == ANSWERED:
        return f"answered by {who}: HTTP {reply.code}" + (f", because {why}" if why else "")
    if reply.outcome == CONNECTED:
        return f"connected to {who}"
    if reply.outcome == REFUSED:
        return f"connection refused: {why or reply.reason}"
    return f"no response: {why or reply.reason}"


# -- parsing the source and the target --------------------------------------------------------------------


def sender_of(cluster: ObservedCluster, source: str, namespace: str) -> Sender:
    """Resolves the source: a Pod, a node or "outside"."""
    if source == OUTSIDE:
        return Sender(OUTSIDE, OUTSIDE_ADDRESS, namespace, f"a client outside the cluster ({OUTSIDE_ADDRESS})")
    kind, slash, name = source.rpartition("/")
    key = f"{kind}/{name}" if slash and kind not in ("pod", "pods", "po", "node", "nodes") else f"{namespace}/{name}"
    pod = cluster.get(PODS, key) if kind not in ("node", "nodes") else None
    if pod is not None:
        address = (pod.object.get("status") or {}).get("podIP", "")
        node = pod.object["spec"].get("nodeName", "")
        if not address or not node:
            raise TraceError(f'the Pod "{pod.key}" has no IP address yet, so it cannot send requests')
        return Sender(_kernel(cluster, node).name, address, pod.namespace, f"Pod {pod.key} ({address}) on {node}", pod)
    kernel = cluster.pod_network.kernels.get(name)
    if kernel is not None:
        if kind not in ("", "node", "nodes"):
            raise TraceError(f'there is no Pod "{key}"; the node is "node/{name}"')
        return Sender(name, kernel.address, namespace, f"the node {name} ({kernel.address})")
    if others := [each.key for each in cluster.all(PODS) if each.name == name]:
        raise TraceError(f'there is no Pod "{key}"; did you mean "{others[0]}"?')
    nodes = ", ".join(cluster.pod_network.kernels) or "none"
    known = f'nodes: {nodes}; use "outside" for an external client'
    raise TraceError(f'there is no Pod "{key}" and no node "{name}" ({known})')


def target_of(cluster: ObservedCluster, target: str, namespace: str) -> Target:
    """Parses the target: SERVICE, svc/NAME, pod/NAME, a node, an IP address or a URL."""
    kind = ""
    url = http_url(target)
    if match := KIND.fullmatch(target):
        # `http://node/shop` is a path of the Service `node`, if that exists.
        has_service = cluster.get(SERVICES, f"{namespace}/{match['kind']}") is not None
        if not (match["scheme"] and has_service) or ":" in match["rest"]:
            kind = match["kind"]
            url = http_url(match["scheme"] + match["rest"])
    if url is None:
        raise InvalidTargetError(
            f'"{target}" is not a Service, Pod, name or address; use for example web, pod/web-0:8080 or 10.96.0.1:443'
        )
    given = Target.of(url)
    has_port = url.port or given.tls or (url.scheme and not kind)
    found = _object_target(cluster, kind, given if has_port else given._replace(port=0), namespace)
    return found._replace(tls=given.tls or (not url.scheme and found.port % 1000 == HTTPS_PORT))


def _object_target(cluster: ObservedCluster, kind: str, given: Target, namespace: str) -> Target:
    """Replaces the name of a Pod or a node with its address, and the port 0 with the object's first port."""
    host, port, path, _ = given
    if kind in ("pod", "pods", "po"):
        return _pod_target(cluster, f"{namespace}/{host}", port, path)
    if kind in ("node", "nodes") or (not kind and host in cluster.pod_network.kernels):
        return Target(_kernel(cluster, host).address, port or HTTP_PORT, path)
    return Target(host, port or _port_of(cluster, host, namespace) or HTTP_PORT, path)


def _pod_target(cluster: ObservedCluster, key: str, port: int, path: str) -> Target:
    pod = cluster.get(PODS, key)
    if pod is None:
        raise TraceError(f'there is no Pod "{key}"')
    address = (pod.object.get("status") or {}).get("podIP", "")
    if not address:
        raise TraceError(f'the Pod "{key}" has no IP address yet')
    declared = [each["containerPort"] for container in pod.object["spec"]["containers"]
                for each in container.get("ports") or () if each["protocol"] == TCP]  # fmt: skip
    return Target(address, port or next(iter(declared), HTTP_PORT), path)


def _port_of(cluster: ObservedCluster, host: str, namespace: str) -> int:
    """The first TCP port of the Service with this name or address; 0 if there is none."""
    labels = host.split(".")
    service = cluster.get(SERVICES, f"{(*labels, namespace)[1]}/{labels[0]}")
    found: list[Any] = [service] if service is not None else []
    found += [each for each in cluster.all(SERVICES) if host in _addresses(each.object)]
    spec = found[0].object["spec"] if found else {}
    for port in spec.get("ports") or ():
        if port["protocol"] == TCP:
            is_direct = spec.get("clusterIP") == "None" and isinstance(port["targetPort"], int)  # No rule maps ports.
            return int(port["targetPort" if is_direct else "port"])
    return 0


def _addresses(service: Object) -> list[str]:
    spec = service["spec"]
    return [spec.get("clusterIP", ""), *(spec.get("externalIPs") or ()), *balancer_addresses(service)]


# -- explaining failures ----------------------------------------------------------------------------------


async def explain_failure(cluster: ObservedCluster, reply: Reply, *, asks_api_server: bool = True) -> str:
    """Explains why a connection to `reply.address` failed; "" if there is nothing to add to its reason.

    Unless it `asks_api_server` when a Pod was deleted, it sends no request and returns at once.
    """
    if reply.hop == AT_API_SERVER:  # Its endpoint is not a Pod.
        return ""
    present = next((pod for pod in cluster.all(PODS) if _ip(pod) == reply.address and not _is_host(pod)), None)
    if present is not None:
        return _of_pod(present, reply) if reply.outcome == REFUSED else _of_node(cluster, present)
    for kernel in cluster.pod_network.kernels.values():
        if (found := _known_as(kernel, reply)) is not None:
            namespace, endpoint, revision = found
            return await _of_the_dead(cluster, kernel, namespace, endpoint, revision if asks_api_server else None)
    return ""


async def explain_call(cluster: ObservedCluster, call: FailedCall, cause: str = "") -> str:
    """Says which call of a server has failed, and why. It sends no request, and returns at once."""
    attempt = without_secrets(attempt_of(call), cluster.get)
    if isinstance(call.result, Addresses):
        text = f'the Pod {call.pod} cannot resolve the name "{attempt.host}" ({attempt.status})'
        query = call.result.unanswered
        return f"{text}: {query.reason}" if query is not None and query.reason else text
    reply = call.result
    cause = cause or await explain_failure(cluster, reply, asks_api_server=False) or reply.reason
    if not cause and reply.outcome == ANSWERED:
        cause = f"the Pod {reply.namespace}/{reply.pod} responds with HTTP {reply.code}"
    if reply.hop == AT_SERVICE and reply.reason.endswith("has no endpoints"):
        cause = _of_service(cluster, reply.service) or cause
    if reply.hop == AT_ROUTE:
        cause = _of_missing_port(cluster, reply) or cause
    return f"the Pod {call.pod} calls {attempt.host}:{attempt.port}, and {cause or 'gets no response'}"


def _of_missing_port(cluster: ObservedCluster, reply: Reply) -> str:
    """Names the Service that has the address but not the port; "" if there is none."""
    for service in cluster.all(SERVICES):
        ports = [each["port"] for each in service.object["spec"].get("ports") or ()]
        if reply.address in _addresses(service.object) and reply.port not in ports:
            return f"the Service {service.key.removeprefix('default/')} has no port {reply.port}"
    return ""


def _of_service(cluster: ObservedCluster, key: str) -> str:
    """Explains why a Service has no endpoints; "" if it should have some."""
    service = cluster.get(SERVICES, key)
    if service is None:
        return ""
    pods = [pod for pod in cluster.all(PODS) if selects(service.object, pod.namespace, pod.metadata.labels)]
    if any(is_ready(pod.object) for pod in pods):
        return ""
    text = f"the Service {key.removeprefix('default/')} has no endpoints: "
    if not pods:
        return f"{text}it selects no Pod"
    on_failed_nodes = filter(None, (_of_node(cluster, pod) for pod in pods))
    state = "Pending" if (pods[0].object.get("status") or {}).get("phase") == "Pending" else "not ready"
    return text + next(on_failed_nodes, f"the Pod {pods[0].key} is {state}")


def _of_pod(pod: Stored, reply: Reply) -> str:
    """Explains why a Pod refused the connection."""
    if not reply.reason.startswith(NO_PROCESS):
        return ""  # A container does listen, for example only at 127.0.0.1.
    states = [
        (each["name"], next(iter(each.get("state") or {"waiting": {}}), "waiting"), each.get("restartCount", 0))
        for each in (pod.object.get("status") or {}).get("containerStatuses") or ()
    ]
    idle = [f"{name} is {state} (restarts: {restarts})" for name, state, restarts in states if state != "running"]
    if idle:
        return f"the Pod {pod.key} has the address, but {', '.join(idle)}"
    return f"the Pod {pod.key} is running, but none of its containers listens on port {reply.port}"


def _of_node(cluster: ObservedCluster, pod: Stored) -> str:
    """Explains why an existing Pod does not respond, if its node is down."""
    name = pod.object["spec"].get("nodeName", "")
    network = cluster.sim.network
    if name and network.is_down(name):
        node = cluster.get(NODES, name)
        ready = condition(node.object, "Ready").get("status", "Unknown") if node is not None else "gone"
        return f"the Pod {pod.key} is on {name}, which is down (the Node shows Ready={ready})"
    return ""


def _known_as(kernel: Kernel, reply: Reply) -> tuple[str, Endpoint, int] | None:
    """Finds the address in a node's rules. Returns its namespace and endpoint, and the revision of the rules."""
    table = kernel.table
    for entry in table.entries():
        for port in entry.ports:
            for endpoint in entry.endpoints(port):
                if endpoint.ip == reply.address:
                    return port.namespace, endpoint, table.revision
    return None


async def _of_the_dead(
    cluster: ObservedCluster, kernel: Kernel, namespace: str, endpoint: Endpoint, revision: int | None
) -> str:
    """Explains a stale rule that still points to a deleted or terminated Pod."""
    knows = f"{kernel.name}'s kube-proxy still has a rule for {endpoint.ip}"
    name = endpoint.pod
    if not name:
        return ""  # A manually created endpoint needs no Pod.
    if (pod := cluster.get(PODS, f"{namespace}/{name}")) is not None:
        phase = (pod.object.get("status") or {}).get("phase", "")
        if phase in TERMINAL_PHASES:
            return f"{knows}; the Pod {namespace}/{name} has terminated ({phase})"
        if _ip(pod) == endpoint.ip:  # It uses the network of its node, so the rule is not stale.
            return _of_node(cluster, pod)
    seconds = None if revision is None else await _deleted_for(cluster, namespace, name, revision)
    if pod is not None and seconds is None:
        return f"{knows}; the Pod {namespace}/{name} no longer has this address"
    since = f"was deleted {seconds:.0f} s ago" if seconds is not None else "is deleted"
    return f"{knows}; the Pod {namespace}/{name} {since}"


async def _deleted_for(cluster: ObservedCluster, namespace: str, name: str, revision: int) -> float | None:
    """How long ago a Pod was deleted; None if the history since `revision` does not show it."""
    options = Options(resource_version=str(revision), field_selector=f"metadata.name={name}")
    try:
        stream = await cluster.observer.client.watch(PODS, namespace, options)
        try:
            async with asyncio.timeout(0):
                while events := await stream.next():
                    for event in events:
                        origin = cluster.sim.trace.origins.get(event.stored.revision)
                        if event.type == DELETED and origin is not None:
                            return cluster.sim.clock.now() - origin.time_ns / 1e9
        finally:
            stream.close()
    except ApiError, TransportError, TimeoutError:
        return None
    return None


def _ip(pod: Stored) -> str:
    ip: str = (pod.object.get("status") or {}).get("podIP", "")
    phase = (pod.object.get("status") or {}).get("phase", "")
    return ip if phase not in ("Succeeded", "Failed") else ""


def _is_host(pod: Stored) -> bool:
    return bool(pod.object["spec"].get("hostNetwork"))
