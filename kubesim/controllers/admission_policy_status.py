"""Type-checks the CEL expressions of ValidatingAdmissionPolicies, and reports warnings in `status.typeChecking`.

The warnings do not affect how the policy is enforced. CEL and the schemas are part of the API server's package, which
controllers do not import, so the check is passed in as `ControllerContext.check_policy`.
Left out: upstream writes the status with server-side apply, as the field manager `validatingadmissionpolicy-status`.
Upstream: pkg/controller/validatingadmissionpolicystatus.
"""

from kubesim.api.errors import ConflictError, NotFoundError
from kubesim.api.meta import with_fields
from kubesim.api.resources import VALIDATING_POLICIES
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.sim import Effect, Rule


class ValidatingAdmissionPolicyStatusController(Controller):
    """Type-checks each generation of a policy once."""

    name = "validatingadmissionpolicy-status-controller"
    kind = "ValidatingAdmissionPolicy"
    workers = 5

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._check = context.check_policy
        self._policies = self.informers.of(VALIDATING_POLICIES)
        if self._check is not None:
            self._policies.add_handler(on_add=self.enqueue, on_update=lambda _, new: self.enqueue(new))

    async def reconcile(self, key: str) -> None:
        """Type-checks a policy and updates its status, unless this generation has already been checked."""
        policy = self._policies.get(key)
        if policy is None or self._check is None:
            return
        generation = policy.metadata.generation
        if generation <= (policy.object.get("status") or {}).get("observedGeneration", 0):
            return
        warnings = self._check(policy.object)
        checked = {"expressionWarnings": warnings} if warnings else {}
        status = {**(policy.object.get("status") or {}), "observedGeneration": generation, "typeChecking": checked}
        try:
            with self.decide(policy, TYPE_CHECK(generation=generation, warnings=len(warnings))):
                await self.client.update_status(VALIDATING_POLICIES, with_fields(policy.object, {"status": status}))
        except ConflictError, NotFoundError:
            return  # The policy was updated, which causes another sync, or it was deleted.


TYPE_CHECK = Rule(
    "admission-policy-status.type-check",
    Effect.ACTS,
    brief="the type check found {warnings:#warning}",
    text="The status controller type-checked generation {generation} of ValidatingAdmissionPolicy {name} and found "
    "{warnings:#warning}. Warnings do not stop a policy from being enforced.",
)
