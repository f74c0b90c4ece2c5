"""Says why the Pods of a copy are not ready, with the root cause that `kubesim why` finds."""

import re
from functools import cached_property

from kubesim.api.conditions import condition, is_ready
from kubesim.api.meta import controller_of, field
from kubesim.api.resources import PODS
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.history.narration.meaning import STARTING
from kubesim.why import ClusterHistory, why
from kubesim.why.facts.reports import container_statuses

EQUAL_PODS = ("ReplicaSet", "ReplicationController", "Job")  # The Pods of these owners differ only in their names.


class Causes:
    """The causes at one moment. Equal Pods with the same root cause get the same words, so a table groups them."""

    def __init__(self, cluster: SimCluster) -> None:
        self._cluster = cluster
        self._by_likeness: dict[object, str] = {}
        self._by_identity: dict[object, str] = {}

    def state_of(self, pod: Object) -> tuple[str, str]:
        """`Ready`, or the Pod's phase and the reason for it."""
        phase = field(pod, "status.phase") or ""
        if is_ready(pod) or phase == "Succeeded":
            return "Ready" if is_ready(pod) else phase, ""
        owner = controller_of(pod) or {}
        source = owner["uid"] if owner.get("kind") in EQUAL_PODS else pod["metadata"]["uid"]
        errors = _waiting_reasons(pod)
        likeness = (source, phase, field(pod, "spec.nodeName"), condition(pod, "PodScheduled").get("message"), errors)
        if likeness not in self._by_likeness:
            self._by_likeness[likeness] = self._explain(pod["metadata"], source, errors)
        return phase, self._by_likeness[likeness]

    @cached_property
    def _past(self) -> ClusterHistory:
        return ClusterHistory(self._cluster)

    def _explain(self, metadata: Object, source: str, errors: tuple[str, ...]) -> str:
        answer = why(self._past, PODS, f"{metadata['namespace']}/{metadata['name']}", attempts=False)
        if answer is None or answer.cause is None:
            return ""
        text = re.sub(rf"\bPod {re.escape(metadata['name'])}(?![-\w])", "the Pod", answer.cause.text)
        text = re.sub(r"(^|\. )the Pod", r"\1The Pod", text)
        if unnamed := [each for each in errors if each not in text]:
            text += f" Its status is {', '.join(unnamed)}."
        return self._by_identity.setdefault((answer.cause.identity, source), text)


def _waiting_reasons(pod: Object) -> tuple[str, ...]:
    """The errors that `kubectl get pods` shows for a Pod's containers, such as CrashLoopBackOff."""
    reasons = dict.fromkeys(field(each, "state.waiting.reason") for each in container_statuses(pod))
    return tuple(each for each in reasons if each and each not in STARTING)
