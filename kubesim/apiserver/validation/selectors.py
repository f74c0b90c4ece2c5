"""Validation of label selectors and node selectors.

Upstream: ValidateLabelSelector in k8s.io/apimachinery/pkg/apis/meta/v1/validation, ValidateNodeSelector in
pkg/apis/core/validation.
"""

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import Struct, each, forbidden, invalid, required
from kubesim.api.validation.metadata import dns_subdomain, label_value, qualified_name, validate_labels

WITH_VALUES = ("In", "NotIn")
WITHOUT_VALUES = ("Exists", "DoesNotExist")
OPERATOR_WRONG = "not a valid selector operator"
NEEDS_VALUES = "must be specified when `operator` is 'In' or 'NotIn'"
NEEDS_NO_VALUES = "may not be specified when `operator` is 'Exists' or 'DoesNotExist'"

NEEDS_ONE_VALUE = "must be specified single value when `operator` is 'Lt' or 'Gt'"
NEEDS_ONE_NAME = "must be only one value when `operator` is 'In' or 'NotIn' for node field selector"
NAME_FIELD = "metadata.name"


def validate_label_selector(selector: Object | None, path: str) -> list[FieldError]:
    """Validates a label selector. A missing selector is valid."""
    if not selector:
        return []
    problems = validate_labels(selector.get("matchLabels") or {}, f"{path}.matchLabels")
    for index, requirement in enumerate(selector.get("matchExpressions") or ()):
        problems += _validate_requirement(requirement, f"{path}.matchExpressions[{index}]")
    return problems


def is_empty(selector: Object) -> bool:
    """Whether a selector is empty, and so selects everything."""
    return not selector.get("matchLabels") and not selector.get("matchExpressions")


def selector_as_go_struct(selector: Object | None) -> Struct | None:
    """Returns a selector in the form that error messages show."""
    if selector is None:
        return None
    printed = Struct()
    if selector.get("matchLabels"):
        printed["matchLabels"] = dict(sorted(selector["matchLabels"].items()))
    if selector.get("matchExpressions"):
        fields = ("key", "operator", "values")
        printed["matchExpressions"] = [
            {name: requirement[name] for name in fields if requirement.get(name, []) != []}
            for requirement in selector["matchExpressions"]
        ]
    return printed


def _validate_requirement(requirement: Object, path: str) -> list[FieldError]:
    problems: list[FieldError] = []
    operator = requirement.get("operator", "")
    values = requirement.get("values") or ()
    key = requirement.get("key", "")
    if operator in WITH_VALUES:
        if not values:
            problems.append(required(f"{path}.values", NEEDS_VALUES))
    elif operator in WITHOUT_VALUES:
        if values:
            problems.append(forbidden(f"{path}.values", NEEDS_NO_VALUES))
    else:
        problems.append(invalid(f"{path}.operator", operator, OPERATOR_WRONG))
    problems += each(f"{path}.key", key, qualified_name(key))
    for index, value in enumerate(values):
        problems += each(f"{path}.values[{index}]", value, label_value(value))
    return problems


def validate_node_selector(selector: Object, path: str) -> list[FieldError]:
    """Validates a node selector."""
    terms = selector.get("nodeSelectorTerms") or ()
    at = f"{path}.nodeSelectorTerms"
    if not terms:
        return [required(at, "must have at least one node selector term")]
    problems: list[FieldError] = []
    for index, term in enumerate(terms):
        problems += validate_node_selector_term(term, f"{at}[{index}]", check_values=True)
    return problems


def validate_node_selector_term(term: Object, path: str, *, check_values: bool) -> list[FieldError]:
    """Validates a node selector term. A preferred term can have values that are not valid label values."""
    problems: list[FieldError] = []
    for index, requirement in enumerate(term.get("matchExpressions") or ()):
        problems += _validate_node_selector_requirement(
            requirement, f"{path}.matchExpressions[{index}]", check_values=check_values
        )
    for index, requirement in enumerate(term.get("matchFields") or ()):
        problems += _validate_node_field_selector_requirement(requirement, f"{path}.matchFields[{index}]")
    return problems


def _validate_node_selector_requirement(requirement: Object, path: str, *, check_values: bool) -> list[FieldError]:
    operator = requirement.get("operator", "")
    values = requirement.get("values") or ()
    key = requirement.get("key", "")
    problems: list[FieldError] = []
    if operator in WITH_VALUES:
        problems += [] if values else [required(f"{path}.values", NEEDS_VALUES)]
    elif operator in WITHOUT_VALUES:
        problems += [forbidden(f"{path}.values", NEEDS_NO_VALUES)] if values else []
    elif operator in ("Gt", "Lt"):
        problems += [] if len(values) == 1 else [required(f"{path}.values", NEEDS_ONE_VALUE)]
    else:
        problems.append(invalid(f"{path}.operator", operator, OPERATOR_WRONG))
    problems += each(f"{path}.key", key, qualified_name(key))
    for index, value in enumerate(values if check_values else ()):
        problems += each(f"{path}.values[{index}]", value, label_value(value))
    return problems


def _validate_node_field_selector_requirement(requirement: Object, path: str) -> list[FieldError]:
    operator = requirement.get("operator", "")
    values = requirement.get("values") or ()
    key = requirement.get("key", "")
    problems: list[FieldError] = []
    if operator not in WITH_VALUES:
        problems.append(invalid(f"{path}.operator", operator, OPERATOR_WRONG))
    elif len(values) != 1:
        problems.append(required(f"{path}.values", NEEDS_ONE_NAME))
    if key != NAME_FIELD:
        return [*problems, invalid(f"{path}.key", key, "not a valid field selector key")]
    for index, value in enumerate(values):
        problems += each(f"{path}.values[{index}]", value, dns_subdomain(value))
    return problems
