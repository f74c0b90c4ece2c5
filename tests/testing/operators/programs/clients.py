"""A kopf operator that keeps a ConfigMap for every Site, with the client that $CLIENT names."""

import inspect
import os
import time

import kopf


def with_kubernetes(obj, in_cluster=False):
    import kubernetes

    kubernetes.config.load_incluster_config() if in_cluster else kubernetes.config.load_kube_config()
    api = kubernetes.client.CoreV1Api()
    if not api.list_namespaced_config_map("default", field_selector=f"metadata.name={obj['metadata']['name']}").items:
        api.create_namespaced_config_map("default", obj)


async def with_kubernetes_blocking_its_loop(obj):
    time.sleep(2)  # noqa: ASYNC251
    with_kubernetes(obj, in_cluster=True)


async def with_kubernetes_asyncio(obj):
    from kubernetes_asyncio import client, config

    config.load_incluster_config()
    async with client.ApiClient() as connection:
        try:
            await client.CoreV1Api(connection).create_namespaced_config_map("default", obj)
        except client.ApiException as error:
            if error.status != 409:
                raise


def with_pykube(obj):
    import pykube

    config_map = pykube.ConfigMap(pykube.HTTPClient(pykube.KubeConfig.from_env()), obj)
    if not config_map.exists():
        config_map.create()


def with_lightkube(obj):
    from lightkube import Client, codecs

    Client(field_manager="sites").apply(codecs.from_dict(obj))


async def with_lightkube_async(obj):
    from lightkube import AsyncClient, codecs

    client = AsyncClient(field_manager="sites")
    await client.apply(codecs.from_dict(obj))
    await client.close()


def with_kr8s(obj):
    from kr8s.objects import ConfigMap

    if not (config_map := ConfigMap(obj)).exists():
        config_map.create()


async def with_kr8s_async(obj):
    from kr8s.asyncio.objects import ConfigMap

    if not await (config_map := await ConfigMap(obj)).exists():
        await config_map.create()


ensure = globals()[f"with_{os.environ['CLIENT']}"]


def wanted(name):
    obj = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": {"site": name}}
    kopf.adopt(obj)
    return obj


def created(name, **_):
    ensure(wanted(name))


async def created_async(name, **_):
    await ensure(wanted(name))


kopf.on.create("sites")(created_async if inspect.iscoroutinefunction(ensure) else created)
