"""Measures outages: the periods in which a Service has no endpoint that answers, or a workload has no quorum.

A Service is also unavailable while that is true of only one of its ports, provided that the port has answered before.

An endpoint answers if kube-proxy would send traffic to it and a process in its Pod listens on the port. The container
runtimes are asked for that, because the API shows the Pods of a crashed node as Ready for almost a minute, and a Pod
without a readiness probe as Ready before it listens. NetworkPolicies and traffic policies are not evaluated.

    with OutageMonitor(cluster, ["default/web"]) as monitor:
        cluster.faults.crash("node-1")
        await cluster.run_for(600)
    assert not monitor.outages
"""

from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from typing import Self

import msgspec

from kubesim.api.conditions import is_ready
from kubesim.api.resources import ENDPOINT_SLICES, PODS, SERVICES
from kubesim.api.services import service_of_slice
from kubesim.api.stored import Stored
from kubesim.api.views import EndpointSlice
from kubesim.cluster import SimCluster
from kubesim.containers.container import Container
from kubesim.containers.listening import declared_ports, follows_services
from kubesim.history.recording import Change
from kubesim.sim.loop import nanoseconds
from kubesim.testing.applications.model.ports import PodPorts, client_ports
from kubesim.testing.applications.model.workloads import Workload, pods_by_workload

CLIENT = "outside"  # An endpoint of the simulated network that no partition between two hosts affects.


class Outage(msgspec.Struct, frozen=True):
    """A period of virtual time in which a Service or a quorum was unavailable."""

    subject: str  # `Service default/web`, or for a quorum `StatefulSet default/db`.
    start_ns: int
    end_ns: int
    is_over: bool = True  # False: it still lasted at `end_ns`.
    ports: tuple[int, ...] = ()  # The ports of the Service that failed first, if its other ports still answered.
    is_partial: bool = False  # Whether those other ports answered throughout.
    is_inferred: bool = False  # Its Pods lack the port. The simulated programs would accept requests on any port.

    @property
    def seconds(self) -> float:
        """Its duration."""
        return (self.end_ns - self.start_ns) / 1e9


class Quorum(msgspec.Struct, frozen=True):
    """A workload that works only while `members` of its Pods are ready and running."""

    workload: Workload
    members: int


class Backend(msgspec.Struct, frozen=True):
    """A port of a Pod to which a Service sends traffic."""

    pod: str  # NAMESPACE/NAME
    uid: str
    node: str
    port: int | None  # None: the Service has no ports.
    protocol: str
    port_name: str = ""  # In the Service.


class OutageMonitor:
    """Records the outages of Services (NAMESPACE/NAME) and quorums inside a `with` block. It does not affect the run.

    It checks them at the end of each instant in which something relevant has changed, so the times are exact.
    """

    def __init__(self, cluster: SimCluster, services: Sequence[str], quorums: Sequence[Quorum] = ()) -> None:
        self._cluster = cluster
        # The number and protocol of each port that has answered. Only used for membership tests.
        self._working_ports: dict[str, set[tuple[int, str]]] = {key: set() for key in services}
        self.unseen_services = list(services)  # Those that have not existed so far.
        self._quorums = quorums
        self._ended: list[Outage] = []
        self._lasting: dict[str, Outage] = {}
        self._is_active = False
        self._is_check_due = False
        self._nodes: set[str] = set()  # Those whose runtime is followed. Only used for membership tests.
        self._subscriptions = ExitStack()

    def __enter__(self) -> Self:
        self._is_active = True
        self._subscriptions.callback(self._cluster.observer.listen(self._on_object, needs_heartbeats=False))
        self._subscriptions.callback(self._cluster.sim.network.subscribe(self._request_check))
        self._check()
        return self

    def __exit__(self, *_: object) -> None:
        self._check()
        self._is_active = False
        self._subscriptions.close()

    @property
    def outages(self) -> list[Outage]:
        """All outages so far, in the order in which they began."""
        self._check()
        return sorted([*self._ended, *self._lasting.values()], key=lambda outage: outage.start_ns)

    def _on_object(self, change: Change) -> None:
        if change.resource in (ENDPOINT_SLICES, PODS, SERVICES):
            self._request_check()

    def _on_container(self, _pod_uid: str, container: Container) -> None:
        """No event marks the moment at which a program begins to listen, so a timer does."""
        self._request_check()
        loop = self._cluster.sim.loop
        listens_ns = container.started_ns + nanoseconds(container.behaviour.ready_after_seconds)
        if listens_ns > loop.now_ns:
            loop.call_at_ns(listens_ns, self._request_check)

    def _request_check(self) -> None:
        if not self._is_check_due:
            self._is_check_due = True
            self._cluster.sim.loop.call_at_end_of_instant(self._check)

    def _check(self) -> None:
        if not self._is_active:
            return
        self._cluster.observer.flush()
        self._follow_new_nodes()
        self._is_check_due = False
        now_ns = self._cluster.sim.clock.now_ns()
        self.unseen_services = [key for key in self.unseen_services if self._cluster.get(SERVICES, key) is None]
        for key in self._working_ports:
            self._note(f"Service {key}", self._service_outage(key, now_ns), now_ns)
        for quorum in self._quorums:
            outage = Outage(quorum.workload.subject, now_ns, now_ns, is_over=False)
            self._note(outage.subject, None if has_quorum(self._cluster, quorum) else outage, now_ns)

    def _note(self, subject: str, present: Outage | None, now_ns: int) -> None:
        if present is not None:
            first = self._lasting.get(subject, present)
            is_partial = first.is_partial and present.is_partial
            self._lasting[subject] = msgspec.structs.replace(first, end_ns=now_ns, is_partial=is_partial)
        elif (outage := self._lasting.pop(subject, None)) is not None and outage.start_ns < now_ns:
            self._ended.append(msgspec.structs.replace(outage, end_ns=now_ns, is_over=True))

    def _service_outage(self, key: str, now_ns: int) -> Outage | None:
        """The outage that would begin now, according to the current spec of the Service."""
        cluster = self._cluster
        backends = backends_of(cluster, key)
        listening = [each for each in backends if answers(cluster, each)]
        names = {each.port_name for each in listening if not _is_closed(cluster, key, each)}
        outage = Outage(f"Service {key}", now_ns, now_ns, is_over=False)
        service = cluster.get(SERVICES, key)
        if service is None or not names:
            return msgspec.structs.replace(outage, is_inferred=bool(listening))
        if not names <= {port.get("name", "") for port in service.object["spec"].get("ports", ())}:
            return None  # A port has just been renamed, and the EndpointSlices are about to follow.
        ports = {(port["port"], port["protocol"]): port.get("name", "") for port in client_ports(service)}
        working = self._working_ports[key]
        working.update(port for port, name in ports.items() if name in names)
        failed = {port[0]: name for port, name in ports.items() if port in working and name not in names}
        if not failed:
            return None
        is_inferred = any(each.port_name in failed.values() for each in listening)
        return msgspec.structs.replace(outage, ports=tuple(failed), is_partial=True, is_inferred=is_inferred)

    def _follow_new_nodes(self) -> None:
        for node, runtime in self._cluster.runtimes.items():
            if node not in self._nodes:
                self._nodes.add(node)
                self._subscriptions.callback(runtime.subscribe(self._on_container))
                for uid in runtime.pods():
                    for container in runtime.pod_status(uid).running():
                        self._on_container(uid, container)


def answering_pods(cluster: SimCluster, service: str) -> list[str]:
    """The Pods that answer connections to a Service now, on any of its ports. All names are NAMESPACE/NAME."""
    listening = (each for each in backends_of(cluster, service) if answers(cluster, each))
    return list(dict.fromkeys(each.pod for each in listening if not _is_closed(cluster, service, each)))


def _is_closed(cluster: SimCluster, service: str, backend: Backend) -> bool:
    """A program that is assumed to work listens on every port, so its manifest has to show a wrong targetPort."""
    stored = cluster.get(SERVICES, service)
    pod = cluster.get(PODS, backend.pod)
    started = _started_containers(cluster, backend.node, backend.uid)
    if stored is None or pod is None or not all(each.is_assumed_healthy for each in started):
        return False
    ports = (port for port in client_ports(stored) if port["targetPort"] == backend.port)
    return any(PodPorts(cluster, pod.namespace, pod.object).is_closed(port) for port in ports)


def backends_of(cluster: SimCluster, service: str) -> list[Backend]:
    """Where kube-proxy sends a Service's traffic: to ready endpoints, or else to those that terminate but serve."""
    ready: list[Backend] = []
    terminating: list[Backend] = []
    for stored in cluster.all(ENDPOINT_SLICES):
        if service in service_of_slice(stored):
            for backend, is_endpoint_ready in _serving_endpoints(cluster, stored):
                (ready if is_endpoint_ready else terminating).append(backend)
    served = {each.port_name for each in ready}
    return [*ready, *(each for each in terminating if each.port_name not in served)]


def _serving_endpoints(cluster: SimCluster, stored: Stored) -> Iterator[tuple[Backend, bool]]:
    endpoint_slice = stored.view(EndpointSlice)
    ports = [(each.port, each.protocol, each.name or "") for each in endpoint_slice.ports]
    if not ports and not _has_ports(cluster, service_of_slice(stored)[0]):
        ports = [(None, "", "")]
    for endpoint in endpoint_slice.endpoints:
        conditions = endpoint.conditions
        is_draining = conditions is not None and conditions.serving and conditions.terminating
        if (pod := endpoint.target_ref) is not None and (endpoint.is_ready or is_draining):
            for port in ports:
                yield (
                    Backend(f"{pod.namespace}/{pod.name}", pod.uid, endpoint.node_name, *port),
                    endpoint.is_ready,
                )


def _has_ports(cluster: SimCluster, service: str) -> bool:
    stored = cluster.get(SERVICES, service)
    return stored is not None and bool(stored.object["spec"].get("ports"))


def answers(cluster: SimCluster, backend: Backend) -> bool:
    """Whether a process listens on the backend's port. If a container declares the port, it has to be that one."""
    started = _started_containers(cluster, backend.node, backend.uid)
    if not started or backend.port is None:
        return bool(started)
    runtime = cluster.runtimes[backend.node]
    port = (backend.port, backend.protocol)
    created = runtime.pod_status(backend.uid).containers
    declaring = [each.name for each in created if each.spec is not None and port in declared_ports(each.spec)]
    candidates = [each for each in started if each.name in declaring or not declaring]
    return any(runtime.running_container(each).listens(*port) or follows_services(each) for each in candidates)


def has_quorum(cluster: SimCluster, quorum: Quorum) -> bool:
    """Whether enough Pods of the workload are up."""
    return sum(is_up(cluster, pod) for pod in pods_by_workload(cluster).get(quorum.workload, ())) >= quorum.members


def is_up(cluster: SimCluster, pod: Stored) -> bool:
    """Whether a Pod is Ready, and all its containers really run and have finished starting."""
    if not is_ready(pod.object):
        return False
    spec = pod.object["spec"]
    started = [each.name for each in _started_containers(cluster, spec.get("nodeName", ""), pod.uid)]
    return all(each["name"] in started for each in spec["containers"])


def _started_containers(cluster: SimCluster, node: str, pod_uid: str) -> list[Container]:
    """The running containers of a Pod whose programs have finished starting; none if the node is off or frozen."""
    runtime = cluster.runtimes.get(node)
    if runtime is None or cluster.sim.network.is_cut(CLIENT, node):
        return []
    now_ns = cluster.sim.clock.now_ns()
    running = runtime.pod_status(pod_uid).running()
    return [each for each in running if each.started_ns + nanoseconds(each.behaviour.ready_after_seconds) <= now_ns]
