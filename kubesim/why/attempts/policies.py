"""Explains a connection that NetworkPolicies dropped, by comparing it with each of their rules."""

from collections.abc import Callable, Iterator, Mapping
from functools import partial

from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object
from kubesim.api.traffic import AT_INGRESS_POLICY, TCP
from kubesim.phrases import join_names
from kubesim.proxy.dns_query import DNS_PORT
from kubesim.proxy.names_fallback import BUILT_IN_SERVER
from kubesim.proxy.network_policy import (
    EGRESS,
    INGRESS,
    ConnectionAttempt,
    ConnectionEnd,
    denial_reason,
    is_peer,
    is_port_allowed,
    isolates,
)
from kubesim.why.attempts.case import Case, Cause, named, pod_at, target_pod
from kubesim.why.facts.state import labels_of
from kubesim.why.past.history import History
from kubesim.why.root_cause import RootCause

RULES_MAX = 3

NamespaceLabels = Callable[[str], Mapping[str, str]]


def connection_of(past: History, case: Case) -> tuple[str, ConnectionAttempt]:
    """The direction in which a connection was denied, and its two ends with their current labels."""
    failure = case.attempt.failure
    pods = (pod_at(past, failure.source, case.revision), target_pod(past, case))
    source, target = (None if pod is None else (past.get("Pod", pod.key) or pod).object for pod in pods)
    is_built_in_dns = not case.attempt.port and failure.address == BUILT_IN_SERVER.address
    destination = BUILT_IN_SERVER if is_built_in_dns else ConnectionEnd(failure.address, target)
    direction = INGRESS if failure.hop == AT_INGRESS_POLICY else EGRESS
    return direction, ConnectionAttempt(
        ConnectionEnd(failure.source, source), destination, failure.port, failure.protocol
    )


def isolating_policies(past: History, direction: str, connection: ConnectionAttempt) -> list[Object]:
    """The policies that select the Pod at which the connection was checked."""
    own = connection.target if direction == INGRESS else connection.source
    policies = (each.object for each in past.living("NetworkPolicy") if each.namespace == own.namespace)
    return [each for each in policies if isolates(each, direction, own)]


def denied_connection(past: History, case: Case) -> Cause:
    """Explains a recorded denial, which persists if the current policies deny the same connection."""
    direction, connection = connection_of(past, case)
    cause = describe_denial(past, direction, connection)
    if cause is None:
        return Cause(f"A NetworkPolicy denied it: {case.attempt.failure.reason}.", persists=False)
    policies = isolating_policies(past, direction, connection)
    rules = (rule for each in policies for rule in each["spec"].get(direction.lower()) or ())
    is_port_open = any(is_port_allowed(rule, connection) for rule in rules)
    translations = _translations(case, direction, connection, is_port_open=is_port_open)
    return cause._replace(details=(*cause.details, *translations))


def describe_denial(past: History, direction: str, connection: ConnectionAttempt) -> Cause | None:
    """Names the policies, and what each of their rules requires that the connection lacks; None if it is allowed."""
    policies = isolating_policies(past, direction, connection)
    namespace_labels = partial(labels_of_namespace, past)
    if not denial_reason(direction, connection, policies, namespace_labels):
        return None
    own, other = _own_and_other(direction, connection)
    names = join_names([each["metadata"]["name"] for each in policies])
    subject = f"NetworkPolicy {names} selects" if len(policies) == 1 else f"NetworkPolicies {names} select"
    port = f"{connection.protocol} port {connection.port}"
    traffic = (
        f"from {_describe_end(other)} to {port}" if direction == INGRESS else f"to {port} of {_describe_end(other)}"
    )
    if direction == EGRESS and connection.port == DNS_PORT:
        traffic = f"DNS queries ({port})"
    text = f"{subject} {_describe_end(own)}, and no {direction.lower()} rule allows {_traffic(traffic)}."
    rules = [(each, rule) for each in policies for rule in each["spec"].get(direction.lower()) or ()]
    rules.sort(key=lambda pair: not is_port_allowed(pair[1], connection))
    details = [_mismatch(*pair, direction, connection, namespace_labels) for pair in rules[:RULES_MAX]]
    if len(details) == 1 and connection.port != DNS_PORT:
        text += f" {details.pop()}"
    remedy = f"If that traffic is intended, allow it in an {direction.lower()} rule."
    return Cause(text, remedy, tuple(details), root=denial_root(policies, direction))


def denial_root(policies: list[Object], direction: str) -> RootCause:
    """Of the policies that isolate a Pod, the one that lacks a rule. One without any is meant to deny everything."""
    policy = min(policies, key=lambda each: not each["spec"].get(direction.lower()))
    return RootCause("NetworkPolicy {namespace}/{name}".format_map(policy["metadata"]), f"spec.{direction.lower()}")


def allowed_connection(past: History, source: str, address: str, port: int) -> Iterator[str]:
    """Says why the policies at each end let a TCP connection pass, if that end's namespace has any."""
    pods = (pod_at(past, source, 0), pod_at(past, address, 0))
    ends = [
        ConnectionEnd(ip, None if pod is None else pod.object) for ip, pod in zip((source, address), pods, strict=True)
    ]
    connection = ConnectionAttempt(ends[0], ends[1], port, TCP)
    namespace_labels = partial(labels_of_namespace, past)
    for direction in (INGRESS, EGRESS):
        own, _ = _own_and_other(direction, connection)
        existing = [each for each in past.living("NetworkPolicy") if each.namespace == own.namespace]
        policies = isolating_policies(past, direction, connection)
        allowing = [each for each in policies if not denial_reason(direction, connection, [each], namespace_labels)]
        if allowing:
            union = " Policies only add to what is allowed, so no other one can deny it." * (len(policies) > 1)
            name = allowing[0]["metadata"]["name"]
            yield f"NetworkPolicy {name} allows this {direction.lower()} traffic of {_describe_end(own)}.{union}"
        elif policies and source == address:
            yield f"NetworkPolicies do not block traffic from {_describe_end(own)} to itself."
            return
        elif policies:
            yield f"NetworkPolicies do not block traffic from the node of {_describe_end(own)}."
        elif any(direction in each.object["spec"].get("policyTypes", ()) for each in existing):
            yield f"No NetworkPolicy selects {_describe_end(own)} for {direction.lower()}, so it allows all of it."


def _traffic(words: str) -> str:
    return words if words.startswith("DNS") else f"traffic {words}"


def _own_and_other(direction: str, connection: ConnectionAttempt) -> tuple[ConnectionEnd, ConnectionEnd]:
    return (connection.target, connection.source) if direction == INGRESS else (connection.source, connection.target)


def labels_of_namespace(past: History, name: str) -> Mapping[str, str]:
    """The labels that a namespaceSelector compares."""
    namespace = past.get("Namespace", name)
    return {} if namespace is None else labels_of(namespace.object)


def _describe_end(end: ConnectionEnd) -> str:
    if end is BUILT_IN_SERVER:
        return "the cluster's DNS server"
    return end.address if end.pod is None else named("Pod", f"{end.namespace}/{end.pod['metadata']['name']}")


def _mismatch(
    policy: Object, rule: Object, direction: str, connection: ConnectionAttempt, namespace_labels: NamespaceLabels
) -> str:
    own, other = _own_and_other(direction, connection)
    subject = f"A rule of {policy['metadata']['name']}"
    peers = rule.get("from" if direction == INGRESS else "to") or ()
    is_peer_allowed = not peers or any(is_peer(peer, other, own, namespace_labels) for peer in peers)
    if is_peer_allowed or not is_port_allowed(rule, connection):
        ports = [f"{each.get('protocol', TCP)} port {_port_range(each)}" for each in rule["ports"]]
        return f"{subject} allows only {join_names(ports)}."
    return " ".join(f"{subject} {_peer_mismatch(peer, own, other, namespace_labels)}." for peer in peers[:RULES_MAX])


def _port_range(port: Object) -> str:
    return f"{port['port']} to {port['endPort']}" if "endPort" in port else str(port.get("port", "(any)"))


def _peer_mismatch(peer: Object, own: ConnectionEnd, other: ConnectionEnd, namespace_labels: NamespaceLabels) -> str:
    if block := peer.get("ipBlock"):
        excepted = f" except {join_names(block['except'])}" if block.get("except") else ""
        return f"allows the ipBlock {block['cidr']}{excepted}, but the address is {other.address}"
    if other.pod is None:
        return f"allows only Pods, and {other.address} is not the address of one"
    if "namespaceSelector" in peer:
        selector = label_selector(peer["namespaceSelector"])
        if not selector.matches(labels := namespace_labels(other.namespace)):
            return f"has the namespaceSelector {selector}, but namespace {other.namespace} has {_labels(labels)}"
    elif other.namespace != own.namespace:
        return f"has a podSelector without a namespaceSelector, which matches only Pods in namespace {own.namespace}"
    selector = label_selector(peer["podSelector"])
    return f"has the podSelector {selector}, but {_describe_end(other)} has {_labels(other.labels)}"


def _labels(labels: Mapping[str, str]) -> str:
    pairs = ",".join(f"{key}={value}" for key, value in labels.items() if key != "pod-template-hash")
    return f"only the labels {pairs}" if pairs else "no labels"


def _translations(case: Case, direction: str, connection: ConnectionAttempt, *, is_port_open: bool) -> list[str]:
    """A policy sees the packet after kube-proxy has rewritten it."""
    attempt = case.attempt
    found = []
    if not is_port_open and attempt.failure.service and attempt.port not in (0, connection.port):
        found.append(f"A policy applies to the Pod's port {connection.port}, not to the port that the client used.")
    if direction == INGRESS and attempt.ingress:
        found.append("The connection to the backend comes from the Ingress controller's Pod, not from the client.")
    elif direction == INGRESS and is_port_open and attempt.source != connection.source.address:
        found.append(f"kube-proxy replaced the client's address with that of a node, {connection.source.address}.")
    return found
