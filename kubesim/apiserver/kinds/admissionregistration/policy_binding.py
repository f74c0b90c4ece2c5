"""Admission policy bindings: the resources that a policy applies to, and its parameters.

Upstream: pkg/apis/admissionregistration/{v1/defaults.go,validation}, printValidatingAdmissionPolicyBinding.
"""

from collections.abc import Sequence
from typing import Any

import msgspec

from kubesim.api.selectors import text_in_go
from kubesim.api.stored import Object
from kubesim.api.validation.field import duplicate, forbidden, invalid, not_supported, required
from kubesim.api.validation.metadata import dns_subdomain, path_segment
from kubesim.api.views.meta import LabelSelector
from kubesim.apiserver.defaulting import map_field
from kubesim.apiserver.kinds.admissionregistration.rules import (
    Problems,
    RegistrationStrategy,
    default_match_resources,
    validate_match_resources,
    validate_mutating_operations,
)
from kubesim.apiserver.kinds.columns import AGE, NAME, Column, Moment, Printer, spec_of
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.validation.selectors import validate_label_selector

ACTIONS = ("Audit", "Deny", "Warn")
DENY_AND_WARN = (
    "must not contain both Deny and Warn (repeating the same validation failure information in the API response and "
    "headers serves no purpose)"
)
EXCLUSIVE = "name and selector are mutually exclusive"


def default_policy_binding(obj: Object) -> Object:
    """Sets the defaults of a validating or mutating policy binding."""
    return map_field(obj, "spec", lambda spec: map_field(spec, "matchResources", default_match_resources))


class PolicyBindingStrategy(RegistrationStrategy):
    """The validation that both kinds of binding share."""

    def validate(self, obj: Object) -> Problems:
        """Validates the policy name, the parameter reference and the matched resources."""
        spec: Object = obj.get("spec") or {}
        problems = []
        name = spec.get("policyName") or ""
        if name:
            problems += [invalid("spec.policyName", name, message) for message in dns_subdomain(name)]
        else:
            problems.append(required("spec.policyName"))
        if spec.get("paramRef") is not None:
            problems += _validate_param_ref(spec["paramRef"])
        return problems + validate_match_resources(spec.get("matchResources"), "spec.matchResources")


class MutatingPolicyBindingStrategy(PolicyBindingStrategy):
    """The strategy for MutatingAdmissionPolicyBindings."""

    def validate(self, obj: Object) -> Problems:
        """Also validates the operations."""
        match = (obj.get("spec") or {}).get("matchResources")
        return super().validate(obj) + validate_mutating_operations(match, "spec.matchResources")


class ValidatingPolicyBindingStrategy(PolicyBindingStrategy):
    """The strategy for ValidatingAdmissionPolicyBindings, which also have validation actions."""

    def validate(self, obj: Object) -> Problems:
        """Also validates `validationActions`."""
        problems = super().validate(obj)
        actions: Sequence[Any] = (obj.get("spec") or {}).get("validationActions") or ()
        path = "spec.validationActions"
        for index, action in enumerate(actions):
            if action not in ACTIONS:
                problems.append(not_supported(f"{path}[{index}]", action, ACTIONS))
            if action in actions[:index]:
                problems.append(duplicate(f"{path}[{index}]", action))
        if "Deny" in actions and "Warn" in actions:
            problems.append(invalid(path, actions, DENY_AND_WARN))
        if not actions:
            problems.append(required(path))
        return problems


def _validate_param_ref(ref: Object) -> Problems:
    path = "spec.paramRef"
    problems = []
    name = ref.get("name") or ""
    selector = ref.get("selector")
    action = ref.get("parameterNotFoundAction")
    if name:
        problems += [invalid(f"{path}.name", name, message) for message in path_segment(name)]
        if selector is not None:
            problems.append(forbidden(f"{path}.name", EXCLUSIVE))
    if selector is not None:
        problems += validate_label_selector(selector, f"{path}.selector")
        if name:
            problems.append(forbidden(f"{path}.selector", EXCLUSIVE))
    if not name and selector is None:
        problems.append(required(path, "one of name or selector must be specified"))
    if not action:
        problems.append(required(f"{path}.parameterNotFoundAction"))
    elif action not in ("Deny", "Allow"):
        problems.append(not_supported(f"{path}.parameterNotFoundAction", action, ("Deny", "Allow")))
    return problems


def _cells(binding: Object, _now: Moment) -> list[Any]:
    spec = spec_of(binding)
    ref = spec.get("paramRef") or {}
    text = "<unset>"
    if ref.get("name"):
        text = f"{ref.get('namespace') or '*'}/{ref['name']}"
    elif ref.get("selector") is not None:
        text = text_in_go(msgspec.convert(ref["selector"], LabelSelector))
    return [spec.get("policyName", ""), text]


MUTATING_POLICY_BINDING = Kind(
    default_policy_binding,
    MutatingPolicyBindingStrategy,
    Printer((NAME, Column("PolicyName"), Column("ParamRef"), AGE), _cells),
)
VALIDATING_POLICY_BINDING = Kind(
    default_policy_binding,
    ValidatingPolicyBindingStrategy,
    Printer((NAME, Column("PolicyName"), Column("ParamRef"), AGE), _cells),
)
