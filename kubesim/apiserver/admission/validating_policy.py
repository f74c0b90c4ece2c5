"""ValidatingAdmissionPolicy: rejects objects for which a CEL expression is false.

The binding's validationActions decide whether the request is denied or gets a warning. An evaluation error counts as a
failed validation unless failurePolicy is Ignore. Audit annotations are evaluated only for their errors, and the action
Audit has no effect.

Upstream: k8s.io/apiserver/pkg/admission/plugin/policy/validating.
"""

from typing import Any, NamedTuple

import msgspec

from kubesim.api.errors import ApiError, ForbiddenError, InvalidError, RequestEntityTooLargeError, UnauthorizedError
from kubesim.api.resources import VALIDATING_POLICIES, VALIDATING_POLICY_BINDINGS
from kubesim.api.stored import Object
from kubesim.apiserver.admission.plugin import Attributes
from kubesim.apiserver.admission.policy import Invocation, PolicyPlugin, explain_rejection
from kubesim.apiserver.admission.policy_expressions import (
    POLICY_COST_MAX,
    Compiled,
    Compiler,
    Conditions,
    conditions_hold,
    evaluate,
)
from kubesim.apiserver.cel import Budget, EvaluationError, Program
from kubesim.sim import Effect, Rule

MESSAGE_BYTES_MAX = 5 * 1024
REASONS: dict[str, type[ApiError]] = {
    "Forbidden": ForbiddenError,
    "Invalid": InvalidError,
    "RequestEntityTooLarge": RequestEntityTooLargeError,
    "Unauthorized": UnauthorizedError,  # Only in policies that an earlier release stored.
}


class CompiledValidation(NamedTuple):
    """One validation."""

    validation: Object
    program: Compiled
    message: Compiled | None


class CompiledPolicy(msgspec.Struct, frozen=True):
    """A policy's expressions."""

    conditions: Conditions
    variables: dict[str, Compiled]
    rules: list[CompiledValidation]
    annotations: list[tuple[str, Compiled]]


class Decision(msgspec.Struct, frozen=True):
    """A failed validation: its message, and the reason for the error's Status."""

    message: str
    reason: str = "Invalid"


class ValidatingPolicies(PolicyPlugin[CompiledPolicy]):
    """Enforces validating admission policies."""

    name = "ValidatingAdmissionPolicy"
    policies = VALIDATING_POLICIES
    bindings = idle_without = VALIDATING_POLICY_BINDINGS

    def validate(self, attributes: Attributes) -> None:
        """Denies the request or adds warnings, according to the matching bindings."""
        if self.lookup_all(self.bindings):
            self._validate(attributes)

    def validate_deletion(self, attributes: Attributes) -> None:
        """Validates a delete in the same way."""
        self.validate(attributes)

    def _validate(self, attributes: Attributes) -> None:
        denials: list[tuple[Invocation[CompiledPolicy], Decision]] = []
        for invocation in self.invocations(attributes):
            if invocation.problem or invocation.binding is None:
                if invocation.fails_closed:
                    denials.append((invocation, Decision(invocation.problem)))
                continue
            actions = (invocation.binding.object.get("spec") or {}).get("validationActions") or ()
            decisions, failures = self._decide(attributes, invocation)
            for decision in decisions:
                if "Deny" in actions:
                    denials.append((invocation, decision))
                if "Warn" in actions:
                    names = f"'{invocation.policy.name}' with binding '{invocation.binding.name}'"
                    warning = f"Validation failed for ValidatingAdmissionPolicy {names}: {decision.message}"
                    if warning not in attributes.context.warnings:
                        attributes.context.warnings.append(warning)
            denials += [(invocation, decision) for decision in failures]
        if (progress := attributes.context.progress) and not progress.notes:
            attributes.trace("no policy matches")
        if denials:
            raise _denial_error(attributes, *denials[0])

    def _decide(
        self, attributes: Attributes, invocation: Invocation[CompiledPolicy]
    ) -> tuple[list[Decision], list[Decision]]:
        """Returns the failed validations, and the errors of audit annotations."""
        compiled = invocation.compiled
        budget = Budget(POLICY_COST_MAX)
        bindings = self.activation(attributes, invocation, compiled.variables, budget)
        try:
            if not conditions_hold(compiled.conditions, bindings):
                return [], []
        except EvaluationError as error:
            return ([Decision(error.text)] if invocation.fails_closed else []), []
        attributes.trace(f"evaluated {invocation.policy.name}")
        decisions = []
        for rule in compiled.rules:
            try:
                if evaluate(rule.program, bindings, budget, rule.validation["expression"]) is not True:
                    reason = rule.validation.get("reason") or "Invalid"
                    decisions.append(Decision(_message(rule, bindings, budget), reason))
            except EvaluationError as error:
                if invocation.fails_closed:
                    decisions.append(Decision(error.text))
        failures = []
        for expression, program in compiled.annotations:
            try:
                evaluate(program, bindings, budget, expression)
            except EvaluationError as error:
                if invocation.fails_closed:
                    failures.append(Decision(error.text))
        return decisions, failures

    def compile_policy(self, spec: Object) -> CompiledPolicy:
        """Compiles all expressions of a policy."""
        compiler = Compiler(has_params=spec.get("paramKind") is not None)
        conditions = compiler.compile_conditions(spec)
        variables = compiler.store_all(spec)
        rules = [
            CompiledValidation(
                one,
                compiler.compile_or_error(one["expression"]),
                compiler.compile_or_error(one["messageExpression"], authorizes=False)
                if one.get("messageExpression")
                else None,
            )
            for one in spec.get("validations") or ()
        ]
        annotations = [
            (one["valueExpression"], compiler.compile_or_error(one["valueExpression"]))
            for one in spec.get("auditAnnotations") or ()
        ]
        return CompiledPolicy(conditions, variables, rules, annotations)


def _message(rule: CompiledValidation, bindings: dict[str, Any], budget: Budget) -> str:
    """Returns the result of messageExpression if it is a single line, otherwise message, otherwise the expression."""
    message = ""
    if isinstance(rule.message, Program):
        try:
            found = rule.message.evaluate(bindings, budget)
        except EvaluationError:
            found = None
        if isinstance(found, str):
            message = found.strip()
        if len(message.encode()) > MESSAGE_BYTES_MAX or "\n" in message:
            message = ""
    message = message or (rule.validation.get("message") or "").strip()
    return message or f"failed expression: {rule.validation['expression'].strip()}"


def _denial_error(attributes: Attributes, invocation: Invocation[CompiledPolicy], decision: Decision) -> ApiError:
    names = f"'{invocation.policy.name}'"
    if invocation.binding is not None:
        names += f" with binding '{invocation.binding.name}'"
    message = f"ValidatingAdmissionPolicy {names} denied request: {decision.message}"
    denied = DENIED(policy=invocation.policy.name, message=decision.message)
    forbidden = attributes.refuse(message, explain_rejection(attributes, invocation, denied))
    details = {**(forbidden.details or {}), "causes": [{"message": message}]}
    return REASONS.get(decision.reason, InvalidError)(forbidden.message, details)


DENIED = Rule(
    "admission.policy-denied",
    Effect.REFUSES,
    brief="denied by ValidatingAdmissionPolicy {policy}",
    text="ValidatingAdmissionPolicy {policy} denied a request to {verb} {target}: {message}.",
    remedy="Change the object so that it passes the validation, or change the policy or its binding.",
    controlled_by="ValidatingAdmissionPolicy spec.validations, spec.failurePolicy",
)
