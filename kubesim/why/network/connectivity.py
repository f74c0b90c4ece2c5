"""Finds what would keep a request from a Service, an Ingress or the DNS server of a running simulation.

It adds to the findings of `inspection/` those that follow from the objects alone, which can be computed in a thread.
"""

from collections.abc import Iterator, Sequence
from functools import partial

from kubesim.api.conditions import is_active, is_ready
from kubesim.api.meta import field
from kubesim.api.stored import Object, Stored
from kubesim.api.traffic import TCP, UDP
from kubesim.containers.environment import ContainerEnvironment
from kubesim.kubelet.container.pod_names import resolver_of
from kubesim.proxy.dns_query import DNS_ADDRESS, DNS_PORT
from kubesim.proxy.endpoint import Endpoint, endpoints_of
from kubesim.proxy.names_fallback import BUILT_IN_SERVER
from kubesim.proxy.network_policy import (
    EGRESS,
    INGRESS,
    ConnectionAttempt,
    ConnectionEnd,
    denial_reason,
    is_port_allowed,
    isolates,
)
from kubesim.sim import subject_name
from kubesim.why.attempts.lookups import DNS_SERVICE, missing_dns_service, other_resolver
from kubesim.why.attempts.policies import denial_root, describe_denial, labels_of_namespace
from kubesim.why.decisions.standing import latest_decisions
from kubesim.why.facts.observations import ROOT_CAUSE, pending_load_balancer, selected_pods
from kubesim.why.facts.state import ready_endpoints, slices_of
from kubesim.why.findings import Finding, Inspection
from kubesim.why.past.history import History
from kubesim.why.references import find_unresolved
from kubesim.why.references.network import backends
from kubesim.why.references.reference import pod_fields
from kubesim.why.references.search import WORKLOAD_KINDS
from kubesim.why.root_cause import NAME, RootCause
from kubesim.why.statement import Statement

INGRESS_CONTROLLER = "ingress-nginx/ingress-nginx-controller"
NO_ADDRESS = "0.0.0.0"
EXPLAINED_KINDS = ("Service", "Ingress", "NetworkPolicy", "ConfigMap")


def network_findings(past: History) -> list[Finding]:
    """Returns the findings about the inspected namespace, those of the whole cluster first."""
    return [] if past.inspection is None else list(Connectivity(past, past.inspection).findings())


def with_findings(past: History, stored: Stored, reasons: list[Statement]) -> list[Statement]:
    """Puts a finding about an object first, unless a failed request or a component already gives a cause."""
    if stored.object["kind"] not in EXPLAINED_KINDS or any(each.is_cause or each.is_blocking for each in reasons):
        return reasons
    for finding in network_findings(past):
        is_about_it = any(each.uid == stored.uid for each in finding.objects)
        if is_about_it and not finding.may_be_intended:
            lead = Statement(finding.text, finding.remedy, depth=ROOT_CAUSE, is_cause=True, root=finding.root)
            return [lead, *(each for each in reasons if each.text not in lead.text)]
    return reasons


class Connectivity:
    """One check of a namespace."""

    def __init__(self, past: History, inspection: Inspection) -> None:
        self._past = past
        self._inspection = inspection
        self._pods = list(filter(_has_address, self._living("Pod")))
        self._policies = self._living("NetworkPolicy")

    def findings(self) -> Iterator[Finding]:
        """Yields the findings. One about a Service also names the Ingresses that lead to it."""
        ingresses = self._living("Ingress")
        users: dict[str, list[Stored]] = {}
        for ingress in ingresses:
            for _, service in backends(self._past, ingress):
                users.setdefault(service.uid, []).append(ingress)
        found = [*self._check_dns(), *self._inspection.findings]
        for service in self._living("Service"):
            found += self._check_service(service)
        found += self._check_ingresses(ingresses)
        for finding in found:
            affected = [ingress for each in finding.objects for ingress in users.get(each.uid, ())]
            yield finding._replace(objects=(*finding.objects, *affected))

    def _check_dns(self) -> Iterator[Finding]:
        clients = []
        for pod in self._pods:
            if ContainerEnvironment(namespace=pod.namespace, resolver=resolver_of(pod.object)).asks_cluster:
                clients.append(pod)
            elif pod.namespace != "kube-system":
                cause = other_resolver(pod)
                yield Finding(cause.text, (pod,), cause.remedy, may_be_intended=True)
        if not self._inspection.has_dns:
            yield from self._check_queries(clients, BUILT_IN_SERVER)
            return
        service = self._past.get("Service", DNS_SERVICE)
        if service is None:
            cause = missing_dns_service()
            yield Finding(cause.text, remedy=cause.remedy, root=cause.root)
        elif not ready_endpoints(self._past, service.object):
            text = "Pods cannot resolve names, because the cluster's DNS Service kube-dns has no ready endpoints."
            yield Finding(text, (service,), is_blocked=True)
        elif not self._forwards_queries(service):
            text = f"Service kube-dns does not forward UDP port {DNS_PORT} of {DNS_ADDRESS} to that port of CoreDNS"
            yield Finding(f"Pods cannot resolve names, because {text}.", (service,))
        else:
            for server in list(filter(_has_address, selected_pods(self._past, service)))[:1]:
                yield from self._check_queries(clients, _end(server))

    def _forwards_queries(self, service: Stored) -> bool:
        spec = service.object["spec"]
        ports = [each for each in spec.get("ports") or () if (each["port"], each["protocol"]) == (DNS_PORT, UDP)]
        targets = [endpoint.port for port in ports for endpoint in self._endpoints(service, port)]
        return spec.get("clusterIP") == DNS_ADDRESS and DNS_PORT in targets

    def _check_queries(self, clients: list[Stored], server: ConnectionEnd) -> Iterator[Finding]:
        """A Pod without any egress rule may be meant to open no connections, if other Pods can query the DNS."""
        for direction in (EGRESS, INGRESS):
            denials = [self._denial(direction, ConnectionAttempt(_end(pod), server, DNS_PORT, UDP)) for pod in clients]
            for pod, denial in zip(clients, denials, strict=True):
                if denial is not None:
                    has_rules = any(field(each.object, f"spec.{direction.lower()}") for each in denial.objects)
                    yield Finding(
                        denial.text,
                        (denial.objects[0], pod),
                        f"Allow {direction.lower()} to UDP and TCP port 53 of the CoreDNS Pods in kube-system.",
                        may_be_intended=not has_rules and None in denials,
                        root=denial.root,
                    )

    def _check_service(self, service: Stored) -> Iterator[Finding]:
        spec = service.object["spec"]
        if spec["type"] == "ExternalName" or service.key == "default/kubernetes":
            return
        is_listened_to = all(service not in each.objects for each in self._inspection.findings)
        for port in spec.get("ports") or ():
            if not spec.get("selector") and not self._endpoints(service, port):
                yield Finding(
                    f"Service {service.name} has no spec.selector, and no EndpointSlice gives its port {port['port']} "
                    "a ready endpoint.",
                    (service,),
                    "Add a selector, or an EndpointSlice whose port has the same name as the Service's port.",
                )
            for pod, number in self._targets(service, port) if self._policies and is_listened_to else ():
                yield from self._check_isolation(service, pod, number, port["protocol"])
        if spec.get("internalTrafficPolicy") == "Local":
            yield from self._check_local_policy(service)
        for pending in pending_load_balancer(service):
            yield Finding(pending.text, (service,), pending.remedy, may_be_intended=True)

    def _check_local_policy(self, service: Stored) -> Iterator[Finding]:
        nodes = {pod.object["spec"]["nodeName"] for pod in selected_pods(self._past, service) if is_ready(pod.object)}
        for pod in self._pods:
            if nodes and pod.object["spec"]["nodeName"] not in nodes:
                text = f"Service {service.name} has internalTrafficPolicy Local, and no endpoint on the node of Pod"
                yield Finding(f"{text} {pod.name}.", (service,), may_be_intended=True)

    def _check_isolation(self, service: Stored, pod: Stored, port: int, protocol: str) -> Iterator[Finding]:
        """Reports an endpoint that no other Pod may connect to. Which of them should be able to is not known."""
        if protocol != TCP and all(each.value != protocol for each in pod_fields(pod, "containers[].ports[].protocol")):
            return  # The Service's protocol is more likely to be wrong than the policy's.
        itself = _connection(pod, pod, port, protocol)
        policies = [each for each in self._policies if isolates(each.object, INGRESS, itself.target)]
        rules = [rule for each in policies for rule in field(each.object, "spec.ingress") or ()]
        rules = [rule for rule in rules if is_port_allowed(rule, itself)]
        if not policies or any("ipBlock" in peer for rule in rules for peer in rule.get("from") or ()):
            return
        objects = [each.object for each in policies]
        labels = partial(labels_of_namespace, self._past)
        for client in _possible_clients(self._past):
            if not denial_reason(INGRESS, ConnectionAttempt(client, itself.target, port, protocol), objects, labels):
                return
        target = f"Service {service.name}"
        for other in filter(_has_address, selected_pods(self._past, service)):
            if policies != [each for each in self._policies if isolates(each.object, INGRESS, _end(other))]:
                target = f"one of the endpoints of Service {service.name}"
        text = f"No Pod can reach {target}. NetworkPolicy {policies[0].name} selects Pod {pod.name}, and "
        if rules:
            text += f"the ingress rules for {protocol} port {port} match no existing Pod."
            unmatched = [each.text for policy in policies for each in find_unresolved(self._past, policy)]
            text = " ".join([text, *unmatched[:1]])
        else:
            text += f"no ingress rule allows {protocol} port {port} of that Pod."
        yield Finding(text, (policies[0], service), root=denial_root(objects, INGRESS))

    def _check_ingresses(self, ingresses: Sequence[Stored]) -> Iterator[Finding]:
        """An Ingress keeps its address when its controller is gone."""
        past = self._past
        served = [each for each in ingresses if _is_served(past, each)]
        if not served:
            return
        service = past.get("Service", INGRESS_CONTROLLER)
        if service is None:
            text = f"The Ingress controller's Service {INGRESS_CONTROLLER} does not exist."
            yield Finding(
                text,
                tuple(served),
                "Run `kubesim addons enable ingress`.",
                root=RootCause(f"Service {INGRESS_CONTROLLER}", NAME),
            )
            return
        controller = next((pod for pod in selected_pods(past, service) if is_ready(pod.object)), None)
        if controller is None:
            yield Finding("The Ingress controller has no ready Pod.", (service, *served), is_blocked=True)
            return
        for ingress in served:
            for pod, port in self._ingress_targets(ingress):
                connection = _connection(controller, pod, port, TCP)
                if denial := self._denial(EGRESS, connection) or self._denial(INGRESS, connection):
                    text = f"The Ingress controller cannot reach a backend of Ingress {ingress.name}. {denial.text}"
                    yield Finding(text, (denial.objects[0], ingress), root=denial.root)

    def _ingress_targets(self, ingress: Stored) -> Iterator[tuple[Stored, int]]:
        for backend, service in backends(self._past, ingress):
            wanted = field(backend.value, "port.number") or field(backend.value, "port.name")
            for port in field(service.object, "spec.ports") or ():
                if wanted in (port["port"], port.get("name")):
                    yield from self._targets(service, port)

    def _endpoints(self, service: Stored, port: Object) -> list[Endpoint]:
        endpoints = endpoints_of(slices_of(self._past, service.object))
        return [each for each in endpoints.get((port.get("name", ""), port["protocol"]), ()) if each.ready]

    def _targets(self, service: Stored, port: Object) -> list[tuple[Stored, int]]:
        """The Pods and ports that a port of a Service leads to, without further replicas."""
        numbers = {each.pod: each.port for each in self._endpoints(service, port)}
        return [(pod, numbers[pod.name]) for pod in one_of_each([pod for pod in self._pods if pod.name in numbers])]

    def _denial(self, direction: str, connection: ConnectionAttempt) -> Finding | None:
        """Why a connection would be denied, with the policies that isolate the Pod."""
        end = connection.target if direction == INGRESS else connection.source
        cause = describe_denial(self._past, direction, connection)
        if cause is None:
            return None
        policies = (each for each in self._past.living("NetworkPolicy") if each.namespace == end.namespace)
        return Finding(
            cause.text, tuple(each for each in policies if isolates(each.object, direction, end)), root=cause.root
        )

    def _living(self, kind: str) -> Sequence[Stored]:
        return self._past.living_in(kind, self._inspection.namespace)


def _has_address(pod: Stored) -> bool:
    return is_active(pod.object) and bool(field(pod.object, "status.podIP"))


def _is_served(past: History, ingress: Stored) -> bool:
    return any(each.rule.id == "ingress.served" for each in latest_decisions(past, subject_name(ingress)))


def one_of_each(pods: Sequence[Stored]) -> list[Stored]:
    """One Pod for each set of labels in a namespace. Selectors cannot tell the others apart."""
    return list({(pod.namespace, *pod.metadata.labels.items()): pod for pod in pods}.values())


def _possible_clients(past: History) -> Iterator[ConnectionEnd]:
    """The existing Pods, and those that workloads will create."""
    yield from map(_end, one_of_each(past.living("Pod")))
    for workload in (each for kind in WORKLOAD_KINDS for each in past.living(kind)):
        if field(workload.object, "spec.replicas") == 0:
            continue
        template = field(workload.object, "spec.template") or field(workload.object, "spec.jobTemplate.spec.template")
        labels = field(template, "metadata.labels") or {}
        metadata = {"name": workload.name, "namespace": workload.namespace, "labels": labels}
        yield ConnectionEnd(NO_ADDRESS, {**template, "metadata": metadata})


def _end(pod: Stored) -> ConnectionEnd:
    return ConnectionEnd(field(pod.object, "status.podIP") or NO_ADDRESS, pod.object)


def _connection(source: Stored, target: Stored, port: int, protocol: str) -> ConnectionAttempt:
    return ConnectionAttempt(_end(source), _end(target), port, protocol)
