"""Scripted kubelets for the generated cases. They only send heartbeats and report conditions."""

from dataclasses import dataclass
from datetime import UTC, datetime

from kubesim.api.resources import LEASES, NODES, PODS
from kubesim.api.stored import Object
from kubesim.labs import Run

from .nodes import HEARTBEAT_SECONDS, SKEWS, get_node, ready_status

LEASE_NAMESPACE = "kube-node-lease"
KUBELETS = "kubelets"  # The key in `run.state`.
NEVER = float("inf")


@dataclass
class Kubelet:
    """The kubelet of one node. The times are those of its next updates of the Lease, the Node and the Pods."""

    name: str
    ready: str
    renews_at: float = NEVER
    reports_at: float = NEVER
    corrects_at: float = NEVER

    @property
    def is_running(self) -> bool:
        """Whether it sends heartbeats."""
        return self.renews_at != NEVER

    def stop(self) -> None:
        """Stops all of its requests."""
        self.renews_at = NEVER
        self.corrects_at = NEVER
        self.reports_at = NEVER

    async def tick(self, run: Run) -> None:
        """Sends the requests that are due."""
        if run.now >= self.reports_at:
            self.reports_at = NEVER
            self.corrects_at = run.now + HEARTBEAT_SECONDS
            await run.cluster.client.update_status(NODES, unversioned(get_node(run, self.name), self.status(run)))
        if run.now >= self.corrects_at:
            self.corrects_at = NEVER
            await self.correct_pods(run)
        if run.now >= self.renews_at:
            self.renews_at += HEARTBEAT_SECONDS
            await self.renew(run)

    async def renew(self, run: Run) -> None:
        """Creates or renews the Lease."""
        renewed = self._clock(run).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        spec = {"holderIdentity": self.name, "leaseDurationSeconds": 40, "renewTime": renewed}
        if run.get(LEASES, f"{LEASE_NAMESPACE}/{self.name}") is not None:
            await run.cluster.client.merge_patch(LEASES, self.name, {"spec": spec}, LEASE_NAMESPACE)
            return
        metadata = {"name": self.name, "namespace": LEASE_NAMESPACE}
        lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": metadata, "spec": spec}
        await run.cluster.client.create(LEASES, lease)

    def status(self, run: Run) -> Object:
        """The status of the Node, in which Ready is neither the first nor the last condition."""
        now = self._clock(run).strftime("%Y-%m-%dT%H:%M:%SZ")
        statuses = {"MemoryPressure": "False", "Ready": self.ready, "example.com/Inspected": "True"}
        times = {"lastHeartbeatTime": now, "lastTransitionTime": now}
        return {"conditions": [{"type": name, "status": status, **times} for name, status in statuses.items()]}

    async def correct_pods(self, run: Run) -> None:
        """Reports the Pods as Ready again."""
        for pod in run.objects(PODS):
            if pod["spec"]["nodeName"] == self.name and ready_status(pod) == "False":
                await report_ready(run, pod)

    def _clock(self, run: Run) -> datetime:
        skew = run.state.get(SKEWS, {}).get(self.name, 0)
        return datetime.fromtimestamp(run.cluster.sim.clock.unix_ns() / 1e9 + skew, UTC)


def kubelets_of(run: Run) -> dict[str, Kubelet]:
    """The kubelets of a case, by node."""
    return run.state.setdefault(KUBELETS, {})


async def report_ready(run: Run, pod: Object) -> None:
    """Reports a Pod as Running and Ready."""
    conditions = [{"type": name, "status": "True"} for name in ("Initialized", "Ready", "ContainersReady")]
    await run.cluster.client.update_status(PODS, unversioned(pod, {"phase": "Running", "conditions": conditions}))


def unversioned(obj: Object, status: Object) -> Object:
    """An object with a new status, for an update that cannot conflict."""
    return {**obj, "metadata": {**obj["metadata"], "resourceVersion": ""}, "status": status}
