"""A scheduler, a ReplicaSet controller and a node controller that together survive a node failure.

    python examples/mini_control_plane.py

They replace kubesim's; the API server, etcd and the kubelets are the full ones. Each is a control loop: it reads the
actual state, compares it with the desired state, and writes the difference. They never call each other.

The real ones watch instead of polling, check resources and affinity, and retry with back-off. To see how, continue with
docs/reading-the-code.md.
"""

import asyncio
from collections import Counter

from kubesim.api.meta import owner_reference, with_fields
from kubesim.api.resources import LEASES, NODES, PODS, REPLICA_SETS
from kubesim.api.stored import Stored
from kubesim.client.client import Client
from kubesim.cluster import SimCluster
from kubesim.sim import run

GRACE_PERIOD_SECONDS = 50  # How long a node may miss its heartbeats.
TOLERATION_SECONDS = 300  # How long its Pods stay after that.


async def schedule_pods(client: Client) -> None:
    """Binds each unscheduled Pod to the Ready node with the fewest Pods."""
    pods = await active_pods(client)
    pod_counts = Counter(node_name(pod) for pod in pods)
    feasible = [node.name for node in (await client.list(NODES)).items if is_ready(node)]  # Filter.
    for pod in pods:
        if feasible and not node_name(pod):
            best = min(feasible, key=lambda name: pod_counts[name])  # Score.
            await client.bind(pod.namespace, pod.name, pod.uid, best)  # Bind.
            pod_counts[best] += 1


async def reconcile_replica_sets(client: Client) -> None:
    """Creates or deletes Pods until each ReplicaSet has its desired number of replicas."""
    pods = await active_pods(client)
    for replica_set in (await client.list(REPLICA_SETS)).items:
        desired = replica_set.object["spec"]["replicas"]
        template = replica_set.object["spec"]["template"]
        owned = [pod for pod in pods if pod.metadata.controller and pod.metadata.controller.uid == replica_set.uid]
        metadata = {
            "generateName": f"{replica_set.name}-",
            "labels": template["metadata"]["labels"],
            "ownerReferences": [owner_reference(replica_set.object)],
        }
        for _ in range(desired - len(owned)):
            await client.create(PODS, {"metadata": metadata, "spec": template["spec"]}, replica_set.namespace)
        for pod in owned[desired:]:
            await client.delete(PODS, pod.name, pod.namespace)


class NodeController:
    """Marks a node as Unknown when its kubelet stops renewing the Lease, and later evicts its Pods."""

    def __init__(self) -> None:
        self.lease_revisions: dict[str, int] = {}
        self.last_heartbeat: dict[str, float] = {}  # On this controller's clock: the node's clock may be wrong.

    async def monitor_node_health(self, client: Client) -> None:
        """Checks the heartbeat of every node."""
        now = asyncio.get_running_loop().time()
        for lease in (await client.list(LEASES, "kube-node-lease")).items:
            if self.lease_revisions.get(lease.name) != lease.revision:
                self.lease_revisions[lease.name] = lease.revision
                self.last_heartbeat[lease.name] = now
        for node in (await client.list(NODES)).items:
            age_seconds = now - self.last_heartbeat.get(node.name, now)
            if age_seconds > GRACE_PERIOD_SECONDS and is_ready(node):
                status = {"conditions": [{"type": "Ready", "status": "Unknown"}]}
                await client.update_status(NODES, with_fields(node.object, status, "status"))
            if age_seconds > GRACE_PERIOD_SECONDS + TOLERATION_SECONDS:
                for pod in await active_pods(client):
                    if node_name(pod) == node.name:
                        await client.delete(PODS, pod.name, pod.namespace)


async def active_pods(client: Client) -> list[Stored]:
    """The Pods that are not being deleted. On a failed node they stay Terminating: no kubelet confirms their end."""
    return [pod for pod in (await client.list(PODS)).items if not pod.metadata.deletion_timestamp]


def node_name(pod: Stored) -> str:
    """The node that a Pod is bound to, or an empty string."""
    return pod.object["spec"].get("nodeName", "")


def is_ready(node: Stored) -> bool:
    """Whether the node's Ready condition is True."""
    return any(each["type"] == "Ready" and each["status"] == "True" for each in node.object["status"]["conditions"])


async def run_control_plane(client: Client) -> None:
    """Runs each control loop once a second."""
    node_controller = NodeController()
    while True:
        await node_controller.monitor_node_health(client)
        await reconcile_replica_sets(client)
        await schedule_pods(client)
        await asyncio.sleep(1)


def create_cluster() -> SimCluster:
    """Three nodes without kubesim's controllers. No controller creates ServiceAccounts, so Pods must not need one."""
    return SimCluster(nodes=3, without=["scheduler", "controller-manager", "ServiceAccount"])


async def create_web(cluster: SimCluster) -> None:
    """Creates a ReplicaSet of six Pods."""
    template = {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "web", "image": "nginx"}]}}
    spec = {"replicas": 6, "selector": {"matchLabels": {"app": "web"}}, "template": template}
    await cluster.apply({"apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": {"name": "web"}, "spec": spec})


async def main() -> None:
    """Powers off a node and prints where the Pods run afterwards."""
    async with create_cluster() as cluster:
        control_plane = asyncio.create_task(run_control_plane(cluster.client))
        await create_web(cluster)
        await cluster.run_for(60)
        cluster.faults.crash("node-2")
        await cluster.run_for(400)
        print(await cluster.kubectl("get nodes,pods -o wide"))
        control_plane.cancel()


if __name__ == "__main__":
    run(main)
