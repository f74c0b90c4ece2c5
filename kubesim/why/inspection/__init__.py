"""Reads from a running simulation what a connection would meet, without opening one.

Even a traced packet waits on a slow link, draws a random number on a lossy one, and can reach a user's program. So
`endpoints.py` and `infrastructure.py` only read the state of the containers, kube-proxy, the links and CoreDNS.
"""

from __future__ import annotations

from kubesim.api.resources import PODS
from kubesim.cluster import SimCluster
from kubesim.why.findings import Inspection
from kubesim.why.inspection.endpoints import EndpointInspector
from kubesim.why.inspection.infrastructure import changed_manifests, dns_answers, node_network
from kubesim.why.ownership import is_active
from kubesim.why.past import ClusterHistory


async def inspected_history(cluster: SimCluster, namespace: str, until_ns: int | None = None) -> ClusterHistory:
    """Returns a cluster's history, with an inspection of the current state of one namespace."""
    past = ClusterHistory(cluster, until_ns)
    pods = [pod for pod in cluster.all(PODS) if pod.namespace == namespace and is_active(pod)]
    network = cluster.pod_network
    inspection = Inspection(namespace, has_dns=network.resolver is not network.table_resolver)
    inspection.manifests = dict(changed_manifests(cluster))
    inspection.findings += node_network(cluster, pods)
    if "dns" in cluster.enabled_addons:
        inspection.findings += dns_answers(cluster, namespace)
    await EndpointInspector(cluster, past, inspection).inspect(pods)
    past.inspection = inspection
    return past
