"""Describes the faults that are in effect in the format of a scenario's step, and injects them again."""

from collections.abc import Iterator, Sequence

from kubesim.api.stored import Object
from kubesim.cluster import CONTROL_PLANE, SimCluster
from kubesim.etcd.balancer import Balancer
from kubesim.serve.control.components import switch
from kubesim.sim import Host, State
from kubesim.sim.faults import all_targets, replaying
from kubesim.sim.network import ANY, Link

VERBS = {State.STOPPED: "stop", State.CRASHED: "crash"}
SINGLE_ETCD = "etcd"  # An etcd with one member has no process, so a scenario has no name for it.


def active_faults(cluster: SimCluster) -> list[Object]:
    """The faults that have not been repaired."""
    network = cluster.sim.network
    found = [fault for host in cluster.faults.hosts.values() for fault in _host_faults(host)]
    if isinstance(cluster.etcd, Balancer):
        disks = cluster.etcd.cluster.disks
        found += [{"corrupt": name} for name, disk in disks.items() if disk.is_damaged]
        found += [{"fill": name} for name, disk in disks.items() if disk.is_full]
    elif network.is_down(cluster.etcd.name):
        found.append({"stop": SINGLE_ETCD})
    for (name, only), seconds in network.latencies.seconds.items():
        found.append({"lateEvents": name, "seconds": seconds, "only": only})
    links = network.links()
    for (source, target), link in links.items():
        if source == ANY and link.lag_seconds:
            found.append({"lateEvents": target, "seconds": link.lag_seconds})
        reverse = _link_faults(links.get((target, source), Link()))
        for verb, fields in _link_faults(link).items():
            if reverse.get(verb) != fields:
                found.append({verb: [source, target], "oneWay": True, **fields})
            elif verb == "hold" and target == ANY:
                found.append({"pause": source})
            elif source > target:  # One fault describes both directions.
                found.append({verb: [source, target], **fields})
    return found


def _host_faults(host: Host) -> Iterator[Object]:
    if host.clock.skew_seconds:
        yield {"skew": host.name, "seconds": host.clock.skew_seconds}
    stopped = {name: VERBS[process.state] for name, process in host.processes.items() if not process.is_running}
    if host.is_on:
        yield from ({verb: name} for name, verb in stopped.items())
    else:
        yield {next(iter(stopped.values()), "stop"): host.name}


def _link_faults(link: Link) -> dict[str, Object]:
    """The verbs of the faults of one direction, each with its other fields."""
    found: dict[str, Object] = {}
    if link.partitioned:
        found["partition"] = {}
    if link.held is not None:
        found["hold"] = {}
    if link.latency_seconds:
        found["slow"] = {"latency": link.latency_seconds}
    if link.loss:
        found["drop"] = {"probability": link.loss}
    return found


def targets_of(fault: Object) -> Sequence[str]:
    """The host or process of one of the `active_faults`, or the ends of its link."""
    value = next(iter(fault.values()))
    return [value] if isinstance(value, str) else [name for name in value if name != ANY]


def stops_its_target(fault: Object) -> bool:
    """Whether the fault keeps a host or a process from running."""
    return any(verb in fault for verb in VERBS.values())


def may_prevent_boot(cluster: SimCluster, fault: Object) -> bool:
    """Whether the fault concerns only the API servers and etcd, without which a cluster cannot boot."""
    members = cluster.etcd.cluster.processes() if isinstance(cluster.etcd, Balancer) else []
    needed = {CONTROL_PLANE, SINGLE_ETCD}
    for process in (*members, *cluster.apiserver_processes):
        needed |= {process.name, process.host.name}
    return needed.issuperset(targets_of(fault))


async def inject_again(cluster: SimCluster, fault: Object) -> None:
    """Injects one of the `active_faults` of an earlier run, unless its target has been removed."""
    from kubesim.serve.control.faults import cause_fault  # Most clusters start without a fault, and without pydantic.

    if fault == {"stop": SINGLE_ETCD}:
        await switch(cluster, None, SINGLE_ETCD, "stop", {})
    elif set(targets_of(fault)) <= all_targets(cluster.faults).of("late_events" if "lateEvents" in fault else "crash"):
        with replaying(cluster.faults):
            await cause_fault(cluster, fault)
