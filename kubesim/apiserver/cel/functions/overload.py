"""A function overload: its parameter types, result type and implementation.

Signatures are text, so that the libraries read as tables: `size(list(A)): int` is called as size(x),
`string::startsWith(string): bool` as x.startsWith(y).
"""

from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from kubesim.apiserver.cel.errors import EvaluationError
from kubesim.apiserver.cel.types import Type, parse_type
from kubesim.apiserver.cel.values import type_of

Implementation = Callable[..., Any]
_ANY_ELEMENTS = ("flatten", "sort", "@sortByAssociatedKeys")  # These functions check the elements themselves.


class Overload(NamedTuple):
    """An overload. For a member function, `params` starts with the receiver."""

    function: str
    is_member: bool
    params: tuple[Type, ...]
    result: Type
    implementation: Implementation

    def accepts(self, arguments: Sequence[Any]) -> bool:
        """Whether the arguments match the parameter types. Only the first element of a list is checked."""
        if self.function in _ANY_ELEMENTS:
            return [type_of(value).name for value in arguments] == [param.name for param in self.params]
        return len(arguments) == len(self.params) and all(map(_fits, self.params, arguments, strict=True))


def parse_overload(signature: str, implementation: Implementation) -> Overload:
    """Parses a signature."""
    head, _, result = signature.rpartition("): ")
    target, is_member, rest = head.rpartition("::")
    name, _, params = rest.partition("(")
    types = parse_type(f"x({params})").params if params else ()
    if is_member:
        types = (parse_type(target), *types)
    return Overload(name, bool(is_member), types, parse_type(result), implementation)


def parses_with(parse: Implementation) -> Implementation:
    """Builds a function such as `isURL`, which returns whether `parse` accepts its arguments."""

    def check(*arguments: Any) -> bool:
        try:
            parse(*arguments)
        except EvaluationError:
            return False
        return True

    return check


def _fits(expected: Type, value: Any) -> bool:
    name = expected.name
    if name == "list" and isinstance(value, list | tuple) and value:
        return _fits(expected.params[0], value[0])
    return len(name) == 1 or name == "dyn" or type_of(value).name == name
