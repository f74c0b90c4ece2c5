"""quantity() and quantity arithmetic. Upstream: k8s.io/apiserver/pkg/cel/library/quantity.go."""

from collections.abc import Callable

from kubesim.api.quantity import NANO, is_stored_as_integer, parse
from kubesim.apiserver.cel.errors import EvaluationError
from kubesim.apiserver.cel.functions.overload import Implementation, parses_with
from kubesim.apiserver.cel.values import INT_MAX, INT_MIN, Opaque, compare

KIND = "kubernetes.Quantity"


class Quantity(Opaque):
    """An amount in nano units. As upstream, it is not an integer if it was computed from a fraction, such as 1.5Gi."""

    __slots__ = ("is_integer",)

    def __init__(self, nano: int, is_integer: bool) -> None:
        super().__init__(KIND, nano)
        self.is_integer = is_integer and INT_MIN <= nano // NANO <= INT_MAX


def _quantity(text: str) -> Opaque:
    try:
        return Quantity(parse(text).nano, is_stored_as_integer(text))
    except ValueError as error:
        raise EvaluationError(str(error)) from None


def _as_integer(quantity: Quantity) -> int:
    if not quantity.is_integer:
        raise EvaluationError("cannot convert value to integer")
    return int(quantity.value // NANO)


def _compare(one: Opaque, other: Opaque) -> int:
    return compare(one.value, other.value)


def _arithmetic(count: Callable[[int, int], int]) -> Implementation:
    def evaluate(one: Quantity, other: Quantity | int) -> Quantity:
        if isinstance(other, int):
            other = Quantity(other * NANO, True)
        return Quantity(count(one.value, other.value), one.is_integer and other.is_integer)

    return evaluate


def _sign(quantity: Opaque) -> int:
    return compare(quantity.value, 0)


FUNCTIONS: tuple[tuple[str, Implementation], ...] = (
    ("quantity(string): kubernetes.Quantity", _quantity),
    ("isQuantity(string): bool", parses_with(_quantity)),
    ("sign(kubernetes.Quantity): int", _sign),
    ("kubernetes.Quantity::isInteger(): bool", lambda quantity: quantity.is_integer),
    ("kubernetes.Quantity::asInteger(): int", _as_integer),
    ("kubernetes.Quantity::asApproximateFloat(): double", lambda quantity: quantity.value / NANO),
    ("kubernetes.Quantity::isLessThan(kubernetes.Quantity): bool", lambda a, b: _compare(a, b) < 0),
    ("kubernetes.Quantity::isGreaterThan(kubernetes.Quantity): bool", lambda a, b: _compare(a, b) > 0),
    ("kubernetes.Quantity::compareTo(kubernetes.Quantity): int", _compare),
    *(
        (f"kubernetes.Quantity::{name}({other}): kubernetes.Quantity", _arithmetic(count))
        for name, count in (("add", lambda a, b: a + b), ("sub", lambda a, b: a - b))
        for other in (KIND, "int")
    ),
)
