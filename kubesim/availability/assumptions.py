"""Installs an application in a simulated cluster, and lists everything that is assumed for it to run.

The programs are assumed to work through the cluster's container behaviour, so the workloads are applied unchanged.
`install` therefore needs a `SimCluster` with `behavior=BEHAVIOR`.

A scenario gets the same state from `cluster: {behavior: BEHAVIOR, addons: installation.addons}` and a step that
applies `installation.objects` in their order.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import msgspec

from kubesim.addons import Addons
from kubesim.addons.network_disk import DRIVER
from kubesim.api.resources import NAMESPACES, PRIORITY_CLASSES, RUNTIME_CLASSES, SECRETS, STORAGE_CLASSES
from kubesim.api.stored import Object
from kubesim.availability.findings import Untested
from kubesim.availability.prerequisites import DISKS, foreign_storage_classes, supply_prerequisites
from kubesim.availability.selection import listing, select_objects
from kubesim.cluster import SimCluster
from kubesim.containers.profile import BEHAVIOUR_ANNOTATION, HEALTHY_STARTUP_SECONDS
from kubesim.interop.importing.world import key_of, pod_specs
from kubesim.kubectl.errors import FAILURES
from kubesim.kubectl.manifests import ManifestError

BEHAVIOR: Final = "healthy"
SUPPLIED_RESOURCES = (NAMESPACES, PRIORITY_CLASSES, RUNTIME_CLASSES, SECRETS, STORAGE_CLASSES)
# Admission reads the first kinds when a later object is created. Workloads and all other kinds come last.
INSTALL_ORDER = (
    "Namespace", "PriorityClass", "RuntimeClass", "CSIDriver", "StorageClass", "ResourceQuota", "LimitRange",
    "ServiceAccount", "Secret", "ConfigMap", "PersistentVolume", "PersistentVolumeClaim", "Service",
    "PodDisruptionBudget",
)  # fmt: skip
PROGRAMS_WORK = (
    "The programs work: every node has every image and hostPath, init containers and Jobs succeed, and no Pod "
    "depends on another.",
    f"A container listens on its ports {HEALTHY_STARTUP_SECONDS:g} s after it starts, and exits promptly on SIGTERM. "
    f"The Pod annotation {BEHAVIOUR_ANNOTATION} changes this.",
    "From then on its probes pass, with their configured timing. Lifecycle hooks succeed, and keep their `sleep`.",
)


class RejectedError(ManifestError):
    """The API server rejected an object of the application."""


class Installation(msgspec.Struct, frozen=True):
    """An application as it is installed."""

    objects: tuple[Object, ...]  # In the order of creation, including the supplied ones. Each names its namespace.
    assumptions: tuple[str, ...]  # Complete sentences.
    addons: tuple[str, ...] = ()  # They are enabled before the objects are applied.
    untested: tuple[Untested, ...] = ()
    supplied: tuple[Object, ...] = ()  # Those of `objects` that stand for the cluster, not for the application.


async def install(cluster: SimCluster, objects: Sequence[Object]) -> Installation:
    """Applies an application and its prerequisites to a cluster with `BEHAVIOR`. It does not wait for the Pods.

    Raises:
        ManifestError: An object is malformed. It is a `RejectedError` if the API server rejected the object.
    """
    existing = [
        {**item.object, "kind": resource.kind}
        for resource in SUPPLIED_RESOURCES
        for item in (await cluster.client.list(resource)).items
    ]
    installation = plan_installation(objects, existing)
    for addon in installation.addons:
        await Addons(cluster).enable(addon)
    for obj in installation.objects:
        try:
            await cluster.apply(obj)
        except FAILURES as error:
            raise RejectedError(f"{obj['kind']} {obj['metadata']['name']} cannot be installed: {error}") from None
    return installation


def plan_installation(objects: Sequence[Object], existing: Sequence[Object] = ()) -> Installation:
    """Decides what to install in a cluster that already has the `existing` objects."""
    selected, left_out = select_objects(objects)
    # A malformed object needs nothing: the API server will reject it with an exact message.
    well_formed = [obj for obj in selected if _is_well_formed(obj)]
    supplied = supply_prerequisites(well_formed, existing)
    everything = (*selected, *(obj for each in supplied for obj in each.objects))
    ordered = sorted({key_of(obj): obj for obj in everything}.values(), key=_install_rank)
    assumptions = [*PROGRAMS_WORK, *_undeclared_ports(well_formed), *_constant_load(ordered)]
    assumptions += [*(each.assumption for each in supplied), *left_out]
    if foreign := foreign_storage_classes(well_formed, existing):
        assumptions.append(f"A simulated driver serves these StorageClasses: {listing(foreign)}. {DISKS}.")
    needs_disks = foreign or any(obj.get("provisioner") == DRIVER for obj in ordered)
    addons = ("network-disk",) if needs_disks else ()
    return Installation(tuple(ordered), tuple(assumptions), addons, supplied=everything[len(selected) :])


def _is_well_formed(obj: Object) -> bool:
    try:
        supply_prerequisites([obj], ())
        _undeclared_ports([obj])
    except (AttributeError, KeyError, TypeError):
        return False
    return True


def _install_rank(obj: Object) -> int:
    return INSTALL_ORDER.index(obj["kind"]) if obj["kind"] in INSTALL_ORDER else len(INSTALL_ORDER)


def _undeclared_ports(objects: Sequence[Object]) -> list[str]:
    """A port need not be declared, but a `targetPort` that no container declares is often a mistake."""
    containers = [
        container
        for obj in objects
        for spec in pod_specs(obj)
        for container in (*(spec.get("initContainers") or ()), *(spec.get("containers") or ()))
    ]
    declared = [port.get("containerPort") for container in containers for port in container.get("ports") or ()]
    undeclared = [
        f"{target} of Service {obj['metadata']['name']}"
        for obj in objects
        if obj["kind"] == "Service" and (obj.get("spec") or {}).get("selector")
        for port in obj["spec"].get("ports") or ()
        if isinstance(target := port.get("targetPort") or port.get("port"), int) and target not in declared
    ]
    if not undeclared:
        return []
    return [f"The programs listen on these target ports, although no container declares them: {listing(undeclared)}."]


def _constant_load(objects: Sequence[Object]) -> list[str]:
    names = listing(obj["metadata"]["name"] for obj in objects if obj["kind"] == "HorizontalPodAutoscaler")
    if not names:
        return []
    return [f"The load is low, so these HorizontalPodAutoscalers keep their minReplicas: {names}."]
