"""Inspects what all Pods depend on: CoreDNS and the control plane."""

from collections.abc import Iterator

from kubesim.addons.dns.resolver import ClusterResolver
from kubesim.addons.dns.server import DOMAIN, A, CoreDns
from kubesim.api.meta import field
from kubesim.api.resources import CONFIG_MAPS, SERVICES
from kubesim.cluster import SimCluster
from kubesim.cluster.control_plane_pods import manifest_error, manifest_kubeconfig_problem
from kubesim.containers.corefile import is_address
from kubesim.kubelet.node.node_files import MANIFESTS, written_manifests
from kubesim.why.attempts.lookups import labels_of_name
from kubesim.why.findings import Finding
from kubesim.why.root_cause import RootCause


def dns_answers(cluster: SimCluster, namespace: str) -> Iterator[Finding]:
    """Computes CoreDNS's answer for a Service with a cluster IP, and for each ExternalName Service of a namespace."""
    resolver = cluster.pod_network.resolver
    server = resolver.server if isinstance(resolver, ClusterResolver) else None
    if server is None:
        yield Finding("Pods cannot resolve names, because CoreDNS is not running.", root=RootCause("dns", "crash"))
        return
    name = f"kube-dns.kube-system.svc.{DOMAIN}"
    if cluster.get(SERVICES, "kube-system/kube-dns") and not _resolves(server, name):
        yield Finding(
            f"With the Corefile that it has loaded, CoreDNS answers {server.ask(name).code} for the names of Services.",
            tuple(filter(None, [cluster.get(CONFIG_MAPS, "kube-system/coredns")])),
            f"The Corefile needs the plugin `kubernetes {DOMAIN}`, and `fallthrough` in any `hosts` block.",
            root=RootCause("ConfigMap kube-system/coredns", "data[Corefile]"),
        )
        return
    for service in cluster.all(SERVICES):
        if service.namespace != namespace or field(service.object, "spec.type") != "ExternalName":
            continue
        target = service.object["spec"]["externalName"].rstrip(".")
        text = f"Service {service.name} is an alias for the externalName {target}, which does not resolve"
        if is_address(target):
            remedy = "An externalName is a DNS name. For an IP address, use a Service without a selector."
            yield Finding(f"{text}.", (service,), remedy)
        elif _resolves(server, target):
            continue
        elif target.endswith(f".svc.{DOMAIN}") and len(labels_of_name(target)) > 1:
            yield Finding(f"{text}.", (service,))
        elif "." not in target or target.endswith((DOMAIN, ".svc")) or _is_short_name(cluster, target):
            yield Finding(f"{text}.", (service,), f"Use a full name, such as SERVICE.NAMESPACE.svc.{DOMAIN}.")
        else:
            yield Finding(f"{text} in the simulation.", (service,), may_be_intended=True)


def _resolves(server: CoreDns, name: str) -> bool:
    return any(record.type == A for record in server.ask(name).records)


def _is_short_name(cluster: SimCluster, name: str) -> bool:
    service, _, namespace = name.partition(".")
    return cluster.get(SERVICES, f"{namespace}/{service}") is not None


def changed_manifests(cluster: SimCluster) -> Iterator[tuple[str, Finding]]:
    """Yields the control plane processes whose manifest was removed or edited, with the reason for an outage."""
    node = cluster.nodes[0].name if cluster.nodes else ""
    if node not in cluster.runtimes:
        return
    for name, content in written_manifests(cluster.runtimes[node]).items():
        program = name.removesuffix(".yaml")
        process = program.removeprefix("kube-")
        manifest = f"Its static Pod manifest {MANIFESTS}/{name}"
        shell = f"`kubesim ssh {node}` opens a shell there."
        if content is None:
            yield process, Finding(f"{manifest} is missing on {node}.", remedy=f"Put that file back; {shell}")
        elif error := manifest_error(cluster.runtimes[node], program):
            text = f"{manifest} on {node} has an invalid flag: {error}."
            yield process, Finding(text, remedy=f"Correct that flag; {shell}")
        elif problem := manifest_kubeconfig_problem(cluster.nodes[0], cluster.runtimes[node], program):
            flag, error = problem
            text = f"{manifest} on {node} has the flag {flag}, and it cannot load that file: {error}."
            yield process, Finding(text, remedy=f"Correct that path, or the volume that provides the file; {shell}")
        else:
            yield process, Finding(f"{manifest} was edited on {node}.", remedy=f"Check that file; {shell}")
