"""Parses the value of a flag as Go does. Each function raises ValueError with Go's message.

Upstream: github.com/spf13/pflag, and Go's packages flag and strconv.
"""

import re

from kubesim.api.durations import SECOND, parse_go_duration

TRUE = ("1", "t", "T", "true", "TRUE", "True")
FALSE = ("0", "f", "F", "false", "FALSE", "False")


def duration(text: str) -> float:
    """A duration such as `1m30s`, in seconds."""
    seconds = parse_go_duration(text)
    if abs(seconds) * SECOND >= 2**63:
        raise ValueError(f'time: invalid duration "{text}"')
    return int(seconds) if seconds.is_integer() else seconds


def boolean(text: str) -> bool:
    """`true` or `false`, in one of Go's spellings."""
    if text not in TRUE + FALSE:
        raise ValueError(f'strconv.ParseBool: parsing "{text}": invalid syntax')
    return text in TRUE


def number(text: str) -> float:
    """A number, to nine decimal places. The interval of a smaller rate would overflow the clock."""
    try:
        return round(float(text), 9)
    except ValueError:
        raise ValueError(f'strconv.ParseFloat: parsing "{text}": invalid syntax') from None


def integer(text: str) -> int:
    """An integer. With a leading zero, it is octal."""
    try:
        return int(text, 8 if re.fullmatch(r"[-+]?0\d+", text) else 0)
    except ValueError:
        raise ValueError(f'strconv.ParseInt: parsing "{text}": invalid syntax') from None


def milliseconds(text: str) -> int:
    """A number of milliseconds without a unit, as etcd takes it."""
    if not re.fullmatch(r"0[0-7]*|[1-9][0-9]*", text):
        raise ValueError("parse error")
    return integer(text)
