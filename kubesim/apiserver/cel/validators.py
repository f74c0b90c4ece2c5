"""The checks that follow type checking: of literal lists, maps, durations, timestamps, patterns and format strings.

Upstream: cel-go cel/validator.go, ext/formatting.go.
"""

from collections.abc import Callable, Iterator, Sequence
from itertools import islice
from typing import Any

from kubesim.apiserver.cel.errors import EvaluationError
from kubesim.apiserver.cel.functions.conversions import to_duration, to_timestamp
from kubesim.apiserver.cel.functions.formatting import argument_error, parse_clauses
from kubesim.apiserver.cel.functions.strings import pattern
from kubesim.apiserver.cel.tokens import tokenize
from kubesim.apiserver.cel.tree import Call, Constant, Issue, ListNode, Node, Struct, children
from kubesim.apiserver.cel.types import Type, unwrap_optional

type TypeOf = Callable[[Node], Type]
_PARSERS: dict[str, Callable[[Any], object]] = {"matches": pattern, "duration": to_duration, "timestamp": to_timestamp}


def validate(tree: Node, type_of: TypeOf, expression: str) -> list[Issue]:
    """Returns the errors of an expression whose types are correct."""
    # The grammar has field names in backticks, but Kubernetes does not enable them.
    tokens, _ = tokenize(expression)
    quoted = [(token.at, "unsupported syntax: '`'") for token in tokens if token.kind == "ESC_IDENTIFIER"]
    return quoted or list(_validate(tree, type_of, allows_mixed=False))


def _validate(node: Node, type_of: TypeOf, *, allows_mixed: bool) -> Iterator[Issue]:
    if isinstance(node, Call) and node.function == "format":
        allows_mixed = True
        yield from islice(_validate_format(node, type_of), 1)
    elif isinstance(node, Call) and node.function in _PARSERS:
        yield from _validate_argument(node.function, node.arguments[-1])
    elif isinstance(node, ListNode) and not allows_mixed:
        elements = [(element, at in node.optional) for at, element in enumerate(node.elements)]
        yield from islice(_validate_same_type(elements, type_of), 1)
    elif isinstance(node, Struct) and not node.name and not allows_mixed:
        keys = [(entry.key, False) for entry in node.entries if not isinstance(entry.key, str)]
        yield from _validate_same_type(keys, type_of)
        yield from _validate_same_type([(entry.value, entry.optional) for entry in node.entries], type_of)
    for child in children(node):
        yield from _validate(child, type_of, allows_mixed=allows_mixed)


def _validate_same_type(elements: Sequence[tuple[Node, bool]], type_of: TypeOf) -> Iterator[Issue]:
    """Even dyn differs from other types here, so a policy cannot use `[object.metadata.name, 'web']`."""
    expected: Type | None = None
    for node, is_optional in elements:
        found = unwrap_optional(type_of(node)) if is_optional else type_of(node)
        expected = expected or found
        if found != expected:
            yield node.at, f"expected type '{expected}' but found '{found}'"


def _validate_argument(function: str, argument: Node) -> Iterator[Issue]:
    if isinstance(argument, Constant):
        try:
            _PARSERS[function](argument.value)
        except EvaluationError:
            yield argument.at, f"invalid {function} argument"


def _validate_format(node: Call, type_of: TypeOf) -> Iterator[Issue]:
    arguments = node.arguments[0]
    if not (isinstance(node.target, Constant) and isinstance(arguments, ListNode)):
        return
    given = len(arguments.elements)
    try:
        clauses = parse_clauses(node.target.value, given)
    except EvaluationError as error:
        yield node.at, error.text
        return
    for verb, argument in zip(clauses, arguments.elements, strict=False):
        yield from _validate_formatted(verb, argument, type_of)
    if given > len(clauses):
        yield node.at, f"too many arguments supplied to string.format (expected {len(clauses)}, got {given})"


def _validate_formatted(verb: str, argument: Node, type_of: TypeOf) -> Iterator[Issue]:
    if message := argument_error(verb, type_of(argument)):
        yield argument.at, message
    elif isinstance(argument, ListNode | Struct):
        for child in children(argument):
            yield from _validate_formatted(verb, child, type_of)
