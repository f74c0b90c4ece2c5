"""Small operators and their custom resource for the tests in this directory: a correct one and faulty ones."""

from typing import Any

from kubesim.api.errors import AlreadyExistsError, ApiError, NotFoundError, TransportError
from kubesim.api.resources import DEPLOYMENTS, SERVICES, Resource
from kubesim.api.stored import Object, Stored
from kubesim.client.client import Client
from kubesim.client.informer import Informers
from kubesim.client.workqueue import WorkQueue
from kubesim.sim import Simulation, Tasks

SITES = Resource("example.com", "v1", "Site", "sites", subresources=("status",), custom=True)
FINALIZER = "example.com/site"
ANYTHING = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
SPEC = {
    "type": "object",
    "required": ["replicas"],
    "properties": {"replicas": {"type": "integer", "minimum": 0, "maximum": 4}, "image": {"type": "string"}},
}
DEFINITION: Object = {
    "apiVersion": "apiextensions.k8s.io/v1",
    "kind": "CustomResourceDefinition",
    "metadata": {"name": "sites.example.com"},
    "spec": {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"kind": "Site", "plural": "sites", "singular": "site"},
        "versions": [
            {
                "name": "v1",
                "served": True,
                "storage": True,
                "subresources": {"status": {}},
                "schema": {"openAPIV3Schema": {"type": "object", "properties": {"spec": SPEC, "status": ANYTHING}}},
            }
        ],
    },
}


def site(name: str, replicas: int = 1) -> Object:
    metadata = {"name": name, "namespace": "default"}
    return {"apiVersion": "example.com/v1", "kind": "Site", "metadata": metadata, "spec": {"replicas": replicas}}


class SiteController:
    """Keeps a Deployment and a Service for every Site; a finalizer holds the Site until it has let go."""

    def __init__(self, sim: Simulation, client: Client) -> None:
        self.sim = sim
        self.client = client
        self.informers = Informers(sim, client)
        self.queue: WorkQueue[str] = WorkQueue(sim, "site")
        self.sites = self.informers.of(SITES)
        self.deployments = self.informers.of(DEPLOYMENTS)
        self.services = self.informers.of(SERVICES)
        self.sites.add_handler(on_add=self.changed, on_update=lambda _, new: self.changed(new), on_delete=self.changed)
        for informer in (self.deployments, self.services):
            informer.add_handler(on_add=self.owned, on_update=lambda _, new: self.owned(new), on_delete=self.owned)

    def changed(self, site: Stored) -> None:
        self.queue.add(site.key)

    def owned(self, stored: Stored) -> None:
        for reference in stored.object["metadata"].get("ownerReferences") or ():
            if reference["kind"] == "Site":
                self.queue.add(f"{stored.namespace}/{reference['name']}")

    async def run(self) -> None:
        async with Tasks("site") as tasks:
            tasks.spawn(self.informers.run(), "informers")
            await self.informers.wait_synced()
            await self.work()

    async def work(self) -> None:
        while True:
            key = await self.queue.get()
            try:
                await self.reconcile(key)
            except ApiError, TransportError:
                self.retry(key)
            else:
                self.queue.forget(key)
            finally:
                self.queue.done(key)

    def retry(self, key: str) -> None:
        """Puts what failed back into the queue."""
        self.queue.add_rate_limited(key)

    async def reconcile(self, key: str) -> None:
        site = self.sites.get(key)
        if site is None:
            return
        finalizers = site.object["metadata"].get("finalizers") or []
        if site.object["metadata"].get("deletionTimestamp"):
            if FINALIZER in finalizers:
                await self.clean_up(site)
                await self.set_finalizers(site, [each for each in finalizers if each != FINALIZER])
        elif FINALIZER not in finalizers:
            await self.set_finalizers(site, [*finalizers, FINALIZER])
        else:
            await self.ensure(site)
            await self.tell_status(site)

    async def set_finalizers(self, site: Stored, finalizers: list[str]) -> None:
        version = site.object["metadata"]["resourceVersion"]
        patch = {"metadata": {"resourceVersion": version, "finalizers": finalizers}}
        await self.client.merge_patch(SITES, site.name, patch, site.namespace)

    async def clean_up(self, site: Stored) -> None:
        """What has an owner ends with it."""

    async def ensure(self, site: Stored) -> None:
        replicas = site.object["spec"]["replicas"]
        deployment = self.deployments.get(site.key)
        if deployment is None:
            labels = {"site": site.name}
            container = {"name": "web", "image": "nginx"}
            template = {"metadata": {"labels": labels}, "spec": {"containers": [container]}}
            spec = {"replicas": replicas, "selector": {"matchLabels": labels}, "template": template}
            await self.create(DEPLOYMENTS, self.made(site, "apps/v1", "Deployment", spec=spec))
        elif deployment.object["spec"]["replicas"] != replicas:
            await self.client.merge_patch(DEPLOYMENTS, site.name, {"spec": {"replicas": replicas}}, site.namespace)
        if self.services.get(site.key) is None:
            await self.create(
                SERVICES,
                self.made(site, "v1", "Service", spec={"selector": {"site": site.name}, "ports": [{"port": 80}]}),
            )

    async def tell_status(self, site: Stored) -> None:
        deployment = self.deployments.get(site.key)
        ready = (deployment.object.get("status") or {}).get("readyReplicas", 0) if deployment else 0
        status = {"readyReplicas": ready, "observedGeneration": site.object["metadata"]["generation"]}
        if site.object.get("status") != status:
            await self.client.update_status(SITES, {**site.object, "status": status})

    async def create(self, resource: Resource, obj: Object) -> None:
        try:
            await self.client.create(resource, obj)
        except AlreadyExistsError:
            return

    async def delete(self, resource: Resource, name: str, namespace: str) -> None:
        try:
            await self.client.delete(resource, name, namespace)
        except NotFoundError:
            return

    def made(self, site: Stored, api_version: str, kind: str, **fields: Any) -> Object:
        """An object that belongs to a Site."""
        owner = {"apiVersion": "example.com/v1", "kind": "Site", "name": site.name, "uid": site.uid, "controller": True}
        metadata = {"name": site.name, "namespace": site.namespace, "ownerReferences": [owner]}
        return {"apiVersion": api_version, "kind": kind, "metadata": metadata, **fields}
