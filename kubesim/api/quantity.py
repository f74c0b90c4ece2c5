"""Resource quantities in the API's notation: `250m`, `1.5Gi`, `2e3`, `4`.

On the wire a quantity is a string or a number. `milli` and `value` convert it to an integer, rounded away from zero.
`canonical` formats it as the real server stores it: without a fraction, in the largest exact unit of its original
format (binary, decimal or exponent). All arithmetic is exact, in integer nano units, and cached. `stored_quantity`
keeps the spellings that upstream mistakes for canonical, such as `+5` or `1.500`.

Unlike upstream, an exponent above 99 is rejected.
Upstream: k8s.io/apimachinery/pkg/api/resource/quantity.go.
"""

import re
from functools import lru_cache
from typing import NamedTuple

WireQuantity = str | int | float

DECIMAL_SI = "DecimalSI"  # n u m - k M G T P E
BINARY_SI = "BinarySI"  # Ki Mi Gi Ti Pi Ei
DECIMAL_EXPONENT = "DecimalExponent"  # e3, E-6

FORMAT_WRONG = "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'"
SUFFIX_WRONG = "unable to parse quantity's suffix"

NANO = 10**9  # The smallest unit that is stored.
MAXIMUM = (2**63 - 1) * NANO
EXPONENT_MAX = 99  # Limits the computation; far above any realistic quantity.
CACHE_SIZE = 8192
# The numbers of digits up to which upstream parses a quantity as a 64-bit integer.
DECIMAL_DIGITS_MAX = 18
BINARY_DIGITS_MAX = 14

_PATTERN = re.compile(r"(?=.)([+-]?)([0-9]*)\.?([0-9]*)([eEinumkKMGTP]*[-+]?[0-9]*)")
_EXPONENT = re.compile(r"[eE]([-+]?[0-9]+)")
_DECIMAL_SUFFIXES = {"n": -9, "u": -6, "m": -3, "": 0, "k": 3, "M": 6, "G": 9, "T": 12, "P": 15, "E": 18}
_BINARY_SUFFIXES = {"Ki": 10, "Mi": 20, "Gi": 30, "Ti": 40, "Pi": 50, "Ei": 60}
_DECIMAL_NAMES = {power: name for name, power in _DECIMAL_SUFFIXES.items()}
_BINARY_NAMES = {power: name for name, power in _BINARY_SUFFIXES.items()} | {0: ""}


class Amount(NamedTuple):
    """A parsed quantity: an exact number of nano units, and the family of units it was written in."""

    nano: int
    format: str


@lru_cache(CACHE_SIZE)
def milli(quantity: WireQuantity) -> int:
    """The value in thousandths, as used for CPU: `"250m"` → 250, `"2"` → 2000."""
    return _divide_away(parse(quantity).nano, NANO // 1000)


@lru_cache(CACHE_SIZE)
def value(quantity: WireQuantity) -> int:
    """The value in whole units, as used for memory, Pods and other resources: `"1Ki"` → 1024, `"250m"` → 1."""
    return _divide_away(parse(quantity).nano, NANO)


@lru_cache(CACHE_SIZE)
def parse(quantity: WireQuantity) -> Amount:
    """The exact amount. Raises ValueError with upstream's message if the quantity is invalid."""
    match = _PATTERN.fullmatch(str(quantity))  # The pattern also accepts Python's float format.
    if match is None:
        raise ValueError(FORMAT_WRONG)
    sign, whole, fraction, suffix = match.groups()
    format_, base, power = _interpret(suffix)
    nano = _scale(int(whole + fraction or "0"), len(fraction), base, power)
    if format_ == BINARY_SI:
        nano = min(nano, MAXIMUM)
        if 0 < nano < NANO:
            format_ = DECIMAL_SI
    return Amount(-nano if sign == "-" else nano, format_)


@lru_cache(CACHE_SIZE)
def canonical(quantity: WireQuantity) -> str:
    """The text the server stores: `"0.5"` → `"500m"`, `"1024Mi"` → `"1Gi"`, `1000` → `"1k"`."""
    return format_amount(parse(quantity))


@lru_cache(CACHE_SIZE)
def canonical_resource(quantity: WireQuantity) -> str:
    """`canonical` for resource lists (requests, limits, capacity …), whose precision is 1m."""
    nano, format_ = parse(quantity)
    unit = NANO // 1000
    return format_amount(Amount(_divide_away(nano, unit) * unit, format_))


def is_stored_as_integer(text: str) -> bool:
    """Whether upstream parses a quantity into a whole number: `1.5G`, but not `1.5Gi`, `1000m` or `1Ei`."""
    match = _PATTERN.fullmatch(text)
    if match is None:
        return False
    _, whole, fraction, suffix = match.groups()
    format_, _, power = _interpret(suffix)
    digits = len(whole.lstrip("0") or "0") + len(fraction)
    if format_ == BINARY_SI:
        return not fraction and digits + power * 3 // 10 <= BINARY_DIGITS_MAX
    return power >= len(fraction) and digits <= DECIMAL_DIGITS_MAX


def stored_quantity(quantity: WireQuantity) -> str:
    """The text that the server stores for a quantity in a request."""
    text = str(quantity).strip()
    return text if _keeps_spelling(text, -9) else canonical(text)


def stored_resource(quantity: WireQuantity) -> str:
    """`stored_quantity` for resource lists, whose precision is 1m."""
    text = str(quantity).strip()
    return text if _keeps_spelling(text, -3) else canonical_resource(text)


@lru_cache(CACHE_SIZE)
def _keeps_spelling(text: str, smallest_power: int) -> bool:
    """Whether upstream's parser keeps the text, because its digits cannot be written with a larger unit."""
    match = _PATTERN.fullmatch(text)
    if match is None:
        return False
    _, whole, fraction, suffix = match.groups()
    format_, _, power = _interpret(suffix)
    whole = whole.lstrip("0")
    digits = whole + fraction
    if not whole:
        return False
    if format_ == BINARY_SI:
        return not fraction and len(whole) + power * 3 // 10 <= BINARY_DIGITS_MAX and int(whole) % 8 != 0
    power -= len(fraction)
    return len(digits) <= DECIMAL_DIGITS_MAX and power >= smallest_power and power % 3 == 0 and digits[-3:] != "000"


def format_quantity(thousandths: int, format_: str = DECIMAL_SI) -> str:
    """The canonical text of a number of thousandths; `format_` is the family of units to use."""
    return format_amount(Amount(thousandths * (NANO // 1000), format_))


def format_amount(amount: Amount) -> str:
    """The canonical text of an amount."""
    nano, format_ = amount
    if nano == 0:
        return "0"
    if format_ == BINARY_SI and abs(nano) >= 1024 * NANO and nano % NANO == 0:
        number = nano // NANO
        power = 0
        while power < 60 and number % 1024 == 0:
            number = number // 1024
            power = power + 10
        return f"{number}{_BINARY_NAMES[power]}"
    number = nano
    power = -9
    while number % 1000 == 0 and (power < 18 or format_ == DECIMAL_EXPONENT):
        number = number // 1000
        power = power + 3
    if format_ == DECIMAL_EXPONENT:
        return f"{number}e{power}" if power else str(number)
    return f"{number}{_DECIMAL_NAMES[power]}"


def _interpret(suffix: str) -> tuple[str, int, int]:
    """The family, base and power of a suffix."""
    power = _DECIMAL_SUFFIXES.get(suffix)
    if power is not None:
        return DECIMAL_SI, 10, power
    power = _BINARY_SUFFIXES.get(suffix)
    if power is not None:
        return BINARY_SI, 2, power
    match = _EXPONENT.fullmatch(suffix)
    if match is None:
        raise ValueError(SUFFIX_WRONG)
    power = int(match[1])
    if abs(power) > EXPONENT_MAX:
        raise ValueError(SUFFIX_WRONG)
    return DECIMAL_EXPONENT, 10, power


def _scale(digits: int, decimals: int, base: int, power: int) -> int:
    """The number in nano units, rounded up so that a small value never becomes zero."""
    if base == 2:
        return _divide_away((digits << power) * NANO, int(10**decimals))
    shift = power - decimals + 9
    if shift >= 0:
        return digits * int(10**shift)
    return _divide_away(digits, int(10**-shift))


def _divide_away(number: int, divisor: int) -> int:
    """Division that rounds away from zero."""
    return -(-number // divisor) if number >= 0 else number // divisor
