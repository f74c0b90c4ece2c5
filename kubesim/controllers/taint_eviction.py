"""The taint eviction controller: deletes the Pods on a node with a NoExecute taint when their tolerations expire.

A Pod without a matching toleration is evicted immediately. The DefaultTolerationSeconds admission plugin gives Pods a
toleration of 300 s for the not-ready and unreachable taints. So a Pod on a failed node is deleted 300 s after the node
is tainted, unless the node recovers first. The Pod then stays Terminating, because no kubelet confirms that its
containers have stopped. Its ReplicaSet replaces it anyway.

This controller deletes Pods directly and does not use the Eviction API, so PodDisruptionBudgets do not apply. Unlike
upstream, it checks the UID, so it never deletes a new Pod with the same name that it has not seen yet.
Upstream: pkg/controller/tainteviction.
"""

import asyncio
from contextlib import nullcontext
from typing import NamedTuple

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.resources import NODES, PODS
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Node, Pod, Taint
from kubesim.client.workqueue import WorkQueue
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.pod_conditions import disruption_target, status_patch, with_pod_condition
from kubesim.controllers.pods import NODE_INDEX, node_name, pods_by_node
from kubesim.controllers.taints import (
    NOT_READY,
    UNREACHABLE,
    get_min_toleration_seconds,
    get_no_execute_taints,
    tolerates_all,
)
from kubesim.sim import NANOSECONDS_PER_SECOND, Decision, Effect, Rule, Tasks

DELETE_TRIES_MAX = 5
DELETE_RETRY_SECONDS = 0.01
DELETE_WORKERS = 8


class Eviction(NamedTuple):
    """A scheduled eviction: when the toleration period began, and its timer (None once the deletion has started)."""

    since_ns: int
    timer: asyncio.TimerHandle | None
    pod: Stored
    reason: Decision  # Recorded when the deletion starts.


class TaintEvictionController(Controller):
    """Keeps an eviction timer for each Pod on a tainted node. The queue holds node names and Pod keys."""

    name = "taint-eviction-controller"
    workers = 8

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._tainted_nodes: dict[str, tuple[Taint, ...]] = {}
        self._evictions: dict[str, Eviction] = {}
        self._deletions: WorkQueue[str] = WorkQueue(self.sim, f"{self.name}/deletions")
        self._nodes = self.informers.of(NODES)
        self._pods = pods_by_node(self.informers)
        self._nodes.add_handler(on_add=self._node_added, on_update=self._node_updated, on_delete=self.enqueue)
        self._pods.add_handler(on_add=self._pod_added, on_update=self._pod_updated, on_delete=self._pod_deleted)

    def background(self, tasks: Tasks) -> None:
        """Starts the workers that delete the Pods whose tolerations have expired."""
        for number in range(DELETE_WORKERS):
            tasks.spawn(self._deletion_worker(), f"delete-{number}")

    async def reconcile(self, key: str) -> None:
        """Checks all Pods of a node, or a single Pod, against the node's NoExecute taints."""
        if "/" in key:
            self._handle_pod_update(key)
        else:
            self._handle_node_update(key)

    def _handle_node_update(self, name: str) -> None:
        node = self._nodes.get(name)
        if node is None:
            self._tainted_nodes.pop(name, None)
            for pod in self._pods.by_index(NODE_INDEX, name):
                if pod.key not in self._evictions:  # Scheduled evictions still take place.
                    self.resolve(pod, NO_TAINT(node=name))
            return
        taints = get_no_execute_taints(node.view(Node).spec.taints)
        if taints:
            self._tainted_nodes[name] = taints
        else:
            self._tainted_nodes.pop(name, None)
        for pod in self._pods.by_index(NODE_INDEX, name):
            self._process_pod_on_node(pod, taints)

    def _handle_pod_update(self, key: str) -> None:
        pod = self._pods.get(key)
        if pod is None:
            self._cancel_eviction(key)
            return
        scheduled = self._evictions.get(key)
        if scheduled is not None and scheduled.pod.uid != pod.uid:
            self._cancel_eviction(key)  # The Pod was deleted, and a new one has its name.
        taints = self._tainted_nodes.get(node_name(pod))
        if taints:
            self._process_pod_on_node(pod, taints)

    def _process_pod_on_node(self, pod: Stored, taints: tuple[Taint, ...]) -> None:
        """Schedules, reschedules or cancels the eviction of a Pod."""
        tolerations = pod.view(Pod).spec.tolerations
        seconds = get_min_toleration_seconds(taints, tolerations)
        if seconds is None:
            self._cancel_eviction(pod.key)
            self._report_no_eviction(pod, taints)
            return
        now_ns = self.sim.loop.now_ns
        scheduled = self._evictions.get(pod.key)
        is_counting = scheduled is not None and (scheduled.since_ns < now_ns or scheduled.timer is None)
        if is_counting and tolerates_all(taints, tolerations):
            return  # A countdown that has begun is neither restarted nor shortened.
        self._cancel_eviction(pod.key)
        node = node_name(pod)
        taint = get_limiting_taint(pod, taints, seconds)
        if seconds == 0:
            self._evictions[pod.key] = Eviction(now_ns, None, pod, NOT_TOLERATED(node=node, taint=taint))
            self._deletions.add(pod.key)
            return
        expiry_ns = now_ns + seconds * NANOSECONDS_PER_SECOND
        timer = self.sim.loop.call_at_ns(expiry_ns, self._on_toleration_expired, pod.key)
        self._evictions[pod.key] = Eviction(now_ns, timer, pod, EXPIRED(node=node, taint=taint, seconds=seconds))
        if not pod.metadata.deletion_timestamp:
            waits_for = [f"Node {node}"]
            self.decide(
                pod, COUNTDOWN(node=node, taint=taint, seconds=seconds, wait_seconds=seconds, waits_for=waits_for)
            )

    def _report_no_eviction(self, pod: Stored, taints: tuple[Taint, ...]) -> None:
        node = node_name(pod)
        keys = [taint.key for taint in taints]
        if NOT_READY in keys or UNREACHABLE in keys:
            self.decide(pod, STAYS_ON_FAILED_NODE(node=node, taints=keys))
        elif keys:
            self.decide(pod, TOLERATED(node=node, taints=keys))
        elif self.sim.decisions.latest(f"Pod {pod.key}", NO_TAINT.topic) and not pod.metadata.deletion_timestamp:
            self.decide(pod, NO_TAINT(node=node))
        else:
            self.resolve(pod, NO_TAINT(node=node))

    def _cancel_eviction(self, key: str) -> None:
        scheduled = self._evictions.pop(key, None)
        if scheduled is not None and scheduled.timer is not None:
            scheduled.timer.cancel()
            self._record_event(key, "Cancelling deletion of Pod")

    def _on_toleration_expired(self, key: str) -> None:
        """Queues the deletion. The timer keeps the context that started it, so the trace shows the taint as cause."""
        self._evictions[key] = self._evictions[key]._replace(timer=None)
        self._deletions.add(key)

    async def _deletion_worker(self) -> None:
        while True:
            key = await self._deletions.get()
            eviction = self._evictions.get(key)
            try:
                with self.decide(eviction.pod, eviction.reason) if eviction else nullcontext():
                    await self._evict_pod(key)
            finally:
                if eviction is not None and self._evictions.get(key) is eviction:
                    del self._evictions[key]
                self._deletions.done(key)

    async def _evict_pod(self, key: str) -> None:
        """Evicts a Pod. After five failed attempts, the eviction is dropped until the Pod or its node changes."""
        self._record_event(key, "Marking for deletion Pod")
        last_error = ""
        for _ in range(DELETE_TRIES_MAX):
            try:
                await self._add_condition_and_delete_pod(key)
            except (ApiError, TransportError) as error:
                last_error = str(error)
                self.sim.trace.emit("reconcile_failed", controller=self.name, key=key, error=last_error)
                await asyncio.sleep(DELETE_RETRY_SECONDS)
            else:
                return
        if eviction := self._evictions.get(key):
            self.decide(eviction.pod, DELETE_FAILED(attempts=DELETE_TRIES_MAX, error=last_error))

    async def _add_condition_and_delete_pod(self, key: str) -> None:
        namespace, _, name = key.partition("/")
        live = await self.client.get(PODS, name, namespace)
        cached = self._pods.get(key)
        if cached is not None and cached.uid != live.uid:
            return  # The Pod was replaced by one with the same name, which is not in the cache yet.
        pod = live.object
        condition = disruption_target(live, "DeletionByTaintManager", "Taint manager: deleting due to NoExecute taint")
        marked = with_pod_condition(pod, condition, self.sim.clock.timestamp())
        if marked is not pod:
            await self.client.patch(PODS, name, status_patch(pod, marked), namespace, subresource="status")
        await self.client.delete(PODS, name, namespace, uid=live.uid)

    def _record_event(self, key: str, action: str) -> None:
        """Records an Event that refers to the Pod by name only, as upstream does."""
        namespace, _, name = key.partition("/")
        reference: Object = {"kind": "Pod", "namespace": namespace, "name": name, "apiVersion": "v1"}
        self.recorder.event(reference, "Normal", "TaintManagerEviction", f"{action} {key}")

    def _node_added(self, node: Stored) -> None:
        if node.view(Node).spec.taints:
            self.enqueue(node)

    def _node_updated(self, old: Stored, node: Stored) -> None:
        if get_no_execute_taints(old.view(Node).spec.taints) != get_no_execute_taints(node.view(Node).spec.taints):
            self.enqueue(node)

    def _pod_added(self, pod: Stored) -> None:
        if self._tainted_nodes and node_name(pod) in self._tainted_nodes:
            self.enqueue(pod)

    def _pod_updated(self, old: Stored, pod: Stored) -> None:
        if not self._tainted_nodes or node_name(pod) not in self._tainted_nodes:
            return
        before = old.view(Pod).spec
        after = pod.view(Pod).spec
        if (before.node_name, before.tolerations) != (after.node_name, after.tolerations):
            self.enqueue(pod)

    def _pod_deleted(self, pod: Stored) -> None:
        if pod.key in self._evictions:
            self.enqueue(pod)


def get_limiting_taint(pod: Stored, taints: tuple[Taint, ...], seconds: int) -> str:
    """Returns the key of the first taint that a Pod tolerates for only `seconds`."""
    tolerations = pod.view(Pod).spec.tolerations
    return next(taint.key for taint in taints if get_min_toleration_seconds([taint], tolerations) == seconds)


COUNTDOWN = Rule(
    "taint-eviction.countdown",
    Effect.WAITS,
    brief="evicted in {wait}, when its toleration of {seconds:duration} expires",
    text="Pod {name} is evicted in {wait}, because Node {node} has the taint {taint}:NoExecute and the Pod "
    "tolerates it for only {seconds:duration}.",
    remedy="The eviction is cancelled if the node loses its NoExecute taints first. A lower `tolerationSeconds` "
    "makes new Pods leave sooner.",
    controlled_by="spec.tolerations[].tolerationSeconds",
)
EXPIRED = Rule(
    "taint-eviction.toleration-expired",
    Effect.ACTS,
    brief="the toleration of {seconds:duration} for the node's taint has expired",
    text="The taint eviction controller deleted Pod {name}, because Node {node} had the taint {taint}:NoExecute "
    "and the Pod's toleration of {seconds:duration} had expired. PodDisruptionBudgets do not apply to this "
    "deletion.",
    controlled_by="spec.tolerations[].tolerationSeconds",
)
NOT_TOLERATED = Rule(
    "taint-eviction.not-tolerated",
    Effect.ACTS,
    brief="the Pod does not tolerate the node's NoExecute taint",
    text="The taint eviction controller deleted Pod {name} at once, because Node {node} had the taint "
    "{taint}:NoExecute, which the Pod did not tolerate for any time. PodDisruptionBudgets do not apply to "
    "this deletion.",
    controlled_by="spec.tolerations",
)
STAYS_ON_FAILED_NODE = Rule(
    "taint-eviction.tolerates-node-failure",
    Effect.REFUSES,
    brief="tolerates the node failure indefinitely, so it is not evicted",
    text="The taint eviction controller does not evict Pod {name} from Node {node}, because the Pod tolerates "
    "{taints:list} without a time limit.",
    remedy="Set `tolerationSeconds` in the toleration, or delete the Pod.",
    controlled_by="spec.tolerations",
)
TOLERATED = Rule(
    "taint-eviction.tolerated",
    Effect.SETTLED,
    brief="tolerates {taints:list}, so it is not evicted",
    text="Pod {name} tolerates the NoExecute {taints:?taint|taints} {taints:list} of Node {node} without a time "
    "limit, so the taint eviction controller does not evict it.",
    controlled_by="spec.tolerations",
)
NO_TAINT = Rule(
    "taint-eviction.taint-removed",
    Effect.SETTLED,
    brief="the taint is gone, so the Pod is not evicted",
    text="Node {node} no longer has a NoExecute taint, so no eviction of Pod {name} is scheduled.",
)
DELETE_FAILED = Rule(
    "taint-eviction.delete-failed",
    Effect.REFUSES,
    brief="eviction failed {attempts:#time}: no more retries",
    text="The taint eviction controller stopped trying to delete Pod {name} after {attempts:#attempt}. The last "
    "one returned: {error}",
    remedy="Fix that error, and then delete the Pod or change the NoExecute taints of its node.",
)
