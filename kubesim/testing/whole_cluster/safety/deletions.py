"""Properties of the components that delete what others have created."""

import math
from collections.abc import Iterator

from kubesim.testing.checks.placement import selects
from kubesim.testing.whole_cluster.desired import healthy_min, toleration_seconds
from kubesim.testing.whole_cluster.state import ApiObject, State
from kubesim.testing.whole_cluster.store_history import Write


def evictions(write: Write) -> Iterator[str]:
    """After the eviction of a ready Pod, as many remain as the spec of its budget requires."""
    if not write.deletes("Pod") or not write.request.endswith("/eviction") or not write.new.has("Ready"):
        return
    for budget in write.views[0].all("PodDisruptionBudget"):
        selector = budget.spec.get("selector")
        if not selects(selector, write.new.labels) or write.after.version_of(budget) is None:
            continue
        # As upstream, the API server trusts the budget's status. That stays outdated after a Pod has lost its labels,
        # or a workload was scaled without getting a Pod.
        views = [*(state for state in write.history.since(0) if state.version_of(budget) is budget), *write.views]
        ready = {pod.uid for view in views for pod in view.selected(selector) if pod.is_ready}
        remaining = ready - write.history.evicted
        required = min(healthy_min(each, view) for each in write.versions(budget) for view in views)
        if len(remaining) < required:
            yield f"{write.new} was evicted, which leaves {len(remaining)} of the {required} that {budget} requires"


def budgets(write: Write) -> Iterator[str]:
    """The disruption controller counts only Pods that it knew to be ready and not terminating."""
    budget = write.new
    if budget.kind != "PodDisruptionBudget" or write.by != "disruption-controller":
        return
    ready = max(sum(pod.is_ready for pod in view.selected(budget.spec.get("selector"))) for view in write.views)
    has_failed = budget.condition("DisruptionAllowed").get("reason") == "SyncFailed"  # It then keeps its counts.
    if budget.status["currentHealthy"] > ready and not has_failed:
        yield f"{budget} counts {budget.status['currentHealthy']} healthy Pods, but only {ready} were ready"


def taint_evictions(write: Write) -> Iterator[str]:
    """A Pod is evicted only from a node that has had a NoExecute taint for the Pod's tolerationSeconds."""
    pod = write.new
    if not write.deletes("Pod") or write.by != "taint-eviction-controller":
        return

    def tolerated(state: State) -> float:
        node = state.get("Node", pod.node)
        return toleration_seconds(pod, node) if node else math.inf

    lifetime = [state for state in write.history.since(0) if state.version_of(pod)]
    if not all(state.get("Node", pod.node) for state in lifetime):
        return  # As upstream, the deletion of a node does not cancel its evictions.
    if all(tolerated(view) == math.inf for view in write.views):
        yield f"{pod} was evicted from {pod.node}, which has no taint that evicts it"
    elif write.is_reliable:
        due = min(state.seconds + tolerated(state) for state in (*write.views, *lifetime))
        if write.after.seconds < due - 1:
            yield f"{pod} was evicted from {pod.node} {due - write.after.seconds:.0f} s too early"


def garbage(write: Write) -> Iterator[str]:
    """The garbage collectors delete only dependents of deleted owners, and Pods that no kubelet will remove."""
    obj = write.new
    is_deletion = write.request.startswith("delete")
    if write.by == "generic-garbage-collector" and write.deletes(obj.kind):
        references = obj.get("metadata.ownerReferences", ())
        owners = [write.after.resolve(reference) for reference in references]
        if not references or any(owner and keeps_dependents(owner) for owner in owners):
            yield f"{obj} was collected, although it has no deleted owner"
    if write.by == "pod-garbage-collector" and is_deletion:
        earlier = write.history.since(write.views[0].seconds - 60)  # It waits 40 s for a missing node.
        if all(is_in_service(state.get("Node", obj.node)) for state in earlier):
            yield f"{obj} was collected, although its node exists"


def is_in_service(node: ApiObject | None) -> bool:
    """Whether a node exists, and no administrator has declared it out of service."""
    if node is None:
        return False
    return all(taint["key"] != "node.kubernetes.io/out-of-service" for taint in node.spec.get("taints", ()))


def keeps_dependents(owner: ApiObject) -> bool:
    """Whether an owner is alive, or is being deleted without its dependents."""
    return not owner.is_terminating or "orphan" in owner.get("metadata.finalizers", ())


def volumes(write: Write) -> Iterator[str]:
    """A claim is not removed while a Pod runs with it, and its disk is not detached from a healthy node."""
    if write.new.kind == "PersistentVolumeClaim" and write.is_removal:
        for pod in users(write, write.new.name):
            yield f"{write.new} was removed while {pod} uses it"
    if write.deletes("PersistentVolumeClaim") and write.by == "generic-garbage-collector":
        sets = (each for state in write.history.since(0) for each in state.all("StatefulSet"))
        policies = {value for each in sets for value in each.spec["persistentVolumeClaimRetentionPolicy"].values()}
        if policies == {"Retain"} and write.new.name.startswith("data-db-"):
            yield f"{write.new} was deleted despite the retention policy"
    if write.deletes("VolumeAttachment") and all(view.get("Node", write.new.node) for view in write.views):
        volume = write.after.get("PersistentVolume", write.new.get("spec.source.persistentVolumeName"))
        claim = write.after.resolve(volume.get("spec.claimRef", {})) if volume else None
        for pod in users(write, claim.name) if claim else ():
            if pod.node == write.new.node:
                yield f"the disk of {pod} was detached from {pod.node}"


def users(write: Write, claim: str) -> list[ApiObject]:
    """The Pods that have been running with a claim in every state that the writer can have seen."""
    pods = (pod for pod in write.after.all("Pod") if pod.is_ready and claim in pod.claims())
    return [pod for pod in pods if (first := write.views[0].version_of(pod)) and first.is_ready]
