"""The selectors and ports of Services, Ingresses, NetworkPolicies and probes."""

from collections.abc import Iterable, Iterator

from kubesim.api.meta import field
from kubesim.api.selectors import equality_selector, label_selector
from kubesim.api.services import DEFAULT_INGRESS_CLASS, INGRESS_CLASS_ANNOTATION
from kubesim.api.stored import Object, Stored
from kubesim.phrases import join_names
from kubesim.why.facts.observations import selected_pods
from kubesim.why.past.history import History
from kubesim.why.references.names import CONTAINERS
from kubesim.why.references.reference import ALWAYS, Field, Unresolved, cite, fields_at, pod_fields, title
from kubesim.why.references.search import find_unmatched, there_are

SELECTS = "has that selector"


def service_references(past: History, service: Stored) -> Iterator[Unresolved]:
    """Checks a Service's selector and its named targetPorts."""
    spec = service.object.get("spec") or {}
    if spec.get("type") == "ExternalName":
        return
    selector = equality_selector(spec.get("selector"))
    if finding := find_unmatched(past, "Pod", service.namespace, selector, meant=service.name):
        yield Unresolved(cite(finding, service, "spec.selector", SELECTS), ALWAYS)
    yield from named_ports(past, service)


def named_ports(past: History, service: Stored) -> Iterator[Unresolved]:
    """Checks a Service's named targetPorts. A numeric one needs no containerPort."""
    targets = [each for each in fields_at(service.object, "spec.ports[].targetPort") if isinstance(each.value, str)]
    pods = selected_pods(past, service) if targets else []
    ports = [each.value for pod in pods for each in pod_fields(pod, f"{CONTAINERS}.ports[]")]
    for target in targets if pods else ():
        protocols = [each.get("protocol") for each in ports if each.get("name") == target.value]
        if not protocols:
            finding = f"No Pod of {title(service)} has a port named {target.value}; {_list_ports(ports)}."
            yield Unresolved(cite(finding, service, target.path), ALWAYS)
        elif (wanted := target.parent.get("protocol")) not in protocols:
            finding = f"The Pods' port {target.value} is for {protocols[0]}, but the Service's port is for {wanted}."
            yield Unresolved(cite(finding, service, target.path), ALWAYS)


def _list_ports(ports: Iterable[Object]) -> str:
    numbers = ((each.get("containerPort") or each.get("port"), each.get("name")) for each in ports)
    names = list(dict.fromkeys(f"port {number} ({name or 'no name'})" for number, name in numbers))
    return there_are(names) if names else "no ports are declared"


def probe_references(_: History, pod: Stored) -> Iterator[Unresolved]:
    """Checks the named ports of a Pod's probes."""
    for container in pod_fields(pod, CONTAINERS):
        ports = container.value.get("ports") or ()
        pattern = "startupProbe|readinessProbe|livenessProbe.httpGet|tcpSocket.port"
        for port in fields_at(container.value, pattern, f"{container.path}."):
            is_name = isinstance(port.value, str) and not port.value.isdigit()
            if is_name and all(each.get("name") != port.value for each in ports):
                finding = f"Container {container.value['name']} has no port named {port.value}; {_list_ports(ports)}."
                yield Unresolved(cite(finding, pod, port.path), ("kubelet.container.probe-error",))


def backends(past: History, ingress: Stored) -> Iterator[tuple[Field, Stored]]:
    """Yields the backends of an Ingress whose Service exists, with that Service."""
    for pattern in ("spec.rules[].http.paths[].backend.service", "spec.defaultBackend.service"):
        for backend in fields_at(ingress.object, pattern):
            if service := past.get("Service", f"{ingress.namespace}/{backend.value.get('name')}"):
                yield backend, service


def ingress_references(past: History, ingress: Stored) -> Iterator[Unresolved]:
    """Checks that an Ingress without a class has a default class, and that its Services have its ports."""
    has_class = (
        field(ingress.object, "spec.ingressClassName") or INGRESS_CLASS_ANNOTATION in ingress.metadata.annotations
    )
    if not has_class and past.knows("IngressClass", ""):
        classes = past.living("IngressClass")
        if all(each.metadata.annotations.get(DEFAULT_INGRESS_CLASS) != "true" for each in classes):
            existing = there_are([each.name for each in classes]) if classes else "there is no IngressClass at all"
            text = f"{title(ingress)} sets no spec.ingressClassName, and no IngressClass is the default; {existing}."
            # Some controllers also serve an Ingress without a class.
            yield Unresolved(text, () if field(ingress.object, "status.loadBalancer.ingress") else ALWAYS)
    for backend, service in backends(past, ingress):
        ports = field(service.object, "spec.ports") or ()
        for port in fields_at(backend.value, "port.number|name", f"{backend.path}."):
            is_found = any(port.value in (each.get("port"), each.get("name")) for each in ports)
            if not is_found and field(service.object, "spec.type") != "ExternalName":
                finding = f"{title(service)} has no port {port.value}; {_list_ports(ports)}."
                is_target_port = any(each.get("targetPort") == port.value for each in ports)
                if is_target_port:
                    finding += f" {port.value} is a targetPort, which only some Ingress controllers accept."
                is_served = is_target_port and field(ingress.object, "status.loadBalancer.ingress")
                yield Unresolved(
                    cite(finding, ingress, port.path), () if is_served else ALWAYS, f"Service {service.key}"
                )


def selector_references(past: History, stored: Stored) -> Iterator[Unresolved]:
    """Checks the selector with which a NetworkPolicy or a PDB selects its Pods."""
    for selector in fields_at(stored.object, "spec.podSelector|selector"):
        if finding := find_unmatched(past, "Pod", stored.namespace, label_selector(selector.value)):
            yield Unresolved(cite(finding, stored, selector.path, SELECTS), ALWAYS)


def peer_references(past: History, policy: Stored) -> Iterator[Unresolved]:
    """Checks the selectors of a NetworkPolicy's peers."""
    for peer in fields_at(policy.object, "spec.ingress|egress[].from|to[]"):
        pods = label_selector(peer.value.get("podSelector"))
        namespaces = label_selector(peer.value.get("namespaceSelector"))
        path = f"{peer.path}.podSelector"
        if namespaces.nothing:
            if finding := find_unmatched(past, "Pod", policy.namespace, pods):
                scope = f"Without a namespaceSelector in the same entry, it looks only in namespace {policy.namespace}."
                yield Unresolved(f"{cite(finding, policy, path, SELECTS)} {scope}", ALWAYS)
        elif finding := find_unmatched(past, "Namespace", "", namespaces):
            yield Unresolved(cite(finding, policy, f"{peer.path}.namespaceSelector", SELECTS), ALWAYS)
        elif past.knows("Namespace", ""):
            names = [each.name for each in past.living("Namespace") if namespaces.matches(each.metadata.labels)]
            findings = [find_unmatched(past, "Pod", name, pods) for name in ([""] if namespaces.empty else names)]
            if findings and all(findings):
                selected = "all namespaces" if namespaces.empty else f"only {join_names(names)}"
                scope = f"The namespaceSelector in the same entry selects {selected}."
                yield Unresolved(f"{cite(findings[0], policy, path, SELECTS)} {scope}", ALWAYS)
