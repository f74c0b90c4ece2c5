"""MutatingAdmissionPolicy: modifies objects with CEL expressions.

An expression returns an apply configuration or a JSON patch. `Object{spec: Object.spec{replicas: 3}}` is merged as in
server-side apply (apply_configuration.py). `[JSONPatch{op: "add", path: "/spec/x", value: 1}]` is applied as it is; if
a `test` operation fails, the object is not changed. After a change, the built-in plugins and the policies with
reinvocationPolicy IfNeeded run once more.

As upstream, the fields of `Object{…}` literals are checked when they are merged, not when they are compiled.

Upstream: k8s.io/apiserver/pkg/admission/plugin/policy/mutating.
"""

from collections.abc import Mapping
from typing import Any

import msgspec

from kubesim.api.errors import ApiError, ForbiddenError
from kubesim.api.resources import MUTATING_POLICIES, MUTATING_POLICY_BINDINGS
from kubesim.api.schema import STRICT
from kubesim.api.stored import Object
from kubesim.apiserver.access import Reinvocation
from kubesim.apiserver.admission.apply_configuration import (
    STRUCTS,
    as_json,
    check_type_names,
    merge_configuration,
)
from kubesim.apiserver.admission.chain import REJECTED
from kubesim.apiserver.admission.mutation import PatchError, PatchTestError, apply_operations, decode_mutated
from kubesim.apiserver.admission.plugin import Attributes, Target
from kubesim.apiserver.admission.policy import Invocation, PolicyPlugin, explain_rejection
from kubesim.apiserver.admission.policy_expressions import (
    POLICY_COST_MAX,
    Compiled,
    Compiler,
    Conditions,
    conditions_hold,
    evaluate,
)
from kubesim.apiserver.admission.review import request_view
from kubesim.apiserver.cel import Budget, EvaluationError
from kubesim.apiserver.cel.values import Literal
from kubesim.sim import Effect, Rule


class MutationFailedError(ForbiddenError):
    """An expression or its patch failed. As upstream, the code is 403 although the reason is Invalid."""

    reason = "Invalid"


class Mutation(msgspec.Struct, frozen=True):
    """One mutation of a policy."""

    expression: str
    program: Compiled
    is_patch: bool


class CompiledPolicy(msgspec.Struct, frozen=True):
    """A policy's expressions."""

    conditions: Conditions
    variables: dict[str, Compiled]
    mutations: list[Mutation]


class MutatingPolicies(PolicyPlugin[CompiledPolicy]):
    """Applies MutatingAdmissionPolicies."""

    name = "MutatingAdmissionPolicy"
    policies = MUTATING_POLICIES
    bindings = idle_without = MUTATING_POLICY_BINDINGS

    def handles(self, target: Target) -> bool:
        """Everything except deletes."""
        return super().handles(target) and target.operation != "DELETE"

    def mutate(self, attributes: Attributes) -> Object:
        """Applies every matching policy to the object."""
        context = attributes.context
        before = attributes.obj
        errors: list[tuple[Invocation[CompiledPolicy], str]] = []
        reinvocable: list[str] = []
        for invocation in list(self.invocations(attributes)):
            if attributes.is_reinvocation and invocation.key not in context.reinvocation.policies:
                continue
            problems = self._apply_policy(attributes, invocation, reinvocable)
            if invocation.fails_closed:
                errors += [(invocation, problem) for problem in problems]
        if errors:
            raise _denial_error(attributes, errors)
        context.reinvocation = Reinvocation(attributes.obj != before, reinvocable)
        return attributes.obj

    def _apply_policy(
        self, attributes: Attributes, invocation: Invocation[CompiledPolicy], reinvocable: list[str]
    ) -> list[str]:
        """Applies one policy to `attributes.obj`, and returns the errors. Adds it to `reinvocable` if it may rerun."""
        if invocation.problem:
            return [invocation.problem]
        compiled = invocation.compiled
        try:
            if not conditions_hold(compiled.conditions, self.activation(attributes, invocation, {}, Budget(0))):
                return []
        except EvaluationError as error:
            return [error.text]
        if invocation.policy.object["spec"].get("reinvocationPolicy") == "IfNeeded":
            reinvocable.append(invocation.key)
        problems = []
        before = attributes.obj
        for mutation in compiled.mutations:
            try:
                attributes.obj = self._apply_mutation(attributes, invocation, mutation)
            except EvaluationError as error:
                problems.append(error.text)
        if attributes.obj != before:
            name = invocation.policy.name
            attributes.note_mutation(MUTATED(policy=name, part=f"MutatingAdmissionPolicy {name}"))
        return problems

    def _apply_mutation(
        self, attributes: Attributes, invocation: Invocation[CompiledPolicy], mutation: Mutation
    ) -> Object:
        """Returns the object after one mutation. An undecodable result fails the request under any failurePolicy."""
        budget = Budget(POLICY_COST_MAX)
        bindings = self.activation(attributes, invocation, invocation.compiled.variables, budget)
        found = evaluate(mutation.program, bindings, budget, mutation.expression)
        resource = attributes.context.request.resource
        seen = request_view(attributes, attributes.obj)
        if mutation.is_patch:
            mutated = _apply_json_patch(seen, found)
        else:
            check_type_names(found)
            node = self.schema.kind(seen.get("apiVersion", ""), seen.get("kind", "")) or self.type_of(resource)
            mutated = merge_configuration(seen, as_json(found), node)
        return decode_mutated(attributes, seen, mutated, self.kind_of(resource), STRICT)

    def compile_policy(self, spec: Object) -> CompiledPolicy:
        """Compiles all expressions of a policy."""
        compiler = Compiler(has_params=spec.get("paramKind") is not None, structs=STRUCTS)
        conditions = compiler.compile_conditions(spec)
        variables = compiler.store_all(spec)
        mutations = []
        for one in spec.get("mutations") or ():
            is_patch = one.get("patchType") == "JSONPatch"
            expression = (one.get("jsonPatch" if is_patch else "applyConfiguration") or {}).get("expression", "")
            mutations.append(Mutation(expression, compiler.compile_or_error(expression.strip()), is_patch))
        return CompiledPolicy(conditions, variables, mutations)


def _apply_json_patch(obj: Object, found: Any) -> Object:
    if not isinstance(found, list) or not all(isinstance(one, Literal) for one in found):
        raise EvaluationError("type mismatch: JSONPatchType.expression should evaluate to array")
    for operation in found:
        if isinstance(value := operation.get("value"), Literal):
            check_type_names(value, value.name)
    try:
        return apply_operations(obj, as_json(found))
    except PatchTestError:
        return obj
    except PatchError as error:
        raise EvaluationError(f"JSON Patch: {error}") from None


def _denial_message(invocation: Invocation[Any], problem: str) -> str:
    if invocation.binding is None:
        return f'policy "{invocation.policy.name}" denied request: {problem}'
    names = f"'{invocation.policy.name}' with binding '{invocation.binding.name}'"
    return f"policy {names} denied request: {problem}"


def _denial_error(attributes: Attributes, errors: list[tuple[Invocation[CompiledPolicy], str]]) -> ApiError:
    messages = [_denial_message(invocation, problem) for invocation, problem in errors]
    details: Mapping[str, Any] = attributes.refuse("").details or {}
    first, _ = errors[0]
    rejected = REJECTED(plugin=MutatingPolicies.name, message=messages[0])
    attributes.explanation = explain_rejection(attributes, first, rejected)
    error_type = ForbiddenError if first.problem else MutationFailedError
    return error_type(messages[0], {**details, "causes": [{"message": text} for text in messages]})


MUTATED = Rule(
    "admission.mutation.policy",
    Effect.SETTLED,
    brief="changed by MutatingAdmissionPolicy {policy}",
    text="MutatingAdmissionPolicy {policy} changed {kind} {name} before the API server stored it.",
    controlled_by="MutatingAdmissionPolicy spec.mutations",
)
