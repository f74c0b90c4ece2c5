"""Records the decisions of one kubelet about its Pods and its node.

A container waits for one thing at a time: an image, a backoff, a probe or its grace period. All these waits have the
topic `kubelet.container`, so each replaces the previous one. The waits of a whole Pod have the topic `kubelet.pod`.
Why a container was restarted or a Pod was terminated has other topics, and so outlasts those waits.

Upstream has no counterpart: a real kubelet only writes log lines and events.
"""

from contextlib import AbstractContextManager, nullcontext

from kubesim.kubelet.pod_state import PodState
from kubesim.sim import Decision, DecisionLog, DecisionScope, Effect, Rule


class KubeletDecisions:
    """The decision log as one kubelet uses it. `by` is the name of the kubelet's client."""

    def __init__(self, log: DecisionLog, by: str, node: str) -> None:
        self._log = log
        self._by = by
        self._node = f"Node {node}"

    def record(self, pod: PodState, decision: Decision) -> AbstractContextManager[None]:
        """Records a decision about a Pod. Writes inside a `with` block are attributed to it."""
        if pod.is_static:  # Users see the mirror Pod, which has the same name but another UID.
            return self.record_by_name(pod.stored.key, decision)
        if pod.gone:
            latest = self._log.latest(f"Pod {pod.stored.key}", decision.rule.topic, decision.part)
            if latest is not None and latest.uid != pod.uid:
                return nullcontext()  # The name may belong to a replacement Pod by now.
        return self._log.record(self._by, pod.stored, decision)

    def record_by_name(self, key: str, decision: Decision) -> DecisionScope:
        """Records a decision about a static Pod."""
        return self._log.record(self._by, f"Pod {key}", decision)

    def resolve(self, pod: PodState, decision: Decision) -> None:
        """Records a decision about a Pod only if it ends a wait or a refusal."""
        latest = self._log.latest(f"Pod {pod.stored.key}", decision.rule.topic, decision.part)
        if latest is not None and latest.rule.effect in (Effect.WAITS, Effect.REFUSES) and latest.uid in ("", pod.uid):
            self.record(pod, decision)

    def end_waits(self, pod: PodState) -> None:
        """Ends the waits of a Pod's containers and volumes, because the kubelet will not retry them."""
        for container in (*pod.spec.init_containers, *pod.spec.containers, *pod.spec.ephemeral_containers):
            self.resolve(pod, CONTAINER_WAIT_ENDED(part=container.name))
        for volume in pod.spec.volumes:
            self.resolve(pod, MOUNT_CANCELLED(part=volume.name))

    def record_for_node(self, decision: Decision) -> DecisionScope:
        """Records a decision about the kubelet's node."""
        return self._log.record(self._by, self._node, decision)

    def resolve_for_node(self, decision: Decision) -> None:
        """Records a decision about the node only if it ends a wait or a refusal."""
        self._log.resolve(self._by, self._node, decision)


CONTAINER_WAIT_ENDED = Rule(
    "kubelet.container.wait-ended",
    Effect.SETTLED,
    brief="container {part}: no longer waiting",
    text="The earlier wait of container {part} of Pod {name} has ended.",
)
MOUNT_CANCELLED = Rule(
    "kubelet.volume.cancelled",
    Effect.SETTLED,
    brief="volume {part}: no more mount attempts",
    text="The kubelet stopped trying to mount volume {part} of Pod {name}.",
)
