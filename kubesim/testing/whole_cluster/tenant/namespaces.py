"""The deletion of the tenant's namespace, with finalizers that delay it, and its properties."""

from collections.abc import Iterator

from hypothesis import strategies as st

from kubesim.testing.whole_cluster.generators.clusters import choice
from kubesim.testing.whole_cluster.progress.situation import Situation
from kubesim.testing.whole_cluster.state import State
from kubesim.testing.whole_cluster.store_history import Write
from kubesim.testing.whole_cluster.tenant.objects import (
    TENANT,
    Action,
    cluster_scoped,
    namespaced,
    some,
    tenant_objects,
    tenant_pod,
)
from kubesim.testing.whole_cluster.tenant.policies import deployments

NAMESPACE = cluster_scoped("v1", "Namespace", TENANT)
DELETE = f"delete namespace {TENANT} --wait=false"
HOLD = "example.com/hold"
CONTROLLER = "namespace-controller"


def steps(state: State) -> st.SearchStrategy[list[Action]]:
    """Adds content, and may then delete the namespace. If it is gone, creates it again."""
    held = namespaced("v1", "ConfigMap", "held")
    held["metadata"]["finalizers"] = [HOLD]
    hold_namespace = f"""patch namespace {TENANT} -p '{{"metadata":{{"finalizers":["{HOLD}"]}}}}'"""
    slow = tenant_pod("slow", {}, {"stopTime": "20s"})
    additions: list[Action] = [slow, slow, held, hold_namespace]
    added = some(choice(*additions) | deployments(), 1, 2)
    if state.get("Namespace", TENANT) is None:
        return added.map(lambda actions: [actions[0], NAMESPACE, *actions])  # The first attempt must fail.
    return st.builds(lambda first, last: [*first, *last], added, choice([], [DELETE], [DELETE, slow]))


def releases(state: State) -> Iterator[str]:
    """The commands that remove a user's finalizers once the deletion waits for nothing else."""
    namespace = state.get("Namespace", TENANT)
    if namespace is None or not namespace.is_terminating:
        return
    for obj in (*tenant_objects(state, "ConfigMap"), namespace):
        is_last = obj is not namespace or not namespace.spec.get("finalizers")
        if obj.is_terminating and is_last and HOLD in obj.get("metadata.finalizers", ()):
            yield f"""patch {obj.kind.lower()} {obj.name} -n {TENANT} -p '{{"metadata":{{"finalizers":null}}}}'"""


def content(write: Write) -> Iterator[str]:
    """A deleted namespace gets no new objects. Only its content is deleted, and the Pods go first."""
    obj = write.new
    if not obj.namespace:
        return
    is_deletion = write.by == CONTROLLER and write.deletes(obj.kind)
    if write.old is not None and not is_deletion:
        return
    namespaces = [view.get("Namespace", obj.namespace) for view in write.views]
    is_alive = [each is not None and not each.is_terminating for each in namespaces]
    if write.old is None and obj.namespace == TENANT and not any(is_alive):
        yield f"{obj} was created in a deleted namespace"
    if is_deletion and all(is_alive):
        yield f"{obj} was deleted, although its namespace is not"
    if is_deletion and obj.kind != "Pod":
        pods = (pod for pod in tenant_objects(write.after, "Pod") if write.views[0].version_of(pod))
        yield from (f"{obj} was deleted before {pod} was gone" for pod in pods)


def removal(write: Write) -> Iterator[str]:
    """A namespace is removed only after the objects that it had when its deletion began."""
    namespace = write.new
    if namespace.kind != "Namespace" or namespace.name != TENANT or not write.is_removal:
        return
    states = reversed(write.history.since(0))
    before = next(state for state in states if (each := state.version_of(namespace)) and not each.is_terminating)
    remaining = (obj for obj in before.in_namespace(TENANT) if write.after.version_of(obj))
    yield from (f"{namespace} was removed before {obj}" for obj in remaining)


def termination(situation: Situation) -> Iterator[str]:
    """A deleted namespace is removed, unless it waits for a Pod on a lost node."""
    namespace = situation.state.get("Namespace", TENANT)
    is_waiting = any(pod.node in situation.lost_nodes for pod in tenant_objects(situation.state, "Pod"))
    if namespace and namespace.is_terminating and not is_waiting:
        remaining = ", ".join(map(str, situation.state.in_namespace(TENANT))) or "nothing"
        yield f"{namespace} is still Terminating, and contains {remaining}"
