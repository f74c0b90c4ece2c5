"""The disruption controller: calculates how many Pods each PodDisruptionBudget (PDB) allows to be evicted.

`status.disruptionsAllowed` is the number of healthy Pods that the PDB selects, minus the number that must stay healthy.
With a percentage or `maxUnavailable`, that minimum is derived from the replicas of the Pods' controllers.

The API server enforces the PDB: each eviction decrements `disruptionsAllowed` and lists the Pod in
`status.disruptedPods`, where it does not count as healthy. If the Pod is not deleted within two minutes, it counts
again, and its DisruptionTarget condition is reset to False.
Upstream: pkg/controller/disruption.
"""

import asyncio

from kubesim.api.disruption import SYNC_FAILED, with_condition
from kubesim.api.errors import ApiError, ConflictError, NotFoundError, TransportError
from kubesim.api.meta import with_fields
from kubesim.api.resources import (
    DEPLOYMENTS,
    POD_DISRUPTION_BUDGETS,
    PODS,
    REPLICA_SETS,
    REPLICATION_CONTROLLERS,
    STATEFUL_SETS,
)
from kubesim.api.selectors import Selector, label_selector, text_in_go
from kubesim.api.services import DISRUPTION_TARGET
from kubesim.api.stored import Object, Stored
from kubesim.api.views import OwnerReference, PodDisruptionBudget, Scale
from kubesim.client.events import NORMAL, WARNING
from kubesim.client.rate_limit import BASE_DELAY_SECONDS
from kubesim.client.workqueue import WorkQueue
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.custom_kinds import CustomKinds
from kubesim.controllers.disruption_status import (
    NOT_UPDATED,
    SCALE_UNKNOWN,
    build_disrupted_pod_map,
    decide_budget,
    find_unhealthy_pods,
    get_expected_pod_count,
    needs_scale,
    new_status,
    seconds_until_stale,
)
from kubesim.controllers.ownership import resolve_controller_ref
from kubesim.controllers.pod_conditions import with_pod_condition
from kubesim.sim import Tasks

SCALABLE_RESOURCES = (REPLICATION_CONTROLLERS, DEPLOYMENTS, REPLICA_SETS, STATEFUL_SETS)
LEGACY_GROUP = "extensions"  # Old owner references may still name ReplicaSets and Deployments in this API group.


class ExpectedPodCountError(Exception):
    """The expected number of Pods cannot be calculated."""


class DisruptionController(Controller):
    """Reconciles PodDisruptionBudgets."""

    name = "disruption-controller"
    kind = "PodDisruptionBudget"
    event_source = "controllermanager"
    seconds_per_object = 2e-6  # A sync only counts the Pods.

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._pdbs = self.informers.of(POD_DISRUPTION_BUDGETS)
        self._pods = self.informers.of(PODS)
        self._owners = {(each.group, each.kind): self.informers.of(each) for each in SCALABLE_RESOURCES}
        for resource in (DEPLOYMENTS, REPLICA_SETS):
            self._owners[LEGACY_GROUP, resource.kind] = self.informers.of(resource)
        self._kinds = CustomKinds(self.informers)
        self._stale: WorkQueue[str] = WorkQueue(context.sim, f"{self.name}/stale")
        self._pdbs.add_handler(on_add=self.enqueue, on_update=lambda _old, new: self.enqueue(new))
        self._pods.add_handler(
            on_add=self._pod_changed,
            on_update=lambda _old, new: self._pod_changed(new),
            on_delete=self._enqueue_pdb_for_pod,
        )

    def background(self, tasks: Tasks) -> None:
        """Starts the worker that resets stale DisruptionTarget conditions."""
        tasks.spawn(self._stale_pod_disruption_worker(), "stale")

    async def reconcile(self, key: str) -> None:
        """Syncs one PDB: counts its Pods, and updates the status if it has changed."""
        pdb = self._pdbs.get(key)
        if pdb is None:
            return
        pods = self._get_pods_for_pdb(pdb)
        try:
            await self._try_sync(pdb, pods)
        except ConflictError:
            raise  # The API server has just admitted an eviction, or the cache is stale. Count again.
        except (ApiError, TransportError) as error:
            await self._fail_safe(pdb, str(error))
        await self.simulate_sync_duration(len(pods))

    async def _try_sync(self, pdb: Stored, pods: list[Stored]) -> None:
        if not pods:
            self.recorder.event(pdb, NORMAL, "NoPods", "No matching pods found")
        view = pdb.view(PodDisruptionBudget)
        try:
            expected = get_expected_pod_count(view.spec, len(pods), await self._get_expected_scale(pdb, pods))
        except ExpectedPodCountError as error:
            message = f"Failed to calculate the number of expected pods: {error}"
            self.recorder.event(pdb, WARNING, "CalculateExpectedPodCountFailed", message)
            with self.decide(pdb, SCALE_UNKNOWN(error=str(error))):
                await self._fail_safe(pdb, str(error))
            return
        disrupted = build_disrupted_pod_map(pods, view.status.disrupted_pods, self.sim.clock.unix_seconds())
        for pod in disrupted.overdue:
            # Upstream prints the namespace twice, instead of the PDB's name.
            message = f"Pod was expected by PDB {pdb.namespace}/{pdb.namespace} to be deleted but it wasn't"
            self.recorder.event(pod, WARNING, "NotDeleted", message)
        unhealthy = find_unhealthy_pods(pods, disrupted.pods)
        healthy = len(pods) - len(unhealthy)
        status = new_status(pdb, expected, healthy, disrupted.pods, self.sim.clock.timestamp())
        with self.decide(pdb, decide_budget(view.spec, expected, len(pods), unhealthy)):
            if status is not None:
                await self._write_pdb_status(pdb, status)
        if disrupted.recheck_seconds is not None:
            self.queue.add_after(pdb.key, disrupted.recheck_seconds + BASE_DELAY_SECONDS)

    async def _fail_safe(self, pdb: Stored, message: str) -> None:
        """Allows no disruptions while the status cannot be calculated or written."""
        status = {**(pdb.object.get("status") or {}), "disruptionsAllowed": 0}
        status = with_condition(status, "False", SYNC_FAILED, message, self.sim.clock.timestamp())
        await self._write_pdb_status(pdb, status)

    async def _write_pdb_status(self, pdb: Stored, status: Object) -> None:
        await self.client.update_status(POD_DISRUPTION_BUDGETS, with_fields(pdb.object, {"status": status}))

    # -- counting -------------------------------------------------------------------------------------

    def _get_pods_for_pdb(self, pdb: Stored) -> list[Stored]:
        selector = pdb.view(PodDisruptionBudget).spec.selector
        labelled = self._pods.labelled(pdb.namespace, selector.match_labels if selector else {})
        matches = pdb.derived(selector_of).matches
        return [pod for pod in labelled if matches(pod.metadata.labels)]

    async def _get_expected_scale(self, pdb: Stored, pods: list[Stored]) -> int:
        """Returns the total replicas of the Pods' controllers. Records an Event if a Pod has no controller."""
        spec = pdb.view(PodDisruptionBudget).spec
        if not needs_scale(spec):
            return 0
        scales: dict[str, int] = {}
        unmanaged = False
        for pod in pods:
            reference = pod.metadata.controller
            if reference is None:
                unmanaged = True
            elif reference.uid not in scales:
                uid, replicas = self._get_cached_scale(pod, reference) or await self._get_scale(pod, reference)
                scales[reference.uid] = 0  # Skip this owner's other Pods. Only the top-level owner counts.
                scales[uid] = replicas
        if unmanaged:
            selector = text_in_go(spec.selector)
            self.recorder.event(
                pdb,
                WARNING,
                "UnmanagedPods",
                f"Pods selected by this PodDisruptionBudget (selector: {selector}) were found to be unmanaged. As a "
                "result, the status of the PDB cannot be calculated correctly, which may result in undefined behavior. "
                'To account for these pods please set ".spec.minAvailable" field of the PDB to an integer value.',
            )
        return sum(scales.values())

    def _get_cached_scale(self, pod: Stored, reference: OwnerReference) -> tuple[str, int] | None:
        """Returns the UID and replicas of a Pod's built-in controller: the Deployment, not its ReplicaSet."""
        owner = self._get_cached_owner(pod.namespace, reference)
        if owner is None:
            return None
        parent = owner.metadata.controller
        if reference.kind == REPLICA_SETS.kind and parent is not None and parent.kind == DEPLOYMENTS.kind:
            owner = self._get_cached_owner(pod.namespace, parent) or owner
        return owner.uid, owner.view(Scale).spec.replicas  # Every scalable resource has the fields of a Scale.

    def _get_cached_owner(self, namespace: str, reference: OwnerReference) -> Stored | None:
        informer = self._owners.get((reference.api_version.rpartition("/")[0], reference.kind))
        return None if informer is None else resolve_controller_ref(informer, namespace, reference)

    async def _get_scale(self, pod: Stored, reference: OwnerReference) -> tuple[str, int]:
        """Returns the UID and replicas of any other controller, such as a custom resource, from its `scale`."""
        resource = self._kinds.find(reference.api_version, reference.kind)
        if resource is None:
            raise ExpectedPodCountError(f'no matches for kind "{reference.kind}" in version "{reference.api_version}"')
        if "scale" not in resource.subresources:
            raise ExpectedPodCountError(f"{resource.qualified} does not implement the scale subresource")
        try:
            scale = await self.client.get(resource, reference.name, pod.namespace, subresource="scale")
        except NotFoundError:
            scale = None
        except (ApiError, TransportError) as error:
            raise ExpectedPodCountError(str(error)) from error
        if scale is None or scale.uid != reference.uid:
            raise ExpectedPodCountError(f'found no controllers for pod "{pod.name}"')
        return scale.uid, scale.view(Scale).spec.replicas

    # -- informer handlers ----------------------------------------------------------------------------

    def _pod_changed(self, pod: Stored) -> None:
        self._enqueue_pdb_for_pod(pod)
        seconds = seconds_until_stale(pod, self.sim.clock.unix_seconds())
        if seconds is not None:
            self._stale.add_after(pod.key, seconds)

    def _enqueue_pdb_for_pod(self, pod: Stored) -> None:
        """Enqueues the PDB that selects a Pod. If several do, records an Event and enqueues the first."""
        labels = pod.metadata.labels
        pdbs = self._pdbs.list(pod.namespace)
        found = [pdb for pdb in pdbs if pdb.derived(selector_of).matches(labels)]
        if len(found) > 1:
            message = (
                f'Pod "{pod.namespace}"/"{pod.name}" matches multiple PodDisruptionBudgets.  '
                f'Chose "{found[0].name}" arbitrarily.'
            )
            self.recorder.event(pod, WARNING, "MultiplePodDisruptionBudgets", message)
        for other in found[1:]:
            self.decide(other, NOT_UPDATED(chosen=found[0].name))
        if found:
            self.enqueue(found[0])

    # -- stale conditions -----------------------------------------------------------------------------

    async def _stale_pod_disruption_worker(self) -> None:
        while True:
            key = await self._stale.get()
            await asyncio.sleep(0)
            try:
                await self._sync_stale_pod_disruption(key)
            except NotFoundError:
                self._stale.forget(key)
            except (ApiError, TransportError) as error:
                if not isinstance(error, ConflictError):
                    self.sim.trace.emit("reconcile_failed", controller=self.name, key=key, error=str(error))
                self._stale.add_rate_limited(key)
            else:
                self._stale.forget(key)
            finally:
                self._stale.done(key)

    async def _sync_stale_pod_disruption(self, key: str) -> None:
        """Resets a Pod's DisruptionTarget condition to False if it is stale."""
        pod = self._pods.get(key)
        if pod is None:
            return
        seconds = seconds_until_stale(pod, self.sim.clock.unix_seconds())
        if seconds is None:
            return
        if seconds > 0:
            self._stale.add_after(key, seconds)
            return
        condition = {"type": DISRUPTION_TARGET, "observedGeneration": pod.metadata.generation, "status": "False"}
        await self.client.update_status(PODS, with_pod_condition(pod.object, condition, self.sim.clock.timestamp()))


def selector_of(pdb: Stored) -> Selector:
    """Returns the PDB's selector. A missing selector matches no Pods."""
    return label_selector(pdb.view(PodDisruptionBudget).spec.selector)
