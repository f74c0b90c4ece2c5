"""A scheduler without a cache: each watch event only triggers a round, which lists the Nodes and the Pods."""

import argparse
import threading
import time

from kubernetes import client, config, watch
from placement import select_node


def schedule_pending_pods(api, scheduler_name):
    pods = api.list_pod_for_all_namespaces(field_selector="status.phase!=Succeeded,status.phase!=Failed").items
    pending = [pod for pod in pods if pod.spec.scheduler_name == scheduler_name and not pod.spec.node_name]
    if not pending:
        return
    nodes = {node.metadata.name: node for node in api.list_node().items}
    placed = [(pod, nodes[pod.spec.node_name]) for pod in pods if pod.spec.node_name]
    for pod in pending:
        if node := select_node(pod, nodes.values(), placed):
            binding = {"metadata": {"name": pod.metadata.name}, "target": {"name": node.metadata.name}}
            api.create_namespaced_binding(pod.metadata.namespace, binding, _preload_content=False)
            placed.append((pod, node))


def trigger(list_objects):
    while True:
        try:
            for _ in watch.Watch().stream(list_objects):
                changed.set()
        except client.ApiException:
            changed.set()


parser = argparse.ArgumentParser()
parser.add_argument("--name", default="my-scheduler")
name = parser.parse_args().name
config.load_incluster_config()
core = client.CoreV1Api()
changed = threading.Event()
for function in (core.list_pod_for_all_namespaces, core.list_node):
    threading.Thread(target=trigger, args=(function,), daemon=True).start()
while changed.wait():
    changed.clear()
    try:
        schedule_pending_pods(core, name)
    except Exception:
        time.sleep(1)
        changed.set()
