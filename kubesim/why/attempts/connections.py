"""Explains a connection that failed at a Service, on its route or at a Pod."""

from kubesim.api.attempts import LISTENS_ON, QUEUE_FULL, STILL_STARTING
from kubesim.api.conditions import is_ready
from kubesim.api.meta import field
from kubesim.api.stored import Object, Stored
from kubesim.api.traffic import AT_ROUTE, AT_SERVICE, LOST, NO_TLS, REFUSED, RESET, SITES, UNTRUSTED, kernel_of
from kubesim.containers.shell.net_tools import is_on_internet
from kubesim.history.decision_text import describe_decision
from kubesim.phrases import format_duration, join_names
from kubesim.proxy.endpoint import endpoints_of
from kubesim.proxy.outside import OUTSIDE
from kubesim.sim import Record, subject_name
from kubesim.sim.clock import parse_timestamp_ns
from kubesim.why.attempts.case import Case, Cause, departed_pod, named, target_pod, target_service
from kubesim.why.containers.described_ports import described_ports_notice
from kubesim.why.containers.overload import current_overloads, overload_at, overload_root
from kubesim.why.facts.observations import selected_pods
from kubesim.why.facts.reports import container_statuses
from kubesim.why.facts.state import ready_endpoints, slices_of
from kubesim.why.outages.components import node_outage, outage
from kubesim.why.outages.fault_text import fault_statement
from kubesim.why.outages.node_network import delays_of, unready_proxy_pod
from kubesim.why.past.history import History
from kubesim.why.root_cause import RootCause
from kubesim.why.statement import SIMULATOR_LIMIT

ANY_ADDRESS_REMEDY = "Only a program that listens on 0.0.0.0 accepts connections from outside its Pod."
READINESS_REMEDY = "With a readinessProbe, a Pod gets traffic only when its program can serve it."
STARTING_SECONDS = 120  # A program that fails for this long after its start, and then works, was still starting.
NO_INTERNET = f"{SIMULATOR_LIMIT}: it has no internet, and only these sites respond: {', '.join(SITES)}."


def sentence(words: str) -> str:
    """Turns the reason of a hop into a sentence."""
    return f"{words[:1].upper()}{words[1:]}." if words else ""


def failed_connection(past: History, case: Case) -> Cause:
    """Finds the cause from the hop at which the connection ended."""
    failure = case.attempt.failure
    service = target_service(past, case)
    if failure.hop == AT_SERVICE and service is not None:
        return _rejected(past, case, service)
    if (pod := target_pod(past, case)) is not None and failure.hop != AT_ROUTE:
        return _at_pod(past, case, pod, service)
    if service is not None and not failure.service:
        return _unknown_port(past, case, service)
    if node := _node_with_address(past, failure.address):
        return _at_node(past, case, node)
    if service is not None and failure.status == LOST:
        return _stale_endpoint(past, case, service)
    if failure.hop == AT_ROUTE and case.attempt.node != OUTSIDE and is_on_internet(failure.address):
        return Cause(NO_INTERNET, persists=not failure.service)
    return Cause(sentence(failure.reason), persists=not failure.service)


def _rejected(past: History, case: Case, service: Stored) -> Cause:
    failure = case.attempt.failure
    if not field(service.object, "spec.selector") and not ready_endpoints(past, service.object):
        return Cause(f"Service {service.name} has no spec.selector, and no EndpointSlice gives it a ready endpoint.")
    if "Local" not in failure.reason or not ready_endpoints(past, service.object):
        words = f"Service {service.name} had no ready endpoints" if "endpoints" in failure.reason else failure.reason
        served = endpoints_of(slices_of(past, service.object))
        is_port_unserved = not all(served.get((each.get("name", ""), each["protocol"])) for each in _ports(service))
        is_blocked = is_port_unserved or not ready_endpoints(past, service.object)
        if not is_blocked and not case.revision and "endpoints" in failure.reason:
            return _rules_without_endpoints(past, failure.node, service)
        return Cause(sentence(words), blocked=service if is_blocked else None, persists=is_blocked)
    is_internal = failure.address == field(service.object, "spec.clusterIP")
    policy = "internalTrafficPolicy" if is_internal else "externalTrafficPolicy"
    nodes = sorted({pod.object["spec"]["nodeName"] for pod in selected_pods(past, service) if is_ready(pod.object)})
    return Cause(
        f"Service {service.name} has {policy} Local, so {failure.node}, which had none of its ready Pods, dropped the "
        f"packets. Its Pods are on {join_names(nodes)}.",
        f"With {policy} Cluster, a node also forwards to Pods on other nodes"
        + ("." if is_internal else ", but replaces the client's address."),
        persists=field(service.object, f"spec.{policy}") == "Local" and failure.node not in nodes,
    )


def _rules_without_endpoints(past: History, node: str, service: Stored) -> Cause:
    """Explains a request that is rejected now, although the Service has ready endpoints."""
    text = f"Service {service.name} has ready endpoints, but the rules of {node} do not have them yet."
    cause = _outdated_rules(past, node, text)
    if cause.persists:
        return cause
    return cause._replace(text=f"{text} kube-proxy usually adds them within a second (minSyncPeriod).")


def _ports(service: Stored) -> list[Object]:
    return list(field(service.object, "spec.ports") or ())


def _unknown_port(past: History, case: Case, service: Stored) -> Cause:
    """Explains a connection to the address of a Service that no rule matched."""
    failure = case.attempt.failure
    if case.attempt.node == OUTSIDE and failure.address == field(service.object, "spec.clusterIP"):
        return Cause(f"{failure.address} is the ClusterIP of Service {service.name}, which works only in the cluster.")
    ports = _ports(service)
    if any((each["port"], each["protocol"]) == (failure.port, failure.protocol) for each in ports):
        if failure.node == OUTSIDE:  # No node announced the address.
            is_blocked = not ready_endpoints(past, service.object)
            return Cause(sentence(failure.reason), blocked=service if is_blocked else None, persists=is_blocked)
        return _outdated_rules(
            past, failure.node, f"{failure.node} had no rule for that port of Service {service.name}."
        )
    offered = join_names([f"{each['protocol']} port {each['port']}" for each in ports])
    text = f"Service {service.name} has no {failure.protocol} port {failure.port}; it has {offered}."
    if any(each["port"] == failure.port for each in ports):
        return Cause(text, f"If the program uses {failure.protocol}, set that protocol in the Service's port.")
    root = RootCause(subject_name(service), f"spec.ports[{failure.port}]")
    for name in ("targetPort", "nodePort"):
        if any(each.get(name) == failure.port != each["port"] for each in ports):
            where = "its Pods" if name == "targetPort" else "the nodes"
            return Cause(
                f"{text} {failure.port} is its {name}, which applies only to the addresses of {where}.", root=root
            )
    return Cause(text, root=root)


def _node_with_address(past: History, address: str) -> Stored | None:
    nodes = past.living("Node", naming=f'"{address}"')
    return next(
        (node for node in nodes for each in field(node.object, "status.addresses") or () if each["address"] == address),
        None,
    )


def _at_node(past: History, case: Case, node: Stored) -> Cause:
    failure = case.attempt.failure
    if failure.status != REFUSED:
        is_down = node_outage(past, node.name) is not None
        return Cause(sentence(failure.reason), blocked=node if is_down else None, persists=is_down)
    ports = [(each, port) for each in past.living("Service") for port in _ports(each)]
    protocols = [port["protocol"] for _, port in ports if port.get("nodePort") == failure.port]
    if failure.protocol in protocols:
        return _outdated_rules(past, node.name, f"{node.name} had no rule for the nodePort {failure.port}.")
    if protocols:
        return Cause(f"The nodePort {failure.port} is for {protocols[0]}, but the client used {failure.protocol}.")
    ports = [(each, port) for each, port in ports if each.namespace != "kube-system"]
    details = [
        f"{failure.port} is a port of {named('Service', service.key)}, "
        + (f"whose nodePort is {port['nodePort']}." if "nodePort" in port else "which has no nodePort.")
        for service, port in ports
        if failure.port in (port["port"], port.get("targetPort")) and service.key != "default/kubernetes"
    ]
    others = [f"{port['nodePort']} ({named('Service', each.key)})" for each, port in ports if "nodePort" in port]
    details = details or [f"The nodePorts are {join_names(others)}."] * bool(others)
    text = f"No Service has the nodePort {failure.port}, and nothing listens on that port of {node.name}."
    return Cause(" ".join([text, *details[:1]]), details=tuple(details[1:3]))


def _stale_endpoint(past: History, case: Case, service: Stored) -> Cause:
    failure = case.attempt.failure
    text = f"kube-proxy sent it to {failure.address}, an endpoint of Service {service.name} that no Pod had."
    if not field(service.object, "spec.selector"):
        return Cause(f"{text} The Service has no selector, so no controller updates its endpoints.")
    node = past.get("Node", case.attempt.node)
    text += " The node's rules were out of date."
    if node is not None and node_outage(past, node.name) is not None:
        return Cause(text, blocked=node)
    cause = _outdated_rules(past, case.attempt.node, text)
    if not cause.persists and (pod := departed_pod(past, case)) is not None:
        return _terminating(case, pod, service)
    return cause


def _outdated_rules(past: History, node: str, text: str) -> Cause:
    """Adds why the rules of a node do not follow the Services. Otherwise they were only late."""
    process = f"kube-proxy/{node}"
    if (down := outage(past, process) or fault_statement(past, delays_of(past, process))) is None:
        return Cause(text, persists=False)
    if (pod := unready_proxy_pod(past, node)) is not None:
        return Cause(f"{text} Its kube-proxy is not running.", blocked=pod)
    return Cause(f"{text} {down.text}", down.remedy, root=down.root)


def _at_pod(past: History, case: Case, then: Stored, service: Stored | None) -> Cause:
    """`then` is the Pod as it was at the time of the attempt."""
    failure = case.attempt.failure
    name = named("Pod", then.key)
    pod = past.get("Pod", then.key)
    pod = pod if pod is not None and pod.uid == then.uid else None
    node = past.get("Node", then.object["spec"]["nodeName"])
    if failure.status == LOST and node is not None and node_outage(past, node.name):
        return Cause(f"The traffic was sent to {name} on {node.name}.", blocked=node)
    if failure.status == LOST and (broken := _broken_route(past, case, then)) is not None:
        return broken
    if (overloaded := _overloaded(past, case, then, pod)) is not None:
        return overloaded
    if then.metadata.deletion_timestamp:
        return _terminating(case, then, service)
    is_starting = failure.reason.endswith(STILL_STARTING)
    is_loopback = case.attempt.address == "127.0.0.1"
    statuses = field(then.object, "status.containerStatuses") or ()
    if not any(field(each, "state.running") for each in statuses) and not is_starting and not is_loopback:
        kind = "regular container" if running_since(then.object) else "container"
        return Cause(f"{name} had no running {kind}.", blocked=pod, persists=pod is not None)
    if service is not None and (starting := _starting(past, case, then, service)) is not None:
        return starting
    if is_starting:
        text = f"The program in {name} was still starting, and did not listen on port {failure.port} yet."
        return Cause(text, "" if service is None else READINESS_REMEDY, persists=not case.revision)
    text = _response(case, name)
    if LISTENS_ON in failure.reason:
        text = f"{text} {described_ports_notice(then.object['spec']['containers'], failure.port)}".rstrip()
    if service is not None and failure.status == REFUSED:
        text = f"{_forwarding(service, case.attempt.port, failure.port)} {text}".lstrip()
    elif is_loopback:
        text = f"In a Pod, localhost is that Pod itself. {text}"
    persists = pod is not None and (service is None or _still_forwards(past, service, pod, failure.port))
    if failure.status == REFUSED and past.inspection is not None:
        persists = persists and (then.key, failure.port) not in past.inspection.open_ports
    return Cause(text, _remedy(failure.reason, case), persists=persists)


def _broken_route(past: History, case: Case, pod: Stored) -> Cause | None:
    """Explains a timeout with the faults that kept the sender's packets from a Pod on another node."""
    node = pod.object["spec"]["nodeName"]

    def faults_at(time_ns: int) -> list[Record]:
        faults = past.faults_at(time_ns)
        return faults.halts(kernel_of(node)) or faults.cuts(kernel_of(case.attempt.node), kernel_of(node))

    found = faults_at(case.time_ns) or faults_at(case.time_ns - 1)  # A repair can follow at the same instant.
    fault = fault_statement(past, found, f"It was sent to {named('Pod', pod.key)} on {node}.")
    if fault is None or node == case.attempt.node:
        return None
    return Cause(fault.text, fault.remedy, persists=bool(faults_at(past.now_ns)), root=fault.root)


def _overloaded(past: History, case: Case, then: Stored, pod: Stored | None) -> Cause | None:
    """Explains a request that a full queue refused, or that timed out in the queue."""
    failure = case.attempt.failure
    name = named("Pod", then.key)
    is_refused = failure.reason == QUEUE_FULL
    is_late = failure.status == LOST and not failure.reason
    record = overload_at(past, then, case.time_ns) if is_refused or is_late else None
    if record is None:
        return Cause(f"The request queue of {name} was full.", persists=False) if is_refused else None
    demand = record.values["demand"]
    capacity = record.values["capacity"]
    text = f"{name} was overloaded: its requests needed about {demand}m CPU, and it could use {capacity}m."
    persists = pod is not None and bool(current_overloads(past, pod))
    return Cause(text, describe_decision(record).remedy, persists=persists, root=overload_root(past, then))


def _still_forwards(past: History, service: Stored, pod: Stored, port: int) -> bool:
    """Whether a Service still leads to this port of a Pod."""
    is_selected = any(each.uid == pod.uid for each in selected_pods(past, service))
    return (is_selected or not field(service.object, "spec.selector")) and _targets(service, port) is not None


def _response(case: Case, name: str) -> str:
    attempt = case.attempt
    failure = attempt.failure
    if failure.status.startswith("HTTP"):
        response = f'"{failure.reason}"' if failure.reason else "that status"
        return f"{name} itself responded to {attempt.backend_path or attempt.path} with {response}."
    if failure.status == UNTRUSTED:
        return f"The client did not accept the certificate of {name}: {failure.reason}."
    if failure.status in (REFUSED, RESET, NO_TLS):
        return f"In {name}, {failure.reason}."
    return f"{name} did not respond{f': {failure.reason}' if failure.reason else ' in time'}."


def _remedy(reason: str, case: Case) -> str:
    if "only at 127.0.0.1" in reason and case.attempt.failure.status == REFUSED:
        return ANY_ADDRESS_REMEDY
    if case.attempt.address == "127.0.0.1" and case.attempt.failure.status == REFUSED:
        return "If the server runs in another Pod, use the name of its Service."
    return ""


def _targets(service: Stored, pod_port: int) -> Object | None:
    """The port of a Service that forwards to this port of its Pods, or may do so by name."""
    ports = sorted(_ports(service), key=lambda each: each["targetPort"] != pod_port)
    return next((each for each in ports if each["targetPort"] == pod_port or isinstance(each["targetPort"], str)), None)


def _forwarding(service: Stored, requested: int, pod_port: int) -> str:
    exact = (each for each in _ports(service) if (each["port"], each["targetPort"]) == (requested, pod_port))
    port = next(exact, None) or _targets(service, pod_port)
    if port is None or (port["targetPort"] != pod_port and len(_ports(service)) > 1):
        return ""
    return describe_forwarding(service, port)


def describe_forwarding(service: Stored, port: Object) -> str:
    """Says where a port of a Service leads."""
    default = " (by default, it equals port)" if port["port"] == port["targetPort"] else ""
    return f"Service {service.name} forwards port {port['port']} to targetPort {port['targetPort']}{default}."


def running_since(pod: Object) -> str:
    """When the last of a Pod's running containers started; "" if none runs."""
    statuses = container_statuses(pod)
    return max((field(each, "state.running.startedAt") or "" for each in statuses), default="")


def _starting(past: History, case: Case, pod: Stored, service: Stored) -> Cause | None:
    """Explains a failure that ended by itself, in a Pod that had just started and has no readiness probe."""
    started = running_since(pod.object)
    if not started:  # The kubelet had not reported the container yet.
        return None
    seconds = (past.began_unix_ns + case.time_ns - parse_timestamp_ns(started)) / 1e9
    status = case.attempt.failure.status
    is_unavailable = status == REFUSED or status.startswith("HTTP 5")
    has_probe = any(each.get("readinessProbe") or each.get("startupProbe") for each in pod.object["spec"]["containers"])
    if has_probe or not is_unavailable or not case.has_recovered or seconds > STARTING_SECONDS:
        return None
    return Cause(
        f"It went to Pod {pod.name}, which had started {format_duration(max(1, seconds))} before. That Pod has no "
        f"readiness probe, so it became an endpoint of Service {service.name} as soon as its container ran.",
        READINESS_REMEDY,
    )


def _terminating(case: Case, pod: Stored, service: Stored | None) -> Cause:
    failure = case.attempt.failure
    is_gone = failure.status == LOST and bool(failure.reason)  # Nothing has its address any more.
    text = f"It went to {named('Pod', pod.key)}, which {'had just terminated' if is_gone else 'was terminating'}."
    if service is None:
        return Cause(text, persists=False)
    if any(field(each, "lifecycle.preStop") for each in pod.object["spec"]["containers"]):
        early = " Its preStop hook did not keep it serving until kube-proxy had removed it from the rules."
        return Cause(f"{text}{early if is_gone or failure.status == REFUSED else ''}", persists=False)
    return Cause(
        f"{text} A Pod gets SIGTERM while it is still being removed from the endpoints, and this one has no "
        "preStop hook.",
        "A preStop hook that sleeps for a few seconds keeps the program serving until no new requests arrive.",
    )
