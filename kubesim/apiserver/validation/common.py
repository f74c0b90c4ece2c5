"""Small validation rules that many kinds share: enums, names, required and immutable fields, and list sizes.

An "optional" rule is for a field that is a pointer in Go: it may be absent, but an empty string is validated.
Upstream: k8s.io/apimachinery/pkg/util/validation, and the helpers in pkg/apis/core/validation.
"""

import re
from collections.abc import Iterable, Iterator, Sequence, Sized
from typing import Any

from kubesim.api.errors import FieldError
from kubesim.api.quantity import canonical, parse
from kubesim.api.stored import Object
from kubesim.api.validation.field import IMMUTABLE, NOT_NEGATIVE, duplicate, each, invalid, not_supported, required
from kubesim.api.validation.metadata import NameRule, dns_subdomain

CONTAINER_LISTS = ("initContainers", "containers", "ephemeralContainers")
HTTP_PATH = r"[A-Za-z0-9/\-._~%!$&'()*+,;=:]+"

_http_path_match = re.compile(HTTP_PATH).fullmatch


def validate_enum(path: str, value: str | None, allowed: Sequence[str]) -> list[FieldError]:
    """Validates a required field that must have one of the allowed values."""
    if value in allowed:
        return []
    return [not_supported(path, value, allowed) if value else required(path)]


def validate_optional_enum(path: str, value: str | None, allowed: Sequence[str]) -> list[FieldError]:
    """Validates a field that must have one of the allowed values if it is set."""
    return [] if value is None or value in allowed else [not_supported(path, value, allowed)]


def validate_required_name(path: str, value: str | None, rule: NameRule, detail: str = "") -> list[FieldError]:
    """Validates a required name."""
    return each(path, value, rule(value)) if value else [required(path, detail)]


def validate_optional_name(path: str, value: str | None, rule: NameRule) -> list[FieldError]:
    """Validates a name if it is set."""
    return [] if value is None else each(path, value, rule(value))


def validate_required_fields(obj: Object, path: str, *names: str) -> list[FieldError]:
    """Returns an error for each of the fields that is absent or empty."""
    return [required(f"{path}.{name}") for name in names if not obj.get(name)]


def validate_immutable(path: str, value: Any, old: Any) -> list[FieldError]:
    """Returns an error if a field has changed."""
    return [] if value == old else [invalid(path, value, IMMUTABLE)]


def validate_max_items(path: str, items: Sized, maximum: int) -> list[FieldError]:
    """Returns an error if a list or map is too long."""
    if len(items) <= maximum:
        return []
    return [FieldError("FieldValueTooMany", path, f"Too many: {len(items)}: must have at most {maximum} items")]


def validate_unique(path: str, values: Iterable[Any], suffix: str = "") -> list[FieldError]:
    """Returns an error at `path[index]suffix` for each value that also occurs earlier."""
    problems = []
    seen = set()
    for index, value in enumerate(values):
        if value in seen:
            problems.append(duplicate(f"{path}[{index}]{suffix}", value))
        seen.add(value)
    return problems


def validate_nonnegative_quantity(path: str, quantity: Any) -> list[FieldError]:
    """Validates that an optional quantity is not negative."""
    if quantity is None or parse(quantity).nano >= 0:
        return []
    return [invalid(path, canonical(quantity), NOT_NEGATIVE)]


def validate_domain_prefixed_path(path: str, value: str) -> list[FieldError]:
    """Validates a name such as `example.com/controller`."""
    if not value:
        return [required(path)]
    domain, _, rest = value.partition("/")
    if not domain or not rest:
        return [invalid(path, value, 'must be a domain-prefixed path (such as "acme.io/foo")')]
    problems = each(path, domain, dns_subdomain(domain))
    if not _http_path_match(rest):
        problems.append(invalid(path, rest, f"Invalid path (regex used for validation is '{HTTP_PATH}')"))
    return problems


def invalid_without_value(path: str, detail: str) -> FieldError:
    """An "Invalid value" error that does not print the value."""
    return FieldError("FieldValueInvalid", path, f"Invalid value: {detail}")


def visit_containers(spec: Object, path: str) -> Iterator[tuple[Object, str]]:
    """Yields every container of a Pod spec, with its field path."""
    for name in CONTAINER_LISTS:
        for index, container in enumerate(spec.get(name) or ()):
            yield container, f"{path}.{name}[{index}]"
