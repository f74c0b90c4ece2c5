"""Scales workloads so that their metrics reach a target.

Every autoscaler is synced each 15 s, for the first time 15 s after its creation; no event causes a sync. It reads and
writes the subresource `scale` of its target, so it works for every resource that has one.
Upstream: pkg/controller/podautoscaler/horizontal.go.
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence

import msgspec

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.meta import with_fields
from kubesim.api.resources import HORIZONTAL_POD_AUTOSCALERS, PODS, RESOURCES, Resource
from kubesim.api.selectors import parse_label_selector
from kubesim.api.stored import Object, Stored
from kubesim.api.views import CrossVersionObjectReference, HorizontalPodAutoscaler, Scale, deref
from kubesim.client.pod_groups import Labels, PodGroups
from kubesim.client.rate_limit import RateLimiter
from kubesim.controllers.controller import Controller, ControllerContext, RetryLaterError
from kubesim.controllers.horizontal_pod_autoscaler.limits import History, Said, with_said
from kubesim.controllers.horizontal_pod_autoscaler.metrics_reader import MetricsReader, Target

SYNC_SECONDS = 15.0  # --horizontal-pod-autoscaler-sync-period
ABLE = "AbleToScale"
ACTIVE = "ScalingActive"
LIMITED = "ScalingLimited"
GOT_SCALE = Said("True", "SucceededGetScale", "the HPA controller was able to get the target's current scale")
DISABLED = Said("False", "ScalingDisabled", "scaling is disabled since the replica count of the target is zero")
NO_SELECTOR = Said("False", "InvalidSelector", "the HPA target's scale is missing a selector")
ABOVE = "Current number of replicas above Spec.MaxReplicas"
BELOW = "Current number of replicas below Spec.MinReplicas"


class FixedInterval:
    """Every key is due again in 15 s, whether its sync failed or not."""

    def when(self, key: Hashable) -> float:  # noqa: ARG002 (every key waits as long)
        """15 s."""
        return SYNC_SECONDS

    def forget(self, key: Hashable) -> None:
        """Does nothing: no key has a state."""

    def requeues(self, key: Hashable) -> int:  # noqa: ARG002 (nothing is counted)
        """Always 1: this is not counted."""
        return 1


class Recommendation(msgspec.Struct, frozen=True):
    """The number of replicas to scale to; `reason` is "" if that is the present one."""

    replicas: int
    reason: str
    metrics: list[Object]


class HorizontalPodAutoscalerController(Controller):
    """Reconciles HorizontalPodAutoscalers."""

    name = "horizontal-pod-autoscaler-controller"
    service_account = "horizontal-pod-autoscaler"
    event_source = "horizontal-pod-autoscaler"
    workers = 5

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._autoscalers = self.informers.of(HORIZONTAL_POD_AUTOSCALERS)
        self._pods = self.informers.of(PODS)
        self._histories: dict[str, History] = {}
        self._groups: PodGroups | None = None
        self._selected: dict[str, tuple[str, Sequence[Labels]]] = {}  # By autoscaler: selector, groups that it finds.
        self._rivals: dict[tuple[str, Labels], dict[str, None]] = {}  # (namespace, group) → the autoscalers of it.
        self._autoscalers.add_handler(
            on_add=self._soon, on_update=lambda _, new: self._soon(new), on_delete=self._deleted
        )

    def make_rate_limiter(self) -> RateLimiter:
        """A sync each 15 s."""
        return FixedInterval()

    async def reconcile(self, key: str) -> None:
        """Scales the target if needed; the next sync is in 15 s."""
        autoscaler = self._autoscalers.get(key)
        if autoscaler is None:
            return
        sync = _Sync(self, autoscaler)
        try:
            await sync.run()
        finally:
            await sync.write()
        self.queue.add_rate_limited(key)

    def history_of(self, key: str, replicas: int) -> History:
        """The autoscaler's history, which begins with the present number of replicas."""
        return self._histories.setdefault(key, History(replicas, self.sim.clock.now()))

    def selected_by(self, autoscaler: Stored, text: str) -> tuple[list[Stored], list[str]]:
        """The Pods that a selector finds, and all autoscalers that find one of them."""
        namespace = autoscaler.namespace
        key = autoscaler.key
        if self._groups is None:  # Made with the first autoscaler: without any it would only cost time.
            self._groups = PodGroups(self._pods)
        groups = self._groups.groups(namespace, text, parse_label_selector(text))
        if self._selected.get(key) != (text, groups):
            self._let_go(key)
            self._selected[key] = (text, groups)
            for group in groups:
                self._rivals.setdefault((namespace, group), {})[key] = None
        rivals = {rival for group in groups for rival in self._rivals.get((namespace, group), ())}
        return self._groups.pods(namespace, groups), sorted(rivals)

    def _let_go(self, key: str) -> None:
        namespace = key.partition("/")[0]
        text, groups = self._selected.pop(key, ("", ()))
        if self._groups is not None:
            self._groups.forget(namespace, text)
        for group in groups:
            rivals = self._rivals.get((namespace, group), {})
            rivals.pop(key, None)
            if not rivals:
                self._rivals.pop((namespace, group), None)

    def _soon(self, autoscaler: Stored) -> None:
        self.queue.add_rate_limited(autoscaler.key)

    def _deleted(self, autoscaler: Stored) -> None:
        self._histories.pop(autoscaler.key, None)
        self._let_go(autoscaler.key)


class _Sync:
    """One sync of one autoscaler; it changes `_status`, which is written at the end."""

    def __init__(self, controller: HorizontalPodAutoscalerController, autoscaler: Stored) -> None:
        self._controller = controller
        self._client = controller.client
        self._autoscaler = autoscaler
        self._clock = controller.sim.clock
        self._spec = autoscaler.view(HorizontalPodAutoscaler).spec
        self._desired_before = autoscaler.view(HorizontalPodAutoscaler).status.desired_replicas
        self._status: Object = dict(autoscaler.object.get("status") or {})

    async def run(self) -> None:
        """Gets the scale, asks the metrics, and changes the scale."""
        resource, scale = await self._get_scale()
        self._say(ABLE, GOT_SCALE)
        current = scale.view(Scale).spec.replicas
        history = self._controller.history_of(self._autoscaler.key, current)
        recommendation = await self._recommend(scale, current, history)
        if recommendation.reason:
            await self._rescale(resource, scale, recommendation)
            history.note_scale(self._spec.behavior, current, recommendation.replicas, self._clock.now())
            self._status["lastScaleTime"] = self._clock.timestamp()
        self._set(current, recommendation.replicas, recommendation.metrics)

    async def write(self) -> None:
        """Writes the status if it has changed."""
        if self._status == (self._autoscaler.object.get("status") or {}):
            return
        obj = with_fields(self._autoscaler.object, {"status": self._status})
        try:
            await self._client.update_status(HORIZONTAL_POD_AUTOSCALERS, obj)
        except NotFoundError:
            return
        except (ApiError, TransportError) as error:
            self._event("Warning", "FailedUpdateStatus", str(error))
            raise

    async def _get_scale(self) -> tuple[Resource, Stored]:
        target = self._spec.scale_target_ref
        resource = resource_of(target)
        try:
            if resource is None:
                group = target.api_version.rpartition("/")[0]
                raise NotFoundError(f'no matches for kind "{target.kind}" in group "{group}"')
            scale = await self._client.get(resource, target.name, self._autoscaler.namespace, subresource="scale")
        except (ApiError, TransportError) as error:
            self._event("Warning", "FailedGetScale", str(error))
            words = f"the HPA controller was unable to get the target's current scale: {error}"
            self._say(ABLE, Said("False", "FailedGetScale", words))
            raise
        return resource, scale

    async def _recommend(self, scale: Stored, current: int, history: History) -> Recommendation:
        minimum = deref(self._spec.min_replicas, 1)
        maximum = self._spec.max_replicas
        if current == 0 and minimum != 0:
            self._say(ACTIVE, DISABLED)
            return Recommendation(0, "", [])
        if current > maximum:
            return Recommendation(maximum, ABOVE, [])
        if current < minimum:
            return Recommendation(minimum, BELOW, [])
        return await self._recommend_by_metrics(scale, current, history)

    async def _recommend_by_metrics(self, scale: Stored, current: int, history: History) -> Recommendation:
        target = self._target(scale, current)
        now = self._clock.unix_seconds()
        reader = MetricsReader(self._client, self._controller.recorder, self._autoscaler, target, now)
        verdict = await reader.read()
        self._say(ACTIVE, verdict.active)
        if verdict.replicas is None:
            self._fail(current, verdict.error, verdict.statuses)
        desired = verdict.replicas or 0
        reason = f"{verdict.name} above target" if desired > current else "All metrics below target"
        limited = history.limit(self._spec, current, desired, self._clock.now())
        self._say(ABLE, limited.able)
        self._say(LIMITED, limited.limited)
        return Recommendation(limited.replicas, reason if limited.replicas != current else "", verdict.statuses)

    def _target(self, scale: Stored, current: int) -> Target:
        status = scale.view(Scale).status
        text = status.selector
        if not text:
            self._event("Warning", "SelectorRequired", "selector is required")
            self._say(ACTIVE, NO_SELECTOR)
            self._fail(current, "selector is required", [])
        pods, rivals = self._controller.selected_by(self._autoscaler, text)
        if len(rivals) > 1:
            names = " ".join("{" + key.replace("/", " ") + "}" for key in rivals)
            words = f"pods by selector {text} are controlled by multiple HPAs: [{names}]"
            self._event("Warning", "AmbiguousSelector", words)
            self._say(ACTIVE, Said("False", "AmbiguousSelector", words))
            self._fail(current, words, [])
        return Target(self._autoscaler.namespace, text, pods, current, status.replicas)

    async def _rescale(self, resource: Resource, scale: Stored, recommendation: Recommendation) -> None:
        try:
            changed = with_fields(scale.object, {"replicas": recommendation.replicas}, "spec")
            await self._client.update(resource, changed, subresource="scale")
        except (ApiError, TransportError) as error:
            words = f"New size: {recommendation.replicas}; reason: {recommendation.reason}; error: {error}"
            self._event("Warning", "FailedRescale", words)
            words = f"the HPA controller was unable to update the target scale: {error}"
            self._say(ABLE, Said("False", "FailedUpdateScale", words))
            self._set(scale.view(Scale).spec.replicas, self._desired_before, None)
            raise
        words = f"the HPA controller was able to update the target scale to {recommendation.replicas}"
        self._say(ABLE, Said("True", "SucceededRescale", words))
        self._event(
            "Normal", "SuccessfulRescale", f"New size: {recommendation.replicas}; reason: {recommendation.reason}"
        )

    def _fail(self, current: int, error: str, metrics: list[Object]) -> None:
        """Ends the sync without a recommendation, with an event."""
        self._set(current, self._desired_before, metrics)
        self._event("Warning", "FailedComputeMetricsReplicas", error)
        raise RetryLaterError(f"failed to compute desired number of replicas based on listed metrics: {error}")

    def _set(self, current: int, desired: int, metrics: list[Object] | None) -> None:
        """Puts the counts into the status; `metrics` None keeps the present ones."""
        self._status["currentReplicas"] = current
        self._status["desiredReplicas"] = desired
        if metrics is not None:
            self._status["currentMetrics"] = metrics or None

    def _say(self, type_: str, said: Said) -> None:
        self._status["conditions"] = with_said(
            self._status.get("conditions") or (), type_, said, self._clock.timestamp()
        )

    def _event(self, type_: str, reason: str, message: str) -> None:
        self._controller.recorder.event(self._autoscaler, type_, reason, message)


def resource_of(target: CrossVersionObjectReference) -> Resource | None:
    """The resource of a target's kind and group, in any version."""
    group = target.api_version.rpartition("/")[0]
    return next((row for row in RESOURCES if (row.group, row.kind) == (group, target.kind)), None)
