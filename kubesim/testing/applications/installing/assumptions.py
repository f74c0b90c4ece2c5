"""Installs an application in a simulated cluster, and lists everything that is assumed for it to run.

The programs are assumed to work through the cluster's container behaviour, so the containers are applied unchanged.
`install` therefore needs a `SimCluster` with `behavior=BEHAVIOR`.

A scenario gets the same state from `cluster: {behavior: BEHAVIOR, addons: installation.addons}` and steps that apply
`installation.objects` in their order. The webhooks among them have to wait until their Services answer.
"""

from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from typing import Final

import msgspec

from kubesim.addons import Addons
from kubesim.addons.network_disk import DRIVER
from kubesim.api import resources
from kubesim.api.stored import Object
from kubesim.cluster import NotReachedError, SimCluster
from kubesim.cluster.default_storage import is_waiting_for_a_claim
from kubesim.cluster.waiting import OwnCondition
from kubesim.containers.profile import BEHAVIOUR_ANNOTATION, HEALTHY_STARTUP_SECONDS
from kubesim.defaults import STORAGE_ADDONS
from kubesim.importing.cluster.world import key_of, pod_specs
from kubesim.kubectl.errors import FAILURES
from kubesim.kubectl.manifests import ManifestError
from kubesim.scheduler.pod_info import DEFAULT_SCHEDULER_NAME
from kubesim.sim.chance import drawing_aside
from kubesim.testing.applications.installing import webhooks
from kubesim.testing.applications.installing.adaptations import adapt_workloads, sysctl_mistakes
from kubesim.testing.applications.installing.dry_run import hides_rejection, with_policy_exemptions
from kubesim.testing.applications.installing.helm_hooks import without_hook_copies
from kubesim.testing.applications.installing.hook_order import SECRET_OWNERS, installation_mistakes
from kubesim.testing.applications.installing.limits import WAIT_SECONDS_MAX, check_limits
from kubesim.testing.applications.installing.policy_ports import blocked_ports
from kubesim.testing.applications.installing.prerequisites import DISKS, foreign_storage_classes, supply_prerequisites
from kubesim.testing.applications.installing.secret_names import misspelt_secrets
from kubesim.testing.applications.installing.selection import listing, select_objects
from kubesim.testing.applications.installing.untested import untested_workloads
from kubesim.testing.applications.model.demands import MALFORMED
from kubesim.testing.applications.model.findings import Mistake, Untested
from kubesim.testing.applications.model.monitor import backends_of

BEHAVIOR: Final = "healthy"
SUPPLIED_RESOURCES = (
    resources.NAMESPACES, resources.PRIORITY_CLASSES, resources.RUNTIME_CLASSES, resources.SECRETS,
    resources.STORAGE_CLASSES, resources.SERVICE_ACCOUNTS, resources.CONFIG_MAPS, resources.PERSISTENT_VOLUMES,
    resources.CSI_DRIVERS,
)  # fmt: skip
# Admission reads the first kinds when a later object is created. Workloads and other kinds follow, and then webhooks.
INSTALL_ORDER = (
    "Namespace", "PriorityClass", "RuntimeClass", "CSIDriver", "StorageClass", "ResourceQuota", "LimitRange",
    "ServiceAccount", "Secret", "ConfigMap", "PersistentVolume", "PersistentVolumeClaim", "Service",
    "PodDisruptionBudget",
)  # fmt: skip
PROGRAMS_WORK = (
    "The programs work: your images can be pulled, every hostPath exists, init containers and Jobs succeed, and no "
    "Pod depends on another.",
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
    mistakes: tuple[Mistake, ...] = ()  # Those that the installed objects cannot show.
    notes: tuple[str, ...] = ()
    manifests: tuple[Object, ...] = ()  # What Helm creates, with each copy of an object and the hooks of an upgrade.
    originals: tuple[Object, ...] = ()  # The adapted workloads, as they were written.
    inspected: tuple[Object, ...] = ()  # They are not installed, but a finding can name them.


async def install(cluster: SimCluster, objects: Sequence[Object]) -> Installation:
    """Applies an application and its prerequisites to a cluster with `BEHAVIOR`.

    It waits only for the Pods that serve its webhooks. A webhook whose Service never gets an endpoint is left out.

    Raises:
        ManifestError: An object is malformed or exceeds a limit. It is a `RejectedError` if the API server rejected it.
    """
    return await apply_installation(cluster, await prepare_cluster(cluster, objects))


async def prepare_cluster(cluster: SimCluster, objects: Sequence[Object]) -> Installation:
    """The first part of `install`: plans the installation, and switches the addons."""
    if is_waiting_for_a_claim(cluster):  # Shared volumes would hide the mistakes that a disk reveals.
        for addon in STORAGE_ADDONS:
            await Addons(cluster).disable(addon)
    existing = [
        {**item.object, "kind": resource.kind}
        for resource in SUPPLIED_RESOURCES
        for item in (await cluster.client.list(resource)).items
    ]
    schedulers = [each.scheduler_name for each in cluster.scheduler_configuration.profiles]
    installation = plan_installation(objects, existing, schedulers)
    for addon in installation.addons:
        await Addons(cluster).enable(addon)
    return installation


async def apply_installation(cluster: SimCluster, installation: Installation) -> Installation:
    """The second part of `install`. The result has the objects that were applied."""
    applied = []
    for planned in installation.objects:
        if not await _is_served(cluster, webhooks.called_services(planned)):
            continue
        obj = await _original_if_rejected(cluster, planned, installation.originals)
        try:
            await cluster.apply(obj)
        except FAILURES as error:
            raise RejectedError(f"{obj['kind']} {obj['metadata']['name']} cannot be installed: {error}") from None
        applied.append(obj)
    return msgspec.structs.replace(installation, objects=tuple(applied))


async def _original_if_rejected(cluster: SimCluster, obj: Object, originals: Sequence[Object]) -> Object:
    """A workload that the API server would reject is installed as it was written, so that the search reports it."""
    original = next((each for each in originals if key_of(each) == key_of(obj)), None)
    if original is None:
        return obj
    await cluster.run_for(1)  # Admission needs the default ServiceAccount of a new namespace.
    with drawing_aside():  # A scenario has no dry runs, and its Pods must get the same names.
        return original if await hides_rejection(cluster.client, original, obj) else obj


async def _is_served(cluster: SimCluster, services: Sequence[str]) -> bool:
    """Waits until the Services have endpoints."""

    def have_endpoints() -> bool:
        return all(backends_of(cluster, each) for each in services)

    if not have_endpoints():
        with suppress(NotReachedError):
            await cluster.run_until(
                OwnCondition(have_endpoints),
                timeout_seconds=WAIT_SECONDS_MAX,
                stalled_seconds=WAIT_SECONDS_MAX + 1,
                needs_heartbeats=False,
            )
    return have_endpoints()


def plan_installation(
    objects: Sequence[Object], existing: Sequence[Object] = (), schedulers: Collection[str] = (DEFAULT_SCHEDULER_NAME,)
) -> Installation:
    """Decides what to install in a cluster that already has the `existing` objects and runs these `schedulers`.

    Raises ManifestError if the application exceeds a limit.
    """
    selection = select_objects(objects)
    written = without_hook_copies(selection.installed)
    selected, adaptations = adapt_workloads(written, selection.custom, schedulers)
    originals = {key_of(obj): obj for obj, adapted in zip(written, selected, strict=True) if obj != adapted}
    selected = with_policy_exemptions(written, selected)
    check_limits(selected)
    # A malformed object needs nothing: the API server will reject it with an exact message.
    well_formed = [obj for obj in selected if _is_well_formed(obj)]
    prerequisites = supply_prerequisites(well_formed, existing, selection.custom)
    own = {key_of(obj): obj for obj in selected}
    added = {key_of(obj): obj for each in prerequisites for obj in each.objects}
    has_policies = any(obj["kind"].endswith("AdmissionPolicy") for obj in selected)
    late = originals if has_policies else {}  # Their dry runs need the policies.
    ordered = sorted((own | added).values(), key=lambda obj: (_install_rank(obj), key_of(obj) in late))
    assumptions = [*PROGRAMS_WORK, *_undeclared_ports(well_formed), *_constant_load(ordered), *adaptations]
    assumptions += [*(each.assumption for each in prerequisites), *selection.assumptions]
    if foreign := foreign_storage_classes(well_formed, existing):
        assumptions.append(f"A simulated driver serves these StorageClasses: {listing(foreign)}. {DISKS}.")
    needs_disks = foreign or any(obj.get("provisioner") == DRIVER for obj in ordered)
    manifests = [obj for obj in (*selection.installed, *selection.upgrade_hooks) if _is_well_formed(obj)]
    manifests += [obj for obj in selection.custom if obj["kind"] in SECRET_OWNERS]
    scalers = [obj for obj in selection.custom if obj["kind"] == "ScaledObject"]
    return Installation(
        objects=tuple(ordered),
        assumptions=tuple(assumptions),
        addons=("network-disk",) if needs_disks else (),
        untested=untested_workloads(selection.custom),
        supplied=tuple(obj for key, obj in added.items() if key not in own),
        mistakes=tuple(_unsimulated_mistakes(manifests, well_formed, selection.policies)),
        notes=tuple(_typo_notes(well_formed, existing, selection.custom)),
        manifests=tuple(manifests),
        originals=tuple(originals.values()),
        inspected=(*selection.policies, *selection.upgrade_hooks, *scalers),
    )


def _typo_notes(objects: Sequence[Object], existing: Sequence[Object], custom: Sequence[Object]) -> Iterator[str]:
    for (namespace, name), other in misspelt_secrets(objects, custom).items():
        if ("Secret", namespace, name) not in map(key_of, existing):
            yield (
                f"Secret {namespace}/{name} looks like a typo of the unused Secret {other}, so it is not assumed to "
                "exist. If your cluster has it, pass it in an additional file."
            )


def _unsimulated_mistakes(
    manifests: Sequence[Object], objects: Sequence[Object], policies: Sequence[Object]
) -> Iterator[Mistake]:
    with suppress(*MALFORMED):
        yield from installation_mistakes(manifests)
    with suppress(*MALFORMED):
        yield from blocked_ports(objects, policies)
    with suppress(*MALFORMED):
        yield from sysctl_mistakes(manifests)


def _is_well_formed(obj: Object) -> bool:
    try:
        supply_prerequisites([obj], (), ())
        _undeclared_ports([obj])
    except MALFORMED:
        return False
    return True


def _install_rank(obj: Object) -> int:
    if obj["kind"] in INSTALL_ORDER:
        return INSTALL_ORDER.index(obj["kind"])
    return len(INSTALL_ORDER) + (obj["kind"] in webhooks.KINDS) + bool(webhooks.called_services(obj))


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
