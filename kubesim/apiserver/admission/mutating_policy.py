"""MutatingAdmissionPolicy: modifies objects with CEL expressions.

An expression returns an apply configuration or a JSON patch. `Object{spec: Object.spec{replicas: 3}}` is merged as in
server-side apply (apply_configuration.py). `[JSONPatch{op: "add", path: "/spec/x", value: 1}]` is applied as it is; if
a `test` operation fails, the object is not changed. After a change, the built-in plugins and the policies with
reinvocationPolicy IfNeeded run once more.

As upstream, the fields of `Object{…}` literals are checked when they are merged, not when they are compiled.

Upstream: k8s.io/apiserver/pkg/admission/plugin/policy/mutating.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import msgspec

from kubesim.api.errors import ApiError, ForbiddenError
from kubesim.api.patch import apply_json_patch
from kubesim.api.resources import MUTATING_POLICIES, MUTATING_POLICY_BINDINGS
from kubesim.api.schema import Schema
from kubesim.api.stored import Object
from kubesim.apiserver.admission.apply_configuration import (
    STRUCTS,
    as_json,
    check_type_names,
    merge_configuration,
)
from kubesim.apiserver.admission.plugin import Attributes, Target
from kubesim.apiserver.admission.policy import Invocation, PolicyPlugin, conditions_hold
from kubesim.apiserver.admission.policy_expressions import Compiler, Variables, bindings_of, evaluate
from kubesim.apiserver.cel import COST_MAX, Budget, EvaluationError, Program
from kubesim.apiserver.kinds.kind import Kind
from kubesim.sim import Effect, Rule

Compiled = Program | str


class Mutation(msgspec.Struct, frozen=True):
    """One mutation of a policy."""

    expression: str
    program: Compiled
    is_patch: bool


class CompiledPolicy(msgspec.Struct, frozen=True):
    """A policy's expressions."""

    conditions: list[tuple[str, Compiled]]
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
        errors: list[str] = []
        for invocation in list(self.invocations(attributes)):
            spec = invocation.policy.object["spec"]
            if attributes.is_reinvocation and spec.get("reinvocationPolicy") != "IfNeeded":
                continue
            problems = self._apply_policy(attributes, invocation)
            if invocation.fails_closed:
                errors += [_denial_message(invocation, problem) for problem in problems]
        if errors:
            raise _forbidden_error(attributes, errors)
        return attributes.obj

    def _apply_policy(self, attributes: Attributes, invocation: Invocation[CompiledPolicy]) -> list[str]:
        """Applies one policy to `attributes.obj`, and returns the errors."""
        if invocation.problem:
            return [invocation.problem]
        compiled = invocation.compiled
        budget = Budget(COST_MAX)
        bindings = self._bindings(attributes, invocation, budget)
        try:
            if not conditions_hold(compiled.conditions, bindings, budget, evaluate):
                return []
        except EvaluationError as error:
            return [error.text]
        problems = []
        before = attributes.obj
        kind = self.kind_of(attributes.context.request.resource)
        for mutation in compiled.mutations:
            bindings = self._bindings(attributes, invocation, budget)
            try:
                found = evaluate(mutation.program, bindings, budget, mutation.expression)
                attributes.obj = _apply_mutation(attributes, found, self.schema, kind, is_patch=mutation.is_patch)
            except EvaluationError as error:
                problems.append(error.text)
            except (ApiError, ValueError) as error:
                problems.append(str(error))
        if attributes.obj != before:
            attributes.must_reinvoke = True
            name = invocation.policy.name
            attributes.note_mutation(MUTATED(policy=name, part=f"MutatingAdmissionPolicy {name}"))
        return problems

    def _bindings(
        self, attributes: Attributes, invocation: Invocation[CompiledPolicy], budget: Budget
    ) -> dict[str, Any]:
        bindings = bindings_of(attributes, self.namespace_object(attributes), self.authorize)
        bindings["params"] = invocation.params
        bindings["variables"] = Variables(invocation.compiled.variables, bindings, budget)
        return bindings

    def compile_policy(self, spec: Object) -> CompiledPolicy:
        """Compiles all expressions of a policy."""
        has_params = spec.get("paramKind") is not None
        plain = Compiler(has_params=has_params)
        conditions = [
            (one["expression"], _compile_or_error(plain, one["expression"].strip()))
            for one in spec.get("matchConditions") or ()
        ]
        compiler = Compiler(has_params=has_params, structs=STRUCTS)
        variables: dict[str, Compiled] = {}
        for one in spec.get("variables") or ():
            try:
                variables[one["name"]] = compiler.store(one["name"], one["expression"])
            except ValueError as error:
                variables[one["name"]] = str(error)
        mutations = []
        for one in spec.get("mutations") or ():
            is_patch = one.get("patchType") == "JSONPatch"
            expression = (one.get("jsonPatch" if is_patch else "applyConfiguration") or {}).get("expression", "")
            mutations.append(Mutation(expression, _compile_or_error(compiler, expression.strip()), is_patch))
        return CompiledPolicy(conditions, variables, mutations)


def _compile_or_error(compiler: Compiler, expression: str) -> Compiled:
    try:
        return compiler.compile(expression)
    except ValueError as error:
        return str(error)


def _apply_mutation(attributes: Attributes, found: Any, schema: Schema, kind: Kind, *, is_patch: bool) -> Object:
    """Returns the object after one mutation, defaulted again and with a copy of its metadata."""
    resource = attributes.context.request.resource
    if is_patch:
        patched = _apply_json_patch(attributes.obj, found)
    else:
        check_type_names(found)
        patch = as_json(found)
        node = schema.kind(*resource.gvk)
        patched = merge_configuration(attributes.obj, patch, node)
    if attributes.has_other_kind:
        return patched
    patched = kind.with_defaults({**patched, "metadata": dict(patched.get("metadata") or {})})
    return {**patched, "kind": resource.kind, "apiVersion": resource.api_version}


def _apply_json_patch(obj: Object, found: Any) -> Object:
    if not isinstance(found, list):
        raise EvaluationError("type mismatch: JSONPatchType.expression should evaluate to array")
    operations = [as_json(one) for one in found]
    for operation in operations:
        if operation.get("op") == "test":
            try:
                apply_json_patch(obj, [operation])
            except ApiError:
                return obj
    try:
        return apply_json_patch(obj, operations)
    except ApiError as error:
        raise EvaluationError(f"JSONPath: {error.__cause__ or error}") from None


def _denial_message(invocation: Invocation[Any], problem: str) -> str:
    if invocation.binding is None:
        return f'policy "{invocation.policy.name}" denied request: {problem}'
    names = f"'{invocation.policy.name}' with binding '{invocation.binding.name}'"
    return f"policy {names} denied request: {problem}"


def _forbidden_error(attributes: Attributes, errors: list[str]) -> ApiError:
    details: Mapping[str, Any] = attributes.refuse("").details or {}
    return ForbiddenError(errors[0], {**details, "causes": [{"message": text} for text in errors]})


MUTATED = Rule(
    "admission.mutation.policy",
    Effect.SETTLED,
    brief="changed by MutatingAdmissionPolicy {policy}",
    text="MutatingAdmissionPolicy {policy} changed {kind} {name} before the API server stored it.",
    controlled_by="MutatingAdmissionPolicy spec.mutations",
)
