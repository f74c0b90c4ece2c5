"""Measures outages: the periods in which a Service has no endpoint that answers, or a workload has no quorum.

An endpoint answers if kube-proxy would send traffic to it and a process in its Pod listens on the port. The container
runtimes are asked for that, because the API shows the Pods of a crashed node as Ready for almost a minute, and a Pod
without a readiness probe as Ready before it listens. NetworkPolicies and traffic policies are not evaluated.

    with OutageMonitor(cluster, ["default/web"]) as monitor:
        cluster.faults.crash("node-1")
        await cluster.run_for(600)
    assert not monitor.outages
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack
from functools import partial
from typing import Self

import msgspec

from kubesim.api.conditions import is_ready
from kubesim.api.resources import ENDPOINT_SLICES, PODS, SERVICES
from kubesim.api.services import service_of_slice
from kubesim.api.stored import Stored
from kubesim.api.views import EndpointSlice
from kubesim.availability.workloads import Workload, pods_by_workload
from kubesim.cluster import SimCluster
from kubesim.cluster.waiting import nanoseconds
from kubesim.containers.container import Container
from kubesim.containers.listening import declared_ports, follows_services
from kubesim.history.recording import Change

CLIENT = "outside"  # An endpoint of the simulated network that no partition between two hosts affects.


class Outage(msgspec.Struct, frozen=True):
    """A period of virtual time in which a Service or a quorum was unavailable."""

    subject: str  # `Service default/web`, or for a quorum `StatefulSet default/db`.
    start_ns: int
    end_ns: int
    is_over: bool = True  # False: it still lasted at `end_ns`.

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


class OutageMonitor:
    """Records the outages of Services (NAMESPACE/NAME) and quorums inside a `with` block. It does not affect the run.

    It checks them at the end of each instant in which something relevant has changed, so the times are exact.
    """

    def __init__(self, cluster: SimCluster, services: Sequence[str], quorums: Sequence[Quorum] = ()) -> None:
        self._cluster = cluster
        self._checks: dict[str, Callable[[], object]] = {
            f"Service {key}": partial(answering_pods, cluster, key) for key in services
        }
        self._checks |= {each.workload.subject: partial(has_quorum, cluster, each) for each in quorums}
        self._ended: list[Outage] = []
        self._down_since_ns: dict[str, int] = {}
        self._checked_ns = 0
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
        lasting = [Outage(name, since_ns, self._checked_ns, False) for name, since_ns in self._down_since_ns.items()]
        return sorted([*self._ended, *lasting], key=lambda outage: outage.start_ns)

    def _on_object(self, change: Change) -> None:
        if change.resource is ENDPOINT_SLICES or change.resource is PODS:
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
        self._checked_ns = now_ns = self._cluster.sim.clock.now_ns()
        for subject, is_available in self._checks.items():
            if not is_available():
                self._down_since_ns.setdefault(subject, now_ns)
            elif (since_ns := self._down_since_ns.pop(subject, now_ns)) < now_ns:
                self._ended.append(Outage(subject, since_ns, now_ns))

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
    return list(dict.fromkeys(each.pod for each in backends_of(cluster, service) if answers(cluster, each)))


def backends_of(cluster: SimCluster, service: str) -> list[Backend]:
    """Where kube-proxy sends a Service's traffic: to ready endpoints, or else to those that terminate but serve."""
    ready: list[Backend] = []
    terminating: list[Backend] = []
    for stored in cluster.all(ENDPOINT_SLICES):
        if service in service_of_slice(stored):
            for backend, is_endpoint_ready in _serving_endpoints(cluster, stored):
                (ready if is_endpoint_ready else terminating).append(backend)
    return ready or terminating


def _serving_endpoints(cluster: SimCluster, stored: Stored) -> Iterator[tuple[Backend, bool]]:
    endpoint_slice = stored.view(EndpointSlice)
    ports = [(each.port, each.protocol) for each in endpoint_slice.ports]
    if not ports and not _has_ports(cluster, service_of_slice(stored)[0]):
        ports = [(None, "")]
    for endpoint in endpoint_slice.endpoints:
        conditions = endpoint.conditions
        is_endpoint_ready = conditions is None or conditions.ready is not False
        is_draining = conditions is not None and conditions.serving and conditions.terminating
        if (pod := endpoint.target_ref) is not None and (is_endpoint_ready or is_draining):
            for port, protocol in ports:
                yield (
                    Backend(f"{pod.namespace}/{pod.name}", pod.uid, endpoint.node_name, port, protocol),
                    is_endpoint_ready,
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
