"""Stops and starts an etcd with a single member, which is a network endpoint and has no simulated process."""

from __future__ import annotations

from kubesim.cluster.sim_cluster import SimCluster


def switch_single_etcd(cluster: SimCluster, *, is_on: bool) -> None:
    """Makes etcd reachable or unreachable, and records that as a fault."""
    name = cluster.etcd.name
    cluster.sim.trace.emit("fault", verb="start" if is_on else "stop", name=name)
    if is_on:
        cluster.sim.network.bring_up(name)
    else:
        cluster.sim.network.take_down(name)
