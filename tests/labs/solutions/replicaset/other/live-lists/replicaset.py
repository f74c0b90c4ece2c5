"""No cache: watches only trigger a reconcile, which lists. It uses dictionaries and its own leader election."""

import json
import os
import threading
import time

from kubernetes import client, config, watch

config.load_kube_config()
core = client.CoreV1Api()
apps = client.AppsV1Api()
leases = client.CoordinationV1Api()
changed = threading.Event()
seen = {"version": None, "at": 0}


def trigger(function):
    while True:
        try:
            for _ in watch.Watch().stream(function):
                changed.set()
        except client.ApiException:
            changed.set()


def items(function):
    return json.loads(function(_preload_content=False).data)["items"]


def acquire_or_renew():
    spec = {"holderIdentity": os.environ["HOSTNAME"], "leaseDurationSeconds": 15}
    lease = {"metadata": {"name": "lock", "annotations": {"renewed": str(time.time())}}, "spec": spec}
    try:
        stored = leases.read_namespaced_lease("lock", "default")
    except client.ApiException:
        return leases.create_namespaced_lease("default", lease)
    if stored.metadata.resource_version != seen["version"]:
        seen.update(version=stored.metadata.resource_version, at=time.time())
    if stored.spec.holder_identity != spec["holderIdentity"] and time.time() - seen["at"] < 15:
        return None
    lease["metadata"]["resourceVersion"] = stored.metadata.resource_version
    return leases.replace_namespaced_lease("lock", "default", lease)


def reconcile(replica_set):
    metadata = replica_set["metadata"]
    pods = [
        pod
        for pod in items(core.list_pod_for_all_namespaces)
        if any(owner["uid"] == metadata["uid"] for owner in pod["metadata"].get("ownerReferences", ()))
        and "deletionTimestamp" not in pod["metadata"]
        and pod["status"]["phase"] in ("Pending", "Running")
    ]
    missing = 0 if "deletionTimestamp" in metadata else replica_set["spec"]["replicas"] - len(pods)
    if missing > 0:
        owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": metadata["name"], "uid": metadata["uid"]}
        pod = replica_set["spec"]["template"]
        pod["metadata"] |= {"generateName": "pod-", "ownerReferences": [owner | {"controller": True}]}
        core.create_namespaced_pod(metadata["namespace"], pod)
    elif missing < 0:
        core.delete_namespaced_pod(pods[0]["metadata"]["name"], metadata["namespace"], grace_period_seconds=0)
    conditions = [each for pod in pods for each in pod["status"].get("conditions", ())]
    ready = sum((each["type"], each["status"]) == ("Ready", "True") for each in conditions)
    status = {"replicas": len(pods), "readyReplicas": ready, "availableReplicas": ready}
    status["observedGeneration"] = metadata["generation"]
    apps.patch_namespaced_replica_set_status(metadata["name"], metadata["namespace"], {"status": status})


for function in (core.list_pod_for_all_namespaces, apps.list_replica_set_for_all_namespaces):
    threading.Thread(target=trigger, args=(function,), daemon=True).start()
while True:
    changed.wait(5)
    try:
        if not acquire_or_renew():
            time.sleep(5)
        elif changed.is_set():
            changed.clear()
            for each in items(apps.list_replica_set_for_all_namespaces):
                reconcile(each)
    except Exception:
        changed.set()
        time.sleep(2)
