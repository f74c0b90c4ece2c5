"""ResourceQuota: rejects objects that would exceed a quota of their namespace.

It runs last because it writes: it adds the new object's usage to `status.used` of every matching quota, and the object
is stored only if that succeeds. Requests are evaluated one at a time, so two cannot both take the last of a quota.
After a conflict with another writer, the quota is checked again. A dry run does not write. If the object is then not
stored, the quota controller corrects the usage. A quota is enforced once that controller has written its status.
Upstream: k8s.io/apiserver/pkg/admission/plugin/resourcequota/controller.go. Left out: limiting by configuration,
batches of requests, a managedFields entry for the usage, and PVC status updates, which only the controller counts.
"""

import asyncio
from collections.abc import Mapping

import msgspec

from kubesim.api.errors import ConflictError, ForbiddenError
from kubesim.api.meta import with_fields
from kubesim.api.quantity import Amount
from kubesim.api.quota import (
    Amounts,
    Evaluator,
    amounts,
    evaluator_for,
    less_or_equal,
    mask,
    plus,
    selectors_of,
    subtract_not_below_zero,
    texts,
    without_zeros,
)
from kubesim.api.quota.usage import is_terminating
from kubesim.api.resources import PODS, RESOURCE_QUOTAS, Resource
from kubesim.api.stored import Object, Stored
from kubesim.apiserver.admission.plugin import CREATE, UPDATE, AdmissionPlugin, Attributes, PluginContext, Target
from kubesim.apiserver.explanation import Explanation
from kubesim.sim import Decision, Effect, Rule, subject_name

TRIES_MAX = 4


class Charge(msgspec.Struct, frozen=True):
    """A quota and its new `status.used`."""

    quota: Stored
    used: Amounts


class ResourceQuota(AdmissionPlugin):
    """Enforces ResourceQuotas and records their usage."""

    name = "ResourceQuota"
    idle_without = RESOURCE_QUOTAS

    def __init__(self, context: PluginContext) -> None:
        super().__init__(context)
        self._evaluators: dict[Resource, Evaluator | None] = {}
        self._evaluating = asyncio.Lock()

    def handles(self, target: Target) -> bool:
        """Creates, updates of kinds whose usage or scopes can change, and Pod resizes."""
        evaluator = self._evaluator(target.resource)
        if evaluator is None:
            return False
        if target.subresource:
            return (target.operation, target.resource.plural, target.subresource) == (UPDATE, "pods", "resize")
        return target.operation == CREATE or (target.operation == UPDATE and evaluator.charges_updates)

    async def reserve(self, attributes: Attributes) -> None:
        """Evaluates a request in a namespace with quotas, after the earlier requests."""
        if _is_pod_update_within_scopes(attributes):
            return
        if quotas := self.in_namespace(RESOURCE_QUOTAS, attributes.context.request.namespace):
            async with self._evaluating:
                await self._evaluate(attributes, [quota.name for quota in quotas])

    async def _evaluate(self, attributes: Attributes, uncharged: list[str]) -> None:
        """Checks the named quotas and then records the usage. Retries if a quota was updated concurrently."""
        context = attributes.context
        for tries_left in reversed(range(TRIES_MAX)):
            latest = (self.lookup(RESOURCE_QUOTAS, name, context.request.namespace) for name in uncharged)
            quotas = [quota for quota in latest if quota is not None]
            charges = self._check_quotas(attributes, quotas)
            if context.request.options.dry_run:
                return
            try:
                for charge in charges:
                    await self._charge(attributes, charge)
                    uncharged.remove(charge.quota.name)
                return
            except ConflictError:
                if not tries_left:
                    raise

    async def _charge(self, attributes: Attributes, charge: Charge) -> None:
        changed = with_fields(charge.quota.object, {"used": texts(charge.used)}, "status")
        await self.write(attributes.context, RESOURCE_QUOTAS, charge.quota, changed)
        if attributes.context.progress is not None:
            hard = charge.quota.object["status"]["hard"]
            usage = [f"{name} {used} of {hard[name]}" for name, used in texts(charge.used).items() if name in hard]
            attributes.trace(f"{charge.quota.name} now uses {', '.join(usage)}")

    def _check_quotas(self, attributes: Attributes, quotas: list[Stored]) -> list[Charge]:
        """Returns the quota updates to write. Raises the error of the first quota that is exceeded."""
        evaluator = self._evaluator(attributes.context.request.resource)
        assert evaluator is not None, "it handles only what it can evaluate"
        interesting = []
        for quota in quotas:
            names = matching_resources(evaluator, quota.object, attributes.obj)
            if not names:
                continue
            if problem := evaluator.missing(names, attributes.obj):
                decision = UNSPECIFIED(quota=quota.name, problem=problem, waits_for=[subject_name(quota)])
                raise attributes.refuse(f"failed quota: {quota.name}: {problem}", _until_spec_changes(decision, quota))
            used = quota.object["status"].get("used") or {}
            if any(name not in used for name in names):
                why = f"status unknown for quota: {quota.name}, resources: {','.join(sorted(names))}"
                decision = USAGE_UNKNOWN(quota=quota.name, waits_for=[subject_name(quota)])
                raise attributes.refuse(why, Explanation(decision, decision.waits_for))
            interesting.append(quota)
        return _charges(attributes, interesting, evaluator)

    def _evaluator(self, resource: Resource) -> Evaluator | None:
        if resource not in self._evaluators:
            self._evaluators[resource] = evaluator_for(resource)
        return self._evaluators[resource]


def _is_pod_update_within_scopes(attributes: Attributes) -> bool:
    """Whether a Pod update is free. Apart from a resize, only a new deadline counts: it changes the Pod's scope."""
    request = attributes.context.request
    if request.resource != PODS or request.subresource or attributes.old is None:
        return False
    return is_terminating(attributes.obj) == is_terminating(attributes.old)


def matching_resources(evaluator: Evaluator, quota: Object, obj: Object) -> list[str]:
    """Returns the quota's resource names that apply to the object; none if a scope excludes it."""
    names = evaluator.matching((quota.get("status") or {}).get("hard") or {})
    if names and all(evaluator.in_scope(scope, obj) for scope in selectors_of(quota.get("spec") or {})):
        return names
    return []


def usage_delta(evaluator: Evaluator, attributes: Attributes, quota: Object) -> Amounts:
    """Returns the additional usage of a quota. An object that enters the quota's scope is charged in full."""
    now = attributes.context.sim.clock.unix_ns() / 1e9
    usage = evaluator.usage(attributes.obj, now)
    if attributes.old is not None and matching_resources(evaluator, quota, attributes.old):
        usage = subtract_not_below_zero(usage, evaluator.usage(attributes.old, now))
    return without_zeros(usage)


def _charges(attributes: Attributes, quotas: list[Stored], evaluator: Evaluator) -> list[Charge]:
    charges = []
    for quota in quotas:
        status = quota.object["status"]
        usage = usage_delta(evaluator, attributes, quota.object)
        requested = mask(usage, amounts(status.get("hard")))
        if not requested:
            continue
        if exceeded := _exceeded_resources(quota.object, usage):
            raise _exceeded_error(attributes, quota, usage, exceeded)
        charges.append(Charge(quota, plus(amounts(status.get("used")), requested)))
    return charges


def _exceeded_resources(quota: Object, usage: Amounts) -> list[str]:
    """Returns the resources of a quota that have no room for the additional usage."""
    status = quota.get("status") or {}
    hard = amounts(status.get("hard"))
    requested = mask(usage, hard)
    return less_or_equal(mask(plus(amounts(status.get("used")), requested), requested), hard)


def _exceeded_error(attributes: Attributes, quota: Stored, usage: Amounts, exceeded: list[str]) -> ForbiddenError:
    status = quota.object["status"]
    requested = _format_amounts(usage, exceeded)
    used = _format_amounts(amounts(status.get("used")), exceeded)
    hard = _format_amounts(amounts(status.get("hard")), exceeded)
    decision = EXCEEDED(quota=quota.name, requested=requested, used=used, hard=hard, waits_for=[subject_name(quota)])
    explanation = Explanation(
        decision,
        decision.waits_for,
        lambda changed: bool(_exceeded_resources(changed, usage)),
        "has gained enough room",
    )
    why = f"exceeded quota: {quota.name}, requested: {requested}, used: {used}, limited: {hard}"
    return attributes.refuse(why, explanation)


def _until_spec_changes(decision: Decision, quota: Stored) -> Explanation:
    depends_on = (*decision.waits_for, f"LimitRange {quota.namespace}/*")  # Its defaults can add what is missing.
    return Explanation(decision, depends_on, lambda changed: changed.get("spec") == quota.object.get("spec"))


def _format_amounts(of: Mapping[str, Amount], names: list[str]) -> str:
    return ",".join(f"{name}={text}" for name, text in texts(mask(of, names)).items())


EXCEEDED = Rule(
    "admission.quota-exceeded",
    Effect.REFUSES,
    brief="ResourceQuota {quota} has no room: {used} of {hard} used",
    text="ResourceQuota {quota} had no room, so the API server rejected a request to {verb} {target}. The request "
    "needed {requested}, with {used} already used and a limit of {hard}.",
    remedy="Raise spec.hard of ResourceQuota {quota}, request less, or delete other objects that count against it.",
    controlled_by="ResourceQuota spec.hard",
)
UNSPECIFIED = Rule(
    "admission.quota-unspecified",
    Effect.REFUSES,
    brief="ResourceQuota {quota} requires requests or limits",
    text="The API server rejected a request to {verb} {target}: ResourceQuota {quota} limits compute resources, so "
    "every container has to declare them ({problem}).",
    remedy="Set these requests or limits on each container, or add a LimitRange with defaults to the namespace.",
    controlled_by="ResourceQuota spec.hard",
)
USAGE_UNKNOWN = Rule(
    "admission.quota-usage-unknown",
    Effect.REFUSES,
    brief="the usage of ResourceQuota {quota} was not known",
    text="The API server rejected a request to {verb} {target}, because the resource quota controller had not yet "
    "calculated the usage of ResourceQuota {quota}.",
    remedy="Send the request again when the ResourceQuota has status.used.",
)
