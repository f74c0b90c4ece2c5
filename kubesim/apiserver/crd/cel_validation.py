"""Evaluates x-kubernetes-validations: CEL rules, compiled from a schema, on objects.

A rule sees the value that its schema describes as `self`. A rule that also uses `oldSelf` is a transition rule, and
applies only to updates that have an old value. A value that an update does not change can keep violating a rule
(ratcheting), and the client gets a warning. Transition rules and evaluation errors are never ratcheted.

Upstream: pkg/apiserver/schema/cel in k8s.io/apiextensions-apiserver.
"""

from collections.abc import Iterator
from contextlib import suppress
from typing import Any, NamedTuple

import msgspec

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import duplicate, forbidden, invalid, required, show
from kubesim.apiserver.cel import (
    Budget,
    CostExceededError,
    EvaluationError,
    Program,
    Type,
    compile,  # noqa: A004 (what cel-go calls it)
    optional_of,
    schema_type,
)
from kubesim.apiserver.cel.tree import Ident
from kubesim.apiserver.cel.values import Optional
from kubesim.apiserver.crd.cel_rules import VALIDATIONS, valid_field_path

OBJECT_COST_MAX = 10_000_000  # Upstream's RuntimeCELCostBudget, for all rules of one object.
MESSAGE_BYTES_MAX = 5 * 1024


class CompiledRule(msgspec.Struct, frozen=True):
    """One rule, ready to be evaluated."""

    rule: Object
    program: Program
    message: Program | None
    is_transition: bool
    field_path: str  # Appended to the path of a violation.


class Change(NamedTuple):
    """A value of an object, and its value before an update if that is known."""

    path: str
    value: Any
    old: Any
    in_unchanged: bool = False  # Whether it is part of an unchanged value, such as an item of an unchanged list.

    @property
    def is_unchanged(self) -> bool:
        """Whether the update keeps the value."""
        return self.in_unchanged or (self.old is not None and self.old == self.value)


class Violations:
    """The result of evaluating the rules on one object."""

    def __init__(self) -> None:
        self.errors: list[FieldError] = []
        self.ratcheted: list[FieldError] = []
        self.budget = Budget(OBJECT_COST_MAX)
        self.is_stopped = False  # After a cost limit is exceeded, no further rule runs.


class Rules:
    """The compiled rules of a schema and of its child schemas."""

    def __init__(self, own: list[CompiledRule], schema: Object, fields: dict[str, Rules], every: Rules | None) -> None:
        self._own = own
        self._schema = schema
        self._fields = fields
        self._item_rules = every  # The rules of list items or map values.

    def validate(self, obj: Any, old: Any, path: str = "") -> Violations:
        """Returns the violated rules. `old` is the object before an update."""
        violations = Violations()
        self._validate(Change(path, obj, old), violations)
        return violations

    def _validate(self, change: Change, violations: Violations) -> None:
        if change.value is None:
            return
        self_value = self._own[0].program.convert("self", change.value) if self._own else None
        for rule in self._own:
            if not violations.is_stopped:
                evaluate_rule(rule, change, self_value, self._schema.get("type", ""), violations)
        for rules, child in self._children(change):
            rules._validate(child, violations)

    def _children(self, change: Change) -> Iterator[tuple[Rules, Change]]:
        """The fields, map values or list items that have rules."""
        path = change.path
        is_unchanged = change.is_unchanged
        if type(change.value) is dict:
            before = change.old if type(change.old) is dict else {}
            for name, part in change.value.items():
                if name in self._fields:
                    yield (
                        self._fields[name],
                        Change(f"{path}.{name}" if path else name, part, before.get(name), is_unchanged),
                    )
                elif self._item_rules is not None:
                    yield self._item_rules, Change(f"{path}[{name}]", part, before.get(name), is_unchanged)
        elif type(change.value) is list and self._item_rules is not None:
            known = self._old_items(change.old)
            for index, item in enumerate(change.value):
                yield self._item_rules, Change(f"{path}[{index}]", item, known.get(self._key(item)), is_unchanged)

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
    own = [compile_rule(rule, schema, type_) for rule in schema.get(VALIDATIONS) or ()]
    fields = {}
    for name, field in (schema.get("properties") or {}).items():
        if (rules := compile_rules(field, is_root=False)) is not None:
            fields[name] = rules
    part = schema.get("items") or schema.get("additionalProperties")
    every = compile_rules(part, is_root=False) if isinstance(part, dict) else None
    return Rules(own, schema, fields, every) if own or fields or every else None


def compile_rule(rule: Object, schema: Object, type_: Type) -> CompiledRule:
    """Compiles one rule of a stored CRD."""
    variables = variables_of(rule, type_)
    expression = rule.get("messageExpression")
    message = compile(expression, variables, is_stored=True) if expression else None
    program = compile(rule["rule"], variables, is_stored=True)
    field_path = ""
    with suppress(ValueError):  # A stored CRD can have an invalid path.
        if rule.get("fieldPath"):
            field_path = "." + valid_field_path(rule["fieldPath"], schema)[0]
    return CompiledRule(rule, program, message, uses_old_self(program.checked.tree), field_path)


def uses_old_self(node: object) -> bool:
    """Whether a syntax tree, whose nodes are tuples, refers to the variable oldSelf."""
    if isinstance(node, Ident):
        return node.name == "oldSelf"
    return isinstance(node, tuple) and any(map(uses_old_self, node))


def variables_of(rule: Object, type_: Type) -> dict[str, Type]:
    """The variables of a rule whose `self` has this type."""
    return {"self": type_, "oldSelf": optional_of(type_) if rule.get("optionalOldSelf") else type_}


def evaluate_rule(
    compiled: CompiledRule, change: Change, self_value: Any, type_name: str, violations: Violations
) -> None:
    """Evaluates one rule for one value whose schema has the type `type_name`, and records a violation."""
    rule = compiled.rule
    old = change.old
    if compiled.is_transition and old is None and not rule.get("optionalOldSelf"):
        return
    bindings = {"self": self_value, "oldSelf": Optional(old is not None, old) if rule.get("optionalOldSelf") else old}
    message = (rule.get("message") or rule["rule"]).strip()
    budget = violations.budget
    try:
        if compiled.program.evaluate(bindings, budget) is True:
            return
    except EvaluationError as error:
        violations.is_stopped = isinstance(error, CostExceededError)
        violations.errors.append(invalid(change.path or "<nil>", type_name, _failure_message(error, message, budget)))
        return
    detail = _message(compiled, bindings, budget) or (message if rule.get("message") else f"failed rule: {message}")
    problem = _error_for_reason(rule, change.path + compiled.field_path, change.value, detail)
    if change.is_unchanged and not compiled.is_transition:
        violations.ratcheted.append(problem)
    else:
        violations.errors.append(problem)


def _failure_message(error: EvaluationError, rule: str, budget: Budget) -> str:
    if budget.left < 0:
        return "validation failed due to running out of cost budget, no further validation rules will be run"
    if isinstance(error, CostExceededError):
        return f"'{error}': no further validation rules will be run due to call cost exceeds limit for rule: {rule}"
    if str(error).startswith("no such overload"):
        text = "call arguments did not match a supported operator, function or macro signature for rule"
        return f"'{error}': {text}: {rule}"
    return f"{error} evaluating rule: {rule}"


def _message(compiled: CompiledRule, bindings: dict[str, Any], budget: Budget) -> str:
    """The value of messageExpression; "" if it fails or its result cannot be shown."""
    if compiled.message is None:
        return ""
    try:
        text = compiled.message.evaluate(bindings, budget)
    except EvaluationError:
        return ""
    message = text.strip() if isinstance(text, str) else ""
    return "" if "\n" in message or len(message.encode()) > MESSAGE_BYTES_MAX else message


def _error_for_reason(rule: Object, path: str, value: Any, detail: str) -> FieldError:
    field = path.removeprefix(".") or "<nil>"
    reason = rule.get("reason")
    if reason == "FieldValueForbidden":
        return forbidden(field, detail)
    if reason == "FieldValueRequired":
        return required(field, detail)
    is_scalar = not isinstance(value, dict | list)  # An error does not include an object or a list.
    if reason == "FieldValueDuplicate":
        return duplicate(field, value) if is_scalar else FieldError(reason, field, "Duplicate value")
    if is_scalar:
        return invalid(field, value, detail)
    return FieldError("FieldValueInvalid", field, f"Invalid value: {detail}")
