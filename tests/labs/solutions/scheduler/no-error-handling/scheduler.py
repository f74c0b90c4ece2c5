"""A scheduler in a student's style. It is correct, except that it handles no error of a Binding."""

import threading

from informer import Informer
from kubernetes import client, config
from kubernetes.utils import parse_quantity

SCHEDULER_NAME = "my-scheduler"


assumed = {}


def schedule_pending_pods(api, nodes, pods):
    for pod in pods:
        if pod.spec.node_name is None and pod.metadata.uid in assumed:
            pod.spec.node_name = assumed[pod.metadata.uid]
    for pod in pods:
        if pod.spec.node_name is None and pod.spec.scheduler_name == SCHEDULER_NAME:
            ok = [n for n in nodes if feasible(pod, n) and fits(pod, n, pods) and affine(pod, n, nodes, pods)]
            ok.sort(key=lambda n: used(n, pods, "cpu") / parse_quantity(n.status.allocatable["cpu"]))
            if ok:
                bind(api, pod, ok[0])
                pod.spec.node_name = assumed[pod.metadata.uid] = ok[0].metadata.name


def required(affinity):
    return affinity and affinity.required_during_scheduling_ignored_during_execution


def affine(pod, node, nodes, pods):
    a = pod.spec.affinity
    if not a:
        return True
    labels = node.metadata.labels
    if required(a.node_affinity) and not any(
        all((labels.get(e.key) in e.values) == (e.operator == "In") for e in t.match_expressions)
        for t in required(a.node_affinity).node_selector_terms
    ):
        return False

    def present(t):
        domain = {n.metadata.name for n in nodes if n.metadata.labels.get(t.topology_key) == labels.get(t.topology_key)}
        return any(
            p.spec.node_name in domain and t.label_selector.match_labels.items() <= (p.metadata.labels or {}).items()
            for p in pods
        )

    return all(map(present, required(a.pod_affinity) or [])) and not any(
        map(present, required(a.pod_anti_affinity) or [])
    )


def req(pod, r):
    return sum(parse_quantity((c.resources.requests or {}).get(r, 0)) for c in pod.spec.containers)


def used(node, pods, r):
    return sum(
        req(p, r)
        for p in pods
        if p.spec.node_name == node.metadata.name and p.status.phase not in ("Succeeded", "Failed")
    )


def fits(pod, node, pods):
    return all(
        used(node, pods, r) + req(pod, r) <= parse_quantity(node.status.allocatable[r]) for r in ("cpu", "memory")
    )


def tolerates(t, taint):
    return (
        (not t.key or t.key == taint.key)
        and (not t.effect or t.effect == taint.effect)
        and (t.operator == "Exists" or t.value == taint.value)
    )


def feasible(pod, node):
    if node.spec.unschedulable:
        return False
    if any(node.metadata.labels.get(k) != v for k, v in (pod.spec.node_selector or {}).items()):
        return False
    return all(
        t.effect == "PreferNoSchedule" or any(tolerates(x, t) for x in pod.spec.tolerations or [])
        for t in node.spec.taints or []
    )


def bind(api, pod, node):
    """Assigns a Pod to a node by creating a Binding."""
    binding = client.V1Binding(
        metadata=client.V1ObjectMeta(name=pod.metadata.name),
        target=client.V1ObjectReference(kind="Node", name=node.metadata.name),
    )
    # The response is a Status, which the client would try to parse as a Binding.
    api.create_namespaced_binding(pod.metadata.namespace, binding, _preload_content=False)


def main():
    """Runs until it is stopped."""
    config.load_kube_config()
    api = client.CoreV1Api()
    changed = threading.Event()
    nodes = Informer(api.list_node, changed)
    pods = Informer(api.list_pod_for_all_namespaces, changed)
    while True:
        changed.wait()
        changed.clear()
        if nodes.items is not None and pods.items is not None:
            schedule_pending_pods(api, list(nodes.items.values()), list(pods.items.values()))


if __name__ == "__main__":
    main()
