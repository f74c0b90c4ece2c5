"""`format.dns1123Label().validate(x)`: the formats of names and values. Upstream: .../pkg/cel/library/format.go."""

from collections.abc import Callable

from kubesim.api.validation.metadata import dns_1035_label, dns_label, dns_subdomain, label_value, qualified_name
from kubesim.apiserver.cel.functions.overload import Implementation
from kubesim.apiserver.cel.functions.urls import request_uri_problems
from kubesim.apiserver.cel.values import Opaque, Optional
from kubesim.apiserver.crd.formats import FORMATS as SCHEMA_FORMATS

KIND = "kubernetes.NamedFormat"
Check = Callable[[str], tuple[str, ...]]


def _of_prefix(check: Check) -> Check:
    """Adapts a check to name prefixes, which can end in a dash. Upstream then also skips the character before it."""
    return lambda text: check(text[:-2] + "a" if len(text) > 1 and text.endswith("-") else text)


def _schema_format(name: str, message: str) -> Check:
    return lambda text: () if SCHEMA_FORMATS[name](text) else (message,)


FORMATS: dict[str, Check] = {
    "dns1123Label": dns_label,
    "dns1123Subdomain": dns_subdomain,
    "dns1035Label": dns_1035_label,
    "qualifiedName": qualified_name,
    "dns1123LabelPrefix": _of_prefix(dns_label),
    "dns1123SubdomainPrefix": _of_prefix(dns_subdomain),
    "dns1035LabelPrefix": _of_prefix(dns_1035_label),
    "labelValue": label_value,
    "uri": request_uri_problems,
    "uuid": _schema_format("uuid", "does not match the UUID format"),
    "byte": _schema_format("byte", "invalid base64"),
    "date": _schema_format("date", "invalid date"),
    "datetime": _schema_format("datetime", "invalid datetime"),
}


def _named(name: str) -> Optional:
    return Optional(True, Opaque(KIND, name)) if name in FORMATS else Optional()


def _validate(format_: Opaque, text: str) -> Optional:
    problems = FORMATS[format_.value](text)
    return Optional(True, list(problems)) if problems else Optional()


def _constructor(name: str) -> Implementation:
    return lambda: Opaque(KIND, name)


FUNCTIONS: tuple[tuple[str, Implementation], ...] = (
    *((f"format.{name}(): {KIND}", _constructor(name)) for name in FORMATS),
    (f"format.named(string): optional_type({KIND})", _named),
    (f"{KIND}::validate(string): optional_type(list(string))", _validate),
)
