"""Takes a snapshot of a running cluster and boots an independent copy in which the controllers must replace their Pods.

Copied: etcd, the nodes with their files and images, persistent volumes, the logs of finished Pods, registries, addons,
and which nodes and components are stopped. Left out: running containers, so every Pod that is not replaced starts again
with an empty file system; and network faults.
"""

from contextlib import suppress
from datetime import timedelta
from functools import partial
from typing import NamedTuple

import msgspec

from kubesim.addons import Addons
from kubesim.api.meta import controller_of
from kubesim.api.services import TERMINAL_PHASES
from kubesim.cluster import NotReachedError, SimCluster
from kubesim.containers.environment import Folder
from kubesim.etcd.balancer import Balancer, current_state, load_state
from kubesim.etcd.messages import KeyValue
from kubesim.etcd.snapshot import StoreState
from kubesim.runtime import Registries
from kubesim.sim import NANOSECONDS_PER_SECOND
from kubesim.sim.clock import UNIX_EPOCH

PODS_PREFIX = b"/registry/pods/"
# A Job counts a deleted Pod as a failure, and a static Pod belongs to its kubelet.
OWNERS_THAT_KEEP_PODS = ("Job", "Node")


class NodeState(NamedTuple):
    """What a user can change without a write to the API server."""

    stopped: tuple[str, ...]  # Hosts and processes.
    files: dict[str, Folder]  # By node.
    network_disks: dict[str, Folder]


def node_state(cluster: SimCluster) -> NodeState:
    """Returns the current state of the nodes. It shares no mutable data with the cluster."""
    return NodeState(
        stopped=stopped_components(cluster),
        files={node.name: dict(cluster.runtimes[node.name].written_files) for node in cluster.nodes},
        network_disks={name: dict(files) for name, files in cluster.network_disks.items()},
    )


def stopped_components(cluster: SimCluster) -> tuple[str, ...]:
    """Returns the hosts that are off, and the processes on other hosts that do not run."""
    stopped = []
    for host in cluster.faults.hosts.values():
        if host.is_on:
            stopped += [name for name, process in host.processes.items() if not process.is_running]
        else:
            stopped.append(host.name)
    return tuple(stopped)


class ClusterSnapshot:
    """The state of a cluster at one moment. Taking it only reads the cluster, and takes no virtual time."""

    def __init__(self, cluster: SimCluster) -> None:
        clock = cluster.sim.clock
        self.time_ns = clock.now_ns()
        self.nodes = node_state(cluster)
        self._etcd = current_state(cluster.etcd)
        self._registries = Registries()
        self._registries.copy_from(cluster.registries)
        self._runtimes = {node.name: cluster.runtimes[node.name].snapshot() for node in cluster.nodes}
        self._addons = tuple(cluster.enabled_addons)
        self._make_cluster = partial(
            SimCluster,
            cluster.nodes,
            seed=cluster.sim.chance.seed + 1,  # The same seed would generate names and UIDs that are in use.
            behavior=cluster.behavior,
            # Otherwise the controllers would wait for the copied Leases.
            without=(*cluster.without, "leader-election"),
            scheduler=msgspec.structs.replace(cluster.scheduler_configuration, leader_elect=False),
            epoch=UNIX_EPOCH + timedelta(seconds=(clock.unix_ns() - self.time_ns) // NANOSECONDS_PER_SECOND),
            rate_limits=cluster.rate_limits,
            default_storage=False,  # The copied addons provide it.
            trust=cluster.trust,
            extra_config=cluster.extra_config,
            etcd_members=len(cluster.etcd.cluster.names) if isinstance(cluster.etcd, Balancer) else 1,
        )

    async def boot_with_new_pods(self) -> SimCluster:
        """Starts the copy on the running loop, whose time must be `time_ns`."""
        copy = self._make_cluster()
        load_state(copy.etcd, without_running_pods(self._etcd))
        copy.registries.copy_from(self._registries)
        copy.network_disks.update({name: dict(files) for name, files in self.nodes.network_disks.items()})
        for name, snapshot in self._runtimes.items():
            copy.runtimes[name].restore(snapshot)
            copy.runtimes[name].written_files.update(self.nodes.files[name])
        with suppress(NotReachedError):  # A node that is not Ready in the original is not Ready here either.
            await copy.start(off=self.nodes.stopped)
        await Addons(copy).restore(self._addons, as_they_are=True)
        return copy


def without_running_pods(state: StoreState) -> StoreState:
    """Deletes the Pods that a controller will replace, and resets the other unfinished Pods to Pending."""
    kvs = (reset_pod(kv) if kv.key.startswith(PODS_PREFIX) else kv for kv in state.kvs)
    return state._replace(kvs=tuple(kv for kv in kvs if kv is not None))


def reset_pod(kv: KeyValue) -> KeyValue | None:
    """Returns the stored Pod for the copy, or None if its controller has to create a new one."""
    pod = msgspec.json.decode(kv.value)
    if pod["status"].get("phase") in TERMINAL_PHASES or "deletionTimestamp" in pod["metadata"]:
        return kv
    owner = controller_of(pod)
    if owner is not None and owner["kind"] not in OWNERS_THAT_KEEP_PODS:
        return None
    # With its old container statuses, a Pod with restartPolicy Never would fail instead of starting.
    pod["status"] = {"phase": "Pending", "qosClass": pod["status"].get("qosClass", "BestEffort")}
    return msgspec.structs.replace(kv, value=msgspec.json.encode(pod))
