"""The hops before a Service: DNS, the rules of an ingress controller, a load balancer and node ports."""

from kubesim.api.meta import field
from kubesim.api.services import balancer_addresses
from kubesim.presentation.figures.cluster_state import ClusterState, kind_of
from kubesim.presentation.figures.request_path.request_log import DNS_SERVICE, OUTSIDE
from kubesim.presentation.figures.request_path.subject import (
    Subject,
    backend_of,
    endpoints_of,
    first_with,
    is_controller,
    is_selected,
    routes,
    used_port,
)
from kubesim.presentation.figures.request_path.trails import rule_key, uses_ingress
from kubesim.presentation.figures.request_path.views import Dns, Entrance, Entry
from kubesim.presentation.picture.entries import short
from kubesim.sim import Effect

ENTRANCES_MAX = 3
DNS_PODS_MAX = 2


def dns_of(cluster: ClusterState, subject: Subject) -> Dns | None:
    """Returns the DNS if a request has used it. Among an author's objects, it appears only if a request ends there."""
    lookups = [each.latest.path for each in subject.flows if each.latest.path.uses_dns]
    is_named = DNS_SERVICE in subject.named or "dns" in (*subject.focus.shown, subject.focus.mark)
    is_used = any(not (each.port and subject.is_chosen) for each in lookups)
    if OUTSIDE in subject.clients or not (is_named or is_used):
        return None
    if lookups:
        latest = [*lookups, *(each.path for each in subject.requests if each.path.uses_dns)][-1]
        name = latest.host
        address = latest.address
    else:
        service = next(iter(subject.services), "")
        name = short(service)
        address = _address_of(cluster, service)
    workload = next((key for key in cluster.of_kind("Deployment") if is_selected(cluster, DNS_SERVICE, key)), "")
    if not workload:
        return Dns(name, address)
    endpoints = endpoints_of(cluster, DNS_SERVICE)
    pods = sorted(filter(cluster.get, endpoints), key=lambda key: not endpoints[key])[:DNS_PODS_MAX]
    return Dns(name, address, DNS_SERVICE, workload, list(map(cluster.pod_view, pods)))


def _address_of(cluster: ClusterState, service: str) -> str:
    """The name of a headless Service resolves to its ready Pods."""
    spec = field(cluster.get(service) or {}, "spec") or {}
    if spec.get("clusterIP") != "None":
        return str(spec.get("externalName") or spec.get("clusterIP", ""))
    pods = (cluster.get(key) for key, is_ready in endpoints_of(cluster, service).items() if is_ready)
    return next((str(field(pod, "status.podIP") or "") for pod in pods if pod), "")


def entry_of(cluster: ClusterState, subject: Subject) -> Entry | None:
    """Returns the way into the cluster that the stop names or its requests have taken."""
    latest = [each.latest for each in subject.flows]
    is_named = any(kind_of(key) == "Ingress" or is_controller(cluster, key) for key in subject.named)
    if is_named or any(uses_ingress(each.path) for each in latest):
        return _ingress(cluster, subject)
    if OUTSIDE in subject.clients or any(each.node for each in latest):
        return _node_ports(cluster, subject)
    return None


def _ingress(cluster: ClusterState, subject: Subject) -> Entry:
    rules: dict[str, Entrance] = {}
    first_keys: dict[tuple[str, bool, bool], str] = {}  # Of rules that match the same requests, the first applies.
    for route in routes(cluster, list(cluster.all("Ingress"))):
        ingress = f"Ingress {route.ingress}"
        key = rule_key(route.rule, backend_of(route))
        if any(each.rule.effect is Effect.REFUSES for each in cluster.decisions(ingress)):
            rules.setdefault(key, Entrance(key, ingress, "ignored: class", route.rule))
        elif first_keys.setdefault((route.rule, route.exact, route.is_string_prefix), key) != key:
            rules.setdefault(key, Entrance(key, ingress, "overridden", route.rule))
        else:
            rules[key] = Entrance(key, ingress, route.host or short(ingress), route.path or "/", backend_of(route))
    taken = [rule_key(each.path.rule, each.service) for each in subject.requests if each.path.ingress]
    relevant = [key for key, rule in rules.items() if rule.service in subject.services]
    shown = first_with(list(rules), [*taken, *relevant], ENTRANCES_MAX)
    controller = next((cluster.pod_view(key) for key in cluster.all("Pod") if is_controller(cluster, key)), None)
    return Entry("ingress", [rules[key] for key in shown], len(rules) - len(shown), controller)


def _node_ports(cluster: ClusterState, subject: Subject) -> Entry | None:
    entered = [each.latest for each in subject.flows if each.latest.node]
    key = next(filter(None, [*(each.service for each in reversed(entered)), *subject.services]), "")
    service = cluster.get(key) or {}
    ports = [each["nodePort"] for each in field(service, "spec.ports") or () if each.get("nodePort")]
    if not ports and not entered:
        return None
    used = ((used_port(cluster, each) or {}).get("nodePort") for each in entered)
    port = next((each for each in used if each in ports), ports[0] if ports else 0)
    forwards = port and (entered or not subject.focus.is_asking)
    nodes = cluster.node_keys()
    port_label = f":{port}" if port else "no node port"
    entrances = [
        Entrance(node, node, short(node), port_label, key if forwards else "")
        for node in first_with(nodes, [each.node for each in subject.requests], ENTRANCES_MAX)
    ]
    has_balancer = field(service, "spec.type") == "LoadBalancer" and OUTSIDE in subject.clients
    balancer = next(iter(balancer_addresses(service)), "<pending>") if has_balancer else ""
    return Entry("nodes", entrances, len(nodes) - len(entrances), balancer=balancer)
