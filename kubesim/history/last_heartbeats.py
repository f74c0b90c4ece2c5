"""Reads from their Leases when the nodes of a running cluster last sent a heartbeat."""

from kubesim.api.resources import LEASES
from kubesim.api.services import NODE_LEASE_NAMESPACE
from kubesim.history.observed_cluster import ObservedCluster
from kubesim.sim.clock import parse_timestamp_ns


def heartbeats(cluster: ObservedCluster) -> dict[str, float]:
    """Node -> the virtual second of its last heartbeat."""
    clock = cluster.sim.clock
    latest = cluster.observer.latest
    found = {}
    for node in sorted(latest.get("Node", {})):
        lease = latest.get(LEASES.kind, {}).get(f"{NODE_LEASE_NAMESPACE}/{node}")
        if lease is None:
            continue
        origin = cluster.sim.trace.origins.get(lease.revision)
        if origin is not None and origin.by == f"kubelet/{node}":
            found[node] = origin.time_ns / 1e9  # `renewTime` is from the node's clock, which can be skewed.
        elif renewed := (lease.object.get("spec") or {}).get("renewTime"):
            found[node] = (parse_timestamp_ns(renewed) - clock.unix_ns() + clock.now_ns()) / 1e9
    return found
