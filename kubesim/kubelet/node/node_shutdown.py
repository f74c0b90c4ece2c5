"""Graceful node shutdown: the kubelet delays the machine's shutdown until its Pods have terminated.

When systemd announces a shutdown, the kubelet reports the node as not ready ("node is shutting down") and rejects new
Pods. It then terminates its Pods in groups, lowest priority first, and waits for each group for at most its share of
the grace period. The Pods remain in the API: as Succeeded if all their containers exit with 0, and otherwise as Failed
with the reason Terminated.

The feature is disabled by default, as upstream. The containers then stop with the machine, and the Pods' statuses are
not updated.

Upstream: pkg/kubelet/nodeshutdown. Left out: cancelling a shutdown.
"""

import asyncio
from bisect import bisect_left
from collections.abc import Sequence
from functools import partial

from kubesim.api.node_records import SHUTDOWN_PERIOD
from kubesim.kubelet.eviction.pod_usage import SYSTEM_CRITICAL
from kubesim.kubelet.node.node_status import NodeReporter
from kubesim.kubelet.node_config import KubeletConfiguration, NodeConfig, PriorityGrace
from kubesim.kubelet.pod_state import DEFAULT_GRACE_SECONDS, PodState, Rejection, Stage
from kubesim.kubelet.pod_workers import PodWorkers
from kubesim.kubelet.status.pod_status import TERMINATED
from kubesim.sim import Effect, Rule, Simulation, because

MESSAGE = "Pod was terminated in response to imminent node shutdown."
REJECTION = ("NodeShutdown", "Pod was rejected: Pod was rejected as the node is shutting down.")
POLL_SECONDS = 0.1
MARGIN_SECONDS = 0.3  # systemd stops the kubelet slightly later, so it can still report Pods that got SIGKILL.


class NodeShutdown:
    """The shutdown manager of one kubelet."""

    def __init__(self, sim: Simulation, node: NodeConfig, workers: PodWorkers, reporter: NodeReporter) -> None:
        self._clock = sim.clock
        self._node = node
        self._workers = workers
        self._reporter = reporter
        if node.configuration.shuts_down_gracefully:
            sim.trace.snapshots[f"shutdown/{node.name}"] = partial(_publish_period, sim, node)

    def admit(self, _: PodState) -> Rejection | None:
        """Rejects every Pod while the node is shutting down."""
        if not self._reporter.shutting_down:
            return None
        return Rejection(*REJECTION, REJECT_DURING_SHUTDOWN(node=self._node.name))

    async def run(self) -> None:
        """Terminates all Pods, and returns when the machine may shut down."""
        configuration = self._node.configuration
        if not configuration.shuts_down_gracefully:
            return
        with because(f"shutdown of {self._node.name}"):
            self._reporter.event("Shutdown", "Shutdown manager detected shutdown event")
            self._reporter.shutting_down = True
            self._reporter.report_now()
            active = [pod for pod in self._workers.pods.values() if pod.stage in (Stage.SYNC, Stage.TERMINATING)]
            for grace_seconds, pods in group_by_priority(configuration, active):
                await self._kill_group(pods, grace_seconds)

    async def _kill_group(self, pods: Sequence[PodState], grace_seconds: float) -> None:
        """Terminates one group of Pods, and waits for them for at most the grace period."""
        deadline = self._clock.now() + grace_seconds + MARGIN_SECONDS
        for pod in pods:
            own = pod.spec.termination_grace_period_seconds
            seconds = min(grace_seconds, float(DEFAULT_GRACE_SECONDS if own is None else own))
            decision = TERMINATE_FOR_SHUTDOWN(node=self._node.name, grace=seconds, priority=pod.spec.priority or 0)
            self._workers.kill(pod, (TERMINATED, MESSAGE), seconds, MESSAGE, decision)
        while self._clock.now() < deadline:
            if all(pod.stage is Stage.FINISHED for pod in pods):
                return
            await asyncio.sleep(POLL_SECONDS)


def group_by_priority(
    configuration: KubeletConfiguration, pods: Sequence[PodState]
) -> list[tuple[float, list[PodState]]]:
    """Groups the Pods in termination order, each group with its grace period."""
    periods = sorted(configuration.shutdown_grace_period_by_pod_priority, key=lambda each: each.priority)
    if not periods:
        critical = configuration.shutdown_grace_period_critical_pods
        rest = configuration.shutdown_grace_period - critical
        periods = [PriorityGrace(0, rest), PriorityGrace(SYSTEM_CRITICAL, critical)]
    found: list[tuple[float, list[PodState]]] = [(period.seconds, []) for period in periods]
    priorities = [period.priority for period in periods]
    for pod in pods:
        priority = pod.spec.priority or 0
        index = bisect_left(priorities, priority)
        if index == len(priorities) or (index > 0 and priorities[index] > priority):
            index -= 1  # Use the next lower entry.
        found[index][1].append(pod)
    return found


def _publish_period(sim: Simulation, node: NodeConfig) -> None:
    if SHUTDOWN_PERIOD in sim.trace.details:
        seconds = sum(period for period, _ in group_by_priority(node.configuration, ()))
        sim.trace.publish(SHUTDOWN_PERIOD, node=node.name, seconds=seconds)


TERMINATE_FOR_SHUTDOWN = Rule(
    "kubelet.termination.node-shutdown",
    Effect.ACTS,
    brief="{node} is shutting down, so the Pod is terminated",
    text="The kubelet terminated Pod {name}, because {node} was shutting down. Pods are terminated in order of "
    "priority, and this one (priority {priority}) had a grace period of {grace:duration}.",
    remedy="The Pod is not restarted; only a controller can replace it. `kubectl drain {node}` before a shutdown "
    "respects PodDisruptionBudgets.",
    controlled_by="shutdownGracePeriod, shutdownGracePeriodCriticalPods, shutdownGracePeriodByPodPriority",
)
REJECT_DURING_SHUTDOWN = Rule(
    "kubelet.admission.node-shutdown",
    Effect.REFUSES,
    brief="rejected: {node} is shutting down",
    text="The kubelet rejected Pod {name} with NodeShutdown, because {node} was shutting down.",
    remedy="Create a new Pod on another node.",
    controlled_by="shutdownGracePeriod",
)
