"""The Pod garbage collector: force-deletes Pods that no kubelet will clean up.

Every 20 s it deletes:

- terminated Pods, if there are more than the threshold,
- terminating Pods on nodes with the out-of-service taint,
- orphaned Pods, whose node has been missing for 40 s and is confirmed missing by the API server,
- terminating Pods that were never scheduled.

Each Pod is marked Failed first, and then deleted with a grace period of 0. Unlike upstream, the deletion has the
UID as a precondition, so a stale cache cannot delete a new Pod with the same name, and it is not repeated for a
Pod that only finalizers keep.
Upstream: pkg/controller/podgc.
"""

from collections.abc import Iterable

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.meta import with_fields
from kubesim.api.resources import NODES, PODS
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Node, Pod
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.pod_conditions import disruption_target, status_patch, with_pod_condition
from kubesim.controllers.pods import NODE_INDEX, is_pod_terminal, node_name, pods_by_node
from kubesim.controllers.taints import OUT_OF_SERVICE, is_node_ready
from kubesim.sim import NANOSECONDS_PER_SECOND, Decision, Effect, Rule, Tasks, because

PERIOD_SECONDS = 20.0
QUARANTINE_NS = 40_000_000_000
TERMINATED_PODS_MAX = 12_500  # --terminated-pod-gc-threshold
NON_TERMINAL_PHASES = ("Pending", "Running", "Unknown")
NODE_DELETED_MESSAGE = "PodGC: node no longer exists"


class PodGarbageCollector(Controller):
    """A periodic controller. Its work queue stays empty."""

    name = "pod-garbage-collector-controller"
    service_account = "pod-garbage-collector"

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._nodes = self.informers.of(NODES)
        self._pods = pods_by_node(self.informers)
        self._quarantine: dict[str, int] = {}  # Missing node → the end of its quarantine.
        self._next_pass_ns = self.sim.loop.now_ns
        self._nodes.add_handler(on_add=self._node_changed, on_update=self._node_updated, on_delete=self._node_deleted)
        self._pods.add_handler(on_add=self._pod_changed, on_update=lambda _old, new: self._pod_changed(new))

    def background(self, tasks: Tasks) -> None:
        """Starts the periodic check."""
        tasks.spawn(self._run_gc_loop(), "sweep")

    async def reconcile(self, key: str) -> None:
        """Does nothing: no key is ever enqueued."""

    async def _run_gc_loop(self) -> None:
        while True:
            with because("timer pod-garbage-collector/sweep"):
                await self._gc()
            self._next_pass_ns = self.sim.loop.now_ns + round(PERIOD_SECONDS * NANOSECONDS_PER_SECOND)
            await self.sim.loop.sleep_period(PERIOD_SECONDS, lambda: not self._quarantine)

    async def _gc(self) -> None:
        """Runs one garbage collection pass."""
        victims = [(pod, TOO_MANY_TERMINATED(limit=TERMINATED_PODS_MAX)) for pod in self._excess_terminated_pods()]
        victims += [(pod, NODE_OUT_OF_SERVICE(node=node_name(pod))) for pod in self._pods_on_out_of_service_nodes()]
        for pod, reason in victims:
            await self._mark_failed_and_delete_pod(pod, reason)
        for name in await self._discover_deleted_nodes():
            for pod in self._pods.by_index(NODE_INDEX, name):
                await self._mark_failed_and_delete_pod(pod, NODE_DELETED(node=name), NODE_DELETED_MESSAGE)
        for pod in plan_terminating(self._pods.by_index(NODE_INDEX, "")):
            await self._mark_failed_and_delete_pod(pod, NEVER_SCHEDULED())

    def _excess_terminated_pods(self) -> list[Stored]:
        return plan_terminated(self._pods.list(), TERMINATED_PODS_MAX) if len(self._pods) > TERMINATED_PODS_MAX else []

    def _pods_on_out_of_service_nodes(self) -> list[Stored]:
        node_names = [node.name for node in self._nodes.list() if is_out_of_service(node)]
        return plan_terminating([pod for name in node_names for pod in self._pods.by_index(NODE_INDEX, name)])

    async def _discover_deleted_nodes(self) -> list[str]:
        """Returns the nodes that still have Pods, have completed their quarantine, and no longer exist."""
        now_ns = self.sim.loop.now_ns
        for name in self._pods.index_values(NODE_INDEX):
            if name and self._nodes.get(name) is None and self._uncollected_pods(name):
                until_ns = self._quarantine.setdefault(name, now_ns + QUARANTINE_NS)
                if until_ns > now_ns:
                    self._report_quarantine(name, until_ns)
        deleted = []
        for name in [name for name, until_ns in self._quarantine.items() if until_ns <= now_ns]:
            del self._quarantine[name]
            if self._nodes.get(name) is not None:
                continue
            if self._uncollected_pods(name):
                self._quarantine[name] = now_ns + QUARANTINE_NS  # The next attempt, in case this one fails.
            if await self._is_node_deleted(name):
                deleted.append(name)
        return deleted

    def _uncollected_pods(self, node: str) -> list[Stored]:
        return [pod for pod in self._pods.by_index(NODE_INDEX, node) if not is_collected(pod)]

    async def _is_node_deleted(self, name: str) -> bool:
        try:
            await self.client.get(NODES, name)
        except NotFoundError:
            return True
        except (ApiError, TransportError) as error:
            self.sim.trace.emit("reconcile_failed", controller=self.name, key=name, error=str(error))
        return False

    async def _mark_failed_and_delete_pod(self, pod: Stored, reason: Decision, message: str = "") -> None:
        """Marks a Pod as Failed and force-deletes it. With a message, also adds a DisruptionTarget condition."""
        if is_collected(pod):
            return
        try:
            failed = with_failure(pod, message, self.sim.clock.timestamp())
            with self.decide(pod, reason):
                if failed is not pod.object:
                    patch = status_patch(pod.object, failed)
                    await self.client.patch(PODS, pod.name, patch, pod.namespace, subresource="status")
                await self.client.delete(PODS, pod.name, pod.namespace, grace_period_seconds=0, uid=pod.uid)
        except (ApiError, TransportError) as error:
            self.sim.trace.emit("reconcile_failed", controller=self.name, key=pod.key, error=str(error))

    # -- informer handlers: they only record why a Pod is not collected -------------------------------

    def _pod_changed(self, pod: Stored) -> None:
        if "deletionTimestamp" in pod.object["metadata"] and (node := self._nodes.get(node_name(pod))):
            self._report_wait(pod, node)

    def _node_changed(self, node: Stored) -> None:
        for pod in self._pods.by_index(NODE_INDEX, node.name):
            self._report_wait(pod, node)

    def _node_updated(self, old: Stored, node: Stored) -> None:
        if needs_kubelet_to_return(old) != needs_kubelet_to_return(node):
            self._node_changed(node)

    def _node_deleted(self, node: Stored) -> None:
        start_ns = self._next_pass_ns
        now_ns = self.sim.loop.now_ns
        if start_ns < now_ns:  # Passes were skipped with idle time.
            start_ns = now_ns + (start_ns - now_ns) % round(PERIOD_SECONDS * NANOSECONDS_PER_SECOND)
        self._report_quarantine(node.name, self._quarantine.get(node.name, start_ns + QUARANTINE_NS))

    def _report_wait(self, pod: Stored, node: Stored) -> None:
        # The grace period becomes 0 when the kubelet confirms the termination, or when the deletion is forced.
        if pod.metadata.deletion_grace_period_seconds and needs_kubelet_to_return(node):
            self.decide(pod, KUBELET_UNREACHABLE(node=node.name, waits_for=[f"Node {node.name}"]))
        else:
            self.resolve(pod, NOT_WAITING(node=node.name))

    def _report_quarantine(self, node: str, until_ns: int) -> None:
        wait_seconds = (until_ns - self.sim.loop.now_ns) / NANOSECONDS_PER_SECOND
        for pod in self._uncollected_pods(node):
            self.decide(pod, NODE_MISSING(node=node, wait_seconds=wait_seconds))


def is_collected(pod: Stored) -> bool:
    """Whether a Pod has terminated and has been force-deleted, so that only its finalizers keep it."""
    is_forced = pod.metadata.deletion_grace_period_seconds == 0
    return is_forced and bool(pod.metadata.finalizers) and is_pod_terminal(pod.view(Pod))


def with_failure(pod: Stored, message: str, timestamp: str) -> Object:
    """Returns the Pod in phase Failed, or the same Pod if it has already terminated."""
    if is_pod_terminal(pod.view(Pod)):
        return pod.object
    failed = pod.object
    if message:
        failed = with_pod_condition(failed, disruption_target(pod, "DeletionByPodGC", message), timestamp)
    return with_fields(failed, {"phase": "Failed", "observedGeneration": pod.metadata.generation}, "status")


def plan_terminated(pods: Iterable[Stored], limit: int) -> list[Stored]:
    """Returns the terminated Pods beyond `limit`: evicted ones first, then the oldest."""
    terminated = [pod for pod in pods if pod.view(Pod).status.phase not in NON_TERMINAL_PHASES]
    terminated.sort(key=lambda pod: (pod.view(Pod).status.reason != "Evicted", *age_order(pod)))
    return terminated[: max(0, len(terminated) - limit)]


def plan_terminating(pods: Iterable[Stored]) -> list[Stored]:
    """Returns the Pods that are being deleted, oldest first."""
    return sorted([pod for pod in pods if pod.metadata.deletion_timestamp], key=age_order)


def is_out_of_service(node: Stored) -> bool:
    """Whether a node is not ready and has the out-of-service taint."""
    view = node.view(Node)
    return any(taint.key == OUT_OF_SERVICE for taint in view.spec.taints) and not is_node_ready(view)


def needs_kubelet_to_return(node: Stored) -> bool:
    """Whether a node is unreachable and has not been declared out of service, so its terminating Pods remain."""
    conditions = node.view(Node).status.conditions
    is_unreachable = any(each.type == "Ready" and each.status == "Unknown" for each in conditions)
    return is_unreachable and not is_out_of_service(node)


def age_order(pod: Stored) -> tuple[str, str]:
    """A sort key: creation time, then name."""
    return pod.metadata.creation_timestamp, pod.name


KUBELET_UNREACHABLE = Rule(
    "pod-gc.kubelet-unreachable",
    Effect.WAITS,
    brief="Terminating until the kubelet of Node {node} confirms",
    text="Pod {name} stays Terminating, because only the kubelet can confirm that its containers have stopped, and "
    "Node {node} is unreachable. The Pod garbage collector does not force the deletion, since the containers "
    "may still be running.",
    remedy="If Node {node} cannot be restored and is certainly powered off, delete the Node, add the taint "
    "node.kubernetes.io/out-of-service to it, or run `kubectl delete pod {name} -n {namespace} --force`.",
)
NODE_MISSING = Rule(
    "pod-gc.node-missing",
    Effect.WAITS,
    brief="Node {node} does not exist, so the Pod is deleted in {wait}",
    text="Pod {name} is bound to Node {node}, which does not exist. The Pod garbage collector gives the node time "
    "to register, and force-deletes the Pod in {wait}.",
    remedy="The Pod is kept if a Node named {node} registers before then.",
    controlled_by="spec.nodeName",
)
NOT_WAITING = Rule(
    "pod-gc.not-waiting",
    Effect.SETTLED,
    brief="no longer waiting for Node {node}",
    text="The Pod garbage collector no longer waits for Node {node} on behalf of Pod {name}.",
)
NODE_DELETED = Rule(
    "pod-gc.node-deleted",
    Effect.ACTS,
    brief="Node {node} does not exist, so the Pod is force-deleted",
    text="The Pod garbage collector force-deleted Pod {name}, because it was bound to Node {node}, which did not "
    "exist.",
    controlled_by="spec.nodeName",
)
NODE_OUT_OF_SERVICE = Rule(
    "pod-gc.out-of-service",
    Effect.ACTS,
    brief="Node {node} is out of service, so the Pod is force-deleted",
    text="The Pod garbage collector force-deleted the terminating Pod {name}, because Node {node} was not ready "
    "and had the taint node.kubernetes.io/out-of-service.",
)
NEVER_SCHEDULED = Rule(
    "pod-gc.unscheduled",
    Effect.ACTS,
    brief="the Pod was never scheduled, so it is force-deleted",
    text="The Pod garbage collector force-deleted the terminating Pod {name}, because it was never scheduled and "
    "so had no kubelet to confirm its termination.",
)
TOO_MANY_TERMINATED = Rule(
    "pod-gc.threshold",
    Effect.ACTS,
    brief="the cluster has more than {limit:#terminated Pod}",
    text="The Pod garbage collector deleted Pod {name}, because the cluster had more than {limit} terminated Pods. "
    "Evicted Pods are deleted first, and then the oldest.",
    controlled_by="--terminated-pod-gc-threshold",
)
