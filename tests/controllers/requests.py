"""API requests to a `Plane`, in the namespace default, that give its controllers time to react."""

import asyncio

from kubesim.api.custom_resources import rows_of
from kubesim.api.resources import CUSTOM_RESOURCE_DEFINITIONS
from kubesim.api.wire import MERGE_PATCH


async def create(cluster, resource, name, metadata=None, **fields):
    obj = {"apiVersion": resource.api_version, "kind": resource.kind, "metadata": {"name": name, **(metadata or {})}}
    namespace = obj["metadata"].get("namespace", "default") if resource.namespaced else ""
    created = await cluster.client.create(resource, obj | fields, namespace)
    await asyncio.sleep(0.1)
    return created.object


async def delete(cluster, resource, name, **options):
    await cluster.client.delete(resource, name, "default" if resource.namespaced else "", **options)
    await asyncio.sleep(0.1)


async def patch(cluster, resource, name, change):
    await cluster.client.merge_patch(resource, name, change, "default" if resource.namespaced else "")
    await asyncio.sleep(0.1)


async def patch_status(cluster, resource, name, **status):
    namespace = "default" if resource.namespaced else ""
    await cluster.client.patch(
        resource, name, {"status": status}, namespace, patch_type=MERGE_PATCH, subresource="status"
    )
    await asyncio.sleep(0.1)


async def define_scalable_kind(cluster):
    """Creates the custom resource Herd, which has a scale subresource, and returns it."""
    scale = {
        "specReplicasPath": ".spec.size",
        "statusReplicasPath": ".status.size",
        "labelSelectorPath": ".status.pods",
    }
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    version = {"name": "v1", "served": True, "storage": True, "schema": schema, "subresources": {"scale": scale}}
    names = {"plural": "herds", "kind": "Herd"}
    spec = {"group": "example.com", "scope": "Namespaced", "names": names, "versions": [version]}
    await create(cluster, CUSTOM_RESOURCE_DEFINITIONS, "herds.example.com", spec=spec)
    return rows_of((await cluster.client.get(CUSTOM_RESOURCE_DEFINITIONS, "herds.example.com")).object)[0]
