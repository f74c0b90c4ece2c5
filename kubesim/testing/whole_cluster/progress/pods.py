"""The progress of single Pods, from scheduling to deletion."""

import math
from collections.abc import Iterator

from kubesim.api.stored import Object
from kubesim.testing.checks.placement import POD_AFFINITY
from kubesim.testing.whole_cluster.desired import toleration_seconds
from kubesim.testing.whole_cluster.generators.pods import flaw_of, is_generated
from kubesim.testing.whole_cluster.generators.workloads import NAMES
from kubesim.testing.whole_cluster.progress.situation import Situation
from kubesim.testing.whole_cluster.state import ApiObject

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
            elif POD_AFFINITY not in problems and not state.placement_problems(pod, node.name, kept):
                yield f"{pod} fits on {node.name} by preemption"


def evictions(situation: Situation) -> Iterator[str]:
    """A Pod on a lost node is not Ready, and is evicted. A Pod on a deleted node is removed."""
    for pod in situation.state.all("Pod"):
        node = situation.state.get("Node", pod.node)
        if pod.node and node is None:
            yield f"{pod} is on the deleted node {pod.node}"
        if node is None or not pod.is_active:
            continue
        if pod.node in situation.lost_nodes and pod.is_ready and not may_stay_ready(pod, situation):
            yield f"{pod} is Ready on the lost node {pod.node}"
        is_recreated = pod.controller.get("kind") == "DaemonSet"
        if toleration_seconds(pod, node) < math.inf and not is_recreated and is_generated(pod):
            yield f"{pod} is still on {pod.node}"


def may_stay_ready(pod: ApiObject, situation: Situation) -> bool:
    """As upstream, the controller marks Pods only at the moment when it changes their node from Ready to Unknown.

    So a Pod stays Ready if its kubelet had reported the node as not ready before, or reports the Pod again later.
    """
    states = situation.history.since(0)
    nodes = [state.get("Node", pod.node) for state in states]
    lost = max((index + 1 for index, node in enumerate(nodes[:-1]) if node and node.has("Ready")), default=0)
    node = nodes[lost]
    if node is None or node.condition("Ready").get("status") != "Unknown":
        return True
    return not all(each and each.is_ready for each in (state.version_of(pod) for state in states[lost:]))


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
