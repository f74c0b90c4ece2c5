"""Inspects what all Pods depend on: kube-proxy, the links between nodes, CoreDNS and the control plane."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import combinations

from kubesim.addons.dns.server import DOMAIN, A, CoreDns, is_address
from kubesim.api.meta import field
from kubesim.api.resources import CONFIG_MAPS, SERVICES
from kubesim.api.stored import Stored
from kubesim.api.traffic import kernel_of
from kubesim.cluster import SimCluster
from kubesim.cluster.control_plane_pods import manifest_error
from kubesim.etcd.balancer import Balancer
from kubesim.history.decision_text import format_list
from kubesim.kubelet.node_files import MANIFESTS, written_manifests
from kubesim.proxy.kernel import APISERVER
from kubesim.why.findings import Finding

LINKED_NODES_MAX = 20  # The links between this many nodes are examined, beginning with those of the namespace's Pods.
STALE_RULES = "There, the rules do not follow changes to Services and their endpoints."


def node_network(cluster: SimCluster, pods: list[Stored]) -> Iterator[Finding]:
    """Yields the faults of kube-proxy and of the links. A node that is down or cut off is reported as a whole."""
    network = cluster.sim.network
    kernels = cluster.pod_network.kernels
    powered = [name for name in kernels if not network.is_down(name)] if pods else []
    nodes = [name for name in powered if not network.is_cut(f"kubelet/{name}", APISERVER)]
    if stopped := [name for name in nodes if not kernels[name].has_kube_proxy]:
        yield Finding(
            f"kube-proxy is not running on {format_list(stopped)}. {STALE_RULES}",
            remedy=f"Run `kubesim component start kube-proxy {stopped[0]}`.",
        )
    running = [name for name in nodes if kernels[name].has_kube_proxy]
    if cut_off := [name for name in running if network.is_cut(APISERVER, f"kube-proxy/{name}")]:
        yield Finding(f"kube-proxy on {format_list(cut_off)} gets no updates from the API server. {STALE_RULES}")
    used = {field(pod.object, "spec.nodeName") for pod in pods}
    nodes.sort(key=lambda name: name not in used)
    yield from _links(cluster, [pair for pair in combinations(nodes[:LINKED_NODES_MAX], 2) if pair[0] in used])


def _links(cluster: SimCluster, pairs: list[tuple[str, str]]) -> Iterator[Finding]:
    network = cluster.sim.network
    cut = []
    impaired = []
    for one, other in pairs:
        ways = [(kernel_of(one), kernel_of(other)), (kernel_of(other), kernel_of(one))]
        if any(network.is_cut(*way) for way in ways):
            cut.append(f"from {one} to {other}")
        elif not all(network.is_open(*way) for way in ways):
            impaired.append(f"from {one} to {other}")
    if cut:
        yield Finding(f"The network is partitioned, so Pods cannot connect {format_list(cut)}.")
    if impaired:
        yield Finding(f"A fault delays or drops the traffic {format_list(impaired)}.", may_be_intended=True)


def dns_answers(cluster: SimCluster, namespace: str) -> Iterator[Finding]:
    """Computes CoreDNS's answer for a Service with a cluster IP, and for each ExternalName Service of a namespace."""
    server = cluster.running("dns")
    if not isinstance(server, CoreDns):
        yield Finding("Pods cannot resolve names, because CoreDNS is not running.")
        return
    name = f"kube-dns.kube-system.svc.{DOMAIN}"
    if cluster.get(SERVICES, "kube-system/kube-dns") and not _resolves(server, name):
        yield Finding(
            f"With the Corefile that it has loaded, CoreDNS answers {server.ask(name).code} for the names of Services.",
            tuple(filter(None, [cluster.get(CONFIG_MAPS, "kube-system/coredns")])),
            f"The Corefile needs the plugin `kubernetes {DOMAIN}`, and `fallthrough` in any `hosts` block.",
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
        elif "." not in target or target.endswith((DOMAIN, ".svc")) or _is_short_name(cluster, target):
            yield Finding(f"{text}.", (service,), f"Use a full name, such as SERVICE.NAMESPACE.svc.{DOMAIN}.")
        else:
            yield Finding(f"{text} in the simulation.", (service,), may_be_intended=True)


def _resolves(server: CoreDns, name: str) -> bool:
    return any(record.type == A for record in server.ask(name).records)


def _is_short_name(cluster: SimCluster, name: str) -> bool:
    service, _, namespace = name.partition(".")
    return cluster.get(SERVICES, f"{namespace}/{service}") is not None


def etcd_outage(cluster: SimCluster) -> Finding | None:
    """Reports an etcd that has too few running members for a quorum."""
    effect = "so the API server cannot store changes"
    remedy = "Start etcd again: `kubesim component start etcd`."
    if any(manifest_error(runtime, "etcd") for runtime in cluster.runtimes.values()):
        remedy = f"Correct the invalid flag in {MANIFESTS}/etcd.yaml. The log of its container names it."
    if not isinstance(cluster.etcd, Balancer):
        is_down = cluster.sim.network.is_down(cluster.etcd.name)
        return Finding(f"etcd is not running, {effect}.", remedy=remedy) if is_down else None
    members = cluster.etcd.cluster.processes()
    stopped = [each for each in members if not each.is_running]
    if 2 * len(stopped) < len(members):
        return None
    if off := [each.host.name for each in stopped if not each.host.is_on]:
        remedy = f"Restart {format_list(off)}."
    return Finding(
        f"etcd has no quorum without {format_list([each.name for each in stopped])}, {effect}.", remedy=remedy
    )


def changed_manifests(cluster: SimCluster) -> Iterator[tuple[str, Finding]]:
    """Yields the control plane processes whose manifest was removed or edited, with the reason for an outage."""
    node = cluster.nodes[0].name if cluster.nodes else ""
    if node not in cluster.runtimes:
        return
    for name, content in written_manifests(cluster.runtimes[node]).items():
        process = name.removeprefix("kube-").removesuffix(".yaml")
        manifest = f"Its static Pod manifest {MANIFESTS}/{name}"
        shell = f"`kubesim ssh {node}` opens a shell there."
        if content is None:
            yield process, Finding(f"{manifest} is missing on {node}.", remedy=f"Put that file back; {shell}")
        elif error := manifest_error(cluster.runtimes[node], name.removesuffix(".yaml")):
            text = f"{manifest} on {node} has an invalid flag: {error}."
            yield process, Finding(text, remedy=f"Correct that flag; {shell}")
        else:
            yield process, Finding(f"{manifest} was edited on {node}.", remedy=f"Check that file; {shell}")
