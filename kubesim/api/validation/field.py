"""Field errors with upstream's messages, and validation rules for ports, keys and headers.

A rule returns the problems with a value, and `each` turns them into errors. The rules for names and labels are in
metadata.py.

Left out: upstream prints an invalid enum value as JSON, which escapes `<`, `>` and `&`.
Upstream: k8s.io/apimachinery/pkg/util/validation, and its package field.
"""

import re
from collections.abc import Iterable
from functools import lru_cache
from typing import Any

from kubesim.api import json_codec
from kubesim.api.errors import FieldError
from kubesim.api.go_text import HTML_ESCAPES, go_quote

IMMUTABLE = "field is immutable"
NOT_NEGATIVE = "must be greater than or equal to 0"
_CONFIG_KEY = "[-._a-zA-Z0-9]+"
_HEADER = "[-A-Za-z0-9]+"
CONFIG_KEY_LENGTH_MAX = 253
CONFIG_KEY_RULE = (
    "a valid config key must consist of alphanumeric characters, '-', '_' or '.' (e.g. 'key.name',  or 'KEY_NAME',  or "
    f"'key-name', regex used for validation is '{_CONFIG_KEY}')"
)
HEADER_RULE = (
    "a valid HTTP header must consist of alphanumeric characters or '-' (e.g. 'X-Header-Name', regex used for "
    f"validation is '{_HEADER}')"
)
VARIABLE_RULE = "a valid environment variable name must consist only of printable ASCII characters other than '='"
PORT_MAX = 65535
PORT_RULE = f"must be between 1 and {PORT_MAX}, inclusive"
PORT_NAME_LENGTH_MAX = 15

_config_key_match = re.compile(_CONFIG_KEY).fullmatch
_header_match = re.compile(_HEADER).fullmatch
_port_characters_match = re.compile("[-a-z0-9]+").fullmatch
_letter_search = re.compile("[a-z]").search

Problems = tuple[str, ...]


class Struct(dict[str, Any]):
    """A Go struct value. Its fields are printed in order, whereas the keys of a map are sorted."""


def required(field: str, detail: str = "") -> FieldError:
    """`spec.containers: Required value`."""
    return FieldError("FieldValueRequired", field, _with_detail("Required value", detail))


def invalid(field: str, value: Any, detail: str) -> FieldError:
    """`metadata.name: Invalid value: "Bad_": …`."""
    return FieldError("FieldValueInvalid", field, _with_detail(f"Invalid value: {show(value)}", detail))


def forbidden(field: str, detail: str) -> FieldError:
    """`spec.strategy.rollingUpdate: Forbidden: …`."""
    return FieldError("FieldValueForbidden", field, _with_detail("Forbidden", detail))


def duplicate(field: str, value: Any) -> FieldError:
    """`spec.containers[1].name: Duplicate value: "c"`."""
    return FieldError("FieldValueDuplicate", field, f"Duplicate value: {show(value)}")


def missing(field: str, value: Any) -> FieldError:
    """`spec.containers[0].volumeMounts[0].name: Not found: "v"`."""
    return FieldError("FieldValueNotFound", field, f"Not found: {show(value)}")


def not_supported(field: str, value: Any, supported: Iterable[str]) -> FieldError:
    """`spec.restartPolicy: Unsupported value: "Sometimes": supported values: "Always", …`."""
    choices = ", ".join(f'"{choice}"' for choice in supported)
    return FieldError("FieldValueNotSupported", field, f"Unsupported value: {show(value)}: supported values: {choices}")


def too_long(field: str, bytes_max: int) -> FieldError:
    """`data: Too long: may not be more than 1048576 bytes`."""
    unit = "byte" if bytes_max == 1 else "bytes"
    return FieldError("FieldValueTooLong", field, f"Too long: may not be more than {bytes_max} {unit}")


def not_negative(field: str, value: int | None) -> list[FieldError]:
    """Validates that an optional number is not negative."""
    return [invalid(field, value, NOT_NEGATIVE)] if value is not None and value < 0 else []


def each(field: str, value: Any, problems: Iterable[str]) -> list[FieldError]:
    """One error for each problem that a rule finds in a value."""
    return [invalid(field, value, problem) for problem in problems]


def show(value: Any) -> str:
    """Formats a value for an error message: a string in quotes, anything else as Go's JSON."""
    if isinstance(value, str):
        return go_quote(value)
    return json_codec.dumps(_in_go_order(value)).decode().translate(HTML_ESCAPES)


def _in_go_order(value: Any) -> Any:
    """Sorts the keys of all maps in a value. Everything in a `Struct` keeps its order."""
    if isinstance(value, Struct):
        return value
    if isinstance(value, dict):
        return {key: _in_go_order(value[key]) for key in sorted(value)}
    return [_in_go_order(item) for item in value] if isinstance(value, list | tuple) else value


def _with_detail(what: str, detail: str) -> str:
    return f"{what}: {detail}" if detail else what


@lru_cache(maxsize=4096)
def config_key(key: str) -> Problems:
    """Validates a ConfigMap or Secret key, which is used as a file name."""
    problems: list[str] = []
    if len(key.encode(errors="replace")) > CONFIG_KEY_LENGTH_MAX:
        problems.append(f"must be no more than {CONFIG_KEY_LENGTH_MAX} characters")
    if not _config_key_match(key):
        problems.append(CONFIG_KEY_RULE)
    if key in (".", ".."):
        problems.append(f"must not be '{key}'")
    elif key.startswith(".."):
        problems.append("must not start with '..'")
    return tuple(problems)


def header_name(name: str) -> Problems:
    """Validates the name of an HTTP header."""
    return () if _header_match(name) else (HEADER_RULE,)


def variable_name(name: str) -> Problems:
    """Validates the name of an environment variable."""
    return () if all(" " <= character < "\x7f" and character != "=" for character in name) else (VARIABLE_RULE,)


def port_number(number: int) -> Problems:
    """Validates a port number."""
    return () if 0 < number <= PORT_MAX else (PORT_RULE,)


@lru_cache(maxsize=1024)
def port_name(name: str) -> Problems:
    """Validates a port name."""
    problems: list[str] = []
    if len(name.encode(errors="replace")) > PORT_NAME_LENGTH_MAX:
        problems.append(f"must be no more than {PORT_NAME_LENGTH_MAX} characters")
    if not _port_characters_match(name):
        problems.append("must contain only alpha-numeric characters (a-z, 0-9), and hyphens (-)")
    if not _letter_search(name):
        problems.append("must contain at least one letter (a-z)")
    if "--" in name:
        problems.append("must not contain consecutive hyphens")
    if name.startswith("-") or name.endswith("-"):
        problems.append("must not begin or end with a hyphen")
    return tuple(problems)


def port_or_name(value: int | str) -> Problems:
    """Validates a port that is given by number or by name."""
    return port_name(value) if isinstance(value, str) else port_number(value)
