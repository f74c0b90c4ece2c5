"""The API requests of the node lifecycle controller that change taints and labels, and mark Pods as not ready.

Upstream: SwapNodeControllerTaint and MarkPodsNotReady in pkg/controller/util/node, and AddOrUpdateTaintOnNode in
pkg/controller.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.resources import NODES, PODS
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Pod
from kubesim.client.client import Client
from kubesim.client.events import EventRecorder
from kubesim.client.retry import retry_on_conflict
from kubesim.controllers.node_lifecycle import rules
from kubesim.controllers.pod_conditions import with_pod_condition
from kubesim.controllers.pods import get_pod_ready_condition, node_name
from kubesim.controllers.taints import TaintKey, with_taint, without_taint
from kubesim.sim import Decision, DecisionScope, Simulation

TAINT_BACKOFF = (0.1, 0.1, 0.1, 0.1)


class NodeWriter:
    """Writes taints, labels, Pod conditions and Events."""

    def __init__(self, client: Client, recorder: EventRecorder, sim: Simulation) -> None:
        self._client = client
        self._recorder = recorder
        self._clock = sim.clock
        self._decisions = sim.decisions

    def decide(self, subject: Stored, decision: Decision) -> DecisionScope:
        """Records a decision of the node controller."""
        return self._decisions.record(self._client.name, subject, decision)

    def resolve(self, subject: Stored, decision: Decision) -> None:
        """Records a decision only if it ends a wait."""
        self._decisions.resolve(self._client.name, subject, decision)

    async def swap_taints(self, name: str, add: Sequence[TaintKey], remove: Sequence[TaintKey]) -> None:
        """Adds taints to a node, then removes others, in two writes as upstream does."""
        if add:
            now = self._clock.timestamp()
            await self._change_taints(name, lambda taints: _apply_each(with_taint, taints, add, now))
        if remove:
            await self._change_taints(name, lambda taints: _apply_each(without_taint, taints, remove))

    async def set_labels(self, name: str, labels: Mapping[str, str]) -> None:
        """Adds labels to a node, or changes their values."""
        await self._client.patch(NODES, name, {"metadata": {"labels": labels}})

    async def mark_pods_not_ready(self, pods: Iterable[Stored]) -> bool:
        """Sets Ready=False on the Pods, which removes them from Service endpoints. Returns False if a write failed."""
        is_complete = True
        for pod in pods:
            current = get_pod_ready_condition(pod.view(Pod))
            if current is None or current.status == "False":
                continue
            try:
                await self._mark_not_ready(pod)
            except NotFoundError:
                continue  # The Pod was deleted in the meantime.
            except ApiError, TransportError:
                is_complete = False
            self._recorder.event(pod, "Warning", "NodeNotReady", "Node is not ready")
        return is_complete

    def record_node_event(self, node: Stored, reason: str, message: str) -> None:
        """Records an Event that refers to the node by name and UID."""
        reference: Object = {"kind": "Node", "name": node.name, "uid": node.uid, "apiVersion": "v1"}
        self._recorder.event(reference, "Normal", reason, message)

    async def _mark_not_ready(self, pod: Stored) -> None:
        ready = next(condition for condition in pod.object["status"]["conditions"] if condition["type"] == "Ready")
        changed = with_pod_condition(pod.object, ready | {"status": "False"}, self._clock.timestamp())
        with self.decide(pod, rules.MARK_POD_NOT_READY(node=node_name(pod))):
            await self._client.update_status(PODS, changed)

    async def _change_taints(self, name: str, change: Callable[[list[Object]], list[Object]]) -> None:
        """Applies `change` to the node's current taints, and retries after a conflict."""

        async def attempt() -> None:
            node = await self._client.get(NODES, name)
            before: list[Object] = node.object["spec"].get("taints") or []
            after = change(before)
            if after != before:
                metadata = {"resourceVersion": node.metadata.resource_version}
                await self._client.patch(NODES, name, {"metadata": metadata, "spec": {"taints": after or None}})

        await retry_on_conflict(TAINT_BACKOFF, attempt)


def _apply_each(
    step: Callable[..., list[Object]], taints: list[Object], keys: Iterable[TaintKey], *arguments: str
) -> list[Object]:
    """Applies `step` to the taints once for each key."""
    for key in keys:
        taints = step(taints, key, *arguments)
    return taints
