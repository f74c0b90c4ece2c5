"""Evaluates x-kubernetes-validations: CEL rules, compiled from a schema, on objects.

A rule sees the value that its schema describes as `self`. A rule that also uses `oldSelf` is a transition rule, and
applies only to updates that have an old value. A value that an update does not change can keep violating a rule
(ratcheting).

Upstream: pkg/apiserver/schema/cel in k8s.io/apiextensions-apiserver. Left out: the static cost estimate, by which
upstream rejects some CRDs.
"""

from __future__ import annotations

import re
from typing import Any

import msgspec
import orjson

from kubesim.api.errors import FieldError, InternalError
from kubesim.api.stored import Object
from kubesim.api.validation.field import duplicate, forbidden, invalid, required, show
from kubesim.apiserver.cel import (
    BOOL,
    DYN,
    STRING,
    Budget,
    CompileError,
    CostExceededError,
    EvaluationError,
    Program,
    Type,
    compile,  # noqa: A004 (what cel-go calls it)
    optional_of,
    schema_type,
)
from kubesim.apiserver.cel.values import Optional
from kubesim.apiserver.crd.cel_rules import VALIDATIONS

OBJECT_COST_MAX = 10_000_000  # Upstream's RuntimeCELCostBudget, for all rules of one object.
OLD_SELF = re.compile(r"\boldSelf\b")


class CompiledRule(msgspec.Struct, frozen=True):
    """One rule, ready to be evaluated."""

    rule: Object
    program: Program
    message: Program | None
    is_transition: bool


class Rules:
    """The compiled rules of a schema and of its child schemas."""

    def __init__(self, own: list[CompiledRule], schema: Object, fields: dict[str, Rules], every: Rules | None) -> None:
        self._own = own
        self._schema = schema
        self._fields = fields
        self._item_rules = every  # The rules of list items or map values.

    def validate(self, obj: Any, old: Any) -> list[FieldError]:
        """Returns the violated rules. `old` is the object before an update."""
        return self._validate(obj, old, "", Budget(OBJECT_COST_MAX))

    def _validate(self, value: Any, old: Any, path: str, budget: Budget) -> list[FieldError]:
        problems = [problem for rule in self._own for problem in evaluate_rule(rule, value, old, path, budget)]
        if type(value) is dict:
            before = old if type(old) is dict else {}
            for name, part in value.items():
                rules = self._fields.get(name, self._item_rules)
                if rules is not None and part is not None:
                    at = f"{path}.{name}" if path else name
                    problems += rules._validate(part, before.get(name), at, budget)
        elif type(value) is list and self._item_rules is not None:
            known = self._old_items(old)
            for index, item in enumerate(value):
                if item is not None:
                    problems += self._item_rules._validate(item, known.get(self._key(item)), f"{path}[{index}]", budget)
        return problems

    def _old_items(self, old: Any) -> dict[str, Any]:
        """Indexes the old items of a map list by key. The items of other lists cannot be correlated."""
        keys = self._schema.get("x-kubernetes-list-map-keys")
        return {self._key(item): item for item in old} if keys and type(old) is list else {}

    def _key(self, item: Any) -> str:
        keys = self._schema.get("x-kubernetes-list-map-keys") or ()
        return show([item.get(key) for key in keys]) if type(item) is dict else ""


def compile_rules(schema: Object, *, is_root: bool = True) -> Rules | None:
    """Compiles all rules of a valid schema. Returns None if there are none."""
    type_ = schema_type(schema, is_resource=is_root)
    own = [compile_rule(rule, type_) for rule in schema.get(VALIDATIONS) or ()]
    fields = {}
    for name, field in (schema.get("properties") or {}).items():
        if (rules := compile_rules(field, is_root=False)) is not None:
            fields[name] = rules
    part = schema.get("items") or schema.get("additionalProperties")
    every = compile_rules(part, is_root=False) if isinstance(part, dict) else None
    return Rules(own, schema, fields, every) if own or fields or every else None


def compile_rule(rule: Object, type_: Type) -> CompiledRule:
    """Compiles one rule. Raises CompileError if it is invalid."""
    variables = {"self": type_, "oldSelf": optional_of(type_) if rule.get("optionalOldSelf") else type_}
    expression = rule.get("messageExpression")
    message = compile(expression, variables) if expression else None
    is_transition = OLD_SELF.search(rule["rule"]) is not None
    return CompiledRule(rule, compile(rule["rule"], variables), message, is_transition)


def evaluate_rule(compiled: CompiledRule, value: Any, old: Any, path: str, budget: Budget) -> list[FieldError]:
    """Evaluates one rule for one value, and returns the violation, if any."""
    rule = compiled.rule
    if compiled.is_transition and old is None and not rule.get("optionalOldSelf"):
        return []
    if not compiled.is_transition and old is not None and old == value:
        return []
    previous = Optional(old is not None, old) if rule.get("optionalOldSelf") else old
    bindings = {"self": value, "oldSelf": previous}
    message = (rule.get("message") or rule["rule"]).strip()
    try:
        if compiled.program.evaluate(bindings, budget) is True:
            return []
    except CostExceededError as error:
        text = f"'{error}': no further validation rules will be run due to call cost exceeds limit for rule: {message}"
        return [rule_violation(path, value, text)]
    except EvaluationError as error:
        if str(error).startswith("no such overload"):
            text = "call arguments did not match a supported operator, function or macro signature for rule"
            return [rule_violation(path, value, f"'{error}': {text}: {message}")]
        return [rule_violation(path, value, f"{error} evaluating rule: {message}")]
    detail = _message(compiled, bindings, budget) or (message if rule.get("message") else f"failed rule: {message}")
    return [_error_for_reason(rule, path + (rule.get("fieldPath") or ""), value, detail)]


def _message(compiled: CompiledRule, bindings: dict[str, Any], budget: Budget) -> str:
    """The value of messageExpression; "" if it fails or its result cannot be shown."""
    if compiled.message is None:
        return ""
    try:
        text = compiled.message.evaluate(bindings, budget)
    except EvaluationError:
        return ""
    return text.strip() if isinstance(text, str) and "\n" not in text.strip() else ""


def _error_for_reason(rule: Object, path: str, value: Any, detail: str) -> FieldError:
    field = path.removeprefix(".") or "<nil>"
    reason = rule.get("reason")
    if reason == "FieldValueForbidden":
        return forbidden(field, detail)
    if reason == "FieldValueRequired":
        return required(field, detail)
    if reason == "FieldValueDuplicate":
        return duplicate(field, value)
    return rule_violation(field, value, detail)


def rule_violation(path: str, value: Any, detail: str) -> FieldError:
    """Builds the error for a rule. It includes a scalar value, but not an object or a list."""
    if isinstance(value, dict | list):
        return FieldError("FieldValueInvalid", path or "<nil>", f"Invalid value: {detail}")
    return invalid(path or "<nil>", value, detail)


# -- compiling rules when a CRD is written -------------------------------------------------------------


def validate_rule_expressions(schema: Object, path: str) -> list[FieldError]:
    """Returns the compile errors of all rules in a schema."""
    return _validate_expressions(schema, path, is_root=True, uncorrelatable_path="")


def _validate_expressions(schema: Object, path: str, *, is_root: bool, uncorrelatable_path: str) -> list[FieldError]:
    """Compiles the rules recursively. Below `uncorrelatable_path`, old and new values cannot be paired."""
    problems: list[FieldError] = []
    if rules := schema.get(VALIDATIONS):
        type_ = schema_type(schema, is_resource=is_root)
        for index, rule in enumerate(rules):
            problems += _validate_expression(rule, type_, f"{path}.{VALIDATIONS}[{index}]", uncorrelatable_path)
    for name, field in (schema.get("properties") or {}).items():
        below = uncorrelatable_path or (path if schema.get("x-kubernetes-map-type") == "atomic" else "")
        problems += _validate_expressions(field, f"{path}.properties[{name}]", is_root=False, uncorrelatable_path=below)
    if isinstance(items := schema.get("items"), dict):
        below = uncorrelatable_path or ("" if schema.get("x-kubernetes-list-type") == "map" else path)
        problems += _validate_expressions(items, f"{path}.items", is_root=False, uncorrelatable_path=below)
    if isinstance(additional := schema.get("additionalProperties"), dict):
        problems += _validate_expressions(
            additional, f"{path}.additionalProperties", is_root=False, uncorrelatable_path=uncorrelatable_path
        )
    return problems


def _validate_expression(rule: Object, type_: Type, path: str, uncorrelatable_path: str) -> list[FieldError]:
    problems = []
    variables = {"self": type_, "oldSelf": optional_of(type_) if rule.get("optionalOldSelf") else type_}
    for name, expected, message, what in (
        ("rule", BOOL, "cel expression must evaluate to a bool", ""),
        ("messageExpression", STRING, "messageExpression must evaluate to a string", "messageExpression "),
    ):
        text = rule.get(name)
        if not text:
            continue
        try:
            result = compile(text, variables).result_type
        except CompileError as error:
            problems.append(_invalid_rule(f"{path}.{name}", rule, f"{what}compilation failed: {error.text}"))
        except InternalError as error:
            return [forbidden(f"{path}.{name}", error.message)]
        else:
            if result not in (expected, DYN):
                problems.append(_invalid_rule(f"{path}.{name}", rule, message))
    if OLD_SELF.search(rule["rule"]):
        if uncorrelatable_path:
            message = f"oldSelf cannot be used on the uncorrelatable portion of the schema within {uncorrelatable_path}"
            problems.append(invalid(f"{path}.rule", rule["rule"], message))
    elif rule.get("optionalOldSelf") is not None:
        message = "may not be set if oldSelf is not used in rule"
        problems.append(invalid(f"{path}.optionalOldSelf", rule["optionalOldSelf"], message))
    return problems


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
    text = orjson.dumps(printed).decode()
    for letter in "&<>":
        text = text.replace(letter, f"\\u{ord(letter):04x}")
    return FieldError("FieldValueInvalid", path, f"Invalid value: {text}: {message}")
