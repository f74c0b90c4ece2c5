"""Injects a fault from a scenario step or an MQTT message."""

from __future__ import annotations

from typing import Any

from kubesim.cluster import SimCluster
from kubesim.cluster.single_etcd import switch_single_etcd
from kubesim.etcd.balancer import Balancer
from kubesim.lessons.scenario.schema import ETCD_LEADER, Fault
from kubesim.sim import because


def with_current_target(cluster: SimCluster, fault: Fault) -> Fault | None:
    """Replaces `etcd-leader` with the name of that member. Returns None if there is no leader."""
    if fault.crash != ETCD_LEADER or not isinstance(cluster.etcd, Balancer):
        return fault
    leader = cluster.etcd.cluster.leader
    return fault.model_copy(update={"crash": leader}) if leader else None


async def inject(cluster: SimCluster, written: Fault) -> None:
    """Injects a fault. Raises UnknownTargetError if its target does not exist."""
    fault = with_current_target(cluster, written)
    if fault is None:
        return
    faults = cluster.faults
    verb = fault.verbs[0]
    value: Any = getattr(fault, verb)
    if _switches_single_etcd(cluster, fault):
        switch_single_etcd(cluster, is_on=verb == "restart")
    elif verb in ("crash", "restart", "pause", "resume", "corrupt", "wipe", "fill", "free"):
        getattr(faults, verb)(value)
    elif verb in ("skew", "late_events"):
        getattr(faults, verb)(value, fault.seconds)
    elif verb == "stop":
        await faults.stop(value)
    elif verb in ("partition", "hold"):
        getattr(faults, verb)(*value, one_way=fault.one_way)
    elif verb in ("repair", "release"):
        getattr(faults, verb)(*value)
    elif verb == "slow":
        faults.slow(value[0], value[1], fault.latency, one_way=fault.one_way)
    else:
        faults.drop(value[0], value[1], fault.probability, one_way=fault.one_way)


async def inject_in_step(cluster: SimCluster, fault: Fault) -> None:
    """Like `inject`, but restarting a running target reboots it.

    A restart over MQTT does not, because a message may be delivered twice.
    """
    if fault.restart is not None and not _switches_single_etcd(cluster, fault):
        target = cluster.faults.find(fault.restart)
        if not cluster.sim.network.is_down(target.name):
            with because(f"fault restart {fault.restart}"):
                await target.stop()
    await inject(cluster, fault)


def _switches_single_etcd(cluster: SimCluster, fault: Fault) -> bool:
    return not isinstance(cluster.etcd, Balancer) and cluster.etcd.name in (fault.stop, fault.restart)
