"""Describes Services and their endpoints, Ingresses, NetworkPolicies and addresses."""

from datetime import datetime

from kubesim.api.services import is_endpoint_ready
from kubesim.kubectl.describe.lines import (
    NONE,
    UNSET,
    Context,
    Fields,
    Lines,
    annotation_lines,
    dated_conditions,
    given,
    go_bool,
    head,
    heading,
    host_and_port,
    indented,
    labels,
    labels_and_annotations,
    labels_in_line,
    names,
    section,
    selector,
    typed_reference,
)

SERVICE_NAME = "kubernetes.io/service-name"
ENDPOINTS_SHOWN = 3


def service(obj: Fields, context: Context) -> Lines:
    """A Service, with the endpoints that are ready."""
    spec = obj.spec
    yield from head(obj)
    yield f"Selector:\t{labels_in_line(spec.selector)}"
    yield from given(spec, type="Type", ipFamilyPolicy="IP Family Policy")
    yield f"IP Families:\t{','.join(spec.ipFamilies) or NONE}"
    yield f"IP:\t{spec.clusterIP}"
    yield f"IPs:\t{','.join(spec.clusterIPs) or NONE}"
    yield from given(spec, externalIPs="External IPs", loadBalancerIP="Desired LoadBalancer IP")
    yield from given(spec, externalName="External Name")
    if balancers := obj.status.loadBalancer.ingress:
        texts = (
            f"{each.ip} ({each.ipMode})" if each.ip and "ipMode" in each else str(each.ip or each.hostname)
            for each in balancers
        )
        yield f"LoadBalancer Ingress:\t{', '.join(texts)}"
    for port in spec.ports:
        yield f"Port:\t{port.name or UNSET}\t{port.port}/{port.protocol}"
        yield f"TargetPort:\t{port.targetPort}/{port.protocol}"
        yield from given(port, appProtocol="AppProtocol")
        if port.nodePort:
            yield f"NodePort:\t{port.name or UNSET}\t{port.nodePort}/{port.protocol}"
        yield f"Endpoints:\t{_ready_endpoints(context.related['endpointslices'], str(port.name))}"
    yield f"Session Affinity:\t{spec.sessionAffinity}"
    yield from given(
        spec,
        externalTrafficPolicy="External Traffic Policy",
        internalTrafficPolicy="Internal Traffic Policy",
        healthCheckNodePort="HealthCheck NodePort",
        loadBalancerSourceRanges="LoadBalancer Source Ranges",
        trafficDistribution="Traffic Distribution",
    )


def _ready_endpoints(slices: list[Fields], port_name: str) -> str:
    if not slices:
        return NONE
    ready: list[str] = []
    has_more = False
    for each in slices:
        for port in [port.port for port in each.ports if str(port.name) == port_name] if each.ports else [None]:
            for endpoint in each.endpoints:
                # Also set by an endpoint that is not ready, which prints "+ 0 more...".
                has_more |= len(ready) >= ENDPOINTS_SHOWN
                if is_endpoint_ready(endpoint.plain):
                    address = next(iter(endpoint.addresses), "")
                    ready.append(address if port is None else host_and_port(address, port))
    return ",".join(ready[:ENDPOINTS_SHOWN]) + (f" + {len(ready) - ENDPOINTS_SHOWN} more..." if has_more else "")


def endpoints(obj: Fields, _: Context) -> Lines:
    """Endpoints."""
    yield from head(obj)
    yield "Subsets:"
    for subset in obj.subsets:
        yield f"  Addresses:\t{','.join(each.ip for each in subset.addresses) or NONE}"
        yield f"  NotReadyAddresses:\t{','.join(each.ip for each in subset.notReadyAddresses) or NONE}"
        yield from indented(_ports(subset))
        yield ""


def endpoint_slice(obj: Fields, _: Context) -> Lines:
    """An EndpointSlice."""
    yield from head(obj)
    yield f"AddressType:\t{obj.addressType}"
    yield from _ports(obj) if obj.ports else [f"Ports: {UNSET}"]
    yield "Endpoints:" if obj.endpoints else f"Endpoints: {NONE}"
    for each in obj.endpoints:
        yield f"  - Addresses:\t{', '.join(each.addresses) or NONE}"
        ready = go_bool(each.conditions.ready) if "ready" in each.conditions else UNSET
        yield f"    Conditions:\n      Ready:\t{ready}"
        yield f"    Hostname:\t{each.get('hostname')}"
        if "targetRef" in each:
            yield f"    TargetRef:\t{each.targetRef.kind}/{each.targetRef.name}"
        yield f"    NodeName:\t{each.get('nodeName')}"
        yield f"    Zone:\t{each.get('zone')}"


def _ports(holder: Fields) -> Lines:
    if rows := [f"{port.name or UNSET}\t{port.get('port')}\t{port.protocol}" for port in holder.ports]:
        yield from section("Ports", [*heading("Name", "Port", "Protocol"), *rows])


def ingress(obj: Fields, context: Context) -> Lines:
    """An Ingress, with the endpoints behind each path."""
    spec = obj.spec
    default = _backend(spec.defaultBackend, context) if spec.defaultBackend else "<default>"
    yield f"Name:\t{obj.metadata.name}"
    yield labels("Labels", obj.metadata.labels)
    yield f"Namespace:\t{obj.metadata.namespace}"
    addresses = {str(each.ip or each.hostname) for each in obj.status.loadBalancer.ingress} - {""}
    yield f"Address:\t{','.join(sorted(addresses))}"
    yield f"Ingress Class:\t{spec.get('ingressClassName', NONE)}"
    yield f"Default backend:\t{default}"
    yield from section("TLS", map(_tls, spec.tls))
    yield from section("Rules", heading("Host", "Path", "Backends"))
    rules = [rule for rule in spec.rules if rule.http]
    for rule in rules:
        yield f"  {rule.host or '*'}\t"
        yield from (f"    \t{path.path} \t{_backend(path.backend, context)}" for path in rule.http.paths)
    if not rules:
        yield f"  *\t*\t{default}"
    yield annotation_lines("Annotations", obj.metadata.annotations)


def _tls(of: Fields) -> str:
    return (f"{of.secretName} terminates " if of.secretName else "SNI routes ") + ",".join(of.hosts)


def _backend(backend: Fields, context: Context) -> str:
    if other := backend.resource:
        return f"APIGroup: {other.get('apiGroup', NONE)}, Kind: {other.kind}, Name: {other.name}"
    name = backend.service.name
    wanted = backend.service.port.number or backend.service.port.name
    found = next((each for each in context.related["services"] if each.metadata.name == name), None)
    if context.refused or found is None:
        why = next(iter(context.refused.values()), f'services "{name}" not found')
        return f"{name}:{wanted} (<error: {why}>)"
    port_name = next((str(port.name) for port in reversed([*found.spec.ports]) if wanted in (port.port, port.name)), "")
    slices = [each for each in context.related["endpointslices"] if each.metadata.labels.get(SERVICE_NAME) == name]
    return f"{name}:{wanted} ({_ready_endpoints(slices, port_name)})"


def ingress_class(obj: Fields, _: Context) -> Lines:
    """An IngressClass."""
    yield from head(obj)
    yield f"Controller:\t{obj.spec.controller}"
    yield from typed_reference("Parameters", obj.spec.parameters)


def network_policy(obj: Fields, context: Context) -> Lines:
    """A NetworkPolicy, in sentences."""
    spec = obj.spec
    created = datetime.fromisoformat(obj.metadata.creationTimestamp).astimezone(context.zone)
    yield from names(obj)
    yield f"Created on:\t{created:%Y-%m-%d %H:%M:%S %z %Z}"
    yield from labels_and_annotations(obj)
    everybody = f"{NONE} (Allowing the specific traffic to all pods in this namespace)"
    yield f"Spec:\n  PodSelector:     {selector(spec.podSelector, everybody)}"
    for direction, side, end in (("ingress", "from", "source"), ("egress", "to", "destination")):
        if direction.title() not in spec.policyTypes:
            yield f"  Not affecting {direction} traffic"
            continue
        yield f"  Allowing {direction} traffic:"
        rules = ["\n".join(indented(_rule(rule, side, end), "    ")) for rule in getattr(spec, direction)]
        isolated = f"    {NONE} (Selected pods are isolated for {direction} connectivity)"
        yield "\n    ----------\n".join(rules) or isolated
    yield f"  Policy Types: {', '.join(spec.policyTypes) or NONE}"


def _rule(rule: Fields, side: str, end: str) -> Lines:
    if not rule.ports:
        yield "To Port: <any> (traffic allowed to all ports)"
    for port in rule.ports:
        which = f" Range: {port.port}-{port.endPort}" if port.endPort else f": {port.get('port', '<nil>')}"
        yield f"To Port{which}/{port.protocol}"
    if not (peers := getattr(rule, side)):
        yield f"{side.title()}: <any> (traffic not restricted by {end})"
    for peer in peers:
        yield f"{side.title()}:"
        if "namespaceSelector" in peer:
            yield f"  NamespaceSelector: {selector(peer.namespaceSelector)}"
        if "podSelector" in peer:
            yield f"  PodSelector: {selector(peer.podSelector)}"
        if block := peer.ipBlock:
            yield from ("  IPBlock:", f"    CIDR: {block.cidr}", f"    Except: {', '.join(block.get('except', ()))}")


def service_cidr(obj: Fields, context: Context) -> Lines:
    """A ServiceCIDR, the range from which Services get their IPs."""
    yield from head(obj)
    yield f"CIDRs:\t{', '.join(obj.spec.cidrs)}"
    if obj.status.conditions:
        yield "Status:"
    yield from dated_conditions(obj, context)


def ip_address(obj: Fields, _: Context) -> Lines:
    """An IPAddress and the object that it is allocated to."""
    yield from head(obj)
    parts = ("group", "resource", "namespace", "name")
    yield from section("Parent Reference", (f"{part.title()}:\t{getattr(obj.spec.parentRef, part)}" for part in parts))
