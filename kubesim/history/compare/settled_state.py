"""The state of a cluster between two steps of a lesson, without generated names, placement or times.

A workload whose containers restart never settles, so its readiness is left out. The lesson's expectations cover it.
"""

from collections import Counter
from collections.abc import Iterator

from kubesim.api.conditions import condition
from kubesim.api.meta import controller_of, field
from kubesim.api.services import DEPLOYMENT_REVISION
from kubesim.api.stored import Stored
from kubesim.history.recording.facts import counters, pod_state
from kubesim.history.user_objects import Fact, has_restarted, label, objects_of, service_facts, stable_name_of
from kubesim.history.where import World

State = dict[tuple[str, str], str]  # (`Deployment/web`, `readyReplicas`) -> value. A count of 0 is left out.

EXISTS = "objects with this name"
COUNTED_KINDS = (
    "Deployment", "ReplicaSet", "ReplicationController", "StatefulSet", "DaemonSet", "Job", "PodDisruptionBudget",
)  # fmt: skip
# Releases differ in the first, and the others are hashes.
IGNORED = ("terminatingReplicas", "currentRevision", "updateRevision")
READINESS = (
    "readyReplicas", "availableReplicas", "unavailableReplicas", "numberReady", "numberAvailable", "numberUnavailable",
    "ready", "condition Available", "condition Progressing",
)  # fmt: skip


def settled_state(world: World) -> State:
    """The facts about all objects outside the system's namespaces."""
    pods = objects_of(world, "Pod")
    restarting = {pod.key: stable_name_of(pod) for pod in pods if has_restarted(pod.object)}
    facts = [*pod_facts(pods), *service_facts(world, restarting), *quota_facts(world), *node_facts(world)]
    for kind in COUNTED_KINDS:
        for stored in objects_of(world, kind):
            facts += [
                (name, what, value)
                for name, what, value in workload_facts(kind, stored)
                if name not in restarting.values() or what not in READINESS
            ]
    return {(name, what): str(value) for name, what, value in facts if value}


def differing_facts(a: State, b: State) -> list[tuple[str, str]]:
    """The facts that have different values. A node counts only if both clusters have one with its name."""
    names = {name for name, _ in a} & {name for name, _ in b}
    facts = (fact for fact in sorted({*a, *b}) if fact[0] in names or not fact[0].startswith("Node/"))
    return [fact for fact in facts if a.get(fact) != b.get(fact)]


def pod_facts(pods: list[Stored]) -> Iterator[Fact]:
    """Counts the Pods of each workload by their state."""
    counts: Counter[tuple[str, str]] = Counter()
    for pod in pods:
        state = pod_state(pod.object)
        if has_restarted(pod.object):
            state = state.replace("/ready", "") + "/restarted"
        counts[stable_name_of(pod), f"Pods that are {state.replace('/', ', ')}"] += 1
    return ((name, what, count) for (name, what), count in counts.items())


def workload_facts(kind: str, stored: Stored) -> Iterator[Fact]:
    """The counters and conditions of a workload. A Deployment's ReplicaSet is identified by its revision."""
    obj = stored.object
    if (owner := controller_of(obj)) is not None:
        if revision := (obj["metadata"].get("annotations") or {}).get(DEPLOYMENT_REVISION):
            name = label(owner["kind"], stored.namespace, owner["name"])
            yield name, f"replicas of revision {revision}", field(obj, "spec.replicas")
        return
    name = label(kind, stored.namespace, stored.name)
    annotations = obj["metadata"].get("annotations") or {}
    if kind == "ReplicaSet" and (template := stored.metadata.labels.get("pod-template-hash")):
        # The Deployment has orphaned it. Releases calculate different hashes.
        name = f"{name.removesuffix(template)}<revision {annotations.get(DEPLOYMENT_REVISION)}>"
    yield name, EXISTS, 1
    yield from ((name, what, value) for what, value in (counters(kind, obj) or {}).items() if what not in IGNORED)
    for entry in field(obj, "status.conditions") or ():
        yield name, f"condition {entry['type']}", f"{entry['status']} ({entry.get('reason', '')})"


def quota_facts(world: World) -> Iterator[Fact]:
    """What each ResourceQuota has counted."""
    for stored in objects_of(world, "ResourceQuota"):
        for resource, amount in (field(stored.object, "status.used") or {}).items():
            yield label("ResourceQuota", stored.namespace, stored.name), f"used {resource}", amount


def node_facts(world: World) -> Iterator[Fact]:
    """The readiness and the taints of each node."""
    for node in objects_of(world, "Node"):
        name = f"Node/{node.name}"
        yield name, "condition Ready", condition(node.object, "Ready").get("status")
        for taint in field(node.object, "spec.taints") or ():
            yield name, f"taint {taint['key']}:{taint['effect']}", "present"
