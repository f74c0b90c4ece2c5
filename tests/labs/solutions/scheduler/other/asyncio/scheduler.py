"""A scheduler with kubernetes_asyncio, its own name, and the `binding` subresource of the Pod."""

import asyncio
import os

from kubernetes_asyncio import client, config, watch
from placement import select_node

NAME = os.environ.get("SCHEDULER_NAME", "Async_Placer")


def key_of(obj):
    return f"{obj.metadata.namespace}/{obj.metadata.name}" if obj.metadata.namespace else obj.metadata.name


async def follow(list_objects, cache, changed):
    while True:
        try:
            listed = await list_objects()
            cache.clear()
            cache.update({key_of(each): each for each in listed.items})
            changed.set()
            async with watch.Watch().stream(list_objects, resource_version=listed.metadata.resource_version) as events:
                async for event in events:
                    cache[key_of(event["object"])] = event["object"]
                    if event["type"] == "DELETED":
                        del cache[key_of(event["object"])]
                    changed.set()
        except Exception:
            await asyncio.sleep(1)


async def bind(api, pod, node):
    binding = {"metadata": {"name": pod.metadata.name}, "target": {"kind": "Node", "name": node.metadata.name}}
    while True:
        try:
            response = await api.create_namespaced_pod_binding(
                pod.metadata.name, pod.metadata.namespace, binding, _preload_content=False
            )
            await response.read()
            if response.status < 500:
                return
        except Exception as error:
            if getattr(error, "status", None) in (404, 409):
                return
        await asyncio.sleep(2)


async def schedule(api, pods, nodes, changed):
    assumed = {}
    while await changed.wait():
        changed.clear()
        for pod in list(pods.values()):
            if pod.spec.scheduler_name != NAME or pod.spec.node_name or pod.metadata.uid in assumed:
                continue
            active = [each for each in pods.values() if each.status.phase not in ("Succeeded", "Failed")]
            names = [(each, each.spec.node_name or assumed.get(each.metadata.uid)) for each in active]
            placed = [(each, nodes[name]) for each, name in names if name in nodes]
            if node := select_node(pod, nodes.values(), placed):
                assumed[pod.metadata.uid] = node.metadata.name
                await bind(api, pod, node)


async def main():
    await config.load_kube_config()
    async with client.ApiClient() as connection:
        api = client.CoreV1Api(connection)
        pods = {}
        nodes = {}
        changed = asyncio.Event()
        await asyncio.gather(
            follow(api.list_node, nodes, changed),
            follow(api.list_pod_for_all_namespaces, pods, changed),
            schedule(api, pods, nodes, changed),
        )


asyncio.run(main())
