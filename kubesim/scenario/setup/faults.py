"""Injects a fault from a scenario step or an MQTT message."""

from typing import Any

from kubesim.cluster import SimCluster
from kubesim.scenario.spec.schema import Fault
from kubesim.sim import because
from kubesim.sim.etcd_leader import NoLeaderError
from kubesim.sim.fault_targets import LEADER_NAMES
from kubesim.sim.faults import replaying


def with_current_target(cluster: SimCluster, fault: Fault) -> Fault:
    """Replaces `etcd-leader` with the name of that member. Raises UnknownTargetError or its subclass NoLeaderError."""
    verb = fault.verbs[0]
    if not set(fault.names) & set(LEADER_NAMES):
        return fault
    names = cluster.faults.resolve(verb, fault.names, is_zero=is_zero(fault))
    return fault.model_copy(update={verb: names if len(names) == 2 else names[0]})


def is_zero(fault: Fault) -> bool:
    """Whether its seconds or its probability are 0, so that it ends an earlier fault."""
    amounts = {"skew": fault.seconds, "late_events": fault.seconds, "slow": fault.latency, "drop": fault.probability}
    return amounts.get(fault.verbs[0]) == 0


async def inject(cluster: SimCluster, written: Fault) -> None:
    """Injects a fault. Raises UnknownTargetError for an invalid target, and does nothing if etcd has no leader."""
    try:
        fault = with_current_target(cluster, written)
    except NoLeaderError:
        return
    faults = cluster.faults
    verb = fault.verbs[0]
    value: Any = getattr(fault, verb)
    if verb in ("crash", "restart", "pause", "resume", "corrupt", "wipe", "fill", "free"):
        getattr(faults, verb)(value)
    elif verb == "skew":
        faults.skew(value, fault.seconds)
    elif verb == "late_events":
        faults.late_events(value, fault.seconds, only=fault.only)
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
    """Like `inject`, for a fault that was checked with its scenario. Restarting a running target reboots it.

    A restart over MQTT does not reboot it, because a message may be delivered twice.
    """
    if fault.restart not in (None, cluster.faults.single_etcd):
        try:
            fault = with_current_target(cluster, fault)
        except NoLeaderError:
            return
        target = cluster.faults.find(fault.names[0])
        if not cluster.sim.network.is_down(target.name):
            with because(f"fault restart {fault.restart}"):
                await target.stop()
    with replaying(cluster.faults):
        await inject(cluster, fault)
