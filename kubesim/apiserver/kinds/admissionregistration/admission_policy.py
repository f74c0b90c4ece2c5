"""ValidatingAdmissionPolicies and MutatingAdmissionPolicies.

Upstream: pkg/apis/admissionregistration/{v1/defaults.go,validation}, pkg/registry/admissionregistration.
"""

import re
from collections.abc import Mapping
from typing import Any, ClassVar

from kubesim.api.stored import Object
from kubesim.api.validation.field import duplicate, invalid, not_supported, required
from kubesim.api.validation.metadata import dns_1035_label, dns_subdomain, qualified_name
from kubesim.apiserver.admission.apply_configuration import LIST_OF_PATCHES, OBJECT_TYPE, STRUCTS
from kubesim.apiserver.admission.policy_expressions import Compiler
from kubesim.apiserver.cel import BOOL, NULL, STRING
from kubesim.apiserver.cel.escaping import RESERVED
from kubesim.apiserver.defaulting import fill_unset, map_field
from kubesim.apiserver.kinds.admissionregistration.rules import (
    FAILURE_POLICIES,
    Problems,
    RegistrationStrategy,
    check_expression,
    default_match_resources,
    validate_match_conditions,
    validate_match_resources,
    validate_mutating_operations,
)
from kubesim.apiserver.kinds.columns import AGE, NAME, Column, Moment, Printer, spec_of
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import reset_object_meta_for_status

REASONS = ("Forbidden", "Invalid", "RequestEntityTooLarge")
REINVOCATIONS = ("IfNeeded", "Never")
ANNOTATIONS_MAX = 20
ANNOTATION_BYTES_MAX = 5 * 1024
ONE_ITEM = "validations or auditAnnotations must contain at least one item"
_IDENTIFIER = re.compile(r"[_a-zA-Z][_a-zA-Z0-9]*\Z")


def default_policy(obj: Object) -> Object:
    """Sets the defaults of a ValidatingAdmissionPolicy or MutatingAdmissionPolicy, which fail closed."""

    def spec(part: Object) -> Object:
        return map_field(fill_unset(part, {"failurePolicy": "Fail"}), "matchConstraints", default_match_resources)

    return map_field(obj, "spec", spec)


class PolicyStrategy(RegistrationStrategy):
    """The validation that both kinds of policy share."""

    def validate(self, obj: Object) -> Problems:
        """Validates the match constraints and match conditions, and compiles all expressions."""
        spec: Object = obj.get("spec") or {}
        problems = []
        if spec.get("failurePolicy") not in FAILURE_POLICIES:
            problems.append(not_supported("spec.failurePolicy", spec.get("failurePolicy", ""), FAILURE_POLICIES))
        if spec.get("paramKind") is not None:
            problems += _validate_param_kind(spec["paramKind"])
        match = spec.get("matchConstraints")
        if match is None:
            problems.append(required("spec.matchConstraints"))
        else:
            problems += validate_match_resources(match, "spec.matchConstraints")
            if not match.get("resourceRules"):
                problems.append(required("spec.matchConstraints.resourceRules"))
        has_params = spec.get("paramKind") is not None
        problems += validate_match_conditions(
            spec.get("matchConditions"), "spec.matchConditions", has_params=has_params
        )
        compiler = self.compiler(has_params)
        for index, variable in enumerate(spec.get("variables") or ()):
            problems += _validate_variable(compiler, variable, f"spec.variables[{index}]")
        return problems + self.validate_rules(obj, spec, compiler)

    def validate_update(self, obj: Object, old: Object) -> Problems:
        """Accepts an unchanged spec, which a less strict release may have stored."""
        return [] if obj.get("spec") == old.get("spec") else self.validate(obj)

    def compiler(self, has_params: bool) -> Compiler:
        """Returns the CEL compiler for the policy's expressions."""
        return Compiler(has_params=has_params)

    def validate_rules(self, obj: Object, spec: Object, compiler: Compiler) -> Problems:
        """Validates the fields that are specific to this kind of policy."""
        raise NotImplementedError


class ValidatingPolicyStrategy(PolicyStrategy):
    """The strategy for ValidatingAdmissionPolicies."""

    reset_fields: ClassVar[Mapping[str, tuple[str, ...]]] = {"status": ("metadata",)}

    def prepare_for_create(self, obj: Object) -> None:
        """A new policy has an empty status."""
        super().prepare_for_create(obj)
        obj["status"] = {}

    def prepare_for_status_update(self, obj: Object, old: Object) -> None:
        """A status update cannot change the metadata."""
        super().prepare_for_status_update(obj, old)
        reset_object_meta_for_status(obj, old)

    def validate_rules(self, obj: Object, spec: Object, compiler: Compiler) -> Problems:
        """Validates the validations and audit annotations."""
        validations = spec.get("validations") or ()
        annotations = spec.get("auditAnnotations") or ()
        if not validations and not annotations:
            return [required("spec.validations", ONE_ITEM), required("spec.auditAnnotations", ONE_ITEM)]
        problems = []
        for index, validation in enumerate(validations):
            problems += _validate_validation(compiler, validation, f"spec.validations[{index}]")
        if len(annotations) > ANNOTATIONS_MAX:
            message = f"must not have more than {ANNOTATIONS_MAX} auditAnnotations"
            problems.append(invalid("spec.auditAnnotations", annotations, message))
        seen: set[str] = set()
        for index, annotation in enumerate(annotations):
            path = f"spec.auditAnnotations[{index}]"
            problems += _validate_audit_annotation(compiler, obj["metadata"].get("name", ""), annotation, path)
            if annotation.get("key", "") in seen:
                problems.append(duplicate(f"{path}.key", annotation.get("key", "")))
            seen.add(annotation.get("key", ""))
        return problems


class MutatingPolicyStrategy(PolicyStrategy):
    """The strategy for MutatingAdmissionPolicies."""

    def compiler(self, has_params: bool) -> Compiler:
        """Returns a compiler that also accepts `Object{...}` and `JSONPatch{...}` literals."""
        return Compiler(has_params=has_params, structs=STRUCTS)

    def validate_rules(self, obj: Object, spec: Object, compiler: Compiler) -> Problems:
        """Validates the mutations, their operations and the reinvocation policy."""
        del obj  # Only validating policies need the object's name.
        problems = validate_mutating_operations(spec.get("matchConstraints"), "spec.matchConstraints")
        mutations = spec.get("mutations") or ()
        if not mutations:
            problems.append(required("spec.mutations", "mutations must contain at least one item"))
        for index, mutation in enumerate(mutations):
            problems += _validate_mutation(compiler, mutation, f"spec.mutations[{index}]")
        policy = spec.get("reinvocationPolicy")
        if not policy:
            problems.append(required("spec.reinvocationPolicy"))
        elif policy not in REINVOCATIONS:
            problems.append(not_supported("spec.reinvocationPolicy", policy, REINVOCATIONS))
        return problems


def _validate_param_kind(kind: Object) -> Problems:
    path = "spec.paramKind"
    problems = []
    api_version = kind.get("apiVersion") or ""
    name = kind.get("kind") or ""
    group, _, version = api_version.rpartition("/")
    if not api_version:
        problems.append(required(f"{path}.apiVersion"))
    elif api_version.count("/") > 1:
        problems.append(invalid(f"{path}.apiVersion", api_version, f"unexpected GroupVersion string: {api_version}"))
    else:
        if group:
            problems += [invalid(f"{path}.apiVersion", group, message) for message in dns_subdomain(group)]
        if not version:
            problems.append(invalid(f"{path}.apiVersion", api_version, "version must be specified"))
        elif messages := dns_1035_label(version):
            problems.append(invalid(f"{path}.apiVersion", version, ",".join(messages)))
    if not name:
        problems.append(required(f"{path}.kind"))
    elif messages := dns_1035_label(name.lower()):
        message = f"may have mixed case, but should otherwise match: {','.join(messages)}"
        problems.append(invalid(f"{path}.kind", name, message))
    return problems


def _validate_variable(compiler: Compiler, variable: Object, path: str) -> Problems:
    problems = []
    name = variable.get("name") or ""
    expression = variable.get("expression") or ""
    if not name.strip():
        problems.append(required(f"{path}.name", "name is not specified"))
    elif not _IDENTIFIER.match(name) or name in RESERVED:
        problems.append(invalid(f"{path}.name", name, "must be a valid CEL identifier"))
    if not expression.strip():
        problems.append(required(f"{path}.expression", "expression is not specified"))
        return problems
    try:
        compiler.store(name, expression)
    except ValueError as error:
        problems.append(invalid(f"{path}.expression", expression, str(error)))
    return problems


def _validate_validation(compiler: Compiler, validation: Object, path: str) -> Problems:
    problems = []
    expression = validation.get("expression") or ""
    message = validation.get("message") or ""
    message_expression = validation.get("messageExpression") or ""
    reason = validation.get("reason")
    if expression.strip():
        problems += check_expression(compiler, expression, f"{path}.expression", (BOOL,))
    else:
        problems.append(required(f"{path}.expression", "expression is not specified"))
    if message_expression.strip():
        here = f"{path}.messageExpression"
        problems += check_expression(compiler, message_expression, here, (STRING,), authorizes=False)
    elif message_expression:
        problems.append(invalid(f"{path}.messageExpression", message_expression, "must be non-empty if specified"))
    if message and not message.strip():
        problems.append(invalid(f"{path}.message", message, "must be non-empty if specified"))
    elif any(sign in message.strip() for sign in "\r\n"):
        problems.append(invalid(f"{path}.message", message, "must not contain line breaks"))
    if reason is not None and reason not in REASONS:
        problems.append(not_supported(f"{path}.reason", reason, REASONS))
    return problems


def _validate_audit_annotation(compiler: Compiler, name: str, annotation: Object, path: str) -> Problems:
    key = annotation.get("key") or ""
    expression = (annotation.get("valueExpression") or "").strip()
    if name:
        whole = f"{name}/{key}"
        problems = [invalid(f"{path}.key", whole, message) for message in qualified_name(whole)]
    else:
        problems = [invalid(f"{path}.key", key, "requires metadata.name be non-empty")]
    here = f"{path}.valueExpression"
    if not expression:
        return [*problems, required(here, "valueExpression is not specified")]
    if len(expression.encode()) > ANNOTATION_BYTES_MAX:
        return [*problems, required(here, f"must not exceed {ANNOTATION_BYTES_MAX} bytes in length")]
    return problems + check_expression(compiler, annotation["valueExpression"], here, (STRING, NULL))


def _validate_mutation(compiler: Compiler, mutation: Object, path: str) -> Problems:
    kinds = {"ApplyConfiguration": ("applyConfiguration", OBJECT_TYPE), "JSONPatch": ("jsonPatch", LIST_OF_PATCHES)}
    kind = mutation.get("patchType") or ""
    if not kind:
        return [required(f"{path}.patchType")]
    if kind not in kinds:
        return [not_supported(f"{path}.patchType", kind, tuple(kinds))]
    field, result = kinds[kind]
    problems = []
    for other, _ in kinds.values():
        if other != field and mutation.get(other) is not None:
            message = f"must not be specified when patchType is {kind}"
            problems.append(invalid(f"{path}.{other}", f"{{{other}}}", message))
    if mutation.get(field) is None:
        return [required(f"{path}.{field}", f"must be specified when patchType is {kind}"), *problems]
    expression = mutation[field].get("expression") or ""
    here = f"{path}.{field}.expression"
    if not expression.strip():
        return [required(here), *problems]
    return check_expression(compiler, expression.strip(), here, (result,)) + problems


def _validating_cells(policy: Object, _now: Moment) -> list[Any]:
    spec = spec_of(policy)
    return [len(spec.get("validations") or ()), _parameter_kind(spec)]


def _mutating_cells(policy: Object, _now: Moment) -> list[Any]:
    spec = spec_of(policy)
    return [len(spec.get("mutations") or ()), _parameter_kind(spec)]


def _parameter_kind(spec: Object) -> str:
    kind = spec.get("paramKind")
    return f"{kind.get('apiVersion', '')}/{kind.get('kind', '')}" if kind else "<unset>"


VALIDATING_POLICY = Kind(
    default_policy,
    ValidatingPolicyStrategy,
    Printer((NAME, Column("Validations", "integer"), Column("ParamKind"), AGE), _validating_cells),
)
MUTATING_POLICY = Kind(
    default_policy,
    MutatingPolicyStrategy,
    Printer((NAME, Column("Mutations", "integer"), Column("ParamKind"), AGE), _mutating_cells),
)
