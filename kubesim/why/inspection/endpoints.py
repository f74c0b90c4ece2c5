"""Compares the endpoints of each Service, and the routes of each Ingress, with the programs in their Pods."""

import asyncio
from typing import NamedTuple

from kubesim.addons.ingress_routes import Route, routes_of
from kubesim.api.meta import field
from kubesim.api.resources import ENDPOINT_SLICES, SERVICES
from kubesim.api.services import kubelet_uid_of, service_of_slice
from kubesim.api.stored import Object, Stored
from kubesim.api.traffic import TCP
from kubesim.cluster import SimCluster
from kubesim.containers.container import Container
from kubesim.containers.diagnosis import describe_ports, is_about_to_listen, log_tail, open_ports
from kubesim.containers.http_message import HttpAnswer, HttpRequest
from kubesim.containers.listening import (
    SIMULATED_SERVERS,
    configures_nginx,
    follows_services,
    listener_of,
    serves_files,
    starts_unknown_server,
)
from kubesim.containers.running_container import RunningContainer
from kubesim.containers.unknown_program import skipped_program
from kubesim.flags.delays import extra_delays
from kubesim.proxy.endpoint import endpoints_of
from kubesim.why.attempts.connections import ANY_ADDRESS_REMEDY, describe_forwarding
from kubesim.why.attempts.ingresses import PROTOCOL_REMEDY, REWRITE_REMEDY
from kubesim.why.containers.described_ports import described_ports_notice
from kubesim.why.facts.observations import is_selected
from kubesim.why.findings import Finding, Inspection
from kubesim.why.inspection.mixed_endpoints import remedy_for_mixed_endpoints
from kubesim.why.past.history import History
from kubesim.why.questions.health import GRACE_SECONDS

PODS_MAX = 500
LOAD_SECONDS = 60  # With the default flags, older requests no longer affect an HPA's metrics.
FILE_SERVERS = ("nginx", "httpd")


class Backend(NamedTuple):
    """An open port of a Pod."""

    pod: Stored
    inside: RunningContainer
    port: int


class EndpointInspector:
    """Fills in an inspection. It yields to the event loop after each Pod, endpoint and route."""

    def __init__(self, cluster: SimCluster, past: History, inspection: Inspection) -> None:
        self._cluster = cluster
        self._past = past
        self._result = inspection
        self._inspected: list[Stored] = []
        self._known_servers: dict[tuple[str, int, str], list[Stored]] = {}  # By Service, port and protocol.
        self._backends: dict[tuple[str, int | str], Backend] = {}  # By Service, and by its port's number or name.

    async def inspect(self, pods: list[Stored]) -> None:
        """Inspects the active Pods of the namespace, and the Services and Ingresses that lead to them."""
        namespace = self._result.namespace
        inspected = pods[:PODS_MAX]
        self._result.skipped_pods = len(pods) - len(inspected)
        self._inspected = inspected
        for pod in inspected:
            self._inspect_programs(pod)
            await asyncio.sleep(0)
        # An endpoint that a user has created has only an address.
        targets = {key: pod for pod in inspected for key in (pod.name, field(pod.object, "status.podIP"))}
        for endpoint_slice in self._cluster.all(ENDPOINT_SLICES):
            for key in service_of_slice(endpoint_slice) if endpoint_slice.namespace == namespace else ():
                if service := self._cluster.get(SERVICES, key):
                    await self._inspect_slice(service, endpoint_slice, targets)
        for key in self._past.keys("Ingress", f"{namespace}/"):
            if ingress := self._past.get("Ingress", key):
                for route in routes_of([ingress.object]):
                    self._inspect_route(ingress, route)
                    await asyncio.sleep(0)

    def _containers(self, pod: Stored) -> list[RunningContainer]:
        runtime = self._cluster.runtimes.get(field(pod.object, "spec.nodeName"))
        if runtime is None:
            return []
        uid = kubelet_uid_of(pod.object)
        return list(map(runtime.running_container, runtime.pod_status(uid).running()))

    def _inspect_programs(self, pod: Stored) -> None:
        containers = [each.container for each in self._containers(pod)]
        if not all(map(_is_run, containers)):
            self._result.not_run.append(pod)
        for each in containers:
            if (
                each.spec is not None
                and not _is_run(each)
                and each.explains_empty_log
                and starts_unknown_server(each.main, each.spec)
            ):
                self._result.unknown_servers.append((pod, each.spec))
        for inside in self._containers(pod):
            is_modelled = listener_of(inside.container.main) is not None and _is_run(inside.container)
            if not is_modelled and (program := skipped_program(next(iter(log_tail(inside)), ""))):
                self._result.skipped_programs.append((pod, program))
        loaded = list(filter(_has_assumed_load, containers))
        if loaded and self._is_still_measured(loaded):
            self._result.assumed_load.append(pod)
        elif loaded:
            self._result.earlier_load.append(pod)

    def _is_still_measured(self, containers: list[Container]) -> bool:
        """Whether the containers' requests are so recent that an HPA can still see them."""
        oldest = self._past.now_ns / 1e9 - LOAD_SECONDS - extra_delays(self._past.flags).polling
        return any(second > oldest for each in containers for second in each.cpu_milliseconds)

    async def _inspect_slice(self, service: Stored, endpoint_slice: Stored, pods: dict[str, Stored]) -> None:
        endpoints = endpoints_of([endpoint_slice.object])
        for port in field(service.object, "spec.ports") or ():
            for endpoint in endpoints.get((port.get("name", ""), port["protocol"]), ()):
                pod = pods.get(endpoint.pod or endpoint.ip)
                if endpoint.ready and pod is not None:
                    self._inspect_port(service, port, pod, endpoint.port)
                elif not endpoint.pod and service.key != "default/kubernetes":
                    self._result.untried.append(service)
                await asyncio.sleep(0)

    def _inspect_port(self, service: Stored, port: Object, pod: Stored, number: int) -> None:
        protocol = port["protocol"]
        containers = self._containers(pod)
        server = next((each for each in containers if _accepts(each, number, protocol)), None)
        if server is not None and not server.binds_to_loopback(number, protocol):
            self._result.open_ports.add((pod.key, number))
            spec = server.container.spec
            if spec is not None and configures_nginx(server.container.main, spec):  # It may be a proxy.
                self._result.untried.append(service)
            for name in (port["port"], port.get("name", "")):
                self._backends[service.name, name] = Backend(pod, server, number)
            return
        if server is not None:
            reason = f"container {server.container.name} listens on port {number} only at 127.0.0.1"
            remedy = ANY_ADDRESS_REMEDY
        elif not containers or any(follows_services(each.container) for each in containers):
            return  # Its node is down, or its unknown program is assumed to listen there.
        elif any(self._is_starting(each, number) for each in containers):
            self._result.starting.append(pod)
            return
        else:
            reason, remedy = _closed_port(containers, number, protocol)
            if servers := self._servers(service, number, protocol):
                reason += f". The selector matches both that Pod and Pod {servers[0].name}, which has the port open"
                remedy = remedy_for_mixed_endpoints(self._past, service, pod, servers)
        text = f"{describe_forwarding(service, port)} In Pod {pod.name}, {reason}."
        is_headless = field(service.object, "spec.clusterIP") == "None"  # Its port is often a placeholder.
        if is_headless:
            text = f"The headless Service {service.name} publishes port {number}. In Pod {pod.name}, {reason}."
        if server is None and (notice := described_ports_notice(pod.object["spec"]["containers"], number)):
            text = f"{text} {notice}"
        self._result.findings.append(Finding(text, (service,), remedy, may_be_intended=is_headless))

    def _servers(self, service: Stored, port: int, protocol: str) -> list[Stored]:
        """The Pods that the Service selects, and for which its targetPort is correct."""
        key = (service.name, port, protocol)
        if key not in self._known_servers:
            selected = (pod for pod in self._inspected if is_selected(service, pod))
            self._known_servers[key] = [
                pod for pod in selected if any(_accepts(each, port, protocol) for each in self._containers(pod))
            ]
        return self._known_servers[key]

    def _is_starting(self, inside: RunningContainer, port: int) -> bool:
        """Whether a container needs more time before it listens, or has only just started a script that may listen."""
        container = inside.container
        if is_about_to_listen(container, port, self._past.now_ns):
            return True
        is_new = self._past.now_ns - container.started_ns < GRACE_SECONDS * 10**9
        may_listen = container.is_live or listener_of(container.main) is not None
        return is_new and may_listen and not open_ports([inside])

    def _inspect_route(self, ingress: Stored, route: Route) -> None:
        backend = self._backends.get((route.service, route.port))
        page = None if backend is None else backend.inside.page(backend.port)
        if backend is None or page is None:
            self._result.untried.append(ingress)
            return
        needs_tls = page.tls is not None and page.tls.to_plain is not None
        if (route.backend_tls and page.tls is None) or (needs_tls and not route.backend_tls):
            used, served = ("HTTPS", "HTTP") if route.backend_tls else ("HTTP", "HTTPS")
            text = f"Ingress {ingress.name} connects with {used}, but Pod {backend.pod.name} serves {served} there."
            self._result.findings.append(Finding(text, (ingress,), PROTOCOL_REMEDY))
            return
        path = _backend_path(route)
        if not path or not _only_reads_files(backend.inside.container):
            self._result.untried.append(ingress)
            return
        answer = page.answer(HttpRequest("GET", path, {"host": route.host}), backend.pod.name)
        if not isinstance(answer, HttpAnswer):  # The program that would forward the request is not started.
            self._result.untried.append(ingress)
        elif answer.code == 404:
            text = (
                f"Ingress {ingress.name} sends a request for {route.path or '/'} to Service {route.service} as {path}, "
                f"and Pod {backend.pod.name} responds to that path with HTTP 404."
            )
            self._result.findings.append(Finding(text, (ingress,), REWRITE_REMEDY))


def _accepts(inside: RunningContainer, port: int, protocol: str) -> bool:
    return inside.listens(port, protocol) or (protocol == TCP and inside.page(port) is not None)


def _closed_port(containers: list[RunningContainer], port: int, protocol: str) -> tuple[str, str]:
    """The reason why a Pod would refuse a connection, and the remedy."""
    if protocol != TCP and any(_accepts(each, port, TCP) for each in containers):
        return f"port {port} is open for TCP, but the Service uses {protocol}", "Set the port's protocol to TCP."
    reason = f"no process listens on port {port}"
    if ports := open_ports(containers, protocol):
        return f"{reason}; the Pod listens on {describe_ports(ports)}", "Set targetPort to the program's port."
    return reason, ""


def _backend_path(route: Route) -> str:
    """The path that the backend gets for the path of a rule; "" if it depends on a regular expression."""
    if route.is_pattern:
        return "" if "$" in route.rewrite else route.rewrite
    return route.path or "/"


def _only_reads_files(container: Container) -> bool:
    """Whether it is a web server without volumes or custom code, so that computing a response changes nothing."""
    listener = listener_of(container.main)
    is_file_server = listener is not None and listener.serves in FILE_SERVERS
    return is_file_server and container.main.is_own and container.workload is None and not serves_files(container)


def _is_run(container: Container) -> bool:
    """Whether kubesim runs or models a container's program, including the connections that it opens."""
    listener = listener_of(container.main)
    if container.is_assumed_healthy:
        return False
    if listener is None or listener.serves or not container.explains_empty_log:
        return True
    if listener.known is not None:
        return listener.known.name == "pause"
    is_python = container.is_live and not listener.words
    return is_python or not SIMULATED_SERVERS.isdisjoint(listener.words)


def _has_assumed_load(container: Container) -> bool:
    cost = container.behaviour.request_cpu_milliseconds or container.behaviour.typical_request_cpu_milliseconds
    return container.explains_empty_log and not cost and container.requests > 0
