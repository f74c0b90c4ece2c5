"""Finds requests that go to the wrong place although all Pods are Ready: the ports of Services, and Ingress backends.

A mistake that is certain is a `Misrouting`, which becomes a finding. One that is only likely is a warning.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

import msgspec

from kubesim.api.image_names import repository_of
from kubesim.api.meta import field
from kubesim.api.resources import SERVICES
from kubesim.api.stored import Object, Stored
from kubesim.availability.findings import FindingKind, Fix, Risk, WarningKind
from kubesim.availability.ports import PodPorts, client_ports
from kubesim.availability.workloads import BATCH_RESOURCES, Workload, labels_of
from kubesim.cluster import SimCluster
from kubesim.history.decision_text import format_list

TARGET_PORT = "spec.ports[].targetPort"
USE_DECLARED_PORT = "Use a port that the containers declare. If the program listens on this one too, declare it."
NARROW_SELECTOR = "Add a label that only the intended Pods have."
TEMPLATE_PATHS = {"Pod": "", "CronJob": "spec.jobTemplate.spec.template."}


class Misrouting(msgspec.Struct, frozen=True):
    """A mistake of a Service or an Ingress. `check` is the scenario's check that confirms it."""

    kind: FindingKind
    subject: str
    summary: str
    cause: str
    fix: Fix
    check: Object


class ServiceRouting:
    """The ports of a Service, compared with those of the Pods that it selects among `templates`."""

    def __init__(self, cluster: SimCluster, service: Stored, templates: Mapping[Workload, Object]) -> None:
        self._service = service
        self._subject = f"Service {service.key}"
        self._ports = client_ports(service)
        selector = service.object["spec"]["selector"].items()
        self._selected = {
            owner: PodPorts(cluster, owner.namespace, template)
            for owner, template in templates.items()
            if owner.namespace == service.namespace and selector <= labels_of(template).items()
        }
        self._workloads = {owner: pod for owner, pod in self._selected.items() if owner.kind not in BATCH_RESOURCES}

    def strangers(self) -> list[Workload]:
        """The selected workloads that have none of the Service's ports, while others do."""
        without = [owner for owner, pod in self._workloads.items() if all(map(pod.lacks, self._ports))]
        served = [port for port in self._ports if self._servers(port)]
        return [owner for owner in without if served and not any(self._is_twin(owner, port) for port in served)]

    def mistakes(self) -> Iterator[Misrouting]:
        """The ports without an endpoint that answers, and the selected Pods that refuse connections."""
        dead = [port for port in self._ports if self._is_dead(port)]
        for port in dead:
            yield self._dead_port(port, is_only=len(dead) == len(self._ports))
        for owner in self._selected:
            refused = (port for port in self._refused_ports(owner) if not self._is_twin(owner, port))
            if port := next(refused, None):
                yield self._stranger(owner, port)

    def warnings(self) -> Iterator[Risk]:
        """The likely mistakes."""
        for port in self._ports:
            servers = self._servers(port)
            pods = self._workloads.values()
            if pods and not self._is_dead(port) and all(pod.is_doubtful(port) for pod in pods):
                summary = f"{self._subject} targets port {_target(port)}, but its Pods declare {self._declared()}"
                fix = Fix(self._subject, TARGET_PORT, USE_DECLARED_PORT)
                yield Risk(WarningKind.UNDECLARED_PORT, self._subject, summary, fix)
            images = {repository_of(container["image"]) for container in servers.values()}
            commands = {tuple(container.get("command", ())) for container in servers.values()}
            names = {container["name"] for container in servers.values()}
            if len(names) > 1 and max(len(images), len(commands)) > 1:
                owners = format_list([each.subject for each in servers])
                summary = f"{self._subject} balances port {port['port']} across different programs: {owners}"
                fix = Fix(self._subject, "spec.selector", NARROW_SELECTOR)
                yield Risk(WarningKind.MIXED_BACKENDS, self._subject, summary, fix)

    def _servers(self, port: Object) -> dict[Workload, Object]:
        """The container of each workload that declares or probes the port's target."""
        return {owner: found[0] for owner, pod in self._workloads.items() if (found := pod.servers(port))}

    def _is_dead(self, port: Object) -> bool:
        pods = self._workloads.values()
        if isinstance(port["targetPort"], str):
            return bool(pods) and all(pod.lacks(port) for pod in pods)
        return all(pod.lacks(port) for pod in pods) and any(pod.is_closed(port) for pod in pods)

    def _refused_ports(self, owner: Workload) -> list[Object]:
        """A named port is never refused: a Pod without that name is no endpoint for it."""
        pod = self._selected[owner]
        if owner.kind in BATCH_RESOURCES and any("readinessProbe" in each for each in pod.containers):
            return []  # Its Pods may never become Ready.
        numeric = (port for port in self._ports if isinstance(port["targetPort"], int))
        return [port for port in numeric if self._servers(port) and pod.lacks(port)]

    def _is_twin(self, owner: Workload, port: Object) -> bool:
        """Whether a workload runs the same program as one that has the port, as a canary does."""
        if owner.kind in BATCH_RESOURCES:
            return False
        programs = [_program(container) for container in self._servers(port).values()]
        pod = self._selected[owner]
        return not pod.is_closed(port) and any(_program(container) in programs for container in pod.containers)

    def _dead_port(self, port: Object, *, is_only: bool) -> Misrouting:
        owners = format_list([each.subject for each in self._workloads])
        return Misrouting(
            FindingKind.NOT_STARTED if is_only else FindingKind.PARTIAL_OUTAGE,
            self._subject,
            f"{self._subject} has no endpoint that answers on port {port['port']}",
            f"Its targetPort is {_target(port)}, but the Pods of {owners} declare {self._declared()}.",
            Fix(self._subject, TARGET_PORT, f"For port {port['port']}: {USE_DECLARED_PORT}"),
            self._check({"spec.ports": {"some": {"port": port["port"], "targetPort": port["targetPort"]}}}),
        )

    def _stranger(self, owner: Workload, port: Object) -> Misrouting:
        servers = format_list([each.subject for each in self._servers(port)])
        when = "While they run, they" if owner.kind in BATCH_RESOURCES else "They"
        path = TEMPLATE_PATHS.get(owner.kind, "spec.template.")
        labels = {"get": f"{owner.kind.lower()}/{owner.name}", "field": f"{path}metadata.labels"}
        return Misrouting(
            FindingKind.PARTIAL_OUTAGE,
            self._subject,
            f"{self._subject} also sends requests to {owner.subject}, which has no port {_target(port)}",
            f"The selector matches these Pods as well as those of {servers}. {when} get their share of the "
            f"connections to port {port['port']}, and refuse them.",
            Fix(self._subject, "spec.selector", f"Add a label that the Pods of {owner.subject} do not have."),
            self._check({"spec.selector": {"partOf": labels}}),
        )

    def _declared(self) -> str:
        ports = dict.fromkeys(port for pod in self._workloads.values() for port in pod.declared)
        names = [_describe(port.number, port.protocol) + f" ({port.name})" * bool(port.name) for port in ports]
        return f"only {format_list(names)}" if names else "no port"

    def _check(self, where: Object) -> Object:
        return {"get": f"service/{self._service.name}", "namespace": self._service.namespace, "where": where}


def ingress_mistakes(cluster: SimCluster, ingress: Stored) -> Iterator[Misrouting | Risk]:
    """The backends that do not exist. A missing Service is only a warning, because another release may have it."""
    subject = f"Ingress {ingress.key}"
    for path, backend in _backends(ingress.object["spec"]):
        name = backend["name"]
        port = backend["port"].get("name") or backend["port"]["number"]
        if port == "use-annotation":  # An action of the AWS Load Balancer Controller.
            continue
        service = cluster.get(SERVICES, f"{ingress.namespace}/{name}")
        if service is None:
            fix = Fix(subject, f"{path}.service.name", "Use the name of a Service in the same namespace.")
            summary = f"{subject} routes to Service {name}, which is not in the manifests"
            yield Risk(WarningKind.MISSING_TARGET, subject, summary, fix)
            continue
        spec = service.object["spec"]
        ports = spec.get("ports", ())
        # ingress-nginx also accepts a targetPort.
        known = [each.get(key) for each in ports for key in ("name", "port", "targetPort")]
        if ports and port not in known and spec["type"] != "ExternalName":
            key = "port" if isinstance(port, int) else "name"
            where = {"spec.ports": {"every": {key: {"not": port}}}}
            yield Misrouting(
                FindingKind.PARTIAL_OUTAGE,
                subject,
                f"{subject} routes to port {port} of Service {service.key}, which does not exist",
                f"The Service has only {format_list([_name_and_number(each) for each in ports])}.",
                Fix(subject, f"{path}.service.port", f"Use the name or the number of a port of Service {name}."),
                {"get": f"service/{name}", "namespace": service.namespace, "where": where},
            )


def _backends(spec: Object) -> Iterator[tuple[str, Object]]:
    if service := field(spec, "defaultBackend.service"):
        yield "spec.defaultBackend", service
    for rule in spec.get("rules", ()):
        for path in field(rule, "http.paths") or ():
            if service := path["backend"].get("service"):
                yield "spec.rules[].http.paths[].backend", service


def _program(container: Object) -> tuple[object, ...]:
    return repository_of(container["image"]), container.get("command"), container.get("args")


def _target(port: Object) -> str:
    return _describe(port["targetPort"], port["protocol"])


def _describe(port: int | str, protocol: str) -> str:
    return str(port) if protocol == "TCP" else f"{port}/{protocol}"


def _name_and_number(port: Object) -> str:
    return f"port {port['port']} ({port['name']})" if port.get("name") else f"port {port['port']}"
