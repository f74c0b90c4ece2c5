"""An operator without a framework: a thread watches, the main thread works, and any error ends the process."""

import os
import queue
import signal
import threading

from kubernetes import client, config, watch


def follow(sites):
    try:
        for event in watch.Watch().stream(client.CustomObjectsApi().list_cluster_custom_object, *SITES):
            sites.put(event["object"] if event["type"] != "DELETED" else None)
    finally:
        os._exit(1)


SITES = ("example.com", "v1", "sites")

if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: None)
    config.load_incluster_config()
    sites = queue.Queue()
    threading.Thread(target=follow, args=(sites,), daemon=True).start()
    while True:
        if site := sites.get():
            status = {"status": {"replicas": site["spec"]["replicas"]}}
            place = (*SITES[:2], "default", SITES[2], site["metadata"]["name"])
            client.CustomObjectsApi().patch_namespaced_custom_object_status(*place, status)
