"""A kubelet like the real one: a watch, and a worker thread for each Pod. It removes exited containers itself."""

import os
import threading
import time
from datetime import UTC, datetime

from kubernetes import client, config, watch
from pod_status import EXITED, RUNNING, pod_status, should_restart

from kubesim.labs import cri

NODE = os.environ["NODE_NAME"]
config.load_kube_config()
api = client.CoreV1Api()
runtime = cri.Client()
pods = {}
workers = {}


def work(uid):
    reported = None
    while uid in pods or sandbox_of(uid):
        try:
            pod = pods.get(uid)
            if pod is None or pod.metadata.deletion_timestamp:
                terminate(uid, pod)
            elif (status := sync(pod)) != reported:
                api.patch_namespaced_pod_status(pod.metadata.name, pod.metadata.namespace, {"status": status})
                reported = status
        except Exception as error:
            print(type(error).__name__)
        time.sleep(3)


def sandbox_of(uid):
    return next((each for each in runtime.list_pod_sandbox() if each.uid == uid), None)


def latest_in(sandbox):
    return {each.name: each for each in runtime.list_containers(sandbox.id) if each.state in (RUNNING, EXITED)}


def restart_time(instance):
    return instance.finished_at.timestamp() + min(5 << instance.attempt, 300)


def sync(pod):
    meta = pod.metadata
    if not sandbox_of(meta.uid):
        runtime.run_pod_sandbox(namespace=meta.namespace, name=meta.name, uid=meta.uid)
    sandbox = sandbox_of(meta.uid)
    for spec in pod.spec.containers:
        old = latest_in(sandbox).get(spec.name)
        if old and not (should_restart(pod, old) and time.time() >= restart_time(old)):
            continue
        try:
            runtime.pull_image(spec.image)
        except cri.CriError:
            continue
        attempt = old.attempt + 1 if old else 0
        runtime.start_container(
            runtime.create_container(
                sandbox.id, name=spec.name, image=spec.image, command=spec.command, args=spec.args, attempt=attempt
            )
        )
        if old:
            runtime.remove_container(old.id)
    return pod_status(pod, sandbox, latest_in(sandbox))


def terminate(uid, pod):
    if sandbox := sandbox_of(uid):
        for container in runtime.list_containers(sandbox.id):
            runtime.stop_container(
                container.id, pod.metadata.deletion_timestamp.timestamp() - time.time() if pod else 0
            )
        runtime.remove_pod_sandbox(sandbox.id)
    if pod:
        api.delete_namespaced_pod(pod.metadata.name, pod.metadata.namespace, grace_period_seconds=0)


def start_worker(uid):
    if uid not in workers:
        workers[uid] = threading.Thread(target=work, args=(uid,), daemon=True)
        workers[uid].start()


def send_heartbeats():
    leases = client.CoordinationV1Api()
    while True:
        try:
            now = datetime.now(UTC).isoformat(timespec="microseconds")
            leases.patch_namespaced_lease(NODE, "kube-node-lease", {"spec": {"renewTime": now}})
            api.patch_node_status(NODE, {"status": {"conditions": [{"type": "Ready", "status": "True"}]}})
        except Exception as error:
            print(type(error).__name__)
        time.sleep(10)


threading.Thread(target=send_heartbeats, daemon=True).start()
selector = {"field_selector": f"spec.nodeName={NODE}"}
listed = api.list_pod_for_all_namespaces(**selector)
pods.update({pod.metadata.uid: pod for pod in listed.items})
for known in [*pods, *(sandbox.uid for sandbox in runtime.list_pod_sandbox())]:
    start_worker(known)
version = listed.metadata.resource_version
# If the watch fails, the program exits and is restarted.
for event in watch.Watch().stream(api.list_pod_for_all_namespaces, resource_version=version, **selector):
    changed = event["object"]
    if event["type"] == "DELETED":
        pods.pop(changed.metadata.uid, None)
    else:
        pods[changed.metadata.uid] = changed
        start_worker(changed.metadata.uid)
