"""Explains a name that the DNS server does not know."""

from kubesim.api.attempts import NO_ADDRESS, Attempt
from kubesim.api.conditions import is_ready
from kubesim.api.meta import controller_of, field
from kubesim.api.services import balancer_addresses, selects
from kubesim.api.stored import Stored
from kubesim.kubelet.container.pod_names import DOMAIN, hostname_of, resolver_of
from kubesim.proxy.outside import OUTSIDE
from kubesim.why.attempts.case import Cause, named
from kubesim.why.attempts.ingresses import has_host
from kubesim.why.conclusion.diagnosis import workload_name
from kubesim.why.facts.state import ready_endpoints
from kubesim.why.past.history import History
from kubesim.why.references import describe_missing
from kubesim.why.root_cause import NAME, RootCause
from kubesim.why.statement import SIMULATOR_LIMIT

# Common top-level domains whose names do not resolve here. In `wikipedia.fr`, the second label is no namespace.
UNRESOLVED_DOMAINS = ("au", "br", "ca", "ch", "co", "es", "eu", "fr", "in", "info", "it", "jp", "me", "nl", "pl", "ru")
DNS_SERVICE = "kube-system/kube-dns"
SOLVED = Cause("", persists=False)


def labels_of_name(name: str) -> list[str]:
    """The labels of a name before `.svc` or `.svc.cluster.local`."""
    return name.lower().removesuffix(f".svc.{DOMAIN}").removesuffix(".svc").split(".")


def is_external(past: History, name: str) -> bool:
    """Whether a name, such as `api.example.com`, has a domain that is unlike any in the cluster."""
    domain = name.lower().split(".")[1:]
    return len(domain) > 1 and not any(
        each in ("svc", "cluster", "local") or past.get("Namespace", each) for each in domain
    )


def service_of_name(past: History, attempt: Attempt) -> Stored | None:
    """The Service whose name, with or without its namespace, was looked up."""
    name, namespace, *_ = (*labels_of_name(attempt.host), attempt.pod.partition("/")[0] or "default")
    return past.get("Service", f"{namespace}/{name}")


def unknown_name(past: History, attempt: Attempt) -> Cause:
    """Compares a name with the Services and Pods that exist."""
    namespace = attempt.pod.partition("/")[0] or "default"
    labels = labels_of_name(attempt.host)
    if "$" in attempt.host:
        return Cause(
            "That name contains a variable that was not expanded.",
            "In command, args and env, write $(NAME), and define NAME in env. Only a shell expands $NAME and ${NAME}.",
        )
    if attempt.node == OUTSIDE:
        if (ingress := _ingress_with_host(past, attempt.host)) is None:
            return Cause("No Ingress has that host. The names of Services resolve only inside the cluster.")
        if not balancer_addresses(ingress.object):
            return Cause(f"{named('Ingress', ingress.key)} has that host, but no address.", blocked=ingress)
        return SOLVED
    if not attempt.asks_cluster and _services_named(past, labels[:2]):
        return _node_resolver(past, attempt)
    if attempt.status not in ("NXDOMAIN", NO_ADDRESS):
        return Cause(f"The cluster's DNS server returned {attempt.status}.")
    service = service_of_name(past, attempt)
    lacks_domain = attempt.is_absolute and not attempt.host.endswith(DOMAIN)
    if service is not None and lacks_domain and len(labels) <= 2:
        return _unused_search_path(service.name, service.namespace)
    if incomplete := _incomplete_name(past, attempt, namespace, labels):
        return incomplete
    if len(labels) == 1:
        return _service_name(past, namespace, labels[0], is_short=True)
    if len(labels) == 2 and past.get("Namespace", labels[1]) and not _is_replica_name(past, attempt, namespace):
        is_searched = labels[1] == namespace and attempt.host.endswith(DOMAIN)
        return _service_name(past, labels[1], labels[0], is_short=is_searched)
    if len(labels) == 3 and past.get("Namespace", labels[2]):
        namespace = labels.pop()
    if len(labels) == 2 and (service := past.get("Service", f"{namespace}/{labels[1]}")):
        cause = _pod_name(past, service, labels[0])
        return _unused_search_path(".".join(labels), namespace) if lacks_domain and not cause.text else cause
    return _other_name(past, attempt, namespace, labels)


def _unused_search_path(name: str, namespace: str) -> Cause:
    return Cause(
        "The client did not use the search path of /etc/resolv.conf; dig does not, and neither does busybox's "
        f"nslookup for a name with a dot. The full name is {name}.{namespace}.svc.{DOMAIN}."
    )


def _is_replica_name(past: History, attempt: Attempt, namespace: str) -> bool:
    """Whether a name such as `db-0.db` means the Pod of a StatefulSet, although a namespace may also be named `db`."""
    host, _, service = attempt.host.partition(".")
    workload, _, ordinal = host.rpartition("-")
    exists = past.get("StatefulSet", f"{namespace}/{workload}") and past.get("Service", f"{namespace}/{service}")
    return bool(exists) and ordinal.isdigit() and service_of_name(past, attempt) is None


def _incomplete_name(past: History, attempt: Attempt, namespace: str, labels: list[str]) -> Cause | None:
    """Explains a name of a Service in the Pod's namespace, or of its Pod, that the search path cannot complete."""
    if len(labels) > 2 or past.get("Service", f"{namespace}/{labels[-1]}") is None:
        return None
    if len(labels) == 2 and past.get("Namespace", labels[1]):
        return None
    name = ".".join(labels)
    full = f"The full name is {name}.{namespace}.svc.{DOMAIN}."
    if attempt.host.lower() != name:
        return Cause(f"That name lacks the namespace. {full}")
    pod = past.get("Pod", attempt.pod)
    searches = None if pod is None else resolver_of(pod.object).searches
    if searches is not None and f"{namespace}.svc.{DOMAIN}" not in searches:
        return Cause(f"The search path of that Pod lacks {namespace}.svc.{DOMAIN}. {full}")
    return None


def missing_dns_service() -> Cause:
    """Explains why no query reaches CoreDNS without its Service."""
    return Cause(
        "Pods cannot resolve names, because the cluster's DNS Service kube-dns in kube-system does not exist.",
        "To create it again, run `kubesim addons disable dns`, and then `kubesim addons enable dns`.",
        root=RootCause(f"Service {DNS_SERVICE}", NAME),
    )


def _services_named(past: History, names: list[str]) -> list[Stored]:
    return [each for name in names for each in past.living("Service", naming=f'"{name}"') if each.name == name]


def _ingress_with_host(past: History, host: str) -> Stored | None:
    return next((each for each in past.living("Ingress") if has_host(each, host)), None)


def _node_resolver(past: History, attempt: Attempt) -> Cause:
    pod = past.get("Pod", attempt.pod) if attempt.pod else None
    if pod is None:
        return Cause("The query went to the node's DNS server, which does not know Services.", persists=not attempt.pod)
    return other_resolver(pod)._replace(root=RootCause(workload_name(past, pod), "dnsPolicy"))


def other_resolver(pod: Stored) -> Cause:
    """Explains why a Pod does not query the cluster's DNS server."""
    policy = field(pod.object, "spec.dnsPolicy")
    if policy == "None":
        return Cause(f"Pod {pod.name} has dnsPolicy None, and its dnsConfig does not name the cluster's DNS server.")
    is_on_host = field(pod.object, "spec.hostNetwork")
    setting = (
        "hostNetwork and dnsPolicy ClusterFirst (the default)" if policy == "ClusterFirst" else f"dnsPolicy {policy}"
    )
    return Cause(
        f"Pod {pod.name} has {setting}, so it uses its node's DNS server, which does not know Services.",
        f"With dnsPolicy {'ClusterFirstWithHostNet' if is_on_host else 'ClusterFirst'}, it uses the cluster's DNS.",
    )


def _service_name(past: History, namespace: str, name: str, *, is_short: bool) -> Cause:
    service = past.get("Service", f"{namespace}/{name}")
    if service is not None:
        if target := field(service.object, "spec.externalName"):
            if _has_cluster_ip(past, target.rstrip(".")):
                return SOLVED
            return Cause(f"Service {name} is an alias for the externalName {target}, which does not resolve.")
        if field(service.object, "spec.clusterIP") == "None":
            return Cause(f"Service {name} is headless, so its name needs a ready endpoint.", blocked=service)
        return SOLVED
    missing = describe_missing(past, "Service", namespace, name)
    if elsewhere := _services_named(past, [name]):
        rule = "A short name finds only Services in the Pod's namespace. " if is_short else ""
        return Cause(missing, rule + _other_namespace_remedy(past, elsewhere, namespace))
    if full_name := _full_pod_name(past, name, [namespace]):
        return Cause(f"{name} is the name of a Pod, which is not a DNS name. {full_name}")
    if past.get("Pod", f"{namespace}/{name}"):
        rule = "A Pod gets one if it sets spec.hostname, and spec.subdomain to the name of a headless Service."
        return Cause(f"{name} is the name of a Pod, which is not a DNS name. {rule}", details=(missing,))
    for kind in ("Deployment", "StatefulSet"):
        if past.get(kind, f"{namespace}/{name}"):
            return Cause(f"{name} is the name of a {kind}, which gets no DNS name.", details=(missing,))
    return Cause(missing)


def _other_namespace_remedy(past: History, services: list[Stored], namespace: str) -> str:
    """Suggests the name of a Service in another namespace only if a connection to it can succeed."""
    for each in services:
        if field(each.object, "spec.externalName") or ready_endpoints(past, each.object):
            return f"The name of that Service is {each.name}.{each.namespace}."
    pods = past.living_in("Pod", namespace)
    if any(selects(each.object, each.namespace, pod.metadata.labels) for each in services for pod in pods):
        return f"Create the Service in namespace {namespace}, which has the Pods that its selector matches."
    service = services[0]
    command = f"kubesim why service/{service.name} -n {service.namespace}"
    return f"The Service in namespace {service.namespace} has no ready endpoints; `{command}` explains why."


def _has_cluster_ip(past: History, full_name: str) -> bool:
    name, _, namespace = full_name.removesuffix(f".svc.{DOMAIN}").partition(".")
    service = past.get("Service", f"{namespace}/{name}") if full_name.endswith(DOMAIN) else None
    return service is not None and field(service.object, "spec.clusterIP") not in (None, "", "None")


def _pod_name(past: History, service: Stored, host: str) -> Cause:
    """Explains a name of the form HOSTNAME.SERVICE."""
    pods = (pod for pod in past.living("Pod", naming=f'"{host}"') if pod.namespace == service.namespace)
    pod = next((pod for pod in pods if host in (pod.name, hostname_of(pod.object, ""))), None)
    if pod is None:
        workload = past.get("StatefulSet", f"{service.namespace}/{host.rpartition('-')[0]}")
        if workload and _is_awaited_replica(workload, host.rpartition("-")[2]):
            return Cause(f"StatefulSet {workload.name} has not created Pod {host}.", blocked=workload)
        return Cause(describe_missing(past, "Pod", service.namespace, host))
    subdomain = field(pod.object, "spec.subdomain")
    if subdomain != service.name:
        owner = controller_of(pod.object) or {}
        source = f", from spec.serviceName of StatefulSet {owner['name']}" if owner.get("kind") == "StatefulSet" else ""
        actual = f"the subdomain {subdomain}{source}" if subdomain else "no subdomain"
        text = f"Pod {pod.name} has {actual}. The name {host}.{service.name} needs the subdomain {service.name}."
        return Cause(text, root=RootCause(f"Service {service.namespace}/{subdomain}", NAME) if subdomain else None)
    if (hostname := field(pod.object, "spec.hostname")) != host:
        actual = f"the hostname {hostname}" if hostname else "no spec.hostname"
        return Cause(f"Pod {pod.name} has {actual}, and that field is the first label of its DNS name.")
    if not is_ready(pod.object) and not field(service.object, "spec.publishNotReadyAddresses"):
        return Cause(
            f"Pod {pod.name} is not ready, and Service {service.name} publishes only the names of ready Pods.",
            "With publishNotReadyAddresses, a Service also publishes the names of Pods that are not ready.",
            blocked=pod,
        )
    if field(service.object, "spec.clusterIP") != "None":
        return Cause(f"Service {service.name} is not headless (clusterIP: None).")
    return Cause("", blocked=service)


def _is_awaited_replica(workload: Stored, ordinal: str) -> bool:
    """Whether a StatefulSet lacks Pods, and should have one with this ordinal."""
    first = field(workload.object, "spec.ordinals.start") or 0
    replicas = field(workload.object, "spec.replicas") or 0
    is_desired = ordinal.isdecimal() and first <= int(ordinal) < first + replicas
    return is_desired and field(workload.object, "status.replicas") != replicas


def _other_name(past: History, attempt: Attempt, namespace: str, labels: list[str]) -> Cause:
    services = [] if is_external(past, attempt.host) else _services_named(past, labels[:1])
    if services:
        service = min(services, key=lambda each: each.namespace not in (*labels, namespace))
        full = f"{service.name}.{service.namespace}.svc.{DOMAIN}"
        return Cause(f"The name of {named('Service', service.key)} is {full}, or {service.name}.{service.namespace}.")
    if ingress := _ingress_with_host(past, attempt.host):
        return Cause(f"{named('Ingress', ingress.key)} has that host, but an Ingress creates no DNS record.")
    if len(labels) == 2 and past.get("Pod", f"{namespace}/{labels[0]}"):
        return Cause(describe_missing(past, "Service", namespace, labels[1]))
    namespaces = labels[2:] or [each.namespace for each in _services_named(past, labels[1:])]
    if full_name := _full_pod_name(past, labels[0], namespaces):
        return Cause(full_name)
    if is_external(past, attempt.host) or labels[-1] in UNRESOLVED_DOMAINS:
        return Cause(f"No Service has that name. {SIMULATOR_LIMIT}: it has no internet, and lacks most public names.")
    return Cause("No Service has that name.")


def _full_pod_name(past: History, name: str, namespaces: list[str]) -> str:
    """States the DNS name of a Pod in one of the namespaces; "" if it has none."""
    for pod in filter(None, (past.get("Pod", f"{each}/{name}") for each in namespaces)):
        hostname = field(pod.object, "spec.hostname")
        subdomain = field(pod.object, "spec.subdomain")
        if hostname and subdomain and past.get("Service", f"{pod.namespace}/{subdomain}"):
            return f"The full name of Pod {name} is {hostname}.{subdomain}.{pod.namespace}.svc.{DOMAIN}."
    return ""
