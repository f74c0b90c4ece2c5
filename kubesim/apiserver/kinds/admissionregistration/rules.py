"""Defaults and validation that admission policies and webhooks share: rules, selectors and match conditions.

Upstream: pkg/apis/admissionregistration/{v1/defaults.go,validation}, k8s.io/apimachinery/pkg/apis/meta/v1/validation.
"""

from collections.abc import Sequence
from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import duplicate, invalid, not_supported, required
from kubesim.api.validation.metadata import path_segment, qualified_name
from kubesim.apiserver.admission.policy_expressions import Compiler
from kubesim.apiserver.cel import BOOL
from kubesim.apiserver.defaulting import fill_unset, map_field_items
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.validation.selectors import validate_label_selector

ANY = "*"
OPERATIONS = (ANY, "CONNECT", "CREATE", "DELETE", "UPDATE")
MUTATING_OPERATIONS = (ANY, "CONNECT", "CREATE", "UPDATE")
SCOPES = (ANY, "Cluster", "Namespaced")
MATCH_POLICIES = ("Equivalent", "Exact")
FAILURE_POLICIES = ("Fail", "Ignore")
CONDITIONS_MAX = 64
STATIC_SUFFIX = ".static.k8s.io"
RESERVED_NAME = (
    f'names ending with "{STATIC_SUFFIX}" are reserved for static manifest-based configurations and cannot be managed '
    "via the API"
)
Problems = list[FieldError]


class RegistrationStrategy(Strategy):
    """What the strategies of policies, bindings and webhook configurations share."""

    allow_unconditional_update: ClassVar[bool] = False

    def validate_create(self, obj: Object) -> Problems:
        """Rejects a reserved name."""
        name = obj["metadata"].get("name") or ""
        return [invalid("metadata.name", name, RESERVED_NAME)] if name.endswith(STATIC_SUFFIX) else []

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """Warns about a reserved name, and returns the same warnings as on create."""
        del old
        is_reserved = obj["metadata"]["name"].endswith(STATIC_SUFFIX)
        found = [f"metadata.name: {RESERVED_NAME}"] if is_reserved else []
        return [*found, *self.warnings_on_create(obj)]


def validate_rule(rule: Object, path: str) -> Problems:
    """Validates the operations, API groups, versions, resources and scope of a rule."""
    operations = rule.get("operations") or []
    problems = _validate_wildcard(operations, f"{path}.operations", "operations")
    for index, operation in enumerate(operations):
        if operation not in OPERATIONS:
            problems.append(not_supported(f"{path}.operations[{index}]", operation, OPERATIONS))
    problems += _validate_wildcard(rule.get("apiGroups") or [], f"{path}.apiGroups", "API groups")
    versions = rule.get("apiVersions") or []
    problems += _validate_wildcard(versions, f"{path}.apiVersions", "API versions")
    problems += [required(f"{path}.apiVersions[{at}]") for at, version in enumerate(versions) if not version]
    problems += _validate_resources(rule.get("resources") or [], f"{path}.resources")
    scope = rule.get("scope")
    if scope is not None and scope not in SCOPES:
        problems.append(not_supported(f"{path}.scope", scope, SCOPES))
    return problems


def _validate_wildcard(values: Sequence[str], path: str, what: str) -> Problems:
    if not values:
        return [required(path)]
    if len(values) > 1 and ANY in values:
        return [invalid(path, values, f"if '*' is present, must not specify other {what}")]
    return []


def _validate_resources(resources: Sequence[str], path: str) -> Problems:
    if not resources:
        return [required(path)]
    problems = []
    whole: set[str] = set()  # x of x/*
    everywhere: set[str] = set()  # y of */y
    for index, one in enumerate(resources):
        here = f"{path}[{index}]"
        if not one:
            problems.append(required(here))
            continue
        resource, slash, subresource = one.partition("/")
        if not slash:
            continue
        if resource in whole:
            problems.append(invalid(here, one, f"if '{resource}/*' is present, must not specify {one}"))
        if subresource in everywhere:
            problems.append(invalid(here, one, f"if '*/{subresource}' is present, must not specify {one}"))
        if subresource == ANY:
            whole.add(resource)
        if resource == ANY:
            everywhere.add(subresource)
    if len(resources) > 1 and "*/*" in resources:
        problems.append(invalid(path, resources, "if '*/*' is present, must not specify other resources"))
    plain = [one for one in resources if one and "/" not in one]
    if ANY in plain and plain[-1] != ANY:  # Upstream looks only at the last one.
        message = "if '*' is present, must not specify other resources without subresources"
        problems.append(invalid(path, resources, message))
    return problems


def validate_named_rule(rule: Object, path: str) -> Problems:
    """Validates a rule that can have `resourceNames`."""
    problems = []
    seen: set[str] = set()
    for index, name in enumerate(rule.get("resourceNames") or ()):
        here = f"{path}.resourceNames[{index}]"
        problems += [invalid(here, name, message) for message in path_segment(name)]
        if name in seen:
            problems.append(duplicate(here, name))
        seen.add(name)
    return problems + validate_rule(rule, path)


def validate_match_resources(match: Object | None, path: str) -> Problems:
    """Validates `matchConstraints` or `matchResources`."""
    if match is None:
        return []
    problems = []
    policy = match.get("matchPolicy")
    if policy not in MATCH_POLICIES:
        problems.append(not_supported(f"{path}.matchPolicy", policy, MATCH_POLICIES))
    for name in ("namespaceSelector", "objectSelector"):
        problems += validate_label_selector(match.get(name) or {}, f"{path}.{name}")
    for name in ("resourceRules", "excludeResourceRules"):
        for index, rule in enumerate(match.get(name) or ()):
            problems += validate_named_rule(rule, f"{path}.{name}[{index}]")
    return problems


def validate_mutating_operations(match: Object | None, path: str) -> Problems:
    """Rejects rules for DELETE, which has no object to mutate."""
    return [
        not_supported(f"{path}.resourceRules.operations", operation, MUTATING_OPERATIONS)
        for rule in (match or {}).get("resourceRules") or ()
        for operation in rule.get("operations") or ()
        if operation not in MUTATING_OPERATIONS
    ]


def validate_match_conditions(conditions: Sequence[Object] | None, path: str, *, has_params: bool) -> Problems:
    """Validates match conditions: names must be unique, and expressions must return a bool."""
    problems = []
    seen: set[str] = set()
    conditions = conditions or ()
    if len(conditions) > CONDITIONS_MAX:
        message = f"Too many: {len(conditions)}: must have at most {CONDITIONS_MAX} items"
        problems.append(FieldError("FieldValueTooMany", path, message))
    for index, condition in enumerate(conditions):
        here = f"{path}[{index}]"
        expression = (condition.get("expression") or "").strip()
        if expression:
            compiler = Compiler(has_params=has_params)
            problems += check_expression(compiler, expression, f"{here}.expression", (BOOL,))
        else:
            problems.append(required(f"{here}.expression"))
        name = condition.get("name") or ""
        if name:
            problems += [invalid(f"{here}.name", name, message) for message in qualified_name(name)]
            if name in seen:
                problems.append(duplicate(f"{here}.name", name))
            seen.add(name)
        else:
            problems.append(required(f"{here}.name"))
    return problems


def check_expression(
    compiler: Compiler, expression: str, path: str, results: Sequence[Any], *, authorizes: bool = True
) -> Problems:
    """Compiles an expression and returns the compile error, if any."""
    try:
        compiler.compile(expression, results, authorizes=authorizes)
    except ValueError as error:
        return [invalid(path, expression, str(error))]
    return []


def default_match_resources(match: Object) -> Object:
    """Sets the defaults of `matchConstraints` or `matchResources`."""
    match = fill_unset(match, {"matchPolicy": "Equivalent", "namespaceSelector": {}, "objectSelector": {}})
    return map_field_items(map_field_items(match, "resourceRules", default_rule), "excludeResourceRules", default_rule)


def default_rule(rule: Object) -> Object:
    """Sets the default scope of a rule."""
    return fill_unset(rule, {"scope": "*"})
