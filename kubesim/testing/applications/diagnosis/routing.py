"""Finds requests that go to the wrong place although all Pods are Ready: the ports of Services, and Ingress backends.

A mistake that is certain is a `Mistake`, which becomes a finding. One that is only likely is a warning.
"""

from collections.abc import Iterator, Mapping
from itertools import combinations, islice

from kubesim.api.image_names import repository_of
from kubesim.api.meta import field
from kubesim.api.resources import SERVICES
from kubesim.api.services import selects
from kubesim.api.stored import Object, Stored
from kubesim.cluster import SimCluster
from kubesim.phrases import join_names
from kubesim.testing.applications.diagnosis.fixes import pod_field
from kubesim.testing.applications.installing.helm_hooks import phases_of
from kubesim.testing.applications.installing.upgrade_plan import UpgradePlan
from kubesim.testing.applications.model.findings import FindingKind, Fix, Mistake, Risk, WarningKind
from kubesim.testing.applications.model.ports import PodPorts, client_ports, probed_ports
from kubesim.testing.applications.model.workloads import BATCH_RESOURCES, Workload, current, labels_of

TARGET_PORT = "spec.ports[].targetPort"
USE_DECLARED_PORT = "Use a port that the containers declare. If the program listens on this one too, declare it."
NARROW_SELECTOR = "Add a label that only the intended Pods have."


class ServiceRouting:
    """The ports of a Service, compared with those of the Pods that it selects among `templates`."""

    def __init__(self, cluster: SimCluster, service: Stored, templates: Mapping[Workload, Object]) -> None:
        self._service = service
        self._subject = f"Service {service.key}"
        self._ports = client_ports(service)
        self._selected = {
            owner: PodPorts(cluster, owner.namespace, template)
            for owner, template in templates.items()
            if selects(service.object, owner.namespace, labels_of(template))
            if not _ends_before(current(cluster, owner), service.object)
        }
        self._workloads = {owner: pod for owner, pod in self._selected.items() if owner.kind not in BATCH_RESOURCES}

    def strangers(self) -> list[Workload]:
        """The selected workloads that answer on none of the ports that the others serve."""
        served = [port for port in self._ports if self._servers(port)]
        return [
            owner for owner in self._workloads if served and not any(self._may_answer(owner, port) for port in served)
        ]

    def mistakes(self) -> Iterator[Mistake]:
        """The ports without an endpoint that answers, and the selected Pods that refuse connections."""
        dead = [port for port in self._ports if self._is_dead(port)]
        for port in dead:
            yield self._dead_port(port, is_only=len(dead) == len(self._ports))
        for owner in self._selected:
            refused = (port for port in self._ports if self._servers(port) and self._refuses(owner, port))
            if port := next(refused, {}):
                yield self._stranger(owner, port)
        for owner in self._workloads:
            yield from islice(self._probes_of_service_port(owner), 1)

    def warnings(self) -> Iterator[Risk]:
        """The likely mistakes."""
        pods = self._workloads.values()
        for port in self._ports:
            if pods and not self._is_dead(port) and all(pod.is_doubtful(port) for pod in pods):
                summary = f"{self._subject} targets port {_target(port)}, but its Pods declare {self._declared()}"
                fix = Fix(self._subject, TARGET_PORT, USE_DECLARED_PORT)
                yield Risk(WarningKind.UNDECLARED_PORT, self._subject, summary, fix)
            backends = self._servers(port)
            if isinstance(port["targetPort"], int):
                backends |= {owner: twin for owner in self._workloads if (twin := self._twin(owner, port))}
            if any(_have_different_roles(*pair) for pair in combinations(backends.values(), 2)):
                owners = join_names([each.subject for each in backends])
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

    def _may_answer(self, owner: Workload, port: Object) -> bool:
        if isinstance(port["targetPort"], str):
            return bool(self._selected[owner].servers(port))
        return not self._refuses(owner, port)

    def _refuses(self, owner: Workload, port: Object) -> bool:
        """Whether the Pods are endpoints for a port that others serve, but do not listen on it."""
        pod = self._selected[owner]
        if isinstance(port["targetPort"], str) and not pod.servers(port):
            return False  # A Pod without that name is no endpoint.
        if owner.kind in BATCH_RESOURCES:  # A Job is no server, even if it has copied the ports.
            return not any("readinessProbe" in each for each in pod.containers)
        lacks_port = all(pod.differs_from(self._selected[server], port) for server in self._servers(port))
        return lacks_port and not self._twin(owner, port)

    def _twin(self, owner: Workload, port: Object) -> Object | None:
        """The container that does not declare the port, but runs the same program as its server, as a canary does."""
        pod = self._selected[owner]
        if pod.servers(port) or pod.is_closed(port):
            return None
        programs = [_program(container) for container in self._servers(port).values()]
        return next((container for container in pod.containers if _program(container) in programs), None)

    def _dead_port(self, port: Object, *, is_only: bool) -> Mistake:
        owners = join_names([each.subject for each in self._workloads])
        return Mistake(
            FindingKind.NOT_STARTED if is_only else FindingKind.PARTIAL_OUTAGE,
            self._subject,
            f"{self._subject} has no endpoint that answers on port {port['port']}",
            f"Its targetPort is {_target(port)}, but the Pods of {owners} declare {self._declared()}.",
            Fix(self._subject, TARGET_PORT, f"Correct it for port {port['port']}. {USE_DECLARED_PORT}"),
            self._port_check(port),
        )

    def _stranger(self, owner: Workload, port: Object) -> Mistake:
        servers = join_names([each.subject for each in self._servers(port)])
        when = "While they run, they" if owner.kind in BATCH_RESOURCES else "They"
        path = pod_field(owner, "").removesuffix("spec.")
        labels = {"get": f"{owner.kind.lower()}/{owner.name}", "field": f"{path}metadata.labels"}
        return Mistake(
            FindingKind.PARTIAL_OUTAGE,
            self._subject,
            f"{self._subject} also sends requests to {owner.subject}, which does not serve port {_target(port)}",
            f"The selector matches these Pods as well as those of {servers}. {when} get their share of the "
            f"connections to port {port['port']}, and refuse them.",
            Fix(self._subject, "spec.selector", f"Add a label that the Pods of {owner.subject} do not have."),
            self._check({"spec.selector": {"partOf": labels}}),
        )

    def _probes_of_service_port(self, owner: Workload) -> Iterator[Mistake]:
        """The kubelet connects to the Pod directly, so the port of the Service is wrong if it maps to another one."""
        pod = self._workloads[owner]
        targets = [port["targetPort"] for port in self._ports]
        for port in self._ports:
            number = port["port"]
            if number in (*targets, *(each.number for each in pod.declared)):
                continue
            for container in pod.servers(port):
                probe = next((name for name, probed in probed_ports(container).items() if probed == number), "")
                if probe and not pod.mentions(number):
                    yield Mistake(
                        FindingKind.NOT_STARTED,
                        owner.subject,
                        f"The {probe} of {owner.subject} uses port {number}, which its Pods do not have",
                        f"{number} is the port of {self._subject}, and its targetPort is {_target(port)}. The kubelet "
                        "sends probes to the Pod, not to the Service.",
                        Fix(owner.subject, pod_field(owner, f"containers[].{probe}"), USE_DECLARED_PORT),
                        self._port_check(port),
                    )

    def _port_check(self, port: Object) -> Object:
        return self._check({"spec.ports": {"some": {"port": port["port"], "targetPort": port["targetPort"]}}})

    def _declared(self) -> str:
        ports = dict.fromkeys(port for pod in self._workloads.values() for port in pod.declared)
        names = [_describe(port.number, port.protocol) + f" ({port.name})" * bool(port.name) for port in ports]
        return f"only {join_names(names)}" if names else "no port"

    def _check(self, where: Object) -> Object:
        return {"get": f"service/{self._service.name}", "namespace": self._service.namespace, "where": where}


def ingress_mistakes(cluster: SimCluster, ingress: Stored) -> Iterator[Mistake | Risk]:
    """The backends that do not exist. A missing Service is only a warning, because another release may have it."""
    subject = f"Ingress {ingress.key}"
    for _, path, backend in _backends(ingress.object["spec"]):
        name = backend["name"]
        port = backend["port"].get("name") or backend["port"]["number"]
        if port == "use-annotation":  # An action of the AWS Load Balancer Controller.
            continue
        service = cluster.get(SERVICES, f"{ingress.namespace}/{name}")
        if service is None:
            fix = Fix(subject, f"{path}.service.name", "Use the name of a Service in the same namespace.")
            yield Risk(WarningKind.MISSING_TARGET, subject, _missing_service(subject, name), fix)
            continue
        spec = service.object["spec"]
        ports = spec.get("ports", ())
        # ingress-nginx also accepts a targetPort.
        known = [each.get(key) for each in ports for key in ("name", "port", "targetPort")]
        if ports and port not in known and spec["type"] != "ExternalName":
            key = "port" if isinstance(port, int) else "name"
            where = {"spec.ports": {"every": {key: {"not": port}}}}
            yield Mistake(
                FindingKind.PARTIAL_OUTAGE,
                subject,
                f"{subject} routes to port {port}, which Service {service.key} does not have",
                f"The Service has only {join_names([_name_and_number(each) for each in ports])}.",
                Fix(subject, f"{path}.service.port", f"Use the name or the number of a port of Service {name}."),
                {"get": f"service/{name}", "namespace": service.namespace, "where": where},
            )


def lost_backends(cluster: SimCluster, plan: UpgradePlan) -> Iterator[Mistake]:
    """The routes of Ingresses that led to a Service of the previous release, and have none in the upgraded cluster."""
    for subject, ingress in plan.new.items():
        if ingress["kind"] != "Ingress" or subject not in plan.old:
            continue
        namespace = ingress["metadata"]["namespace"]
        before = {route: backend["name"] for route, _, backend in _backends(plan.old[subject]["spec"])}
        for route, path, backend in _backends(ingress["spec"]):
            name = backend["name"]
            previous = f"Service {namespace}/{before.get(route)}"
            # An operator names the Services that it creates after its custom resource.
            is_elsewhere = backend["port"].get("name") == "use-annotation" or name.startswith(plan.operated)
            if previous not in plan.old or is_elsewhere or cluster.get(SERVICES, f"{namespace}/{name}") is not None:
                continue
            result = f"Neither release has Service {name}"
            advice = f"Use a Service of this release. If your cluster has Service {name}, pass it in another file."
            if f"Service {namespace}/{name}" in plan.old:
                result = f"The upgrade deletes Service {name}"
            yield Mistake(
                FindingKind.PARTIAL_OUTAGE,
                subject,
                _missing_service(subject, name),
                f"In the previous release, {route} led to {previous}. {result}, so these requests fail.",
                Fix(subject, f"{path}.service.name", advice),
            )


def _ends_before(owner: Object, service: Object) -> bool:
    """Whether Helm creates the Service only after this Job has finished."""
    return owner["kind"] == "Job" and phases_of(owner) == ("pre-install",) and not phases_of(service)


def _missing_service(ingress: str, name: str) -> str:
    return f"{ingress} routes to Service {name}, which is not in the manifests"


def _backends(spec: Object) -> Iterator[tuple[str, str, Object]]:
    """The route, the field and the Service of each backend."""
    if service := field(spec, "defaultBackend.service"):
        yield "the default backend", "spec.defaultBackend", service
    for rule in spec.get("rules") or ():
        for path in field(rule, "http.paths") or ():
            if service := path["backend"].get("service"):
                route = f"the route {rule.get('host') or '*'}{path.get('path') or '/'}"
                yield route, "spec.rules[].http.paths[].backend", service


def _program(container: Object) -> tuple[object, ...]:
    return repository_of(container["image"]), container.get("command"), container.get("args")


def _have_different_roles(one: Object, other: Object) -> bool:
    """Two versions of a program may differ in their images or in their settings, but are probed alike."""
    differing = {name for name in ("name", "command", "args", "env") if one.get(name) != other.get(name)}
    is_other_image = repository_of(one["image"]) != repository_of(other["image"])
    if ("readinessProbe" in one) != ("readinessProbe" in other):
        return is_other_image or bool(differing - {"name"})
    return "name" in differing and (is_other_image or "command" in differing)


def _target(port: Object) -> str:
    return _describe(port["targetPort"], port["protocol"])


def _describe(port: int | str, protocol: str) -> str:
    return str(port) if protocol == "TCP" else f"{port}/{protocol}"


def _name_and_number(port: Object) -> str:
    return f"port {port['port']} ({port['name']})" if port.get("name") else f"port {port['port']}"
