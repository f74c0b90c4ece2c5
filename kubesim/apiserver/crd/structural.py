"""What a structural schema does to a custom object: it drops unknown fields, sets defaults, and says what is wrong.

`prune` and `default` return the same object where there is nothing to do, and copy only what they change. `validate`
checks types, ranges, lengths, patterns, enums and combined schemas. Its errors name the path twice, as the field and in
words ("spec.size in body should be …"), because upstream's validator also checks HTTP bodies. A value that an update
leaves as it was is accepted even if the schema has become stricter since (ratcheting).

Upstream: pkg/apiserver/{schema,validation} in k8s.io/apiextensions-apiserver, k8s.io/kube-openapi/pkg/validation.
Left out: patternProperties, dependencies and references, which a structural schema cannot have.
"""

from __future__ import annotations

import base64
import binascii
import ipaddress
import re
from collections.abc import Callable, Sequence
from typing import Any
from urllib.parse import urlsplit

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import invalid, not_supported, required, show, too_long
from kubesim.api.validation.metadata import dns_label, dns_subdomain
from kubesim.sim.clock import parse_timestamp

PRESERVE = "x-kubernetes-preserve-unknown-fields"
EMBEDDED = "x-kubernetes-embedded-resource"
INT_OR_STRING = "x-kubernetes-int-or-string"
META_FIELDS = ("apiVersion", "kind", "metadata")
NO_SCHEMA: Object = {}
ABSENT: Any = object()  # There is no old value, or it cannot be found.
TYPE_INVALID = "FieldValueTypeInvalid"
JSON_TYPES = {str: "string", bool: "boolean", int: "integer", float: "number", list: "array", dict: "object"}
# With these no CEL rule is looked at: the object is not of the shape that rules rely on.
BLOCKING = ("FieldValueNotSupported", "FieldValueRequired", "FieldValueTooLong", "FieldValueTooMany", TYPE_INVALID)


def properties_of(schema: Object) -> Object:
    """The specified fields of an object."""
    return schema.get("properties") or NO_SCHEMA


def additional_of(schema: Object) -> Object | None:
    """The schema of a map's values; None if the schema says nothing of other fields."""
    additional = schema.get("additionalProperties")
    if isinstance(additional, dict):
        return additional
    return {PRESERVE: True} if additional else None


def prune(value: Any, schema: Object, unknown: list[str], path: str = "", *, is_resource: bool = False) -> Any:
    """The value without fields that the schema does not specify; their paths go into `unknown`."""
    if type(value) is list:
        items = schema.get("items") or NO_SCHEMA
        made = [prune(item, items, unknown, f"{path}[{index}]") for index, item in enumerate(value)]
        return made if any(new is not old for new, old in zip(made, value, strict=True)) else value
    if type(value) is not dict:
        return value
    return _prune_fields(value, schema, unknown, path, is_resource or bool(schema.get(EMBEDDED)))


def _prune_fields(value: Object, schema: Object, unknown: list[str], path: str, is_resource: bool) -> Object:
    properties = properties_of(schema)
    additional = additional_of(schema)
    preserves = schema.get(PRESERVE)
    result: Object = {}
    changed = False
    for name, part in value.items():
        at = f"{path}.{name}" if path else name
        if is_resource and name in META_FIELDS:
            made = part  # Metadata has a type of its own.
        elif name in properties:
            made = prune(part, properties[name], unknown, at)
        elif additional is not None:
            made = part if additional.get(PRESERVE) and len(additional) == 1 else prune(part, additional, unknown, at)
        elif preserves:
            made = part
        else:
            unknown.append(at)
            changed = True
            continue
        changed = changed or made is not part
        result[name] = made
    return result if changed else value


def default(value: Any, schema: Object) -> Any:
    """The value with the schema's defaults, and without nulls that may not be."""
    if type(value) is list:
        items = schema.get("items") or NO_SCHEMA
        made = [default(_instead_of_null(item, items), items) for item in value]
        return made if any(new is not old for new, old in zip(made, value, strict=True)) else value
    if type(value) is not dict:
        return value
    properties = properties_of(schema)
    additional = additional_of(schema)
    result: Object = {}
    for name, part in value.items():
        field = properties.get(name, additional)
        if field is None:
            result[name] = part
        elif part is not None or is_nullable(field):
            result[name] = default(part, field)
        elif "default" in field:
            result[name] = default(field["default"], field)
    for name, field in properties.items():
        if name not in result and "default" in field:
            result[name] = default(field["default"], field)
    same = len(result) == len(value) and all(value.get(name) is part for name, part in result.items())
    return value if same else result


def _instead_of_null(item: Any, schema: Object) -> Any:
    return schema["default"] if item is None and not is_nullable(schema) and "default" in schema else item


def is_nullable(schema: Object) -> bool:
    """Whether null is a value like others: said so, or nothing at all is said of the type."""
    return bool(schema.get("nullable")) or not (schema.get("type") or schema.get(INT_OR_STRING))


def validate(value: Any, schema: Object, path: str = "", old: Any = ABSENT) -> list[FieldError]:
    """All that is wrong with a value. `old` is what it was before an update."""
    problems = _validate(value, schema, path, old)
    return [] if problems and old is not ABSENT and old == value and type(old) is type(value) else problems


def _validate(value: Any, schema: Object, path: str, old: Any) -> list[FieldError]:
    problems = type_problem(value, schema, path)
    if value is None:
        return problems + _enum(value, schema, path)
    problems += _combined(value, schema, path)
    kind = type(value)
    if kind is str:
        problems += _string(value, schema, path) + _format(value, schema, path)
    elif kind is int or kind is float:
        problems += _number(value, schema, path)
    elif kind is list:
        problems += _list(value, schema, path, old)
    problems += _enum(value, schema, path)
    if kind is dict:
        problems += _object(value, schema, path, old)
    return problems


def wrong(path: str, value: Any, words: str) -> FieldError:
    """`spec.size: Invalid value: 30: spec.size in body should be …`."""
    return invalid(path or "<nil>", value, f"{path} in body {words}")


def type_problem(value: Any, schema: Object, path: str) -> list[FieldError]:
    """At most one: the value is of another type."""
    wanted = schema.get("type") or ("integer,string" if schema.get(INT_OR_STRING) else "")
    if not wanted or (value is None and schema.get("nullable")):
        return []
    found = "null" if value is None else JSON_TYPES[type(value)]
    if found in wanted.split(",") or (wanted == "number" and found == "integer"):
        return []
    if wanted == "integer" and found == "number" and float(value).is_integer():
        return []
    problem = wrong(path, found, f'must be of type {wanted}: "{found}"')
    return [problem._replace(reason=TYPE_INVALID)]


def _string(value: str, schema: Object, path: str) -> list[FieldError]:
    problems = []
    length = len(value)
    longest = schema.get("maxLength")
    shortest = schema.get("minLength")
    if longest is not None and length > longest:
        problems.append(too_long(path, longest))
    elif shortest is not None and length < shortest:
        problems.append(wrong(path, value, f"should be at least {shortest} chars long"))
    elif pattern := schema.get("pattern"):
        problems += _pattern(value, pattern, path)
    return problems


def _pattern(value: str, pattern: str, path: str) -> list[FieldError]:
    from kubesim.api import regexp  # Most clusters have no patterns, and need not wait for it.

    try:
        return [] if regexp.compile(pattern).matches(value) else [wrong(path, value, f"should match '{pattern}'")]
    except regexp.PatternError as error:
        return [wrong(path, value, f"should match '{pattern}, but pattern is invalid: {error}'")]


def too_many(path: str, count: int, limit: int) -> FieldError:
    """`spec.list: Too many: 3: must have at most 2 items`."""
    items = "item" if limit == 1 else "items"
    return FieldError("FieldValueTooMany", path, f"Too many: {count}: must have at most {limit} {items}")


def _format(value: str, schema: Object, path: str) -> list[FieldError]:
    check = FORMATS.get((schema.get("format") or "").replace("-", ""))
    if check is None or check(value):
        return []
    problem = wrong(path, value, f"must be of type {schema['format']}: {show(value)}")
    return [problem._replace(reason=TYPE_INVALID)]


def number_text(number: float) -> str:
    """A bound as Go's %v prints a float64."""
    if isinstance(number, int) or float(number).is_integer():
        return str(int(number)) if abs(number) < 1e21 else f"{number:e}".replace("e+0", "e+")
    return repr(float(number))


def _number(value: float, schema: Object, path: str) -> list[FieldError]:
    problems = []
    factor = schema.get("multipleOf")
    most = schema.get("maximum")
    least = schema.get("minimum")
    if factor is not None and (value / factor) % 1:
        problems.append(wrong(path, value, f"should be a multiple of {number_text(factor)}"))
    if most is not None:
        below = schema.get("exclusiveMaximum")
        if value > most or (below and value == most):
            than = "less than" if below else "less than or equal to"
            problems.append(wrong(path, value, f"should be {than} {number_text(most)}"))
    if least is not None:
        above = schema.get("exclusiveMinimum")
        if value < least or (above and value == least):
            than = "greater than" if above else "greater than or equal to"
            problems.append(wrong(path, value, f"should be {than} {number_text(least)}"))
    return problems


def _enum(value: Any, schema: Object, path: str) -> list[FieldError]:
    choices = schema.get("enum")
    if not choices or any(choice == value and type(choice) is type(value) for choice in choices):
        return []
    texts = [choice if isinstance(choice, str) else show(choice) for choice in choices]
    return [not_supported(path, value, texts)]


def _list(value: Sequence[Any], schema: Object, path: str, old: Any) -> list[FieldError]:
    problems = []
    items = schema.get("items") or {}
    if items:
        before = _old_items(schema, old)
        for index, item in enumerate(value):
            problems += validate(item, items, f"{path}[{index}]", before(item))
    fewest = schema.get("minItems")
    most = schema.get("maxItems")
    if fewest is not None and len(value) < fewest:
        problems.append(wrong(path, len(value), f"should have at least {fewest} items"))
    if most is not None and len(value) > most:
        problems.append(too_many(path, len(value), most))
    return problems


def _old_items(schema: Object, old: Any) -> Any:
    """How an item finds the one that it was: by its keys in a list that is a map, else not at all."""
    keys = schema.get("x-kubernetes-list-map-keys")
    if not keys or type(old) is not list:
        return lambda _item: ABSENT
    known = {_key(item, keys): item for item in old}
    return lambda item: known.get(_key(item, keys), ABSENT)


def _key(item: Any, keys: Sequence[str]) -> str:
    return show([item.get(name) for name in keys]) if type(item) is dict else ""


def _object(value: Object, schema: Object, path: str, old: Any) -> list[FieldError]:
    count = len(value)
    prefix = f"{path}." if path else ""
    fewest = schema.get("minProperties")
    most = schema.get("maxProperties")
    if fewest is not None and count < fewest:
        return [wrong(path, count, f"should have at least {fewest} properties")]
    if most is not None and count > most:
        return [too_many(path, count, most)]
    problems = []
    before = old if type(old) is dict else {}
    properties = schema.get("properties") or {}
    additional = schema.get("additionalProperties")
    for name in sorted(value):
        field = properties.get(name, additional)
        if isinstance(field, dict) and name not in properties:
            problems += validate(value[name], field, prefix + name, before.get(name, ABSENT))
    for name, field in properties.items():
        if name in value:
            problems += validate(value[name], field, prefix + name, before.get(name, ABSENT))
    problems += [required(prefix + name) for name in schema.get("required") or () if name not in value]
    return problems


def _combined(value: Any, schema: Object, path: str) -> list[FieldError]:
    problems: list[FieldError] = []
    if choices := schema.get("anyOf"):
        results = [_validate(value, choice, path, ABSENT) for choice in choices]
        if all(results):
            problems += [combination(f'"{path}" must validate at least one schema (anyOf)'), *best(results)]
    if choices := schema.get("oneOf"):
        results = [_validate(value, choice, path, ABSENT) for choice in choices]
        valid = sum(not result for result in results)
        if valid != 1:
            found = f"Found {valid} valid alternatives" if valid else "Found none valid"
            words = f'"{path}" must validate one and only one schema (oneOf). {found}'
            problems += [combination(words), *([] if valid else best(results))]
    if choices := schema.get("allOf"):
        results = [_validate(value, choice, path, ABSENT) for choice in choices]
        failed = sum(bool(result) for result in results)
        problems += [problem for result in results for problem in result]
        if failed:
            none = " None validated" if failed == len(results) else ""
            problems.append(combination(f'"{path}" must validate all the schemas (allOf).{none}'))
    if (other := schema.get("not")) is not None and not _validate(value, other, path, ABSENT):
        problems.append(combination(f'"{path}" must not validate the schema (not)'))
    return problems


def combination(words: str) -> FieldError:
    """An error of combined schemas, which names no field."""
    return invalid("<nil>", "", words)


def best(results: Sequence[list[FieldError]]) -> list[FieldError]:
    """What is wrong with the alternative that comes nearest."""
    return min(results, key=len)


# The formats that a custom resource's strings may be required to have; any other format is ignored.
#
# Upstream: k8s.io/kube-openapi/pkg/validation/strfmt. Left out: the check digits of ISBN and credit cards.

HOST_LABEL = re.compile(r"[a-zA-Z0-9]([a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?")
DURATION = (
    r"\s*[-+]?(\d+(\.\d*)?|\.\d+)\s*(ns|nanos?|us|µs|micros?|ms|millis?|s|secs?|seconds?|m|mins?|minutes?|"
    r"h|hrs?|hours?|d|days?|w|wks?|weeks?)(\s*(\d+(\.\d*)?|\.\d+)\s*(ns|us|µs|ms|s|m|h|d|w))*\s*"
)


def _whole(pattern: str) -> Callable[[str], bool]:
    return lambda text: re.fullmatch(pattern, text, re.ASCII) is not None  # `re` compiles it at its first use.


def _reads(read: Callable[[str], object]) -> Callable[[str], bool]:
    def check(text: str) -> bool:
        try:
            read(text)
        except (ValueError, binascii.Error):
            return False
        return True

    return check


def is_hostname(text: str) -> bool:
    """Whether it is a host name: labels with dots between them."""
    return 0 < len(text) <= 255 and all(HOST_LABEL.fullmatch(label) for label in text.rstrip(".").split("."))


def is_uri(text: str) -> bool:
    """A URI or a path."""
    try:
        parts = urlsplit(text)
    except ValueError:
        return False
    return bool(parts.scheme) or text.startswith("/")


def _bytes(text: str) -> object:
    return base64.b64decode(text, validate=True)


def _cidr(text: str) -> object:
    if "/" not in text:
        raise ValueError(text)
    return ipaddress.ip_network(text, strict=False)


UUID = r"[0-9a-fA-F]{8}-?[0-9a-fA-F]{4}-?%s[0-9a-fA-F]{3}-?%s[0-9a-fA-F]{3}-?[0-9a-fA-F]{12}"
HEX = "[0-9a-fA-F]"
OCTET = r"(25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)"

# Without hyphens, as they are compared.
FORMATS: dict[str, Callable[[str], bool]] = {
    "bsonobjectid": _whole("[0-9a-fA-F]{24}"),
    "byte": _reads(_bytes),
    "cidr": _reads(_cidr),
    "creditcard": _whole(r"(?:\d[ -]?){13,19}"),
    "date": _whole(r"\d{4}-(0[1-9]|1[0-2])-(0[1-9]|[12]\d|3[01])"),
    "datetime": _reads(parse_timestamp),
    "duration": lambda text: re.fullmatch(DURATION, text) is not None,
    "email": _whole(r"[^@\s<>]+@[^@\s<>]+"),
    "hexcolor": _whole("#?([0-9a-fA-F]{3}|[0-9a-fA-F]{6})"),
    "hostname": is_hostname,
    "ipv4": _reads(ipaddress.IPv4Address),
    "ipv6": _reads(ipaddress.IPv6Address),
    "isbn": _whole(r"(?:97[89][- ]?)?(?:\d[- ]?){9}[\dXx]"),
    "isbn10": _whole(r"(?:\d[- ]?){9}[\dXx]"),
    "isbn13": _whole(r"97[89][- ]?(?:\d[- ]?){9}\d"),
    "k8slongname": lambda text: not dns_subdomain(text),
    "k8sshortname": lambda text: not dns_label(text),
    "mac": _whole(r"([0-9a-fA-F]{2}[:-]){5}[0-9a-fA-F]{2}"),
    "password": lambda _text: True,
    "rgbcolor": _whole(rf"rgb\(\s*{OCTET}\s*,\s*{OCTET}\s*,\s*{OCTET}\s*\)"),
    "ssn": _whole(r"\d{3}[- ]?\d{2}[- ]?\d{4}"),
    "uri": is_uri,
    "uuid": _whole(UUID % (HEX, HEX)),
    "uuid3": _whole(UUID % ("3", HEX)),
    "uuid4": _whole(UUID % ("4", "[89abAB]")),
    "uuid5": _whole(UUID % ("5", "[89abAB]")),
}
