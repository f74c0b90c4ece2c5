"""Compiles the x-kubernetes-validations of a CRD when it is written, and reports invalid or too expensive rules. Pure.

Upstream: pkg/apis/apiextensions/validation in k8s.io/apiextensions-apiserver.
"""

from collections.abc import Iterator
from typing import NamedTuple

from kubesim.api.errors import FieldError, InternalError
from kubesim.api.stored import Object
from kubesim.api.validation.field import Struct, forbidden, invalid
from kubesim.apiserver import cel
from kubesim.apiserver.cel import BOOL, STRING, CompileError, schema_type
from kubesim.apiserver.crd.cel_cost import (
    ExpressionCost,
    expression_cost,
    has_cel_type,
    max_occurrences,
    validate_costs,
)
from kubesim.apiserver.crd.cel_rules import VALIDATIONS
from kubesim.apiserver.crd.cel_validation import compile_rules, uses_old_self, variables_of

# The field of a rule, its result type, the error for another type, and the prefix of a compile error.
EXPRESSIONS = (
    ("rule", BOOL, "cel expression must evaluate to a bool", ""),
    ("messageExpression", STRING, "messageExpression must evaluate to a string", "messageExpression "),
)
UNTYPED = (
    f"Internal error: internal error: failed to construct type information for {VALIDATIONS} rules: "
    "unable to convert structural schema to CEL declarations"
)


class Location(NamedTuple):
    """A schema inside the schema of a CRD."""

    schema: Object
    path: str
    is_root: bool = False
    uncorrelatable_path: str = ""  # The enclosing list whose old and new items cannot be paired.
    occurrences: int | None = 1  # How many such values an object can have; None if the schema sets no limit.


def validate_rule_expressions(schema: Object, path: str) -> list[FieldError]:
    """Returns the compile errors of all rules in a schema, the exceeded cost limits, and the invalid defaults."""
    problems: list[FieldError] = []
    costs: list[ExpressionCost] = []
    for location in _locations(Location(schema, path, is_root=True)):
        if location.schema.get(VALIDATIONS) and not has_cel_type(location.schema):
            problems.append(FieldError("InternalError", f"{location.path}.{VALIDATIONS}", UNTYPED))
            continue
        for index, rule in enumerate(location.schema.get(VALIDATIONS) or ()):
            where = f"{location.path}.{VALIDATIONS}[{index}]"
            problems += _validate_expressions(rule, location, where, costs)
    problems += validate_costs(costs, path)
    return problems or _validate_defaults(schema, path, is_root=True)


def _validate_defaults(schema: Object, path: str, *, is_root: bool = False) -> list[FieldError]:
    """A default must pass the rules, both as an unchanged value and as a new one."""
    problems: list[FieldError] = []
    value = schema.get("default")
    if value is not None and (rules := compile_rules(schema, is_root=is_root)) is not None:
        unchanged = rules.validate(value, value, f"{path}.default")
        problems = unchanged.errors + unchanged.ratcheted or rules.validate(value, None, f"{path}.default").errors
    if items := schema.get("items"):
        problems += _validate_defaults(items, f"{path}.items")
    for name, field in (schema.get("properties") or {}).items():
        problems += _validate_defaults(field, f"{path}.properties[{name}]")
    return problems


def _locations(parent: Location) -> Iterator[Location]:
    """A schema and all schemas inside it."""
    yield parent
    schema = parent.schema
    path = parent.path
    below = parent._replace(is_root=False)
    for name, field in (schema.get("properties") or {}).items():
        yield from _locations(below._replace(schema=field, path=f"{path}.properties[{name}]"))
    if schema.get("type") == "array" and schema.get("x-kubernetes-list-type") != "map":
        below = below._replace(uncorrelatable_path=parent.uncorrelatable_path or path)
    for name, keyword in (("items", "maxItems"), ("additionalProperties", "maxProperties")):
        if isinstance(schema.get(name), dict):
            limit = schema.get(keyword)
            occurrences = None if limit is None or parent.occurrences is None else max(limit, 0) * parent.occurrences
            yield from _locations(below._replace(schema=schema[name], path=f"{path}.{name}", occurrences=occurrences))


def _validate_expressions(rule: Object, location: Location, path: str, costs: list[ExpressionCost]) -> list[FieldError]:
    """Compiles the expressions of one rule, and appends their estimated costs to `costs`."""
    problems = []
    is_transition = False
    schema = location.schema
    variables = variables_of(rule, schema_type(schema, is_resource=location.is_root))
    for name, expected, message, prefix in EXPRESSIONS:
        if not rule.get(name):
            continue
        try:
            program = cel.compile(rule[name], variables)
        except CompileError as error:
            problems.append(_invalid_rule(f"{path}.{name}", rule, f"{prefix}compilation failed: {error.text}"))
            break
        except InternalError as error:
            return [forbidden(f"{path}.{name}", error.message)]
        if program.result_type != expected:
            problems.append(_invalid_rule(f"{path}.{name}", rule, message))
            break
        cost = expression_cost(program, schema, is_root=location.is_root)
        if name == "rule":
            is_transition = uses_old_self(program.checked.tree)
            cost *= max_occurrences(schema) if location.occurrences is None else location.occurrences
        costs.append(ExpressionCost(path, name, cost))
    return problems + _validate_old_self(rule, location, path, is_transition=is_transition)


def _validate_old_self(rule: Object, location: Location, path: str, *, is_transition: bool) -> list[FieldError]:
    if is_transition:
        if within := location.uncorrelatable_path:
            message = f"oldSelf cannot be used on the uncorrelatable portion of the schema within {within}"
            return [invalid(f"{path}.rule", rule["rule"], message)]
    elif rule.get("optionalOldSelf") is not None:
        message = "may not be set if oldSelf is not used in rule"
        return [invalid(f"{path}.optionalOldSelf", rule["optionalOldSelf"], message)]
    return []


def _invalid_rule(path: str, rule: Object, message: str) -> FieldError:
    """Builds an error that shows the rule as upstream's internal type prints it."""
    printed = {
        "Rule": rule["rule"],
        "Message": rule.get("message") or "",
        "MessageExpression": rule.get("messageExpression") or "",
        "Reason": rule.get("reason"),
        "FieldPath": rule.get("fieldPath") or "",
        "OptionalOldSelf": rule.get("optionalOldSelf"),
    }
    return invalid(path, Struct(printed), message)
