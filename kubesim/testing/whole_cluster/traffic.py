"""Properties of the traffic to Services. These probes change no object."""

import asyncio
from collections.abc import Iterable, Iterator

from kubesim.api.stored import Object
from kubesim.api.traffic import ANSWERED, Connection, HttpCall
from kubesim.cluster import SimCluster
from kubesim.proxy.kernel import Kernel
from kubesim.testing.whole_cluster.generators.pods import flaw_of, is_generated
from kubesim.testing.whole_cluster.generators.workloads import NAMES
from kubesim.testing.whole_cluster.progress.situation import Situation
from kubesim.testing.whole_cluster.state import ApiObject

CONNECTIONS = 3  # From each node to each Service.
OUTSIDE = "192.168.49.1"
TIMEOUT_SECONDS = 2


class TableRevisions:
    """Remembers the revision of each EndpointSlice in each node's rules."""

    def __init__(self, cluster: SimCluster) -> None:
        self._cluster = cluster
        self._previous: dict[tuple[str, str], int] = {}

    def regressions(self) -> Iterator[str]:
        """Describes the EndpointSlices of which a node has an older revision than at an earlier call."""
        for node, kernel in self._cluster.pod_network.kernels.items():
            entries = (kernel.table.get(f"default/{name}") for name in NAMES.values())
            for stored in (each for entry in entries if entry for each in entry.slices.values()):
                previous = self._previous.get((node, stored.key), 0)
                if stored.revision < previous:
                    yield f"{node} has revision {stored.revision} of EndpointSlice {stored.name} after {previous}"
                self._previous[node, stored.key] = stored.revision


def misrouted(cluster: SimCluster) -> Iterator[str]:
    """Describes connections that a node sends elsewhere than the EndpointSlices which its kube-proxy knew allow."""
    for node, kernel in cluster.pod_network.kernels.items():
        for name in NAMES.values():
            entry = kernel.table.get(f"default/{name}")
            if entry is not None and entry.service is not None and is_generated(ApiObject(entry.service.object)):
                endpoints = [each for obj in entry.slice_objects for each in obj.get("endpoints") or ()]
                problems = routing_problems(kernel, entry.service.object["spec"], endpoints)
                yield from (f"{node} sends connections for Service {name} {problem}" for problem in problems)


def routing_problems(kernel: Kernel, service: Object, endpoints: list[Object]) -> Iterator[str]:
    """Routes a few connections to a Service's cluster IP, and from outside to its node port."""
    port = service["ports"][0]
    is_local = service["internalTrafficPolicy"] == "Local"
    internal = [each for each in endpoints if each.get("nodeName") == kernel.name or not is_local]
    routes = [(Connection(kernel.address, service["clusterIP"], port["port"]), internal)]
    if "nodePort" in port:
        routes.append((Connection(OUTSIDE, kernel.address, port["nodePort"], arrived=True), endpoints))
    for connection, candidates in routes:
        allowed = usable_addresses(candidates) or ["no endpoint"]
        verdicts = [kernel.evaluate(connection) for _ in range(CONNECTIONS)]
        targets = {each.address if each.was_translated else "no endpoint" for each in verdicts}
        if not targets <= set(allowed):
            yield f"to {sorted(targets)} instead of {allowed}"
        if service["sessionAffinity"] == "ClientIP" and len(targets) > 1:
            yield f"to {sorted(targets)}, despite the session affinity"


def usable_addresses(endpoints: Iterable[Object]) -> list[str]:
    """The ready endpoints. Without any, kube-proxy falls back to terminating ones that still serve."""
    conditions = [(each["addresses"][0], each["conditions"]) for each in endpoints]
    ready = [address for address, each in conditions if each["ready"]]
    return ready or [address for address, each in conditions if each["serving"] and each["terminating"]]


async def unanswered(situation: Situation) -> list[str]:
    """Describes the requests from working nodes that no ready Pod of the Service answers."""
    if situation.state.all("NetworkPolicy") or "proxy" in situation.cluster.without:
        return []
    problems = []
    for service in situation.workloads("Service"):
        pods = [pod for pod in situation.state.selected({"matchLabels": {"app": service.name}}) if pod.is_ready]
        if not is_generated(service) or any(flaw_of(pod.spec) or not is_generated(pod) for pod in pods):
            continue
        for node, kernel in situation.cluster.pod_network.kernels.items():
            is_local = service.spec["internalTrafficPolicy"] == "Local"
            servers = [pod.name for pod in pods if pod.node == node or not is_local]
            if node in situation.lost_nodes or not servers:
                continue
            address = (service.spec["clusterIP"], service.spec["ports"][0]["port"])
            try:
                async with asyncio.timeout(TIMEOUT_SECONDS):
                    reply = await kernel.connect(Connection(kernel.address, *address, data=HttpCall(), probing=True))
            except TimeoutError:
                problems.append(f"a request from {node} to {service} timed out")
                continue
            if reply.outcome != ANSWERED or reply.pod not in servers:
                problems.append(f"a request from {node} to {service} was {reply.outcome} by {reply.pod or 'no Pod'}")
    return problems
