"""Generates faults of every kind for the hosts and processes of a cluster."""

from collections.abc import Sequence
from typing import NamedTuple

from hypothesis import strategies as st

from kubesim.cluster import CONTROL_PLANE, SimCluster
from kubesim.testing.whole_cluster.generators.clusters import RARELY, choice

CONTROL_LOOPS = ("controller-manager", "scheduler")


class Fault(NamedTuple):
    """A call of a method of `cluster.faults`."""

    verb: str
    arguments: tuple[str | float, ...]
    one_way: bool = False


Faults = st.SearchStrategy[list[Fault]]


def hosts(cluster: SimCluster, prefix: str) -> list[str]:
    """The hosts of the etcd members or API servers; none if there is only one, which shares the control plane's."""
    return [name for name in cluster.faults.hosts if name.startswith(f"{prefix}-") and name not in cluster.runtimes]


def apiservers(cluster: SimCluster) -> list[str]:
    """The API servers, as targets of faults."""
    return hosts(cluster, "apiserver") or ["apiserver"]


def installed(cluster: SimCluster, *names: str) -> list[str]:
    """Those of the processes that the cluster has."""
    return [name for name in names if name in cluster.faults.targets()]


def single(verbs: Sequence[str], targets: Sequence[str], *amounts: st.SearchStrategy[float]) -> Faults:
    """One fault of a host or a process."""
    if not targets:
        return st.nothing()
    fault = st.builds(Fault, choice(*verbs), st.tuples(choice(*targets), *amounts), st.just(False))
    return fault.map(lambda each: [each])


def outages(targets: Sequence[str]) -> Faults:
    """A host or a process stops working."""
    return single(("crash", "crash", "stop", "pause"), targets)


@st.composite
def links(draw: st.DrawFn, sources: Sequence[str], targets: Sequence[str]) -> list[Fault]:
    """The links from one source to one or all of the targets fail in the same way."""
    source = draw(choice(*sources))
    others = [each for each in targets if each != source]
    if not draw(st.booleans()):
        others = [draw(choice(*others))]
    verb = draw(choice("partition", "partition", "hold", "slow", "drop"))
    amounts = {"slow": [draw(choice(0.3, 3))], "drop": [0.3]}.get(verb, [])
    one_way = draw(RARELY)
    if one_way and draw(st.booleans()):
        return [Fault(verb, (other, source, *amounts), one_way) for other in others]
    return [Fault(verb, (source, other, *amounts), one_way) for other in others]


def of_nodes(cluster: SimCluster) -> Faults:
    """A node fails, or its links do."""
    nodes = list(cluster.runtimes)
    return outages(nodes) | links(nodes, apiservers(cluster))


def of_node_processes(cluster: SimCluster) -> Faults:
    """A kubelet, a container runtime or a kube-proxy fails."""
    names = (f"{process}/{node}" for process in ("kubelet", "runtime", "kube-proxy") for node in cluster.runtimes)
    return outages(installed(cluster, *names)).map(lambda faults: list(map(with_effect, faults)))


def with_effect(fault: Fault) -> Fault:
    """A container runtime sends no messages that a pause could hold, so it is stopped instead."""
    is_runtime = str(fault.arguments[0]).startswith("runtime/")
    return fault._replace(verb="stop") if fault.verb == "pause" and is_runtime else fault


def of_control_plane(cluster: SimCluster) -> Faults:
    """A component of the control plane fails, or its host, or its links."""
    servers = apiservers(cluster)
    processes = [name for name in cluster.faults.hosts[CONTROL_PLANE].processes if name not in servers]
    return outages([*processes, CONTROL_PLANE]) | outages(servers) | links(processes, servers)


def of_etcd(cluster: SimCluster) -> Faults:
    """A member fails, or its links, or its disk."""
    members = hosts(cluster, "etcd")
    if not members:
        return st.nothing()
    power_cut = [Fault("crash", (member,)) for member in members]
    # Always the same member loses its disk: no etcd survives the loss of a majority's data.
    lost_disk = [Fault("crash", (members[0],)), Fault("corrupt", (members[0],))]
    disks = single(["fill"], members) | choice(power_cut, lost_disk)
    return st.one_of(outages(members), links(members, members), links(apiservers(cluster), members), disks)


def of_clocks(cluster: SimCluster) -> Faults:
    """The clock of a host is wrong."""
    return single(["skew"], list(cluster.faults.hosts), choice(5, 90, -90))


def of_requests(cluster: SimCluster) -> Faults:
    """The requests of a component stay on their way, while its watches still deliver events."""
    sources = choice(*installed(cluster, *CONTROL_LOOPS), next(iter(cluster.runtimes)))
    return sources.map(lambda source: [Fault("hold", (source, server), True) for server in apiservers(cluster)])


def of_caches(cluster: SimCluster) -> Faults:
    """Watch events arrive late."""
    return single(["late_events"], installed(cluster, *CONTROL_LOOPS), choice(0.1, 1, 2, 5))


@st.composite
def of_minority(draw: st.DrawFn, cluster: SimCluster) -> list[Fault]:
    """Faults that must not stop the cluster: at most one node, one etcd member and one API server are lost."""
    members = hosts(cluster, "etcd")
    faults = []
    for group, peers in ((list(cluster.runtimes), apiservers(cluster)), (members, members), (apiservers(cluster), [])):
        if len(group) < 2:
            continue
        target = draw(choice(*group))
        isolation = [Fault("partition", (target, peer)) for peer in peers if peer != target]
        faults += draw(choice([], [Fault("crash", (target,))], [Fault("pause", (target,))], isolation))
    return faults
