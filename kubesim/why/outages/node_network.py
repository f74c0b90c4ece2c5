"""Finds the faults of kube-proxy and of the links between nodes, which no status shows."""

from collections.abc import Iterator
from itertools import combinations

from kubesim.api.conditions import is_active, is_ready
from kubesim.api.meta import field
from kubesim.api.stored import Stored
from kubesim.api.traffic import kernel_of
from kubesim.phrases import join_names
from kubesim.sim import Record
from kubesim.why.findings import Finding
from kubesim.why.outages.components import outage
from kubesim.why.outages.fault_text import fault_statement
from kubesim.why.past.history import History
from kubesim.why.past.related import pods_on

LINKED_NODES_MAX = 20  # The links between this many nodes are examined, beginning with those of the namespace's Pods.
STALE_RULES = "There, the rules do not follow changes to Services and their endpoints."


def node_network(past: History, namespace: str) -> Iterator[Finding]:
    """Yields the findings for the Pods of a namespace. A node that is down or cut off is reported as a whole."""
    pods = [pod for pod in past.living_in("Pod", namespace) if is_active(pod.object)] if past.faults else []
    if not pods:
        return
    faults = past.active_faults
    nodes = [each.name for each in past.living("Node") if not outage(past, f"kubelet/{each.name}")]
    stopped = {name: faults.halts(f"kube-proxy/{name}") for name in nodes}
    for name in [name for name, halts in stopped.items() if halts]:
        if (pod := unready_proxy_pod(past, name)) is not None:
            del stopped[name]
            yield Finding(f"kube-proxy is not running on {name}. {STALE_RULES}", (pod,), is_blocked=True)
    yield from _finding(past, stopped, f"kube-proxy is not running on {{}}. {STALE_RULES}")
    cut_off = {name: faults.against_connection(f"kube-proxy/{name}") for name in nodes}
    yield from _finding(past, cut_off, f"kube-proxy on {{}} gets no updates from the API server. {STALE_RULES}")
    late = {name: delays_of(past, f"kube-proxy/{name}") for name in nodes}
    yield from _finding(past, late, "kube-proxy on {} receives watch events late, so its rules can be out of date.")
    late = {name: delays_of(past, f"network-policy/{name}") for name in nodes if past.living("NetworkPolicy")}
    yield from _finding(past, late, "Changes to NetworkPolicies take effect late on {}.")
    used = {field(pod.object, "spec.nodeName") for pod in pods}
    nodes.sort(key=lambda name: name not in used)
    pairs = [pair for pair in combinations(nodes[:LINKED_NODES_MAX], 2) if pair[0] in used]
    links = {f"from {one} to {other}": (kernel_of(one), kernel_of(other)) for one, other in pairs}
    cut = {name: faults.cuts(*ends) for name, ends in links.items()}
    yield from _finding(past, cut, "The network is partitioned, so Pods cannot connect {}.")
    if impaired := [name for name, ends in links.items() if faults.between(*ends) and not cut[name]]:
        yield Finding(f"A fault delays or drops the traffic {join_names(impaired)}.", may_be_intended=True)


def delays_of(past: History, watcher: str) -> list[Record]:
    """The faults that delay the watch events of a kube-proxy or a policy agent."""
    return [*past.active_faults.of("lag", watcher), *past.active_faults.latencies(watcher)]


def unready_proxy_pod(past: History, node: str) -> Stored | None:
    """The Pod of the DaemonSet kube-proxy on a node, if it is not ready. The process runs only with that Pod."""
    pods = (pod for pod in pods_on(past, node) if pod.key.startswith("kube-system/kube-proxy-"))
    return next((pod for pod in pods if not is_ready(pod.object)), None)


def _finding(past: History, faults: dict[str, list[Record]], template: str) -> Iterator[Finding]:
    """Fills in a template with the places that have faults, if any have."""
    places = [place for place, found in faults.items() if found]
    if cause := fault_statement(past, [fault for place in places for fault in faults[place]]):
        yield Finding(template.format(join_names(places)), remedy=cause.remedy, root=cause.root)
