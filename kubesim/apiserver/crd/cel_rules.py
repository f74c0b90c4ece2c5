"""Finds the x-kubernetes-validations of a CRD and validates them without compiling their expressions. Pure.

Left out: a quoted name after a dot in a field path, as in `.labels.'a.b'`.
Upstream: pkg/apis/apiextensions/validation in k8s.io/apiextensions-apiserver.
"""

import re
from collections.abc import Iterator

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import invalid, not_supported, required
from kubesim.apiserver.crd.structural import additional_of, properties_of

VALIDATIONS = "x-kubernetes-validations"
PATH_STEP = re.compile(r"\.([^.\[\]]+)|\['((?:[^'\\]|\\[abfnrtv'\\])*)'\]")  # .name or ['name']
REASONS = ("FieldValueDuplicate", "FieldValueForbidden", "FieldValueInvalid", "FieldValueRequired")


def rules_of(schema: Object, path: str = "") -> Iterator[tuple[Object, str]]:
    """Every schema that has rules, with its path; outer ones first."""
    if schema.get(VALIDATIONS):
        yield schema, path
    for name, field in (schema.get("properties") or {}).items():
        yield from rules_of(field, f"{path}.properties[{name}]")
    for name in ("items", "additionalProperties"):
        if isinstance(schema.get(name), dict):
            yield from rules_of(schema[name], f"{path}.{name}")


def has_rules(schema: Object) -> bool:
    """Whether there is a rule anywhere in a schema."""
    return next(rules_of(schema), None) is not None


def validate_rules(schema: Object, path: str) -> list[FieldError]:
    """Validates the rules in a schema, except for their CEL expressions."""
    return [
        problem
        for part, where in rules_of(schema, path)
        for index, rule in enumerate(part[VALIDATIONS])
        for problem in _validate_rule(rule, part, f"{where}.{VALIDATIONS}[{index}]")
    ]


def _validate_rule(rule: Object, schema: Object, path: str) -> list[FieldError]:
    problems = []
    text, message, expression = (rule.get(name) or "" for name in ("rule", "message", "messageExpression"))
    if not text.strip():
        problems.append(required(f"{path}.rule", "rule is not specified"))
    elif message and not message.strip():
        problems.append(invalid(f"{path}.message", message, "must be non-empty if specified"))
    elif _has_newlines(message.strip()):
        problems.append(invalid(f"{path}.message", message, "must not contain line breaks"))
    elif _has_newlines(text.strip()) and not message.strip():
        problems.append(required(f"{path}.message", "message must be specified if rule contains line breaks"))
    if expression and not expression.strip():
        detail = "messageExpression must be non-empty if specified"
        problems.append(required(f"{path}.messageExpression", detail))
    if (reason := rule.get("reason")) is not None and reason not in REASONS:
        problems.append(not_supported(f"{path}.reason", reason, REASONS))
    field = rule.get("fieldPath") or ""
    if field and not field.strip():
        problems.append(invalid(f"{path}.fieldPath", field, "must be non-empty if specified"))
    if _has_newlines(field):
        problems.append(invalid(f"{path}.fieldPath", field, "must not contain line breaks"))
    try:
        valid_field_path(field, schema)
    except ValueError:
        problems.append(invalid(f"{path}.fieldPath", field, "must be a valid path"))
    return problems


def valid_field_path(text: str, schema: Object, *, allows_brackets: bool = True) -> tuple[str, Object]:
    """Resolves a path such as `.labels['a.b']`. Returns it as errors print it, and its schema, or raises ValueError."""
    path = ""
    while text:
        if text.startswith("[") and not allows_brackets:
            raise ValueError("array notation is not allowed")
        if text == ".":
            raise ValueError("unexpected end of JSON path")
        if (step := PATH_STEP.match(text)) is None:
            raise ValueError(f"expected [ or . but got: {text.partition('.')[0]}")
        name = step[1] or re.sub(r"\\(.)", r"\1", step[2])
        if name in properties_of(schema):
            path += f".{name}"
            schema = schema["properties"][name]
        elif not properties_of(schema) and (values := additional_of(schema)) is not None:
            path += f"[{name}]"
            schema = values
        else:
            raise ValueError("does not refer to a valid field")
        text = text[step.end() :]
    return path.removeprefix("."), schema


def _has_newlines(text: str) -> bool:
    return "\n" in text or "\r" in text
