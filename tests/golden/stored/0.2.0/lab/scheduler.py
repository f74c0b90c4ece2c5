"""A Kubernetes scheduler. Check it with `kubesim lab check`."""

import time

from kubernetes import client, config

SCHEDULER_NAME = "my-scheduler"


def schedule_pending_pods(api):
    """Binds each Pod that is waiting for this scheduler to a node."""
    nodes = api.list_node().items
    pods = api.list_pod_for_all_namespaces().items
    print(f"{len(nodes)} nodes, {len(pods)} Pods")
    for pod in pods:
        if pod.spec.scheduler_name == SCHEDULER_NAME and not pod.spec.node_name:
            bind(api, pod, nodes[0])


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
    while True:
        schedule_pending_pods(api)
        time.sleep(5)


if __name__ == "__main__":
    main()
