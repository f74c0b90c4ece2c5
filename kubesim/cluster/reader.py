"""Synchronous reads of the current state of a cluster, for tests and expectations.

Objects are not converted: HPAs are always `autoscaling/v2`, and Events can only be read as `v1`.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

from kubesim.api.conditions import condition
from kubesim.api.custom_resources import may_have_status
from kubesim.api.resources import CUSTOM_RESOURCE_DEFINITIONS, PODS, Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import Options
from kubesim.apiserver import ApiServer
from kubesim.client.client import Client, ListResult
from kubesim.client.observer import Observer, kind_name

READY_CONDITIONS = ("Ready", "Available", "Complete")


class UnknownKindError(LookupError):
    """The cluster does not serve the requested kind."""

    def __init__(self, resource: Resource) -> None:
        hint = (
            "apply its CustomResourceDefinition, then run the cluster for a second"
            if resource.custom
            else "unknown kind"
        )
        super().__init__(f"this cluster serves no {resource.qualified}: {hint}")


class ClusterReader:
    """The read-only methods of `SimCluster`."""

    observer: Observer
    client: Client

    @property
    def apiserver(self) -> ApiServer | None:
        """The API server that currently serves external clients, or None before the first start."""
        raise NotImplementedError

    def get(self, resource: Resource, key: str) -> Stored | None:
        """The latest version of an object, or None if it does not exist.

        Args:
            resource: The kind, such as `PODS` from `kubesim.api.resources`.
            key: "namespace/name", or "name" for a cluster-scoped object.
        """
        if self.observer.follows(resource) and resource.kind not in self.observer.shared_kinds:
            return self.observer.latest.get(kind_name(resource), {}).get(key)
        return next((stored for stored in self._served(resource) if stored.key == key), None)

    def all(self, resource: Resource) -> list[Stored]:
        """All objects of `resource`, sorted by key. Raises UnknownKindError if the cluster does not serve it."""
        if self.observer.follows(resource) and resource.kind not in self.observer.shared_kinds:
            return [stored for _, stored in sorted(self.observer.latest.get(kind_name(resource), {}).items())]
        return sorted(self._served(resource), key=lambda stored: stored.key)

    def count(self, resource: Resource, **status: Any) -> int:
        """Counts the objects of `resource` with the given `status` fields: `count(PODS, phase="Running")`."""
        return sum(
            all((stored.object.get("status") or {}).get(name) == value for name, value in status.items())
            for stored in self.all(resource)
        )

    def pods(self, owner: str = "") -> list[Stored]:
        """All Pods that are not terminating. With `owner`, only those with a direct or indirect owner of that name."""
        living = [pod for pod in self.all(PODS) if "deletionTimestamp" not in pod.object["metadata"]]
        return [pod for pod in living if not owner or self._belongs_to(pod.object, owner)]

    def all_ready(self, resource: Resource) -> bool:
        """Whether `resource` has at least one object, and all of them are ready.

        An object is ready if its Ready, Available or Complete condition is True. Without such a condition,
        `status.readyReplicas` must equal `spec.replicas`, and a DaemonSet needs all its Pods to be ready.
        Pods, Nodes and Jobs need the condition. Any other object is ready unless its phase is Pending or Failed.
        `status.observedGeneration`, if set, must be current. A custom resource is not ready until it has a status,
        unless its CustomResourceDefinition allows none.
        """
        found = [stored.object for stored in self.all(resource)]
        if not found:
            return False
        definition = self.get(CUSTOM_RESOURCE_DEFINITIONS, resource.qualified)
        if definition is not None and not may_have_status(definition.object):
            return True
        return all(is_ready(obj, is_custom=resource.custom or definition is not None) for obj in found)

    async def at(self, revision: int, resource: Resource, namespace: str = "") -> ListResult:
        """Lists objects as they were at an earlier etcd revision.

        Args:
            revision: The revision (a resourceVersion).
            resource: The kind.
            namespace: The namespace to list. The default is all namespaces.
        """
        options = Options(resource_version=str(revision), resource_version_match="Exact")
        return await self.client.list(resource, namespace, options)

    def _belongs_to(self, obj: Object, owner: str, visited: tuple[str, ...] = ()) -> bool:
        """Whether an object of that name owns this one, or one of its owners. `visited` has UIDs, to end a cycle."""
        for reference in obj["metadata"].get("ownerReferences") or ():
            name = reference["name"]
            if name == owner:
                return True
            kind = reference["kind"]
            group = reference["apiVersion"].rpartition("/")[0]
            known = self.observer.latest.get(f"{kind}.{group}") or self.observer.latest.get(kind, {})  # See kind_name.
            above = known.get(f"{obj['metadata'].get('namespace', '')}/{name}") or known.get(name)
            if above is None or above.uid != reference["uid"] or above.uid in visited:
                continue
            if self._belongs_to(above.object, owner, (*visited, above.uid)):
                return True
        return False

    def _served(self, resource: Resource) -> Collection[Stored]:
        """Reads a kind that the observer does not watch from the API server's cache."""
        server = self.apiserver
        if server is None or (resource.group, resource.plural) not in server.registries:
            raise UnknownKindError(resource)
        return server.all_latest(resource)


def is_ready(obj: Object, *, is_custom: bool = False) -> bool:
    """Whether an object's status reports it as ready; see `ClusterReader.all_ready`."""
    status = obj.get("status") or {}
    generation = obj["metadata"].get("generation")
    if status.get("observedGeneration", generation) != generation:
        return False
    statuses = [found for kind in READY_CONDITIONS if (found := condition(obj, kind).get("status"))]
    if statuses:
        return "True" in statuses
    if "desiredNumberScheduled" in status:
        return "observedGeneration" in status and status.get("numberReady") == status["desiredNumberScheduled"]
    replicas = (obj.get("spec") or {}).get("replicas")
    if replicas is not None or "readyReplicas" in status:
        return bool(status.get("readyReplicas", 0) == replicas)
    if status.get("phase") in ("Pending", "Failed"):
        return False
    return bool(status) if is_custom else obj.get("kind") not in ("Pod", "Node", "Job")
