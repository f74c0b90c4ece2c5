"""The facts by which a counterexample describes a state: no generated names, node names or times.

So a run with another seed, or on a real cluster, can reach the same state. Stored scenarios use these names.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any

from kubesim.api.conditions import is_ready
from kubesim.api.meta import controller_of, field
from kubesim.api.stored import Object
from kubesim.history.user_objects import has_restarted, label, objects_of, service_facts, stable_name_of
from kubesim.history.where import World

Facts = dict[str, dict[str, Any]]  # `Deployment/web` -> `ready` -> 3

ZONE = "topology.kubernetes.io/zone"
REPLICAS = {"desired": "spec.replicas", "updated": "status.updatedReplicas"}
WORKLOAD_FIELDS = {
    "Deployment": REPLICAS,
    "StatefulSet": REPLICAS,
    "ReplicaSet": {"desired": "spec.replicas"},
    "ReplicationController": {"desired": "spec.replicas"},
    "DaemonSet": {"desired": "status.desiredNumberScheduled", "updated": "status.updatedNumberScheduled"},
    "Job": {"succeeded": "status.succeeded", "failed": "status.failed"},
    "CronJob": {},
}
FIELDS = WORKLOAD_FIELDS | {
    "PodDisruptionBudget": {"disruptionsAllowed": "status.disruptionsAllowed"},
    "PersistentVolumeClaim": {"phase": "status.phase"},
    "ConfigMap": {"data": "data"},
}
BUILT_IN = (("ConfigMap", "kube-root-ca.crt"), ("Service", "kubernetes"))


def facts_of(world: World) -> Facts:
    """The facts about the nodes, and about the objects outside the system's namespaces."""
    facts: Facts = {}
    pods: dict[str, list[Object]] = {}
    for kind, paths in FIELDS.items():
        for name, obj in _created_by_users(world, kind).items():
            facts[name] = {fact: field(obj, path) or 0 for fact, path in paths.items()}
            if kind in WORKLOAD_FIELDS:
                pods[name] = []
    for pod in objects_of(world, "Pod"):
        pods.setdefault(stable_name_of(pod), []).append(pod.object)
    nodes = [node.object for node in objects_of(world, "Node")]
    for name, owned in pods.items():
        facts[name] = facts.get(name, {}) | _pod_facts(owned, nodes)
    endpoints = {name: count for name, _, count in service_facts(world, {})}
    for name in _created_by_users(world, "Service"):
        facts[name] = {"readyEndpoints": endpoints.get(name, 0)}
    facts["Nodes"] = {
        "notReady": sum(not is_ready(node) for node in nodes),
        "cordoned": sum(bool(field(node, "spec.unschedulable")) for node in nodes),
    }
    return dict(sorted(facts.items()))


def _created_by_users(world: World, kind: str) -> dict[str, Object]:
    return {
        label(kind, stored.namespace, stored.name): stored.object
        for stored in objects_of(world, kind)
        if controller_of(stored.object) is None and (kind, stored.name) not in BUILT_IN
    }


def _pod_facts(pods: Sequence[Object], nodes: Sequence[Object]) -> dict[str, Any]:
    active = [pod for pod in pods if "deletionTimestamp" not in pod["metadata"]]
    on_node = Counter(field(pod, "spec.nodeName") for pod in active)
    in_zone: Counter[str] = Counter()
    for node in nodes:
        if zone := (field(node, "metadata.labels") or {}).get(ZONE):
            in_zone[zone] += on_node[node["metadata"]["name"]]
    facts = {
        "pods": len(active),
        "ready": sum(map(is_ready, active)),
        "restarted": sum(map(has_restarted, active)),
        "terminating": len(pods) - len(active),
        "podsPerNode": sorted((on_node[node["metadata"]["name"]] for node in nodes), reverse=True),
    }
    if in_zone:
        facts["podsPerZone"] = sorted(in_zone.values(), reverse=True)
    return facts


def differences(expected: Mapping[str, Mapping[str, Any]], actual: Facts) -> list[str]:
    """Describes each expected fact that does not hold."""
    found = []
    for name, facts in expected.items():
        if name not in actual:
            found.append(f"{name} does not exist")
            continue
        for fact, value in facts.items():
            if (seen := actual[name].get(fact, "none")) != value:
                found.append(f"{name} has {fact}: {seen} instead of {value}")
    return found
