"""Computes for every PodDisruptionBudget how many Pods may be evicted now.

That is the number of healthy Pods that the budget selects, minus those that have to be healthy. Where the budget has a
percentage or `maxUnavailable`, the latter follows from the replicas of the Pods' owners. An eviction decrements the
number and lists the Pod in the status, where it does not count as healthy; if it is not deleted within two minutes, it
counts again, and its condition DisruptionTarget becomes False.
Upstream: pkg/controller/disruption. Left out: scale subresources of custom resources.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Mapping

import msgspec

from kubesim.api.disruption import SYNC_FAILED, condition_of, with_allowed_condition, with_condition
from kubesim.api.errors import ApiError, ConflictError, NotFoundError, TransportError
from kubesim.api.meta import with_fields
from kubesim.api.resources import (
    BY_KIND,
    DEPLOYMENTS,
    POD_DISRUPTION_BUDGETS,
    PODS,
    REPLICA_SETS,
    REPLICATION_CONTROLLERS,
    STATEFUL_SETS,
    Resource,
)
from kubesim.api.selectors import Selector, label_selector, text_in_go
from kubesim.api.services import DISRUPTION_TARGET
from kubesim.api.stored import Object, Stored
from kubesim.api.views import OwnerReference, Pod, PodDisruptionBudget, PodDisruptionBudgetSpec, Scale
from kubesim.client.events import NORMAL, WARNING
from kubesim.client.workqueue import WorkQueue
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.deployment.plan import scaled
from kubesim.controllers.ownership import owner_in
from kubesim.controllers.pods import is_active, is_ready, status_patch, with_pod_condition
from kubesim.sim import Tasks, parse_timestamp

SCALED = (REPLICATION_CONTROLLERS, DEPLOYMENTS, REPLICA_SETS, STATEFUL_SETS)


class UncountableError(Exception):
    """The number of expected Pods cannot be computed; the message says why."""


class DisruptionController(Controller):
    """Reconciles PodDisruptionBudgets."""

    name = "disruption-controller"
    event_source = "controllermanager"
    seconds_per_object = 2e-6  # It only counts them.

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._budgets = self.informers.of(POD_DISRUPTION_BUDGETS)
        self._pods = self.informers.of(PODS)
        self._owners = {resource.gvk: self.informers.of(resource) for resource in SCALED}
        self._stale: WorkQueue[str] = WorkQueue(context.sim, f"{self.name}/stale")
        self._budgets.add_handler(on_add=self.enqueue, on_update=lambda _old, new: self.enqueue(new))
        self._pods.add_handler(
            on_add=self._pod_changed, on_update=lambda _old, new: self._pod_changed(new), on_delete=self._enqueue_of
        )

    def background(self, tasks: Tasks) -> None:
        """Starts the worker that corrects stale conditions."""
        tasks.spawn(self._correct_forever(), "stale")

    async def reconcile(self, key: str) -> None:
        """Counts Pods, and writes the status if it has changed."""
        budget = self._budgets.get(key)
        if budget is not None:
            pods = self._pods_of(budget)
            await self._count(budget, pods)
            await self.take_time(len(pods))

    async def _count(self, budget: Stored, pods: list[Stored]) -> None:
        if not pods:
            self.recorder.event(budget, NORMAL, "NoPods", "No matching pods found")
        view = budget.view(PodDisruptionBudget)
        try:
            expected = expect(view.spec, len(pods), self._scale(budget, pods))
        except UncountableError as error:
            message = f"Failed to calculate the number of expected pods: {error}"
            self.recorder.event(budget, WARNING, "CalculateExpectedPodCountFailed", message)
            await self._fail_safe(budget, str(error))
            return
        disrupted = find_disrupted(pods, view.status.disrupted_pods, self.sim.clock.unix_seconds())
        for pod in disrupted.overdue:
            message = f"Pod was expected by PDB {budget.namespace}/{budget.name} to be deleted but it wasn't"
            self.recorder.event(pod, WARNING, "NotDeleted", message)
        if disrupted.recheck_seconds is not None:
            self.queue.add_after(budget.key, disrupted.recheck_seconds)
        healthy = count_healthy(pods, disrupted.pods)
        status = new_status(budget, expected, healthy, disrupted.pods, self.sim.clock.timestamp())
        if status is not None:
            await self._write(budget, status)

    async def _fail_safe(self, budget: Stored, why: str) -> None:
        """Allows no disruption while the number of expected Pods is unknown."""
        status = {**(budget.object.get("status") or {}), "disruptionsAllowed": 0}
        status = with_condition(status, "False", SYNC_FAILED, why, self.sim.clock.timestamp())
        if status != budget.object.get("status"):
            await self._write(budget, status)

    async def _write(self, budget: Stored, status: Object) -> None:
        await self.client.update_status(POD_DISRUPTION_BUDGETS, with_fields(budget.object, {"status": status}))

    # -- counting -------------------------------------------------------------------------------------

    def _pods_of(self, budget: Stored) -> list[Stored]:
        selector = budget.view(PodDisruptionBudget).spec.selector
        labelled = self._pods.labelled(budget.namespace, selector.match_labels if selector else {})
        matches = budget.derived(selector_of).matches
        return [pod for pod in labelled if matches(pod.metadata.labels)]

    def _scale(self, budget: Stored, pods: list[Stored]) -> int:
        """The sum of the owners' replicas; an event reports Pods without an owner."""
        spec = budget.view(PodDisruptionBudget).spec
        if not needs_scale(spec):
            return 0
        scales: dict[str, int] = {}
        unmanaged = False
        for pod in pods:
            reference = pod.metadata.controller
            if reference is None:
                unmanaged = True
            elif reference.uid not in scales:
                uid, replicas = self._owner_scale(pod, reference)
                scales[reference.uid] = 0  # Skips its other Pods; its top owner counts.
                scales[uid] = replicas
        if unmanaged:
            shown = text_in_go(spec.selector)
            self.recorder.event(
                budget,
                WARNING,
                "UnmanagedPods",
                f"Pods selected by this PodDisruptionBudget (selector: {shown}) were found to be unmanaged. As a "
                "result, the status of the PDB cannot be calculated correctly, which may result in undefined behavior. "
                'To account for these pods please set ".spec.minAvailable" field of the PDB to an integer value.',
            )
        return sum(scales.values())

    def _owner_scale(self, pod: Stored, reference: OwnerReference) -> tuple[str, int]:
        """The uid and replicas of a Pod's top owner: of the Deployment, not of its ReplicaSet."""
        informer = self._owners.get((reference.api_version, reference.kind))
        if informer is None:
            raise UncountableError(why_uncountable(reference))
        owner = owner_in(informer, pod.namespace, reference)
        if owner is None:
            raise UncountableError(f'found no controllers for pod "{pod.name}"')
        above = owner.metadata.controller
        if informer.resource == REPLICA_SETS and above is not None and above.kind == DEPLOYMENTS.kind:
            deployment = owner_in(self._owners[DEPLOYMENTS.gvk], pod.namespace, above)
            if deployment is not None:
                owner = deployment
        return owner.uid, owner.view(Scale).spec.replicas  # All of SCALED have the fields of a Scale.

    # -- informer handlers ----------------------------------------------------------------------------

    def _pod_changed(self, pod: Stored) -> None:
        self._enqueue_of(pod)
        seconds = stale_in_seconds(pod, self.sim.clock.unix_seconds())
        if seconds is not None:
            self._stale.add_after(pod.key, seconds)

    def _enqueue_of(self, pod: Stored) -> None:
        """Enqueues the budget that selects a Pod; if there are several, the first, with an event."""
        labels = pod.metadata.labels
        budgets = self._budgets.list(pod.namespace)
        found = [budget for budget in budgets if budget.derived(selector_of).matches(labels)]
        if len(found) > 1:
            message = (
                f'Pod "{pod.namespace}"/"{pod.name}" matches multiple PodDisruptionBudgets.  '
                f'Chose "{found[0].name}" arbitrarily.'
            )
            self.recorder.event(pod, WARNING, "MultiplePodDisruptionBudgets", message)
        if found:
            self.enqueue(found[0])

    # -- stale conditions -----------------------------------------------------------------------------

    async def _correct_forever(self) -> None:
        while True:
            key = await self._stale.get()
            await asyncio.sleep(0)
            try:
                await self._correct(key)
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

    async def _correct(self, key: str) -> None:
        """Sets the condition DisruptionTarget of a Pod to False, if it is stale."""
        pod = self._pods.get(key)
        if pod is None:
            return
        seconds = stale_in_seconds(pod, self.sim.clock.unix_seconds())
        if seconds is None:
            return
        if seconds > 0:
            self._stale.add_after(key, seconds)
            return
        condition = {"type": DISRUPTION_TARGET, "status": "False"}
        after = with_pod_condition(pod.object, condition, self.sim.clock.timestamp())
        patch = status_patch(pod.object, after)
        await self.client.patch(PODS, pod.name, patch, pod.namespace, subresource="status")


def selector_of(budget: Stored) -> Selector:
    """Selects the Pods of a budget; without a selector none."""
    return label_selector(budget.view(PodDisruptionBudget).spec.selector)


def why_uncountable(reference: OwnerReference) -> str:
    """Why the replicas of an owner of that kind are unknown."""
    resource: Resource | None = BY_KIND.get((reference.api_version, reference.kind))
    if resource is None:
        return f'no matches for kind "{reference.kind}" in version "{reference.api_version}"'
    return f"{resource.qualified} does not implement the scale subresource"


# -- plan ----------------------------------------------------------------------------------------------
# Computes the status of a PodDisruptionBudget. Pure. Upstream: pkg/controller/disruption/disruption.go.

DELETION_TIMEOUT_SECONDS = 120  # How long an evicted Pod that is not deleted counts as disrupted.
STALE_SECONDS = 120  # How long the condition DisruptionTarget of a Pod that is not deleted stays True.


class Expected(msgspec.Struct, frozen=True):
    """How many Pods there should be, and how many of them have to be healthy."""

    pods: int
    healthy: int


class Disrupted(msgspec.Struct, frozen=True):
    """Evicted Pods by name with their time, those not deleted in time, and the seconds to the next check."""

    pods: Mapping[str, str]
    overdue: tuple[Stored, ...]
    recheck_seconds: float | None


def needs_scale(spec: PodDisruptionBudgetSpec) -> bool:
    """Whether the owners of the Pods have to be asked how many there should be."""
    return spec.max_unavailable is not None or isinstance(spec.min_available, str)


def expect(spec: PodDisruptionBudgetSpec, pods: int, scale: int) -> Expected:
    """From `pods` that match, and owners that want `scale` (asked only if `needs_scale`)."""
    maximum = spec.max_unavailable
    minimum = spec.min_available
    if maximum is not None:
        return Expected(scale, max(0, scale - scaled(maximum, scale, round_up=True)))
    if isinstance(minimum, str):
        return Expected(scale, scaled(minimum, scale, round_up=True))
    return Expected(pods, minimum) if minimum is not None else Expected(0, 0)


def find_disrupted(pods: Iterable[Stored], recorded: Mapping[str, str], now: float) -> Disrupted:
    """Which of the evicted Pods (`recorded`) exist and are not terminating yet."""
    under_way = {}
    overdue = []
    recheck: float | None = None
    for pod in pods:
        since = recorded.get(pod.name)
        if since is None or pod.metadata.deletion_timestamp:
            continue
        left = parse_timestamp(since) + DELETION_TIMEOUT_SECONDS - now
        if left < 0:
            overdue.append(pod)
            continue
        under_way[pod.name] = since
        recheck = left if recheck is None else min(left, recheck)
    return Disrupted(under_way, tuple(overdue), recheck)


def count_healthy(pods: Iterable[Stored], disrupted: Mapping[str, str]) -> int:
    """The number of Pods that are ready and neither terminating nor evicted."""
    return sum(
        pod.name not in disrupted and not pod.metadata.deletion_timestamp and is_ready(pod.view(Pod)) for pod in pods
    )


def new_status(
    budget: Stored, expected: Expected, healthy: int, disrupted: Mapping[str, str], timestamp: str
) -> Object | None:
    """The status to write, None if it is unchanged.

    A budget without Pods allows no disruption, so that its first Pods are protected before they are counted.
    """
    old = budget.object.get("status") or {}
    generation = budget.metadata.generation
    allowed = max(0, healthy - expected.healthy) if expected.pods > 0 else 0
    status: Object = {"observedGeneration": generation} if generation else {}
    if disrupted:
        status["disruptedPods"] = dict(disrupted)
    status |= {
        "disruptionsAllowed": allowed,
        "currentHealthy": healthy,
        "desiredHealthy": expected.healthy,
        "expectedPods": expected.pods,
    }
    if old.get("conditions"):
        status["conditions"] = old["conditions"]
    before = condition_of(old)
    status = with_allowed_condition(status, timestamp)
    unchanged = {**status, "conditions": None} == {**old, "conditions": None}
    same = ("status", "reason", "observedGeneration")
    if unchanged and all(before.get(name) == condition_of(status).get(name) for name in same):
        return None
    return status


def stale_in_seconds(pod: Stored, now: float) -> float | None:
    """Seconds until a Pod's condition DisruptionTarget is stale; None if it does not hold."""
    view = pod.view(Pod)
    if not is_active(view):
        return None
    for condition in view.status.conditions:
        if condition.type == DISRUPTION_TARGET:
            if condition.status != "True" or condition.reason == "TerminationByKubelet":
                return None
            return max(0.0, parse_timestamp(condition.last_transition_time) + STALE_SECONDS - now)
    return None
