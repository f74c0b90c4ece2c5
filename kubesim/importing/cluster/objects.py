"""Reads the objects to import, from a live cluster or from the output of `kubectl get -o yaml` or `-o json`.

A live cluster is only read: each imported kind is listed once. Secrets are never requested; their names are inferred
from the objects that refer to them.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path

from kubesim.api.errors import ApiError, ForbiddenError, NotFoundError, TransportError
from kubesim.api.resources import RESOURCES, Resource
from kubesim.api.stored import Object
from kubesim.client.client import Client
from kubesim.client.pager import list_in_pages
from kubesim.history.recording.scope import Scope
from kubesim.importing.cluster.errors import ImportingError
from kubesim.kubectl import ManifestError, read_manifests

ACROSS_NAMESPACES = ("Pod", "Service")  # All Pods fill the nodes, and a Service may be in the wrong namespace.


async def fetch(client: Client, namespace: str, tell: Callable[[str], None]) -> list[Object]:
    """Lists all importable objects. Namespaced kinds are read from one namespace, or from all ("")."""
    found: list[Object] = []
    for row in listed_resources():
        try:
            found += await _list(client, row, namespace)
        except NotFoundError:
            tell(f"the cluster has no {row.plural}")
        except ForbiddenError as error:
            if row.kind in ("Node", "Pod"):
                raise ImportingError(f"{row.plural} cannot be read: {error.message}") from None
            tell(f"left out: {row.plural} ({error.message})")
    return found


async def fetch_readable(client: Client, namespace: str) -> tuple[list[Object], Scope]:
    """Lists what `kubesim why` needs for a namespace ("": all), as far as permitted, and returns that scope too."""
    found: list[Object] = []
    scope: dict[str, list[str] | None] = {}
    for row in listed_resources():
        places = [namespace] if row.namespaced else [""]
        if row.kind in ACROSS_NAMESPACES:
            places.insert(0, "")
        for place in places:
            with suppress(NotFoundError, ForbiddenError):
                found += await _list(client, row, place)
                scope[row.kind] = [place] if place else None
                break
    if "Pod" not in scope:
        where = f'the namespace "{namespace}"' if namespace else "all namespaces; select one with -n"
        raise ImportingError(f"this context is not permitted to list pods in {where}")
    return found, scope


async def _list(client: Client, row: Resource, namespace: str) -> list[Object]:
    try:
        items = await list_in_pages(client, row, namespace if row.namespaced else "")
    except NotFoundError, ForbiddenError:
        raise
    except (ApiError, TransportError) as error:
        raise ImportingError(f"{row.plural} cannot be read: {error}") from None
    return [{**item.object, "apiVersion": row.api_version, "kind": row.kind} for item in items]


def read_objects(paths: Sequence[Path]) -> list[Object]:
    """Reads all objects of these files in order (`-` is standard input). An ImportingError names file and line."""
    try:
        manifests = [manifest for path in paths for manifest in read_manifests(path)]
    except ManifestError as error:
        raise ImportingError(str(error)) from None
    for manifest in manifests:
        if not isinstance(manifest.object["metadata"].get("name"), str):
            where = manifest.locate("metadata.name")
            kind = manifest.object["kind"]
            raise ImportingError(f"{where}: the metadata.name of this {kind} is missing, or not a string")
    return [manifest.object for manifest in manifests]


# -- kinds ---------------------------------------------------------------------------------------------
# The kinds that are imported, their creation order, and why the others are skipped.
#
# UIDs change in the simulated cluster, so ownership is restored through labels. Pods are created first, without owners;
# then ReplicaSets and ControllerRevisions, which adopt what their selectors match; then their owners.

# File name -> kinds, in the order of creation.
STAGES: dict[str, tuple[str, ...]] = {
    "10-cluster.yaml": ("Namespace", "PriorityClass", "RuntimeClass", "StorageClass", "CSIDriver", "IngressClass"),
    "20-config.yaml": (
        "ServiceAccount", "ConfigMap", "Secret", "PersistentVolume", "PersistentVolumeClaim", "Service",
        "ResourceClaim",
    ),
    "30-pods.yaml": ("Pod",),
    "40-replica-sets.yaml": ("ControllerRevision", "ReplicaSet", "ReplicationController"),
    "50-workloads.yaml": ("Deployment", "StatefulSet", "DaemonSet", "Job", "CronJob"),
    "60-policies.yaml": (
        "PodDisruptionBudget", "LimitRange", "ResourceQuota", "HorizontalPodAutoscaler", "NetworkPolicy", "Ingress",
    ),
}  # fmt: skip
KINDS = {kind for kinds in STAGES.values() for kind in kinds} - {"ResourceClaim"}  # Those are only placeholders.
# Kinds that the simulated control plane creates itself, or that no simulated component reads.
MADE_ANEW = {"Event", "Endpoints", "EndpointSlice", "Lease", "CSINode", "VolumeAttachment", "ComponentStatus"}
SYSTEM_NAMESPACES = {"default", "kube-system", "kube-public", "kube-node-lease"}


def resource_of(kind: str, api_version: str = "") -> Resource | None:
    """The resource of a kind, in its newest version if none is given."""
    return next(
        (row for row in RESOURCES if row.kind == kind and (not api_version or row.api_version == api_version)), None
    )


def listed_resources() -> list[Resource]:
    """The resources to list in a live cluster. Secrets are never listed, not even their names."""
    names = sorted((KINDS | {"Node", "Event", "EndpointSlice"}) - {"Secret"})
    return [row for row in map(resource_of, names) if row is not None]
