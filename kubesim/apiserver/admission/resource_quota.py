"""ResourceQuota: rejects objects that would exceed a quota of their namespace.

It runs last because it writes: it adds the new object's usage to `status.used` of every matching quota, and the object
is stored only if that succeeds. When two requests compete for the remaining quota, the second gets a conflict, rereads
the quota and is rejected. A dry run does not write. If the object is then not stored, the quota controller corrects the
usage at its next full resync. A quota is enforced once that controller has written its status.
Upstream: k8s.io/apiserver/pkg/admission/plugin/resourcequota/controller.go. Left out: limiting by configuration.
"""

from __future__ import annotations

from collections.abc import Mapping

import msgspec

from kubesim.api.errors import ConflictError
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
from kubesim.api.resources import RESOURCE_QUOTAS, Resource
from kubesim.api.stored import Object, Stored
from kubesim.apiserver.admission.plugin import CREATE, UPDATE, AdmissionPlugin, Attributes, PluginContext, Target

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

    def handles(self, target: Target) -> bool:
        """Creates, updates of kinds whose usage can grow, and Pod resizes."""
        evaluator = self._evaluator(target.resource)
        if evaluator is None:
            return False
        if target.subresource:
            return (target.operation, target.resource.plural, target.subresource) == (UPDATE, "pods", "resize")
        return target.operation == CREATE or (target.operation == UPDATE and evaluator.charges_updates)

    async def reserve(self, attributes: Attributes) -> None:
        """Checks all quotas and then records the usage. Retries if a quota was updated concurrently."""
        context = attributes.context
        for tries_left in reversed(range(TRIES_MAX)):
            quotas = self.in_namespace(RESOURCE_QUOTAS, context.request.namespace)
            if not quotas:
                return
            charges = self._check_quotas(attributes, quotas)
            if context.request.options.dry_run:
                return
            try:
                for charge in charges:
                    await self._charge(attributes, charge)
                return
            except ConflictError:
                if not tries_left:
                    raise

    async def _charge(self, attributes: Attributes, charge: Charge) -> None:
        changed = with_fields(charge.quota.object, {"used": texts(charge.used)}, "status")
        await self.write(attributes.context, RESOURCE_QUOTAS, charge.quota, changed)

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
                raise attributes.refuse(f"failed quota: {quota.name}: {problem}")
            used = quota.object["status"].get("used") or {}
            if any(name not in used for name in names):
                raise attributes.refuse(f"status unknown for quota: {quota.name}, resources: {','.join(sorted(names))}")
            interesting.append(quota)
        if not interesting:
            return []
        return _charges(attributes, interesting, usage_delta(evaluator, attributes))

    def _evaluator(self, resource: Resource) -> Evaluator | None:
        if resource not in self._evaluators:
            self._evaluators[resource] = evaluator_for(resource)
        return self._evaluators[resource]


def matching_resources(evaluator: Evaluator, quota: Object, obj: Object) -> list[str]:
    """Returns the quota's resource names that apply to the object; none if a scope excludes it."""
    names = evaluator.matching((quota.get("status") or {}).get("hard") or {})
    if names and all(evaluator.in_scope(scope, obj) for scope in selectors_of(quota.get("spec") or {})):
        return names
    return []


def usage_delta(evaluator: Evaluator, attributes: Attributes) -> Amounts:
    """Returns the additional usage that the request causes."""
    now = attributes.context.sim.clock.unix_ns() / 1e9
    usage = evaluator.usage(attributes.obj, now)
    if attributes.old is not None:
        usage = subtract_not_below_zero(usage, evaluator.usage(attributes.old, now))
    return without_zeros(usage)


def _charges(attributes: Attributes, quotas: list[Stored], usage: Amounts) -> list[Charge]:
    charges = []
    for quota in quotas:
        status = quota.object["status"]
        hard = amounts(status.get("hard"))
        used = amounts(status.get("used"))
        requested = mask(usage, hard)
        if not requested:
            continue
        new_used = plus(used, requested)
        exceeded = less_or_equal(mask(new_used, requested), hard)
        if exceeded:
            raise attributes.refuse(
                f"exceeded quota: {quota.name}, requested: {_format_amounts(requested, exceeded)}, "
                f"used: {_format_amounts(used, exceeded)}, limited: {_format_amounts(hard, exceeded)}"
            )
        charges.append(Charge(quota, new_used))
    return charges


def _format_amounts(of: Mapping[str, Amount], names: list[str]) -> str:
    return ",".join(f"{name}={text}" for name, text in texts(mask(of, names)).items())
