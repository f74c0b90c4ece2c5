"""Properties of the controllers that replace Pods in a controlled way."""

from collections.abc import Iterator

from kubesim.testing.whole_cluster.desired import daemon_nodes, ordinal_of, ordinals, scaled, updated_ordinals
from kubesim.testing.whole_cluster.safety.replicas import certain_pods, possible_pods
from kubesim.testing.whole_cluster.state import ApiObject, State
from kubesim.testing.whole_cluster.store_history import Write

DESIRED = "deployment.kubernetes.io/desired-replicas"


def deployments(write: Write) -> Iterator[str]:
    """The controller scales a ReplicaSet only within maxSurge and maxUnavailable, or as Recreate requires."""
    if write.new.kind != "ReplicaSet" or write.by != "deployment-controller" or write.is_removal:
        return
    change = write.new.spec["replicas"] - (write.old.spec["replicas"] if write.old else 0)
    if not change:
        return
    problems = [scaling_problem(write, change, owner, view) for owner in write.owners() for view in write.views]
    if problems and all(problems):
        yield f"{write.new} was scaled to {write.new.spec['replicas']}: {problems[-1]}"


def scaling_problem(write: Write, change: int, deployment: ApiObject, view: State) -> str:
    """Why the controller must not scale a ReplicaSet if its cache shows `view`; "" if it may."""
    replicas = deployment.spec["replicas"]
    sets = view.owned(deployment, "ReplicaSet")
    others = [each for each in sets if each.uid != write.new.uid]
    is_scaling = any(each.spec["replicas"] and each.annotations.get(DESIRED) != str(replicas) for each in sets)
    if is_scaling or deployment.spec.get("paused") or deployment.is_terminating:
        return ""  # Proportional scaling is no step of a rollout.
    limits = deployment.get("spec.strategy.rollingUpdate")
    if limits is None:
        old_pods = [pod for each in others for pod in write.after.owned(each) if not pod.is_finished]
        known = [pod for pod in old_pods if write.views[0].version_of(pod)]
        return f"{known[0]} of an old ReplicaSet still exists" if change > 0 and known else ""
    surge = scaled(limits["maxSurge"], replicas, round_up=True)
    unavailable = scaled(limits["maxUnavailable"], replicas, round_up=False) or int(not surge)
    total = sum(each.spec["replicas"] for each in (write.new, *others))
    if change > 0:
        return f"{total} replicas exceed maxSurge" if total > replicas + surge else ""
    if write.new.spec["replicas"] >= write.new.status.get("availableReplicas", 0):
        return ""
    available = write.new.spec["replicas"] + sum(each.status.get("availableReplicas", 0) for each in others)
    return f"{available} available Pods violate maxUnavailable" if available < replicas - unavailable else ""


def daemon_sets(write: Write) -> Iterator[str]:
    """A node has one Pod, or two during a surge, and a rollout leaves enough nodes with a ready Pod."""
    if write.by != "daemon-set-controller" or write.new.kind != "Pod" or not write.is_reliable:
        return
    owners = write.owners()
    limits = [owner.get("spec.updateStrategy.rollingUpdate") for owner in owners]
    if not owners or not all(limits):
        return
    if write.creates("Pod"):
        here = [pod for pod in certain_pods(write, owners[0]) if pod.spec["affinity"] == write.new.spec["affinity"]]
        if len(here) > 1 + any(limit["maxSurge"] for limit in limits):
            yield f"{owners[0]} has {len(here)} Pods for one node"
    if write.deletes("Pod") and was_available(write, max(owner.spec.get("minReadySeconds", 0) for owner in owners)):
        ready = {pod.node for pod in possible_pods(write, owners[0]) if pod.is_ready}
        desired = set.intersection(*(daemon_nodes(owner, view) for owner in owners for view in write.views))
        allowed = max(scaled(limit["maxUnavailable"], len(desired), round_up=True) for limit in limits)
        if write.new.node in desired - ready and len(desired - ready) > allowed:
            yield f"{owners[0]} deleted {write.new}, and has no ready Pod on {', '.join(sorted(desired - ready))}"


def was_available(write: Write, min_ready_seconds: int) -> bool:
    """Whether a controller must have seen the Pod of a write as available. That depends on the clocks."""
    if min_ready_seconds and write.history.faults.has_had("skew"):
        return False
    states = write.history.since(write.known_seconds - min_ready_seconds)[:-1]
    versions = (state.version_of(write.new) for state in states)
    return all(pod and pod.is_ready for pod in versions)


def stateful_sets(write: Write) -> Iterator[str]:
    """A Pod has the hostname and the claims of its ordinal, and is created and deleted in order."""
    pod = write.new
    if write.by != "statefulset-controller" or pod.kind != "Pod" or not (owners := write.owners()):
        return
    ordinal = ordinal_of(pod)
    is_ordered = owners[0].spec["podManagementPolicy"] == "OrderedReady"
    ready = {ordinal_of(each) for view in write.views for each in view.owned(owners[0]) if each.is_ready}
    if write.creates("Pod"):
        claims = {f"{each['metadata']['name']}-{pod.name}" for each in owners[0].get("spec.volumeClaimTemplates", ())}
        if pod.spec.get("hostname") != pod.name or not claims <= set(pod.claims()):
            yield f"{pod} has the hostname {pod.spec.get('hostname')} and the claims {pod.claims()}"
        if not any(ordinal in ordinals(owner) for owner in owners):
            yield f"{pod} is outside the ordinals of {owners[0]}"
        if is_ordered and not any(ready >= set(range(ordinals(owner).start, ordinal)) for owner in owners):
            yield f"{pod} was created before its predecessors were ready"
    if write.deletes("Pod") and all(each.is_ready for each in write.versions(pod)):
        problems = [deletion_problem(write, owner, ready) for owner in owners]
        if all(problems):
            yield f"{pod} was deleted {problems[-1]}"


def deletion_problem(write: Write, stateful_set: ApiObject, ready: set[int]) -> str:
    """Why a StatefulSet must not delete a ready Pod; "" if it may."""
    ordinal = ordinal_of(write.new)
    desired = ordinals(stateful_set)
    is_ordered = stateful_set.spec["podManagementPolicy"] == "OrderedReady"
    known = [pod for pod in write.after.owned(stateful_set) if write.views[0].version_of(pod) and "app" in pod.labels]
    higher = [pod for pod in known if ordinal_of(pod) > ordinal]
    if is_ordered and not ready >= set(desired):
        return "while another Pod was not ready"
    if ordinal not in desired:
        is_early = is_ordered and any(ordinal_of(pod) not in desired for pod in higher)
        return "before a higher ordinal" if is_early else ""
    if ordinal not in updated_ordinals(stateful_set):
        return "against the updateStrategy"
    if not is_ordered and not was_available(write, stateful_set.spec.get("minReadySeconds", 0)):
        return ""  # An outdated Pod that is ready but not available yet is replaced first.
    revision = write.new.labels["controller-revision-hash"]
    outdated = [
        pod for pod in higher if pod.labels["controller-revision-hash"] == revision and ordinal_of(pod) in desired
    ]
    if not all(pod.is_terminating for pod in outdated):
        return "before a higher ordinal was updated"
    unavailable = {ordinal, *map(ordinal_of, outdated), *(set(desired) - ready)}
    limit = stateful_set.get("spec.updateStrategy.rollingUpdate.maxUnavailable", 1)
    is_allowed = len(unavailable) <= max(1, scaled(limit, len(desired), round_up=False))
    return "" if is_allowed else f"although {len(unavailable)} unavailable Pods exceed maxUnavailable"
