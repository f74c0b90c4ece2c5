"""The ResourceQuota controller: reports the limits and the usage of every ResourceQuota in its status.

The ResourceQuota admission plugin enforces the limits and increases `status.used`. This controller decreases it when
objects are deleted or Pods terminate. It recalculates a quota when its spec changes, when matching objects are created
or deleted, and every five minutes. Admission relies on the status, so a lower usage is confirmed by listing the objects
from the API server, not from the caches. If such a list fails, the whole status stays unchanged.
Upstream: pkg/controller/resourcequota.
"""

from collections.abc import Mapping, Sequence
from functools import partial

from kubesim.api.meta import with_fields
from kubesim.api.quota import Evaluator, amounts, calculate_usage, equal, evaluator_for, mask, texts
from kubesim.api.quota.usage import is_charged
from kubesim.api.resources import PERSISTENT_VOLUME_CLAIMS, PODS, RESOURCE_QUOTAS, RESOURCES, SERVICES, Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.views import ResourceQuota
from kubesim.api.views.core_config import ResourceQuotaStatus
from kubesim.controllers.consistency import ConsistencyStore
from kubesim.controllers.controller import Controller, ControllerContext, RetryLaterError
from kubesim.controllers.custom_kinds import CustomKinds
from kubesim.sim import Decision, Effect, Rule, Tasks, because

RESYNC_SECONDS = 300.0
SETTLED_SECONDS = 1.0  # By then admission has charged new objects, and the caches show them.

Listed = Mapping[Resource, Sequence[Stored]]


class ResourceQuotaController(Controller):
    """Reconciles ResourceQuotas."""

    name = "resourcequota-controller"
    kind = "ResourceQuota"
    workers = 5

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._consistency = ConsistencyStore()
        self._quotas = self.informers.of(RESOURCE_QUOTAS)
        self._quotas.add_handler(on_add=self.enqueue, on_update=self._quota_updated)
        self._evaluators: list[Evaluator] = []
        self._removed: dict[str, Evaluator] = {}  # Those of deleted CRDs, whose usage is 0.
        for resource in RESOURCES:
            evaluator = evaluator_for(resource)
            if evaluator is not None and "delete" in resource.verbs:
                self._watch(evaluator)
        CustomKinds(self.informers).watch(self._custom_resource_added, self._custom_resource_removed)

    def background(self, tasks: Tasks) -> None:
        """Starts the loop that recalculates all quotas every five minutes."""
        tasks.spawn(self._resync(), "resync")

    async def reconcile(self, key: str) -> None:
        """Recalculates the usage of one quota, and updates its status if it has changed."""
        quota = self._quotas.get(key)
        if quota is None:
            self._consistency.clear(key)
            return
        self._consistency.ensure_ready(key)
        view = quota.view(ResourceQuota)
        hard = view.spec.hard
        matching = [each for each in self._evaluators if each.matching(hard)]
        synced = [each for each in matching if self.informers.of(each.resource).synced]  # The others keep their usage.
        counted = [each.resource for each in synced]
        evaluators = [*synced, *self._removed.values()]
        cached = {resource: self.informers.of(resource).list(quota.namespace) for resource in counted}
        now = self.sim.clock.unix_seconds()
        status = new_status(quota, evaluators, cached, now)
        if status is not None and has_lower_usage(status, view.status):
            live = {resource: (await self.client.list(resource, quota.namespace)).items for resource in counted}
            status = new_status(quota, evaluators, live, now)
        scope = self.decide(quota, decide_usage(status or quota.object["status"]))
        if status is not None:
            with scope:
                written = await self.client.update_status(
                    RESOURCE_QUOTAS, with_fields(quota.object, {"status": status})
                )
            self._consistency.wrote_at(key, self._quotas, written.revision)
        if len(synced) < len(matching):
            raise RetryLaterError("a kind that it counts is not listed yet")

    def _custom_resource_added(self, resource: Resource) -> None:
        """Starts tracking a new custom resource, and enqueues the quotas that limit it."""
        evaluator = evaluator_for(resource)
        if evaluator is None:
            return
        self._removed.pop(resource.qualified, None)
        self._watch(evaluator)
        for quota in self._quotas.list():
            if evaluator.matching(quota.view(ResourceQuota).spec.hard):
                self.enqueue(quota)

    def _custom_resource_removed(self, resource: Resource) -> None:
        self._evaluators = [each for each in self._evaluators if each.resource != resource]
        if (evaluator := evaluator_for(resource)) is not None:
            self._removed[resource.qualified] = evaluator

    def _watch(self, evaluator: Evaluator) -> None:
        self._evaluators.append(evaluator)
        informer = self.informers.of(evaluator.resource)

        def added(stored: Stored) -> None:
            """Recalculates shortly after a creation, because a concurrent calculation may have missed the object."""
            if self._quotas.list(stored.namespace):
                self._replenish_quota(evaluator, stored.namespace, SETTLED_SECONDS)

        def deleted(stored: Stored) -> None:
            self._replenish_quota(evaluator, stored.namespace)

        def updated(old: Stored, new: Stored) -> None:
            if self._quotas.list(new.namespace) and self._may_release_quota(evaluator.resource, old.object, new.object):
                self._replenish_quota(evaluator, new.namespace)

        can_change = evaluator.resource in (PODS, SERVICES, PERSISTENT_VOLUME_CLAIMS)
        informer.add_handler(on_add=added, on_update=updated if can_change else None, on_delete=deleted)

    def _may_release_quota(self, resource: Resource, old: Object, new: Object) -> bool:
        """Whether an update can decrease the usage, for example because a Pod has terminated or was resized."""
        if resource == PODS:
            now = self.sim.clock.unix_seconds()
            return quota_fields(old) != quota_fields(new) or (is_charged(old, now) and not is_charged(new, now))
        if resource == PERSISTENT_VOLUME_CLAIMS and old.get("status") != new.get("status"):
            return True  # The allocated size and the attributes classes count too.
        return bool(old.get("spec") != new.get("spec"))

    def _replenish_quota(self, evaluator: Evaluator, namespace: str, delay_seconds: float = 0.0) -> None:
        for quota in self._quotas.list(namespace):
            if not evaluator.matching(quota.view(ResourceQuota).status.hard or ()):
                continue
            if delay_seconds:
                self.queue.add_after(quota.key, delay_seconds)
            else:
                self.enqueue(quota)

    def _quota_updated(self, old: Stored, new: Stored) -> None:
        before = old.view(ResourceQuota)
        after = new.view(ResourceQuota)
        if not equal(amounts(after.spec.hard), amounts(after.status.hard)):
            self.enqueue(new)
        elif before.status != after.status:
            self.queue.add_after(new.key, SETTLED_SECONDS)  # The last sync may have compared with the old status.

    async def _resync(self) -> None:
        while True:
            await self.sim.loop.sleep_period(RESYNC_SECONDS, self._is_usage_stable)
            with because("timer resourcequota-controller/resync"):
                for quota in self._quotas.list():
                    self.enqueue(quota)

    def _is_usage_stable(self) -> bool:
        """Whether a resync would find nothing new. A terminating Pod stops counting at the end of its grace period."""
        if len(self._quotas) and not self.sim.loop.idle.is_quiet_for(RESYNC_SECONDS):
            return False
        pods = (pod for quota in self._quotas.list() for pod in self.informers.of(PODS).list(quota.namespace))
        return not any(pod.metadata.deletion_timestamp for pod in pods)


def quota_fields(pod: Object) -> list[object]:
    """Returns what changes when a Pod is resized, or when a deadline moves it into the scope Terminating."""
    status = pod.get("status") or {}
    containers = (*status.get("initContainerStatuses", ()), *status.get("containerStatuses", ()))
    return ["activeDeadlineSeconds" in pod["spec"], *(each.get("resources") for each in containers)]


def decide_usage(status: Object) -> Decision:
    """Returns the resources of a quota that are used up, if any."""
    hard = status.get("hard") or {}
    used = status.get("used") or {}
    limits = amounts(hard)
    full = [name for name, amount in amounts(used).items() if amount >= limits[name]]
    return USED_UP(resources=[f"{name} ({used[name]} of {hard[name]})" for name in full]) if full else HAS_ROOM()


def has_lower_usage(status: Object, before: ResourceQuotaStatus) -> bool:
    """Whether the usage of any resource has decreased, or was not reported before."""
    used = amounts(status["used"])
    reported = amounts(before.used)
    return any(name not in reported or amount < reported[name] for name, amount in used.items())


def objects_of(listed: Listed, resource: Resource) -> list[Object]:
    """Returns the listed objects of one resource."""
    return [stored.object for stored in listed.get(resource, ())]


def new_status(quota: Stored, evaluators: list[Evaluator], listed: Listed, now: float) -> Object | None:
    """Returns the new status, or None if it has not changed."""
    spec = quota.view(ResourceQuota).spec
    status = quota.view(ResourceQuota).status
    hard = amounts(spec.hard)
    before = amounts(status.used)
    find = partial(objects_of, listed)
    used = mask({**before, **calculate_usage(quota.object.get("spec") or {}, evaluators, find, now)}, hard)
    is_first = status.hard is None or status.used is None
    if not is_first and equal(hard, amounts(status.hard)) and equal(used, before):
        return None
    return {"hard": spec.hard, "used": texts(used)}


USED_UP = Rule(
    "resourcequota.used-up",
    Effect.WAITS,
    brief="the quota for {resources:list} is used up",
    text="ResourceQuota {name} is used up for {resources:list}, so admission rejects requests that need more. "
    "Existing objects are not affected.",
    remedy="Raise `spec.hard`, or delete objects that count against the quota.",
    controlled_by="spec.hard",
)
HAS_ROOM = Rule(
    "resourcequota.has-room",
    Effect.SETTLED,
    brief="usage is below every limit",
    text="The usage of ResourceQuota {name} is below each of its limits. Admission still rejects a request that "
    "needs more than what is left.",
    controlled_by="spec.hard",
)
