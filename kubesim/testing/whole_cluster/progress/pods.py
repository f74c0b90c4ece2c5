"""The progress of single Pods, from scheduling to deletion."""

from __future__ import annotations

import math
from collections.abc import Iterator

from kubesim.api.stored import Object
from kubesim.testing.whole_cluster.desired import toleration_seconds
from kubesim.testing.whole_cluster.generators.pods import flaw_of, is_generated
from kubesim.testing.whole_cluster.generators.workloads import NAMES
from kubesim.testing.whole_cluster.progress.situation import Situation

DEPENDENTS = (*NAMES, "Pod", "ControllerRevision", "EndpointSlice", "PersistentVolumeClaim")


def scheduling(situation: Situation) -> Iterator[str]:
    """A Pod stays Pending only if it fits on no node, even by preemption, and then it says so."""
    state = situation.state
    everything = state.all_pods()
    for pod in state.all("Pod"):
        if pod.node or not pod.is_active or not is_generated(pod):
            continue
        if pod.condition("PodScheduled").get("status") != "False":
            yield f"{pod} has had no scheduling attempt"
        if situation.lacks_claim(pod):
            continue
        for node in state.all("Node"):
            problems = state.placement_problems(pod, node.name, everything)
            kept = [
                each for each in everything if each.node != node.name or each.spec["priority"] >= pod.spec["priority"]
            ]
            if not problems:
                yield f"{pod} fits on {node.name}"
            elif "Pod affinity" not in problems and not state.placement_problems(pod, node.name, kept):
                yield f"{pod} fits on {node.name} by preemption"


def evictions(situation: Situation) -> Iterator[str]:
    """A Pod on a lost node is not Ready, and is evicted. A Pod on a deleted node is removed."""
    for pod in situation.state.all("Pod"):
        node = situation.state.get("Node", pod.node)
        if pod.node and node is None:
            yield f"{pod} is on the deleted node {pod.node}"
        if node is None or not pod.is_active:
            continue
        if pod.node in situation.lost_nodes and pod.is_ready:
            yield f"{pod} is Ready on the lost node {pod.node}"
        is_recreated = pod.controller.get("kind") == "DaemonSet"
        if toleration_seconds(pod, node) < math.inf and not is_recreated and is_generated(pod):
            yield f"{pod} is still on {pod.node}"


def execution(situation: Situation) -> Iterator[str]:
    """A healthy server is Ready, a task finishes, and a flaw has its symptom."""
    for pod in situation.state.all("Pod"):
        if not pod.node or pod.node in situation.lost_nodes or not pod.is_active or not is_generated(pod):
            continue
        if situation.lacks_claim(pod):
            continue
        main: Object = next(iter(pod.status.get("containerStatuses", ())), {"state": {}, "restartCount": 0})
        flaw = flaw_of(pod.spec)
        if pod.spec["restartPolicy"] != "Always":
            is_expected = not pod.controller and main["restartCount"] > 0  # An orphan has no backoffLimit.
        elif flaw == "missing image":
            is_expected = main["state"].get("waiting", {}).get("reason") in ("ErrImagePull", "ImagePullBackOff")
        elif flaw in ("readinessProbe", "turns unready"):
            is_expected = "running" in main["state"] and not pod.is_ready
        elif flaw:
            is_expected = main["restartCount"] > 1
        else:
            is_expected = pod.is_ready and not pod.has("PodResizeInProgress")
        if not is_expected:
            yield f"{pod} on {pod.node} ({flaw or 'healthy'}) is {pod.status['phase']}: {main['state']}"


def deletions(situation: Situation) -> Iterator[str]:
    """Nothing stays terminating or outlives its owner, unless it waits for a Pod."""
    state = situation.state
    is_waiting = any(pod.node in situation.lost_nodes for pod in state.all("Pod"))
    claims = {name for pod in state.all("Pod") for name in pod.claims()}
    for obj in state.all(*DEPENDENTS):
        if obj.node in situation.lost_nodes:
            continue
        references = obj.get("metadata.ownerReferences", ())
        if references and not obj.is_terminating and not any(map(state.resolve, references)):
            yield f"{obj} has outlived its owner"
        may_wait = obj.kind != "Pod" and (is_waiting or obj.name in claims)
        if (obj.is_terminating and not may_wait) or (obj.is_finished and obj.get("metadata.finalizers")):
            yield f"{obj} has not been released: its finalizers are {obj.get('metadata.finalizers', [])}"
