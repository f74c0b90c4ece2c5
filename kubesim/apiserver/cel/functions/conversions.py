"""Type conversions such as int() and string(), and size(), type() and dyn(). Upstream: cel-go common/types."""

import math
import re
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from typing import Any

from kubesim.apiserver.cel.errors import ConversionError, EvaluationError
from kubesim.apiserver.cel.functions.overload import Implementation
from kubesim.apiserver.cel.functions.times import duration_text, parse_duration, parse_timestamp, timestamp_text
from kubesim.apiserver.cel.types import DURATION, TIMESTAMP, Type
from kubesim.apiserver.cel.values import INT_MAX, INT_MIN, UINT_MAX, Opaque, UInt, check_overflow, type_of

_TRUE = ("1", "t", "T", "true", "TRUE", "True")
_FALSE = ("0", "f", "F", "false", "FALSE", "False")
_INTEGER = re.compile(r"([-+]?)0*([0-9]{1,20})")
_PLAIN_EXPONENTS = range(-4, 6)  # Go writes other doubles with an exponent.


def to_int(value: Any) -> int:
    """Converts to int. Doubles are truncated, timestamps become Unix seconds, and durations nanoseconds."""
    if isinstance(value, str):
        return _integer(value, INT_MIN, INT_MAX, "int")
    if isinstance(value, datetime):
        return math.floor(value.timestamp())
    if isinstance(value, timedelta):
        return value // timedelta(microseconds=1) * 1000
    if isinstance(value, float) and not INT_MIN < value < INT_MAX:
        raise EvaluationError("integer overflow")
    return check_overflow(int(value), 0)


def to_uint(value: Any) -> UInt:
    """Converts to uint."""
    if isinstance(value, str):
        return UInt(_integer(value, 0, UINT_MAX, "uint"))
    if not 0 <= value <= UINT_MAX:
        raise EvaluationError("unsigned integer overflow")
    return UInt(value)


def _integer(text: str, smallest: int, largest: int, target: str) -> int:
    found = _INTEGER.fullmatch(text)
    if found is None or (found[1] and target == "uint"):
        raise ConversionError(target)
    number = int(found[1] + found[2])
    if not smallest <= number <= largest:
        raise ConversionError(target)
    return number


def to_double(value: Any) -> float:
    """Converts to double."""
    try:
        number = float(value)
    except ValueError:
        raise ConversionError("double") from None
    if isinstance(value, str):
        overflows = math.isinf(number) and "inf" not in value.lower()
        if overflows or value != value.strip() or not value.isascii():
            raise ConversionError("double")
    return number


def to_bool(value: Any) -> bool:
    """Converts to bool, accepting the same strings as Go's ParseBool."""
    if isinstance(value, str):
        if value not in (*_TRUE, *_FALSE):
            raise ConversionError("bool")
        return value in _TRUE
    return bool(value)


def to_string(value: Any) -> str:
    """Converts to string, formatted as in Go."""
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, float):
        return double_text(value)
    if isinstance(value, bytes):
        try:
            return value.decode()
        except UnicodeDecodeError:
            raise EvaluationError("invalid UTF-8 in bytes, cannot convert to string") from None
    if isinstance(value, datetime):
        return timestamp_text(value)
    if isinstance(value, timedelta):
        return duration_text(value)
    return str(value.value if isinstance(value, Opaque) else value)


def double_text(value: float) -> str:
    """Go's %g: 1, 1.5, 1e+06."""
    if math.isnan(value):
        return "NaN"
    if math.isinf(value):
        return "+Inf" if value > 0 else "-Inf"
    shortest = Decimal(repr(value)).normalize()
    exponent = shortest.adjusted()
    return f"{shortest:f}" if exponent in _PLAIN_EXPONENTS else f"{shortest.scaleb(-exponent):f}e{exponent:+03}"


def to_bytes(value: Any) -> bytes:
    """Converts to bytes, encoding strings as UTF-8."""
    return value.encode() if isinstance(value, str) else bytes(value)


def to_timestamp(value: Any) -> datetime:
    """Converts an RFC 3339 string or Unix seconds to a timestamp."""
    if isinstance(value, str):
        return parse_timestamp(value)
    if isinstance(value, datetime):
        return value
    if value is None:
        raise ConversionError(TIMESTAMP.runtime_name, "null_type")
    try:
        return datetime.fromtimestamp(value, UTC)
    except OverflowError, ValueError, OSError:
        raise EvaluationError("timestamp overflow") from None


def to_duration(value: Any) -> timedelta:
    """Converts a string such as `1h30m` to a duration."""
    if isinstance(value, str):
        return parse_duration(value)
    if not isinstance(value, timedelta):  # cel-go declares a conversion from int, which always fails.
        raise ConversionError(DURATION.runtime_name, type_of(value).runtime_name)
    return value


def _type(value: Any) -> Type:
    return Type(type_of(value).name)


_FROM = {
    "int": (to_int, ("int", "uint", "double", "string", "timestamp", "duration")),
    "uint": (to_uint, ("int", "uint", "double", "string")),
    "double": (to_double, ("int", "uint", "double", "string")),
    "bool": (to_bool, ("bool", "string")),
    "string": (
        to_string,
        ("string", "bool", "int", "uint", "double", "bytes", "timestamp", "duration", "net.IP", "net.CIDR"),
    ),
    "bytes": (to_bytes, ("bytes", "string")),
    "timestamp": (to_timestamp, ("timestamp", "string", "int")),
    "duration": (to_duration, ("duration", "string", "int")),
}
_SIZED = ("string", "bytes", "list(A)", "map(A, B)")

FUNCTIONS: tuple[tuple[str, Implementation], ...] = (
    *((f"{to}({source}): {to}", convert) for to, (convert, sources) in _FROM.items() for source in sources),
    *((f"size({one}): int", len) for one in _SIZED),
    *((f"{one}::size(): int", len) for one in _SIZED),
    ("dyn(A): dyn", lambda value: value),
    ("type(A): type(A)", _type),
)
