"""Watches the Leases, has a grace period of 40 s, and taints before it updates the status."""

import contextlib
import threading
import time

from kubernetes import client, config, watch

UNREACHABLE = "node.kubernetes.io/unreachable"
NOT_READY = "node.kubernetes.io/not-ready"

config.load_kube_config()
core = client.CoreV1Api()
renewed = {}
reported = {}


def watch_leases():
    for event in watch.Watch().stream(client.CoordinationV1Api().list_namespaced_lease, "kube-node-lease"):
        renewed[event["object"].metadata.name] = time.time()


def ready(obj):
    obj.status.conditions = obj.status.conditions or [client.V1NodeCondition(type="Ready", status="False")]
    return next(each for each in obj.status.conditions if each.type == "Ready")


def is_silent(node):
    name = node.metadata.name
    if name not in reported or reported[name] != ready(node).last_heartbeat_time:
        reported[name] = ready(node).last_heartbeat_time
        renewed[name] = time.time()
    return time.time() - renewed[name] > 40


def reconcile(node, is_any_ready):
    name = node.metadata.name
    is_lost = is_silent(node) or ready(node).status == "Unknown"
    taints = [each for each in node.spec.taints or () if each.key != UNREACHABLE]
    if ready(node).status != "False":
        taints = [each for each in taints if each.key != NOT_READY]
    if is_lost:
        taints.append(client.V1Taint(key=UNREACHABLE, effect="NoSchedule"))
    if is_lost and is_any_ready:
        taints.append(client.V1Taint(key=UNREACHABLE, effect="NoExecute"))
    patch = {"metadata": {"resourceVersion": node.metadata.resource_version}, "spec": {"taints": taints}}
    node = core.patch_node(name, patch)
    if not is_lost:
        return
    for pod in core.list_pod_for_all_namespaces().items:
        if pod.spec.node_name == name and pod.status.conditions:
            ready(pod).status = "False"
            core.replace_namespaced_pod_status(pod.metadata.name, pod.metadata.namespace, pod)
    ready(node).status = "Unknown"
    core.replace_node_status(name, node)


threading.Thread(target=watch_leases, daemon=True).start()
while True:
    nodes = core.list_node().items
    for each in nodes:
        with contextlib.suppress(Exception):
            reconcile(each, any(ready(node).status == "True" for node in nodes))
    time.sleep(10)
