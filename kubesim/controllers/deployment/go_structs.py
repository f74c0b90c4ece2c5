"""Formats a Pod template like Go's spew package. Real controllers hash this text to name ReplicaSets.

spew prints every field of a PodTemplateSpec in struct order and with its type, whether it is set or not. So a
Kubernetes release that adds a field changes the hash of every template. kubesim prints a field that is newer than v1.36
only if it is set, because stored counterexamples and downloads refer to Pods by name.

Left out: timestamps and quantities with very many digits, which raise `UnknownFieldError`.
Upstream: k8s.io/apimachinery/pkg/util/dump, and core/v1/types.go in k8s.io/api.
"""

import re
from functools import cache
from typing import Any

from kubesim.api.quantity import canonical
from kubesim.api.stored import Object
from kubesim.api.types import Field, is_struct, struct, underlying

TIME_ZERO = "{Time:(time.Time){wall:(uint64)0 ext:(int64)0 loc:(*time.Location)<nil>}}"
QUANTITY = re.compile(r"(-?\d+)([numkMGTPE]?|[KMGTPE]i|e-?\d+)")
DECIMAL = {"n": -9, "u": -6, "m": -3, "": 0, "k": 3, "M": 6, "G": 9, "T": 12, "P": 15, "E": 18}
BINARY = {"Ki": 10, "Mi": 20, "Gi": 30, "Ti": 40, "Pi": 50, "Ei": 60}
DIGITS_MAX = 18


class UnknownFieldError(LookupError):
    """The template has a field or value whose Go representation is not implemented here."""


def dump(value: Any, type_: str) -> str:
    """Formats a value with its type as a prefix. `type_` is a Go type name such as `core.v1.PodTemplateSpec`."""
    return f"({_format_type(type_)}){_format_value(value, type_.removeprefix('*') if value is not None else type_)}"


@cache
def _format_type(type_: str) -> str:
    """Formats a type as Go prints it, with only the last element of the package path: `[]v1.Container`."""
    return re.sub(r"\w+\.(v\w+\.)", r"\1", type_).replace("[]byte", "[]uint8")


def _format_value(value: Any, type_: str) -> str:
    """Formats a value without its type prefix, as it appears inside a slice or map."""
    type_ = underlying(type_)
    if value is None and type_.startswith(("*", "[]", "map[")):
        return "<nil>"
    if type_.startswith("[]"):
        return f"[{' '.join(_format_value(item, type_[2:]) for item in value)}]"
    if type_.startswith("map["):
        values = type_.partition("]")[2]
        return f"map[{' '.join(f'{key}:{_format_value(item, values)}' for key, item in sorted(value.items()))}]"
    if type_ == "meta.v1.Time" and value is None:
        return TIME_ZERO
    if type_ == "resource.Quantity":
        return _format_quantity(value)
    if type_ == "intstr.IntOrString":
        return _format_int_or_string(value)
    return _format_struct(value or {}, type_) if is_struct(type_) else _format_scalar(value, type_)


def _format_struct(value: Object, name: str) -> str:
    if not wire_names(name).issuperset(value):
        raise UnknownFieldError(sorted(set(value) - wire_names(name)))
    parts = []
    for field in _fields(name):
        inner = value.get(field.json) if field.json else _embedded_fields(value, field.type)
        if inner is not None or "later" not in field.options:
            parts.append(f"{field.name}:{dump(inner, field.type)}")
    return f"{{{' '.join(parts)}}}"


def _embedded_fields(value: Object, type_: str) -> Object:
    """Returns the fields of an object that belong to an embedded struct."""
    known = wire_names(type_)
    return {name: part for name, part in value.items() if name in known}


def _format_scalar(value: Any, type_: str) -> str:
    if type_ == "bool":
        return "true" if value else "false"
    if type_ in ("int32", "int64"):
        return str(value or 0)
    if type_ != "string":
        raise UnknownFieldError(type_)
    return str(value or "")


def _format_quantity(value: Any) -> str:
    """Formats a resource.Quantity parsed from its canonical form: an integer and a power of ten."""
    if value is None:
        return _format_quantity_struct(0, 0, "", "")
    text = canonical(value)
    match = QUANTITY.fullmatch(text)
    if match is None:
        raise UnknownFieldError(text)
    digits = match[1]
    suffix = match[2]
    binary = BINARY.get(suffix)
    digits_max = DIGITS_MAX if binary is None else 14 - binary * 3 // 10
    if len(digits) > digits_max:  # Go then uses a big integer, whose layout depends on the platform.
        raise UnknownFieldError(text)
    if suffix.startswith("e"):
        return _format_quantity_struct(int(digits), int(suffix[1:]), text, "DecimalExponent")
    if binary is None:
        return _format_quantity_struct(int(digits), DECIMAL[suffix], text, "DecimalSI")
    cached_text = text if int(digits) % 8 else ""  # Go does not keep the text of a multiple of 8, such as 128Mi.
    return _format_quantity_struct(int(digits) << binary, 0, cached_text, "BinarySI")


def _format_quantity_struct(value: int, scale: int, text: str, format_: str) -> str:
    amount = f"(resource.int64Amount){{value:(int64){value} scale:(resource.Scale){scale}}}"
    exact = "(resource.infDecAmount){Dec:(*inf.Dec)<nil>}"
    return f"{{i:{amount} d:{exact} s:(string){text} Format:(resource.Format){format_}}}"


def _format_int_or_string(value: int | str | None) -> str:
    """Formats an intstr.IntOrString. Type 0 is an integer, and type 1 is a string."""
    is_text = isinstance(value, str)
    number, text = (0, value) if is_text else (value or 0, "")
    return f"{{Type:(intstr.Type){int(is_text)} IntVal:(int32){number} StrVal:(string){text}}}"


@cache
def _fields(name: str) -> tuple[Field, ...]:
    return struct(name)


@cache
def wire_names(name: str) -> frozenset[str]:
    """Returns the JSON field names of a struct, including those of embedded structs."""
    names: set[str] = set()
    for field in _fields(name):
        names |= {field.json} if field.json else wire_names(field.type)
    return frozenset(names)
