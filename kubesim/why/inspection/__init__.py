"""Reads from a running simulation what a connection would meet, without opening one.

Even a traced packet waits on a slow link, draws a random number on a lossy one, and can reach a user's program. So
`endpoints.py` and `infrastructure.py` only read the state of the containers and of CoreDNS.
"""

from kubesim.api.conditions import is_active
from kubesim.api.resources import PODS, SERVICES
from kubesim.api.services import NODE_LEASE_NAMESPACE
from kubesim.cluster import SimCluster
from kubesim.history.recording.moments import BREAKS, FAULT
from kubesim.sim import Record
from kubesim.sim.clock import parse_timestamp_ns
from kubesim.why.findings import Inspection
from kubesim.why.inspection.endpoints import EndpointInspector
from kubesim.why.inspection.infrastructure import changed_manifests, dns_answers
from kubesim.why.past.history import ClusterHistory


async def inspected_history(cluster: SimCluster, namespace: str, until_ns: int | None = None) -> ClusterHistory:
    """Returns a cluster's history, with an inspection of the current state of one namespace."""
    past = ClusterHistory(cluster, until_ns)
    pods = [pod for pod in cluster.all(PODS) if pod.namespace == namespace and is_active(pod.object)]
    network = cluster.pod_network
    inspection = Inspection(namespace, has_dns=network.resolver is not network.table_resolver)
    inspection.control_plane_node = cluster.control_plane_node
    if _is_restarted(past):
        inspection.restarted_ns = cluster.booted_ns
        past.records = [*_earlier_power_offs(cluster, past), *past.records]
    inspection.manifests = dict(changed_manifests(cluster))
    if "dns" in cluster.enabled_addons:
        inspection.findings += dns_answers(cluster, namespace)
    else:
        services = (each for each in cluster.all(SERVICES) if each.namespace == namespace)
        inspection.untried += [each for each in services if each.object["spec"]["type"] == "ExternalName"]
    await EndpointInspector(cluster, past, inspection).inspect(pods)
    past.inspection = inspection
    past.results.clear()  # They were computed without the inspection.
    return past


def _earlier_power_offs(cluster: SimCluster, past: ClusterHistory) -> list[Record]:
    """The faults of the nodes that have stayed off since an earlier run, which this run's trace lacks."""
    recorded = {each.fields["name"] for each in past.records if each.event == FAULT and each.fields["verb"] in BREAKS}
    off = [node.name for node in cluster.nodes if not cluster.faults.hosts[node.name].is_on]
    return [Record(0, FAULT, {"verb": "stop", "name": name}) for name in off if name not in recorded]


def _is_restarted(past: ClusterHistory) -> bool:
    """Whether an earlier run created the cluster's first objects. Their timestamps have whole seconds."""
    first = past.get("Namespace", NODE_LEASE_NAMESPACE)
    if first is None:
        return False
    return parse_timestamp_ns(first.object["metadata"]["creationTimestamp"]) + 10**9 <= past.began_unix_ns
