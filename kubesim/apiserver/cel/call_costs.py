"""The estimated worst-case cost of each CEL function, and the size of its result.

A size is the length of a string, list or map. Reading ten characters costs one unit, and so does any function that is
not listed here.

Upstream: cel-go checker/cost.go and ext/{lists,sets}.go, k8s.io/apiserver/pkg/cel/library/cost.go.
Left out: the minimum size of a computed string, so `replace` assumes that such a search string can be empty.
"""

from collections.abc import Sequence
from math import ceil
from typing import Any, NamedTuple

from kubesim.apiserver.cel.functions import Overload
from kubesim.apiserver.cel.types import BYTES, STRING, Type

UNBOUNDED = 2**64 - 1
CHARACTER_COST = 0.1
REGEX_CHARACTER_COST = 0.25
NEW_LIST_COST = 10
NAMED_FORMAT_COST = 32  # The cost of the longest regular expression that `format.named` can return.
FORMAT_NAME_SIZE = 64
CIDR_BYTES = 16
_FIXED_SIZE_TYPES = ("net.IP", "net.CIDR", "kubernetes.Quantity", "kubernetes.Semver")
_PARSERS = ("cidr", "isIP", "isCIDR", "quantity", "isQuantity", "semver", "isSemver", "format")
_SAME_SIZE = ("url", "lowerAscii", "upperAscii", "substring", "trim")
_LIST_SCANS = ("isSorted", "sum", "max", "min", "indexOf", "lastIndexOf")
_ORDERINGS = ("_<_", "_<=_", "_>_", "_>=_")


class Operand(NamedTuple):
    """What is known about an argument. `item_size` is the size of a list's items, and `literal` a constant's value."""

    type: Type
    size: int
    item_size: int
    literal: Any


class CallCost(NamedTuple):
    """The cost of a call without that of its arguments. `size` is None if the result's size does not follow."""

    cost: int
    size: int | None = None


def call_cost(overload: Overload, operands: Sequence[Operand]) -> CallCost:
    """Estimates one overload. The receiver of a member function is the first operand."""
    if not operands:
        return CallCost(1)
    found = _operator_cost(overload, operands)
    if found is None and overload.params[0] in (STRING, BYTES):
        found = _string_cost(overload, operands)
    if found is None:
        found = _list_cost(overload, operands) or _library_cost(overload, operands)
    return found or CallCost(1)


def traversal(size: float) -> int:
    """The cost of reading a string once."""
    return ceil(size * CHARACTER_COST)


def _operator_cost(overload: Overload, operands: Sequence[Operand]) -> CallCost | None:
    name = overload.function
    sizes = [operand.size for operand in operands]
    is_text = overload.params[0] in (STRING, BYTES)
    compared = operands[0].type.name if name == "_==_" and operands[0].type == operands[1].type else ""
    if compared in _FIXED_SIZE_TYPES:
        return CallCost(1)
    if compared == "kubernetes.NamedFormat":
        return CallCost(traversal(FORMAT_NAME_SIZE))
    if compared == "kubernetes.URL":
        return CallCost(1 if sizes[1] == UNBOUNDED else traversal(sizes[1]))
    if name in ("_==_", "_!=_") or (name in _ORDERINGS and is_text):
        return CallCost(traversal(min(sizes)))
    if name == "_+_" and is_text:
        return CallCost(traversal(sum(sizes)), sum(sizes))
    if name == "_+_" and overload.params[0].name == "list":
        return CallCost(1, sum(sizes))
    if name == "@in" and overload.params[1].name == "list":
        return CallCost(sizes[1])
    return None


def _string_cost(overload: Overload, operands: Sequence[Operand]) -> CallCost | None:
    name = overload.function
    size = operands[0].size
    last = operands[-1]
    scan = traversal(size)
    if name in ("find", "findAll") or (name == "matches" and overload.is_member):
        cost = traversal(size + 1) * ceil(operands[1].size * REGEX_CHARACTER_COST)
        return CallCost(cost, None if name == "matches" else size)
    if name == "split":
        parts = last.literal if type(last.literal) is int else size
        return CallCost(traversal(2 * size), UNBOUNDED if parts < 0 else parts)
    if name == "replace":
        return CallCost(traversal(2 * size), _replaced_size(size, operands[1], operands[2].size))
    costs = {
        **dict.fromkeys((*_PARSERS, "ip", "indexOf", "lastIndexOf"), CallCost(scan)),
        **dict.fromkeys(_SAME_SIZE, CallCost(scan, size)),
        **dict.fromkeys(("startsWith", "endsWith"), CallCost(traversal(last.size))),
        "contains": CallCost(scan * traversal(last.size)),
        "ip.isCanonical": CallCost(traversal(2 * size)),
        "strings.quote": CallCost(scan, 2 * size + 2),
    }
    if (name, overload.params[0]) == ("bytes", STRING):
        return CallCost(scan, 4 * size)
    if (name, overload.params[0]) == ("string", BYTES):
        return CallCost(scan, size)
    return costs.get(name)


def _replaced_size(size: int, old: Operand, new_size: int) -> int:
    shortest = len(old.literal) if isinstance(old.literal, str) else 0
    if not shortest:  # An empty string matches around every character.
        return size + (size + 1) * new_size
    return size if new_size <= shortest else ceil(size / shortest) * new_size


def _list_cost(overload: Overload, operands: Sequence[Operand]) -> CallCost | None:
    name = overload.function
    items = operands[0]
    if name in _LIST_SCANS:
        if not items.type.params:  # A dyn value is charged like a string.
            return CallCost(traversal(items.size))
        return CallCost(items.size * (1 + traversal(items.item_size) if _has_text(items.type) else 1))
    if name == "join":
        separators = sum(separator.size for separator in operands[1:]) * max(items.size - 1, 0)
        size = items.size * items.item_size + separators if items.type.params else separators
        return CallCost(traversal(size), size)
    if name.startswith("sets."):
        directions = 2 if name == "sets.equivalent" else 1
        return CallCost(1 + directions * items.size * operands[1].size)
    return _new_list_cost(overload, operands)


def _new_list_cost(overload: Overload, operands: Sequence[Operand]) -> CallCost | None:
    name = overload.function
    size = operands[0].size
    item_cost: float = 1
    if name == "lists.range":
        size = _number(operands[0], UNBOUNDED)
    elif name == "slice":
        size = (_number(operands[2], size) - _number(operands[1], 0)) % 2**64  # Upstream subtracts unsigned integers.
    elif name == "flatten":
        item_cost = _number(operands[1], UNBOUNDED) if len(operands) > 1 else 1
    elif name in ("distinct", "sort", "@sortByAssociatedKeys"):  # These compare every pair of items.
        size *= size
        item_cost = 2 + CHARACTER_COST if _has_text(overload.params[-1]) else 2
    elif name != "reverse":
        return None
    return CallCost(ceil(size * item_cost) + 1 + NEW_LIST_COST, size)


def _has_text(list_type: Type) -> bool:
    return list_type.params[:1] in ((STRING,), (BYTES,))


def _number(operand: Operand, default: int) -> int:
    return max(operand.literal, 0) if type(operand.literal) is int else default


def _library_cost(overload: Overload, operands: Sequence[Operand]) -> CallCost | None:
    name = overload.function
    scan = traversal(operands[-1].size)
    if name == "validate":
        return CallCost(scan * NAMED_FORMAT_COST)
    if name not in ("containsIP", "containsCIDR"):
        return None
    cost = traversal(2 * CIDR_BYTES)
    if name == "containsCIDR":
        cost += traversal(CIDR_BYTES) + 1
    return CallCost(cost + scan if overload.params[1] == STRING else cost)
