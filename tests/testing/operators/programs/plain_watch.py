"""A watch with the official client that handles no errors."""

from kubernetes import client, config, watch

config.load_kube_config()
for event in watch.Watch().stream(client.CoreV1Api().list_namespaced_config_map, "default"):
    print(event["type"], event["object"].metadata.name)
